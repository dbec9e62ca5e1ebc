#!/usr/bin/env python3
"""Measure watches, leases and locks.

    .venv/bin/python bench/coordination.py [OPTION…] [PART…]

Each figure is a ratio within a round: to etcd, or to Paxledger itself. `make bench` builds what is
needed.
"""

from __future__ import annotations

import argparse
import contextlib
import itertools
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import features
import paxledger
from clusters import ROOT, Etcd, Load, Paxledger, System, http_answer, wait_for
from features import Figures, address, wait_for_transactions

PROGRAMS = {
    Paxledger: ROOT / "build/release/bench/paxledger_coordination",
    Etcd: ROOT / "build/bench/etcd_coordination",
}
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
    """Run one load of `PROGRAMS`."""
    watched = system.follower() if what == "lone-delay" else system.leader()
    nodes = (f"127.0.0.1:{system.ports[node]}" for node in (system.leader(), watched))
    return float(subprocess.check_output([PROGRAMS[type(system)], what, *nodes, str(seconds)]))


def against_etcd(folder: Path, options: argparse.Namespace) -> Figures:
    """Each load on new clusters, so that none pays for what another has left."""
    for what, row in AGAINST_ETCD.items():
        with Paxledger(folder / f"own-{what}") as own, Etcd(folder / f"etcd-{what}") as etcd:
            wait_for_transactions(own)
            for _ in range(options.rounds):
                found = (measure(system, what, options.seconds) for system in (own, etcd))
                yield f"{row}; etcd", next(found), next(found)
                time.sleep(3 * (what == "hand-overs"))  # the last holders' leases expire


def metric(system: Paxledger, name: str, node: int | None = None) -> float:
    """Of a node, by default the leader."""
    lines = http_answer(system.http[node or system.leader()], "/metrics").splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(f"paxledger_{name} "))


@contextlib.contextmanager
def watching(system: Paxledger, prefixes: list[str]) -> Iterator[None]:
    """Watches that nobody reads, at most 10,000 per client."""
    with contextlib.ExitStack() as stack:
        watches: list[paxledger.Watch] = []
        for first in range(0, len(prefixes), 10_000):
            db = stack.enter_context(paxledger.Client(address(system), timeout=30))
            with ThreadPoolExecutor(16) as pool:
                watches += pool.map(db.watch, prefixes[first : first + 10_000])
        yield


def idle_prefixes(count: int) -> list[str]:
    """They lie between the keys of the load."""
    return [f"bench/{number % 10_000:08}/{number}" for number in range(count)]


def beside_watchers(folder: Path, options: argparse.Namespace) -> Figures:
    """What watchers that get nothing, or read nothing, cost a put."""
    load = Load(seconds=options.seconds, warm_up=options.seconds / 4)
    cases = {"10,000 idle watchers": idle_prefixes(10_000), "one that never reads": ["bench/"]}
    with Paxledger(folder / "own") as system:
        wait_for_transactions(system)
        for _, (case, prefixes) in itertools.product(range(options.rounds), cases.items()):
            wait_for(lambda: metric(system, "watches") == 0, "the last watches to end")
            without = system.run(load)["per_second"]
            with watching(system, prefixes):
                yield (
                    f"puts per second with {case}; without",
                    system.run(load)["per_second"],
                    without,
                )


def put_expiring(system: Paxledger, count: int, end: float) -> None:
    """Put keys, each with a lease of its own that is due at `end`."""
    with paxledger.Client(address(system), timeout=30) as db:
        for first in range(0, count, 2000):
            keys = (f"expiring/{number:08}" for number in range(first, first + 2000))
            for put in [db.futures.put(key, b"v", ttl=end - time.monotonic()) for key in keys]:
                put.result()


def mass_expiry(folder: Path, options: argparse.Namespace) -> Figures:
    """100,000 leases expire at once during 1,000 puts per second; none may fail."""

    def elections() -> float:
        return sum(metric(system, "elections_total", node) for node in system.ports)

    load = Load(rate=1000, seconds=4, warm_up=0)
    with Paxledger(folder / "own") as system:
        wait_for_transactions(system)
        for _ in range(options.rounds):
            before, end = elections(), time.monotonic() + 12
            put_expiring(system, 100_000, end)
            quiet = system.run(load)
            time.sleep(max(0, end - 1 - time.monotonic()))
            leases = metric(system, "leases")
            found = system.run(load)
            problems = elections() - before, found["failed"], metric(system, "leases")
            if leases != 100_000 or any(problems):
                raise RuntimeError(f"{leases} leases; elections, failed, left: {problems}")
            yield (
                "slowest put while 100,000 leases expire, ms; before",
                found["latency_ms"]["max"],
                quiet["latency_ms"]["max"],
            )


def bytes_each(folder: Path, what: str, count: int) -> float:
    """By how much the memory of a new leader grows for each watcher or lease."""
    with Paxledger(folder) as system:
        wait_for_transactions(system)
        leader = system.processes[system.leader()]
        before = leader.memory_info().rss
        with watching(system, idle_prefixes(count * (what == "watches"))):
            put_expiring(system, count * (what == "leases"), time.monotonic() + 3600)
            wait_for(lambda: metric(system, what) >= 0.99 * count, what)
            return float(leader.memory_info().rss - before) / count


def memory(folder: Path, options: argparse.Namespace) -> Figures:
    """It must grow no faster than watchers and leases."""
    for what, count in (("watches", 10_000), ("leases", 100_000)):
        many, few = (bytes_each(folder / f"{what}-{n}", what, n) for n in (10 * count, count))
        yield f"bytes of memory for each of {10 * count:,} {what}; of a tenth", many, few


if __name__ == "__main__":
    features.main(
        {"etcd": against_etcd, "idle": beside_watchers, "expiry": mass_expiry, "memory": memory},
        "Measure watches, leases and locks.",
    )
