"""Programs for `paxledger.lab` of the first release mean what they meant."""

from __future__ import annotations

import itertools
from random import Random

import matplotlib.pyplot as plt
import pandas as pd
import pytest
from lab_cluster import _three, lab_cluster

from paxledger import lab, sim
from paxledger.lab import Operation, Result, Workload, at, every
from waiting import scaled

__all__ = ["_three", "lab_cluster"]

pytestmark = pytest.mark.filterwarnings("ignore:.* is deprecated; :DeprecationWarning")


@pytest.fixture
def recorded():
    def put(start, end, outcome="ok"):
        return {"start": start, "end": end, "kind": "put", "key": "k", "outcome": outcome}

    return Result.from_records(
        duration=2.0,
        seed=7,
        schedule=at(0.9).kill("leader", lasting=0.6),
        operations=[put(1.0, 1.4), put(0.5, 0.51), put(0.95, 1.0, "unknown")],
        faults=[
            {
                "start": 0.8,
                "end": 0.9,
                "action": "kill",
                "nodes": 1,
                "breaks": True,
                "cleared": 1.5,
            },
            {"start": 1.6, "end": 1.6, "action": "heal", "nodes": [], "breaks": False},
        ],
        heights={
            "time": [0.0, 0.5, 1.0, 1.2],
            "node": [1, 1, 1, 2],
            "height": [7, 8, None, 9],
            "role": ["leader", "leader", "unreachable", "leader"],
        },
    )


@pytest.mark.quick
def test_a_schedule_is_written_saved_and_planned_as_before():
    schedule = every(1.5, 4).kill("leader", lasting=1) + [at(2).partition([1, "follower"], "rest")]
    assert repr(schedule) == (
        "every(1.5, until=4.0).kill('leader', lasting=1.0)"
        " + at(2.0).partition([1, 'follower'], ['rest'])"
    )
    assert lab.Schedule.from_list(schedule.to_list()) == schedule
    planned = [(time, step.action) for time, step in schedule.planned(10)]
    assert planned == [(1.5, "kill"), (2.0, "partition"), (3.0, "kill")]


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: at(-1), "from 0 to"),
        (lambda: at(1).kill("boss"), "not 'boss'"),
        (lambda: at(1).drop(1, 1, 0.5), "two different nodes"),
        (lambda: at(1).drop(1, 2, 50), "invalid probability"),
        (lambda: at(1).partition([1]), "two groups"),
        (lambda: at(1).kill(9).check([1, 2], 5), "names node 9"),
        (lambda: at(6).heal().check([1, 2], 5), "never happens"),
        (lambda: lab.Mixed(rate=1, concurrency=2), "either concurrency="),
        (lambda: lab.Mixed(reads=0.7, deletes=0.7), "sum of reads and deletes"),
        (lambda: Operation("scan", "k", node=1), "invalid kind"),
        (lambda: Result.from_records(duration=1, faults=[{"start": 0}]), "lacks action"),
        (lambda: Result.from_records(duration=1, faults=[{"kind": 0}]), "no column 'kind'"),
    ],
)
def test_a_mistake_is_reported_before_anything_runs(make, message):
    with pytest.raises(ValueError, match=message):
        make()


def test_a_seed_draws_the_operations_that_it_drew_in_the_first_release():
    def drawn(workload):
        random = Random(1)
        return [tuple(workload.next_operation(random)) for _ in range(3)]

    mixed = lab.Mixed(reads=0.3, deletes=0.3, distribution="zipf", skew=0.5, value_bytes=2)
    assert drawn(mixed) == [
        ("get", "key-723", None),
        ("put", "key-73", b"\xd4~"),
        ("put", "key-234", b".a"),
    ]
    assert drawn(lab.Phonebook(people=3, reads=0))[2] == (
        "put",
        "3254257_netid",
        {"phone_number": "(229) 914-6386"},
    )


def test_a_subclass_may_have_its_own_deadline_and_codec():
    class Current(Workload):
        codec: str = "none"
        _count: int = 3

    assert (Current(codec="mine").codec, Current()._count) == ("mine", 3)
    assert Workload(deadline=2).timeout == Workload(timeout=2).deadline == 2
    assert {"Mixed", "Experiment"}.isdisjoint(dir(lab)) and "deadline" not in dir(Workload())


def test_records_become_a_result_with_the_old_numbers(recorded):
    (gap,) = recorded.gaps().to_dict("records")
    assert gap == pytest.approx(
        {"time": 0.9, "nodes": "1", "text": "kill 1", "gap": 0.5, "leader": 2, "elected": 0.3}
    )
    assert recorded.leaders[["start", "end", "node"]].to_numpy().tolist() == [
        [0.0, 0.5, 1],
        [1.2, 1.2, 2],
    ]
    summary = recorded.summary()
    assert (summary.answered, summary.throughput, summary.faults) == (2, 1.0, 2)
    assert (summary.gap, summary.gap_from) == pytest.approx((0.89, 0.51))
    assert summary.to_dict()["errors"] == {"put unknown": 1}
    assert ("latency of put", "p50 205 ms, max 400 ms") in summary.rows()
    again = Result(recorded.operations, recorded.faults, recorded.leaders, recorded.heights, {
        "seed": 1, "duration": 2.0
    })  # fmt: skip
    assert again.summary() == summary


@pytest.mark.parametrize("name", ["kills.jsonl", "kills.result"])
@pytest.mark.quick
def test_a_result_is_saved_in_the_old_forms_and_replaces_only_when_told(recorded, tmp_path, name):
    path = recorded.save(tmp_path / name)
    with pytest.raises(FileExistsError, match="overwrite=True"):
        recorded.save(path)
    loaded = Result.load(path=recorded.save(path, overwrite=True))
    assert (loaded.seed, loaded.schedule) == (7, recorded.schedule)
    assert loaded.faults["cleared"].fillna(0).tolist() == [1.5, 0]
    pd.testing.assert_frame_equal(loaded.gaps(actions="kill"), recorded.gaps())
    (tmp_path / "mine").mkdir()
    with pytest.raises(FileExistsError, match="not a result"):
        recorded.save(tmp_path / "mine", overwrite=True)
    assert sorted(each.name for each in tmp_path.iterdir()) == [name, "mine"]


def test_old_plots_draw_old_and_current_results(recorded):
    (steps,) = (e for e in recorded.plot_throughput(bin=1.0).patches if e.get_label() == "writes")
    assert steps.get_data().values.tolist() == [1, 1]
    heights = recorded.plot_heights(plt.figure().add_subplot()).lines[0].get_ydata()
    assert list(heights[:2]) == [7, 8]
    current = sim.run(duration=1.0)
    assert current.plot(figsize=(6, 7)).get_size_inches().tolist() == [6, 7]
    assert len(current.plot_leaders().get_yticks()) == 3
    assert "latency" in current.plot_latency().get_ylabel()
    plt.close("all")


def test_an_experiment_sends_the_old_operations_and_records_their_revisions(lab_cluster):
    class Script(Workload):
        KEY = "compat/k"

        def __init__(self, **pace):
            self.steps = [
                Operation("delete", self.KEY),
                Operation("get", self.KEY),
                Operation("compare_and_put", self.KEY, {"n": 1}, 0),
                Operation("compare_and_put", self.KEY, {"n": 2}, 0),
                Operation("get", self.KEY, consistency="linearizable", node=2),
            ]
            super().__init__(**pace)

        def begin(self):
            self.left = itertools.cycle(self.steps)

        def next_operation(self, random):
            return next(self.left)

    script = Script(concurrency=1, codec="json", deadline=scaled(10))
    assert isinstance(script, Workload)
    experiment = lab.Experiment(lab_cluster, script, duration=600, operations_max=5)
    with pytest.warns(lab.ExperimentWarning, match="ended early"):
        operations = experiment.run().operations
    with lab_cluster.client(codec="json") as db:
        entry = db.entry(Script.KEY)
    assert entry.value == {"n": 1}
    assert operations["outcome"].tolist() == ["ok", "not_found", "ok", "compare_failed", "ok"]
    assert operations["revision"].tolist() == [0, 0, *[entry.revision] * 3]
    assert operations["node"].tolist() == [0, 0, 0, 0, 2]


def test_an_experiment_undoes_late_faults_and_raises_for_failed_actions(lab_cluster):
    schedule = at(0.1).pause("follower", lasting=0.5) + at(0.2).wipe("leader")
    mixed = lab.Mixed(rate=50, keys=5, reads=1, prefix="compat/", deadline=scaled(10))
    with pytest.raises(lab.ExperimentError, match=r"1 of 3 actions failed: wipe \d") as caught:
        lab.Experiment(lab_cluster, mixed, schedule, duration=0.4, seed=1).run(progress=False)
    result = caught.value.result
    assert result.faults["action"].tolist() == ["pause", "wipe", "undo"]
    assert result.faults["cleared"][0] == result.faults["end"][2] and not lab_cluster.faults()
    assert result.operations["start"].tolist() == [each / 50 for each in range(20)]
    assert set(result.operations["outcome"]) == {"ok"}  # the keys were written before
    assert (result.seed, result.duration, result.schedule) == (1, 0.4, schedule)


def test_a_mistake_in_a_workload_ends_the_experiment_and_keeps_its_result(lab_cluster):
    class Mistaken(Workload):
        def next_operation(self, random):
            return Operation("put", "compat/k", object())

    experiment = lab.Experiment(lab_cluster, Mistaken(concurrency=1), at(500).heal(), duration=600)
    with pytest.raises(TypeError, match="object"):
        experiment.run()
    assert experiment.result.metadata["notes"] == ["the experiment was interrupted"]
