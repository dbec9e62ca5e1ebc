"""The events that a diagram draws, in one order of time."""

from __future__ import annotations

import re
from collections import defaultdict, deque
from collections.abc import Iterable
from typing import Any, NamedTuple


class Row(NamedTuple):
    """An event with the columns of `paxledger.sim.Event`, but with its time in milliseconds."""

    time: float
    event: str
    node: int
    peer: int = 0
    id: int = 0
    name: str = ""
    ballot: str = ""
    slot: int = 0
    text: str = ""
    commands: str = ""
    reported: tuple[tuple[int, str, str], ...] = ()


class Transfer(NamedTuple):
    """The rows of one message. A trace may lack either of them."""

    sent: Row | None  # "message" or "lost"
    ended: Row | None  # "arrived" or "dropped"


def rows_of(events: Any) -> list[Row]:
    """Return the rows of a data frame, or of any objects with its columns, sorted by time."""
    if hasattr(events, "itertuples"):
        events = events.itertuples()
    return sorted(map(_row_of, events), key=lambda row: row.time)


def _row_of(event: Any) -> Row:
    try:
        needed = (event.time * 1000, event.event, event.node)
    except AttributeError as error:
        raise ValueError(f"the events lack the column {error.name!r}") from None
    # An empty cell of a table that was read from a file is NaN.
    cells = ((getattr(event, name, empty), empty) for name, empty in Row._field_defaults.items())
    return Row._make([*needed, *(empty if cell != cell else cell for cell, empty in cells)])


def unescaped(commands: str) -> str:
    """Return commands with the letters that their escapes stand for, as a request shows its key."""
    escaped = commands.encode(errors="surrogateescape")
    raw = re.sub(rb"\\x([0-9a-f]{2})", lambda found: bytes([int(found[1], 16)]), escaped)
    return raw.decode(errors="surrogateescape")


def transfers_of(rows: Iterable[Row]) -> list[Transfer]:
    """Pair the sending of each message with its end, even if the clocks put the end first."""
    ends: dict[tuple[int, int, int], deque[Row]] = defaultdict(deque)
    sendings = []
    for row in rows:
        if row.event == "arrived":
            ends[row.peer, row.node, row.id].append(row)
        elif row.event == "dropped":
            ends[row.node, row.peer, row.id].append(row)
        elif row.event in ("message", "lost"):
            sendings.append(row)
    transfers = []
    for row in sendings:
        found = ends.get((row.node, row.peer, row.id)) if row.event == "message" else None
        transfers.append(Transfer(row, found.popleft() if found else None))
    return transfers + [Transfer(None, row) for found in ends.values() for row in found]


def clock_shifts(transfers: Iterable[Transfer]) -> dict[int, float]:
    """Return the least milliseconds to add to clocks so that no message arrives before it leaves.

    Nodes whose clocks need no shift are missing.
    """
    fastest: dict[tuple[int, int], float] = {}
    for sent, ended in transfers:
        if sent is not None and ended is not None and ended.event == "arrived":
            link, taken = (sent.node, sent.peer), ended.time - sent.time
            fastest[link] = min(taken, fastest.get(link, taken))
    shifts: dict[int, float] = {}
    # Each round carries a shift over one more link, as in the algorithm of Bellman and Ford.
    for _ in {node for link in fastest for node in link}:
        for (sender, receiver), taken in fastest.items():
            needed = shifts.get(sender, 0.0) - taken
            if needed > shifts.get(receiver, 0.0):
                shifts[receiver] = needed
    return shifts


def shifted(rows: Iterable[Row], shifts: dict[int, float]) -> list[Row]:
    """Return the rows with shifted clocks, sorted by time."""
    moved = (row._replace(time=row.time + shifts.get(row.node, 0.0)) for row in rows)
    return sorted(moved, key=lambda row: row.time)
