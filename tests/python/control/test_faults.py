"""Faults reach the nodes, add up, and undo only themselves."""

from __future__ import annotations

import threading
from typing import Any

import pytest
from lab_cluster import _three, lab_cluster

from cluster_fixtures import MakeCluster
from paxledger import errors
from paxledger.cluster.local import Cluster
from waiting import wait_until

__all__ = ["_three", "lab_cluster"]


def reported(cluster: Cluster) -> dict[tuple[int, int], dict[str, Any]]:
    """Return what the nodes themselves report about their links."""
    with cluster.client() as db:
        return {
            (node, fault["peer"]): fault
            for node in cluster.ids
            for fault in db.admin("faults", node=node)["faults"]
        }


@pytest.mark.quick
def test_each_fault_reaches_the_nodes(lab_cluster: Cluster) -> None:
    lab_cluster.drop(1, 2, 0.25, one_way=True)
    lab_cluster.delay(2, 3, 0.005, jitter=0.002, one_way=True)
    lab_cluster.duplicate(3, 1, 0.5, one_way=True)
    lab_cluster.reorder(3, 2, 0.125, one_way=True)
    lab_cluster.cut(1, 3)
    found = reported(lab_cluster)
    assert found[1, 2]["drop"] == 0.25
    assert (found[2, 3]["delay_ms"], found[2, 3]["jitter_ms"]) == (5, 2)
    assert (found[3, 1]["duplicate"], found[3, 1]["block"], found[1, 3]["block"]) == (0.5, 1, 1)
    assert found[3, 2]["reorder"] == 0.125
    assert [fault.text for fault in lab_cluster.faults()] == [
        "drop 1 2 0.25 --one-way",
        "delay 2 3 5ms --jitter=2ms --one-way",
        "duplicate 3 1 0.5 --one-way",
        "reorder 3 2 0.125 --one-way",
        "cut 1 3",
    ]


def test_a_loss_by_size_adds_to_a_plain_loss(lab_cluster: Cluster) -> None:
    lab_cluster.drop(1, 2, 0.25)
    with lab_cluster.drop(2, "100%", above="2KiB") as fault:
        assert fault.text == "drop 2 100% --above=2048B"
        found = reported(lab_cluster)[2, 1]
        assert (found["drop"], found["drop_large"], found["above_bytes"]) == (0.25, 1, 2048)
        with pytest.raises(errors.BadRequest, match="already loses messages above 2048 B"):
            lab_cluster.drop(1, 2, 0.5, above=1400)
        assert reported(lab_cluster)[2, 1] == found
    assert "drop_large" not in reported(lab_cluster)[2, 1]
    for size in (0, "large", "50ms"):
        with pytest.raises(errors.BadRequest, match="size"):
            lab_cluster.drop(2, "100%", above=size)


@pytest.mark.parametrize(
    ("groups", "links"),
    [
        ([[1]], {(1, 2), (1, 3), (2, 1), (3, 1)}),
        ([[1], [2]], {(1, 2), (2, 1)}),
        ([[1, 2], [2, 3]], {(1, 3), (3, 1)}),  # node 2 is in both groups
    ],
)
def test_a_partition_cuts_the_links_between_groups(
    lab_cluster: Cluster, groups: list[list[int]], links: set[tuple[int, int]]
) -> None:
    with lab_cluster.partition(*groups):
        assert set(reported(lab_cluster)) == links
    assert reported(lab_cluster) == {}


def test_a_group_of_a_partition_may_be_one_node(lab_cluster: Cluster) -> None:
    with lab_cluster.partition(1, 2):
        assert set(reported(lab_cluster)) == {(1, 2), (2, 1)}


def test_faults_add_up_and_end_in_any_order(lab_cluster: Cluster) -> None:
    drop = lab_cluster.drop(1, 2, 0.5)
    isolated = lab_cluster.isolate(1, one_way="out")
    with lab_cluster.drop(1, 2, 0.5, one_way=True):
        assert reported(lab_cluster)[1, 2]["drop"] == 0.75
        drop.undo()
        assert reported(lab_cluster)[1, 2]["drop"] == 0.5
    assert set(reported(lab_cluster)) == {(1, 2), (1, 3)}
    lab_cluster.reconnect(1, 2)
    assert set(reported(lab_cluster)) == {(1, 3)} and isolated.active
    isolated.undo()
    assert reported(lab_cluster) == {}


def test_heal_ends_all_faults_whoever_injected_them(lab_cluster: Cluster) -> None:
    faults = [lab_cluster.cut(1, 2), lab_cluster.kill(2), lab_cluster.pause(3)]
    Cluster(lab_cluster.file).heal()
    assert not any(fault.active for fault in faults) and lab_cluster.faults() == []
    with lab_cluster.cut(1, 3) as later:
        faults[0].undo()
        assert later.active


def test_a_stopped_node_gets_its_faults_when_it_starts(lab_cluster: Cluster) -> None:
    with lab_cluster.kill(1):
        lab_cluster.cut(1, 2)
    assert reported(lab_cluster)[1, 2]["block"]


def test_the_last_pause_that_ends_resumes_the_node(lab_cluster: Cluster) -> None:
    first = lab_cluster.pause(3)
    with lab_cluster.pause(3):
        pass
    assert lab_cluster.node(3).state == "paused"
    first.undo()
    assert lab_cluster.node(3).state == "running"
    wait_until("it answers", lambda: lab_cluster.node(3).role)


def test_a_node_that_runs_again_is_not_started_twice(lab_cluster: Cluster) -> None:
    with lab_cluster.kill(3) as fault:
        with pytest.raises(errors.BadRequest, match="node 3"):
            lab_cluster.kill(3)
        pid = lab_cluster.start(3).node(3).pid
        assert not fault.active
    assert lab_cluster.node(3).pid == pid


def test_links_cannot_be_disturbed_without_fault_injection() -> None:
    with Cluster(nodes=2, fault_injection=False) as cluster:
        with pytest.raises(errors.Unauthorized, match="fault_injection"):
            cluster.cut(1, 2)
        assert cluster.faults() == []


def test_invalid_arguments_change_nothing(lab_cluster: Cluster) -> None:
    for call in (
        lambda: lab_cluster.drop(1, 2, 1.5),
        lambda: lab_cluster.delay(1, 2, float("nan")),
        lambda: lab_cluster.cut(1, 1),
        lambda: lab_cluster.cut(1, 4),
        lambda: lab_cluster.partition([1, 2, 3]),
    ):
        with pytest.raises(errors.BadRequest):
            call()
    assert lab_cluster.link_faults() == {}


def test_faults_of_others_are_noted_once(make_cluster: MakeCluster) -> None:
    live = make_cluster()
    with Cluster(live.config) as cluster:
        live.command("fault", "kill", 2)
        live.command("fault", "delay", 1, 3, "5ms")
        assert [fault.text for fault in cluster.faults()] == ["kill 2", "delay 1 3"]
        starting = threading.Thread(target=cluster.start, args=(2,))
        starting.start()
        while starting.is_alive():
            cluster.faults()
        starting.join()
        assert [fault.text for fault in cluster._fault_history] == ["kill 2", "delay 1 3"]


def test_isolating_the_only_node_breaks_nothing() -> None:
    with Cluster(nodes=1) as cluster, cluster.isolate(1) as fault:
        assert not fault.active and cluster.faults() == [] and cluster.link_faults() == {}
