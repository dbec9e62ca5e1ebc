"""Data directories of format 1 are converted, and no acknowledged write is lost."""

import base64
import collections
import contextlib
import fcntl
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import format1 as old
from cluster import COMMAND, DAEMON, ROOT
from folder import Folder
from format1 import SECOND, accept, begin, close, put
from paxledger import audit
from sample_json import as_bytes
from sample_keys import check_items
from test_samples import HERE, unpack
from waiting import scaled

USAGE, NO_QUORUM, CORRUPT = 2, 4, 7
HEAD_KEY = b"\xffpaxledger/format-1"
FIRST_BLOCKS, FIRST_LOG = f"blocks/{1:020d}.blocks", f"log/{1:020d}.log"
BASE = [(0, [begin(1), put(1, 1, b"base")])]


@pytest.fixture
def folder(tmp_path):
    with contextlib.closing(Folder(tmp_path)) as made:
        yield made


def cluster(folder, *nodes):
    """Each node is the arguments of write_node(), or None if it is lost."""
    old.write_configuration(folder.path, len(nodes))
    folder.use_free_ports()
    return [node and old.write_node(folder.path, n, *node) for n, node in enumerate(nodes, 1)]


def sample(folder, name):
    unpack(HERE / f"6ae62e5/{name}.tar.xz", folder.path)
    folder.use_free_ports()
    return json.loads((folder.path / "expected.json").read_text(encoding="utf-8"))


def files(root):
    found = (path for path in root.rglob("*") if path.is_file() and path.name != "lock")
    return {str(path.relative_to(root)): path.read_bytes() for path in found}


def change(path, at, data=None):
    content = bytearray(path.read_bytes())
    data = data or bytes([content[at] ^ 1])
    content[at : at + len(data) or None] = data
    path.write_bytes(content)


def new_entries(root):
    """The values and revisions in the new chain, as the auditor reads it."""
    entries, revision = {}, 0

    class Replay(audit.NodeAudit):
        def show(self, block):
            nonlocal revision
            for command in map(audit.parse_command, block.commands):
                if command.kind == "raise_revision":
                    revision = command.argument
                elif command.kind == "put":
                    revision += 1
                    entries[command.key] = (command.value, revision)

    assert audit.audit_node(root, audit=Replay(root)).problems == []
    return entries


def upgraded(folder, *options):
    folder.json("upgrade", *options)
    entries = new_entries(folder.path / "data/node-1")
    del entries[HEAD_KEY]
    return entries


def refusal(folder, code, command="upgrade"):
    before = files(folder.path)
    done = folder.run(command)
    assert done.returncode == code, done
    assert files(folder.path) == before
    return done.stderr


# ---- the samples


@pytest.mark.quick
def test_the_old_chain_is_kept_and_the_new_one_commits_to_it(folder, capsys):
    expected = sample(folder, "killed")
    before = files(folder.path / "data/node-2")
    report = folder.json("upgrade")
    assert report["blocks_from_logs"] == report["height"] - 36 >= 6
    assert files(folder.path / "data/node-2/format-1") == before
    assert folder.json("upgrade") == {"upgraded": False}

    (chain,) = folder.json("verify", "--data-dir", "data/format-1")["chains"]
    assert (chain["height"], chain["head"]) == (report["height"], report["head"])
    history = str(folder.path / "data/format-1")
    assert audit.main([history, "--head", expected["head"], "--list"]) == 0
    assert "put b'late/9'" in capsys.readouterr().out
    assert "put late/9" in folder.run("log", "--before-upgrade").stdout
    assert folder.json("verify", "--data-dir", "data/node-2/format-1")["ok"]

    folder.json("up")
    kept = folder.json("get", os.fsdecode(HEAD_KEY), "--verify")["value"]
    cluster_id = f"{audit.cluster_id('killed'):016x}"
    assert kept == f"paxledger/checkpoint/1 {cluster_id} {report['height']} {report['head']}"
    folder.json("down")
    shutil.rmtree(folder.path / "data/node-3")  # peers take the new blocks as any others
    folder.json("up")
    folder.json("fault", "heal")
    check_items(folder.json("scan", "--node", 3, "--consistency", "local")["items"], expected)

    change(folder.path / "data/format-1" / FIRST_BLOCKS, 500)
    assert folder.run("verify", "--data-dir", "data/format-1").returncode == CORRUPT
    assert folder.run("log", "--before-upgrade").returncode == CORRUPT
    assert audit.main([history]) == 1


@pytest.mark.parametrize(
    "harm",
    [
        shutil.rmtree,
        lambda root: change(root / FIRST_LOG, 600),
        lambda root: change(root / FIRST_BLOCKS, 600),
        lambda root: change(root / "identity", 30),
        lambda root: (root / "identity").unlink(),
    ],
    ids=["missing", "log", "blocks", "identity", "no identity"],
)
def test_a_damaged_minority_loses_nothing(folder, harm):
    expected = sample(folder, "killed")
    harm(folder.path / "data/node-1")
    wanted = {as_bytes(i, "key"): (as_bytes(i, "value"), i["revision"]) for i in expected["items"]}
    assert upgraded(folder) == wanted


def test_the_commands_of_the_guide_work(folder):
    sample(folder, "reserved-keys")
    pages = (ROOT / "docs/guide/upgrade.md", ROOT / "docs/old-releases.md")
    text = "".join(page.read_text(encoding="utf-8") for page in pages)
    script = "".join(re.findall(r"^```sh\n(.*?)^```$", text, re.M | re.S))
    path = f"{COMMAND.parent}:{Path(sys.executable).parent}:{os.environ['PATH']}"
    done = subprocess.run(
        ["bash", "-ec", script],
        cwd=folder.path,
        env={**os.environ, "PATH": path},
        capture_output=True,
        text=True,
        timeout=scaled(60),
    )
    assert done.returncode == 0, done
    height, head = re.search(r"paxledger/checkpoint/1 \w+ (\d+) (\w+)", done.stdout).groups()
    assert f"height {height} head {head}" in done.stdout
    assert "paxledger_state/counters" in done.stdout.splitlines()[-1]
    assert "paxledger_" in done.stderr


def test_reserved_keys_get_a_prefix_that_no_key_has(folder):
    longest = b"x" * 4085
    keys = [b"\xffpaxledger/a", b"\xffpaxledger_a", b"\xffpaxledger/" + longest]
    cluster(folder, ([(0, [begin(1), *(put(1, n, key) for n, key in enumerate(keys, 1))])],))
    assert base64.b64decode(folder.json("upgrade")["renamed_prefix_base64"]) == b"\xffpaxledger-"
    assert upgraded(folder) == {
        b"\xffpaxledger-a": (b"v", 1),
        b"\xffpaxledger_a": (b"v", 2),
        b"\xffpaxledger-" + longest: (b"v", 3),
    }


# ---- the rules of sessions


def test_commands_have_the_effect_that_they_had(folder):
    blocks = [
        (0, [begin(1), begin(2, 1), begin(3, 2000), begin(4), put(9, 1, b"no session")]),
        (0, [put(1, 1, b"a", b"1"), put(1, 2, b"a", b"2"), put(1, 1, b"a", b"repeated")]),
        (0, [put(1, 4, b"b", acknowledged=3), put(1, 3, b"acknowledged"), b"no command"]),
        (0, [put(1, 4100, b"beyond the window"), put(1, 4099, b"last of the window")]),
        (0, [old.command(6, 1, 5, b"b", b"refused", argument=1), old.command(4, 1, 6, b"none")]),
        (0, [old.command(6, 1, 7, b"c", b"new"), old.command(4, 1, 8, b"b")]),
        (0, [old.command(5, 1, 9, b"a"), put(1, 9, b"after a read"), put(1, 10, b"x", argument=1)]),
        (0, [close(4), begin(4), put(4, 1, b"closed")]),
        (SECOND, [put(2, 1, b"just in time"), begin(3)]),
        (2 * SECOND + 1, [put(2, 2, b"expired"), put(3, 1, b"kept alive")]),
        (3 * SECOND + 1, [begin(2), put(2, 2, b"still remembered")]),
        (3 * SECOND + 2, [begin(2), put(2, 1, b"forgotten"), put(1, 11, b"gone")]),
        (3 * SECOND + 2, [old.command(4, 1, 12, b"gone")]),
    ]
    cluster(folder, (blocks,))
    assert folder.json("upgrade")["revision"] == 12
    entries = new_entries(folder.path / "data/node-1")
    assert entries.pop(HEAD_KEY)[1] == 13
    assert entries == {
        b"a": (b"2", 2),
        b"last of the window": (b"v", 4),
        b"c": (b"new", 5),
        b"after a read": (b"v", 7),
        b"just in time": (b"v", 8),
        b"kept alive": (b"v", 9),
        b"forgotten": (b"v", 10),
    }


def test_too_many_sessions_evict_the_closed_and_then_the_silent_ones(folder):
    opening = [begin(session) for session in range(1, 100_001)]
    more = [close(7), begin(1), begin(100_001), begin(100_002)]
    writes = [put(session, 1, b"%d" % session) for session in (1, 2, 3, 7)]
    cluster(folder, ([(0, opening + more + writes)],))
    assert upgraded(folder).keys() == {b"1", b"3"}


# ---- the logs


def test_each_open_slot_gets_the_value_of_the_highest_ballot(folder):
    low, high = (1, 3), (2, 1)
    cluster(
        folder,
        (BASE, [accept(low, 2, [put(1, 2, b"low")]), accept(low, 4, [put(1, 4, b"after a hole")])]),
        ([], [accept(low, 1, [b"not chosen"]), accept(high, 2, [put(1, 2, b"high")])]),
        (BASE, [accept(low, 2, [put(1, 2, b"low")]), accept(low, 5, [put(1, 5, b"late")], 10**9)]),
    )
    assert upgraded(folder).keys() == {b"base", b"high", b"after a hole"}
    blocks = folder.json("log", "--before-upgrade")["blocks"]
    keys = [[each["key"] for each in block["operations"] if "key" in each] for block in blocks]
    assert keys == [["base"], ["high"], [], ["after a hole"], ["late"]]  # whose session had expired


def test_torn_tails_are_not_damage(folder):
    records = [accept((1, 1), 2, [put(1, 2, b"whole")]), accept((1, 1), 3, [b"x" * 600])]
    blocks = [*BASE, (0, [put(1, 2, b"whole")])]
    for root in cluster(folder, *[(blocks, records)] * 3):
        change(root / FIRST_LOG, 3 * 512, bytes(512))
        os.truncate(root / FIRST_BLOCKS, (root / FIRST_BLOCKS).stat().st_size - 1)
    assert folder.json("verify", "--data-dir", "data")["ok"]
    report = folder.json("upgrade")
    assert (report["height"], report["keys"], report["warnings"]) == (2, 2, [])


def test_chains_and_logs_of_several_files(folder):
    (root,) = cluster(folder, (BASE, [accept((1, 1), 9, [put(1, 9, b"trimmed")])]))
    second, _ = old.block_file([(0, [put(1, 2, b"a")])], old.block_file(BASE)[1], first=2)
    (root / f"blocks/{2:020d}.blocks").write_bytes(second)
    records = [accept((1, 1), 3, [put(1, 3, b"b")])]
    following = old.write_segment(root, 1, records, first=3, sealed=True)
    old.write_segment(root, 1, [accept((1, 1), 4, [put(1, 4, b"c")])], following, 3, trimmed=2)
    for first in (3, following):
        path = root / f"log/{first:020d}.log"
        path.rename(root / "away")
        assert "missing" in refusal(folder, NO_QUORUM)
        (root / "away").rename(path)
    assert upgraded(folder).keys() == {b"base", b"a", b"b", b"c"}


ONLY_LOGGED = [accept((1, 1), 2, [put(1, 2, b"logged")])]


@pytest.mark.parametrize(
    ("first", "second", "reason"),
    [
        ([], [old.abstain(0, is_open=True)], "did not vote yet"),
        ([], [old.abstain(2)], "did not vote yet"),
        ([old.generation(2, 1)], [], "older than node 1 knows"),
        ([], "trimmed", "blocks that no node has"),
        ([], "last frame", "frame 3 is damaged"),
        ([], "frame before it", "frame 2 is damaged"),
    ],
)
def test_a_log_that_may_lack_votes_does_not_make_a_majority(folder, first, second, reason):
    records = second if isinstance(second, list) else ONLY_LOGGED * 2
    _, root, _ = cluster(folder, (BASE, first + ONLY_LOGGED), (BASE, records), None)
    if second == "trimmed":
        old.write_segment(root, 2, [], trimmed=2)
    elif second == "last frame":
        change(root / FIRST_LOG, 2 * 512 + 40)
    elif second == "frame before it":
        change(root / FIRST_LOG, 512, bytes(512))
    said = refusal(folder, NO_QUORUM, "up")
    assert reason in said and "--accept-data-loss" in said
    assert upgraded(folder, "--accept-data-loss").keys() == {b"base", b"logged"}


def test_a_node_that_has_rejoined_counts(folder):
    known = [old.generation(2, 1)]
    rejoined = [old.abstain(0, is_open=True), *known, old.abstain(1), *ONLY_LOGGED]
    cluster(folder, (BASE, known), (BASE, rejoined), None)
    assert upgraded(folder).keys() == {b"base", b"logged"}


def test_only_a_majority_decides_between_two_histories(folder):
    forged = [(0, [begin(1), put(1, 1, b"forged")]), (0, [put(1, 2, b"longer")])]
    cluster(folder, (forged,), (BASE,), None)
    assert "different blocks at height 1" in refusal(folder, CORRUPT)
    old.write_node(folder.path, 3, BASE)
    assert upgraded(folder).keys() == {b"base"}


# ---- mistakes of the operator


def test_the_wrong_configuration_and_running_nodes_are_refused(folder):
    roots = cluster(folder, *[(BASE,)] * 3)
    file = folder.path / "cluster.yaml"
    text = file.read_text()
    for wrong in (text.replace("cluster: old", "cluster: new"), text[: text.index("  - {id: 2")]):
        file.write_text(wrong)
        assert "that the nodes ran with" in refusal(folder, USAGE)
    file.write_text(text)
    with (roots[2] / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert "stop all nodes" in refusal(folder, USAGE, "up")


def test_old_data_never_replaces_upgraded_data_and_one_can_go_back(folder):
    roots = cluster(folder, *[(BASE,)] * 3)
    folder.json("upgrade")

    def go_back(root):
        (root / "format-1").rename(folder.path / "kept")
        shutil.rmtree(root)
        (folder.path / "kept").rename(root)

    for root in roots[:2]:
        go_back(root)
        assert "has a newer format" in refusal(folder, USAGE)
        assert folder.json("verify", "--data-dir", "data")["ok"]
        assert audit.main([str(folder.path / "data")]) == 0
    go_back(roots[2])
    assert "left of an earlier upgrade" in refusal(folder, USAGE)
    shutil.rmtree(folder.path / "data/format-1")
    assert upgraded(folder).keys() == {b"base"}


def run_daemon(folder, node):
    command = [DAEMON, "--config", "cluster.yaml", "--node", str(node)]
    return subprocess.run(
        command, cwd=folder.path, capture_output=True, text=True, timeout=scaled(20)
    )


def test_the_daemon_and_other_commands_name_the_way(folder):
    roots = cluster(folder, *[(BASE,)] * 3)
    (roots[1] / "identity").unlink()
    change(roots[2] / "identity", 30)
    before = files(folder.path)
    for node in (1, 2, 3):
        done = run_daemon(folder, node)
        assert done.returncode == 65 and "`paxledger upgrade`" in done.stderr + done.stdout
    assert files(folder.path) == before
    for command in ("recover", "restart"):
        assert "`paxledger upgrade`" in refusal(folder, USAGE, command)


def test_a_lost_node_that_was_started_too_early_does_not_block_the_upgrade(folder):
    cluster(folder, (BASE,), (BASE,), None)
    folder.json("fault", "restart", 3)
    folder.json("down")
    folder.json("up")
    assert folder.json("get", "base", "--node", 3)["revision"] == 1


def test_folders_of_nodes_may_be_links(folder):
    (root,) = cluster(folder, (BASE,))
    root.rename(folder.path / "disk")
    root.symlink_to("../disk")
    assert upgraded(folder).keys() == {b"base"}
    assert root.is_symlink()


# ---- interruptions

CHANGES = "mkdir,mkdirat,rename,renameat,renameat2,unlink,unlinkat,rmdir,pwrite64,fsync,fdatasync"


def traced(folder, *options):
    """Runs the upgrade under strace. Returns its exit code, and a line for each call."""
    trace = folder.path / "trace"
    calls = ",".join(f"?{call}" for call in CHANGES.split(","))
    done = subprocess.run(
        ["strace", "-qq", "-o", trace, "-e", f"trace={calls}", *options, COMMAND, "upgrade"],
        cwd=folder.path,
        env={**os.environ, "ASAN_OPTIONS": "detect_leaks=0"},  # which fails under strace
        capture_output=True,
        timeout=scaled(60),
    )
    return done.returncode, trace.read_text().splitlines()


def effective(lines):
    """The calls that succeeded, each with its number among those of its name."""
    counts = collections.Counter()
    for line in lines:
        call = line.partition("(")[0]
        counts[call] += 1
        if re.search(r"\) += \d+$", line):
            yield call, counts[call]


@pytest.mark.parametrize(
    ("fault", "stride"),
    [
        ("signal=KILL", 41),
        ("error=ENOSPC", 17),
        pytest.param("signal=KILL", 1, marks=[pytest.mark.long, pytest.mark.timeout(1200)]),
        pytest.param("error=ENOSPC", 1, marks=[pytest.mark.long, pytest.mark.timeout(1200)]),
    ],
)
def test_an_interruption_at_any_system_call_loses_nothing(folder, fault, stride):
    """Every rename, and each `stride`th other call that changes or syncs a file."""
    cluster(folder, (BASE, ONLY_LOGGED), ([], ONLY_LOGGED), None)
    data, original = folder.path / "data", folder.path / "original"
    shutil.copytree(data, original)
    code, calls = traced(folder)
    assert code == 0 and len(list(effective(calls))) > 100
    assert new_entries(data / "node-3").keys() == {b"base", b"logged", HEAD_KEY}
    wanted = files(data)
    for at, (call, number) in enumerate(effective(calls)):
        if at % stride and not (call.startswith("rename") and "KILL" in fault):
            continue
        shutil.rmtree(data)
        shutil.copytree(original, data)
        code, _ = traced(folder, "-e", f"inject={call}:{fault}:when={number}")
        assert code == -9 or "KILL" not in fault, (call, number)
        # A node can start only with all of its old data, or all of its new.
        for node in ("node-1", "node-2"):
            found = files(data / node)
            if b"state upgrading" not in found["identity"]:
                is_old = found["identity"].startswith(b"paxledger-data-directory 1")
                whole = files(original / node) if is_old else files_of(wanted, node)
                assert whole.items() <= found.items(), (call, number)
        if at % 2:  # the next run is interrupted too
            traced(folder, "-e", f"inject={call}:signal=KILL:when={number // 2 + 1}")
        folder.json("upgrade")
        assert files(data) == wanted, (call, number)


def files_of(found, node):
    prefix = f"{node}/"
    return {name[len(prefix) :]: data for name, data in found.items() if name.startswith(prefix)}


def test_up_completes_an_interrupted_upgrade_and_no_tool_calls_it_damaged(folder, capsys):
    cluster(folder, *[(BASE, ONLY_LOGGED)] * 3)
    traced(folder, "-P", folder.path / "data/node-1/blocks", "-e", "inject=all:signal=KILL")
    assert (folder.path / "data/node-1/format-1/log").exists()
    assert run_daemon(folder, 1).returncode == 65
    done = folder.run("verify", "--data-dir", "data")
    assert done.returncode == 8 and "interrupted" in done.stdout and "damaged" not in done.stdout
    assert audit.main([str(folder.path / "data")]) == 2
    assert "interrupted" in capsys.readouterr().err
    folder.json("up")
    assert folder.json("get", "logged")["revision"] == 2
