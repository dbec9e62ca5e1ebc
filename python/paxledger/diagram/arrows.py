"""Draws the messages of a diagram, and writes on them what they carry."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from matplotlib.collections import LineCollection
from matplotlib.patches import FancyArrowPatch

from paxledger.diagram.labels import Labels, Point, Spot, along, two_lines
from paxledger.diagram.rows import Row, unescaped
from paxledger.diagram.story import Message
from paxledger.diagram.style import COLOURS, INK, QUIET
from paxledger.figures import literal

_HEADS_MAX = 1500  # More arrows are drawn as plain lines, which is much faster.
_LABELS_MAX = 150  # More labels would hide the arrows, and could not be matched to them.
_COMMANDS_MAX = 26  # characters in a line
_REPORTED_MAX = 3
_STUB_POINTS = 34.0  # the length of a message of which only one end is known
_STUB_LEAN = 0.3
_DROPPED_AT = 0.86  # how far a message gets that is dropped, of its whole way


class Arrow(NamedTuple):
    """A message, and the points between which it is drawn."""

    message: Message
    start: Point
    end: Point

    @property
    def colour(self) -> str:
        """The colour of its kind."""
        return COLOURS.get(self.message.event.name, INK)

    @property
    def is_whole(self) -> bool:
        """Whether both of its ends are known."""
        return len(self.message.times) == 2


def arrow_of(message: Message, labels: Labels, lines: dict[int, int]) -> Arrow:
    """Return the arrow of a message. `lines` has the position of each node on the y axis."""
    start = np.array(labels.point(message.times[0], lines[message.sender]))
    end = np.array(labels.point(message.times[-1], lines[message.receiver]))
    # Stubs for a far node are steeper and longer, so that those of one broadcast fan out.
    distance = max(abs(lines[message.receiver] - lines[message.sender]), 1)
    stub = _STUB_POINTS * np.array(
        [_STUB_LEAN * 2 / (1 + distance**2), np.sign(end[1] - start[1]) * (0.7 + 0.1 * distance)]
    )
    if message.sent is None:
        start = end - stub
    elif message.arrived is None:
        end = start + stub
    elif message.lost:
        end = start + _DROPPED_AT * (end - start)
    return Arrow(message, (start[0], start[1]), (end[0], end[1]))


def draw_arrows(arrows: Sequence[Arrow], labels: Labels) -> None:
    """Draw the arrows. A lost one ends in a cross, and one with an unknown end is dotted."""
    ax = labels.ax
    ends = [(labels.data(arrow.start), labels.data(arrow.end)) for arrow in arrows]
    if len(arrows) > _HEADS_MAX:
        colours = [arrow.colour for arrow in arrows]
        ax.add_collection(LineCollection(ends, colors=colours, lw=0.4, zorder=3), autolim=False)
        return
    crosses = []
    for arrow, (start, end) in zip(arrows, ends, strict=True):
        is_quiet, is_lost = arrow.message.event.name == QUIET, arrow.message.lost
        patch = FancyArrowPatch(
            start, end, arrowstyle="-" if is_lost else "-|>,head_length=4.5,head_width=1.7",
            color=arrow.colour, lw=0.7 if is_quiet else 1.2, alpha=0.6 if is_quiet else 0.95,
            ls="-" if arrow.is_whole or is_lost else ":", shrinkA=0, shrinkB=0,
            zorder=2.5 if is_quiet else 3, in_layout=False,
        )  # fmt: skip
        ax.add_artist(patch)
        if is_lost:
            ax.plot(*end, "x", color=arrow.colour, ms=4 if is_quiet else 6, mew=1.6, zorder=4)
            crosses.append(arrow.end)
    labels.keep_free(crosses, 2.5)
    labels.avoid((arrow.start, arrow.end) for arrow in arrows)


def label_arrows(arrows: Sequence[Arrow], labels: Labels) -> None:
    """Label the arrows, first those that carry values.

    Messages that say the same, such as those of a broadcast, share one label.
    """
    groups = _groups(arrows)
    if len(groups) > _LABELS_MAX:
        labels.left_out += len(groups)
        return
    numbers = {id(arrow): number for number, arrow in enumerate(arrows)}
    for group in sorted(groups, key=lambda group: not _values(group[0].message.event)):
        spots = [spot for arrow in group for spot in _spots(arrow)]
        own = [numbers[id(arrow)] for arrow in group]
        labels.place_at_arrows(_texts(group[0].message.event), spots, own, group[0].colour)


def _groups(arrows: Sequence[Arrow]) -> list[list[Arrow]]:
    """Return the arrows that leave one node for different others, and say the same."""
    groups: list[list[Arrow]] = []
    latest: dict[tuple[object, ...], list[Arrow]] = {}
    for arrow in arrows:
        message, event = arrow.message, arrow.message.event
        if event.name == QUIET:
            continue
        key = (message.sender, event.name, event.ballot, event.slot, event.commands)
        group = latest.get(key, [])
        if not group or any(each.message.receiver == message.receiver for each in group):
            group = latest[key] = []
            groups.append(group)
        group.append(arrow)
    return groups


def _spots(arrow: Arrow) -> list[Spot]:
    if arrow.is_whole:
        # A message that arrives is the better place for the label of a broadcast.
        extra = 20 if arrow.message.lost else 0
        return [spot._replace(cost=spot.cost + extra) for spot in along(arrow.start, arrow.end)]
    tip, root = (arrow.start, arrow.end) if arrow.message.sent is None else (arrow.end, arrow.start)
    away = float(np.sign(tip[1] - root[1]))
    return [
        Spot(tip, (shift, 7 * level * away), align, 40 + 3 * level + cost, is_at_tip=True)
        for level in range(7)
        for align, shift, cost in (("left", 8, 0), ("center", 0, 1), ("right", -10, 4))
        if level or shift
    ]


def _texts(event: Row) -> list[str]:
    """Return the labels of a message, from long to short."""
    name = literal.line(event.name, _COMMANDS_MAX)
    has_slot = event.slot and event.name not in ("Prepare", "Promise")  # Both cover many slots.
    parts = (event.name, event.ballot, f"[{event.slot}]" if has_slot else "")
    head = literal.line(" ".join(filter(None, parts)), 2 * _COMMANDS_MAX)
    if values := _values(event):
        return ["\n".join([head, *values]), "\n".join([name, *values]), "\n".join(values)]
    if event.name == "Promise":
        return [f"{head}\nreports nothing", head, name]
    return [head, "\n".join(head.split(" ", 1)), name]


def _values(event: Row) -> list[str]:
    """Return the lines for the commands that a message carries, or that a Promise reports."""
    if event.commands:
        return two_lines(unescaped(event.commands), _COMMANDS_MAX)
    if len(event.reported) == 1:
        slot, ballot, commands = event.reported[0]
        head = literal.line(f"reports [{slot}] of {ballot}:", _COMMANDS_MAX)
        return [head, *two_lines(unescaped(commands), _COMMANDS_MAX)]
    lines = [
        literal.line(f"[{slot}] {ballot}: ", _COMMANDS_MAX)
        + literal.line(unescaped(commands), _COMMANDS_MAX)
        for slot, ballot, commands in event.reported[-_REPORTED_MAX:]
    ]
    earlier = len(event.reported) - len(lines)
    return [f"… {earlier} more", *lines] if earlier else lines
