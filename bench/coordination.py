"""Measure watches, leases and locks.

Each figure is a ratio within a round: to etcd, or to Paxledger itself. The parts yield whole
rounds, so that another commit can take turns with them (turns.py).
"""

from __future__ import annotations

import contextlib
import shutil
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import paxledger
from clusters import Load, Paxledger, System, http_answer, wait_for
from features import etcd_beside, nodes_of
from option_types import Options
from results import ROOT, compared
from turns import Rounds

AGAINST_ETCD = {
    "events": "events per second to 100 watchers of one prefix, 64 puts outstanding",
    "many-events": "the same with 1,000 puts outstanding",
    "delay": "99th percentile from put to event at 1,000 puts/s, ms",
    "lone-delay": "the same for lone puts, watched through a follower, ms",
    "hand-overs": "hand-overs of one lock among 16 clients per second",
    "renewals": "renewals per second, 10,000 leases of 16 clients",
    "single-renewals": "the same with one lease per request, 64 outstanding",
}


def measure(system: System, what: str, seconds: float) -> float:
    """Run one load with the system's own client."""
    if isinstance(system, Paxledger):
        program = system.programs.parent / "release/bench/paxledger_coordination"
    else:
        program = ROOT / "build/bench/etcd_coordination"
    nodes = system.address()
    watched = system.address(system.follower()) if what == "lone-delay" else nodes
    return float(subprocess.check_output([program, what, nodes, watched, str(seconds)]))


def against_etcd(folder: Path, options: Options) -> Rounds:
    """Each load on new clusters, so that none pays for what another has left."""
    for what in options.load or AGAINST_ETCD:
        with (
            nodes_of(folder / f"own-{what}", options) as own,
            etcd_beside(folder / f"etcd-{what}", options) as etcd,
        ):
            own.wait_for_transactions()
            for _ in range(options.rounds):
                value = measure(own, what, options.seconds)
                other = measure(etcd, what, options.seconds) if etcd else None
                time.sleep(3 * (what == "hand-overs"))  # the last holders' leases expire
                yield compared(AGAINST_ETCD[what], value, "etcd", other)


def metric(system: Paxledger, name: str, node: int | None = None) -> float:
    """Of a node, by default the leader."""
    lines = http_answer(system.http[node or system.leader()], "/metrics").splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(f"paxledger_{name} "))


@contextlib.contextmanager
def watching(system: Paxledger, prefixes: list[str]) -> Iterator[None]:
    """Watches at the leader that nobody reads, at most 10,000 per client."""
    with contextlib.ExitStack() as stack:
        watches: list[paxledger.Watch] = []
        for first in range(0, len(prefixes), 10_000):
            db = stack.enter_context(paxledger.Client(system.address(system.leader()), timeout=30))
            with ThreadPoolExecutor(16) as pool:
                watches += pool.map(db.watch, prefixes[first : first + 10_000])
        yield


def idle_prefixes(count: int) -> list[str]:
    """They lie between the keys of the load."""
    return [f"bench/{number % 10_000:08}/{number}" for number in range(count)]


def beside_watchers(folder: Path, options: Options) -> Rounds:
    """What watchers that get nothing, or read nothing, cost a put."""
    load = Load(seconds=options.seconds, warm_up=options.seconds / 4)
    idle = 100 if options.tiny else 10_000
    cases = {f"{idle:,} idle watchers": idle_prefixes(idle), "one that never reads": ["bench/"]}
    with nodes_of(folder / "own", options) as system:
        system.wait_for_transactions()
        for _ in range(options.rounds):
            figures = []
            for case, prefixes in cases.items():
                without = system.run(load)["per_second"]
                with watching(system, prefixes):
                    value = system.run(load)["per_second"]
                wait_for(lambda: metric(system, "watches") == 0, "the last watches to end")
                figures += compared(f"puts per second with {case}", value, "without", without)
            yield figures


def put_expiring(system: Paxledger, count: int, end: float) -> None:
    """Put keys, each with a lease of its own that is due at `end`."""
    with paxledger.Client(system.address(), timeout=30) as db:
        for first in range(0, count, 2000):
            keys = (f"expiring/{number:08}" for number in range(first, first + 2000))
            for put in [db.futures.put(key, b"v", ttl=end - time.monotonic()) for key in keys]:
                put.result()


def mass_expiry(folder: Path, options: Options) -> Rounds:
    """100,000 leases expire at once during 1,000 puts per second; none may fail."""

    def elections() -> float:
        return sum(metric(system, "elections_total", node) for node in system.ports)

    count = 2000 if options.tiny else 100_000
    load = Load(rate=1000, seconds=4, warm_up=0)
    with nodes_of(folder / "own", options) as system:
        system.wait_for_transactions()
        for _ in range(options.rounds):
            before, end = elections(), time.monotonic() + 12
            put_expiring(system, count, end)
            quiet = system.run(load)
            time.sleep(max(0, end - 1 - time.monotonic()))
            leases = metric(system, "leases")
            found = system.run(load)
            problems = elections() - before, found["failed"], metric(system, "leases")
            if leases != count or any(problems):
                raise RuntimeError(f"{leases} leases; elections, failed, left: {problems}")
            row = f"slowest put while {count:,} leases expire, ms"
            yield compared(row, found["latency_ms"]["max"], "before", quiet["latency_ms"]["max"])


def bytes_each(folder: Path, what: str, count: int, options: Options) -> float:
    """By how much the memory of a new leader grows for each watcher or lease."""
    with nodes_of(folder, options) as system:
        system.wait_for_transactions()
        leader = system.processes[system.leader()]
        before = leader.memory_info().rss
        with watching(system, idle_prefixes(count * (what == "watches"))):
            put_expiring(system, count * (what == "leases"), time.monotonic() + 3600)
            wait_for(lambda: metric(system, what) >= 0.99 * count, what)
            return float(leader.memory_info().rss - before) / count


def memory(folder: Path, options: Options) -> Rounds:
    """It must grow no faster than watchers and leases."""
    watches, leases = (100, 2000) if options.tiny else (10_000, 100_000)
    for what, count in (("watches", watches), ("leases", leases)):
        for _ in range(options.rounds):
            many = bytes_each(folder / what / "many", what, 10 * count, options)
            few = bytes_each(folder / what / "few", what, count, options)
            shutil.rmtree(folder / what)
            row = f"bytes of memory for each of {10 * count:,} {what}"
            yield compared(row, many, "a tenth", few)
