"""Places the words of a diagram so that none covers another.

Each label offers some spots, and some texts from long to short. It gets the longest text that fits
a free spot. So the caller decides what matters by the order of its calls. All labels are level, and
all lengths are points from the lower left corner of the figure.

A reader must be able to tell which arrow a label belongs to. So the label either lies on its arrow
and touches no other, or it has a frame, and a line joins it to a dot that is on its arrow alone.
"""

from __future__ import annotations

import textwrap
from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
from matplotlib.text import Text

from paxledger.diagram.style import FONT
from paxledger.figures import literal

if TYPE_CHECKING:
    from matplotlib.artist import Artist
    from matplotlib.axes import Axes

Point = tuple[float, float]

_GAP = 1.5  # around each label
_FONT_SLACK = 1.03  # the width of a text differs a little between PNG, SVG and resolutions
_FAILURES_MAX = 300  # the number of labels without room after which the picture counts as full
_SAMPLE_STEP = 4.0  # between the points that stand for a line
_SAMPLES_MAX = 50_000
_LEADER_FROM = 16.0  # a label that is further from its mark gets a line to it
_DOT_ROOM = 3.5  # around a dot, in which no other arrow may be
_JOIN = 8.0  # between a dot and its label
_STYLE: dict[str, Any] = {"fontsize": FONT, "linespacing": 1.1, "ma": "center", **literal.LITERAL}


class Spot(NamedTuple):
    """A place for a label: an offset from a point, and which part of the label lies there."""

    point: Point
    offset: Point = (0.0, 0.0)
    align: str = "center"  # "left", "center" or "right"
    cost: float = 0.0  # of a spot that is less good; covering 4 points of a line costs 1
    is_at_tip: bool = False  # The point is the loose end of an arrow, which may have a cross.


class Labels:
    """The labels of one axes, whose size and limits must not change any more."""

    def __init__(self, ax: Axes) -> None:
        self.ax = ax
        self.left_out = 0
        self._scale = 72 / ax.figure.dpi
        self._frame = self._extents(ax)
        self._taken = np.empty((0, 4))  # left, bottom, right and top of each box
        self._lines = np.empty((0, 2))  # points on the arrows, which labels cover only if needed
        self._owners = np.empty(0, dtype=int)  # the number of the arrow of each of these points
        self._knows_all_lines = False

    def point(self, x: float, y: float) -> Point:
        """Return where a time and a node are."""
        left, bottom = self.ax.transData.transform((x, y)) * self._scale
        return float(left), float(bottom)

    def data(self, point: Point) -> Point:
        """Return the time and the node of a point."""
        x, y = self.ax.transData.inverted().transform(np.array(point) / self._scale)
        return float(x), float(y)

    def keep_free(self, points: Sequence[Point], radius: float) -> None:
        """Keep all labels away from marks."""
        middles = np.array(points).reshape(-1, 2)
        self._taken = np.vstack([self._taken, np.hstack([middles - radius, middles + radius])])

    def keep_line_free(self, line: int) -> None:
        """Keep all labels off the line of a node, with its marks."""
        _, y = self.point(self.ax.get_xlim()[0], line)
        self._taken = np.vstack([self._taken, [self._frame[0], y - 5, self._frame[2], y + 5]])

    def keep_free_of(self, text: Text) -> None:
        """Keep all labels away from a text that is already drawn."""
        self._taken = np.vstack([self._taken, self._extents(text)])

    def avoid(self, lines: Iterable[tuple[Point, Point]]) -> None:
        """Prefer spots that these arrows do not cross. They are numbered from 0."""
        samples, count = [], 0
        for start, end in lines:
            steps = int(min(np.hypot(*np.subtract(end, start)), 2000) / _SAMPLE_STEP) + 2
            if (count := count + steps) > _SAMPLES_MAX:
                break
            samples.append(np.linspace(start, end, steps))
        self._knows_all_lines = count <= _SAMPLES_MAX
        if samples:
            self._lines = np.vstack(samples)
            self._owners = np.repeat(range(len(samples)), [len(each) for each in samples])

    def place(self, texts: Sequence[str], spots: Sequence[Spot], **style: Any) -> None:
        """Write the first of the texts that has room, or count the label in `left_out`.

        The texts must have passed `literal.line`.
        """
        style = {**_STYLE, **style}
        if found := self._find(texts, spots, style, None):
            text, spot, box = found
            self._write(text, spot, box, style)
            if abs(spot.offset[1]) - (box[3] - box[1]) / 2 + _GAP > _LEADER_FROM:
                end = (spot.point[0], spot.point[1] + spot.offset[1])
                self._join(spot.point, end, color=style["color"], lw=0.5, zorder=4)

    def place_at_arrows(
        self, texts: Sequence[str], spots: Sequence[Spot], arrows: Collection[int], colour: str
    ) -> None:
        """Write a label as `place` does, so that it clearly belongs to the arrows of these numbers.

        The point of each spot must be on one of these arrows.
        """
        style = {**_STYLE, "color": colour}
        others = self._lines[~np.isin(self._owners, list(arrows))]
        if not (found := self._find(texts, spots, style, others)):
            return
        text, spot, box = found
        if any(spot.offset):
            frame = {"boxstyle": "round,pad=0.12", "fc": "white", "ec": colour, "lw": 0.5}
            style["bbox"] = {**frame, "alpha": 0.92}
            x, y = np.clip(spot.point, box[:2] + 2 * _GAP, box[2:] - 2 * _GAP)
            dot = {"marker": "o", "markevery": [0], "ms": 0 if spot.is_at_tip else 3.5}
            self._join(spot.point, (x, y), color=colour, lw=0.9, zorder=6.5, **dot)
            ends = np.array([spot.point, (x, y)])
            self._taken = np.vstack([self._taken, [*(ends.min(0) - 2), *(ends.max(0) + 2)]])
        self._write(text, spot, box, style)

    def _find(
        self,
        texts: Sequence[str],
        spots: Sequence[Spot],
        style: dict[str, Any],
        others: np.ndarray | None,
    ) -> tuple[str, Spot, np.ndarray] | None:
        """Return the first text that has room, with its best spot and its box.

        `others` has the points of the arrows to which the label must not seem to belong.
        """
        for text in texts if self.left_out < _FAILURES_MAX else ():
            width, height = self._size(text, style)
            free = [
                (spot, box)
                for spot in spots
                if self._is_free(box := _box(spot, width, height))
                if others is None or self._is_clear(spot, box, others)
            ]
            if free:
                spot, box = min(free, key=lambda each: each[0].cost + _inside(self._lines, each[1]))
                return text, spot, box
        self.left_out += 1
        return None

    def _is_clear(self, spot: Spot, box: np.ndarray, others: np.ndarray) -> bool:
        if not any(spot.offset):
            return self._knows_all_lines and not _inside(others, box)
        if spot.is_at_tip:
            return True
        dot = np.array([*np.subtract(spot.point, _DOT_ROOM), *np.add(spot.point, _DOT_ROOM)])
        return self._is_free(dot) and not _inside(others, dot)

    def _size(self, text: str, style: dict[str, Any]) -> Point:
        probe = Text(0, 0, text, figure=self.ax.figure, **style)
        left, bottom, right, top = self._extents(probe) * _FONT_SLACK
        return right - left, top - bottom

    def _extents(self, artist: Artist) -> np.ndarray:
        return np.array(artist.get_window_extent().extents) * self._scale

    def _is_free(self, box: np.ndarray) -> bool:
        if (box[:2] < self._frame[:2]).any() or (box[2:] > self._frame[2:]).any():
            return False
        apart = (self._taken[:, :2] >= box[2:]) | (self._taken[:, 2:] <= box[:2])
        return bool(apart.any(axis=1).all())

    def _write(self, text: str, spot: Spot, box: np.ndarray, style: dict[str, Any]) -> None:
        self._taken = np.vstack([self._taken, box])
        paper = {"boxstyle": "round,pad=0.12", "fc": "white", "ec": "none", "alpha": 0.92}
        anchor = self.data(spot.point)
        self.ax.annotate(
            text, anchor, xytext=spot.offset, textcoords="offset points", ha=spot.align,
            va="center", annotation_clip=False, in_layout=False, zorder=7,
            **{"bbox": paper, **style},
        )  # fmt: skip

    def _join(self, start: Point, end: Point, **style: Any) -> None:
        self.ax.plot(*zip(self.data(start), self.data(end), strict=True), **style)


def _inside(points: np.ndarray, box: np.ndarray) -> int:
    """Return how many of the points are in the box."""
    x, y = points.T
    return int(np.count_nonzero((x > box[0]) & (x < box[2]) & (y > box[1]) & (y < box[3])))


def _box(spot: Spot, width: float, height: float) -> np.ndarray:
    x, y = np.add(spot.point, spot.offset)
    left = x - width * {"left": 0.0, "center": 0.5, "right": 1.0}[spot.align]
    return np.array(
        [left - _GAP, y - height / 2 - _GAP, left + width + _GAP, y + height / 2 + _GAP]
    )


def two_lines(text: str, length: int) -> list[str]:
    """Return a text of a user as one or two lines that can be drawn, and cut the rest."""
    text = literal.line(text, 3 * length)
    first, *_ = textwrap.wrap(text, length, drop_whitespace=False) or [""]
    rest = text[len(first) :].lstrip()
    return [first.rstrip(), literal.line(rest, length)] if rest else [first]


def beside(point: Point, *, above: bool, lines: int = 1) -> list[Spot]:
    """Return the spots around a mark on the line of a node, for a label of `lines` lines."""
    nearest = 7.5 + 0.62 * FONT * lines
    spots = []
    for side, side_cost in ((above, 0), (not above, 14)):
        for level in range(7):
            lift = (nearest + 6.5 * level) * (1 if side else -1)
            for align, shift, cost in (("center", 0, 0), ("left", 2, 1), ("right", -2, 6)):
                spots.append(Spot(point, (shift, lift), align, side_cost + 4 * level + cost))
    return spots


def along(start: Point, end: Point) -> list[Spot]:
    """Return the spots on an arrow, and beside it."""
    spots = []
    for share in np.linspace(0.1, 0.9, 17):
        x, y = np.add(start, share * np.subtract(end, start))
        for align, shift, cost in (("center", 0, 0), ("left", _JOIN, 25), ("right", -_JOIN, 25)):
            spots.append(Spot((x, y), (shift, 0), align, cost + 12 * abs(share - 0.5)))
    return spots
