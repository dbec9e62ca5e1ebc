"""Measure how long writes wait when messages are lost, in a simulated cluster.

Time is simulated, so the figures are the same on every machine. Each write is sent once, to one
node. It exits with 1 if a write fails or a figure misses its goal.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterator
from pathlib import Path

from option_types import Options
from paxledger import sim
from results import Figure, Figures, GoalMissedError

_BRIEF_LOSS_S = 0.02
_BRIEF_GOAL_MS = 500
_STEADY_GOALS_MS = {0.02: 1000, 0.1: 3000}  # by the share of messages that are lost
_RATES = (10, 100)
_TIMEOUT_S = 30.0
# Whether the leader gets the writes, and whether the third node is down.
_PLACES = {
    "at the leader": (True, False),
    "at a follower": (False, False),
    "at the leader of a bare majority": (True, True),
    "at a follower of a bare majority": (False, True),
}


def _start(seed: int, place: str) -> tuple[sim.World, int]:
    """Return a cluster of three nodes that serves, and the node that gets the writes."""
    at_leader, is_bare = _PLACES[place]
    world = sim.World(nodes=3, seed=seed, events=False, interval=0)
    leader = world.wait_for_leader()
    follower, third = (node for node in world.ids if node != leader)
    world.put(leader, "warm", "up")
    world.run(0.5)
    if is_bare:
        world.crash(third)
    return world, leader if at_leader else follower


def _write(world: sim.World, node: int, count: int, rate: int) -> None:
    for number in range(count):
        world.put(node, f"key/{number % 100}", "value", timeout=_TIMEOUT_S)
        world.run(1 / rate)


def _latencies_ms(world: sim.World) -> list[float]:
    """Wait for all answers. A write that has failed took for ever."""
    world.run(_TIMEOUT_S)
    if world.failure:
        raise GoalMissedError(f"the simulation failed: {world.failure}")
    return sorted(
        1000 * each.latency if each.outcome == "ok" and each.latency is not None else math.inf
        for each in world.requests[1:]
    )


def _after_brief_loss(place: str, seeds: int) -> Iterator[float]:
    """Lose everything for a moment, from each step of a write on."""
    for seed, rate, step in itertools.product(range(1, seeds + 1), _RATES, range(8)):
        world, node = _start(seed, place)
        world.put(node, "first", "value", timeout=_TIMEOUT_S)
        world.run(step * 0.0005)
        with world.drop("all", 1.0):
            world.run(_BRIEF_LOSS_S / 2)
            world.put(node, "second", "value", timeout=_TIMEOUT_S)
            world.run(_BRIEF_LOSS_S / 2)
        _write(world, node, 80, rate)
        yield from _latencies_ms(world)


def _end(missed: list[str]) -> None:
    if missed:
        raise GoalMissedError("missed the goal: " + "; ".join(missed))


def brief(_: Path, options: Options) -> Figures:
    """Yield the slowest write after 20 ms in which all messages were lost."""
    missed = []
    for place in _PLACES:
        row = f"slowest write after 20 ms of loss, {place}, ms"
        slowest = max(_after_brief_loss(place, options.seeds))
        yield Figure(row, slowest)
        if slowest > _BRIEF_GOAL_MS:
            missed.append(row)
    _end(missed)


def steady(_: Path, options: Options) -> Figures:
    """Yield the 99.9th percentile while all links lose a share of their messages."""
    missed = []
    for (share, goal_ms), rate, place in itertools.product(
        _STEADY_GOALS_MS.items(), _RATES, _PLACES
    ):
        world, node = _start(options.seed, place)
        world.drop("all", share)
        _write(world, node, options.writes, rate)
        latencies = _latencies_ms(world)
        percentile = latencies[math.ceil(0.999 * len(latencies)) - 1]
        title = f"99.9th percentile of {options.writes:,} writes, ms"
        row = f"{title}: {share * 100:g} % loss, {rate} a second, {place}"
        yield Figure(row, percentile)
        if percentile > goal_ms or math.inf in latencies:
            missed.append(f"{row} ({latencies.count(math.inf)} writes failed)")
    _end(missed)
