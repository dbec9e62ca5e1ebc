"""Measure this machine's SHA-256 and synced writes, and the puts per second that each allows.

The limits hold for three nodes on this machine that hash a value once, or write it once, and do
nothing else. Threads suffice, since Python releases its lock while it hashes and while it writes.
"""

from __future__ import annotations

import hashlib
import itertools
import os
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from large_values import OUTSTANDING
from option_types import Options
from results import Figure, Figures, size_text

NODES = 3
HASHED_BYTES = 1 << 20
FILE_BYTES = 16 << 20  # the default size of a file of the write-ahead log

Step = Callable[[], object]


def steps_per_second(steps: Sequence[Step], seconds: float) -> float:
    """Repeat each step in a thread of its own. Return the rate of all together."""
    begin = time.perf_counter()

    def repeat(step: Step) -> int:
        count = 0
        while count == 0 or time.perf_counter() < begin + seconds:
            step()
            count += 1
        return count

    with ThreadPoolExecutor(len(steps)) as pool:
        return sum(pool.map(repeat, steps)) / (time.perf_counter() - begin)


def hashed_bytes_per_second(threads: int, seconds: float) -> float:
    """Return the speed of OpenSSL's SHA-256."""
    data = os.urandom(HASHED_BYTES)
    return HASHED_BYTES * steps_per_second([lambda: hashlib.sha256(data)] * threads, seconds)


@contextmanager
def synced_writer(path: Path, size: int) -> Iterator[Step]:
    """Give a step that overwrites the next piece of an existing file and syncs, as the log does."""
    data = os.urandom(size)
    offsets = range(0, FILE_BYTES, size)
    with path.open("wb", buffering=0) as file:
        for _ in offsets:
            file.write(data)
        os.fsync(file)
        endless_offsets = itertools.cycle(offsets)

        def write() -> None:
            os.pwrite(file.fileno(), data, next(endless_offsets))
            os.fdatasync(file)

        yield write


def syncs_per_second(folder: Path, writers: int, size: int, seconds: float) -> float:
    """Return the rate of each writer, on average, while all write to files of their own."""
    with ExitStack() as stack:
        files = [folder / f"log-{number}" for number in range(writers)]
        steps = [stack.enter_context(synced_writer(file, size)) for file in files]
        return steps_per_second(steps, seconds) / writers


def limits(folder: Path, options: Options) -> Figures:
    """Measure both limits. At best, all outstanding puts share one sync."""
    seconds = options.seconds
    for _ in range(options.rounds):
        yield Figure("SHA-256 on one core, MB/s", hashed_bytes_per_second(1, seconds) / 1e6)
        hashed = hashed_bytes_per_second(len(os.sched_getaffinity(0)), seconds)
        yield Figure("SHA-256 on all cores, MB/s", hashed / 1e6)
        small = syncs_per_second(folder, 1, 4096, seconds)
        yield Figure("synced writes of 4 KiB per second", small)
        large = syncs_per_second(folder, 1, FILE_BYTES, seconds)
        yield Figure(f"synced writes of {size_text(FILE_BYTES)}, MB/s", large * FILE_BYTES / 1e6)
        for size in options.value_bytes:
            puts = f"puts of {size_text(size)} per second"
            yield Figure(f"{puts} that SHA-256 allows", hashed / NODES / size)
            syncs = syncs_per_second(folder, NODES, OUTSTANDING * size, seconds)
            yield Figure(f"{puts} that the disk allows", OUTSTANDING * syncs)
