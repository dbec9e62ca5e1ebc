"""Complete simulated runs: one, or many in parallel."""

from __future__ import annotations

import itertools
import math
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial
from typing import Any, Protocol, runtime_checkable

import pandas as pd

from paxledger.lab.experiments.partial import keep_partial
from paxledger.lab.experiments.result import Result, gaps_after
from paxledger.lab.experiments.stalls import find_stalls
from paxledger.lab.experiments.workload import Workload
from paxledger.lab.schedule import Action, actions_within
from paxledger.sim.plan import Clients, Network, Timing
from paxledger.sim.records import WRITES, faults_of, operations_of, sessions_blocked
from paxledger.sim.world import World

Measure = Callable[[World], Mapping[str, Any]]

_GROUPS = {"timing": Timing, "network": Network, "clients": Clients}
_CHUNK_MAX = 64


@runtime_checkable
class DaskClient(Protocol):
    """What `sweep` uses of a `dask.distributed.Client`."""

    def get_executor(self, **options: Any) -> Executor:
        """Return an executor that runs on the client's cluster."""


def run(
    seed: int = 1,
    nodes: int = 3,
    duration: float = 10.0,
    schedule: Action | Iterable[Action] = (),
    **settings: Any,
) -> Result:
    """Run a simulated cluster under load and faults, and return what `paxledger.lab.run` returns.

    After `duration` everything is healed and the cluster has to serve again; `metadata["verdict"]`
    says whether it did, and whether every guarantee was kept. It is "inconclusive" if an action
    of the schedule never succeeded.

    Args:
        seed: Determines everything that is random. `draw_plan` has the runs of `paxledger sim`.
        nodes: 1 to 9.
        duration: Simulated seconds under load and faults.
        schedule: What to do when, e.g. `every(2, "kill leader", duration=1)`.
        **settings: See `World`: `faults`, `clients`, `timing`, `network`, ….

    Raises:
        TypeError: A `paxledger.lab.Workload` was given; use `clients=Clients(…)`.
        ValueError: An action is due only after `duration`.

    Example:
        >>> from paxledger.lab import at
        >>> result = run(seed=7, duration=3, schedule=at(1, "kill leader", duration=1))
        >>> result.metadata["verdict"], len(result.faults)
        ('passed', 1)
    """
    return run_world(seed, nodes, duration, schedule, **settings).result()


def run_world(
    seed: int = 1,
    nodes: int = 3,
    duration: float = 10.0,
    schedule: Action | Iterable[Action] = (),
    *,
    events: bool = False,
    **settings: Any,
) -> World:
    """Return the finished world of a `run`.

    Example:
        >>> run_world(seed=7, duration=1.0).outcome["verdict"]
        'passed'
    """
    if any(isinstance(each, Workload) for each in (seed, nodes, *settings.values())):
        raise TypeError(
            "a simulation takes no lab.Workload; use clients=sim.Clients(count=…, think=…, reads=…)"
        )
    world = World(nodes, seed, events=events, **{"clients": Clients(), **settings})
    world.play(actions_within(schedule, duration))
    try:
        world.run(duration)
        world.finish()
    except KeyboardInterrupt:
        if world.now > 0:
            keep_partial(world.result())
        raise
    return world


def sweep(
    seeds: Iterable[int],
    parameters: Mapping[str, Sequence[Any]] | None = None,
    executor: Executor | DaskClient | None = None,
    measure: Measure | None = None,
    **fixed: Any,
) -> pd.DataFrame:
    """Run every seed with every combination of parameters.

    The rows have the same order with every executor. A run that fails is a row, too; its seed
    repeats it.

    Args:
        seeds: Such as `range(100)`.
        parameters: Arguments of `run` with all their values. A dot names a part of one, as in
            `{"nodes": [3, 5], "timing.election_timeout": [0.2, 0.4]}`.
        executor: Runs in parallel: a ThreadPoolExecutor, a ProcessPoolExecutor, or a `Client` of
            Dask, whose workers need this package.
        measure: Returns the columns for a finished `World`; by default `measure_run`.
        **fixed: Arguments of `run` that are the same in all runs.

    Returns:
        A row for each run: `seed`, the parameters, `verdict`, `failure` and
            the columns of `measure`.

    Raises:
        TypeError: `executor` is none of these.

    Example:
        >>> table = sweep(range(2), {"nodes": [3, 5]}, duration=1.0)
        >>> list(zip(table["nodes"], table["seed"], table["verdict"]))
        [(3, 0, 'passed'), (3, 1, 'passed'), (5, 0, 'passed'), (5, 1, 'passed')]
    """
    parameters = parameters or {}
    listed = list(seeds)
    runs = [
        (seed, dict(zip(parameters, values, strict=True)))
        for values in itertools.product(*parameters.values())
        for seed in listed
    ]
    work = partial(_run_row, measure or measure_run, fixed)
    rows = list(map(work, runs)) if executor is None else _map_on(executor, work, runs)
    return pd.DataFrame(rows)


def _map_on(
    executor: Executor | DaskClient, work: Callable[[Any], dict[str, Any]], runs: Sequence[Any]
) -> list[dict[str, Any]]:
    wrong = TypeError(
        "executor must be a concurrent.futures.Executor or a Dask Client that is not "
        f"asynchronous, not {type(executor).__qualname__}"
    )
    if getattr(executor, "asynchronous", False):
        raise wrong
    if isinstance(executor, DaskClient):
        # Dask's own `map` returns futures. Not pure: `measure` may do more than return columns.
        executor = executor.get_executor(pure=False)
    if not hasattr(executor, "map"):
        raise wrong
    chunk = max(1, min(_CHUNK_MAX, len(runs) // (8 * (os.cpu_count() or 1))))
    rows = list(executor.map(work, runs, chunksize=chunk))
    if not all(isinstance(row, dict) for row in rows):  # such as futures
        raise wrong
    return rows


def _run_row(
    measure: Measure, fixed: Mapping[str, Any], run: tuple[int, Mapping[str, Any]]
) -> dict[str, Any]:
    seed, varied = run
    settings = dict(fixed)
    for name, value in varied.items():
        group, _, member = name.partition(".")
        if member:
            value = replace(settings.get(group) or _GROUPS[group](), **{member: value})
        settings[group] = value
    world = run_world(seed, **settings)
    outcome = {name: world.outcome[name] for name in ("verdict", "failure")}
    return {"seed": seed, **varied, **outcome, **measure(world)}


def measure_run(world: World) -> dict[str, Any]:
    """Return the default columns of `sweep`.

    Returns:
        `height` of the chain; `answered` requests, and `throughput` per second; `gap`: the longest
        one of `Result.gaps` (NaN if there was none); `elections`: how often a node became leader;
        `election_gap`: the longest time between two leaders (NaN if there was only one);
        `recovery`: seconds from healing to full service; `trace_hash`; `stall`: the longest one of
        `Result.stalls`, or 0.
    """
    outcome, duration = world.outcome, world._journal.duration
    columns = world._simulation.operations()
    names = ("start", "end", "kind", "outcome")
    answers = [
        (start, end, kind)
        for start, end, kind, code in zip(*map(columns.get, names), strict=True)
        if code in ("ok", "not_found", "compare_failed")
    ]
    answered = sum(end < duration for _, end, _ in answers)
    writes = [(start, end) for start, end, kind in answers if kind in WRITES]
    faults = [fault["start"] for fault in faults_of(world._simulation.faults())]
    gaps = gaps_after(faults, [start for start, _ in writes], [end for _, end in writes])
    operations = pd.DataFrame(operations_of(columns, world.now))
    operations["latency"] = operations["end"] - operations["start"]
    blocked = sessions_blocked(world.plan, world._simulation.faults(), columns["start"], duration)
    stalls = find_stalls(operations, duration, None, {"plan": world.plan, **blocked})
    spans = [span for span in world.leaderships() if span["start"] < duration]
    between = [after["start"] - before["end"] for before, after in itertools.pairwise(spans)]
    return {
        "height": outcome["height"],
        "answered": answered,
        "throughput": answered / duration,
        "gap": float(pd.Series(gaps).max()),
        "elections": outcome["elections"],
        "election_gap": max((gap for gap in between if gap > 0), default=math.nan),
        "recovery": outcome["recovery_ms"] / 1000,
        "trace_hash": outcome["trace_hash"],
        "stall": max(stalls["length"], default=0.0),
    }
