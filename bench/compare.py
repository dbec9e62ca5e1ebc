#!/usr/bin/env python3
"""Compare Paxledger with etcd, or with another build of Paxledger, on this machine.

    .venv/bin/python bench/compare.py [OPTION…] [SYSTEM…]

A SYSTEM is `etcd`, the release `85e0529`, or a folder with the programs of Paxledger; the default
is `build/bin etcd 85e0529`. To see what a change does to speed, copy build/bin before it, and
compare `build/bin build/before`.

Each round puts every load on each system in turn, so other work on the machine affects all of them.
Ratios are taken within a round. `make bench` builds what is needed.
"""

from __future__ import annotations

import argparse
import itertools
import statistics
import sys
import tempfile
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

import results
from clients_systems import RELEASE
from clusters import ROOT, Etcd, Load, Paxledger, System
from turns import in_turn, release_build

OUTSTANDING = (1, 4, 16, 64, 256, 1000)


class Table:
    """Values by row and system."""

    def __init__(self) -> None:
        self.rows: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))

    def add(self, row: str, system: str, value: float) -> None:
        """Add the value of one round."""
        self.rows[row][system].append(value)
        print(f"  {row:<50} {system:<12} {value:>10,.1f}", file=sys.stderr, flush=True)

    def markdown(self, systems: list[str]) -> str:
        """The table, with the ratio of the first system to each other one."""
        first, *others = systems
        heads = ["", *systems, *(f"ratio to {other}" for other in others)]
        lines = [heads, ["---"] * len(heads)]
        for row, values in self.rows.items():
            ratios = [
                statistics.median(a / b for a, b in zip(values[first], values[other], strict=True))
                for other in others
            ]
            cells = [results.spread(values[system]) for system in systems]
            lines.append([row, *cells, *(f"{ratio:.2f}" for ratio in ratios)])
        return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def new_system(name: str, folder: Path) -> System:
    """The system of this name, not started yet."""
    if name == RELEASE:
        return Paxledger(folder, programs=release_build().folder)
    return Etcd(folder) if name == "etcd" else Paxledger(folder, programs=Path(name))


def with_paused_follower(system: System, load: Load) -> dict[str, Any]:
    """Run a load while one follower does not answer."""
    process = system.processes[system.follower()]
    process.suspend()
    try:
        return system.run(load)
    finally:
        process.resume()


def measure_round(systems: dict[str, System], seconds: float, table: Table) -> dict[str, Any]:
    """Put every load on each system. Return the curve of each."""
    put = Load(seconds=seconds, warm_up=seconds / 4)
    curves: dict[str, Any] = {name: {} for name in systems}
    for count in OUTSTANDING:
        for name, system in systems.items():
            found = system.run(replace(put, outstanding=count))
            curves[name][f"{count:,}"] = found
            table.add(f"puts per second, {count:,} outstanding", name, found["per_second"])
            if count == 64:
                p99 = found["latency_ms"]["p99"]
                table.add("99th percentile of these, ms", name, p99)
    others: dict[str, Callable[[System], dict[str, Any]]] = {
        "the same through a follower": lambda system: system.run(put, system.follower()),
        "the same while a follower is paused": lambda system: with_paused_follower(system, put),
        "linearizable gets per second, 64 outstanding": lambda system: system.run(
            replace(put, workload="get")
        ),
    }
    for row, run in others.items():
        for name, system in systems.items():
            table.add(
                row.replace("the same", "puts per second, 64 outstanding,"),
                name,
                run(system)["per_second"],
            )
    return curves


def measure_with_many_keys(options: argparse.Namespace, folder: Path, table: Table) -> None:
    """Measure memory and restarts of clusters that hold many keys."""
    turns = (in_turn(options.systems, number) for number in range(options.key_rounds))
    for name in itertools.chain.from_iterable(turns):
        with (
            tempfile.TemporaryDirectory(dir=folder) as data,
            new_system(name, Path(data) / "large") as system,
        ):
            # Before a load of gets, the generator writes every key.
            system.run(Load(workload="get", keys=options.keys, seconds=1, warm_up=0))
            table.add(
                f"memory of a node with {options.keys:,} keys, MiB", name, system.memory_mib()
            )
            for _ in range(options.restarts):
                row = f"restart of all nodes with {options.keys:,} keys, ms"
                table.add(row, name, system.restart_ms())


def options_of() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser(description="Compare Paxledger with etcd or another build.")
    parser.add_argument(
        "systems", nargs="*", default=["build/bin", "etcd", RELEASE], metavar="SYSTEM"
    )
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=4, help="of each load")
    parser.add_argument("--failovers", type=int, default=10, help="number of leaders to kill")
    parser.add_argument("--restarts", type=int, default=3, help="number of restarts")
    parser.add_argument("--keys", type=int, default=1_000_000, help="for restarts and memory")
    parser.add_argument("--key-rounds", type=int, default=1, help="rounds of restarts and memory")
    parser.add_argument("--quick", action="store_true", help="one short round, as a test")
    options = parser.parse_args()
    if options.quick:
        options.rounds, options.seconds, options.keys = 1, 1, 100_000
        options.failovers, options.restarts = 1, 1
    return options


def main() -> None:
    """Run the program."""
    options = options_of()
    found: dict[str, Any] = {"machine": results.machine(), "options": vars(options)}
    table = Table()
    curves: dict[str, Any] = {}
    with tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as name:
        folder = Path(name)
        with ExitStack() as stack:
            systems = {
                name: stack.enter_context(new_system(name, folder / str(number)))
                for number, name in enumerate(options.systems)
            }
            for number in range(options.rounds):
                print(f"round {number + 1} of {options.rounds}", file=sys.stderr)
                curves = measure_round(
                    dict(in_turn(systems.items(), number)), options.seconds, table
                )
            for number in range(options.failovers):
                for name, system in in_turn(systems.items(), number):
                    row = "longest write while the leader is killed, ms"
                    table.add(row, name, system.failover_ms())
        measure_with_many_keys(options, folder, table)
    print(table.markdown(options.systems))
    results.save("compare", {**found, "rows": table.rows}, {"puts outstanding": curves})


if __name__ == "__main__":
    main()
