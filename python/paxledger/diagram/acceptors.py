"""The table below a diagram: what each acceptor holds for each slot."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from matplotlib.patches import Rectangle
from matplotlib.text import Text

from paxledger.diagram.labels import two_lines
from paxledger.diagram.rows import Row, unescaped
from paxledger.diagram.story import DOWN
from paxledger.diagram.style import FAULT, FONT, INK, MUTED
from paxledger.figures import literal

if TYPE_CHECKING:
    from matplotlib.axes import Axes

ROW_INCHES = 0.5
HEAD_ROWS = 1.0  # the height of the caption and the heads, in rows
_SLOT_POINTS = 125  # the least width of a column
_SLOT_POINTS_MAX = 230
_PROMISED_POINTS = 60
_PADDING_POINTS = 5


class Held(NamedTuple):
    """The value of a slot. The ballot is empty if the node only fetched the block."""

    ballot: str
    commands: str
    is_applied: bool = False


@dataclass
class Acceptor:
    """What a node has on its disk, as far as the events tell."""

    promised: str = ""
    slots: dict[int, Held] = field(default_factory=dict)
    writing: list[Row] = field(default_factory=list)  # records that are not durable yet

    def follow(self, row: Row) -> None:
        """Apply an event of this node."""
        if row.event == "log":
            self.writing.append(row)
        elif row.event == "durable":
            for record in (each for each in self.writing if each.id <= row.id):
                self._store(record.ballot, record.slot, record.commands)
            self.writing = [each for each in self.writing if each.id > row.id]
        elif row.event == "message" and row.name == "Promise":
            # A promise also reports values that were accepted before the trace began.
            for slot, ballot, commands in row.reported:
                self._store(ballot, slot, commands)
            self._store(row.ballot, 0, "")
        elif row.event == "block":
            held = self.slots.get(row.slot)
            ballot = held.ballot if held and held.commands == row.commands else ""
            self.slots[row.slot] = Held(ballot, row.commands, is_applied=True)
        elif row.event == "fault" and row.name in DOWN:
            self.writing = []
            if row.name == "lose_disk":
                self.promised, self.slots = "", {}

    def _store(self, ballot: str, slot: int, commands: str) -> None:
        self.promised = max(self.promised, ballot, key=_order_of)
        held = self.slots.get(slot)
        if slot and not (held and held.is_applied):
            self.slots[slot] = Held(ballot, commands)
        elif held and held.commands == commands:  # applied before its record was durable
            self.slots[slot] = held._replace(ballot=ballot)


def _order_of(ballot: str) -> list[int]:
    return [int(part) for part in ballot.split(".") if part.isdecimal()]


def acceptors_of(rows: Iterable[Row], nodes: Iterable[int]) -> dict[int, Acceptor]:
    """Return the state of each node after these events."""
    acceptors = {node: Acceptor() for node in nodes}
    for row in rows:
        if row.node in acceptors:
            acceptors[row.node].follow(row)
    return acceptors


def draw_table(ax: Axes, acceptors: dict[int, Acceptor], disputed: set[int]) -> None:
    """Draw a row for each node, and a column for each of the newest slots."""
    width = ax.get_window_extent().width * 72 / ax.figure.dpi
    ax.set(xlim=(0, width), ylim=(len(acceptors), -HEAD_ROWS))  # x is in points
    known = sorted({slot for each in acceptors.values() for slot in each.slots})
    room = max(1, int((width - _PROMISED_POINTS) // _SLOT_POINTS))
    slots = sorted(sorted(known, key=lambda slot: slot in disputed)[-room:])
    column = min((width - _PROMISED_POINTS) / max(len(slots), 1), _SLOT_POINTS_MAX)

    caption = "What each acceptor holds at the end"
    if len(slots) < len(known):
        caption += f" ({len(slots)} of {len(known)} slots)"
    _write(ax, 0, -0.75, [caption], width, color=INK, fontweight="bold")
    _write(ax, 0, -0.22, ["promised"], _PROMISED_POINTS, color=MUTED)
    for line, acceptor in enumerate(acceptors.values()):
        _write(ax, 0, line + 0.5, [acceptor.promised], _PROMISED_POINTS, color=INK)
    for place, slot in enumerate(slots):
        left = _PROMISED_POINTS + place * column
        head = f"slot {slot}: two values!" if slot in disputed else f"slot {slot}"
        _write(ax, left, -0.22, [head], column, color=FAULT if slot in disputed else MUTED)
        for line, acceptor in enumerate(acceptors.values()):
            _draw_cell(ax, left, line, column, acceptor.slots.get(slot), slot in disputed)


def _draw_cell(
    ax: Axes, left: float, line: int, width: float, held: Held | None, is_disputed: bool
) -> None:
    is_applied = held is not None and held.is_applied
    paper = "white" if not is_applied else "#FDECEF" if is_disputed else "#ECEFF1"
    ax.add_artist(Rectangle((left, line), width, 1, fc=paper, ec="#C8CCD0", lw=0.6, clip_on=False))
    if held is None:
        return
    lines = two_lines(unescaped(held.commands), max(1, int(width / (0.62 * FONT))))
    ink = FAULT if is_disputed and is_applied else INK
    _write(ax, left, line + 0.36, lines, width, color=ink)
    states = [f"accepted in {held.ballot}"] if held.ballot else []
    states += ["applied"] if is_applied else []
    _write(ax, left, line + 0.83, [", ".join(states)], width, color=MUTED, fontsize=FONT - 1.5)


def _write(
    ax: Axes, left: float, y: float, lines: Sequence[str], width: float, **style: object
) -> None:
    """Write lines into a cell, and cut those that are wider than it."""
    style = {"fontsize": FONT, "linespacing": 1.0, **style, **literal.LITERAL}

    def fitted(line: str) -> str:
        line = literal.line(line, 200)
        while len(line) > 1:
            probe = Text(0, 0, line, figure=ax.figure, **style)  # type: ignore[arg-type]
            if probe.get_window_extent().width * 72 / ax.figure.dpi < width - 2 * _PADDING_POINTS:
                break
            line = f"{line[:-2]}…"
        return line

    if text := "\n".join(map(fitted, lines)):
        ax.text(left + _PADDING_POINTS, y, text, va="center", in_layout=False, **style)  # type: ignore[arg-type]
