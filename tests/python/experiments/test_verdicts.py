"""An experiment gives no verdict on what it has not checked."""

from __future__ import annotations

from pathlib import Path

import pytest
from lab_cluster import _three, lab_cluster

from paxledger import lab, sim
from paxledger.cluster.local import Cluster
from waiting import wait_until

__all__ = ["_three", "lab_cluster"]

REFUSED = lab.at(0.1, "wipe leader")  # Only a stopped node can be wiped.
FAILING = lab.at(0.1, lambda _: 1 / 0)


def test_a_fault_that_the_cluster_cannot_have_is_refused_before_the_first_write() -> None:
    with Cluster(nodes=1, fault_injection=False) as cluster, cluster.client() as db:
        with pytest.raises(ValueError, match="fault_injection: true"):
            lab.run(cluster, lab.Workload(), lab.at(0.1, "isolate leader"), duration=1)
        assert "key-0" not in db


def test_an_action_after_the_end_is_refused(lab_cluster: Cluster) -> None:
    late = lab.every(2, "kill leader", duration=1)
    with pytest.raises(ValueError, match="at 2 s would never happen"):
        lab.run(lab_cluster, lab.Workload(), late, duration=2)
    with pytest.raises(ValueError, match="at 2 s would never happen"):
        sim.run(schedule=late, duration=2)


def test_a_live_run_without_its_fault_does_not_pass(lab_cluster: Cluster, tmp_path: Path) -> None:
    with pytest.warns(UserWarning, match="'wipe leader' at 0.1 s failed"):
        result = lab.run(lab_cluster, lab.Workload(keys=1), REFUSED, duration=1, check=True)
    assert result.linearizable is None
    assert "INCONCLUSIVE: 'wipe leader' at 0.1 s failed" in str(result)

    # Release 0.6.0 stored such a run as passed.
    del result.metadata["missed"]
    result.metadata.update(verdict="passed", failure="")
    result.save(tmp_path / "old")
    assert lab.Result.load(tmp_path / "old").linearizable is None


def test_messages_that_the_checker_has_not_seen_do_not_pass(lab_cluster: Cluster) -> None:
    workload = lab.Workload(writes="message", prefix="unchecked-", keys=1, concurrency=2)
    run = lab.start(lab_cluster, workload, check=True)

    def has_both_kinds() -> bool:
        requests = run.result().operations
        return requests.loc[requests["outcome"] == "ok", "kind"].nunique() == 2

    try:
        wait_until("gets and messages succeed", has_both_kinds, 60, interval=0.2)
    finally:
        result = run.stop()
    assert result.linearizable is None
    assert "of the kind 'message' went unchecked" in result.metadata["failure"]


@pytest.mark.quick
def test_a_simulation_without_its_fault_does_not_pass() -> None:
    result = sim.run(duration=0.5, schedule=FAILING)
    assert result.metadata["verdict"] == "inconclusive"
    assert "INCONCLUSIVE: '<lambda>' at 0.1 s failed: ZeroDivisionError" in str(result)
    assert sim.sweep([1], duration=0.5, schedule=FAILING)["verdict"].tolist() == ["inconclusive"]

    calm = sim.run(duration=0.5)
    assert "error" not in lab.compare(calm=calm).table
    errors = lab.compare(calm=calm, failing=result).table["error"]
    assert errors["calm"] == "" and errors["failing"].startswith("inconclusive: ")


def test_a_world_passes_only_if_its_schedule_has_happened_in_the_run_that_counts() -> None:
    world = sim.World(seed=1)
    world.play(lab.at(1, "pause 2", duration=0.1))
    world.run(until=2)
    assert world.finish() == "passed"
    world.go_to(0.5)
    assert world.finish() == "inconclusive"
    assert world.outcome["failure"] == "'pause 2' at 1 s has not happened"
