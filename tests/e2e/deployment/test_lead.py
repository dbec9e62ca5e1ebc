"""People choose the leader with `member lead` and `prefer_leader`."""

from __future__ import annotations

import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import COMMAND, Cluster
from cluster_fixtures import SMALL_FILES, MakeCluster
from load import Load, check_kept
from waiting import wait_until

REFUSED = 6


@pytest.mark.quick
def test_each_node_takes_the_lead_under_load(cluster: Cluster) -> None:
    with Load(cluster) as load:
        previous = cluster.leader()
        for node in (*cluster.others(previous), previous):
            load.wait_progress()
            moved = cluster.json("member", "lead", node.id)
            assert moved == {"leader": node.id, "previous": previous.id, "warnings": []}
            assert node.status()["role"] == "leader"
            previous = node
        assert "already leads" in cluster.command("member", "lead", previous.id).stdout
    check_kept(cluster, load.promise)


def test_the_second_of_two_requests_goes_to_the_new_leader(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(fault_injection=True).start()
    cluster.json("fault", "delay", "all", "30ms")  # It makes the two requests overlap.

    def lead(node: int) -> int:
        # This timeout ends before a request that stays at the old leader is given up.
        return int(cluster.json("member", "lead", node, "--timeout", "3s")["leader"])

    others = [node.id for node in cluster.others(cluster.leader())]
    with ThreadPoolExecutor() as pool:
        assert list(pool.map(lead, others)) == others


def test_a_node_that_cannot_lead_is_refused_with_the_reason(five: Cluster) -> None:
    leader = five.leader()
    spare, down, *_ = five.others(leader)
    five.json("member", "remove", spare.id)
    leader = five.leader(five.others(spare))
    if leader is down:
        down = five.others(leader, spare)[0]
    down.kill()
    leader.wait_status(
        "misses a node", lambda status: not all(peer["heard"] for peer in status["peers"])
    )
    ballot = leader.status()["ballot"]
    for node, reason in ((9, "is unknown"), (spare.id, "is no voter"), (down.id, "is down")):
        run = five.command("member", "lead", node)
        assert run.returncode == REFUSED and reason in run.stderr, run
    assert (leader.status()["role"], leader.status()["ballot"]) == ("leader", ballot)


def test_only_an_administrator_moves_the_lead(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, with_keys=True).start()
    writer = cluster.add_user("app", "--role", "write")
    run = subprocess.run(
        [COMMAND, "member", "lead", "1", "-f", writer], capture_output=True, text=True, check=False
    )
    assert run.returncode == REFUSED and "for administrators" in run.stderr, run


def test_the_lead_returns_to_a_preferred_node(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=SMALL_FILES + "prefer_leader: [3]\n").start()
    wait_until("node 3 leads", lambda: cluster.leader().id == 3, timeout=30)
    members = cluster.json("member", "list")["members"]
    assert [member["preferred"] for member in members] == [False, False, True]
    assert "ready, preferred" in cluster.command("status").stdout

    run = cluster.command("member", "lead", 1)
    assert "node 1 leads now" in run.stdout and "will return to node 3" in run.stderr, run
    wait_until("node 3 leads again", lambda: cluster.leader().id == 3, timeout=30)

    cluster.config.write_text(cluster.config.read_text().replace("leader: [3]", "leader: [2, 3]"))
    assert "names node 2, but that node does not" in cluster.command("member", "list").stderr
