"""Diagrams of messages: what they say, and that all of it can be read."""

from __future__ import annotations

import itertools
import json
import re
from collections.abc import Iterator
from typing import Any
from xml.etree import ElementTree

import matplotlib
import pytest

from cluster import ROOT
from paxledger import sim
from paxledger.diagram import draw
from paxledger.sim import Event

matplotlib.use("Agg")

from matplotlib import pyplot  # noqa: E402
from matplotlib.path import Path  # noqa: E402
from matplotlib.transforms import Bbox  # noqa: E402

NOTEBOOK = ROOT / "examples/04_consensus_step_by_step.ipynb"
SLOW = sim.Network(latency=(0.01, 0.02))


@pytest.fixture(autouse=True)
def _figures() -> Iterator[None]:
    yield
    pyplot.close("all")


def texts_of(axes: Any) -> list[str]:
    return [text.get_text() for text in axes.texts]


def table_of(axes: Any) -> list[str]:
    return texts_of(axes.figure.axes[-1])


def covered(axes: Any) -> list[tuple[str, str]]:
    """Return the pairs of texts that overlap, in the whole figure."""
    figure = axes.figure
    figure.draw_without_rendering()
    texts = [text for each in figure.axes for text in each.texts]
    texts += [axes.xaxis.label, *axes.get_legend().get_texts()]
    low, high = axes.get_xlim()
    texts += [each for each in axes.get_xticklabels() if low <= each.get_position()[0] <= high]
    boxes = [(text.get_text(), text.get_window_extent()) for text in texts]
    return [(a, b) for (a, x), (b, y) in itertools.combinations(boxes, 2) if x.overlaps(y)]


def failover(seed: int = 2, nodes: int = 3, **settings: Any) -> tuple[sim.World, float]:
    """Kill a leader whose write is accepted but not chosen. Return when that write began."""
    world = sim.World(nodes=nodes, seed=seed, **{"network": SLOW, **settings})
    leader = world.wait_for_leader()
    world.put(leader, "colour", "red")
    world.run(0.5)
    begin = world.now
    world.put(leader, "colour", "blue")
    world.run(0.021)
    world.kill(leader)
    world.run(0.3)
    return world, begin


def event(time: float, kind: str, node: int, peer: int = 0, **fields: Any) -> Event:
    return Event(time, kind, node, peer, 0, "", "", 0, "")._replace(**fields)


def message(time: float, arrives: float, sender: int, to: int, **fields: Any) -> list[Event]:
    return [
        event(time, "message", sender, to, **fields),
        event(arrives, "arrived", to, sender, **fields),
    ]


@pytest.mark.quick
def test_a_failover_shows_the_value_on_its_way_to_the_new_leader() -> None:
    world, begin = failover()
    axes = world.diagram(begin, axis="events", acceptors=True)
    texts = texts_of(axes)
    assert "Accept 1.1.3 [4]\nput colour blue" in texts
    assert "Promise 1.2.1\nreports [4] of 1.1.3:\nput colour blue" in texts
    assert "Accept 1.2.1 [4]\nput colour blue" in texts
    assert table_of(axes).count("put colour blue") == 3
    assert table_of(axes).count("accepted in 1.1.3") == 1  # The old leader never applied it.
    assert not covered(axes)


@pytest.mark.parametrize(
    ("seed", "nodes", "axis", "clients"),
    [
        (2, 3, "time", 0),
        (3, 5, "events", 1),
        *(
            pytest.param(*each, marks=pytest.mark.long)
            for each in itertools.product((4, 5, 6), (3, 5, 9), ("time", "events"), (0, 4))
        ),
    ],
)
def test_no_label_covers_another(seed: int, nodes: int, axis: str, clients: int) -> None:
    world, begin = failover(seed, nodes, clients=sim.Clients(count=clients))
    world.drop("all", 0.2)
    world.run(0.2)
    assert not covered(world.diagram(begin, axis=axis, acceptors=True))


@pytest.mark.parametrize(("size", "dpi", "layout"), [((6, 5), 72, None), ((16, 9), 200, "tight")])
def test_no_label_covers_another_in_the_axes_of_a_user(
    size: tuple[int, int], dpi: int, layout: str | None
) -> None:
    world, begin = failover()
    _, ax = pyplot.subplots(figsize=size, dpi=dpi, layout=layout)
    assert world.diagram(begin, ax=ax) is ax
    assert not covered(ax)


@pytest.mark.parametrize("writes", [2, 9])
def test_a_label_touches_only_its_own_arrow_or_is_joined_to_it(writes: int) -> None:
    events = []
    for slot in range(1, writes + 1):
        events += message(slot, slot + 0.4, 1, 2, id=slot, name="Accept", slot=slot)
        events += message(slot + 0.5, slot + 0.9, 2, 1, id=slot, name="Accepted", slot=slot)
    axes = draw(events)
    axes.figure.draw_without_rendering()
    names = [f"{name} [{n}]" for n in range(1, writes + 1) for name in ("Accept", "Accepted")]
    shafts = [patch.get_path().vertices[:3] for patch in axes.patches]
    paths = [Path(axes.transData.transform(shaft)) for shaft in shafts]
    dots = [line.get_xydata()[0] for line in axes.lines if line.get_markevery()]
    assert len(axes.texts) == len(names) and bool(dots) == (writes == 9)
    for text in axes.texts:
        box = text.get_window_extent()
        if any(tuple(dot) == pytest.approx(text.xy) for dot in dots):
            middle = axes.transData.transform(text.xy)
            box = Bbox([middle - 2, middle + 2])
        touched = [
            name
            for name, path in zip(names, paths, strict=True)
            if path.intersects_bbox(box, filled=False)
        ]
        assert touched == [text.get_text().replace("\n", " ")]


def test_blocks_that_are_applied_together_share_a_label() -> None:
    blocks = [event(1.0, "block", 1, slot=slot) for slot in (4, 5)]
    blocks += [event(1.05 + slot / 1e5, "block", 2, slot=slot) for slot in (2, 3, 4, 5, 9)]
    assert texts_of(draw(blocks)) == ["4, 5", "2–5, 9"]


@pytest.mark.parametrize(("count", "has_labels"), [(120, True), (200, False)])
def test_a_full_picture_says_how_many_labels_are_missing(count: int, has_labels: bool) -> None:
    accepts = [
        message(slot, slot + 9, 1, 2, id=slot, name="Accept", slot=slot, commands="put a b")
        for slot in range(1, count + 1)
    ]
    *labels, note = texts_of(draw(itertools.chain(*accepts)))
    assert note == f"{count - len(labels)} labels have no room; pass begin= or end="
    assert bool(labels) == has_labels


def test_on_the_axis_of_events_a_short_round_is_as_wide_as_a_long_one() -> None:
    times = [0.0, 0.001, 0.002, 0.1, 0.2, 0.3]
    rounds = [
        *message(times[0], times[1], 1, 2, id=1, name="Accept"),
        *message(times[1], times[2], 2, 1, id=2, name="Accepted"),
        *message(times[3], times[4], 1, 2, id=3, name="Prepare"),
        *message(times[4], times[5], 2, 1, id=4, name="Promise"),
    ]
    axes = draw(rounds, axis="events")
    x = [axes.transData.transform((time * 1000, 1))[0] for time in times]
    assert x[2] - x[0] == pytest.approx(x[5] - x[3])
    assert x[2] - x[0] > axes.get_window_extent().width / 4


def test_the_table_has_only_what_is_durable_at_the_end_of_the_picture() -> None:
    def accept(time: float, ticket: int, ballot: str, commands: str) -> list[Event]:
        fields = {"name": "accept", "ballot": ballot, "slot": 7, "commands": commands}
        return [
            event(time, "log", 1, id=ticket, **fields),
            event(time + 1, "durable", 1, id=ticket),
        ]

    events = [*accept(1, 1, "1.9.1", "put a old"), *accept(3, 2, "1.10.2", "put a new")]
    events.append(event(5, "fault", 1, name="lose_disk"))
    cells = [table_of(draw(events, 0, end, acceptors=True))[2:] for end in (3.5, 4.5, 6)]
    assert cells == [
        ["1.9.1", "slot 7", "put a old", "accepted in 1.9.1"],
        ["1.10.2", "slot 7", "put a new", "accepted in 1.10.2"],
        [],
    ]


def test_a_trace_may_begin_in_the_middle_have_gaps_and_disagreeing_clocks() -> None:
    start = 1.8e9  # seconds since 1970
    events = [
        event(start, "arrived", 2, 1, id=1, name="Accept", slot=6, commands="put early 1"),
        *message(start + 0.010, start + 0.007, 1, 2, id=2, name="Accept", slot=7),
        event(start + 0.020, "gap", 2),
        event(start + 0.030, "message", 1, 2, id=3, name="Accept", slot=8),
    ]
    axes = draw(events, axis="events")
    assert {"Accept [6]\nput early 1", "Accept [7]", "Accept [8]", "not traced"} == set(
        texts_of(axes)
    )
    assert "shifted by up to 3 ms" in axes.get_xlabel()
    assert not covered(axes)


def test_an_answer_is_not_hidden_by_its_block_and_is_in_the_legend() -> None:
    world = sim.World(network=SLOW)
    world.put(world.wait_for_leader(), "alice", "555-0100")
    world.run(0.3)
    axes = world.diagram()
    axes.figure.draw_without_rendering()
    marks = {line.get_marker(): line for line in axes.lines if line.get_xydata().size}
    (answer,) = marks["^"].get_transform().transform(marks["^"].get_xydata())
    blocks = axes.transData.transform(marks["s"].get_xydata())
    radii = (marks["^"].get_markersize() + marks["s"].get_markersize()) / 2 * axes.figure.dpi / 72
    assert abs(blocks - answer).max(axis=1).min() >= radii
    assert {"request", "answer"} <= {text.get_text() for text in axes.get_legend().get_texts()}


def test_the_wipe_of_a_stopped_node_is_drawn() -> None:
    world = sim.World()
    world.run(1)
    world.kill(2)
    world.wipe(2)
    world.start(2)
    world.wipe(3)
    world.run(0.001)
    words = [text for text in texts_of(world.diagram(0.99)) if text in ("kill", "wipe", "start")]
    assert sorted(words) == ["kill", "start", "wipe", "wipe"]


@pytest.mark.parametrize(("key", "shown"), [("größe", "größe"), ("東京\n", r"\u6771\u4eac\n")])
def test_a_key_looks_the_same_in_the_whole_diagram(key: str, shown: str) -> None:
    world = sim.World(network=SLOW)
    begin = world.put(world.wait_for_leader(), key, "v").start
    world.run(0.2)
    axes = world.diagram(begin, acceptors=True)
    assert f"put {shown}" in texts_of(axes) and f"put {shown} v" in table_of(axes)
    assert any(text.endswith(f"]\nput {shown} v") for text in texts_of(axes))


def test_nothing_is_drawn_for_a_time_that_has_not_run() -> None:
    world = sim.World()
    world.run(1)
    assert world.diagram(0.5, 6).get_xlim()[1] == pytest.approx(1000)
    with pytest.warns(UserWarning, match="the diagram is empty: nothing is known after 1 s"):
        axes = world.diagram(5, 6, acceptors=True)
    assert axes.figure.axes == [axes] and not any("leads" in text for text in texts_of(axes))


def test_a_pause_with_a_duration_ends() -> None:
    world = sim.World()
    world._apply("pause", node=2, duration_us=100_000)
    world.run(0.5)
    assert "paused" in texts_of(world.diagram(0.05, 0.2))
    assert "paused" not in texts_of(world.diagram(0.15, 0.3))


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        ("$a_$b", "$a_$b"),
        ("<b>&amp;", "<b>&amp;"),
        ("\0\n\x1b", r"\x00"),
        (b"\xff\xfe", r"\xff\xfe"),
        pytest.param("W" * 100_000, "WWW…", id="long"),
    ],
)
def test_values_stay_text_on_arrows_and_in_the_table(value: str | bytes, shown: str) -> None:
    world = sim.World(network=SLOW)
    leader = world.wait_for_leader()
    world.put(leader, "k", "first")
    world.run(0.3)
    begin = world.put(leader, "k", value).start
    world.run(0.1)
    axes = world.diagram(begin, acceptors=True)
    assert any(shown in text and text.startswith("Accept") for text in texts_of(axes))
    with matplotlib.rc_context({"svg.fonttype": "none"}):
        svg = ElementTree.fromstring(axes.figure._repr_svg_())
    # A formula would be in pieces. There is one arrow, and there are three cells.
    lines = [each.text or "" for each in svg.iter("{http://www.w3.org/2000/svg}text")]
    assert sum(shown in line for line in lines) >= 4
    assert not covered(axes)


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ({"axis": "space"}, 'the axis is "time" or "events", not \'space\''),
        ({"begin": 2, "end": 1}, "a diagram ends after it begins"),
        ({"end": float("inf")}, "a diagram ends after it begins"),
        ({"events": []}, "nothing to draw"),
        ({"events": [object()]}, "the events lack the column 'time'"),
    ],
)
def test_a_mistake_is_reported_before_a_figure_is_made(
    arguments: dict[str, Any], error: str
) -> None:
    with pytest.raises(ValueError, match=error):
        draw(**{"events": [event(1, "block", 1, slot=1)], **arguments})
    assert not pyplot.get_fignums()


def notebook_names(*starts: str) -> dict[str, Any]:
    """Run the cells of the notebook on consensus that begin with these texts."""
    sources = ["".join(cell["source"]) for cell in json.loads(NOTEBOOK.read_bytes())["cells"]]
    names: dict[str, Any] = {"sim": sim, "network": SLOW}
    for start in starts:
        exec(next(source for source in sources if source.startswith(start)), names)
    return names


def test_the_duels_of_the_notebook_happen_with_any_seed() -> None:
    names = notebook_names("def duel", "def two_leaders")
    for seed in range(1, 21):
        world = names["duel"](seed)
        events = world.events.query(f"event == 'message' and time > {world.faults()[-1].start}")
        ballots = events.query("name == 'Prepare'")["ballot"].unique()
        assert re.match("12+1", "".join(ballot[-1] for ballot in ballots)), seed
        world = names["two_leaders"](seed)
        *_, old, rival = world.leaderships()
        assert rival["start"] < old["end"] < world.now, seed
        assert "Nack" in set(world.events["name"]), seed


@pytest.mark.long  # It needs the module with the planted bugs.
def test_the_picture_of_the_planted_bug_names_both_values_of_the_slot() -> None:
    names = notebook_names("def isolate_leader", "red = ")
    axes = pyplot.gcf().axes[0]
    slot = re.findall(r"height (\d+)", names["world"].failure)[0]
    chosen = {f"chosen for slot {slot}:\n{value}" for value in ("put colour blue", "no-op")}
    assert chosen <= set(texts_of(axes))
    assert f"slot {slot}: two values!" in table_of(axes)
    old, new = (span["node"] for span in names["world"].leaderships())
    assert f"Nodes {min(old, new)} and {max(old, new)} lead" in NOTEBOOK.read_text(encoding="utf-8")
    assert not any("no room" in text for text in texts_of(axes)) and not covered(axes)
