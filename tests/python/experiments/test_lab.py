"""Experiments with live clusters, and their results."""

from __future__ import annotations

import doctest
import itertools
import re
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Any

import matplotlib
import pandas as pd
import pytest
from lab_cluster import _three, lab_cluster

from paxledger import NoQuorum, lab, sim
from paxledger.cluster.local import Cluster
from paxledger.lab import schedule, words
from paxledger.lab.checks import checking, findings, roles
from paxledger.lab.experiments import comparison, experiment, load, plots, result, sweeps, workload
from waiting import scaled, wait_until

matplotlib.use("Agg")

from matplotlib import pyplot  # noqa: E402

__all__ = ["_three", "lab_cluster"]


@pytest.fixture(autouse=True)
def _close_figures() -> Iterator[None]:
    yield
    pyplot.close("all")


def simulated(*actions: lab.Action, **settings: Any) -> lab.Result:
    return sim.run(seed=2, duration=6.0, schedule=actions, **settings)


# --- workloads and schedules


@pytest.mark.quick
def test_a_seed_determines_the_requests() -> None:
    def drawn(seed: int, **settings: Any) -> list[lab.Operation]:
        random = Random(seed)
        return [lab.Workload(**settings).operation(random) for _ in range(100)]

    assert drawn(1) == drawn(1) != drawn(2)
    popular = [each.key for each in drawn(1, distribution="zipf")].count("key-0")
    assert popular > 5


def test_the_phone_book_has_a_key_for_each_person() -> None:
    people = {each.key for each in lab.phonebook(20_000).initial(Random(1))}
    assert len(people) == 20_000


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: lab.Workload(rate=0), "greater than 0"),
        (lambda: lab.phonebook(speed=3), "speed"),
        (lambda: lab.at(1, "drop 2 100% --above"), "--above needs a value"),
        (lambda: lab.at(1, "drop 2 100% --above 5ms"), "expected a size such as 1400B"),
        (lambda: lab.at(1, "kil 3"), "unknown action: 'kil 3'; use one of kill"),
        (lambda: lab.at(1, "heal", duration=2), "'heal' has no duration"),
        (lambda: lab.at(1, "lead 2", duration=1), "'lead' has no duration; .* have one"),
        (lambda: lab.at(-1, "heal"), "greater than or equal to 0"),
        (lambda: sim.World().play(lab.at(1, "kill 9")), "'kill 9': unknown node 9"),
        (lambda: sim.World().play(lab.at(1, "cut 1")), "'cut 1': .* use cut A B"),
    ],
)
def test_a_mistake_is_reported_before_anything_runs(make: Any, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        make()


def test_a_simulated_cluster_is_refused_with_a_hint() -> None:
    world: Any = sim.World()
    with pytest.raises(TypeError, match=r"not World; .* use paxledger\.sim\.run"):
        lab.run(world, lab.Workload())


def test_repeated_actions_and_their_ends_happen_on_time() -> None:
    kills = lab.every(2, "kill leader", duration=0.5, until=4)
    faults = simulated(kills, lab.at(1, "partition random | leader", duration=3)).faults
    assert faults["start"].tolist() == pytest.approx([1, 2, 4], abs=0.01)
    assert (faults["end"] - faults["start"]).tolist() == pytest.approx([3, 0.5, 0.5], abs=0.01)
    assert faults["kind"].tolist() == ["partition", "kill", "kill"]


# --- live clusters


@pytest.mark.quick
def test_a_node_killed_by_hand_shows_in_the_result(lab_cluster: Cluster) -> None:
    leader = lab_cluster.wait_for_leader()
    running = lab.start(lab_cluster, lab.phonebook(rate=300), seed=1)
    running.wait(0.5)
    assert "running" in repr(running)
    lab_cluster.kill("leader")
    lab_cluster.wait_for_leader(other_than=leader)
    running.wait(0.5)
    found = running.stop()

    (kill,) = found.faults.to_dict("records")
    assert (kill["text"], pd.isna(kill["end"])) == (f"kill {leader}", True)
    assert found.leaders["node"].tolist()[0] == leader != found.leaders["node"].tolist()[-1]
    after = found.heights[found.heights["time"] > kill["start"] + 0.2]
    assert set(after.loc[after["node"] == leader, "role"]) == {"unreachable"}
    # Requests that were due while nobody led waited, and each counts.
    (gap,) = found.gaps()["gap"]
    due = found.operations["start"]
    waited = found.operations[due.between(kill["start"], kill["start"] + gap / 2)]
    assert len(waited) == pytest.approx(300 * gap / 2, abs=3)
    assert (waited["latency"] > gap / 2 - 0.1).all()  # none, after a quick failover
    found.plot().draw_without_rendering()


@pytest.mark.parametrize("writes", ["watch", "lease", "lock", "message"])
def test_workloads_that_coordinate_leave_no_lease(lab_cluster: Cluster, writes: Any) -> None:
    lab_cluster.start()
    load = lab.Workload(writes=writes, reads=0, keys=2, concurrency=4, timeout=scaled(10))
    done = lab.run(lab_cluster, load, duration=0.5).operations
    assert set(zip(done["kind"], done["outcome"], strict=True)) == {(writes, "ok")}
    with lab_cluster.client() as db:
        wait_until("no lease is left", lambda: not db.leases())


def test_clients_of_a_minority_get_errors_and_the_others_answers(lab_cluster: Cluster) -> None:
    workloads = [
        lab.Workload(name="minority", nodes=[1], reads=0, concurrency=2, timeout=0.5),
        lab.Workload(name="majority", nodes=[2, 3], reads=0, concurrency=2),
    ]
    found = lab.run(lab_cluster, workloads, lab.at(0, "isolate 1"), duration=2)
    late = found.operations[found.operations["start"] > 1.2]
    outcomes = late.groupby("workload", observed=True)["outcome"].unique()
    assert set(outcomes["majority"]) == {"ok"}
    assert set(outcomes["minority"]) <= {"no_quorum", "unknown", "timeout"}


def test_an_action_that_fails_is_a_warning_and_a_note(lab_cluster: Cluster) -> None:
    with pytest.warns(UserWarning, match="'wipe leader' at 0.1 s failed: BadRequest"):
        found = lab.run(lab_cluster, lab.Workload(), lab.at(0.1, "wipe leader"), duration=0.3)
    assert "NOTE: 'wipe leader'" in str(found)


def test_a_cluster_that_does_not_serve_is_an_error_unless_nothing_is_read() -> None:
    with Cluster(nodes=1) as cluster:
        cluster.stop()
        with pytest.raises(NoQuorum):
            lab.start(cluster, lab.Workload(timeout=0.3))
        found = lab.run(cluster, lab.Workload(reads=0, timeout=0.3), duration=0.5)
    assert set(found.operations["outcome"]) == {"no_quorum"}


def test_a_mistake_in_a_workload_is_raised_and_ends_all_threads(lab_cluster: Cluster) -> None:
    class Mistaken(lab.Workload):
        def operation(self, random: Random) -> lab.Operation:
            raise RuntimeError("mistaken")

    with pytest.raises(RuntimeError, match="mistaken"):
        lab.run(lab_cluster, Mistaken(), duration=30)
    wait_until(
        "no thread is left",
        lambda: not any("paxledger.lab" in each.name for each in threading.enumerate()),
    )


def test_the_number_of_recorded_requests_is_bounded(
    lab_cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(load, "OPERATIONS_MAX", 100)
    with pytest.warns(UserWarning, match="stopped early after 1"):
        found = lab.run(lab_cluster, lab.Workload(), duration=60)
    assert 100 <= len(found.operations) < 150 and found.duration < 30


FORGOTTEN = """
from paxledger import Cluster, lab
with Cluster(nodes=1) as cluster:
    closed = lab.start(cluster, lab.phonebook(rate=100))
    closed.wait(0.3)
print(len(closed.stop().operations) > 10)
cluster = Cluster(nodes=1).start()
running = lab.start(cluster, lab.phonebook())
"""


def test_an_experiment_ends_with_its_cluster_and_with_the_program(tmp_path: Path) -> None:
    done = subprocess.run(
        [sys.executable, "-c", FORGOTTEN],
        capture_output=True,
        text=True,
        cwd=tmp_path,
        timeout=scaled(120),
        check=False,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "True\n", "")


# --- results


def test_a_saved_result_is_the_same_when_it_is_loaded(tmp_path: Path) -> None:
    saved = simulated(lab.at(2, "kill leader"))
    saved.save(tmp_path / "killed")
    loaded = lab.Result.load(tmp_path / "killed")
    assert loaded.metadata == saved.metadata
    for name in result.SCHEMAS:
        pd.testing.assert_frame_equal(getattr(loaded, name), getattr(saved, name))
    assert pd.read_parquet(tmp_path / "killed/faults.parquet")["kind"].tolist() == ["kill"]


def test_a_result_is_private_and_replaces_only_a_result(tmp_path: Path) -> None:
    saved, folder = simulated(lab.at(2, "kill leader")), tmp_path / "killed"
    for _ in range(2):
        saved.save(folder)
    assert {path.stat().st_mode & 0o077 for path in (folder, *folder.iterdir())} == {0}
    pd.DataFrame({"mine": [1]}).to_parquet(folder / "values.parquet")
    with pytest.raises(FileExistsError, match=r"values\.parquet is not a table of a result"):
        saved.save(folder)
    assert pd.read_parquet(folder / "values.parquet")["mine"].tolist() == [1]


def test_a_gap_ends_with_the_first_write_that_started_after_the_fault() -> None:
    def put(start: float, end: float, outcome: str = "ok") -> tuple[Any, ...]:
        return start, end, "w", 0, "put", "k", outcome

    found = lab.Result(
        operations=[put(0.9, 1.1), put(1.2, 1.3, "no_quorum"), put(1.4, 1.9), put(1.5, 1.8)],
        faults=[(1.0, None, "kill", "1", "kill 1")],
        heights=[(0.5, 1, "leader", 3, 1, "1.1"), (1.6, 2, "leader", 4, 2, "2.2")],
        metadata={"duration": 3.5},
    )
    (gap,) = found.gaps().to_dict("records")
    assert (gap["gap"], gap["leader"], gap["elected"]) == pytest.approx((0.8, 2, 0.6))
    assert "1 fault, 2 leaders\nlongest gap: 0.800 s, after kill 1 at 1.00 s" in str(found)
    # Node 1 led until it was killed, though it was last seen before.
    assert found.leaders["end"].tolist() == [1.0, 3.5]


def test_a_leader_is_elected_before_the_first_write_that_it_acknowledges() -> None:
    found = lab.Result(
        operations=[(start, start + 0.01, "w", 0, "put", "k", "ok") for start in (1.1, 2.5, 2.8)],
        faults=[(1.0, None, "kill", "3", "kill 3"), (2.0, None, "kill", "1", "kill 1")],
        heights=[(0.0, 1, "leader", 1, 1, "1.1"), (1.2, 1, "leader", 2, 1, "1.1")]
        + [(2.6, 2, "leader", 4, 2, "2.2")],
        metadata={"duration": 3.0},
    )
    gaps = found.gaps()
    assert gaps["leader"].tolist() == [0, 2]  # the first fault did not change the leader
    assert gaps["elected"][1] == gaps["gap"][1] == pytest.approx(0.51)


@pytest.mark.parametrize("kills", [0, 1, 30])
def test_a_plot_names_all_faults_and_none_covers_another(kills: int) -> None:
    actions = [lab.at(1 + each / 10, "kill random", duration=0.05) for each in range(kills)]
    figure = simulated(*actions).plot("throughput", "latency", "roles", "lag", title="A title")
    figure.draw_without_rendering()
    boxes = [text.get_window_extent() for text in figure.axes[0].texts]
    assert len(boxes) == kills
    assert not any(a.overlaps(b) for a, b in itertools.combinations(boxes, 2))


def test_a_plot_shades_the_time_without_writes_and_splits_requests_by_workload() -> None:
    def put(start: float, workload: str, outcome: str = "ok") -> tuple[Any, ...]:
        return start, start + 0.1, workload, 0, "put", "k", outcome

    found = lab.Result(
        operations=[put(0.5, "majority"), put(1.5, "minority", "no_quorum"), put(2.9, "majority")],
        faults=[(1.0, None, "partition", "1 2 3", "partition 1 | 2 3")],
        heights=[(0.5, 1, "leader", 3, 1, "1.1")],
        metadata={"duration": 4.0},
    )
    (ax,) = found.plot("throughput", by="workload").axes
    shown = [text.get_text() for text in ax.get_legend().get_texts()]
    assert shown == ["no writes,\nup to 1.50 s", "majority", "minority", "minority: failed"]
    *_, answered, failed = ax.patches
    assert failed.get_facecolor() == answered.get_edgecolor()
    assert failed.get_data().values.min() < 0
    with pytest.raises(ValueError, match="unknown panel: 'height'; use throughput"):
        found.plot("height")


def of_writes(*writes: tuple[float, float, str]) -> lab.Result:
    return lab.Result(
        operations=[(start, end, "w", 0, "put", "k", outcome) for start, end, outcome in writes],
        faults=[(0.5, None, "drop", "1 2", "drop all 0.5")],
        heights=[(0.0, 1, "leader", 3, 1, "1.1")],
        metadata={"duration": 10.0},
    )


def test_stalls_come_from_the_requests() -> None:
    quick = [(start, start + 0.01, "ok") for start in (0.1, 0.6, 2.0, 7.0)]
    found = of_writes(*quick, (1.5, 3.0, "unknown"), (3.1, 5.0, "ok"), (9.0, 12.0, "unknown"))
    stalls = [[1.5, 2.01], [2.01, 5.0], [9.0, 10.0]]  # Nobody wanted to write from 5 to 7.
    assert found.stalls()[["start", "end"]].to_numpy().tolist() == stalls
    assert "longest stall: 2.990 s, from 2.01 s on" in str(found) and "gap" not in str(found)
    shaded = found.plot("latency").axes[0].patches
    assert [each.get_x() for each in shaded] == [1.5, 2.01, 9.0]
    assert of_writes().stalls().empty and of_writes((1, 1.3, "ok"), (2, 2.3, "ok")).stalls().empty
    mostly_slow = of_writes(*quick[:2], *[(1, 3, "ok")] * 5, (4, 4.25, "ok"))
    assert mostly_slow.stalls()["length"].tolist() == [2, 0.25]
    assert of_writes((1, 3, "no_quorum")).stalls()["length"].tolist() == [2]


def test_a_sweep_has_the_longest_stall() -> None:
    lossy = lab.at(1, "drop all 50%", duration=4)
    (stall,) = sim.sweep([2], duration=6.0, schedule=lossy)["stall"]
    assert stall == simulated(lossy).stalls()["length"].max() > 0
    assert sim.sweep([2], duration=1.0, clients=sim.Clients(count=0))["stall"].tolist() == [0]


@pytest.mark.quick
def test_a_comparison_has_a_row_for_each_result_in_its_table_and_its_plot() -> None:
    slow = of_writes((1, 2, "unknown"), (2, 4, "ok"))
    both = lab.compare({"$calm": of_writes((1, 1.01, "ok"))}, slow=slow)
    columns = both.table[["failed", "write p50 ms", "longest stall s"]]
    assert columns.T.to_dict("list") == {"$calm": [0, 10, 0], "slow": [1, 2000, 3]}
    figure = both.plot()
    figure.draw_without_rendering()
    assert [ax.get_ylabel() for ax in figure.axes] == ["$calm", "", "slow", ""]
    assert figure.axes[1].get_ylim() == figure.axes[3].get_ylim()
    with pytest.raises(TypeError, match="results with names"):
        lab.compare(slow, slow)
    with pytest.raises(TypeError, match="must be the Result of a run, not DataFrame"):
        lab.compare(slow=slow.summary())


def test_answers_after_the_end_are_no_throughput() -> None:
    late = of_writes(*[(1, 2, "ok")] * 10, *[(3, 11, "ok")] * 90)
    assert late.summary()["per second"].tolist() == [1]
    assert lab.compare(late=late).table.loc["late", ["per second", "faults"]].tolist() == [1, 1]


def test_local_reads_do_not_make_a_simulated_outage_look_quick() -> None:
    outage = sim.run(schedule=lab.at(0.5, "drop all 100%"), duration=10)
    assert lab.compare(outage=outage).table.loc["outage", "read p50 ms"] > 0


def test_a_diagram_cuts_out_long_silence() -> None:
    world = sim.World(nodes=3, seed=1)
    world.wait_for_leader()
    world.run(5)  # The first message of the upkeep comes later.
    texts = [text.get_text() for text in world.diagram().texts]
    assert any(re.fullmatch(r"4,\d{3} ms", text) for text in texts)


def test_the_examples_in_docstrings_hold(
    lab_cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    killed = lab.at(0.3, "kill leader", duration=0.5)
    found = lab.run(lab_cluster, lab.Workload(rate=200), killed, duration=1.5)
    names = {**vars(lab), "cluster": lab_cluster, "result": found, "Random": Random, "sim": sim}
    of_checks = (checking, findings, roles)
    of_experiments = (comparison, experiment, load, plots, result, sweeps, workload)
    for module in (*of_checks, *of_experiments, schedule, words):
        for test in doctest.DocTestFinder(exclude_empty=True).find(module, extraglobs=names):
            lab_cluster.heal()
            doctest.DebugRunner().run(test)
