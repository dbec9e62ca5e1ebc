"""What a simulation records, and the tables that a result makes of it."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain, compress
from typing import Any, NamedTuple

from paxledger import _core
from paxledger.cluster.faults import LinkEffect
from paxledger.lab.schedule import FAULTS


class Event(NamedTuple):
    """Something that happened in a world.

    Attributes:
        time: Simulated seconds.
        event: "message" (sent), "arrived", "dropped" (on its way), "lost" (never sent: a cut link),
            "log", "durable", "block", "reply", "role", "notice" or "fault".
        node: Where.
        peer: The other node of a message.
        id: Of the message, the log write or the request.
        name: Of the message, the role or the fault; for "log" it is "promise" or "accept".
        ballot: As epoch.round.node.
        slot: The slot; for a block its height.
        text: A description.
        commands: What a message, a record of the log or a block carries, such as
            "put alice 555-0100". Long lists, keys and values are cut.
        reported: The slot, the ballot and the commands of each value that a Promise reports.
    """

    time: float
    event: str
    node: int
    peer: int
    id: int
    name: str
    ballot: str
    slot: int
    text: str
    commands: str = ""
    reported: tuple[tuple[int, str, str], ...] = ()


class Request:
    """A request that was sent with `World.put`, `World.get` or `World.delete`.

    Attributes:
        node: The node that received it.
        kind: "put", "get", "get_local" or "delete".
        key: The key.

    Example:
        >>> request = world.get(2, "nobody")
        >>> request.outcome
        'unfinished'
        >>> world.run(0.1)
        >>> request.outcome, request.value, 0 < request.latency < 0.1
        ('not_found', None, True)
    """

    def __init__(
        self, simulation: _core.Simulation, node: int, kind: str, key: bytes, place: int
    ) -> None:
        self.node = node
        self.kind = kind
        self.key = key
        self._simulation = simulation
        self._place = place
        self._start = simulation.now()
        self._is_sent = True  # False once its world has gone back to a time before it

    def _answer(self) -> tuple[float | None, str, bytes | None]:
        """Return the time, the code and the value of the answer."""
        if not self._is_sent:
            return None, "unfinished", None
        _, end, code, value, *_ = self._simulation.outcome_of(self._place)
        return end, code, value

    @property
    def start(self) -> float:
        """When it was sent, in simulated seconds."""
        return self._start

    @property
    def end(self) -> float | None:
        """When it was answered; None before."""
        return self._answer()[0]

    @property
    def latency(self) -> float | None:
        """The simulated seconds until the answer; None before."""
        return None if self.end is None else self.end - self.start

    @property
    def outcome(self) -> str:
        """ "ok", "not_found", the code of an error, or "unfinished"."""
        return self._answer()[1]

    @property
    def value(self) -> bytes | None:
        """The value that a get returned."""
        return self._answer()[2]

    def __repr__(self) -> str:
        return (
            f"<paxledger.sim.Request: {self.kind} {self.key!r} at node {self.node}: {self.outcome}>"
        )


_KINDS = {"get_local": "get", "get_ledger": "get"}
WRITES = ("put", "delete", "compare_and_put")
# Kinds of faults (cpp/sim/faults/fault.hpp) that take a node down, now or with its next write.
DOWN = ("crash", "kill", "lose_disk", "damage")
_FAILING = ("fail_sync", "fail_write")
# The table of faults leaves these out: they end other faults, or nothing ends them.
_UNLISTED = (
    "mend",
    "start",
    "resume",
    "heal",
    "flip_bit",
    "rot",
    "clock_jump",
    "clock_rate",
    "reset",
)

RawFault = tuple[float, str, str]


def operations_of(columns: Mapping[str, Sequence[Any]], now: float) -> dict[str, list[Any]]:
    """Return the table of operations; requests without an answer end now."""
    outcomes = []
    for kind, outcome in zip(columns["kind"], columns["outcome"], strict=True):
        if outcome in ("not_found", "compare_failed"):
            outcome = "ok"  # an answer, too
        elif outcome in ("timeout", "unfinished"):
            outcome = "unknown" if kind in WRITES else "timeout"
        outcomes.append(outcome)
    return {
        "start": list(columns["start"]),
        "end": [now if end is None else end for end in columns["end"]],
        "kind": [_KINDS.get(kind, kind) for kind in columns["kind"]],
        "key": list(columns["key"]),
        "outcome": outcomes,
        "workload": [f"client {client}" for client in columns["client"]],
        "node": list(columns["node"]),
    }


def without_young(
    columns: Mapping[str, Sequence[Any]], plan: Mapping[str, Any], now: float
) -> dict[str, list[Any]]:
    """Leave out the requests that are under way, and younger than the timeout of the clients."""
    sites = plan["network"].get("sites", ())
    round_trip_us = max((each for site in sites for each in site["round_trips_us"]), default=0)
    oldest = now - plan["work"]["timeout_ms_max"] / 1e3 - 4 * round_trip_us / 1e6
    kept = [
        code != "unfinished" or start <= oldest
        for code, start in zip(columns["outcome"], columns["start"], strict=True)
    ]
    return {name: list(compress(cells, kept)) for name, cells in columns.items()}


def sessions_blocked(
    plan: Mapping[str, Any], faults: Sequence[RawFault], starts: Iterable[float], duration: float
) -> dict[str, list[float]]:
    """Return the metadata for the time in which a fault kept all writers from opening a session.

    It is empty if the first of the requests, which began at `starts`, came about as soon as without
    a fault: after the first election, and a client's time to think.
    """
    work = plan["work"]
    if not (faults and work["clients"] and work["operations"] and work["reads_percent"] < 100):
        return {}
    begin, end = faults[0][0], min(duration, min(starts, default=duration))
    usual = (plan["timing"]["election_timeout_us"] + work["think_us_max"]) / 1e6
    return {"sessions_blocked": [begin, end]} if end > max(begin, usual) else {}


def heights_of(columns: Mapping[str, Sequence[Any]]) -> dict[str, list[Any]]:
    """Return the table of heights; paused and stopped nodes do not answer."""
    silent = [state != "running" for state in columns["state"]]

    def column(name: str, default: Any) -> list[Any]:
        return [default if off else value for off, value in zip(silent, columns[name], strict=True)]

    return {
        "time": list(columns["time"]),
        "node": list(columns["node"]),
        "height": column("height", None),
        "role": column("role", "unreachable"),
        "leader": column("leader", 0),
        "ballot": column("ballot", ""),
    }


def leaderships_of(
    turns: Iterable[tuple[float, int, str, str]], faults: Iterable[RawFault], end: float
) -> list[dict[str, Any]]:
    """Return who led from when to when: until another role, or until the node stopped."""
    changes: list[tuple[float, int, int, str, str]] = [
        (time, order, node, role, ballot) for order, (time, node, role, ballot) in enumerate(turns)
    ]
    for time, text, _ in faults:
        fault = json.loads(text)
        if fault["kind"] in DOWN:
            changes.append((time, 1 << 60, fault["node"], "down", ""))
    open_spans: dict[int, dict[str, Any]] = {}
    spans: list[dict[str, Any]] = []
    for time, _, node, role, ballot in sorted(changes):
        span = open_spans.pop(node, None)
        if span is not None:
            span["end"] = time
        if role == "leader":
            span = {"start": time, "end": end, "node": node, "ballot": ballot}
            open_spans[node] = span
            spans.append(span)
    return spans


def faults_of(raw: Sequence[RawFault]) -> list[dict[str, Any]]:
    """Return the table of faults, including random ones."""
    parsed = [(time, json.loads(text), words) for time, text, words in raw]
    rows: list[dict[str, Any]] = []
    for place, (time, fault, words) in enumerate(parsed):
        kind, (label, _, _) = fault["kind"], fault.get("label", "").partition(" ")
        if kind in _UNLISTED or _is_nothing(fault) or label == "undo":
            continue
        nodes = {fault["node"]} if "node" in fault else set(chain(*fault["links"]))
        if (
            kind == "disturb"
            and label
            and rows
            and (rows[-1]["start"], rows[-1]["text"]) == (time, words)
        ):
            # A fault such as `drop all 10%` reaches the simulator link by link.
            nodes.update(map(int, rows.pop()["nodes"].split()))
        rows.append(
            {
                "start": time,
                "end": _cleared(time, fault, parsed[place + 1 :]),
                "kind": label if label in (*FAULTS, "wrong_mtu") else kind,
                "nodes": " ".join(map(str, sorted(nodes))),
                "text": _text_of(kind, words),
            }
        )
    return rows


def _text_of(kind: str, words: str) -> str:
    """Return the simulator's words for a fault as those of a schedule."""
    text = words.replace(" node ", " ")
    return text.replace(kind, "wipe", 1) if kind == "lose_disk" else text


def _cleared(
    time: float, fault: Mapping[str, Any], later: Sequence[tuple[float, dict[str, Any], str]]
) -> float | None:
    """Return when a fault was undone; None if it was not."""
    if fault["kind"] == "lead":
        return time  # The duration of `lead` is only how long the operator would wait.
    if fault.get("duration_us"):
        return float(time + fault["duration_us"] / 1e6)
    kind, node = fault["kind"], fault.get("node")
    links = {tuple(link) for link in fault.get("links", ())}
    for at, other, _ in later:
        if other["kind"] == "heal":
            return at
        if kind in (*_FAILING, *DOWN) and other["kind"] == "start" and other["node"] == node:
            return at
        if kind == "pause" and other["kind"] == "resume" and other["node"] == node:
            return at
        ends = {"cut": "mend", "disturb": "disturb"}.get(kind)
        if ends == other["kind"] and not _overlaps(fault, other):
            named = {tuple(link) for link in other.get("links", ())}
            links = links - named if named else set()
            if not links:
                return at
    return None


def _overlaps(fault: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    """Whether a later disturbance only adds another fault to the same link, or takes one away."""
    if other["kind"] != "disturb" or _is_nothing(other) or "label" not in fault:
        return False
    return other.get("label") not in (None, f"undo {fault['label']}")


def disturbance_of(effect: LinkEffect) -> dict[str, int]:
    """Return the fields of a fault of the kind "disturb"."""
    drop_large_permille = round(effect.drop_large * 1000)
    return {
        "drop_permille": round(effect.drop * 1000),
        "drop_large_permille": drop_large_permille,
        "above_bytes": effect.above_bytes if drop_large_permille else 0,
        "duplicate_permille": round(effect.duplicate * 1000),
        "reorder_permille": round(effect.reorder * 1000),
        "delay_us": round(effect.delay_ms * 1000),
        "jitter_us": round(effect.jitter_ms * 1000),
    }


def _is_nothing(fault: Mapping[str, Any]) -> bool:
    """Whether a disturbance only ends an earlier one."""
    members = (*disturbance_of(LinkEffect()), "bytes_per_second")
    return fault["kind"] == "disturb" and not any(map(fault.get, members))
