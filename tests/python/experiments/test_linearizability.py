"""`lab.run(check=True)`, and faults of the clients of workloads."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Any

import matplotlib
import pytest
from lab_cluster import _three, lab_cluster

from paxledger import lab, sim
from paxledger.cluster.local import Cluster
from paxledger.lab.experiments.linearizability import Seen, violation
from paxledger.lab.schedule import CLIENT_FAULTS
from waiting import wait_until

matplotlib.use("Agg")

from matplotlib import pyplot  # noqa: E402

__all__ = ["_three", "lab_cluster"]

CHANGES = {11: "a", 12: "b", 13: None, 14: "c"}


@pytest.mark.parametrize(
    ("requests", "wrong"),
    [
        ([(1, 2, "put", "a", 11), (3, 6, "put", "b", 12), (4, 5, "get", "a", 11)], []),
        ([(1, 2, "put", "b", 12), (2.5, 9, "get", "b", 12), (3, 4, "get", "a", 11)], [0, 2]),
        ([(1, 2, "get", "b", 12), (3, 4, "put", "b", 12)], [0, 1]),  # a read of the future
        ([(1, 2, "get", "b", 12), (3, 4, "put", "b", None)], [0, 1]),
        ([(1, 2, "put", "x", None), (3, 4, "get", "c", 14)], []),
        ([(1, 2, "put", "b", 12), (3, 4, "put", "a", 11)], [0, 1]),
        ([(1, 2, "get", "x", 11)], [0]),  # another value
        ([(1, 2, "put", "x", 15)], [0]),  # a lost write
        ([(1, 2, "delete", None, 15)], [0]),
        ([(1, 2, "get", "b", 12), (3, 4, "get", None, 0), (5, 6, "get", "c", 14)], []),
        ([(1, 2, "get", "c", 14), (3, 4, "get", None, 0)], [0, 1]),
        ([(1, 2, "delete", None, 13), (3, 4, "get", "b", 12)], [0, 1]),
        ([(1, 2, "get", "old", 7), (3, 4, "get", "a", 11)], []),  # from before the run
        ([(1, 2, "get", "a", 11), (3, 4, "get", "old", 7)], [0, 1]),
    ],
)
@pytest.mark.quick
def test_the_checker_names_the_requests_that_the_ledger_cannot_explain(
    requests: list[Any], wrong: list[int]
) -> None:
    seen = [Seen(start, end, "w", kind, "k", *rest) for start, end, kind, *rest in requests]
    assert [seen.index(each) for each in violation(seen, CHANGES, since=10)] == wrong


@pytest.mark.quick
def test_values_stay_linearizable_while_clients_fail(lab_cluster: Cluster) -> None:
    class Deleting(lab.Workload):
        def operation(self, random: Random) -> lab.Operation:
            deletes = random.random() < 0.2
            return lab.Operation("delete", self.key(0)) if deletes else super().operation(random)

    faults = [lab.at(0.1 * n, f"{kind} w") for n, kind in enumerate(CLIENT_FAULTS, 1)]
    workload = Deleting(name="w", prefix="linear-", keys=2, concurrency=4)
    run = lab.start(lab_cluster, workload, faults, check=True)

    def has_recovered() -> bool:
        result = run.result()
        ends, requests = result.faults["end"], result.operations
        later = requests[(requests["start"] > ends.max()) & (requests["outcome"] == "ok")]
        return ends.count() == len(faults) and later["kind"].nunique() == 3

    try:
        wait_until("requests succeed after all faults", has_recovered, 60, interval=0.2)
    finally:
        result = run.stop()
    assert result.linearizable is True and "\nlinearizable: " in str(result)
    assert result.faults["kind"].tolist() == list(CLIENT_FAULTS)
    with pytest.raises(ValueError, match="no violation"):
        result.plot_violation()


def test_a_client_that_is_cut_off_gets_no_answer(lab_cluster: Cluster) -> None:
    workload = lab.Workload(prefix="cut-", keys=1, reads=0, rate=50, timeout=0.1)
    run = lab.start(lab_cluster, workload, lab.at(0, "cut_client", duration=600))

    def outcomes() -> list[str]:
        result = run.result()
        later = result.operations["start"] > result.faults["start"].max()
        return result.operations["outcome"][later].tolist()

    try:
        wait_until("five requests have ended", lambda: len(outcomes()) >= 5, 60, interval=0.2)
        assert "ok" not in outcomes()
    finally:
        assert run.stop().linearizable is None


def test_local_reads_in_a_partition_are_shown_as_a_violation(
    lab_cluster: Cluster, tmp_path: Path
) -> None:
    shared: Any = {"prefix": "stale-", "keys": 1, "rate": 50}
    writer = lab.Workload(name="writer", nodes=[1, 2], reads=0, **shared)
    reader = lab.Workload(name="<b>$x$", nodes=[3], reads=1, consistency="local", **shared)
    lab_cluster.isolate(3)
    lab_cluster.wait_for_leader(60, other_than=3)
    run = lab.start(lab_cluster, [writer, reader], check=True)

    def has_read_after_a_write() -> bool:
        answered = run.result().values.dropna(subset="revision")
        written = answered[answered["kind"] == "put"]["end"].min()
        return bool((answered[answered["kind"] == "get"]["start"] > written).any())

    try:
        wait_until("a read follows a write", has_read_after_a_write, 60, interval=0.2)
    finally:
        run.stop().save(tmp_path)
    result = lab.Result.load(tmp_path)
    assert result.linearizable is False and "NOT LINEARIZABLE: 'stale-0'" in str(result)
    assert [each["kind"] for each in result.metadata["violation"]] == ["put", "get"]
    figure = result.plot_violation()
    assert "<b>$x$" in [label.get_text() for label in figure.axes[0].get_yticklabels()]
    pyplot.close(figure)
    assert "<img" in result._repr_html_() and "<b>" not in result._repr_html_()


def test_a_fault_needs_a_known_workload_and_a_live_cluster(lab_cluster: Cluster) -> None:
    with pytest.raises(ValueError, match="there is no 'other'"):
        lab.start(lab_cluster, lab.Workload(), lab.at(1, "kill_client other"))
    with pytest.raises(ValueError, match="this cluster has no 'kill_client'"):
        sim.run(schedule=lab.at(1, "kill_client"))
