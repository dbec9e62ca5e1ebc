"""`backup --history`, and what reads its file: `restore --at`, `history` and `diff`."""

from __future__ import annotations

import struct
import subprocess
import time
from pathlib import Path
from random import Random

import pytest

import paxledger
from chain_files import crc32c
from cluster import COMMAND, Cluster
from cluster_fixtures import MakeCluster
from recovery.test_backup import back_up, zstd

USAGE, REFUSED, CORRUPT = 2, 6, 7
MAGIC = b"paxledger/history/3\n"
HEADER = len(MAGIC) + 12


def write_at_random(cluster: Cluster, seed: int) -> None:
    """Several revisions share a block."""
    random = Random(seed)
    with paxledger.Client(cluster.config, codec="str") as db:
        for _ in range(6):
            keys = [f"{random.choice('ab')}/{random.randrange(6)}" for _ in range(8)]
            for sent in [db.futures.put(key, str(random.randrange(3))) for key in keys]:
                sent.result()
            db.increment("a/count")
            db.put(keys[0], "brief", ttl=600)
            db.put_many(dict.fromkeys(keys[1:4], "many"))
            db.delete_prefix(random.choice(["b/", keys[5]]))


def contents(cluster: Cluster, *options: object) -> dict[str, str]:
    return {each["key"]: each["value"] for each in cluster.json("scan", *options)["items"]}


def records(file: Path) -> list[tuple[int, bytes]]:
    found, rest = [], file.read_bytes()[HEADER:]
    while rest:
        kind, size = struct.unpack_from("<BI", rest)
        found.append((kind, zstd(rest[5 : 5 + size], "-d")))
        rest = rest[5 + size :]
    return found


def file_of(parts: list[tuple[int, bytes]], magic: bytes = MAGIC) -> bytes:
    packed = [(kind, zstd(data, f"--stream-size={len(data)}")) for kind, data in parts]
    body = b"".join(struct.pack("<BI", kind, len(data)) + data for kind, data in packed)
    header = magic + struct.pack("<Q", HEADER + len(body))
    return header + struct.pack("<I", crc32c(header)) + body


@pytest.mark.parametrize("start", ["first block", "backup", "pruned"])
def test_a_backup_answers_as_its_cluster_does(make_cluster: MakeCluster, start: str) -> None:
    cluster = make_cluster(1, with_keys=True).start()
    write_at_random(cluster, 1)
    file = back_up(cluster) if start == "backup" else cluster.root / "history.backup"
    if start == "pruned":
        cluster.json("prune", "--before", "now", "--yes")
    saved = cluster.json("backup", file, "--history")
    first = saved["first_revision"]
    assert (first == 0) == (start == "first block")
    middle = f"@{time.time()}"
    write_at_random(cluster, 2)
    earlier = file.read_bytes()[HEADER:]
    continued = cluster.json("backup", file, "--history")
    assert continued["new_blocks"] == continued["height"] - saved["height"] > 0
    assert file.read_bytes()[HEADER:].startswith(earlier)
    assert file.stat().st_mode & 0o777 == 0o600

    random = Random(3)
    questions = [["diff", "--since", first, "--user", "node 1"]]
    if start == "first block":
        questions += [["history", "a/count", "--diff"], ["diff", "--since", middle]]
    for _ in range(8):
        since, until = sorted(random.sample(range(first, continued["revision"] + 1), 2))
        prefix, limit = random.choice(["", "a/", "b/"]), random.choice([3, 1000])
        bounds = ["--after", since, "--revision", until, "--limit", limit]
        questions += [
            ["diff", prefix, "--since", since, "--until", until, "--limit", limit],
            ["history", "--prefix", prefix, *bounds, *random.choice([[], ["--diff"]])],
        ]
    answers = [cluster.json(*question) for question in questions]
    assert sum(len(answer["changes"]) for answer in answers) > 30
    cluster.stop()
    for question, answer in zip(questions, answers, strict=True):
        assert cluster.json(*question, "--backup", file) == answer, question
    if first > 0:
        cut = cluster.command("history", "a/count", "--backup", file)
        assert cut.returncode == REFUSED and "12" in cut.stdout and "no changes up to" in cut.stderr
        assert cluster.command("diff", "--since", 1, "--backup", file).returncode == REFUSED


def test_a_restore_gives_the_data_of_its_moment(make_cluster: MakeCluster) -> None:
    old = make_cluster().start()
    file, keys = old.root / "history.backup", old.root / "cluster.pub"
    write_at_random(old, 1)
    old.json("backup", file, "--history")
    moment = f"@{time.time()}"
    write_at_random(old, 2)
    changes = old.json("history", "--prefix", "")["changes"]
    within_block = next(
        older["revision"]
        for newer, older in zip(changes, changes[1:], strict=False)
        if older["height"] == newer["height"] and older["revision"] < newer["revision"]
    )
    newest = old.json("backup", file, "--history")["revision"]
    keys.write_text(old.command("member", "keys").stdout)
    wanted = {at: contents(old, "--at", at) for at in (moment, within_block, newest)}
    old.stop()

    for at, data in wanted.items():
        new = make_cluster(1)
        options = [] if at == newest else ["--at", at]
        assert new.json("restore", file, "--keys", keys, *options)["keys"] == len(data)
        assert contents(new) == data
        assert new.json("put", "next", "")["revision"] > newest
        assert "another cluster" in new.command("backup", file, "--history").stderr
        assert new.command("down").returncode == 0

    new = make_cluster(1)
    for at in (newest + 1, "1d ago"):
        assert new.command("restore", file, "--at", at).returncode == REFUSED
    piped = subprocess.run(
        [COMMAND, "diff", "--since", "0", "--backup", "-"],
        input=file.read_bytes() + b"what an interrupted run has left",
        capture_output=True,
        check=True,
    )
    assert len(piped.stdout.splitlines()) == len(wanted[newest])


def test_a_cut_or_edited_backup_is_refused_and_nothing_is_written(
    make_cluster: MakeCluster,
) -> None:
    old, new = make_cluster(1).start(), make_cluster(1)
    old.json("put", "owner", "alice")
    file = back_up(old)
    assert new.command("restore", file, "--at", 1).returncode == USAGE
    for owner in ("bob", "carol"):
        old.json("put", "owner", owner)
        old.json("backup", file, "--history")
    keys, whole, parts = file.with_suffix(".pub"), file.read_bytes(), records(file)
    assert [kind for kind, _ in parts] == [1, 2, 3, 2, 3]
    file.write_bytes(file_of(parts))
    assert new.json("verify", file, "--keys", keys)["revision"] == 3

    edits = [parts[1:], parts[:-1], parts[:1] + parts[3:], parts + parts[1:3], [parts[0], *parts]]
    for old_text, new_text in ((b"alice", b"mally"), (b"bob", b"eve")):
        edits.append([(kind, data.replace(old_text, new_text)) for kind, data in parts])
    changed = [*map(file_of, edits), whole[:-1], whole[:HEADER], whole[:25]]
    changed.append(whole[:-9] + bytes([whole[-9] ^ 1]) + whole[-8:])
    before = sorted(new.root.rglob("*"))
    for data in changed:
        file.write_bytes(data)
        for command in (
            ["verify", file],
            ["restore", file],
            ["history", "owner", "--backup", file],
        ):
            assert new.command(*command).returncode == CORRUPT
        assert old.command("backup", file, "--history").returncode == CORRUPT
        assert file.read_bytes() == data
    assert sorted(new.root.rglob("*")) == before

    file.write_bytes(whole)
    other = make_cluster(1).start()
    keys.write_text(other.command("member", "keys").stdout)
    assert new.command("diff", "--since", 1, "--backup", file, "--keys", keys).returncode == CORRUPT


@pytest.mark.quick
def test_a_history_is_never_replaced_and_never_has_a_gap(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    file = cluster.root / "history.backup"
    cluster.json("backup", file, "--history")
    with file.open("ab") as stream:
        stream.write(bytes(100_000))  # as after an interruption
    cluster.json("put", "key", "value")
    assert cluster.json("backup", file, "--history")["revision"] == 1
    saved = file.read_bytes()
    assert len(saved) < 100_000

    assert "continue it with --history" in cluster.command("backup", file).stderr
    assert cluster.command("backup", cluster.config, "--history").returncode == USAGE
    assert cluster.command("backup", "-", "--history").returncode == USAGE
    cluster.json("put", "key", "pruned")
    cluster.json("prune", "--before", "now", "--yes")
    gap = cluster.command("backup", file, "--history")
    assert gap.returncode == REFUSED and "name a new file" in gap.stderr
    assert file.read_bytes() == saved
