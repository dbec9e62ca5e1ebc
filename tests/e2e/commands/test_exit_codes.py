"""Exit code 0 means that the user has what was asked: a command that cannot succeed fails."""

import re
import shlex
import subprocess
from pathlib import Path

import pytest

import help_text
from cluster import COMMAND, Cluster
from cluster_fixtures import SMALL_FILES
from waiting import scaled

NOT_FOUND, USAGE, COMPARE, NO_QUORUM, TIMEOUT, REFUSED, DAMAGED, OTHER = range(1, 9)

# No node of the cluster runs, and it has no data. The folder has the files of FILES.
STOPPED = {
    "put k v": NO_QUORUM,
    "get k": NO_QUORUM,
    "scan": NO_QUORUM,
    "scan --count": NO_QUORUM,
    "delete k": NO_QUORUM,
    "delete --prefix k": NO_QUORUM,
    "increment n": NO_QUORUM,
    "txn txn.json": NO_QUORUM,
    "import keys.jsonl": NO_QUORUM,
    "history k": NO_QUORUM,
    "activity": NO_QUORUM,
    "diff --since 1": NO_QUORUM,
    "undo --key k --yes": NO_QUORUM,
    "kube undelete -n shop --since 1 --yes": NO_QUORUM,
    "kube undo -n shop --since 1 --yes": NO_QUORUM,
    "kube changes --since 1": NO_QUORUM,
    "kube history cm/a -n shop": NO_QUORUM,
    "kube get cm -n shop": NO_QUORUM,
    "log": NO_QUORUM,
    "export out.jsonl": NO_QUORUM,
    "verify": OTHER,
    "prune --before now --yes": NO_QUORUM,
    "status": NO_QUORUM,
    "queue": OTHER,
    "lease grant 1h": NO_QUORUM,
    "lease list": NO_QUORUM,
    "lock l --wait 300ms -- true": NO_QUORUM,
    "elect l v --wait 300ms -- true": NO_QUORUM,
    "leader l": NO_QUORUM,
    "publish t m": NO_QUORUM,
    "publish t --lines": NO_QUORUM,
    "request t m": NO_QUORUM,
    "work t --group g --idle 300ms -- true": NO_QUORUM,
    "subscribe t --limit 1": NO_QUORUM,
    "subscribe t --group g --limit 1": NO_QUORUM,
    "topic": NO_QUORUM,
    "member list": NO_QUORUM,
    "member keys": NO_QUORUM,
    "member lead 1": NO_QUORUM,
    "user list": NO_QUORUM,
    "user accounts": NO_QUORUM,
    "backup out.backup": NO_QUORUM,
    "recover --yes": NO_QUORUM,
    "fault kill 1": REFUSED,
    "fault pause 1": REFUSED,
    "fault resume 1": REFUSED,
    "fault lead 1": NO_QUORUM,
    "fault heal": NO_QUORUM,
    "fault cut 1 2": REFUSED,
    "fault isolate 1": REFUSED,
    "fault partition 1 2,3": REFUSED,
    "fault delay 1 2 5ms": REFUSED,
    "fault drop 1 2 5%": REFUSED,
    "fault duplicate 1 2 5%": REFUSED,
    "fault reorder 1 2 5%": REFUSED,
    "trace --limit 1": NO_QUORUM,
    "bench --duration 300ms": NO_QUORUM,
}

# The cluster serves. Its key `k` has the value `text`, and its topic `t` has the group `g`.
SERVING = {
    "put k v --if-revision 0": COMPARE,
    "put k v --lease 999": NOT_FOUND,
    "put other v --receipt none/receipt": OTHER,
    "get none": NOT_FOUND,
    "get k --at 999999": REFUSED,
    "scan --at 999999": REFUSED,
    "delete none": NOT_FOUND,
    "delete --prefix ''": USAGE,
    "delete --prefix t": REFUSED,
    "increment k": REFUSED,
    "txn unmet.json": COMPARE,
    "import none.jsonl": OTHER,
    "import garbage --format jsonl": REFUSED,
    "history none": NOT_FOUND,
    "diff --since 999999": REFUSED,
    "undo --key none --yes": NOT_FOUND,
    "undo --prefix mistyped/ --since 0 --yes": NOT_FOUND,
    "undo --key k": REFUSED,
    "undo --prefix k --since 0 --exclude 'none*' --yes": REFUSED,
    "kube undelete cm/none -n shop --since 1 --yes": NOT_FOUND,
    "kube undo cm/none -n shop --since 1 --yes": NOT_FOUND,
    "kube history cm/none -n shop": NOT_FOUND,
    "kube get cm/none -n shop": NOT_FOUND,
    "mirror start --from http://127.0.0.1:1": USAGE,
    "mirror run": USAGE,
    "mirror verify": USAGE,
    "mirror promote --yes": USAGE,
    "export none/out.jsonl": OTHER,
    "export garbage": USAGE,
    "verify garbage": USAGE,
    "verify --data-dir none": OTHER,
    "prune --before now": REFUSED,
    "up -f garbage": USAGE,
    "down -f none.yaml": USAGE,
    "restart -f garbage": USAGE,
    "console --listen BUSY": OTHER,
    "etcd --listen BUSY": OTHER,
    "zeromq t --bind tcp://BUSY": OTHER,
    "watch k --after 999999": REFUSED,
    "lease renew 999": NOT_FOUND,
    "lease revoke 999": NOT_FOUND,
    "lock l -- false": 1,  # the exit code of its command
    "lock l -- ./none": 127,
    "elect l v -- false": 1,
    "leader none": NOT_FOUND,
    "request unserved m --timeout 300ms": TIMEOUT,
    "request t --reply-to 999999": REFUSED,
    "work t --group g --idle 300ms -- ./none": USAGE,
    "topic none": NOT_FOUND,
    "topic t --delete-group none": NOT_FOUND,
    "topic t --rewind none": NOT_FOUND,
    "topic t --rewind g --message 999999": REFUSED,
    "topic t --dead none": NOT_FOUND,
    "topic t --retry-dead none": NOT_FOUND,
    "topic t --retry-dead g --message 999": NOT_FOUND,
    "topic t --drop-dead g --message 999": NOT_FOUND,
    "topic t --delete-subscriber none": NOT_FOUND,
    "topic t --rewind-subscriber none": NOT_FOUND,
    "topic t --cancel 999": NOT_FOUND,
    "topic t --purge": REFUSED,
    "init": USAGE,
    "join 127.0.0.1:1 garbage": USAGE,
    "member lead 9": REFUSED,
    "member trust garbage": USAGE,
    "member add 9": REFUSED,
    "member replace 9": USAGE,
    "member remove 9": REFUSED,
    "member move 9=127.0.0.1": USAGE,
    "member renew-key": USAGE,
    "user add app --role read": USAGE,
    "user update garbage": USAGE,
    "user remove none": REFUSED,
    "user accounts none --open --yes": REFUSED,
    "keygen garbage": USAGE,
    "backup none/out.backup": OTHER,
    "backup garbage": USAGE,
    "restore garbage": REFUSED,
    "recover --yes": REFUSED,
    "lost show -f garbage": USAGE,
    "lost dismiss 9": USAGE,
    "upgrade -f garbage": USAGE,
    "fault stop 9": USAGE,
    "fault start 9": USAGE,
    "fault restart 9": USAGE,
    "fault wipe 1 --yes": REFUSED,
    "fault reconnect 1 9": USAGE,
    "fault list -f garbage": USAGE,
    "sim --case garbage": USAGE,
    "explore --crashes many": USAGE,
    "notebooks garbage/folder": USAGE,
    "help none": USAGE,
    "completion none": USAGE,
}

# The same cluster, but standard output is a full disk.
WITHOUT_OUTPUT = [
    "get k", "scan", "history k", "activity", "diff --since 0", "log", "export -", "backup -",
    "status", "watch k --after 0 --limit 1", "subscribe t --limit 1",
    "subscribe t --group g --limit 1", "topic", "member keys", "lease grant 1h", "keygen new.key",
    "completion bash", "help", "--version",
]  # fmt: skip

FILES = {
    "garbage": "This is no file of Paxledger.\n",
    "keys.jsonl": '{"key": "imported", "value": "v"}\n',
    "txn.json": '{"then": [{"op": "put", "key": "k", "value": "v"}]}',
    "unmet.json": '{"when": [{"key": "k", "value": "x"}], "then": [{"op": "delete", "key": "k"}]}',
}


def new_cluster(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("exit-codes"), settings=SMALL_FILES)
    for name, text in FILES.items():
        (cluster.root / name).write_text(text)
    return cluster


@pytest.fixture(scope="module")
def stopped(tmp_path_factory):
    cluster = new_cluster(tmp_path_factory)
    yield cluster
    cluster.close(check=False)


@pytest.fixture(scope="module")
def serving(tmp_path_factory):
    cluster = new_cluster(tmp_path_factory)
    try:
        for command in ("up", "put k text", "topic t --add-group g", "publish t m"):
            cluster.json(*command.split())
        yield cluster
    finally:
        cluster.command("down")
        cluster.close(check=False)


def run(cluster, command, *, before=(), output=subprocess.PIPE):
    busy = f"127.0.0.1:{cluster.node(1).http_port}"
    return subprocess.run(
        [COMMAND, *before, *shlex.split(command.replace("BUSY", busy))],
        cwd=cluster.root,
        input="line\n",
        stdout=output,
        stderr=subprocess.PIPE,
        text=True,
        timeout=scaled(60),
    )


@pytest.mark.parametrize("command", STOPPED)
def test_without_a_node(stopped, command):
    done = run(stopped, command, before=("--timeout", "300ms"))
    assert done.returncode == STOPPED[command], done.stdout + done.stderr


@pytest.mark.parametrize("command", SERVING)
def test_with_a_request_that_cannot_be_met(serving, command):
    done = run(serving, command)
    assert done.returncode == SERVING[command], done.stdout + done.stderr
    assert serving.json("get", "k")["value"] == "text"
    assert (serving.root / "garbage").read_text() == FILES["garbage"]


@pytest.mark.parametrize("command", WITHOUT_OUTPUT)
def test_with_a_full_disk_for_its_output(serving, command):
    with Path("/dev/full").open("w") as full:
        done = run(serving, command, output=full)
    assert done.returncode == OTHER and done.stderr, done.stderr


def commands_of(*path):
    usage = subprocess.check_output([COMMAND, "help", *path], text=True)
    names = re.findall(r"^  ([a-z-]+)  ", help_text.sections(usage).get("subcommands", ""), re.M)
    return [each for name in names for each in commands_of(*path, name)] or [" ".join(path)]


@pytest.mark.quick
def test_each_command_has_a_row():
    rows = [f"{row} " for row in (*STOPPED, *SERVING)]
    commands = commands_of()
    assert "lease grant" in commands
    assert [name for name in commands if not any(row.startswith(f"{name} ") for row in rows)] == []
