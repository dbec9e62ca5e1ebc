"""A cluster stops growing at the reserve of any disk, and continues once there is room."""

from __future__ import annotations

import json
import os
import time

import pytest

import paxledger
from cluster import Cluster, Node, wait_log
from cluster_fixtures import MakeCluster
from failures.test_disk_failures import SmallDisk, small_disk
from recovery.test_snapshots import LIMITS
from waiting import scaled, wait_until

__all__ = ["small_disk"]

DISK_MIB = 200
RESERVE_MIB = DISK_MIB // 5


def start_with_small_disk(cluster: Cluster, small_disk: SmallDisk) -> Node:
    """Starts the cluster. Returns its last node, which alone is on the small disk."""
    short = cluster.nodes[-1]
    small_disk.grow(f"{DISK_MIB}m")
    small_disk.hold(short)
    for node in cluster.nodes:
        node.start("--initialise", wrapper=small_disk.inside if node is short else ())
    cluster.wait_serving()
    return short


def leave_free(small_disk: SmallDisk, node: Node, free_mib: int) -> None:
    """Takes the rest of the disk, as another program would."""
    length = node.status()["disk_free_bytes"] - (free_mib << 20)
    small_disk.run("fallocate", "--length", str(length), str(small_disk.folder / "other"))


def refusal_of(db: paxledger.Client, value: bytes = b"") -> str:
    try:
        db.put("status", value)
    except paxledger.DataLimit as refusal:
        return str(refusal)
    return ""


def write_until_refused(db: paxledger.Client) -> str:
    value = os.urandom(1 << 20)
    for _ in range(DISK_MIB):
        if refusal := refusal_of(db, value):
            return refusal
    raise AssertionError("no write was refused")


def write_until_full(db: paxledger.Client, node: Node) -> str:
    """A copy that the upkeep is making can reach the reserve early, and only for a moment."""
    for _ in range(DISK_MIB):
        refusal = write_until_refused(db)
        before, free = None, node.status()["disk_free_bytes"]
        while free != before:
            time.sleep(scaled(1.5))
            before, free = free, node.status()["disk_free_bytes"]
        if refusal_of(db):
            return refusal
    raise AssertionError("writes continue")


def connect(*nodes: Node) -> paxledger.Client:
    return paxledger.Client([node.endpoint for node in nodes], timeout=scaled(20))


@pytest.mark.quick
def test_history_stops_at_the_reserve_and_a_prune_lets_writes_continue(
    make_cluster: MakeCluster, small_disk: SmallDisk
) -> None:
    cluster = make_cluster(1)
    node = start_with_small_disk(cluster, small_disk)
    with connect(node) as db:
        first = db.put("status", b"first")
        assert "the disk of node 1 has reached its reserve" in write_until_full(db, node)
        wait_log(node, f"has reached its reserve of {RESERVE_MIB} MiB")
        assert node.status()["disk_free_bytes"] > RESERVE_MIB << 20
        assert node.metric("disk_at_reserve") == 1
        assert db.get("status", revision=first) == b"first", "nothing is pruned unasked"

        status = json.loads(cluster.command("status", "-o", "json").stdout)
        assert [each["kind"] for each in status["attention"]] == ["disk_at_reserve"]
        assert status["takes_writes"] is False
        assert " a day" not in cluster.command("status").stdout, "a few seconds give no rate"

        assert cluster.json("prune", "--before", "now", "--yes")["ok"]
        wait_until("writes continue", lambda: not refusal_of(db))
    cluster.stop()


def test_a_retention_that_is_set_at_the_reserve_frees_the_disk(
    make_cluster: MakeCluster, small_disk: SmallDisk
) -> None:
    cluster = make_cluster(1, settings=LIMITS)
    node = start_with_small_disk(cluster, small_disk)
    with connect(node) as db:
        write_until_refused(db)
        assert node.stop() == 0
        cluster.config.write_text(cluster.config.read_text() + "history: 10MB\n")
        node.start(wrapper=small_disk.inside)
        wait_log(node, "pruned the blocks below")
        wait_until("writes continue", lambda: not refusal_of(db))
        wait_until("most of the disk is free", lambda: node.status()["history_bytes"] < 50 << 20)
    cluster.stop()


@pytest.mark.parametrize("leader", [1, 3], ids=["a follower", "the leader"])
def test_every_node_refuses_writes_while_one_is_at_its_reserve(
    make_cluster: MakeCluster, small_disk: SmallDisk, make_front, leader: int
) -> None:
    cluster = make_cluster(settings=LIMITS + f"prefer_leader: {leader}\n")
    short = start_with_small_disk(cluster, small_disk)
    wait_until("the preferred node leads", lambda: cluster.leader().id == leader, 60)
    front = make_front(cluster)
    with connect(*cluster.nodes) as db:
        db.put("kept", b"value")
        leave_free(small_disk, short, RESERVE_MIB + 20)
        wait_until(
            "status warns",
            lambda: "writes stop at the disk's reserve" in cluster.command("status").stdout,
        )
        small_disk.run("fallocate", "--length", "30MiB", str(small_disk.folder / "more"))
        wait_until("writes stop", lambda: refusal_of(db))
        for node in cluster.nodes:
            with connect(node) as direct:
                assert "the disk of node 3" in refusal_of(direct)
                assert direct.get("kept") == b"value"
        wait_until("the front tells", lambda: "NOSPACE" in front.http("/health")[1])

        small_disk.grow()
        wait_until("writes continue", lambda: not refusal_of(db))
        wait_log(short, "the disk has room again")
    cluster.stop()


def test_readers_and_what_frees_space_work_at_the_reserve(
    make_cluster: MakeCluster, small_disk: SmallDisk
) -> None:
    cluster = make_cluster(settings=LIMITS)
    short = start_with_small_disk(cluster, small_disk)
    with connect(*cluster.others(short)) as db:
        topic = db.topic("jobs")
        topic.add_subscriber("archive")
        topic.publish(b"job")
        db.put("old", b"value")
        leave_free(small_disk, short, RESERVE_MIB // 2)
        wait_until("writes stop", lambda: refusal_of(db))

        with pytest.raises(paxledger.DataLimit, match="the disk of node 3"):
            topic.publish(b"another")
        with pytest.raises(paxledger.DataLimit, match="the disk of node 3"):
            db.commit(then=[paxledger.op.delete("old"), paxledger.op.put("new", b"")])
        assert db.delete("old")
        with db.lock("lock"):
            pass
        with topic.subscribe(group="workers") as jobs:
            next(jobs).ack()
        with topic.subscribe(subscriber="archive") as archive:
            message = next(archive)
            assert message.value == b"job"
            message.ack()

        cluster.json("member", "remove", short.id)
        wait_until("a node that does not vote holds no write back", lambda: not refusal_of(db))


def test_a_node_that_is_down_holds_no_write_back(
    make_cluster: MakeCluster, small_disk: SmallDisk
) -> None:
    cluster = make_cluster(settings=LIMITS)
    short = start_with_small_disk(cluster, small_disk)
    with connect(*cluster.others(short)) as db:
        leave_free(small_disk, short, RESERVE_MIB // 2)
        wait_until("writes stop", lambda: refusal_of(db))
        short.kill()
        wait_until("writes continue", lambda: not refusal_of(db))


def test_the_file_sets_the_reserve(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings="limits: {disk_reserve: 1000TiB}\n")
    (node,) = cluster.nodes
    node.start("--initialise")
    with connect(node) as db:
        assert "limits.disk_reserve" in refusal_of(db)
    assert node.status()["disk_reserve"]["reserve_bytes"] == 1000 << 40
    cluster.stop()


def test_a_mirror_has_only_one_setting_for_its_reserve(make_cluster: MakeCluster) -> None:
    mirror = "history: 1d\nmirror: {from: 'http://127.0.0.1:1'}\n"
    cluster = make_cluster(1, settings=mirror + "limits: {disk_reserve: 1GiB}\n")
    run = cluster.command("up")
    assert run.returncode != 0 and "set mirror.reserve instead" in run.stderr
