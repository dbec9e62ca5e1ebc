"""Space-time diagrams: who sent what to whom, when it arrived, and what became of the nodes."""

from __future__ import annotations

import json
import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import matplotlib.pyplot as plt
from matplotlib.font_manager import FontProperties
from matplotlib.lines import Line2D
from matplotlib.patheffects import withStroke
from matplotlib.textpath import text_to_path

from paxledger.figures import literal
from paxledger.figures.svg import SvgFigure
from paxledger.sim.records import DOWN, Event
from paxledger.sim.time_axis import TimeAxis

if TYPE_CHECKING:
    from matplotlib.axes import Axes

# Okabe and Ito's colours, which all eyes tell apart; one for each conversation.
_COLOURS = {
    "PreVote": "#4C9ED9",
    "PreVoteReply": "#4C9ED9",
    "Prepare": "#0072B2",
    "Promise": "#0072B2",
    "Accept": "#D55E00",
    "Accepted": "#D55E00",
    "Nack": "#B00040",
    "Forward": "#00785A",
    "ForwardReply": "#00785A",
    "ForwardCheck": "#00785A",
    "ForwardMissing": "#00785A",
    "ReadIndexRequest": "#8A4F7D",
    "ReadIndexReply": "#8A4F7D",
    "ReadProbe": "#8A4F7D",
    "ReadProbeAck": "#8A4F7D",
    "FetchBlocks": "#7A6A00",
    "Blocks": "#7A6A00",
    "FetchSnapshot": "#7A6A00",
    "SnapshotPiece": "#7A6A00",
    "UpkeepMessage": "#7A6A00",
    "TakeOver": "#56707A",
    "LinkProbe": "#56707A",
    "LinkProbeAck": "#56707A",
    "CheckpointWanted": "#4B4BA0",
    "CheckpointVote": "#4B4BA0",
    "Heartbeat": "#9AA0A6",
}
KINDS = tuple(_COLOURS)
_QUIET = "Heartbeat"
_INK = "#2B2B2B"
_FAULT = "#B00040"
_GOOD = "#00785A"
_LEADS = "#F0C24B"
_FONT = 9
_MESSAGES_LABELLED = 120
# Faults are drawn as a line with a word, except those that are marked at their node, and clocks.
_NO_LINE = (*DOWN, "start", "pause", "resume", "clock_jump", "clock_rate")
_WORDS_MAX = 110
_KEY_MAX = 32
_NOTE_LINES = 3
_HALO = [withStroke(linewidth=2.4, foreground="white", alpha=0.9)]
# How far a message gets that is lost at once, and one that finds nobody, of its whole way.
_LOST_AT = 0.22
_DROPPED_AT = 0.86


@dataclass
class Message:
    """A message on its way."""

    event: Event  # that sent it
    arrived: float
    lost: bool = False

    @property
    def label(self) -> str:
        """What is written next to the arrow, if there is room."""
        slot = f" [{self.event.slot}]" if self.event.slot else ""
        return f"{self.event.name} {self.event.ballot}{slot}"


def _messages_of(events: Iterable[Event], now: float) -> list[Message]:
    """Return all messages; those that have not arrived yet arrive now."""
    sent: dict[int, Message] = {}
    lost = []
    for event in events:
        if event.event == "message":
            sent[event.id] = Message(event, now)
        elif event.event == "lost":
            lost.append(Message(event, event.time, lost=True))
        elif event.event in ("arrived", "dropped") and event.id in sent:
            sent[event.id].arrived = event.time
            sent[event.id].lost = event.event == "dropped"
    return [*sent.values(), *lost]


def draw(
    world: Any, first: float, last: float, kinds: Iterable[str] | None, ax: Axes | None, title: str
) -> Axes:
    """Draw the messages of a `World`; see `World.diagram`."""
    if not first < last:
        raise ValueError(f"a diagram ends after it begins, not from {first:g} to {last:g} s")
    events = list(world.events.itertuples())
    wanted = _wanted(kinds)
    if ax is None:
        height = 1.25 * len(world.ids) + 1.1
        figure = plt.figure(figsize=(11, height), layout="constrained", FigureClass=SvgFigure)
        ax = figure.add_subplot()
    shown = [
        message
        for message in _messages_of(events, world.now)
        if message.event.name in wanted and message.event.time < last and message.arrived > first
    ]
    busy = [(message.event.time * 1000, message.arrived * 1000) for message in shown]
    busy += [(each.time * 1000, each.time * 1000) for each in events if each.name not in KINDS]
    picture = _Picture(world, ax, first, last, busy)
    picture.nodes()
    picture.faults()
    picture.requests()  # before the labels of messages, which keep away from its words
    picture.messages(shown)
    picture.blocks(events)
    picture.frame(title, shown)
    return ax


def _wanted(kinds: Iterable[str] | None) -> set[str]:
    if kinds is None:
        return set(KINDS) - {_QUIET}
    wanted = {kinds} if isinstance(kinds, str) else set(kinds)
    for kind in wanted:
        if kind not in KINDS:
            raise ValueError(f"messages are {', '.join(KINDS)}, not {kind!r}")
    return wanted


class _Picture:
    """One diagram that is being drawn. Times are drawn in milliseconds, node 1 is on top."""

    def __init__(
        self, world: Any, ax: Axes, first: float, last: float, busy: list[tuple[float, float]]
    ) -> None:
        self.world, self.ax = world, ax
        self.first, self.last = first * 1000, last * 1000
        self.axis = TimeAxis(ax, self.first, self.last, busy)
        ax.set_ylim(len(world.ids) + 0.45, 0.3)
        box = ax.get_position()
        width, height = ax.figure.get_size_inches()  # type: ignore[union-attr]
        # Points on the paper for a millisecond, and from one node's line to the next.
        self.points_x = box.width * width * 72 / self.axis.length
        self.points_y = box.height * height * 72 / (len(world.ids) + 0.15)
        self.lanes = 0  # of words about faults, above the picture
        self.notes: list[tuple[int, int, float, float]] = []  # node, lift, left and right in points
        self.taken: list[tuple[float, float, float]] = []  # middles and radii of labels, in points

    def spot(self, x: float, y: float) -> tuple[float, float]:
        """Returns a place in points."""
        return self.axis.place(x) * self.points_x, y * self.points_y

    def inside(self, x: float) -> bool:
        """Whether a time is in the picture."""
        return self.first <= x <= self.last

    # ---- nodes

    def nodes(self) -> None:
        """Draws the line of each node, broken where it is down, and who leads."""
        downs = self.away(DOWN, ("start", "heal"))
        pauses = self.away(("pause",), ("resume", "heal", *DOWN))
        for node in self.world.ids:
            self.ax.plot([self.first, self.last], [node] * 2, color=_INK, lw=1.1, zorder=2)
        for node, begin, end, _ in downs:
            self.ax.plot([begin, end], [node] * 2, color="white", lw=4, zorder=2.1)
            self.ax.plot(
                [begin, end], [node] * 2, color="#AAAAAA", lw=1, ls=(0, (1, 3)), zorder=2.2
            )
        for node, begin, end, kind in downs:
            if self.inside(begin):
                self.ax.plot(begin, node, "X", color=_FAULT, ms=10, mec="white", zorder=6)
                self.note(begin, node, "disk lost" if kind == "lose_disk" else kind, _FAULT)
            if self.inside(end) and end < self.last:
                self.ax.plot(end, node, "o", color=_GOOD, ms=7, mec="white", zorder=6)
                self.note(end, node, "start", _GOOD)
        for node, begin, end, _ in pauses:
            self.ax.plot(
                [max(begin, self.first), min(end, self.last)], [node] * 2, color="#8FA3B0", lw=7,
                alpha=0.75, solid_capstyle="butt", zorder=2.3,
            )  # fmt: skip
            if self.inside(begin):
                self.note(begin, node, "paused", "#56707A")
        for span in self.world.leaderships():
            begin, end = span["start"] * 1000, span["end"] * 1000
            if end < self.first or begin > self.last:
                continue
            begin, end = max(begin, self.first), min(end, self.last)
            self.ax.plot(
                [begin, end], [span["node"]] * 2, color=_LEADS, lw=9, alpha=0.6,
                solid_capstyle="butt", zorder=1.5,
            )  # fmt: skip
            self.note(begin, span["node"], f"leads {span['ballot']}", "#7A5B00")

    def away(
        self, ends: tuple[str, ...], begins: tuple[str, ...]
    ) -> list[tuple[int, float, float, str]]:
        """Returns the times in which nodes were down, or paused: node, begin, end, why."""
        found = []
        since: dict[int, tuple[float, str]] = {}
        for time, text, _ in self.world._simulation.faults():
            fault = json.loads(text)
            node = fault.get("node")
            if fault["kind"] in ends:
                since.setdefault(node, (time * 1000, fault["kind"]))
                if fault.get("duration_us"):
                    begin, kind = since.pop(node)
                    found.append((node, begin, begin + fault["duration_us"] / 1000, kind))
            elif fault["kind"] in begins:
                for each in [node] if node else list(since):
                    if each in since:
                        begin, kind = since.pop(each)
                        found.append((each, begin, time * 1000, kind))
        found += [(node, begin, self.last, kind) for node, (begin, kind) in since.items()]
        return [span for span in found if span[2] >= self.first and span[1] <= self.last]

    def note(self, x: float, node: int, text: str, colour: str, *, below: bool = True) -> None:
        """Writes a word beside the line of a node, further away if another word is there."""
        left, along = self.spot(x, node)
        width = 1.15 * _points(text)  # it is bold
        right = left + width + 4
        used = {lift for at, lift, a, b in self.notes if at == node and a < right and left < b}
        lifts = [-12 - 10 * line if below else 14 + 10 * line for line in range(_NOTE_LINES)]
        lift = next((each for each in lifts if each not in used), lifts[-1])
        self.notes.append((node, lift, left, right))
        self.ax.annotate(
            text, (x, node), xytext=(4, lift), textcoords="offset points", color=colour,
            fontsize=_FONT, fontweight="bold", path_effects=_HALO, zorder=7, **literal.LITERAL,
        )  # fmt: skip
        for part in range(int(width // 10) + 1):
            self.taken.append((left + 4 + part * 10, along - lift - 3, 6.0))

    # ---- faults of links

    def faults(self) -> None:
        """Marks when links were cut, mended or disturbed, with a word at the top."""
        together: dict[tuple[float, str], list[str]] = {}
        for time, text, words in self.world._simulation.faults():
            kind, x = json.loads(text)["kind"], time * 1000
            if kind not in _NO_LINE and self.inside(x):
                colour = _GOOD if kind in ("mend", "heal") else _FAULT
                together.setdefault((x, colour), []).append(words)
        until = -math.inf
        lane = 0
        for (x, colour), names in together.items():
            self.ax.axvline(x, color=colour, lw=1, ls=(0, (4, 3)), alpha=0.8, zorder=1)
            line = literal.line(", ".join(names), _WORDS_MAX)
            here, _ = self.spot(x, 0)
            lane = lane + 1 if here < until else 0
            until = max(until, here + _points(line) + 12)
            self.lanes = max(self.lanes, lane + 1)
            self.ax.annotate(
                line, (x, 1), xycoords=("data", "axes fraction"), xytext=(3, 3 + 10 * lane),
                textcoords="offset points", color=colour, fontsize=_FONT + 0.5,
                annotation_clip=False, **literal.LITERAL,
            )  # fmt: skip

    # ---- messages

    def messages(self, shown: list[Message]) -> None:
        """Draws the arrows, and then as many labels as there is room for."""
        for message in shown:
            self.arrow(message)
        if len(shown) <= _MESSAGES_LABELLED:
            for message in shown:
                if message.event.name != _QUIET:
                    self.label(message)

    def ends(self, message: Message) -> tuple[float, float, float, float]:
        """Returns where an arrow begins and ends; a lost message does not get there."""
        x, y = message.event.time * 1000, float(message.event.node)
        to_x, to_y = message.arrived * 1000, float(message.event.peer)
        if not message.lost:
            return x, y, to_x, to_y
        at_once = to_x - x < 1e-6
        share = _LOST_AT if at_once else _DROPPED_AT
        # What is lost at once has no time on its way; it leans as much as looks like a message.
        lean = 0.25 * abs(to_y - y) * self.points_y / self.points_x if at_once else to_x - x
        return x, y, x + lean * share, y + (to_y - y) * share

    def arrow(self, message: Message) -> None:
        """Draws one message."""
        quiet = message.event.name == _QUIET
        colour = _COLOURS.get(message.event.name, _INK)
        x, y, to_x, to_y = self.ends(message)
        self.ax.annotate(
            "", (to_x, to_y), xytext=(x, y), annotation_clip=False,
            arrowprops={
                "arrowstyle": "-" if message.lost else "-|>,head_length=0.45,head_width=0.17",
                "color": colour, "lw": 0.7 if quiet else 1.3, "shrinkA": 0, "shrinkB": 0,
                "alpha": 0.6 if quiet else 0.95, "linestyle": "-", "clip_on": True,
            },
            zorder=2.5 if quiet else 3,
        )  # fmt: skip
        if message.lost and self.inside(to_x):
            self.ax.plot(to_x, to_y, "x", color=colour, ms=5 if quiet else 7, mew=1.8, zorder=4)

    def label(self, message: Message) -> None:
        """Writes on an arrow what it is, if there is a place that nothing else has."""
        x, y, to_x, to_y = self.ends(message)
        from_x, from_y = self.spot(x, y)
        end_x, end_y = self.spot(to_x, to_y)
        length = math.hypot(end_x - from_x, end_y - from_y)
        for text in (message.label, message.event.name):
            width = _points(text) + 4
            if message.lost and length < width:
                continue  # there is the cross
            for share in (0.5, 0.36, 0.64, 0.25, 0.75):
                if min(share, 1 - share) * length < width / 2 + 4:
                    continue
                middle = (from_x + share * (end_x - from_x), from_y + share * (end_y - from_y))
                angle = math.atan2(end_y - from_y, end_x - from_x)
                if self.take(middle, angle, width):
                    upright = -math.degrees(angle)
                    upright = upright + 180 if upright < -90 or upright > 90 else upright
                    self.ax.annotate(
                        text, (x + share * (to_x - x), y + share * (to_y - y)), xytext=(0, 0),
                        textcoords="offset points", rotation=upright, rotation_mode="anchor",
                        ha="center", va="center", fontsize=_FONT, zorder=5,
                        color=_COLOURS.get(message.event.name, _INK),
                        bbox={"boxstyle": "round,pad=0.12", "fc": "white", "ec": "none"},
                    )  # fmt: skip
                    return

    def take(self, middle: tuple[float, float], angle: float, width: float) -> bool:
        """Takes the room of a label along a line, unless some of it is taken."""
        radius = _FONT * 0.62
        count = max(2, math.ceil(width / (2 * radius)))
        steps = [(index / (count - 1) - 0.5) * (width - 2 * radius) for index in range(count)]
        discs = [
            (middle[0] + step * math.cos(angle), middle[1] + step * math.sin(angle), radius)
            for step in steps
        ]
        paper = self.axis.length * self.points_x
        if discs[0][0] < 0 or discs[-1][0] > paper:
            return False
        for a, b, r in discs:
            if any(math.hypot(a - c, b - d) < r + s for c, d, s in self.taken):
                return False
        self.taken += discs
        return True

    # ---- what came of it

    def blocks(self, events: Iterable[Event]) -> None:
        """Marks where a node applied a block, with its height."""
        for event in events:
            x = event.time * 1000
            if event.event == "block" and self.inside(x):
                self.ax.plot(x, event.node, "s", color=_INK, ms=6.5, mec="white", zorder=5)
                self.ax.annotate(
                    str(event.slot), (x, event.node), xytext=(0, 6), textcoords="offset points",
                    ha="center", fontsize=_FONT - 1, color=_INK, path_effects=_HALO, zorder=5,
                )  # fmt: skip

    def requests(self) -> None:
        """Marks where somebody asked a node for something, and where the answer came."""
        for request in self.world.requests:
            start, end = request.start * 1000, request.end
            if self.inside(start):
                self.ax.plot(start, request.node - 0.1, "v", color=_GOOD, ms=7, zorder=6)
                key = literal.line(request.key.decode(errors="surrogateescape"), _KEY_MAX)
                self.note(start, request.node, f"{request.kind} {key}", _GOOD, below=False)
            if end is not None and self.inside(end * 1000):
                good = request.outcome in ("ok", "not_found")
                colour = _GOOD if good else _FAULT
                self.ax.plot(end * 1000, request.node - 0.1, "^", color=colour, ms=7, zorder=6)
                words = request.outcome.replace("_", " ")
                self.note(end * 1000, request.node, words, colour, below=False)

    def frame(self, title: str, shown: Iterable[Message]) -> None:
        """Names the axes, and what the colours and marks mean."""
        ax = self.ax
        ax.set_yticks(list(self.world.ids), [f"node {node}" for node in self.world.ids])
        ax.tick_params(axis="y", length=0)
        ax.set_xlabel("simulated time in ms")
        for side in ("top", "right", "left"):
            ax.spines[side].set_visible(False)
        ax.grid(axis="x", color="#E4E4E4", lw=0.6, zorder=0)
        ax.set_axisbelow(True)
        if title:
            ax.set_title(
                literal.lines(title), loc="left", fontsize=11, fontweight="bold",
                pad=8 + 10 * self.lanes, **literal.LITERAL,
            )  # fmt: skip
        found = {message.event.name for message in shown}
        names: dict[str, list[str]] = {}
        for kind in KINDS:
            if kind in found:
                names.setdefault(_COLOURS[kind], []).append(kind)
        handles = [
            Line2D([], [], color=colour, lw=1.6, label=" / ".join(kinds))
            for colour, kinds in names.items()
        ]
        marks: list[dict[str, Any]] = [
            {"color": _LEADS, "lw": 7, "alpha": 0.6, "label": "leads"},
            {"color": _INK, "marker": "s", "lw": 0, "ms": 6, "label": "block applied (height)"},
        ]
        if any(message.lost for message in shown):
            marks.append({"color": _INK, "marker": "x", "lw": 0, "ms": 6, "label": "lost"})
        handles += [Line2D([], [], **mark) for mark in marks]
        ax.legend(
            handles=handles, loc="upper center", bbox_to_anchor=(0.5, -0.17 * 4.9 / self.inches()),
            ncols=4, frameon=False, fontsize=_FONT,
        )  # fmt: skip

    def inches(self) -> float:
        """Returns the height of the figure."""
        return float(self.ax.figure.get_size_inches()[1])  # type: ignore[union-attr]


def _points(text: str) -> float:
    font = FontProperties(size=_FONT)
    return float(text_to_path.get_text_width_height_descent(text, font, ismath=False)[0])
