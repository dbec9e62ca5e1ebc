"""Puts a diagram together.

Labels can only keep apart if their places on the paper are known. So the frame comes first, with
its title, axes and legend. Then the layout is computed, and then the content is drawn into it.
"""

from __future__ import annotations

import math
import warnings
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import matplotlib.pyplot as plt
from matplotlib.lines import Line2D
from matplotlib.transforms import offset_copy

from paxledger.diagram import acceptors as table
from paxledger.diagram.arrows import arrow_of, draw_arrows, label_arrows
from paxledger.diagram.event_axis import use_event_axis
from paxledger.diagram.labels import Labels
from paxledger.diagram.marks import LANE_POINTS, Marks, Request, Words, marked_faults
from paxledger.diagram.rows import Row, clock_shifts, rows_of, shifted, transfers_of
from paxledger.diagram.story import Message, disputed_slots, messages_of, spans_of
from paxledger.diagram.style import COLOURS, FONT, GOOD, INK, KINDS, LEADS, MUTED, QUIET
from paxledger.diagram.time_axis import TimeAxis
from paxledger.figures import literal
from paxledger.figures.svg import SvgFigure

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_WIDTH_INCHES = 11.0
_NODE_INCHES = 1.4
_FRAME_INCHES = 1.3
_LANES_RESERVED_MAX = 3
_MARKED = ("block", "role", "fault", "gap")  # the events that are drawn, besides messages


def draw(
    events: Any,
    begin: float | None = None,
    end: float | None = None,
    *,
    nodes: Iterable[int] | None = None,
    kinds: Iterable[str] | None = None,
    axis: str = "time",
    acceptors: bool = False,
    requests: Iterable[Request] = (),
    ax: Axes | None = None,
    title: str = "",
    clock: str = "time",
    until: float = math.inf,
) -> Axes:
    """Draw the messages between nodes as arrows, with the values that they carry.

    The events may begin in the middle of a run, and have gaps. If the clocks of the nodes differ so
    much that a message arrives before it leaves, they are shifted, and the diagram says so.

    Args:
        events: A data frame such as `world.events`, or any rows with its columns.
        begin: Seconds, as in the column `time`; by default just before the first event.
        end: By default just after the last event.
        nodes: The nodes that get a line; by default all that have an event.
        kinds: Which messages, such as ["Prepare", "Promise"]; by default all but heartbeats.
        axis: "time" is to scale, without long silences. "events" gives each event the same room.
        acceptors: Whether a table below shows what each node holds for each slot at `end`.
        requests: Requests to mark, such as `world.requests`.
        ax: Where to draw; by default in a new figure.
        title: The title. Like keys and values, it is plain text, never TeX.
        clock: What the x axis calls the time.
        until: When the record of the events ends. The picture ends there at the latest. If it
            begins only then, it is empty, and there is a warning.

    Raises:
        ValueError: An argument is invalid, or there is nothing to draw.
    """
    if axis not in ("time", "events"):
        raise ValueError(f'the axis is "time" or "events", not {axis!r}')
    if acceptors and ax is not None and ax.get_subplotspec() is None:
        raise ValueError("the table of acceptors needs an `ax` that is a subplot")
    is_beyond = begin is not None and begin >= until
    if end is not None and not is_beyond:
        end = min(end, until)
    scene = _scene_of(events, begin, end, nodes, _wanted(kinds), list(requests))
    if is_beyond:
        warnings.warn(f"the diagram is empty: nothing is known after {until:g} s", stacklevel=3)
        scene = _Scene([], scene.first, scene.last, scene.lines, [], [], [], set(), 0.0)
        acceptors = False
    is_own_figure = ax is None
    ax, table_ax = _make_axes(ax, scene, acceptors)
    _draw_frame(ax, scene, axis, title, clock)
    figure: Any = ax.figure.figure  # the whole figure, also of a subfigure
    figure.draw_without_rendering()
    if is_own_figure:
        figure.set_layout_engine("none")
    _draw_content(ax, scene)
    if table_ax is not None:
        until_end = (row for row in scene.rows if row.time <= scene.last)
        table.draw_table(table_ax, table.acceptors_of(until_end, scene.lines), scene.disputed)
    return ax


@dataclass
class _Scene:
    """What one diagram shows. The times are milliseconds."""

    rows: list[Row]  # also those before and after the picture
    first: float
    last: float
    lines: dict[int, int]  # the position of each node on the y axis, from 1 at the top
    messages: list[Message]
    marked: list[Row]
    requests: list[Request]
    disputed: set[int]
    shift: float  # the most by which a clock was shifted

    @property
    def lanes(self) -> int:
        """The lines of room for words about faults."""
        return min(len({row.time for row in marked_faults(self.marked)}), _LANES_RESERVED_MAX)

    def mark_times(self) -> list[float]:
        """Return the times of all that is drawn, except messages."""
        return [row.time for row in self.marked] + self.request_times()

    def request_times(self) -> list[float]:
        """Return the times of the requests and answers that are drawn."""
        asked = [each for each in self.requests if each.node in self.lines]
        times = [t * 1000 for each in asked for t in (each.start, each.end) if t is not None]
        return [time for time in times if self.first <= time <= self.last]


def _wanted(kinds: Iterable[str] | None) -> set[str]:
    if kinds is None:
        return set(KINDS) - {QUIET}
    wanted = {kinds} if isinstance(kinds, str) else set(kinds)
    for kind in wanted:
        if kind not in KINDS:
            raise ValueError(f"messages are {', '.join(KINDS)}, not {kind!r}")
    return wanted


def _scene_of(
    events: Any,
    begin: float | None,
    end: float | None,
    nodes: Iterable[int] | None,
    kinds: set[str],
    requests: list[Request],
) -> _Scene:
    rows = rows_of(events)
    transfers = transfers_of(rows)
    if shifts := clock_shifts(transfers):
        rows = shifted(rows, shifts)
        transfers = transfers_of(rows)
    if nodes is None:
        nodes = sorted({node for row in rows for node in (row.node, row.peer)} - {0})
    lines = {node: line for line, node in enumerate(dict.fromkeys(nodes), start=1)}
    if not lines:
        raise ValueError("there is nothing to draw: no node has an event")
    first, last = _window(rows, begin, end)
    messages = [
        each
        for each in messages_of(transfers)
        if each.event.name in kinds and each.sender in lines and each.receiver in lines
        if each.times[0] <= last and each.times[-1] >= first
    ]
    marked = [
        row
        for row in rows
        if row.event in _MARKED and first <= row.time <= last
        if row.node in lines or not row.node
    ]
    disputed = disputed_slots(row for row in rows if row.time <= last)
    shift = max(shifts.values(), default=0.0)
    return _Scene(rows, first, last, lines, messages, marked, requests, disputed, shift)


def _window(rows: Sequence[Row], begin: float | None, end: float | None) -> tuple[float, float]:
    """Return the first and the last millisecond of the picture."""
    earliest, latest = (rows[0].time, rows[-1].time) if rows else (0.0, 0.0)
    margin = min((latest - earliest) / 50, 10.0) or 1.0
    first = earliest - margin if begin is None else begin * 1000
    last = latest + margin if end is None else end * 1000
    if not -math.inf < first < last < math.inf:
        raise ValueError(
            f"a diagram ends after it begins, not from {first / 1000:g} to {last / 1000:g} s"
        )
    return first, last


# ---- the frame


def _make_axes(ax: Axes | None, scene: _Scene, has_table: bool) -> tuple[Axes, Axes | None]:
    """Return the axes of the diagram, and those of the table, which take a part of its room."""
    count = len(scene.lines)
    inches = _NODE_INCHES * max(count, 1.5) + scene.lanes * LANE_POINTS / 72
    table_inches = table.ROW_INCHES * (count + table.HEAD_ROWS) if has_table else 0.0
    if ax is None:
        size = (_WIDTH_INCHES, inches + table_inches + _FRAME_INCHES)
        ax = plt.figure(figsize=size, layout="constrained", FigureClass=SvgFigure).add_subplot()
    place = ax.get_subplotspec()
    if not has_table or place is None:
        return ax, None
    # Without a layout engine, nothing else leaves room for the legend between the two.
    space = None if ax.figure.figure.get_layout_engine() else 0.5
    grid = place.subgridspec(2, 1, height_ratios=[inches, table_inches], hspace=space)
    ax.set_subplotspec(grid[0])
    table_ax = ax.figure.add_subplot(grid[1], frame_on=False, xticks=[])
    table_ax.set_yticks([line - 0.5 for line in scene.lines.values()], _names(scene))
    table_ax.set_ylim(count, -table.HEAD_ROWS)
    table_ax.tick_params(length=0)
    return ax, table_ax


def _names(scene: _Scene) -> list[str]:
    return [f"node {node}" for node in scene.lines]


def _draw_frame(ax: Axes, scene: _Scene, axis: str, title: str, clock: str) -> None:
    marks = scene.mark_times()
    if axis == "events":
        ends = [time for message in scene.messages for time in message.times]
        stubs = [message.times[0] for message in scene.messages if message.arrived is None]
        use_event_axis(ax, scene.first, scene.last, [*marks, *ends], stubs)
    else:
        busy = [(message.times[0], message.times[-1]) for message in scene.messages]
        TimeAxis(ax, scene.first, scene.last, busy + [(time, time) for time in marks])
    name = f"{clock} in ms" + (", one step for each event" if axis == "events" else "")
    if scene.shift:
        name += f" (the clocks of the nodes are shifted by up to {scene.shift:.3g} ms)"
    ax.set_xlabel(literal.line(name), **literal.LITERAL)
    lanes = scene.lanes * LANE_POINTS / 72 / _NODE_INCHES
    ax.set_yticks(list(scene.lines.values()), _names(scene))
    ax.set_ylim(len(scene.lines) + 0.45, 0.5 - lanes)
    ax.set_autoscale_on(False)
    ax.tick_params(axis="y", length=0)
    for side in ("top", "right", "left"):
        ax.spines[side].set_visible(False)
    ax.grid(axis="x", color="#E4E4E4", lw=0.6, zorder=0)
    ax.set_axisbelow(True)
    if title:
        ax.set_title(
            literal.lines(title), loc="left", fontsize=11, fontweight="bold", **literal.LITERAL
        )
    below = offset_copy(ax.transAxes, ax.figure.figure, y=-34, units="points")
    ax.legend(
        handles=_legend(scene), loc="upper center", bbox_to_anchor=(0.5, 0), bbox_transform=below,
        ncols=4, frameon=False, fontsize=FONT + 0.5,
    )  # fmt: skip


def _legend(scene: _Scene) -> list[Line2D]:
    found = {message.event.name for message in scene.messages}
    names: dict[str, list[str]] = {}
    for kind in KINDS:
        if kind in found:
            names.setdefault(COLOURS[kind], []).append(kind)
    entries: list[dict[str, Any]] = [
        {"color": colour, "lw": 1.6, "label": literal.line(" / ".join(kinds), 34)}
        for colour, kinds in names.items()
    ]
    entries.append({"color": LEADS, "lw": 7, "alpha": 0.6, "label": "leads"})
    entries.append({"color": INK, "marker": "s", "lw": 0, "label": "block applied (height)"})
    if scene.request_times():
        entries.append({"color": GOOD, "marker": "v", "lw": 0, "label": "request"})
        entries.append({"color": GOOD, "marker": "^", "lw": 0, "label": "answer"})
    if any(message.lost for message in scene.messages):
        entries.append({"color": INK, "marker": "x", "lw": 0, "label": "lost"})
    if any(len(message.times) == 1 and not message.lost for message in scene.messages):
        entries.append({"color": INK, "ls": ":", "label": "only one end is known"})
    return [Line2D([], [], **entry) for entry in entries]


# ---- the content


def _draw_content(ax: Axes, scene: _Scene) -> None:
    """Draw all marks and arrows, and then their labels, the most important ones first."""
    labels = Labels(ax)
    for text in ax.texts:
        labels.keep_free_of(text)
    marks = Marks(labels, scene.lines, *ax.get_xlim())
    states = marks.nodes(spans_of(scene.rows))
    faults = marks.faults(marked_faults(scene.marked))
    blocks = [row for row in scene.marked if row.event == "block"]
    alarms, heights = marks.blocks(blocks, scene.disputed)
    requests = marks.requests(scene.requests)
    for line in scene.lines.values():
        labels.keep_line_free(line)
    arrows = [arrow_of(message, labels, scene.lines) for message in scene.messages]
    draw_arrows(arrows, labels)

    def write(all_words: Iterable[Words]) -> None:
        for texts, spots, style in all_words:
            labels.place(texts, spots, **style)

    write([*alarms, *faults, *heights, *states, *requests])
    label_arrows(arrows, labels)
    if labels.left_out:
        _note_left_out(ax, labels.left_out)


def _note_left_out(ax: Axes, count: int) -> None:
    """Count the missing labels beside the name of the axis, with advice if that fits."""
    words = ("1 label has" if count == 1 else f"{count:,} labels have") + " no room"
    note = ax.annotate(
        f"{words}; pass begin= or end=", (1, 0), xycoords="axes fraction", xytext=(0, -26),
        ha="right", va="center", textcoords="offset points", color=MUTED, fontsize=FONT,
        in_layout=False,
    )  # fmt: skip
    if note.get_window_extent().x0 < ax.xaxis.label.get_window_extent().x1:
        note.set_text(words)
