"""The first backup of a pruned cluster has the history that the nodes keep."""

from __future__ import annotations

import struct
import tarfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random

import pytest

import paxledger
from cluster import ROOT
from cluster_fixtures import MakeCluster
from recovery.test_history_backup import contents, file_of, records, write_at_random
from waiting import scaled, wait_until

USAGE, REFUSED, CORRUPT = 2, 6, 7
MAGIC = b"paxledger/history/3\n"
STRETCH = 4


def test_it_answers_as_the_cluster_does_and_restores_from_its_first_checkpoint(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(with_keys=True).start()
    write_at_random(cluster, 1)
    floor = cluster.json("put", "a/same", "1")["revision"]
    cluster.json("prune", "--before", floor, "--yes")
    times = [f"@{time.time()}"]
    between = cluster.json("put", "a/same", "2")["revision"]
    cluster.json("put", "a/same", "1")
    write_at_random(cluster, 2)
    times.append(f"@{time.time()}")
    with paxledger.Client(cluster.config, codec="str") as db:
        for sent in [db.futures.put(f"c/{n % 7}", str(n % 2)) for n in range(1000)]:
            sent.result()
    write_at_random(cluster, 3)
    times.append(f"@{time.time()}")

    file, keys = cluster.root / "history.backup", cluster.root / "cluster.pub"
    saved = cluster.json("backup", file, "--history")
    first, data = saved["first_revision"], contents(cluster)
    assert saved["history_revision"] == floor < first
    assert [kind for kind, _ in records(file)].count(STRETCH) > 1
    write_at_random(cluster, 4)
    last = cluster.json("backup", file, "--history")["revision"]
    keys.write_text(cluster.command("member", "keys").stdout)

    random = Random(5)
    questions = [["diff", "--since", moment] for moment in times]
    questions += [["diff", "--since", floor, "--user", "node 1"]]
    pairs = [(floor, between), (floor, first), (floor, last), (first - 20, first + 20)]
    pairs += [sorted(random.sample(range(floor, last + 1), 2)) for _ in range(3)]
    for since, until in pairs:
        questions += [
            ["diff", "--since", since, "--until", until],
            ["history", "--prefix", "", "--after", since, "--revision", until],
            ["history", "--prefix", "a/", "--after", since, "--revision", until, "--diff"],
        ]
    answers = [cluster.json(*question) for question in questions]
    cluster.stop()
    for question, answer in zip(questions, answers, strict=True):
        assert cluster.json(*question, "--backup", file, "--keys", keys) == answer, question
    for early in (["diff", "--since", floor - 1], ["diff", "--since=1d ago"], ["history", "a/0"]):
        run = cluster.command(*early, "--backup", file)
        assert run.returncode == REFUSED and f"up to revision {floor}" in run.stderr

    new = make_cluster(1)
    for moment in (first - 1, times[1]):
        run = new.command("restore", file, "--at", moment)
        assert run.returncode == REFUSED and f"is at revision {first}" in run.stderr
    new.json("restore", file, "--at", first, "--keys", keys)
    assert contents(new) == data


def test_large_values_are_saved_in_bounded_parts(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    floor = cluster.json("put", "key", "small")["revision"]
    cluster.json("prune", "--before", "now", "--yes")
    client = cluster.client()
    for number in range(20):
        assert client.put(b"key", bytes([65 + number]) * 1_000_000).ok
    file = cluster.root / "history.backup"
    assert cluster.json("backup", file, "--history")["history_revision"] == floor
    sizes = [len(data) for kind, data in records(file) if kind == STRETCH]
    assert max(sizes) < 2**24 < sum(sizes)


def without_note(stretch: bytes, index: int) -> bytes:
    at = 24
    for _ in range(index):
        at += 4 + struct.unpack_from("<I", stretch, at)[0]
    return stretch[:at] + bytes(4) + stretch[at + 4 + struct.unpack_from("<I", stretch, at)[0] :]


@pytest.mark.quick
def test_the_stored_sample_answers_and_an_edited_one_is_not_believed(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    sample = ROOT / "tests/releases/history-2/backup-kept-history.tar.xz"
    with tarfile.open(sample) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(tmp_path)
    tool, file = make_cluster(1), tmp_path / "data.backup"
    keys = ["--keys", tmp_path / "cluster.pub"]
    history = ["history", "owner", "--after", 1, "--backup", file, *keys]
    diff = ["diff", "--since", 1, "--backup", file, *keys]
    assert [each["value"] for each in tool.json(*history)["changes"]] == ["dave", "carol", "bobby"]
    assert "alice" in tool.command(*diff).stdout
    parts = records(file)

    def edit(change: Callable[[bytes], bytes], magic: bytes = MAGIC) -> None:
        edited = [(kind, change(data) if kind == STRETCH else data) for kind, data in parts]
        file.write_bytes(file_of(edited, magic))

    for change in (
        lambda data: data.replace(b"alice", b"mally"),
        lambda data: data.replace(b"bobby", b"mally"),
        lambda data: data[:-1],
    ):
        edit(change)
        assert tool.command("verify", file).returncode == CORRUPT

    edit(lambda data: without_note(data, 0).replace(b"bobby", b"mally"))
    assert tool.json("verify", file, *keys)["history_revision"] == 3
    run = tool.command(*history)
    assert run.returncode == REFUSED and "mally" not in run.stdout

    edit(lambda data: without_note(data, 1).replace(b"alice", b"mally"))
    assert tool.command(*diff).returncode == REFUSED
    assert tool.json(*history, "--diff")["changes"][-1]["previous_pruned"]

    edit(bytes, b"paxledger/history/4\n")
    run = tool.command("verify", file)
    assert run.returncode == USAGE and "newer release" in run.stderr


def test_a_pause_of_the_node_leaves_no_gap_and_no_unsigned_part(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    floor = cluster.json("put", "key", "old")["revision"]
    cluster.json("prune", "--before", "now", "--yes")
    with paxledger.Client(cluster.config, codec="bytes") as db:
        for number in range(20):
            db.put("key", bytes([number]) * 1_000_000)
    file, keys = cluster.root / "history.backup", cluster.root / "cluster.pub"
    keys.write_text(cluster.command("member", "keys").stdout)

    def has_first_state() -> bool:
        return any(each.stat().st_size > 0 for each in cluster.root.glob("history.backup*"))

    with ThreadPoolExecutor(1) as pool:
        saved = pool.submit(cluster.json, "backup", file, "--history", f"--timeout={scaled(0.5)}s")
        wait_until("the state is written", has_first_state)
        cluster.node(1).pause()
        time.sleep(scaled(0.8))
        cluster.node(1).resume()
        assert saved.result()["ok"]
    assert cluster.json("verify", file, "--keys", keys)["history_revision"] == floor
