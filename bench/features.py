#!/usr/bin/env python3
"""Measure transactions, ranges, the history and the Python client.

    .venv/bin/python bench/features.py [OPTION…] [PART…]

Each figure is a ratio within a round: to etcd, to release a7a69db, or to Paxledger itself.
The last release runs every part too (turns.py). `make bench` builds what is needed.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterator
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Any

import paxledger
import results
import turns
from clusters import ROOT, Etcd, Load, Paxledger
from turns import Rounds

RELEASE = ROOT / "build/releases/a7a69db"
VALUE = bytes(256)
BATCH_KEYS = 1800  # of `paxledger bench --workload batch`
Figures = Iterator[tuple[str, float, float]]  # the row, the value, and what it is compared with


def address(system: Paxledger) -> str:
    """That of the leader."""
    return f"127.0.0.1:{system.ports[system.leader()]}"


def wait_for_transactions(system: Paxledger) -> None:
    """A new cluster raises its version first."""
    while True:
        with paxledger.Client(address(system)) as db:
            if db.admin("status", node=0)["versions"]["cluster"] > 1:
                return
        time.sleep(0.1)


def nodes_of(folder: Path, options: argparse.Namespace) -> Paxledger:
    """Return nodes of the build that this process measures."""
    return Paxledger(folder, programs=options.build.folder)


def etcd_beside(folder: Path, options: argparse.Namespace) -> Etcd | nullcontext[None]:
    """Return etcd, except beside the last release: it is measured once in each round."""
    return nullcontext() if options.is_release else Etcd(folder)


def measures_a7a69db(options: argparse.Namespace) -> bool:
    """Whether this process measures that release too."""
    return not (options.is_release or options.without_a7a69db)


def against_etcd(folder: Path, options: argparse.Namespace) -> Rounds:
    """Transactions and ranges."""
    load = Load(seconds=options.seconds, warm_up=options.seconds / 4)
    loads = {
        "transactions per second, 64 outstanding; etcd": replace(load, workload="txn"),
        "ranges of 1,000 keys per second, 16 outstanding; etcd": replace(
            load, workload="range", outstanding=16
        ),
    }
    with nodes_of(folder / "own", options) as own, etcd_beside(folder / "etcd", options) as etcd:
        wait_for_transactions(own)
        for _ in range(options.rounds):
            yield [
                (row, own.run(each)["per_second"], etcd.run(each)["per_second"] if etcd else 0)
                for row, each in loads.items()
            ]


def ledger_bytes(system: Paxledger) -> int:
    """Of the files that grow with each write, at node 1."""
    files = (system.folder / "data/node-1").glob("*/*")
    return sum(each.stat().st_size for each in files if each.suffix in (".blocks", ".history"))


def against_release(folder: Path, options: argparse.Namespace) -> Rounds:
    """What the history costs a plain put."""
    load = Load(seconds=options.seconds, warm_up=options.seconds / 4)
    with (
        nodes_of(folder / "own", options) as own,
        Paxledger(folder / "release", programs=RELEASE / "build/bin")
        if measures_a7a69db(options)
        else nullcontext() as release,
    ):
        writes = {own: 0, release: 0}

        def put(system: Paxledger, outstanding: int) -> float:
            run = system.run(replace(load, outstanding=outstanding))
            writes[system] += run["completed"] + run["warm_up"]["completed"]
            return float(run["per_second"])

        for _ in range(options.rounds):
            yield [
                (
                    f"puts per second, {count:,} outstanding; a7a69db",
                    put(own, count),
                    put(release, count) if release else 0,
                )
                for count in (64, 1000)
            ]
        while writes[own] < options.writes:  # the history of the last ones is still in memory
            put(own, 1000)
        other = ledger_bytes(release) / writes[release] if release else 0
        yield [("bytes on disk per put; a7a69db", ledger_bytes(own) / writes[own], other)]


def history_ms(folder: Path, writes: int, options: argparse.Namespace) -> Iterator[float]:
    """Of a key whose ten changes are spread over a ledger with deletes, in each round."""
    with nodes_of(folder, options) as system:
        wait_for_transactions(system)
        with paxledger.Client(address(system), timeout=60) as db:
            for number in range(10):
                db.put("watched", str(number))
                db.put_many((f"k/{i * 7919 % 100_000}", b"v") for i in range(writes // 10))
                db.delete_prefix("k/1")
            for _ in range(options.rounds):
                times = []
                for _ in range(200):
                    began = time.perf_counter()
                    assert len(list(db.history("watched"))) == 10
                    times.append(1000 * (time.perf_counter() - began))
                yield statistics.median(times)


def history(folder: Path, options: argparse.Namespace) -> Rounds:
    """How the history of a key depends on the length of the ledger."""
    row = f"history of ten changes among {10 * options.writes:,} writes, ms; a tenth"
    short = list(history_ms(folder / "short", options.writes, options))
    long = history_ms(folder / "long", 10 * options.writes, options)
    for value, other in zip(long, short, strict=True):
        yield [(row, value, other)]


def put_with_futures(node: str, count: int) -> None:
    """With 256 outstanding."""
    with paxledger.Client(node) as db:
        pending: deque[Any] = deque()
        for number in range(count):
            pending.append(db.futures.put(f"bench/{number % 10_000:08}", VALUE))
            if len(pending) == 256:
                pending.popleft().result()
        for future in pending:
            future.result()


def put_with_asyncio(node: str, count: int) -> None:
    """With 256 outstanding."""

    async def main() -> None:
        async def work(first: int) -> None:
            for number in range(first, count, 256):
                await db.put(f"bench/{number % 10_000:08}", VALUE)

        async with paxledger.AsyncClient(node) as db:
            await asyncio.gather(*map(work, range(256)))

    asyncio.run(main())


def print_processor_us(kind: str, node: str, count: int) -> None:
    """Of all threads of this process, for one put."""
    began = time.process_time()
    {"futures": put_with_futures, "asyncio": put_with_asyncio}[kind](node, count)
    print(1e6 * (time.process_time() - began) / count)


def python(folder: Path, options: argparse.Namespace) -> Rounds:
    """Many puts from Python."""

    def processor_us(kind: str, package: Path) -> float:
        arguments = (kind, address(system), options.writes // 10)
        code = f"import features; features.print_processor_us{arguments!r}"
        path = os.pathsep.join(str(each) for each in (package, ROOT / "bench"))
        return float(
            subprocess.check_output(
                [sys.executable, "-c", code], env={**os.environ, "PYTHONPATH": path}
            )
        )

    with nodes_of(folder / "own", options) as system:
        wait_for_transactions(system)
        batches = Load(
            workload="batch", outstanding=1, connections=1, seconds=options.seconds / 2, warm_up=0
        )
        for _ in range(options.rounds):
            found = system.run(batches)
            with paxledger.Client(address(system)) as db:
                began = time.perf_counter()
                count = db.put_many(
                    (f"bench/{i % 10_000:08}", VALUE) for i in range(options.writes // 2)
                )
                rate = count / (time.perf_counter() - began)
            row = "keys per second of put_many in Python; C++"
            figures = [(row, rate, found["per_second"] * BATCH_KEYS)]
            for kind in ("futures", "asyncio"):
                row = f"processor time of a put through {kind}, µs; a7a69db"
                value = processor_us(kind, options.build.python_path)
                other = processor_us(kind, RELEASE / "package") if measures_a7a69db(options) else 0
                figures.append((row, value, other))
            yield figures


Parts = dict[str, Callable[[Path, argparse.Namespace], Figures]]
PARTS: dict[str, turns.Part] = {
    "etcd": against_etcd,
    "release": against_release,
    "history": history,
    "python": python,
}


def main(parts: Parts, description: str) -> None:
    """Measure the parts that the command line names, and print a table."""
    measure_parts(parts, options_of(parts, argparse.ArgumentParser(description=description)))


def options_of(parts: Collection[str], parser: argparse.ArgumentParser) -> argparse.Namespace:
    """Add the common options, and parse the command line."""
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(parts))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=4, help="of each load")
    parser.add_argument("--writes", type=int, default=1_000_000, help="of the shorter ledger")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(parts):
        parser.error(f"unknown part: {unknown.pop()}")
    return options


def measure_parts(parts: Parts, options: argparse.Namespace) -> None:
    """Measure the chosen parts, or all, and print a table."""
    rows: dict[str, list[tuple[float, float]]] = defaultdict(list)
    for part in options.parts or parts:
        with tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder:
            for row, value, other in parts[part](Path(folder), options):
                print(f"  {row:<64} {value:>12,.2f} {other:>12,.2f}", file=sys.stderr, flush=True)
                rows[row].append((value, other))
    print("| figure; compared with | Paxledger | the other | ratio |\n|---|---|---|---|")
    for row, pairs in rows.items():
        ratio = statistics.median(value / other for value, other in pairs)
        values, others = zip(*pairs, strict=True)
        print(f"| {row} | {results.spread(values)} | {results.spread(others)} | {ratio:.2f} |")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Measure transactions, ranges, history, Python.")
    parser.add_argument("--without-a7a69db", action="store_true", help="leave that release out")
    turns.measure_parts(PARTS, options_of(PARTS, parser))
