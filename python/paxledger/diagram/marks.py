"""Draws what happens at the nodes of a diagram: their states, faults, blocks and requests.

The marks are drawn first. Each function returns the words for its marks, which are placed when all
marks and arrows are known.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Any, NamedTuple, Protocol

from matplotlib.transforms import offset_copy

from paxledger.diagram.labels import Labels, Spot, beside
from paxledger.diagram.rows import Row, unescaped
from paxledger.diagram.story import DOWN, Span
from paxledger.diagram.style import FAULT, FONT, GOOD, INK, LEADS, LEADS_INK, MUTED
from paxledger.figures import literal

LANE_POINTS = 13.5  # the height of a line of words about faults, at the top
_LANES_MAX = 9
# Faults without a dashed line: they have a mark at their node or message, or change a clock.
_NO_LINE = (*DOWN, "lose disk", "start", "pause", "resume", "drop", "clock_jump", "clock_rate")
_WORDS_MAX = 110
_KEY_MAX = 32
_COMMANDS_MAX = 40
_TOGETHER_POINTS = 16  # Blocks that are closer share a label.
_REQUEST_LIFT_POINTS = 8.0  # An answer comes when its block is applied, whose mark is on the line.
_OUTLINED_MAX = 300  # The white edges of more marks would hide their colour.
_SPAN_STYLES: dict[str, list[dict[str, Any]]] = {
    "down": [
        {"color": "white", "lw": 4, "zorder": 2.1},
        {"color": "#AAAAAA", "lw": 1, "ls": (0, (1, 3)), "zorder": 2.2},
    ],
    "harmed": [],
    "paused": [{"color": "#8FA3B0", "lw": 7, "alpha": 0.75, "zorder": 2.3}],
    "leading": [{"color": LEADS, "lw": 9, "alpha": 0.6, "zorder": 1.5}],
    "gap": [{"color": MUTED, "lw": 7, "ls": (0, (0.2, 0.4)), "zorder": 2.3}],
}
_SPAN_INKS = {"down": FAULT, "harmed": FAULT, "paused": MUTED, "leading": LEADS_INK, "gap": MUTED}


class Request(Protocol):
    """What a diagram reads of a `paxledger.sim.Request`. The times are seconds."""

    node: int
    kind: str
    key: bytes

    @property
    def start(self) -> float:
        """When it was sent."""

    @property
    def end(self) -> float | None:
        """When it was answered."""

    @property
    def outcome(self) -> str:
        """The code of the answer."""


class Words(NamedTuple):
    """A label that waits for its place."""

    texts: list[str]
    spots: list[Spot]
    style: dict[str, Any]


def marked_faults(rows: Iterable[Row]) -> list[Row]:
    """Return the faults that get a dashed line."""
    return [row for row in rows if row.event == "fault" and row.name not in _NO_LINE]


@dataclass
class Marks:
    """Draws marks between two times. `lines` has the position of each node on the y axis."""

    labels: Labels
    lines: dict[int, int]
    first: float
    last: float

    def nodes(self, spans: Iterable[Span]) -> list[Words]:
        """Draw the line of each node, and on it when the node led, was paused or was down."""
        ax = self.labels.ax
        for line in self.lines.values():
            ax.plot([self.first, self.last], [line] * 2, color=INK, lw=1.1, zorder=2)
        words, downs, starts = [], [], []
        for state, node, begin, end, text in spans:
            if end < self.first or begin > self.last or node not in self.lines:
                continue
            times = [max(begin, self.first), min(end, self.last)]
            for style in _SPAN_STYLES[state]:
                ax.plot(times, [self.lines[node]] * 2, solid_capstyle="butt", **style)
            if state == "down" and begin < self.first:
                text = "down"
            elif state in ("down", "harmed"):
                downs.append((begin, node))
            words.append(self._note(times[0], node, text, _SPAN_INKS[state]))
            if state == "down" and end <= self.last:
                starts.append((end, node))
                words.append(self._note(end, node, "start", GOOD))
        self._mark(downs, "X", FAULT, 10)
        self._mark(starts, "o", GOOD, 7)
        return words

    def faults(self, faults: Iterable[Row]) -> list[Words]:
        """Mark when links were cut, mended or disturbed, with words at the top."""
        top = self.labels.ax.get_ylim()[1]
        words = []
        for (time, ends), group in groupby(faults, key=lambda row: (row.time, _ends_faults(row))):
            colour = GOOD if ends else FAULT
            self.labels.ax.axvline(time, color=colour, lw=1, ls=(0, (4, 3)), alpha=0.8, zorder=1)
            text = ", ".join(dict.fromkeys(row.text or row.name for row in group))
            point = self.labels.point(time, top)
            # The anchor of each spot is in its lane, since the dashed line already leads there.
            spots = [
                Spot((point[0], point[1] - LANE_POINTS * (lane + 0.55)), (shift, 0), align, cost)
                for lane in range(_LANES_MAX)
                for align, shift, cost in (("left", 3, 50 * lane), ("right", -3, 50 * lane + 25))
            ]
            texts = [literal.line(text, most) for most in (_WORDS_MAX, _KEY_MAX)]
            words.append(Words(texts, spots, {"color": colour, "fontsize": FONT + 0.5}))
        return words

    def blocks(self, blocks: Sequence[Row], disputed: set[int]) -> tuple[list[Words], list[Words]]:
        """Mark the blocks that nodes applied. Return the words for disputed slots, and the rest."""
        alarms = []
        told = set()
        for row in blocks:
            if row.slot in disputed and (row.slot, row.commands) not in told:
                told.add((row.slot, row.commands))
                alarms.append(self._alarm(row))
        heights = []
        for node in self.lines:
            for group in self._together([row for row in blocks if row.node == node]):
                point = self._point((group[0].time + group[-1].time) / 2, node)
                text = _ranges([row.slot for row in group])
                heights.append(Words([text], beside(point, above=True), {"color": INK}))
        for is_disputed, colour, size in ((False, INK, 6.5), (True, FAULT, 9)):
            chosen = [row for row in blocks if (row.slot in disputed) == is_disputed]
            self._mark([(row.time, row.node) for row in chosen], "s", colour, size)
        return alarms, heights

    def requests(self, requests: Iterable[Request]) -> list[Words]:
        """Mark where somebody asked a node for something, and where the answer came."""
        asked, answered = [], []
        places: dict[tuple[str, str], list[tuple[float, int]]] = {}
        for request in (each for each in requests if each.node in self.lines):
            node, start, end = request.node, request.start * 1000, request.end
            if self.first <= start <= self.last:
                key = literal.line(request.key.decode(errors="surrogateescape"), _KEY_MAX)
                places.setdefault(("v", GOOD), []).append((start, node))
                asked.append(self._note(start, node, f"{request.kind} {key}", GOOD, above=True))
            if end is not None and self.first <= end * 1000 <= self.last:
                colour = GOOD if request.outcome in ("ok", "not_found") else FAULT
                text = request.outcome.replace("_", " ")
                places.setdefault(("^", colour), []).append((end * 1000, node))
                answered.append(self._note(end * 1000, node, text, colour, above=True))
        for (marker, colour), marked in places.items():
            self._mark(marked, marker, colour, 9, lift=_REQUEST_LIFT_POINTS)
        return asked + answered

    def _point(self, time: float, node: int) -> tuple[float, float]:
        return self.labels.point(time, self.lines[node])

    def _mark(
        self,
        places: Sequence[tuple[float, int]],
        marker: str,
        colour: str,
        size: float,
        *,
        lift: float = 0.0,
    ) -> None:
        """Draw marks on the lines of the nodes, or `lift` points above them."""
        ax = self.labels.ax
        lifted = offset_copy(ax.transData, ax.figure.figure, y=lift, units="points")
        if lift:
            points = [self._point(*place) for place in places]
            self.labels.keep_free([(x, y + lift) for x, y in points], size / 2 - 1)
        ax.plot(
            [time for time, _ in places], [self.lines[node] for _, node in places], marker,
            color=colour, ms=size, mec="white", mew=0.6 if len(places) < _OUTLINED_MAX else 0,
            transform=lifted, zorder=6, clip_on=False, in_layout=False,
        )  # fmt: skip

    def _note(
        self, time: float, node: int, text: str, colour: str, *, above: bool = False
    ) -> Words:
        spots = beside(self._point(time, node), above=above)
        return Words([literal.line(text)], spots, {"color": colour, "fontweight": "bold"})

    def _alarm(self, block: Row) -> Words:
        head = f"chosen for slot {block.slot}:"
        commands = unescaped(block.commands)
        texts = [f"{head}\n{literal.line(commands, most)}" for most in (_COMMANDS_MAX, 20)]
        frame = {"boxstyle": "round,pad=0.15", "fc": "#FDECEF", "ec": FAULT, "lw": 0.8}
        style = {"color": FAULT, "fontweight": "bold", "fontsize": FONT + 1, "bbox": frame}
        return Words(texts, beside(self._point(block.time, block.node), above=True, lines=3), style)

    def _together(self, blocks: Sequence[Row]) -> list[list[Row]]:
        """Return the blocks of one node in groups that are too close for separate labels."""
        groups: list[list[Row]] = []
        left = previous = 0.0
        for row in blocks:
            x, _ = self._point(row.time, row.node)
            if not groups or x - previous > _TOGETHER_POINTS or x - left > 4 * _TOGETHER_POINTS:
                groups.append([])
                left = x
            groups[-1].append(row)
            previous = x
        return groups


def _ends_faults(row: Row) -> bool:
    return row.name in ("mend", "heal") or row.text.startswith("undo ")


def _ranges(heights: Sequence[int]) -> str:
    """Return heights as a text such as "4, 5" or "2–9, 12"."""
    parts = []
    for _, pairs in groupby(enumerate(heights), key=lambda pair: pair[1] - pair[0]):
        run = [height for _, height in pairs]
        parts += [f"{run[0]}–{run[-1]}"] if len(run) > 2 else list(map(str, run))
    return ", ".join(parts)
