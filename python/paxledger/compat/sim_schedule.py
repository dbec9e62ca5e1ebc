"""Worlds that play old schedules, and whose results have the old tables."""

# ruff: noqa: D102  (the methods are those of a world)

from __future__ import annotations

import json
import math
from collections.abc import Iterable
from functools import partialmethod
from typing import Any, cast

from paxledger.compat.lab_results import OldResult
from paxledger.compat.lab_schedule import Moment, Node, Schedule, Seconds, number
from paxledger.compat.lab_script import Script
from paxledger.compat.lab_summary import longest_between
from paxledger.compat.lab_tables import ACTIONS, ANSWERS
from paxledger.sim import records
from paxledger.sim.world import _TIME_MAX, World

_BREAKING = ("cut", "disturb", "pause", "slow_disk", "full_disk", *records._FAILING, *records.DOWN)


class OldWorld(World):
    """What a world becomes once an old name is used on it: its result has the old tables."""

    _script: Script
    _steps: Schedule
    _scheduled: set[int]  # the places in the simulation's faults that `_script` has rows for

    @staticmethod
    def of(world: World) -> OldWorld:
        if not isinstance(world, OldWorld):
            bases = (OldWorld, type(world))  # a program may have derived its own class
            world.__class__ = (
                OldWorld if type(world) is World else type(bases[1].__name__, bases, {})
            )
        if "_script" not in vars(world):
            vars(world).update(_script=Script(world._player), _steps=Schedule(), _scheduled=set())
        return cast(OldWorld, world)

    def _plan(self, schedule: Schedule, duration: float) -> None:
        schedule.check(self.ids, number(duration, "duration", 1e-9, _TIME_MAX))
        for step in schedule:
            if step.first < self.now:
                raise ValueError(f"{step!r} is in the past: it is {self.now:g} s")
        self._steps += schedule
        self._script.add(schedule, duration)

    def run(self, *args: Any, **kwargs: Any) -> None:
        super().run(*args, **kwargs)
        while self._due() <= self.now + 1e-9 and not self.failure:  # due at the very end
            self._perform_due()

    def _perform_due(self) -> None:
        rows, before = len(self._script.rows), len(self._simulation.faults())
        super()._perform_due()
        if len(self._script.rows) > rows:
            self._scheduled.update(range(before, len(self._simulation.faults())))

    def _order(self, action: str, node: int) -> None:
        if action == "wipe" or self._states()[node] != "stopped":
            super()._order(action, node)

    @property
    def outcome(self) -> dict[str, Any]:
        return super().outcome | {"undecided_histories": 0}  # the check never gives up

    def _old_measures(self) -> dict[str, Any]:
        columns = self._simulation.operations()
        rows = zip(columns["kind"], columns["outcome"], columns["end"], strict=True)
        writes = [(outcome, end) for kind, outcome, end in rows if kind in records.WRITES]
        gap, _ = longest_between(
            [end for outcome, end in writes if outcome == "ok"], self._journal.duration
        )
        return {"longest_gap": gap if writes else math.nan}

    def result(self) -> OldResult:
        metadata = self._metadata() | {"schedule": self._steps}
        metadata.pop("faults", None)  # their number
        raw = self._simulation.operations()
        operations = records.operations_of(raw, self.now)
        words = zip(map(records.word_of_code, raw["outcome"]), operations["outcome"], strict=True)
        operations["outcome"] = [old if old in ANSWERS else new for old, new in words]
        return OldResult.from_records(
            operations={**operations, "revision": raw["revision"]},
            faults=[*self._script.rows, *self._other_faults()],
            heights=records.heights_of(self._simulation.heights()),
            leaders=self.leaderships(),
            cluster="simulated",
            nodes=list(self.ids),
            configuration=json.dumps(self.plan, indent=1),
            **metadata,
        )

    def _other_faults(self) -> Iterable[dict[str, Any]]:
        faults = [
            (time, json.loads(text), words) for time, text, words in self._simulation.faults()
        ]
        for place, (time, fault, words) in enumerate(faults):
            if place in self._scheduled:
                continue
            breaks = fault["kind"] in _BREAKING and not records._is_nothing(fault)
            yield {
                **dict.fromkeys(("planned", "start", "end"), time),
                "cleared": records._cleared(time, fault, faults[place + 1 :]) if breaks else None,
                "action": ACTIONS.get(fault["kind"], fault["kind"]),
                "nodes": str(fault.get("node", "")),
                **{"text": words, "breaks": breaks, "target": "", "error": ""},
            }


class WorldMoment(Moment):
    """A time of a world; each method also puts its schedule on the world's agenda."""

    def __init__(self, world: World, time: float) -> None:
        super().__init__(time)
        self._world = world

    def _make(self, **members: Any) -> Schedule:
        schedule = super()._make(**members)
        OldWorld.of(self._world)._plan(schedule, _TIME_MAX)
        return schedule

    def crash(
        self, node: Node, unsynced: str | None = None, *, lasting: Seconds = None
    ) -> Schedule:
        return self._step("crash", node, unsynced=unsynced, lasting=lasting)

    flip_bit = partialmethod(Moment._order, "flip_bit")
    fail_sync = partialmethod(Moment._order, "fail_sync")
    fail_write = partialmethod(Moment._order, "fail_write")

    def full_disk(self, node: Node, seconds: float, room: int = 0) -> Schedule:
        return self._step("full_disk", node, seconds=seconds, room=room or None)

    def slow_disk(self, node: Node, seconds: float) -> Schedule:
        return self._step("slow_disk", node, seconds=seconds)

    def clock_jump(self, node: Node, seconds: float) -> Schedule:
        return self._step("clock_jump", node, seconds=seconds)

    def clock_rate(self, node: Node, rate: float) -> Schedule:
        return self._step("clock_rate", node, rate=rate)

    def put(self, node: Node, key: str | bytes, value: str | bytes) -> Schedule:
        return self._step("put", node, key=key, value=value)

    def get(self, node: Node, key: str | bytes) -> Schedule:
        return self._step("get", node, key=key)

    def delete(self, node: Node, key: str | bytes) -> Schedule:
        return self._step("delete", node, key=key)
