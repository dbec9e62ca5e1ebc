"""Keeps what Python knows of a `World` in step with a simulation that goes back in time.

C++ repeats the run with its recorded inputs (cpp/sim/run/timeline.hpp), and calls no Python code
for that. But a world also has `Fault` and `Request` objects, and a schedule. So before time passes,
`Past` notes which faults and requests exist, and restores the right note whenever C++ has repeated
an input. The schedule rests in the past, because its actions are among the recorded inputs. It is
wound back only when the user changes the past, which drops the rest of the record.
"""

from __future__ import annotations

import bisect
import heapq
import math
from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

from paxledger.cluster.faults import Fault, Link, LinkEffect
from paxledger.lab.schedule import Player, _Entry
from paxledger.sim.injector import Injected
from paxledger.sim.records import Request


class Position(NamedTuple):
    """Where a simulation is in its record. The times are simulated seconds."""

    now: float = 0.0
    end: float = 0.0
    is_in_past: bool = False
    inputs_done: int = 0
    inputs_repeated: int = 0
    restarts: int = 0


@dataclass
class _Planned:
    entry: _Entry
    added: float
    performed: float = math.inf


class RewindingPlayer(Player):
    """A player that remembers all entries of its agenda, so that it can perform them again."""

    def __init__(self, cluster: Any, random: Random, now: Callable[[], float]) -> None:
        super().__init__(cluster, random, now)
        self._planned: list[_Planned] = []

    def _at(self, time: float, perform: Callable[[], None], *, ends_fault: bool = False) -> None:
        def note_and_perform() -> None:
            planned.performed = self._now()
            perform()

        entry = _Entry(time, next(self._numbers), note_and_perform, ends_fault)
        planned = _Planned(entry, self._now())
        self._planned.append(planned)
        heapq.heappush(self._agenda, entry)

    def rewind(self, time: float) -> None:
        """Make the agenda what it was at a time."""
        self._planned = [each for each in self._planned if each.added <= time]
        self._first_done = {key: at for key, at in self._first_done.items() if at <= time}
        for each in self._planned:
            if each.performed > time:
                each.performed = math.inf
        self._agenda = sorted(each.entry for each in self._planned if each.performed == math.inf)


class _Note(NamedTuple):
    """The state of a world's Python side. Lists that only grow are given by their length."""

    faults: dict[Fault, dict[Link, LinkEffect]]  # those in effect, with their links
    injected: Injected
    requests: int
    actions: int
    failures: int


class Past:
    """The notes on one world."""

    def __init__(self) -> None:
        self._seen = Position()
        self._moments: list[tuple[float, int]] = [(-math.inf, 0)]  # time, and inputs done
        self._notes = [_Note({}, Injected(), 0, 0, 0)]
        # What a world has had at its latest time; its own lists are shorter in the past.
        self._requests: list[Request] = []
        self._fault_ends: dict[Fault, float] = {}
        self._ahead: set[Fault] = set()  # faults that begin later in the record, and never end

    def follow(self, world: Any) -> Position:
        """Catch up with the simulation. Call it before and after time moves."""
        with world._changing:
            seen, at = self._seen, Position(*world._simulation.position())
            self._seen = at
            has_restarted = at.restarts != seen.restarts
            if has_restarted:
                world._forget_run()
            if has_restarted or at.inputs_repeated != seen.inputs_repeated:
                self._restore(world, self._note_at(at))
            if not at.is_in_past:
                if has_restarted or seen.is_in_past:
                    self._drop_future(world, at)
                self._take_note(world, at)
            return at

    def is_ahead(self, fault: Fault) -> bool:
        """Return whether the rest of the record begins this fault, and leaves it in effect."""
        return fault in self._ahead

    def _note_at(self, at: Position) -> _Note:
        place = bisect.bisect_right(self._moments, (at.now, at.inputs_done))
        return self._notes[place - 1]

    def _take_note(self, world: Any, at: Position) -> None:
        note = _Note(
            faults={fault: dict(fault._links) for fault in world._faults},
            injected=world._injector.injected,
            requests=len(world.requests),
            actions=len(world._schedule),
            failures=len(world._player.failures),
        )
        if note != self._notes[-1]:
            self._moments.append((at.now, at.inputs_done))
            self._notes.append(note)
            self._requests += world.requests[len(self._requests) :]

    def _restore(self, world: Any, note: _Note) -> None:
        for fault in world._faults:
            if fault in note.faults:
                continue
            if fault in self._fault_ends:
                fault._note_end(self._fault_ends[fault])
            else:
                self._ahead.add(fault)
        self._ahead.difference_update(note.faults)
        for fault, links in note.faults.items():
            if fault.end is not None:
                self._fault_ends.setdefault(fault, fault.end)
            fault.end, fault._cluster, fault._links = None, world, dict(links)
        world._faults = list(note.faults)
        world._injector.injected = note.injected
        for request in world.requests[note.requests :]:
            request._is_sent = False
        del world.requests[note.requests :]
        for request in self._requests[len(world.requests) : note.requests]:
            request._is_sent = True
            world.requests.append(request)

    def _drop_future(self, world: Any, at: Position) -> None:
        place = bisect.bisect_right(self._moments, (at.now, at.inputs_done))
        del self._moments[place:], self._notes[place:]
        note = self._notes[-1]
        del self._requests[note.requests :]
        del world._schedule[note.actions :]
        del world._player.failures[note.failures :]
        world._player.rewind(at.now)
        self._fault_ends.clear()
        while self._ahead:
            self._ahead.pop()._note_end(at.now)
