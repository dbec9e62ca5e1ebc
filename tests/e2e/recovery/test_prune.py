"""`paxledger prune`, and the compression of block files."""

from __future__ import annotations

import json
import os
import re
import secrets
import subprocess
import sys
import time
from pathlib import Path

import pytest

import paxledger
from chain_files import flip, is_compressed, plain_bytes
from cluster import ROOT, Cluster, Node
from cluster_fixtures import MakeCluster
from failures.test_disk_failures import SmallDisk, small_disk, without_reserve  # noqa: F401
from load import Load, check_kept
from paxledger import op
from recovery.test_snapshots import LIMITS, fill, wait_compressed
from waiting import scaled, wait_until

USAGE, REFUSED, OTHER = 2, 6, 8


def newest_snapshot(node: Node) -> int:
    """From the log, because a small disk is visible only to its nodes."""
    heights = re.findall(r"wrote the snapshot of height (\d+)", node.log_text())
    return max(map(int, heights), default=0)


def files_with(node: Node, text: str) -> list[str]:
    """Also where a mark of the log splits it."""
    halves = [text[: len(text) // 2].encode(), text[len(text) // 2 :].encode()]
    found = []
    for file in node.files("**/*"):
        try:
            data = plain_bytes(file) if file.is_file() else b""
        except FileNotFoundError:
            continue
        if any(half in data for half in halves):
            found.append(str(file.relative_to(node.directory)))
    return found


def audit(*arguments: object) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "audit", *map(str, arguments)]
    return subprocess.run(
        command, cwd=ROOT / "python/paxledger", capture_output=True, text=True, check=False
    )


def test_a_deleted_secret_is_in_no_file_afterwards(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=LIMITS).start()
    name, secret = secrets.token_hex(20), secrets.token_hex(20)
    leaked = cluster.json("put", name, secret)["revision"]
    cluster.json("put", "later", "1")
    cluster.json("prune", "--before", leaked + 1, "--yes")  # the base has it now
    promise = fill(cluster)
    # An idle session keeps what its transaction has read.
    with paxledger.Client(cluster.config, codec="bytes") as idle:
        idle.commit(then=[op.put("read", b"it"), op.get(name)])
        cluster.json("put", name, secret)
        cluster.json("delete", name)
        down = cluster.others(cluster.leader())[0]
        cluster.wait_same_heads()
        down.kill()
        for node in cluster.nodes:
            (node.directory / "quarantine/000001.old.log").write_text(secret)
            places = {path.split("/")[0] for path in files_with(node, secret)}
            assert places == {"blocks", "history", "log", "quarantine", "snapshots"}

        result = cluster.json("prune", "--before", "now", "--yes", code=OTHER)
        assert [each["name"] for each in result["not_pruned"]] == [f"node {down.id}"]
        for node in cluster.others(down):
            assert files_with(node, secret) == files_with(node, name) == []
        down.start()
        down.wait_status("has pruned", lambda status: status["pruned"] == result["height"], 60)
        assert files_with(down, secret) == files_with(down, name) == []

    for command in (["get", name, "--at", leaked + 1], ["scan", "--at", leaked + 1]):
        assert cluster.command(*command).returncode == REFUSED
    assert (
        "prune all earlier blocks"
        in cluster.command("log", "--node", 1 + down.id % 3, "--last", 99).stdout
    )
    assert cluster.json("verify")["ok"]
    cluster.kill()
    assert audit(cluster.data_dir).returncode == 0
    cluster.start()
    assert all(cluster.client().get(key).value == value for key, value in promise.values.items())
    assert [node.status()["pruned"] for node in cluster.nodes] == [result["height"]] * 3


def test_later_moments_stay_and_the_archive_has_the_rest(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings=LIMITS + "archive_dir: old\n").start()
    node = cluster.node(1)
    cluster.json("put", "config", "old")
    fill(cluster)
    kept = cluster.json("put", "mark", "")["revision"]
    moment = f"@{time.time()}"
    cluster.json("put", "config", "bad")
    fill(cluster)
    wait_compressed(node)
    plan = cluster.json("prune", "--before", kept, "--dry-run")
    assert (
        cluster.json("prune", "--before", moment, "--dry-run")["first_block"] >= plan["first_block"]
    )
    assert node.status()["first_block"] == 1

    run = cluster.command("prune", "--before", kept, "--yes")
    assert run.returncode == 0, run.stderr
    assert f"archive {cluster.root}/old/node-1" in run.stdout and "backups" in run.stdout
    assert node.status()["first_block"] == plan["first_block"]
    assert cluster.command("scan", "--at", kept - 1).returncode == REFUSED
    cluster.json("undo", "--key", "config", "--since", kept, "--yes")
    assert cluster.json("get", "config")["value"] == "old"
    assert "nothing is as old" in cluster.command("prune", "--before", kept - 1, "-y").stdout
    assert node.stop() == 0
    audited = audit(node.directory, "--archive", cluster.root / "old")
    assert audited.returncode == 0 and "were pruned" not in audited.stdout, audited.stdout


def test_writers_and_a_quiet_watch_go_on(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    with paxledger.Client(cluster.config, codec="bytes") as db, db.watch("quiet") as watch:
        with Load(cluster, writers=2) as load:
            load.wait_progress(100)
            assert cluster.json("prune", "--before", "now", "--yes")["ok"]
            load.wait_progress(100)
        cluster.kill()
        cluster.start()
        db.put("quiet", b"no more")
        assert watch.next(timeout=scaled(20)).value == b"no more"
    load.promise.changes += 1
    check_kept(cluster, load.promise)


@pytest.mark.quick
def test_bad_requests_prune_nothing(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    revision = cluster.json("put", "key", "value")["revision"]
    for before, code in ((revision + 1, REFUSED), ("2126-01-01", USAGE), ("soon", USAGE)):
        assert cluster.command("prune", "--before", before, "--yes").returncode == code
    assert "nothing is as old" in cluster.command("prune", "--before", "1d ago", "--yes").stdout
    assert "add --yes" in cluster.command("prune", "--before", "now").stderr
    assert "has room" in cluster.client().admin("prune", "100").message
    assert "prune" not in cluster.command("log").stdout


@pytest.mark.parametrize("nodes", [1, 3])
def test_full_disks_are_freed(
    make_cluster: MakeCluster,
    small_disk: SmallDisk,  # noqa: F811
    nodes: int,
) -> None:
    cluster = make_cluster(nodes, settings=without_reserve(LIMITS))
    small_disk.run(
        "mount",
        "--options-mode",
        "ignore",
        "-o",
        f"remount,size={40 * nodes}m",
        str(small_disk.folder),
    )
    for node in cluster.nodes:
        small_disk.hold(node)
        node.start("--initialise", wrapper=small_disk.inside)
    cluster.wait_serving()
    client, value = cluster.client(), b""
    # Only blocks that two snapshots cover can go, so the writes must not outrun the snapshots.
    for _ in range(4):
        before = max(node.status()["height"] for node in cluster.nodes)
        for _ in range(30):
            value = os.urandom(100_000)
            assert client.put(b"key", value).ok
        wait_until(
            "each node has a new snapshot",
            lambda old=before: all(newest_snapshot(node) > old for node in cluster.nodes),
        )
    assert client.put(b"kept", value).ok
    small_disk.fill()

    def takes_no_writes() -> bool:
        client.put(b"key", os.urandom(100_000), deadline=1)
        return cluster.verdict()["takes_writes"] is False

    wait_until("the disks are full", takes_no_writes, 60)

    result = json.loads(cluster.command("prune", "--before", "now", "-y", "-o", "json").stdout)
    assert result["ok"], result
    assert cluster.client().put(b"again", b"").ok
    assert cluster.client().get(b"kept").value == value
    cluster.stop()


@pytest.mark.long
def test_a_full_node_that_has_missed_a_prune_frees_its_disk_and_catches_up(
    make_cluster: MakeCluster,
    small_disk: SmallDisk,  # noqa: F811
) -> None:
    cluster = make_cluster(settings=without_reserve(LIMITS))
    full = cluster.node(3)
    small_disk.hold(full)
    for node in cluster.nodes:
        node.start("--initialise", wrapper=small_disk.inside if node is full else [])
    cluster.wait_serving()
    client = cluster.client()
    for _ in range(4):
        before = max(node.status()["height"] for node in cluster.nodes)
        for _ in range(30):
            assert client.put(b"key", os.urandom(100_000)).ok
        wait_until("it has a new snapshot", lambda old=before: newest_snapshot(full) > old)
    small_disk.fill()

    def is_full() -> bool:
        client.put(b"key", os.urandom(100_000))
        return full.status()["disk_full"]

    wait_until("its disk is full", is_full, 60)
    full.kill()
    assert client.put(b"missed", b"value").ok
    result = cluster.command("prune", "--before", "now", "-y", "-o", "json")
    assert json.loads(result.stdout)["pruned"] == ["node 1", "node 2"]

    full.start(wrapper=small_disk.inside)
    wait_until("it has pruned", lambda: "has carried out the prune" in full.log_text(), 60)
    full.wait_ready()
    assert cluster.json("get", "missed", "--node", 3)["value"] == "value"
    cluster.stop()


def test_compressed_files_are_read_audited_and_repaired(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=LIMITS).start()
    first = cluster.json("put", "large/0", "first")["revision"]
    promise = fill(cluster)
    promise.changes += 1
    node = cluster.others(cluster.leader())[0]
    for each in cluster.nodes:
        wait_compressed(each)
    wait_until("the size falls", lambda: node.status()["history_bytes"] < 1.5e6)
    assert cluster.json("get", "large/0", "--at", first)["value"] == "first"
    assert audit(cluster.data_dir).returncode == 0

    oldest = node.files("blocks/*.blocks")[0]
    flip(oldest, oldest.stat().st_size - 10, is_stored=True)
    assert "PROBLEM" in audit(node.directory).stdout
    assert cluster.command("verify").returncode == 7
    node.wait_status("has repaired", lambda status: status["counters"]["repairs"] > 0)
    cluster.wait_same_heads()
    wait_until("all is intact", lambda: cluster.command("verify").returncode == 0)
    check_kept(cluster, promise)


def test_only_files_that_shrink_are_compressed(make_cluster: MakeCluster) -> None:
    cluster: Cluster = make_cluster(1, settings=LIMITS).start()
    node = cluster.node(1)

    def write_files(make_value) -> list[Path]:
        """Return two closed files that hold only such values."""
        count = len(node.files("blocks/*.blocks"))
        client = cluster.client()
        while len(node.files("blocks/*.blocks")) < count + 3:
            assert client.put(b"key", make_value()).ok
        return node.files("blocks/*.blocks")[count : count + 2]

    noise = write_files(lambda: os.urandom(100_000))
    inodes = [file.stat().st_ino for file in noise]
    for _ in ("the first process", "one that knows no verdict"):
        mixed = write_files(lambda: os.urandom(50_000) + b"t" * 50_000)
        # The node takes the files in their order, so it has judged the earlier ones by then.
        wait_until("the mixed files shrink", lambda files=mixed: all(map(is_compressed, files)))
        assert all(file.stat().st_size < 0.6 * len(plain_bytes(file)) for file in mixed)
        assert [file.stat().st_ino for file in noise] == inodes
        assert not any(map(is_compressed, noise))
        node.stop()
        node.start()
        cluster.wait_serving()
    assert audit(cluster.data_dir).returncode == 0
