"""`Cluster.lead`, `prefer_leader`, and the action "lead" of a schedule."""

from __future__ import annotations

from pathlib import Path

import pytest
from lab_cluster import _three, lab_cluster

from paxledger import errors, lab
from paxledger.cluster.local import Cluster
from waiting import wait_until

__all__ = ["_three", "lab_cluster"]

SITES = {"near": {"nodes": [1, 2], "round_trip": {"far": "2ms"}}, "far": {"nodes": [3]}}


def test_a_schedule_moves_the_lead_and_no_request_fails(lab_cluster: Cluster) -> None:
    lab_cluster.lead(1)
    assert lab_cluster.leader() == 1
    result = lab.run(lab_cluster, lab.Workload(rate=100), lab.at(0.2, "lead 3"), duration=0.6)
    assert lab_cluster.leader() == 3
    assert set(result.operations["outcome"]) == {"ok"}
    assert result.faults[["kind", "nodes", "text"]].to_numpy().tolist() == [["lead", "3", "lead 3"]]


def test_a_node_that_is_down_or_unknown_does_not_lead(lab_cluster: Cluster) -> None:
    lab_cluster.lead(1)
    with pytest.raises(errors.BadRequest, match="unknown node 4"):
        lab_cluster.lead(4)
    with lab_cluster.kill(2), pytest.raises(errors.NoQuorum, match="node 2 .*down"):
        lab_cluster.lead(2)
    assert lab_cluster.leader() == 1


def test_a_site_is_preferred_and_lead_warns_of_that() -> None:
    with Cluster(sites=SITES, prefer_leader="far") as cluster:
        assert [node.preferred for node in cluster.status()] == [False, False, True]
        wait_until("node 3 leads", lambda: cluster.leader() == 3, timeout=30)
        with pytest.warns(UserWarning, match="will return to node 3"):
            cluster.lead(1)


def test_a_preference_that_cannot_take_effect_is_refused(tmp_path: Path) -> None:
    for unknown in (0, 4, [1, "tokyo"]):
        with pytest.raises(errors.ConfigurationError, match="prefer_leader, expected the id"):
            Cluster(prefer_leader=unknown)
    with pytest.raises(errors.BadRequest, match="write it into the existing file"):
        Cluster(tmp_path / "cluster.yaml", prefer_leader=1)
