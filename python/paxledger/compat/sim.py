"""The names that `paxledger.sim` had in the first release, and its ways to start runs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import pandas as pd

from paxledger.compat.hooks.sim import are_random_faults, is_old_schedule
from paxledger.compat.lab_schedule import Schedule, number
from paxledger.compat.renamed import OldNames, warn
from paxledger.compat.sim_schedule import OldWorld
from paxledger.compat.sim_world import SimulatedNode, Workload
from paxledger.sim.world import _TIME_MAX, World

SIM = OldNames("paxledger.sim")
SIM.add("Clients(count=, timeout=)")(Workload)
SIM.add("NodeStatus, and the methods of World")(SimulatedNode)

SETTINGS = OldNames("Timing and Network")
SETTINGS.add("World.plan", name="to_plan")(lambda settings: settings._to_plan())


def run_world(
    _: object,
    /,
    seed: int = 1,
    nodes: int = 3,
    duration: float = 10.0,
    schedule: Any = (),
    *,
    events: bool = False,
    **settings: Any,
) -> World:
    """Serve `run` and `run_world` with `workload=`, or with `faults` in its old forms."""
    number(duration, "duration", 1e-9, _TIME_MAX)
    if is_old_schedule(settings.get("faults")):
        warn("a schedule as faults=", "schedule=")
        schedule = settings.pop("faults")
    elif are_random_faults(schedule):
        warn("faults by position", "faults=")
        settings["faults"], schedule = schedule, ()
    if settings.get("workload") is None:
        settings.pop("workload", None)
        settings.setdefault("clients", Workload()._current())
    world = OldWorld.of(World(nodes, seed, events=events, **settings))
    if is_old_schedule(schedule):
        world._plan(Schedule.of(schedule), duration)
    else:
        world.play(schedule)
    world.run(duration)
    world.finish()
    return world


def sweep(
    current: Callable[..., pd.DataFrame],
    /,
    seeds: Iterable[int],
    parameters: Mapping[str, Sequence[Any]] | None = None,
    executor: Any = None,
    measure: Any = None,
    progress: bool | None = None,
    **fixed: Any,
) -> pd.DataFrame:
    """Serve `sweep` with `progress` or `workload`, or with a schedule as `faults`."""
    warn("sweep() with progress=, workload= or a schedule as faults=", "clients= and schedule=")
    if not any(name.startswith("clients") for name in [*fixed, *(parameters or ())]):
        fixed["workload"] = fixed.get("workload") or Workload()
    table = current(seeds, parameters, executor, measure, **fixed)
    empty = pd.DataFrame(columns=["seed", *(parameters or ()), "verdict", "failure"])
    return table if len(table) else empty
