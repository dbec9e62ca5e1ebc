"""A leader whose process has ended is replaced without an election timeout."""

from __future__ import annotations

import pytest

from waiting import wait_until


@pytest.mark.quick
def test_a_killed_leader_is_replaced_long_before_the_election_timeout(make_cluster):
    cluster = make_cluster(settings="timing: {election_timeout: 8s}\n").start()
    leader = cluster.leader()
    others = cluster.others(leader)
    for node in others:
        node.wait_status("hears all", lambda status: all(p["heard"] for p in status["peers"]))
    leader.kill()

    def successor():
        return next((s for s in (n.status() for n in others) if s["role"] == "leader"), None)

    status = wait_until("another node leads", successor)
    (killed,) = (peer for peer in status["peers"] if peer["node"] == leader.id)
    assert killed["heard"], "it has not been silent for an election timeout"
    client = cluster.node(status["node"]).client()
    assert client.open().ok
    assert client.put(b"k", b"v").ok
