"""Links lose large packets and spare heartbeats, as with a wrong MTU."""

from __future__ import annotations

import contextlib
import json
from pathlib import Path
from typing import Any

import pytest

from cluster import Cluster
from cluster_fixtures import MakeCluster
from failures.test_slow_links import NAMES, SlowCluster
from machines import Machines
from waiting import wait_until

LARGE = "x" * 4000


@pytest.fixture
def lab(make_cluster: MakeCluster) -> Cluster:
    return make_cluster(fault_injection=True).start()


def lose_large_packets(cluster: Cluster, where: object) -> None:
    cluster.json("fault", "drop", where, "100%", "--above", "1400B")


def wait_attention(cluster: Cluster, kinds: set[str]) -> dict[str, Any]:
    def look() -> dict[str, Any] | None:
        status = cluster.verdict()
        return status if {each["kind"] for each in status["attention"]} == kinds else None

    return wait_until(f"status reports {kinds}", look)


def test_a_follower_without_data_is_no_healthy_voter(lab: Cluster) -> None:
    leader = lab.leader()
    starved, healthy = lab.others(leader)
    lose_large_packets(lab, starved.id)
    assert leader.client().put(b"large", LARGE.encode()).ok
    status = wait_attention(lab, {"loses_data"})
    assert (status["takes_writes"], status["survives"]) == (True, 0)
    assert starved.id in {each["node"] for each in status["attention"]}
    assert "only large packets are lost" in status["summary"]
    assert leader.metric("peer_loses_data", peer=str(starved.id)) == 1
    starved.wait_status("is not ready", lambda own: own["not_ready_reason"].startswith("no data"))

    assert "large packets" in lab.command("status", "--wait", "1ms").stderr
    assert "would have no majority" in lab.command("member", "remove", healthy.id).stderr
    assert lab.command("member", "lead", starved.id).returncode != 0

    lab.heal()
    assert wait_attention(lab, set())["survives"] == 1


def test_a_failed_restart_names_the_cause_and_the_nodes_left(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(fault_injection=True)
    cluster.json("up")
    cluster.json("member", "lead", 2)
    lose_large_packets(cluster, 1)
    cluster.json("put", "large", LARGE, "--endpoint", cluster.node(2).endpoint)
    wait_attention(cluster, {"loses_data"})
    run = cluster.command("restart", "--wait", "2s")
    assert run.returncode != 0 and "writes stop while node 2 or 3" in run.stderr, run.stderr
    error = run.stderr.partition("paxledger: ")[2]
    assert "only large packets are lost" in error and "Not restarted: nodes 2, 3." in error, error


def test_status_says_no_writes_while_no_link_carries_them(lab: Cluster) -> None:
    leader = lab.leader()
    lose_large_packets(lab, "all")
    put = lab.command("put", "large", LARGE, "--timeout", "500ms", "--endpoint", leader.endpoint)
    assert put.returncode != 0
    status = wait_attention(lab, {"loses_data", "writes_stalled"})
    assert status["takes_writes"] is False and "check the MTU" in status["summary"]
    assert leader.metric("oldest_proposal_age_seconds") > 0.5

    lab.heal()
    assert wait_attention(lab, set())["takes_writes"]


@pytest.mark.long
def test_a_wrong_mtu_at_the_leader_is_survived_and_named(tmp_path: Path) -> None:
    with contextlib.closing(Machines(tmp_path, NAMES)) as machines:
        cluster = SlowCluster(machines, tmp_path)
        machines.limit_packets(cluster.leader, 1400)
        machines.fail(cluster.leader, f"paxledger put large {LARGE} -f leader.yaml --timeout 1s")
        machines.run(cluster.follower, "paxledger put small after --timeout 30s")

        status = json.loads(machines.run(cluster.follower, "paxledger status -o json"))
        suspect = NAMES.index(cluster.leader) + 1
        assert status["nodes"][suspect - 1]["error"] == "answers only small requests"
        assert (status["takes_writes"], status["survives"]) == (True, 0)
        assert {each["node"] for each in status["attention"]} == {suspect}
        assert "check the MTU" in status["summary"]
