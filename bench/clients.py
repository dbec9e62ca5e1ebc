"""Measure many separate clients, each with a connection of its own.

Each round puts every load on each system in turn. bench/methods.md describes the method.
"""

from __future__ import annotations

import statistics
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from background import count_in_logs
from candidates import Build, Candidate, Database, candidates_named, check_optimised
from clients_window import (
    CLIENTS_TIME,
    OTHER_PROCESSES,
    PATIENCE_SECONDS,
    Generator,
    Values,
    measure_window,
    read_until,
    require_connections,
    running,
    usage_now,
)
from clusters import Load, Paxledger, System, new_folder
from option_types import Options
from results import Figure, Figures, GoalMissedError
from turns import in_turns

THREADS_PER_IDLE_CLIENT = 5  # the most for a client with a lease and a watch
PARTS_WITH_PYTHON = {"python", "blocking", "idle", "patient"}
PATIENT_FAILOVER_SECONDS = 30

Part = Callable[[list[Candidate], Options], Figures]


def on_candidates(parts: list[Part], options: Options) -> Figures:
    """Check the programs of the chosen systems, and run each part on them."""
    candidates = candidates_named(options.systems, options.against)
    with new_folder() as packages:
        for number, candidate in enumerate(candidates):
            if isinstance(candidate, Build) and PARTS_WITH_PYTHON.intersection(options.parts):
                candidate.assemble_package(packages / str(number))
            check_optimised(candidate, options.allow_unoptimised)
            candidate.clients_know_only_leader = options.at_leader
        missed = None
        for part in parts:
            try:
                yield from part(candidates, options)
            except GoalMissedError as error:  # The later parts still run.
                missed = error
        if missed:
            raise missed


def titled(title: str, candidate: Candidate, values: Values) -> Figures:
    """Yield the figures of one load."""
    for name, value in values.items():
        # The time of other processes is near zero, so its ratios mean nothing.
        yield Figure(f"{title}: {name}", value, candidate.name, has_ratio=name != OTHER_PROCESSES)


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
) -> Values:
    """Run `count` processes with this load each, and measure them together."""
    with running([[*client, *load.options()]] * count) as generators:
        figures = measure_window(system, generators, warm_up, seconds)
        require_connections(system, count * load.connections)
    return figures


def native_loads(
    candidates: list[Candidate], options: Options, title: str, count: int, shape: tuple[int, int]
) -> Figures:
    """Measure `count` processes in C++ or Go."""
    for workload in options.workloads:
        load = load_of(options, workload, *shape)
        for candidate in in_turns(candidates, options.rounds):
            with candidate.started() as system:
                client = candidate.native_client(system)
                figures = measure(system, client, load, count, options.warm_up, options.seconds)
            yield from titled(f"{workload}s, {title}", candidate, figures)


def python_loads(candidates: list[Candidate], options: Options, title: str, count: int) -> Figures:
    """Measure `count` processes in Python."""
    databases = [each for each in candidates if isinstance(each, Database)]
    for workload in options.workloads:
        load = load_of(options, workload)
        for database in in_turns(databases, options.rounds):
            with database.started() as system:
                if workload == "get":
                    fill(system, options.keys)
                client = database.python_client(system)
                figures = measure(system, client, load, count, options.warm_up, options.seconds)
            yield from titled(f"{workload}s, {title}", database, figures)


def fill(system: System, keys: int) -> None:
    """Write every key, as the generators in C++ and Go do before a load of gets."""
    system.run(Load("get", outstanding=1, connections=1, keys=keys, seconds=0.1, warm_up=0))


def processes(candidates: list[Candidate], options: Options) -> Figures:
    """Measure separate processes with one request each."""
    title = f"{options.processes} processes in C++ or Go"
    return native_loads(candidates, options, title, options.processes, (1, 1))


def python(candidates: list[Candidate], options: Options) -> Figures:
    """Measure separate Python processes with one request each."""
    title = f"{options.processes} processes in Python"
    return python_loads(candidates, options, title, options.processes)


def connections(candidates: list[Candidate], options: Options) -> Figures:
    """Measure many connections of one process."""
    for count, requests in options.connections:
        title = f"one process, {count} connections × {requests} outstanding"
        yield from native_loads(candidates, options, title, 1, (count, requests))


def blocking(candidates: list[Candidate], options: Options) -> Figures:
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


@contextmanager
def idle_clients(system: System, client: list[str], options: Options) -> Iterator[list[Generator]]:
    """Run processes of idle clients. Their leases and watches must still work after the block."""
    commands = [
        [*client, *load_of(options, "idle", share).options()]
        for share in shares(options.idle_clients, options.idle_processes)
    ]
    with running(commands) as groups:
        require_connections(system, options.idle_clients)
        yield groups
        # At the end of its input, a process checks its leases and watches, and reports again.
        for group in groups:
            group.process.stdin.close()
        read_until(groups, lambda: all(len(each.reports) == 2 for each in groups))


def idle_costs(system: System, groups: list[Generator], seconds: float) -> Values:
    """Measure servers and idle clients for `seconds`."""
    before = usage_now(system, groups)
    time.sleep(seconds)
    return usage_now(system, groups).since(before).per_second()


def costs_with_dead_node(
    system: System, groups: list[Generator], seconds: float, without: Values
) -> Values:
    """Kill the first node of the clients, and measure once they have moved to the others."""
    first, *others = system.client_nodes()
    if not others:
        return {}
    system.kill(first)
    time.sleep(seconds / 2)
    costs = idle_costs(system, groups, seconds)
    if without[CLIENTS_TIME]:  # A few clients need less than one tick of the clock.
        costs["clients, × without"] = costs[CLIENTS_TIME] / without[CLIENTS_TIME]
    return costs


def idle_round(database: Database, options: Options) -> Figures:
    """Measure puts alone, idle clients alone, both, and then the idle clients with a dead node."""
    count = options.idle_clients
    load = load_of(options, "put", *options.connections[0])
    puts = partial(
        measure, load=load, count=1, warm_up=options.warm_up, seconds=options.idle_seconds
    )
    with database.started() as system:
        without = puts(system, database.native_client(system))

    with (
        database.started() as system,
        idle_clients(system, database.idle_client(system), options) as groups,
    ):
        alone = idle_costs(system, groups, options.idle_seconds)
        memory = sum(each.process.memory_info().rss for each in groups)
        alone["memory of all clients, MiB"] = memory / 2**20
        alone["threads of all clients"] = sum(each.process.num_threads() for each in groups)
        alone["memory of a node, MiB"] = system.memory_mib()
        beside = puts(system, database.native_client(system))
        with_dead_node = costs_with_dead_node(system, groups, options.idle_seconds, alone)

    kept = beside["requests per second"] / without["requests per second"]
    title = f"puts on {load.connections} connections"
    yield from titled(f"{count:,} idle clients alone", database, alone)
    yield from titled(f"{count:,} idle clients with a dead node", database, with_dead_node)
    yield from titled(f"{title} without idle clients", database, without)
    yield from titled(
        f"{title} beside {count:,} idle clients", database, {"rate, × without": kept, **beside}
    )


def idle(candidates: list[Candidate], options: Options) -> Figures:
    """Measure what clients cost that only hold a lease and a watch."""
    databases = [each for each in candidates if isinstance(each, Database)]
    require_threads(THREADS_PER_IDLE_CLIENT * options.idle_clients)
    completed = dict.fromkeys(databases, 0)
    failed = set()
    for database in in_turns(databases, options.rounds):
        if database in failed:
            continue
        try:
            yield from idle_round(database, options)
            completed[database] += 1
        except (RuntimeError, AssertionError) as error:  # The second is a wait that ran out.
            # A system that fails with this number of clients is a result; the others continue.
            print(f"  {database.name} FAILED with idle clients: {error}", file=sys.stderr)
            failed.add(database)
    if failed:
        title = f"FAILURES with {options.idle_clients:,} idle clients"
        for database, rounds in completed.items():
            yield from titled(title, database, {f"completed rounds of {options.rounds}": rounds})
        raise GoalMissedError("a system has failed; see the row FAILURES")


def patient(candidates: list[Candidate], options: Options) -> Figures:
    """Measure idle clients whose watches may take longer to leave a silent node."""
    databases = [each for each in candidates if isinstance(each, Database)]
    require_threads(THREADS_PER_IDLE_CLIENT * options.idle_clients)
    title = f"{options.idle_clients:,} idle clients with watch_failover={PATIENT_FAILOVER_SECONDS}"
    for database in in_turns(databases, options.rounds):
        with database.started() as system:
            client = database.idle_client(system)
            if isinstance(system, Paxledger):
                if not system.has_default_clients:  # Such a build lacks the option too.
                    continue
                client.append(f"--watch-failover={PATIENT_FAILOVER_SECONDS}s")
            with idle_clients(system, client, options) as groups:
                costs = idle_costs(system, groups, options.idle_seconds)
        yield from titled(title, database, costs)


def upkeep(candidates: list[Candidate], options: Options) -> Figures:
    """Measure the latency of a steady load, at the same rate for all builds."""
    builds = [each for each in candidates if isinstance(each, Build)]
    if not builds:
        return
    settings = f"history: {options.history}"
    rate = options.rate
    if not rate:
        baseline = next((each for each in builds if each.is_commit), builds[-1])
        full = Load(keys=options.upkeep_keys, outstanding=1000, seconds=options.seconds, warm_up=0)
        with baseline.started(settings) as system:
            fill(system, full.keys)
            rates = [system.run(full)["per_second"] for _ in range(options.rounds)]
        for highest in rates:
            yield from titled(
                "puts at the highest rate", baseline, {"requests per second": highest}
            )
        rate = max(1, round(statistics.median(rates) / 3))

    seconds = options.upkeep_seconds
    steady = Load(keys=options.upkeep_keys, rate=rate, connections=4, seconds=seconds, warm_up=0.2)
    events = {"snapshots": "wrote the snapshot", "prunings": "pruned the blocks"}
    for build in in_turns(builds, options.rounds):
        with build.started(settings) as system:
            assert isinstance(system, Paxledger)
            fill(system, steady.keys)
            before = {text: count_in_logs(system, text) for text in events.values()}
            latency = system.run(steady)["latency_ms"]
            figures = {f"{name}, ms": latency[name] for name in ("p50", "p99", "p99.9", "max")}
            for name, text in events.items():
                figures[f"{name} of all nodes"] = count_in_logs(system, text) - before[text]
        yield from titled(f"{seconds} s with upkeep", build, {"puts per second": rate, **figures})
