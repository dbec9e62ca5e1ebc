"""Voters are replaced, added and removed while clients write."""

from __future__ import annotations

import pytest

from cluster import Cluster, Node
from load import Load, check_kept
from waiting import wait_until


def voters(cluster: Cluster) -> list[int]:
    members = cluster.json("member", "list")["members"]
    return [member["node"] for member in members if member["votes"]]


def add(cluster: Cluster, node: int) -> None:
    """Lets a node vote, as soon as it has the history."""

    def added() -> bool:
        run = cluster.command("member", "add", node)
        assert run.returncode == 0, run.stderr
        return True

    wait_until(f"node {node} votes", added)


def wait_vote(node: Node) -> None:
    node.wait_status("votes", lambda status: status["ready"] and not status["non_voting"])


@pytest.mark.quick
def test_nodes_that_lose_their_disks_are_replaced_under_load(cluster: Cluster) -> None:
    with Load(cluster) as load:
        for node in cluster.nodes:
            load.wait_progress()
            node.kill()
            node.wipe()
            node.start()
            wait_vote(node)
    check_kept(cluster, load.promise)


@pytest.mark.quick
def test_a_leader_that_stops_hands_over(cluster: Cluster) -> None:
    with Load(cluster) as load:
        load.wait_progress()
        leader = cluster.leader()
        assert leader.stop() == 0
        load.wait_progress()
        assert any("asks it to take over" in node.log_text() for node in cluster.others(leader))
    check_kept(cluster, load.promise)


def test_a_cluster_grows_and_shrinks_under_load(cluster: Cluster) -> None:
    with Load(cluster, through=cluster.nodes[:2]) as load:
        load.wait_progress()
        refused = cluster.command("member", "add", 4)
        assert "node 4 is not in the configuration of the leader" in refused.stderr
        cluster.add_node().start()
        for node in cluster.nodes[:3]:  # each learns the address of node 4
            assert node.stop() == 0
            node.start()
            wait_vote(node)
        add(cluster, 4)
        assert voters(cluster) == [1, 2, 3, 4]
        leader = cluster.leader().id
        assert cluster.command("member", "remove", leader).returncode == 0
        left = [number for number in (1, 2, 3, 4) if number != leader]
        assert voters(cluster) == left
        load.wait_progress()
        for number in left[:2]:
            cluster.command("member", "remove", number)
        assert voters(cluster) == left[2:]
        last = cluster.command("member", "remove", left[2], "--yes")
        assert "a cluster needs a voter" in last.stderr
        load.wait_progress()
        for number in (1, 2, 3, 4):
            if number not in voters(cluster):
                add(cluster, number)
    check_kept(cluster, load.promise)
