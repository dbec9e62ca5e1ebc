"""`recover` keeps the newest state that the damaged files of a machine give together."""

from __future__ import annotations

import os
import shutil
import socket

import pytest

from chain_files import FRAME_HEADER, Frame, flip, forge_snapshot, frames
from cluster import Cluster, Node
from cluster_fixtures import MakeCluster
from waiting import wait_until

KEYS = 161
SETTINGS = "limits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 1MiB}\n"
DAMAGED = 7


@pytest.fixture
def stopped(make_cluster: MakeCluster) -> Cluster:
    """Three stopped nodes with 161 keys. Those from key/150 on are in no snapshot."""
    cluster = make_cluster(settings=SETTINGS).start()
    client = cluster.client()
    for number in range(150):
        assert client.put(b"key/%03d" % number, b"value-%03d" % number).ok
        if number % 20 == 0:
            assert client.put(b"filler", os.urandom(600_000)).ok
    for node in cluster.nodes:
        wait_until("two snapshots", lambda node=node: len(node.files("snapshots/*.snapshot")) > 1)
    for number in range(150, KEYS - 1):
        assert client.put(b"key/%03d" % number, b"value-%03d" % number).ok
    cluster.wait_same_heads()
    cluster.stop()
    # A log is trimmed in time. Here it would still repair the blocks.
    for node in cluster.nodes:
        shutil.rmtree(node.directory / "log")
    return cluster


def alone(cluster: Cluster) -> Node:
    cluster.node(1).wipe()
    cluster.node(2).wipe()
    return cluster.node(3)


def rot(node: Node, key: int, offset: int = FRAME_HEADER + 50) -> Frame:
    """Damages the block that has a key."""
    frame = next(each for each in frames(node.directory) if b"key/%03d" % key in each.block)
    flip(frame.file, frame.offset + offset)
    return frame


def give_up_from(node: Node, frame: Frame) -> None:
    """Quarantines the snapshots and all blocks from a damaged one on, as 0.3.0 does."""
    later = [file for file in node.files("blocks/*.blocks") if file >= frame.file]
    for number, file in enumerate(node.files("snapshots/*.snapshot") + later, 1):
        shutil.copy(file, node.directory / "quarantine" / f"{number:06}.{file.name}")
        if file == frame.file:
            os.truncate(file, frame.offset)
        else:
            file.unlink()


def check_all_is_recovered(cluster: Cluster) -> None:
    recovered = cluster.json("recover", "--yes")
    assert recovered["keys"] == KEYS and "lost_through" not in recovered
    values = [item["value"] for item in cluster.json("scan", "key/")["items"]]
    assert values == [f"value-{number:03}" for number in range(KEYS - 1)]


def test_what_the_last_release_has_quarantined_on_all_nodes_is_recovered(stopped: Cluster) -> None:
    for node, key in zip(stopped.nodes, (10, 25, 39), strict=True):
        give_up_from(node, rot(node, key))
    check_all_is_recovered(stopped)


def test_a_snapshot_counts_unless_the_blocks_contradict_it(stopped: Cluster) -> None:
    node = alone(stopped)
    rot(node, 10)
    forge_snapshot(node.files("snapshots/*.snapshot")[-1], b"value-007", b"forged!!!")
    check_all_is_recovered(stopped)


def test_the_blocks_of_several_nodes_complete_each_other(stopped: Cluster) -> None:
    stopped.node(1).wipe()
    height = frames(stopped.node(2).directory)[-1].height
    rot(stopped.node(2), 157)
    rot(stopped.node(2), 151, offset=5)  # A damaged header hides where the next frame begins.
    rot(stopped.node(3), 154)
    # Neither node can start, so they do not repair each other.
    with (
        socket.create_server(("127.0.0.1", stopped.node(2).peer_port)),
        socket.create_server(("127.0.0.1", stopped.node(3).peer_port)),
    ):
        said = stopped.command("recover").stderr
    assert f"up to block {height} " in said and "ARE LOST" not in said


def test_blocks_that_are_lost_are_named(stopped: Cluster) -> None:
    node = alone(stopped)
    last = frames(node.directory)[-1].height
    first = rot(node, 155).height
    assert f"THE BLOCKS {first} TO {last} ARE LOST" in stopped.command("recover").stderr
    recovered = stopped.json("recover", "--yes")
    assert [recovered[name] for name in ("keys", "height", "lost_through")] == [
        156,
        first - 1,
        last,
    ]


@pytest.mark.long
@pytest.mark.parametrize("doubt", ["no block confirms", "the majority rejected"])
def test_a_doubtful_quarantine_is_left_out(stopped: Cluster, doubt: str) -> None:
    node = alone(stopped)
    frame = rot(node, 39)
    give_up_from(node, frame)
    if doubt == "no block confirms":
        for file in node.files("quarantine/*.blocks"):
            file.unlink()
    else:
        (node.directory / "quarantine/000099.70-80-0123456789ab.blocks").touch()
    said = stopped.command("recover").stderr
    assert doubt in said and f"up to block {frame.height - 1} " in said


@pytest.mark.quick
def test_a_node_whose_memory_has_more_than_its_files_keeps_running(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(2)
    cluster.json("up")
    cluster.json("put", "key/001", "kept")
    cluster.wait_same_heads()
    cluster.json("fault", "kill", 1)
    cluster.node(1).wipe()
    rot(cluster.node(2), 1)
    refused = cluster.command("recover", "--yes")
    assert refused.returncode == DAMAGED, refused.stderr
    advice = refused.stderr.split("`")[1].split()[1:]
    assert '"value":"kept"' in cluster.command(*advice).stdout


@pytest.mark.long
def test_a_majority_that_can_repair_itself_is_not_given_up(cluster: Cluster) -> None:
    cluster.json("put", "k", "v")
    cluster.wait_same_heads()
    cluster.stop()
    cluster.node(1).wipe()
    # Without this block, its files do not show that it is a voter.
    first = frames(cluster.node(2).directory)[0]
    flip(first.file, first.offset + FRAME_HEADER)
    assert cluster.command("recover", "--yes").returncode != 0
    assert cluster.json("get", "k")["revision"] == 1
