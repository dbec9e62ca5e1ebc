"""A switch drops the large packets of one machine and tells nobody. The others keep writing."""

from __future__ import annotations

import contextlib
import json

import pytest

from machines import Machines
from waiting import wait_until

NODES = (1, 2, 3)
LARGE = "x" * 4000


@pytest.fixture
def machines(tmp_path):
    with contextlib.closing(Machines(tmp_path, ["m1", "m2", "m3", "client"])) as made:
        made.start_cluster(len(NODES))
        yield made


def report_of(machines, node):
    return json.loads(machines.page(f"m{node}", 7301, "/status"))


def put(machines, key, value, nodes):
    """Writes from a machine whose own link is sound, and asks the nodes in this order."""
    endpoints = ",".join(f"10.0.0.{node}:7101" for node in nodes)
    machines.run(
        "client", f"paxledger put {key} {value} -f app.yaml --endpoints {endpoints} --timeout 60s"
    )


def status_on(machines, node):
    output = machines.run(f"m{node}", "paxledger status -o json 2>/dev/null || true")
    return json.loads(output)


def expect_repair(machines, faulty):
    """Once the MTU is right, the node catches up by itself."""
    machines.limit_packets(f"m{faulty}", 1500)
    wait_until("the cluster is whole", lambda: status_on(machines, faulty)["survives"] == 1, 60)
    assert machines.run(f"m{faulty}", f"paxledger get large --node {faulty}").strip() == LARGE


def test_a_leader_with_a_wrong_mtu_gives_way_to_a_write_that_cannot_reach_it(machines):
    leader = report_of(machines, 1)["leader"]
    followers = [node for node in NODES if node != leader]
    machines.limit_packets(f"m{leader}", 1400)
    put(machines, "large", LARGE, followers)
    put(machines, "small", "after", [leader, *followers])
    assert report_of(machines, followers[0])["leader"] in followers

    wait_until(
        "status counts on two nodes only",
        lambda: status_on(machines, followers[0])["survives"] == 0,
    )
    assert status_on(machines, followers[0])["takes_writes"]
    expect_repair(machines, leader)


def test_a_follower_with_a_wrong_mtu_stops_no_client_and_causes_no_election(machines):
    before = report_of(machines, 1)
    faulty = before["leader"] % len(NODES) + 1
    machines.limit_packets(f"m{faulty}", 1400)
    put(machines, "large", LARGE, [faulty, before["leader"]])
    put(machines, "small", "after", [faulty, before["leader"]])
    assert report_of(machines, before["leader"])["ballot"] == before["ballot"]
