"""Measure transactions, ranges, the history and the Python client.

Each figure is a ratio within a round: to etcd, to release a7a69db, or to Paxledger itself.
The parts yield whole rounds, so that another commit can take turns with them (turns.py).
"""

from __future__ import annotations

import asyncio
import os
import statistics
import subprocess
import sys
import time
from collections import deque
from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Any

import paxledger
from clusters import Etcd, Load, Paxledger
from option_types import Options
from results import ROOT, compared
from turns import Rounds

RELEASE = ROOT / "build/releases/a7a69db"
VALUE = bytes(256)
BATCH_KEYS = 1800  # of `paxledger bench --workload batch`


def nodes_of(folder: Path, options: Options) -> Paxledger:
    """Return nodes of the build that this process measures."""
    return Paxledger(folder, programs=options.build.folder)


def etcd_beside(folder: Path, options: Options) -> Etcd | nullcontext[None]:
    """Return etcd, except beside another commit: it is measured once in each round."""
    return nullcontext() if options.build.is_commit else Etcd(folder)


def measures_a7a69db(options: Options) -> bool:
    """Whether this process measures that release too."""
    return not (options.build.is_commit or options.without_a7a69db)


def against_etcd(folder: Path, options: Options) -> Rounds:
    """Transactions and ranges."""
    load = Load(seconds=options.seconds, warm_up=options.seconds / 4)
    loads = {
        "transactions per second, 64 outstanding": replace(load, workload="txn"),
        "ranges of 1,000 keys per second, 16 outstanding": replace(
            load, workload="range", outstanding=16
        ),
    }
    with nodes_of(folder / "own", options) as own, etcd_beside(folder / "etcd", options) as etcd:
        own.wait_for_transactions()
        for _ in range(options.rounds):
            figures = []
            for row, each in loads.items():
                value = own.run(each)["per_second"]
                other = etcd.run(each)["per_second"] if etcd else None
                figures += compared(row, value, "etcd", other)
            yield figures


def ledger_bytes(system: Paxledger) -> int:
    """Of the files that grow with each write, at node 1."""
    files = (system.folder / "data/node-1").glob("*/*")
    return sum(each.stat().st_size for each in files if each.suffix in (".blocks", ".history"))


def against_release(folder: Path, options: Options) -> Rounds:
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
            figures = []
            for count in (64, 1000):
                row, value = f"puts per second, {count:,} outstanding", put(own, count)
                figures += compared(row, value, "a7a69db", put(release, count) if release else None)
            yield figures
        while writes[own] < options.writes:  # the history of the last ones is still in memory
            put(own, 1000)
        other = ledger_bytes(release) / writes[release] if release else None
        yield compared("bytes on disk per put", ledger_bytes(own) / writes[own], "a7a69db", other)


def history_ms(folder: Path, writes: int, options: Options) -> Iterator[float]:
    """Of a key whose ten changes are spread over a ledger with deletes, in each round."""
    with nodes_of(folder, options) as system:
        system.wait_for_transactions()
        with paxledger.Client(system.address(), timeout=60) as db:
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


def history(folder: Path, options: Options) -> Rounds:
    """How the history of a key depends on the length of the ledger."""
    row = f"history of ten changes among {10 * options.writes:,} writes, ms"
    short = list(history_ms(folder / "short", options.writes, options))
    long = history_ms(folder / "long", 10 * options.writes, options)
    for value, other in zip(long, short, strict=True):
        yield compared(row, value, "a tenth", other)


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


def python(folder: Path, options: Options) -> Rounds:
    """Many puts from Python."""

    def processor_us(kind: str, package: Path) -> float:
        arguments = (kind, system.address(), options.writes // 10)
        code = f"import features; features.print_processor_us{arguments!r}"
        path = os.pathsep.join(str(each) for each in (package, ROOT / "bench", ROOT / "tests/e2e"))
        return float(
            subprocess.check_output(
                [sys.executable, "-c", code], env={**os.environ, "PYTHONPATH": path}
            )
        )

    with nodes_of(folder / "own", options) as system:
        system.wait_for_transactions()
        batches = Load(
            workload="batch", outstanding=1, connections=1, seconds=options.seconds / 2, warm_up=0
        )
        for _ in range(options.rounds):
            found = system.run(batches)
            with paxledger.Client(system.address()) as db:
                began = time.perf_counter()
                count = db.put_many(
                    (f"bench/{i % 10_000:08}", VALUE) for i in range(options.writes // 2)
                )
                rate = count / (time.perf_counter() - began)
            row = "keys per second of put_many in Python"
            figures = compared(row, rate, "C++", found["per_second"] * BATCH_KEYS)
            for kind in ("futures", "asyncio"):
                row = f"processor time of a put through {kind}, µs"
                value = processor_us(kind, options.build.python_path)
                has_other = measures_a7a69db(options)
                other = processor_us(kind, RELEASE / "package") if has_other else None
                figures += compared(row, value, "a7a69db", other)
            yield figures
