"""`lab.sweep`: an experiment over a grid, its table and its curves."""

from __future__ import annotations

import threading

import matplotlib
import pytest

import paxledger
from paxledger import lab, sim

matplotlib.use("Agg")

from matplotlib import pyplot  # noqa: E402


@pytest.fixture(autouse=True)
def _close_figures():
    yield
    pyplot.close("all")


def sweep(experiment, **grid):
    return lab.sweep(experiment, progress=False, **grid)


def product(a, b, seed):
    return {"y": a * b + (0, 10, 1)[seed - 1]}


def medians(ax):
    return [line.get_ydata().tolist() for line in ax.lines if line.get_markersize() == 7]


def legend_of(figure):
    return [text.get_text() for text in figure.legends[0].get_texts()]


@pytest.mark.quick
def test_repeats_are_interleaved_and_drawn_as_median_and_range(capsys):
    threads = threading.active_count()
    found = lab.sweep(product, a=[1, 2], b=[3, 1], repeats=3)
    assert "12/12" in capsys.readouterr().err and threading.active_count() <= threads
    assert found.table.columns.tolist() == ["a", "b", "repeat", "seed", "y", "error"]
    assert found.table["repeat"].tolist() == [1] * 4 + [2] * 4 + [3] * 4
    assert found.summary()["y"].to_dict() == {(1, 3): 4, (1, 1): 2, (2, 3): 7, (2, 1): 3}
    figure = found.plot("b", "y")
    (ax,) = figure.axes
    assert medians(ax) == [[2, 4], [3, 7]] and legend_of(figure) == ["1", "2"]
    bars = ax.containers[0].lines[2][0].get_segments()
    assert [bar.tolist() for bar in bars] == [[[1, 1], [1, 11]], [[3, 3], [3, 13]]]


def test_a_failed_run_is_a_row_and_a_gap_in_its_line():
    def divide(n):
        return {"y": 6 / n} if n < 3 else None

    with pytest.warns(UserWarning, match="of 4 runs, 2 failed, the first with ZeroDivisionError"):
        found = sweep(divide, n=[0, 1, 2, 3])
    assert found.table["error"].tolist() == [
        "ZeroDivisionError: division by zero",
        "",
        "",
        "TypeError: expected a Result or a mapping of measures, not NoneType",
    ]
    figure = found.plot()
    assert str(medians(figure.axes[0])) == "[[nan, 6.0, 3.0, nan]]"
    assert "Failed and not drawn: 2 of 4 runs" in figure.get_supxlabel()


@pytest.mark.parametrize("finished", [0, 3])
@pytest.mark.parametrize("clean_up_fails", [False, True])
def test_an_interrupt_keeps_the_finished_runs(finished, clean_up_fails):
    calls = []

    def experiment(n):
        try:
            if len(calls) == finished:
                raise KeyboardInterrupt
        finally:
            calls.append(n)
            assert not (clean_up_fails and len(calls) > finished)
        return {"y": n}

    with pytest.warns(UserWarning, match=f"has {finished} of 6"), pytest.raises(KeyboardInterrupt):
        sweep(experiment, n=[1, 2], repeats=3)
    found = lab.partial_sweep()
    assert found.table["n"].tolist() == [1, 2, 1][:finished] and len(calls) == finished + 1
    assert repr(found).startswith(f"{finished} of 6 runs finished")
    if finished:
        assert "up to 2 runs" in found.plot().get_supxlabel()
    else:
        with pytest.raises(ValueError, match="no run has succeeded"):
            found.plot()


def test_simulated_repeats_differ_by_their_seed_or_else_warn():
    def simulate(action, seed=1):
        return sim.run(seed, duration=1, schedule=lab.at(0.5, action), clients=sim.Clients(count=4))

    found = sweep(simulate, action=["drop all 5%"], repeats=2)
    assert [each.metadata["seed"] for each in found.results] == [1, 2]
    compared = lab.compare(first=found.results[0]).table.loc["first"]
    assert round(found.table["throughput"][0]) == compared["per second"]
    with pytest.warns(UserWarning, match="the repeats of a simulation are equal"):
        sweep(lambda action: simulate(action), action="drop all 5%", repeats=2)
    with pytest.warns(UserWarning, match="1 failed, the first with inconclusive: 'cut 1 1' at"):
        sweep(simulate, action=["cut 1 1"])


def test_a_run_whose_action_fails_only_the_second_time_has_an_error():
    def simulate(interval):
        schedule = lab.every(interval, "kill 3")
        return sim.run(duration=1, schedule=schedule, clients=sim.Clients(count=1))

    with pytest.warns(UserWarning, match="cannot kill node 3"):
        found = sweep(simulate, interval=[0.6, 0.4])
    assert [each.metadata["missed"] for each in found.results] == [[], []]
    assert [bool(each) for each in found.table["error"]] == [False, True]


def test_a_live_sweep_measures_real_clusters():
    def experiment(nodes):
        with paxledger.Cluster(nodes=nodes) as cluster:
            return lab.run(cluster, lab.Workload(reads=0, concurrency=2), duration=0.2)

    with pytest.warns(UserWarning, match="a cluster has 1 to 9 nodes, not 10"):
        table = sweep(experiment, nodes=[1, 10]).table
    assert table["requests"][0] > 0 and table["error"][0] == ""


def test_other_values_get_labels_and_names_stay_text():
    def measure(sites, faults, fixed):
        return {"$y^": len(sites) + fixed, "faults": 0}

    found = sweep(measure, sites={"_$a^": {}, "<b>": {"x": 1}}, faults=[None, ["kills"]], fixed=1)
    assert found.table["faults"].tolist() == ["None", "['kills']"] * 2
    assert "faults measured" in found.table and "<b>" not in found._repr_html_()
    figure = found.plot("faults", "$y^", title="$^")
    figure.draw_without_rendering()
    assert legend_of(figure) == ["_$a^", "<b>"] and medians(figure.axes[0]) == [[1, 1], [2, 2]]


def test_parameters_without_a_line_get_panels_so_that_no_range_mixes_them():
    found = sweep(lambda a, b, c: {"y": a + b + c}, a=range(9), b=[0, 100], c=[1, 2])
    with pytest.raises(ValueError, match="a and b would need 18 lines, and a plot has at most 9"):
        found.plot("c")
    figure = found.plot("c", by="a")
    assert [ax.get_title() for ax in figure.axes] == ["b = 0", "b = 100"]
    assert medians(figure.axes[1])[8] == [109, 110] and len(legend_of(figure)) == 9


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: sweep(product, a=[1]), "cannot take a: missing a required argument: 'b'"),
        (lambda: sweep(product, a=[1], b=[]), "'b' has no value"),
        (lambda: sweep(product, a=[1, 1], b=1), "'a' has a value twice"),
        (lambda: sweep(product, a=1, b=1, repeats=0), "repeats must be"),
        (lambda: sweep(product, error=[1]), "a column 'error' of its own"),
        (lambda: sweep(product), "needs a parameter"),
        (lambda: sweep([3, 5], a=1), "must be a plain function"),
        (lambda: sweep(product, a=1, b=1).plot("c"), "unknown parameter: 'c'; this sweep has a, b"),
        (lambda: sweep(product, a=1, b=1).plot("a", "z"), "unknown measure: 'z'; .* has y"),
        (lambda: sweep(product, a=1, b=1).plot("a", by="a"), "cannot also be in by="),
    ],
)
def test_a_mistake_is_named(make, message):
    with pytest.raises((TypeError, ValueError), match=message):
        make()


def test_a_result_is_split_into_up_to_nine_groups_with_one_legend():
    def of_groups(count):
        rows = [(0.1, 0.2, f"w{n}", 0, "put", "k", "ok") for n in range(count)]
        heights = [(0.0, 1, "leader", 3, 1, "1.1")]
        return lab.Result(operations=rows, faults=[], heights=heights, metadata={"duration": 1.0})

    for drawn in (of_groups(9), lab.compare(a=of_groups(9), b=of_groups(2))):
        figure = drawn.plot(by="workload")
        figure.draw_without_rendering()
        assert legend_of(figure) == [f"w{n}" for n in range(9)]
        assert len({each.get_edgecolor() for each in figure.axes[0].patches}) == 9
    with pytest.raises(ValueError, match="'workload' has 10 values; a plot shows at most 9"):
        of_groups(10).plot(by="workload")
