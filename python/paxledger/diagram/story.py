"""What the events tell: messages, the states of the nodes, and which values were chosen."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from paxledger.diagram.rows import Row, Transfer

# The names of faults after which a node is down, with the words for them.
DOWN = {
    "kill": "kill",
    "stop": "stop",
    "crash": "crash",
    "damage": "damage",
    "lose_disk": "wipe",
    "disk failed": "disk failed",
    "too old": "too old",
    "cannot start": "cannot start",
}


@dataclass
class Message:
    """A message. A time is None if the trace lacks it."""

    event: Row
    sender: int
    receiver: int
    sent: float | None
    arrived: float | None  # or was dropped
    lost: bool = False

    @property
    def times(self) -> list[float]:
        """The times that are known, in order."""
        return [time for time in (self.sent, self.arrived) if time is not None]


class Span(NamedTuple):
    """A time in which a node was "down", "paused" or "leading", or its trace had a "gap".

    "harmed" is the instant in which a node that was already down lost data.
    """

    state: str
    node: int
    begin: float
    end: float
    words: str


def messages_of(transfers: Iterable[Transfer]) -> list[Message]:
    """Return the messages in the order of their times."""
    messages = []
    for sent, ended in transfers:
        if sent is None:
            if ended is not None and ended.event == "arrived":
                messages.append(Message(ended, ended.peer, ended.node, None, ended.time))
        elif ended is None:
            lost = sent.event == "lost"
            messages.append(Message(sent, sent.node, sent.peer, sent.time, None, lost))
        else:
            lost, end = ended.event == "dropped", max(ended.time, sent.time)
            arrived = None if lost and end == sent.time else end
            messages.append(Message(sent, sent.node, sent.peer, sent.time, arrived, lost))
    return sorted(messages, key=lambda message: message.times[0])


def spans_of(rows: Iterable[Row]) -> list[Span]:
    """Return the spans of all nodes. Those that last have an infinite end."""
    spans: list[Span] = []
    lasting: dict[tuple[str, int], int] = {}  # the place in `spans`, by state and node
    last_seen: dict[int, float] = {}

    def begin(state: str, row: Row, words: str) -> None:
        if (state, row.node) not in lasting:
            lasting[state, row.node] = len(spans)
            spans.append(Span(state, row.node, row.time, math.inf, words))

    def end(state: str, node: int, time: float) -> None:
        if (place := lasting.pop((state, node), None)) is not None:
            spans[place] = spans[place]._replace(end=time)

    for row in rows:
        fault = row.name if row.event == "fault" else ""
        if row.event == "role":
            end("leading", row.node, row.time)
            if row.name == "leader":
                begin("leading", row, f"leads {row.ballot}")
        elif row.event == "gap":
            since = last_seen.get(row.node, row.time)
            spans.append(Span("gap", row.node, since, row.time, "not traced"))
        elif fault in ("lose_disk", "damage") and ("down", row.node) in lasting:
            spans.append(Span("harmed", row.node, row.time, row.time, DOWN[fault]))
        elif fault in DOWN:
            end("leading", row.node, row.time)
            end("paused", row.node, row.time)
            begin("down", row, DOWN[fault])
        elif fault == "start":
            end("down", row.node, row.time)
        elif fault == "pause":
            begin("paused", row, "paused")
        elif fault in ("resume", "heal"):
            for node in [row.node] if row.node else list(last_seen):
                end("paused", node, row.time)
        last_seen[row.node] = row.time
    return spans


def disputed_slots(rows: Iterable[Row]) -> set[int]:
    """Return the slots in which nodes applied different commands. Paxos allows none."""
    first: dict[int, str] = {}
    blocks = (row for row in rows if row.event == "block" and row.commands)
    return {row.slot for row in blocks if first.setdefault(row.slot, row.commands) != row.commands}
