"""Compare Paxledger with etcd, or with another build of Paxledger.

Each round puts every load on each system in turn, so other work on the machine affects all of them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from candidates import Candidate, candidates_named
from clusters import Load, System, new_folder
from contents import list_at_each_node
from option_types import Options
from results import ROOT, Figure, Figures, save_plot
from turns import in_turn, in_turns

OUTSTANDING = (1, 4, 16, 64, 256, 1000)

Systems = dict[str, System]
Curves = dict[str, dict[str, Any]]  # a load generator's results, by system and point


@contextmanager
def side_by_side(candidates: list[Candidate], parent: Path = ROOT / "build") -> Iterator[Systems]:
    """Run a cluster of each candidate, all at the same time."""
    with new_folder(parent) as folder, ExitStack() as stack:
        yield {
            candidate.name: stack.enter_context(candidate.new_system(folder / str(number)))
            for number, candidate in enumerate(candidates)
        }


def put_load(seconds: float) -> Load:
    """Return 64 outstanding puts, after a quarter of their time as a warm-up."""
    return Load(seconds=seconds, warm_up=seconds / 4)


def puts(
    systems: Systems, round_number: int, seconds: float, outstanding: int, curves: Curves
) -> Figures:
    """Put one load on each system, and add its point to their curves."""
    for name, system in in_turn(systems.items(), round_number):
        found = system.run(replace(put_load(seconds), outstanding=outstanding))
        curves.setdefault(name, {})[f"{outstanding:,}"] = found
        yield Figure(f"puts per second, {outstanding:,} outstanding", found["per_second"], name)
        if outstanding == 64:
            yield Figure("99th percentile of these, ms", found["latency_ms"]["p99"], name)


def with_paused_follower(system: System, load: Load) -> dict[str, Any]:
    """Run a load at the leader while one follower does not answer."""
    leader = system.leader()
    follower = system.servers[system.follower()]
    follower.pause()
    try:
        return system.run(load, leader)
    finally:
        follower.resume()


def other_loads(systems: Systems, round_number: int, seconds: float) -> Figures:
    """Put the loads on each system that involve a follower, and then gets."""
    put, title = put_load(seconds), "puts per second, 64 outstanding"
    get = replace(put, workload="get")
    runs: dict[str, Callable[[System], dict[str, Any]]] = {
        f"{title}, through a follower": lambda system: system.run(put, system.follower()),
        f"{title}, while a follower is paused": lambda system: with_paused_follower(system, put),
        "linearizable gets per second, 64 outstanding": lambda system: system.run(get),
    }
    for row, run in runs.items():
        for name, system in in_turn(systems.items(), round_number):
            yield Figure(row, run(system)["per_second"], name)


def failovers(systems: Systems, count: int) -> Figures:
    """Kill the leader of each system `count` times."""
    for name, system in in_turns(systems.items(), count):
        yield Figure("longest write while the leader is killed, ms", system.failover_ms(), name)


def loads(_: Path, options: Options) -> Figures:
    """Measure all loads in each round, and then the failovers. Plot the last round."""
    curves: Curves = {}
    with side_by_side(candidates_named(options.systems, options.against)) as systems:
        for number in range(options.rounds):
            for outstanding in OUTSTANDING:
                yield from puts(systems, number, options.seconds, outstanding, curves)
            yield from other_loads(systems, number, options.seconds)
        yield from failovers(systems, options.failovers)
    if curves:
        save_plot("compare", "puts outstanding", curves)


def many_keys(_: Path, options: Options) -> Figures:
    """Measure memory and restarts of clusters that hold many keys."""
    keys = f"{options.keys:,} keys"
    for each in in_turns(candidates_named(options.systems, options.against), options.key_rounds):
        with new_folder() as folder, each.new_system(folder / "large") as system:
            # Before a load of gets, the generator writes every key.
            system.run(Load(workload="get", keys=options.keys, seconds=1, warm_up=0))
            list_at_each_node(system, "bench/", options.keys)
            row = f"memory of a node with {keys} after a full list, MiB"
            yield Figure(row, system.memory_mib(), each.name)
            for _restart in range(options.restarts):
                row = f"restart of all nodes with {keys}, ms"
                yield Figure(row, system.restart_ms(), each.name)
