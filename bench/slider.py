"""Measure a jump of a simulation's slider against the time to simulate the run.

It exits with 1 if a jump misses its goal, or does not lead to the same state.
"""

from __future__ import annotations

import statistics
import time
from pathlib import Path

from option_types import Options
from paxledger import lab, sim
from results import Figures, GoalMissedError, compared

_RATIO_MAX = 1.5
_WRITE_INTERVAL_S = 0.1
_BACK_S = 0.05  # The longest jump is the shortest way back: it repeats nearly the whole run.
_CLIENTS = {"with the user's writes": 0, "with four clients": 4}


def _simulate(clients: int, duration: float) -> sim.World:
    """Return a run with faults. Without clients, the user writes."""
    world = sim.World(nodes=5, seed=1, clients=sim.Clients(count=clients))
    world.play(lab.every(10, "isolate leader", duration=1))
    for number in range(0 if clients else int(duration / _WRITE_INTERVAL_S)):
        world.run(until=number * _WRITE_INTERVAL_S)
        world.put(1, "alice", str(number))
    world.run(until=duration)
    return world


def _slide(world: sim.World, seconds: float) -> None:
    """Send the commands of the page, and make the events that it gets."""
    has_arrived = False
    while not has_arrived:
        has_arrived = world._run_command({"action": "go_to", "ms": seconds * 1000})["arrived"]
        world._simulation.view_events(False)


def jump(_: Path, options: Options) -> Figures:
    """Jump back from the end of a run."""
    missed = []
    for name, clients in _CLIENTS.items():
        ratios = []
        for _round in range(options.rounds):
            began = time.perf_counter()
            world = _simulate(clients, options.duration)
            simulating = time.perf_counter() - began
            end, trace_hash = world.now, world.trace_hash

            began = time.perf_counter()
            _slide(world, end - _BACK_S)
            jumping = time.perf_counter() - began
            _slide(world, end)
            if world.trace_hash != trace_hash:
                raise GoalMissedError(f"the slider has led to another run, {name}")
            ratios.append(jumping / simulating)
            row = f"jump in a run of {options.duration:g} s, {name}, ms"
            yield from compared(row, 1000 * jumping, "simulating it", 1000 * simulating)
        if statistics.median(ratios) > _RATIO_MAX:
            missed.append(name)
    if missed:
        raise GoalMissedError(f"a jump takes over {_RATIO_MAX} times as long: {', '.join(missed)}")
