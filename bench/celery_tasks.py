#!/usr/bin/env python3
"""Compare Celery on three nodes with Celery on one Redis that syncs every write.

    scripts/bench --celery [--rounds N] [--seconds S] [speed] [crash] [memory]

One worker with two processes runs empty tasks, and stores their results. `--seconds` scales the
number of tasks: the default of 4 stands for 2,000 in each round.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import signal
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import features
from celery_app import make_app
from clusters import ROOT, Paxledger, System, wait_for
from features import Figures, wait_for_transactions

TASKS_PER_SECOND = 500
TTL_S = 10
PATIENCE_S = 600


class Redis(System):
    """One server with `appendfsync always`."""

    def command(self, node: int) -> list[str]:
        """The server on loopback."""
        options = (
            f"--bind 127.0.0.1 --port {self.ports[node]} --appendonly yes --appendfsync always"
        )
        return ["redis-server", *options.split(), "--dir", str(self.folder)]

    def is_ready(self, node: int) -> bool:
        """Whether it accepts connections."""
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.ports[node])) == 0

    def is_leader(self, node: int) -> bool:
        """It is alone."""
        return True

    def generator(self, nodes: list[int]) -> list[str]:
        """The load comes from this process."""
        raise NotImplementedError


def url_of(system: System) -> str:
    """The URL of the broker and the backend. It names all nodes, as a user would."""
    if isinstance(system, Paxledger):
        wait_for_transactions(system)
        return f"paxledger://{system.folder}/cluster.yaml?ttl={TTL_S}"
    return f"redis://127.0.0.1:{system.ports[1]}"


@contextlib.contextmanager
def worker(system: System, *options: str) -> Iterator[None]:
    """Start a worker, and kill it at the end."""
    url = url_of(system)
    with (system.folder / "worker.log").open("ab") as log:
        process = subprocess.Popen(
            [sys.executable, "-m", "celery", "-A", "celery_app", "worker", "-c2", *options],
            cwd=ROOT / "bench",
            env={**os.environ, "CELERY_BROKER_URL": url, "CELERY_RESULT_BACKEND": url},
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
    try:
        yield
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def measure(system: System, count: int) -> dict[str, float]:
    """Fill the queue, let a worker empty it, and then send one task at a time."""
    clock = make_app(url_of(system)).tasks["clock"]
    first = clock.delay()
    begin = time.monotonic()
    results = [clock.delay() for _ in range(count)]
    sending = time.monotonic() - begin
    trips = []
    with worker(system):
        # `get` would read all results from Redis as they come, and take time from the worker.
        while not results[-1].ready() and time.monotonic() < begin + PATIENCE_S:
            time.sleep(0.2)
        times = [result.get(10) for result in (first, *results)]
        for _ in range(count // 5):
            begin = time.monotonic()
            clock.delay().get(PATIENCE_S)
            trips.append(time.monotonic() - begin)
    return {
        "tasks sent per second": count / sending,
        "tasks run per second": count / (max(times) - min(times)),
        "ms of delay().get(), median": 1000 * statistics.median(trips),
    }


def speed(folder: Path, options: argparse.Namespace) -> Figures:
    """Each round has new servers."""
    count = round(TASKS_PER_SECOND * options.seconds)
    for number in range(options.rounds):
        with Paxledger(folder / f"own-{number}") as own:
            ours = measure(own, count)
        with Redis(folder / f"redis-{number}", nodes=1) as redis:
            theirs = measure(redis, count)
        for row in ours:
            yield f"{row}; Redis", ours[row], theirs[row]


def crash(folder: Path, options: argparse.Namespace) -> Figures:
    """Redis is not measured: it waits for `visibility_timeout`, by default an hour."""
    for number in range(options.rounds):
        started = folder / f"started-{number}"
        with Paxledger(folder / f"own-{number}") as own, contextlib.ExitStack() as survivors:
            app = make_app(url_of(own))
            app.tasks["hang"].delay(str(started))
            with worker(own):
                wait_for(started.exists, "the task")
                started.unlink()
                survivors.enter_context(worker(own, "-nsecond@bench"))
                wait_for(app.control.inspect(["second@bench"]).ping, "the second worker")
            killed = time.monotonic()
            wait_for(started.exists, "the task to run again")
            taken = time.monotonic() - killed
        yield "seconds until a killed worker's task runs again; the ttl", taken, TTL_S


def memory(folder: Path, options: argparse.Namespace) -> Figures:
    """Once, with five times the tasks of a round, and then with fifty times."""
    batch = round(TASKS_PER_SECOND * options.seconds / 2)
    sizes = []
    with Paxledger(folder / "own") as own, worker(own, "--", "result.expires=(int)5"):
        app = make_app(url_of(own))
        store = app.backend.store
        for batches in (10, 90):
            for _ in range(batches):
                results = [app.tasks["clock"].delay() for _ in range(batch)]
                results[-1].get(PATIENCE_S)
            wait_for(lambda: not store.db.count(store.key("result")), "results to expire")
            sizes.append(own.memory_mib())
    yield f"MiB of a node after {100 * batch:,} tasks; after {10 * batch:,}", sizes[1], sizes[0]


if __name__ == "__main__":
    PARTS: features.Parts = {"speed": speed, "crash": crash, "memory": memory}
    features.main(PARTS, "Compare Celery on Paxledger with Celery on Redis.")
