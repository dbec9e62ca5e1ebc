"""Compare Celery on three nodes with Celery on one Redis that syncs every write.

One worker with two processes runs empty tasks, and stores their results. `--seconds` scales the
number of tasks: the default of 4 stands for 2,000 in each round.
The parts yield whole rounds, so that another commit can take turns with them (turns.py).
"""

from __future__ import annotations

import contextlib
import os
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from celery import Celery

import paxledger
from celery_app import make_app
from clusters import Paxledger, SingleServer, System, wait_for
from features import nodes_of
from option_types import Options
from results import ROOT, compared
from turns import Rounds

TASKS_PER_SECOND = 500
TTL_S = 10
PATIENCE_S = 600
MESSAGE_BYTES = 800  # An empty task has about this size.


class Redis(SingleServer):
    """One server with `appendfsync always`."""

    def command(self, node: int) -> list[str]:
        """The server on loopback."""
        options = (
            f"--bind 127.0.0.1 --port {self.ports[node]} --appendonly yes --appendfsync always"
        )
        return ["redis-server", *options.split(), "--dir", str(self.folder)]

    def generator(self, nodes: list[int]) -> list[str]:
        """The load comes from this process."""
        raise NotImplementedError


def url_of(system: System) -> str:
    """The URL of the broker and the backend. It names all nodes, as a user would."""
    if isinstance(system, Paxledger):
        system.wait_for_transactions()
        return f"paxledger://{system.folder}/cluster.yaml?ttl={TTL_S}"
    return f"redis://127.0.0.1:{system.ports[1]}"


@contextlib.contextmanager
def app_of(system: System) -> Iterator[Celery]:
    """Make an app, and close its client, which would redial the dead nodes in later rounds."""
    app = make_app(url_of(system))
    try:
        yield app
    finally:
        if isinstance(system, Paxledger):
            app.backend.store.db.close()


@contextlib.contextmanager
def worker(system: System, *options: str) -> Iterator[None]:
    """Start a worker with the package that this process measures, and kill it at the end."""
    url = url_of(system)
    settings = {
        "CELERY_BROKER_URL": url,
        "CELERY_RESULT_BACKEND": url,
        "PYTHONPATH": str(Path(paxledger.__file__).parents[1]),
    }
    with (system.folder / "worker.log").open("ab") as log:
        process = subprocess.Popen(
            [sys.executable, "-m", "celery", "-A", "celery_app", "worker", "-c2", *options],
            cwd=ROOT / "bench",
            env={**os.environ, **settings},
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
    try:
        yield
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def bare_send_ms(system: System, app: Celery, count: int) -> float:
    """Return the mean time of the one write that `delay()` cannot do without."""
    if isinstance(system, Paxledger):
        send = app.backend.store.db.topic("bare").publish
    else:
        send = partial(app.backend.client.lpush, "bare")
    message = os.urandom(MESSAGE_BYTES)
    begin = time.monotonic()
    for _ in range(count):
        send(message)
    return 1000 * (time.monotonic() - begin) / count


def measure(system: System, app: Celery, count: int) -> dict[str, float]:
    """Fill the queue, let a worker empty it, and then send one task at a time."""
    clock = app.tasks["clock"]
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
        "ms to send a message without Celery": bare_send_ms(system, app, count // 2),
    }


def speed(folder: Path, options: Options) -> Rounds:
    """Each round has new servers."""
    count = round(TASKS_PER_SECOND * options.seconds)
    for number in range(options.rounds):
        with nodes_of(folder / f"own-{number}", options) as own, app_of(own) as app:
            ours = measure(own, app, count)
        theirs = {}
        if not options.build.is_commit:
            with Redis(folder / f"redis-{number}") as redis, app_of(redis) as app:
                theirs = measure(redis, app, count)
        figures = []
        for row, value in ours.items():
            figures += compared(row, value, "Redis", theirs.get(row))
        yield figures


def crash(folder: Path, options: Options) -> Rounds:
    """Redis is not measured: it waits for `visibility_timeout`, by default an hour."""
    for number in range(options.rounds):
        started = folder / f"started-{number}"
        nodes = nodes_of(folder / f"own-{number}", options)
        with nodes as own, contextlib.ExitStack() as survivors:
            app = survivors.enter_context(app_of(own))
            app.tasks["hang"].delay(str(started))
            with worker(own):
                wait_for(started.exists, "the task")
                started.unlink()
                survivors.enter_context(worker(own, "-nsecond@bench"))
                wait_for(app.control.inspect(["second@bench"]).ping, "the second worker")
            killed = time.monotonic()
            wait_for(started.exists, "the task to run again")
            taken = time.monotonic() - killed
        yield compared("seconds until a killed worker's task runs again", taken, "ttl", TTL_S)


def memory(folder: Path, options: Options) -> Rounds:
    """Once, with five times the tasks of a round, and then with fifty times."""
    batch = round(TASKS_PER_SECOND * options.seconds / 2)
    sizes = []
    with nodes_of(folder / "own", options) as own, worker(own, "--", "result.expires=(int)5"):
        app = make_app(url_of(own))
        store = app.backend.store
        for batches in (10, 90):
            for _ in range(batches):
                results = [app.tasks["clock"].delay() for _ in range(batch)]
                results[-1].get(PATIENCE_S)
            wait_for(lambda: not store.db.count(store.key("result")), "results to expire")
            sizes.append(own.memory_mib())
    yield compared(f"MiB of a node after {100 * batch:,} tasks", sizes[1], "a tenth", sizes[0])
