"""The verdict of `ClusterStatus` is that of `paxledger status`."""

from __future__ import annotations

from datetime import datetime, timezone

import pytest

from cluster_fixtures import MakeCluster
from paxledger import sim
from paxledger.cluster.local import Cluster
from paxledger.cluster.status import ClusterStatus
from waiting import wait_until


@pytest.mark.quick
def test_python_and_the_command_line_agree(make_cluster: MakeCluster) -> None:
    nodes = make_cluster()
    nodes.json("up")
    with Cluster(nodes.config) as cluster:
        wait_until("it has a reserve", lambda: cluster.status().survives == 1)
        cluster.stop(3)

        def agree() -> bool:
            status, said = cluster.status(), nodes.json("status")
            assert [(each["kind"], each["node"]) for each in status.attention] == [("down", 3)]
            assert (status.takes_writes, status.survives) == (True, 0)
            return repr(status).splitlines()[-1] == status.summary == said["summary"]

        wait_until("both give the same verdict", agree)


def test_a_simulated_cluster_has_a_verdict_too() -> None:
    world = sim.World()
    world.wait_for_leader()
    world.run(1.0)
    assert (world.status().takes_writes, world.status().survives) == (True, 1)
    world.kill(1)
    world.kill(2)
    assert world.status().takes_writes is False


def test_a_voter_that_was_not_asked_has_a_row() -> None:
    peer = {"node": 2, "heard": True, "height": 3, "head": "ab", "non_voting": False}
    report = {"id": 1, "state": "running", "height": 5, "voters": [1, 2, 3]}
    status = ClusterStatus.of([{**report, "peers": [{**peer, "conflicting": False}]}])
    assert [(node.id, node.state, node.lag) for node in status[1:]] == [
        (2, "elsewhere", 2),
        (3, "elsewhere", None),
    ]
    assert status.voters == (1, 2, 3)


def test_holes_copies_and_backups_have_python_values() -> None:
    time, parsed = "2026-01-02T09:00:00.000005Z", datetime(2026, 1, 2, 9, 0, 0, 5, timezone.utc)
    hole = {"part": "blocks", "state": "lost", "first": 2, "last": 3, "after": time, "before": None}
    old = {"id": 1, "state": "running", "height": 5}
    status = ClusterStatus.of([{**old, "holes": [hole], "history_copies": 0, "last_backup": time}])
    assert status.holes == ({**hole, "node": 1, "after": parsed},)
    assert (status.history_copies, status.history_since, status.last_backup) == (0, None, parsed)
    assert "lost      blocks 2 to 3 (from 2026-01-02T09:00:00Z)" in repr(status).splitlines()
    assert (ClusterStatus.of([old]).holes, ClusterStatus.of([old]).history_copies) == ((), None)


def test_a_simulated_cluster_takes_no_writes_while_large_packets_are_lost() -> None:
    world = sim.World(nodes=3, seed=1)
    leader = world.wait_for_leader()
    with world.drop("all", "100%", above=1400):
        world.put(leader, "large", "x" * 4000)
        world.run(4)
        assert world.status().takes_writes is False
        assert "check the MTU" in world.status().summary
    world.run(10)
    assert (world.status().takes_writes, world.status().attention) == (True, ())
