"""Joins the events of several nodes into one trace, as the simulator records it.

A real message has no number of its own. Its sender and its receiver each report what it says, and
this module gives both rows one id. Only copies of a message look alike, such as a resend.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from paxledger.cluster.faults import Link

HALTS = ("kill", "stop", "pause")


class Row(NamedTuple):
    """The fields of `sim.Event`, which can only be imported with the extra `lab`."""

    time: float
    event: str
    node: int = 0
    peer: int = 0
    id: int = 0
    name: str = ""
    ballot: str = ""
    slot: int = 0
    text: str = ""
    commands: str = ""
    reported: tuple[tuple[int, str, str], ...] = ()


class Cut(NamedTuple):
    """A time in which a link let nothing through."""

    link: Link
    start: float
    end: float | None

    def covers(self, link: Link, time: float) -> bool:
        """Return whether it stops a message that is sent on a link at a time."""
        return link == self.link and self.start <= time and (self.end is None or time < self.end)


def joined(rows: Iterable[Row], cuts: Sequence[Cut]) -> list[Row]:
    """Return the rows in the order of their times, with ids of messages, and with their losses."""
    ordered = sorted(_with_first_roles(rows), key=lambda row: row.time)
    return list(_with_losses(_with_ids(_with_stops(ordered)), cuts))


def _with_first_roles(rows: Iterable[Row]) -> Iterator[Row]:
    """Move the role that a node reports in its first answer to the beginning of the trace."""
    seen: set[int] = set()
    for row in rows:
        yield row._replace(time=0.0) if row.event == "role" and row.node not in seen else row
        if row.event != "fault" or row.name == "start":
            seen.add(row.node)


def _with_stops(rows: Sequence[Row]) -> list[Row]:
    """Give each end of a process one row of the kind "fault".

    The cluster notes a kill before its signal, and the tracer notes when it last heard the node.
    The later of the two is closer to the end.
    """
    merged = dict(enumerate(rows))
    ended: dict[int, int] = {}  # For each node that is down, the place of that row.
    for place, row in enumerate(rows):
        if row.name == "start":
            ended.pop(row.node, None)
        elif row.name in ("kill", "stop", "unreachable"):
            earlier = merged.pop(ended[row.node]) if row.node in ended else None
            if row.name == "unreachable":
                stop = earlier or row._replace(event="fault", name="stop")
                merged[place] = stop._replace(time=row.time)
            ended[row.node] = place
    return list(merged.values())


def _with_ids(rows: list[Row]) -> list[Row]:
    """Number the messages from 1, and give each arrival the id of its message."""
    copies: dict[tuple[object, ...], tuple[list[int], list[int]]] = defaultdict(lambda: ([], []))
    ids: dict[int, int] = {}  # By the place of the row.
    for place, row in enumerate(rows):
        if row.event in ("message", "arrived"):
            arrived = row.event == "arrived"
            link = (row.peer, row.node) if arrived else (row.node, row.peer)
            copies[link, row.name, row.ballot, row.slot, row.id][arrived].append(place)
            if not arrived:
                ids[place] = len(ids) + 1
    for sends, arrivals in copies.values():
        for arrival, send in _pairs(sends, arrivals):
            ids[arrival] = len(ids) + 1 if send is None else ids[send]
    return [row._replace(id=ids[at]) if at in ids else row for at, row in enumerate(rows)]


def _pairs(sends: list[int], arrivals: list[int]) -> Iterator[tuple[int, int | None]]:
    """Pair each arrival with one of the equal messages, or with None. All are places of rows.

    From the last arrival backwards, each gets the latest message that was sent before it. That is
    right both if early copies were lost, and if all copies were delayed.
    """
    later: list[int] = []  # Messages without an arrival, the earliest last.
    waiting = list(sends)
    for arrival in reversed(arrivals):
        while waiting and waiting[-1] > arrival:
            later.append(waiting.pop())
        if waiting:
            yield arrival, waiting.pop()
        elif sends and sends[0] < arrival:
            yield arrival, sends[0]  # The network has duplicated it.
        else:
            yield arrival, later.pop() if later else None  # Two clocks may disagree.


def _with_losses(rows: Sequence[Row], cuts: Sequence[Cut]) -> Iterator[Row]:
    """Add a row "dropped" after each message without an arrival that is known to be lost.

    Either its receiver was down, or its link was cut, or a later message of its kind has arrived.
    """
    arrived = {row.id for row in rows if row.event == "arrived"}
    newest_arrived = {
        (row.node, row.peer, row.name): row.id
        for row in rows
        if row.event == "message" and row.id in arrived
    }
    incomplete = {row.node for row in rows if row.event in ("gap", "notice")}
    down: set[int] = set()
    for row in rows:
        yield row
        if row.name in ("kill", "stop"):
            down.add(row.node)
        elif row.event != "fault" or row.name == "start":
            down.discard(row.node)
        if row.event != "message" or row.id in arrived:
            continue
        link = (row.node, row.peer)
        is_passed = newest_arrived.get((*link, row.name), 0) > row.id and row.peer not in incomplete
        if is_passed or row.peer in down or any(cut.covers(link, row.time) for cut in cuts):
            text = f"node {row.node} → {row.peer}  {row.name} is lost"
            yield row._replace(event="dropped", text=text)
