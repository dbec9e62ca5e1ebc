"""The members that `World` had in the first release."""

# ruff: noqa: D102, D103  (each decorator names the successor)

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass
from typing import Any

import pandas as pd

from paxledger.cluster.base import NodeName
from paxledger.cluster.status import ClusterStatus
from paxledger.compat.lab_schedule import Schedule, Seconds, Step, number
from paxledger.compat.node import BaseNode
from paxledger.compat.renamed import OldNames, warn
from paxledger.compat.sim_schedule import OldWorld, WorldMoment
from paxledger.sim.plan import Clients
from paxledger.sim.world import World
from paxledger.transport.connection import whole

_FRAME = ["node", "state", "role", "leader", "ballot", "height", "lag", "keys", "decided"]
_STATUS = "head revision abstaining repairing hears_quorum queued in_flight elections damage peers"


@dataclass(frozen=True)
class Workload:
    """`Clients` with other names and other defaults."""

    clients: int = 4
    think: float = 0.02
    reads: float = 0.4
    keys: int = 100
    pipeline: int = 1
    operations: int | None = None
    patience: float = 0.3

    def __post_init__(self) -> None:
        whole(self.clients, "clients", 0, 1000)
        number(self.reads, "reads", 0, 1)

    def _current(self) -> Clients:
        members = asdict(self)
        return Clients(count=members.pop("clients"), timeout=members.pop("patience"), **members)

    def to_plan(self) -> dict[str, Any]:
        return self._current()._to_plan()


class _Members(OldNames):
    def find(self, owner: object, name: str) -> Any:
        return super().find(OldWorld.of(owner) if isinstance(owner, World) else owner, name)


WORLD = _Members("World", fail_node="kill", fail_link="cut", fix_link="reconnect")


class SimulatedNode(BaseNode):
    """One node of a world."""

    def __init__(self, world: World, node: int) -> None:
        super().__init__(world, node)

    def status(self) -> dict[str, Any]:
        return _reports(self._cluster.status())[self.id - 1]


# ---- old calls of today's methods


def initialize(current: Callable[..., None], world: World, /, *args: Any, **settings: Any) -> None:
    workload = settings.pop("workload") or Workload(clients=0)
    if not isinstance(workload, Workload):
        raise TypeError(
            f"invalid workload: {workload!r}; use clients=sim.Clients(count=…, think=…)"
        )
    warn("the argument workload=", "clients=")
    current(world, *args, clients=workload._current(), **settings)
    OldWorld.of(world)


def run(_: object, world: World, /, *, until: Seconds = None, for_: Seconds = None) -> None:
    warn("the argument for_=", "duration=")
    OldWorld.of(world).run(for_, until=until)


def play(_: object, world: World, /, schedule: Iterable[Step], duration: float = 3600.0) -> None:
    warn("World.play() with a Schedule or a duration", "at() and every() with an action")
    OldWorld.of(world)._plan(Schedule.of(schedule), duration)


def start(current: Callable[..., World], world: World, /, node: int, rejoin: bool) -> World:
    warn("the argument rejoin=", None)
    return current(world, node)


def _reports(status: ClusterStatus) -> list[dict[str, Any]]:
    return [
        {
            **dict.fromkeys([*_FRAME, *_STATUS.split()]),
            **report,
            "lag": node.lag,
            "decided": report.get("chosen"),
            "abstaining": report.get("non_voting"),
            "ready": None if node.state == "stopped" else not node.problem,
            "not_ready_reason": node.problem,
            "error": "",
        }
        for node, report in zip(status, status._reports, strict=False)
    ]


def status_frame(status: ClusterStatus) -> pd.DataFrame:
    """Serve `World.status()` as a data frame."""
    warn("World.status() as a data frame", "its NodeStatus items")
    return pd.DataFrame(_reports(status))[_FRAME]


def status_member(status: ClusterStatus, name: str) -> Any:
    """Serve the columns and methods of that data frame."""
    if not name.startswith("_") and (name in _FRAME or hasattr(pd.DataFrame, name)):
        return getattr(status_frame(status), name)
    return object.__getattribute__(status, name)


# ---- old members

WORLD.add("World.play(at(…))", name="at")(lambda world, time: WorldMoment(world, time))
WORLD.add('result().metadata["notes"]', property, name="notes")(lambda self: self._player.failures)


@WORLD.add("World(plan=)", classmethod)
def from_plan(
    cls: type[World], plan: str | Mapping[str, Any], *, interval: float = 0.1, events: bool = True
) -> World:
    return OldWorld.of(cls(plan=plan, interval=interval, events=events))


@WORLD.add("start()")
def fix_node(world: World, node: NodeName) -> None:
    world.start(node)


for _kind in ("flip_bit", "fail_sync", "fail_write"):
    WORLD.add(f'disk_fault(node, "{_kind}")', name=_kind)(
        lambda world, node, kind=_kind: world.disk_fault(node, kind)
    )


@WORLD.add('disk_fault(node, "full_disk", duration)')
def full_disk(world: World, node: NodeName, seconds: Seconds = None, room: int = 0) -> None:
    duration = 0 if seconds is None else round(number(seconds, "seconds", 1e-6, 3600) * 1e6)
    amount = whole(room, "room", 0, 1 << 40)
    world._apply("full_disk", node=world._id(node), amount=amount, duration_us=duration)


@WORLD.add('disk_fault(node, "slow_disk", duration)')
def slow_disk(world: World, node: NodeName, seconds: float) -> None:
    world.disk_fault(node, "slow_disk", number(seconds, "seconds", 1e-6, 3600))


# `clock_fault` sets both the time and the rate.
@WORLD.add("clock_fault(node, jump=)")
def clock_jump(world: World, node: NodeName, seconds: float) -> None:
    amount = round(number(seconds, "seconds", -1e9, 1e9) * 1e6)
    world._apply("clock_jump", node=world._id(node), amount=amount)


@WORLD.add("clock_fault(node, rate=)")
def clock_rate(world: World, node: NodeName, rate: float) -> None:
    amount = round((number(rate, "rate", 0.8, 1.2) - 1) * 1e6)
    world._apply("clock_rate", node=world._id(node), amount=amount)
