"""Every file can be a pipe, text can be as editors save it, and long output streams."""

import contextlib
import http.client
import json
import os
import pty
import re
import subprocess
import sys

import pytest

from cluster import COMMAND, ROOT, http_request
from etcd_front import require_front
from kube_objects import stored
from typed_input import all_options, environment, shell
from waiting import wait_until

AUDIT = f"PYTHONPATH={ROOT}/python/paxledger python -c 'import audit, sys; sys.exit(audit.main())'"
SAVED_AS = {
    "crlf": lambda text: text.replace("\n", "\r\n").encode(),
    "cr": lambda text: text.replace("\n", "\r").encode(),
    "bom": lambda text: text.encode("utf-8-sig"),
    "powershell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "spaces": lambda text: text.replace("\n", " \t\n").encode(),
    "blank lines": lambda text: f"\n{text}\n".replace("\n", "\n\n").encode(),
    "no last newline": lambda text: text.rstrip().encode(),
}
ROLE_KEY, ROLE = stored("ClusterRole", "reader", rules=["old"])
FROM_PIPES = "--backup - --keys <(cat pub)"
# Each line uses a pipe for these files, and prints the text.
PIPES = [
    ({"--file"}, "cat app | paxledger get k -f - && paxledger get k -f <(cat app)", "v\nv\n"),
    ({"get --keys"}, "cat pub | paxledger get k --verify --keys -", "v\n"),
    ({"scan --keys"}, "cat pub | paxledger scan --verify --keys -", "KEY"),
    ({"history --keys"}, "cat pub | paxledger history k --verify --keys -", "VALUE"),
    ({"diff --keys"}, "cat pub | paxledger diff --since 0 --verify --keys -", "+ k"),
    ({"member trust keys"}, "cat pub | paxledger member trust -", "replaced"),
    ({"verify --keys"}, "cat pub | paxledger verify receipt --keys -", "valid receipt"),
    (
        {"put --receipt", "put --keys", "verify proof"},
        "cat pub | paxledger put k v --receipt - --keys - | paxledger verify - --keys pub",
        "valid receipt",
    ),
    (
        {"backup backup", "backup --keys"},
        "cat pub | paxledger backup - --keys - -o json | paxledger verify - --keys pub",
        "a complete backup of 1 keys",
    ),
    (
        {"txn --receipt", "txn --keys"},
        "cat pub | paxledger txn txn --receipt - --keys - | paxledger verify - --keys pub",
        "valid receipt",
    ),
    (
        {"history --backup", "diff --backup"},
        "paxledger backup all --history && cat all | paxledger history k --backup - && "
        "cat all | paxledger diff --since 0 --backup -",
        "+ k",
    ),
    ({"txn from"}, "cat txn | paxledger txn - -o json", "revision"),
    ({"import from"}, "paxledger scan -o jsonl | paxledger import -", "1 key"),
    (
        {"export to", "verify --history"},
        "paxledger export - | paxledger verify --history -",
        "intact",
    ),
    (
        {"keygen file"},
        "paxledger keygen - >key 2>public && paxledger keygen key | cmp - public",
        "",
    ),
    (
        {"sim --save", "sim --case", "sim --trace"},
        "paxledger sim --seed 7 --minutes 0.01 --save - | paxledger sim --case - --trace - | "
        "python -c 'import json, sys; print(len([json.loads(x) for x in sys.stdin]) > 9)'",
        "True",
    ),
    (set(), "mkfifo fifo; paxledger backup fifo & paxledger verify fifo && wait $!", "complete"),
    (set(), f"paxledger backup - | zstd -d | {AUDIT} - --keys pub", "a complete backup"),
    (
        {"kube get --backup", "kube get --keys"},
        f"paxledger put {ROLE_KEY} '{ROLE}' && paxledger backup roles && "
        f"cat roles | paxledger kube get clusterrole/reader {FROM_PIPES}",
        "name: reader",
    ),
    (
        {"kube undo --backup", "kube undo --keys"},
        f"paxledger put {ROLE_KEY} '{ROLE.replace('old', 'new')}' && "
        f"cat roles | paxledger kube undo clusterrole/reader {FROM_PIPES} --settle 1ms --yes",
        "undone: 1 object",
    ),
    (
        {"kube undelete --backup", "kube undelete --keys"},
        f"paxledger delete {ROLE_KEY} && "
        f"cat roles | paxledger kube undelete clusterrole/reader {FROM_PIPES} --settle 1ms --yes",
        "undeleted: 1 object",
    ),
    (
        {"undo --backup", "undo --keys"},
        f"paxledger delete k && cat backup | paxledger undo --prefix k {FROM_PIPES} --yes && "
        "paxledger get k",
        "\nv\n",
    ),
]


@pytest.fixture
def kept(make_cluster):
    """A node, and beside it the files that users keep."""
    cluster = make_cluster(1, with_keys=True).start()
    shell(
        cluster.root,
        "paxledger member keys >pub && paxledger put k v --receipt receipt && "
        "paxledger user add app >app && paxledger export export && paxledger backup backup",
    )
    (cluster.root / "txn").write_text('{\n"then": [{"op": "put", "key": "k", "value": "v"}]\n}\n')
    return cluster


@pytest.mark.quick
def test_every_file_can_be_a_pipe(kept):
    tested_below = {"etcd --file", "status --zeromq-token-file"}
    files = {str(each) for each in all_options() if each.kind == "FILE"} - tested_below
    tested = {"restore backup", "restore --keys"}.union(*(each[0] for each in PIPES))
    assert files == tested
    for _, line, text in PIPES:
        assert text in shell(kept.root, line).stdout, line
    assert not (kept.root / "-").exists()
    assert (kept.root / "key").stat().st_mode & 0o077 == 0
    for line in ("backup -", "export -", "put k v --receipt -", "scan", "log -o json"):
        said = shell(kept.root, f"paxledger {line} >/dev/full", 8).stderr
        assert said.count("No space left") == 1, said


@pytest.mark.quick
def test_the_credentials_of_a_front_can_be_a_pipe(kept):
    require_front()
    # It reads the certificate after the credentials.
    line = "cat app | paxledger etcd -f - --cert-file none.crt --key-file none.key 2>&1 | cat; true"
    assert "none.crt" in shell(kept.root, line).stdout


def test_the_token_of_a_zeromq_front_can_be_a_pipe(own_bus, make_cluster):
    cluster = make_cluster(1, settings="history: keep\n").start()
    (cluster.root / "token").write_text("0123456789abcdef\n")
    (cluster.root / "token").chmod(0o600)
    front = own_bus.front(cluster=cluster).begin("--http-token-file", str(cluster.root / "token"))
    wait_until("it serves", lambda: http_request(front.port, "/readyz")[0] == 200)
    assert http_request(front.port, "/status")[0] == 401
    status = f"paxledger status --zeromq 127.0.0.1:{front.port}"
    assert (
        front.address in shell(cluster.root, f"cat token | {status} --zeromq-token-file -").stdout
    )
    assert "token" in shell(cluster.root, status, 8).stdout
    alone = shell(cluster.root, "paxledger status --zeromq-token-file token", 2)
    assert "requires --zeromq" in alone.stderr


def test_a_restore_from_a_pipe_checks_all_before_it_changes_anything(kept, make_cluster):
    new = make_cluster(1, with_keys=True)
    backup, keys = kept.root / "backup", kept.root / "pub"
    assert "truncated" in shell(new.root, f"head -c -1 {backup} | paxledger restore -", 7).stderr
    assert not (new.data_dir / "node-1").exists()
    try:
        shell(new.root, f"cat {keys} | paxledger restore <(cat {backup}) --keys -")
        assert new.json("get", "k")["value"] == "v"
        shell(
            new.root, f"paxledger down && rm -r data/node-1 && cat {backup} | paxledger restore -"
        )
        assert new.json("get", "k")["value"] == "v"
    finally:
        new.command("down")


@pytest.mark.parametrize("form", SAVED_AS)
def test_text_files_work_as_editors_save_them(kept, make_cluster, form):
    shell(kept.root, "paxledger sim --seed 7 --minutes 0.01 --save case")
    shell(kept.root, "paxledger put l w && paxledger scan -o jsonl >lines")
    readers = (
        "paxledger get k --verify --keys pub && paxledger get k -f app && paxledger verify receipt "
        "--keys pub && paxledger verify export && paxledger keygen data/node-1.key && "
        f"paxledger sim --case case && {AUDIT} receipt --keys pub"
    )
    before = shell(kept.root, readers).stdout
    shell(kept.root, "cp data/client.trust trust")
    for name in (
        "cluster.yaml pub app export case trust txn lines data/node-1.key data/client.trust".split()
    ):
        file = kept.root / name
        file.write_bytes(SAVED_AS[form](file.read_text(encoding="utf-8")))
    assert shell(kept.root, readers).stdout == before
    changed = (
        "paxledger delete --all && paxledger import lines && paxledger txn txn && paxledger get l"
    )
    assert shell(kept.root, changed).stdout.endswith("\nw\n")
    kept.stop()
    shell(kept.root, f"{AUDIT} data --checkpoint trust")
    token = kept.data_dir / "http.token"
    token.touch(0o600)
    token.write_bytes(SAVED_AS[form]("0123456789abcdef\n"))
    try:
        shell(kept.root, "rm -r data/node-1 && paxledger restore backup")
        node = http.client.HTTPConnection("127.0.0.1", kept.node(1).http_port)
        with contextlib.closing(node):
            node.request("GET", "/metrics", headers={"Authorization": "Bearer 0123456789abcdef"})
            assert node.getresponse().status == 200
    finally:
        kept.command("down")


def size_and_memory(cluster, *arguments):
    """The bytes that a command prints, and the most that it holds."""
    measure = (
        "import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True); "
        "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss, file=sys.stderr)"
    )
    command = [sys.executable, "-c", measure, COMMAND, *arguments]
    done = subprocess.run(command, cwd=cluster.root, capture_output=True, check=True)
    if "json" in arguments:
        assert json.loads(done.stdout)
    return len(done.stdout), 1024 * int(done.stderr)


def test_output_grows_with_the_data_and_memory_does_not(make_cluster):
    cluster = make_cluster(1).start()
    client = cluster.client()
    assert all(client.put(b"small/%d" % n, b"on").ok for n in range(300))
    assert client.put(b"small/large", b"x" * 100_000).ok
    assert size_and_memory(cluster, "scan", "--full")[0] < 120_000
    # Sanitizers are slow, and keep what was freed.
    is_plain = "PAXLEDGER_BIN_DIR" not in os.environ
    values = 64 if is_plain else 3
    assert all(client.put(b"large/%d" % n, b"x" * (1 << 20)).ok for n in range(values))
    for command in (["scan"], ["log", "--from", "1"]):
        for form in (["--full"], ["-o", "json"]):
            size, memory = size_and_memory(cluster, *command, *form)
            assert values << 20 < size < (values + 1) << 20, command
            assert memory < 60 << 20 or not is_plain, (command, form)


def on_terminal(folder, line):
    """What a line shows on a terminal, and its exit code."""
    ours, theirs = pty.openpty()
    with subprocess.Popen(
        ["bash", "-c", line],
        cwd=folder,
        env={**environment(folder), "TERM": "xterm"},
        stdin=subprocess.DEVNULL,
        stdout=theirs,
        stderr=theirs,
    ) as process:
        os.close(theirs)
        shown = b""
        try:
            while more := os.read(ours, 4096):
                shown += more
        except OSError:  # Linux reports the end so
            pass
    os.close(ours)
    return shown.decode(), process.returncode


def test_long_commands_show_progress_on_a_terminal_and_nowhere_else(kept, make_cluster):
    new = make_cluster(1, with_keys=True)
    try:
        for line, result in (
            ("backup backup", "saved 1 keys"),
            ("export export", "exported"),
            ("verify", "CHAIN"),
            ("verify export", "CHAIN"),
            ("verify backup", "a complete backup"),
            (f"restore backup -f {new.config}", "restored"),
        ):
            shown, code = on_terminal(kept.root, f"paxledger {line}")
            *progress, last = shown.split("\r\x1b[K")
            assert code == 0 and last.startswith(result), shown
            assert any(re.search(r"\(\d+ s\)$", each) for each in progress), shown
            if not line.startswith("restore"):
                assert shell(kept.root, f"paxledger {line}").stderr == ""
    finally:
        new.command("down")
    for line in ("backup -", "put k other --receipt -"):
        shown, code = on_terminal(kept.root, f"paxledger {line}")
        assert code == 2 and "is a terminal" in shown
    assert kept.json("get", "k")["value"] == "v"
