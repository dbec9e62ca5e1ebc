#!/usr/bin/env python3
"""Measure many separate clients, each with a connection of its own.

    .venv/bin/python bench/clients.py [OPTION…] [PART…]

processes    32 processes with one request each, in C++ beside Go
python       the same in Python, beside a gRPC client of etcd
connections  one process with 64 and 256 connections of one request each, and with 16 of four
blocking     one Python process that waits for each answer
idle         5,000 clients with a lease and a watch, and puts beside them and without them
upkeep       latency over ten minutes with snapshots and pruning, at a third of the highest rate

Each round puts every load on each system in turn, and ratios are taken within a round.
bench/README.md describes the method, and `scripts/bench --clients` builds what is needed.
"""

from __future__ import annotations

import argparse
import resource
import signal
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TypeVar

import results
from clients_systems import RELEASE, Build, Candidate, Database, candidate_named, check_optimised
from clients_window import (
    OTHER_PROCESSES,
    PATIENCE_SECONDS,
    Figures,
    measure_window,
    read_until,
    require_connections,
    running,
    usage_now,
)
from clusters import ROOT, Load, Paxledger, System

THREADS_PER_IDLE_CLIENT = 5  # A client with a lease and a watch can have so many.
FAILURES = "FAILURES"  # The title of a table of failed systems begins with this.

Options = argparse.Namespace
Measurements = Iterator[tuple[str, Candidate, Figures]]  # The text names the load.
Rows = dict[str, dict[str, list[float]]]  # These are the values of the rounds by figure and system.
AnyCandidate = TypeVar("AnyCandidate", bound=Candidate)


def in_turns(candidates: Sequence[AnyCandidate], options: Options) -> Iterator[AnyCandidate]:
    """Yield each candidate once per round. Every second round has the reverse order."""
    for number in range(options.rounds):
        yield from reversed(candidates) if number % 2 else candidates


def load_of(options: Options, workload: str, connections: int = 1, requests: int = 1) -> Load:
    """Return the load of one process. Its length is only a bound: it ends after the window."""
    return Load(
        workload,
        outstanding=connections * requests,
        connections=connections,
        keys=options.keys,
        seconds=2 * PATIENCE_SECONDS,
        warm_up=0,
    )


def measure(
    system: System, client: list[str], load: Load, count: int, warm_up: int, seconds: int
) -> Figures:
    """Run `count` processes with this load each, and measure them together."""
    with running([[*client, *load.options()]] * count) as generators:
        figures = measure_window(system, generators, warm_up, seconds)
        require_connections(system, count * load.connections)
    return figures


def native_loads(
    candidates: list[Candidate], options: Options, title: str, count: int, shape: tuple[int, int]
) -> Measurements:
    """Measure `count` processes in C++ or Go."""
    for workload in options.workloads:
        load = load_of(options, workload, *shape)
        for candidate in in_turns(candidates, options):
            with candidate.started() as system:
                client = candidate.native_client(system)
                figures = measure(system, client, load, count, options.warm_up, options.seconds)
            yield f"{workload}s, {title}", candidate, figures


def python_loads(
    candidates: list[Candidate], options: Options, title: str, count: int
) -> Measurements:
    """Measure `count` processes in Python."""
    databases = [each for each in candidates if isinstance(each, Database)]
    for workload in options.workloads:
        load = load_of(options, workload)
        for database in in_turns(databases, options):
            with database.started() as system:
                if workload == "get":
                    fill(system, options.keys)
                client = database.python_client(system)
                figures = measure(system, client, load, count, options.warm_up, options.seconds)
            yield f"{workload}s, {title}", database, figures


def fill(system: System, keys: int) -> None:
    """Write every key, as the generators in C++ and Go do before a load of gets."""
    system.run(Load("get", outstanding=1, connections=1, keys=keys, seconds=0.1, warm_up=0))


def processes(candidates: list[Candidate], options: Options) -> Measurements:
    """Measure separate processes with one request each."""
    title = f"{options.processes} processes in C++ or Go"
    return native_loads(candidates, options, title, options.processes, (1, 1))


def python(candidates: list[Candidate], options: Options) -> Measurements:
    """Measure separate Python processes with one request each."""
    title = f"{options.processes} processes in Python"
    return python_loads(candidates, options, title, options.processes)


def connections(candidates: list[Candidate], options: Options) -> Measurements:
    """Measure many connections of one process."""
    for count, requests in options.connections:
        title = f"one process, {count} connections × {requests} outstanding"
        yield from native_loads(candidates, options, title, 1, (count, requests))


def blocking(candidates: list[Candidate], options: Options) -> Measurements:
    """Measure what a blocking call costs a Python process that is the only client."""
    return python_loads(candidates, options, "one blocking client in Python", 1)


def shares(total: int, count: int) -> list[int]:
    """Divide a number evenly into at most `count` shares, none of which is empty."""
    return [len(range(first, total, count)) for first in range(min(total, count))]


def require_threads(needed: int) -> None:
    """Refuse a load that would leave other programs on this machine without threads."""
    kernel = Path("/proc/sys/kernel")
    limit = min(int((kernel / name).read_text("ascii")) for name in ("pid_max", "threads-max"))
    _, existing = Path("/proc/loadavg").read_text("ascii").split()[3].split("/")
    if int(existing) + needed > 0.9 * limit:
        sys.exit(f"the clients need up to {needed:,} of {limit:,} threads; lower --idle-clients")


def idle_round(database: Database, options: Options) -> Measurements:
    """Measure puts alone, then idle clients alone, and then both."""
    count = options.idle_clients
    load = load_of(options, "put", *options.connections[0])
    puts = partial(
        measure, load=load, count=1, warm_up=options.warm_up, seconds=options.idle_seconds
    )
    with database.started() as system:
        without = puts(system, database.native_client(system))

    with database.started() as system:
        commands = [
            [*database.idle_client(system), *load_of(options, "idle", share).options()]
            for share in shares(count, options.idle_processes)
        ]
        with running(commands) as groups:
            require_connections(system, count)
            before = usage_now(system, groups)
            time.sleep(options.idle_seconds)
            alone = usage_now(system, groups).since(before).per_second()
            memory = sum(each.process.memory_info().rss for each in groups)
            alone["memory of all clients, MiB"] = memory / 2**20
            alone["threads of all clients"] = sum(each.process.num_threads() for each in groups)
            alone["memory of a node, MiB"] = system.memory_mib()
            beside = puts(system, database.native_client(system))
            # At the end of its input, a process checks its leases and watches, and reports again.
            for group in groups:
                group.process.stdin.close()
            read_until(groups, lambda: all(len(each.reports) == 2 for each in groups))

    kept = beside["requests per second"] / without["requests per second"]
    title = f"puts on {load.connections} connections"
    yield f"{count:,} idle clients alone", database, alone
    yield f"{title} without idle clients", database, without
    yield f"{title} beside {count:,} idle clients", database, {"rate, × without": kept, **beside}


def idle(candidates: list[Candidate], options: Options) -> Measurements:
    """Measure what clients cost that only hold a lease and a watch."""
    databases = [each for each in candidates if isinstance(each, Database)]
    require_threads(THREADS_PER_IDLE_CLIENT * options.idle_clients)
    completed = dict.fromkeys(databases, 0)
    failed = set()
    for database in in_turns(databases, options):
        if database in failed:
            continue
        try:
            yield from idle_round(database, options)
            completed[database] += 1
        except RuntimeError as error:
            # That a system cannot hold so many clients is a result, and the others continue.
            print(f"  {database.name} FAILED with idle clients: {error}", file=sys.stderr)
            failed.add(database)
    if failed:
        for database, rounds in completed.items():
            figures: Figures = {f"completed rounds of {options.rounds}": rounds}
            yield f"{FAILURES} with {options.idle_clients:,} idle clients", database, figures


def upkeep(candidates: list[Candidate], options: Options) -> Measurements:
    """Measure the latency of the load of `history.py soak`, at the same rate for all builds."""
    import history  # It imports matplotlib, for which the other parts need not wait.

    builds = [each for each in candidates if isinstance(each, Build)]
    if not builds:
        return
    settings = f"history: {options.history}"
    rate = options.rate
    if not rate:
        baseline = next((each for each in builds if each.name == RELEASE), builds[-1])
        full = replace(history.MILLION_KEYS, keys=options.upkeep_keys, seconds=options.seconds)
        with baseline.started(settings) as system:
            fill(system, full.keys)
            rates = [system.run(full)["per_second"] for _ in range(options.rounds)]
        for highest in rates:
            yield "puts at the highest rate", baseline, {"requests per second": highest}
        rate = max(1, round(statistics.median(rates) / 3))

    seconds = options.upkeep_seconds
    steady = replace(history.STEADY, keys=options.upkeep_keys, rate=rate, seconds=seconds)
    events = {"snapshots": "wrote the snapshot", "prunings": "pruned the blocks"}
    for build in in_turns(builds, options):
        with build.started(settings) as system:
            assert isinstance(system, Paxledger)
            fill(system, steady.keys)
            before = {text: history.count_in_logs(system, text) for text in events.values()}
            latency = system.run(steady)["latency_ms"]
            figures = {f"{name}, ms": latency[name] for name in ("p50", "p99", "p99.9", "max")}
            for name, text in events.items():
                figures[f"{name} of all nodes"] = history.count_in_logs(system, text) - before[text]
        yield f"{rate:,} puts per second for {seconds} s with upkeep", build, figures


PARTS: dict[str, Callable[[list[Candidate], Options], Measurements]] = {
    part.__name__: part for part in (processes, python, connections, blocking, idle, upkeep)
}
PARTS_WITH_PYTHON = {"python", "blocking", "idle"}


def ratio_text(values: list[float], others: list[float]) -> str:
    """Return the median of the ratios within the rounds that both systems have completed."""
    ratios = [value / other for value, other in zip(values, others, strict=False) if other]
    return f"{statistics.median(ratios):.2f}" if ratios else ""


def markdown(title: str, rows: Rows) -> str:
    """Return the table of one load, with the ratio of its first system to each other one."""
    first, *others = next(iter(rows.values()))
    heads = [title, first, *others, *(f"× {other}" for other in others)]
    lines = [heads, ["---"] * len(heads)]
    for figure, values in rows.items():
        ratios = [ratio_text(values[first], values[other]) for other in others]
        if figure == OTHER_PROCESSES:  # It is near zero, so its ratios mean nothing.
            ratios = [""] * len(others)
        lines.append([figure, *map(results.spread, values.values()), *ratios])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def positive(text: str) -> int:
    """Parse a whole number above zero."""
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"expected a whole number above 0, not {text!r}")
    return int(text)


def names(text: str) -> list[str]:
    """Parse a list with commas, and drop repetitions."""
    return list(dict.fromkeys(text.split(",")))


def shapes(text: str) -> list[tuple[int, int]]:
    """Parse a list such as 64,16x4 into connections and the requests of each."""
    pairs = (each.partition("x") for each in names(text))
    found = [(positive(count), positive(requests or "1")) for count, _, requests in pairs]
    if any(count > 256 or count * requests > 4096 for count, requests in found):
        raise argparse.ArgumentTypeError("a process has at most 256 connections and 4096 requests")
    return found


def options_of() -> Options:
    """Parse the command line."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )

    def option(name: str, kind: Callable[[str], object], default: object, text: str) -> None:
        parser.add_argument(name, type=kind, default=default, help=f"{text} (default: {default})")

    parser.add_argument("parts", nargs="*", metavar="PART", help="by default, all")
    option("--systems", names, f"build/bin,{RELEASE},etcd,echo", "these, or folders of builds")
    option("--workloads", names, "put,get", "kinds of requests")
    option("--rounds", positive, 5, "measurements of each load on each system")
    option("--seconds", positive, 4, "length of a measured window")
    option("--warm-up", positive, 2, "seconds that every process has worked before it")
    option("--keys", positive, 500, "keys, which each process writes before its gets")
    option("--processes", positive, 32, "processes with one request each")
    option("--connections", shapes, "64,256,16x4", "of one process; `idle` uses the first")
    option("--idle-clients", positive, 5000, "idle clients in all")
    option("--idle-processes", positive, 10, "processes that hold them")
    option("--idle-seconds", positive, 20, "windows of `idle`; shorter ones miss renewals")
    option("--upkeep-seconds", positive, 600, "length of the load of `upkeep`")
    option("--upkeep-keys", positive, 1_000_000, "keys of that load")
    option("--history", str, "1GB", "history that the nodes keep during that load")
    parser.add_argument("--rate", type=positive, help="of that load, in puts per second")
    parser.add_argument(
        "--allow-unoptimised", action="store_true", help="mark such builds instead of refusing them"
    )
    options = parser.parse_intermixed_args()
    options.parts = options.parts or list(PARTS)
    for chosen, known in ((options.parts, list(PARTS)), (options.workloads, ["put", "get"])):
        if unknown := set(chosen) - set(known):
            parser.error(f"{unknown.pop()!r} is not one of: {', '.join(known)}")
    if max(options.warm_up, options.seconds, options.idle_seconds) > PATIENCE_SECONDS // 2:
        parser.error(f"a warm-up or a window lasts at most {PATIENCE_SECONDS // 2} seconds")
    return options


def measure_parts(candidates: list[Candidate], options: Options) -> None:
    """Measure the chosen parts. Print and save the results, also those before a failure."""
    tables: dict[str, Rows] = defaultdict(lambda: defaultdict(lambda: defaultdict(list)))
    found = {"machine": results.machine(), "options": vars(options), "tables": tables}
    try:
        for part in options.parts:
            for title, candidate, figures in PARTS[part](candidates, options):
                for figure, value in figures.items():
                    tables[title][figure][candidate.name].append(value)
                figure, value = next(iter(figures.items()))
                print(f"  {title}; {candidate.name}; {figure}: {value:,.2f}", file=sys.stderr)
    finally:
        for title, rows in tables.items():
            print(f"\n{markdown(title, rows)}")
        if tables:
            print(f"\nWritten to {results.save_json('clients', found).relative_to(ROOT)}")
    if not tables:
        sys.exit("none of these parts applies to these systems")
    if any(title.startswith(FAILURES) for title in tables):
        sys.exit(f"a system has failed; see the table {FAILURES}")


def main() -> None:
    """Run the program."""
    options = options_of()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # This cleans up as Ctrl-C does.
    _, descriptors_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors_max, descriptors_max))
    candidates = [candidate_named(name) for name in options.systems]
    with tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as packages:
        for number, candidate in enumerate(candidates):
            if isinstance(candidate, Build) and PARTS_WITH_PYTHON.intersection(options.parts):
                candidate.assemble_package(Path(packages) / str(number))
            check_optimised(candidate, options.allow_unoptimised)
        measure_parts(candidates, options)


if __name__ == "__main__":
    main()
