"""Puts an old `Schedule` on the agenda of a `Player`, and records the old table of faults."""

from __future__ import annotations

import contextlib
import math
from collections.abc import Iterator
from functools import partial
from typing import Any

from paxledger.cluster.faults import Fault
from paxledger.compat.lab_schedule import Schedule, Step
from paxledger.lab.schedule import Player

_METHODS = {"fail_node": "kill", "fix_node": "start", "fail_link": "cut", "fix_link": "reconnect"}
_WORDS = {**_METHODS, "fix_node": "fix", "fix_link": "fix"}
_REQUESTS = ("put", "get", "delete")
# The nodes among which "random" and "follower" choose, if not the running ones.
_STATES = {
    "start": ("stopped",),
    "wipe": ("stopped",),
    "resume": ("paused",),
    "fix_node": ("stopped", "paused"),
}

Row = dict[str, Any]


class Script:
    """Performs steps when their player says that they are due.

    Attributes:
        rows: One for each action, also for failed ones and for the ends of faults.
    """

    def __init__(self, player: Player) -> None:
        self._player = player
        self._cluster = player._cluster
        self._broken: list[tuple[Row, Fault]] = []
        self.rows: list[Row] = []

    def add(self, schedule: Schedule, duration: float) -> None:
        """Plan all that is due before `duration`."""
        for time, step in schedule.planned(duration):
            self._player._at(time, partial(self._perform, time, step))

    def _perform(self, due: float, step: Step) -> None:
        place = len(self.rows)  # Other rows may follow while this step waits for a leader.
        with self._row(due, step.action, target=", ".join(map(_words, step.arguments))) as row:
            arguments = step.arguments if step.action == "call" else self._resolve(step)
            nodes = Step(0, "", arguments).nodes()
            row["nodes"] = _words(tuple(node for node in nodes if isinstance(node, int)))
            row["text"] = _text(step, arguments)
            fault = self._call(step, arguments)
        if row["error"]:
            return
        if step.action in _REQUESTS:
            del self.rows[place]
        elif isinstance(fault, Fault) and step.action != "call":
            row["breaks"] = True
            self._broken.append((row, fault))
            if step.lasting is not None:
                end = row["end"] + step.lasting
                self._player._at(end, partial(self._undo, end, row, fault), ends_fault=True)

    def _undo(self, due: float, broken: Row, fault: Fault) -> None:
        if fault.end is not None:
            return
        with self._row(due, "undo", nodes=broken["nodes"], text=f"undo {broken['text']}"):
            fault.undo()

    @contextlib.contextmanager
    def _row(self, due: float, action: str, **columns: str) -> Iterator[Row]:
        """Record an action. Its failure is noted, not raised."""
        now = self._player._now()
        times = {"planned": due, "start": now, "end": now, "cleared": math.nan}
        texts = {"action": action, "text": action, "target": "", "nodes": ""}
        row: Row = {**times, "breaks": False, **texts, **columns, "error": "interrupted"}
        self.rows.append(row)
        try:
            yield row
            row["error"] = ""
        except Exception as failure:
            row["error"] = f"{type(failure).__name__}: {failure}"
            self._player.failures.append(f"{row['text']} at {row['start']:.2f} s: {row['error']}")
        row["end"] = self._player._now()
        for broken, fault in self._broken:
            if fault.end is not None:
                broken["cleared"] = row["end"]
        self._broken = [each for each in self._broken if math.isnan(each[0]["cleared"])]

    def _call(self, step: Step, arguments: tuple[Any, ...]) -> object:
        if step.action == "call":
            if step.function is None:
                raise ValueError("the function of a loaded schedule is not known")
            return step.function(self._cluster)
        if step.action == "stop":  # `stop` returns no fault
            return self._cluster._halt("stop", *arguments)
        options = {name: value for name, value in step.options.items() if name != "rejoin"}
        return getattr(self._cluster, _METHODS.get(step.action, step.action))(*arguments, **options)

    def _resolve(self, step: Step) -> tuple[Any, ...]:
        """Replace roles by ids. No random choice takes a node that the step names otherwise."""
        named = set(step.nodes())
        states = _STATES.get(step.action, ("running",))
        needs_leader = "leader" in named or ("follower" in named and "running" in states)
        leader = self._player.wait_for_leader() if needs_leader else None
        if "leader" in named and leader in named:
            raise ValueError(f"the leader is node {leader}, which this action already uses")
        taken = {leader if node == "leader" else node for node in named}

        def find(node: Any) -> Any:
            if isinstance(node, tuple):
                return tuple(map(find, node))
            if node not in ("follower", "random"):
                return leader if node == "leader" else node
            left_out = taken | {leader} if node == "follower" else taken
            now = self._cluster._states()
            free = [id for id in self._cluster.ids if now[id] in states and id not in left_out]
            if not free:
                raise ValueError(f"no {' or '.join(states)} node is left for {node!r}")
            taken.add(chosen := self._player._random.choice(free))
            return chosen

        found = find(step.arguments)
        rest = tuple(node for node in self._cluster.ids if node not in taken)
        return tuple(rest if each == ("rest",) else each for each in found)


def _words(nodes: Any) -> str:
    return " ".join(map(str, nodes)) if isinstance(nodes, tuple) else str(nodes)


def _text(step: Step, arguments: tuple[Any, ...]) -> str:
    """Return the label of an action, such as "kill 3 (leader)" or "cut 1>2"."""
    options, one_way = step.options, step.options.get("one_way")
    both, one = (" | ", " > ") if step.action == "partition" else ("-", ">")
    words = [_WORDS.get(step.action, step.action)]
    words.append((one if one_way else both).join(map(_words, arguments)))
    if isinstance(one_way, str):
        words.append(one_way)
    if step.arguments in (("leader",), ("follower",)):
        words.append(f"({step.arguments[0]})")
    if "probability" in options:
        words.append(f"{options['probability']:.0%}")
    if "seconds" in options:
        words.append(f"{options['seconds'] * 1000:g} ms")
    return " ".join(words).strip()
