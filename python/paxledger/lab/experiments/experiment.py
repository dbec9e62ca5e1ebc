"""Runs a workload and a schedule against a cluster, and records what happens.

A `Run` has three threads: one sends the requests, one samples the status of the nodes, and one
performs the schedule. Each only appends to its own records, so `result()` can copy them at any
time. One event stops all three.
"""

from __future__ import annotations

import secrets
import threading
import time
import warnings
from collections.abc import Iterable, Sequence
from concurrent.futures import wait
from random import Random
from typing import Any

from paxledger.aio import AsyncClient
from paxledger.cluster.local import Cluster
from paxledger.cluster.status import NodeStatus
from paxledger.errors import ClosedError
from paxledger.lab.experiments.linearizability import judge
from paxledger.lab.experiments.load import PENDING_MAX, Load
from paxledger.lab.experiments.load_faults import LoadFaults
from paxledger.lab.experiments.result import Result
from paxledger.lab.experiments.workload import Workload
from paxledger.lab.schedule import Action, Player
from paxledger.lab.threads import in_thread

_FILL_BATCH = 256


def start(
    cluster: Cluster,
    workload: Workload | Sequence[Workload],
    schedule: Action | Iterable[Action] = (),
    *,
    seed: int | None = None,
    interval: float = 0.1,
    check: bool = False,
) -> Run:
    """Start an experiment in the background. It runs until `stop` is called.

    Everything that breaks the cluster meanwhile is recorded, whether the schedule does it or you.

    Args:
        cluster: A running cluster. For a simulated one, use `paxledger.sim.run`.
        workload: What clients do; several workloads run at the same time.
        schedule: What to do when: `at(2, "kill leader")`, `every(5, "cut 1 2", duration=1)`.
        seed: Determines keys, values and random nodes; None for a random one.
        interval: Seconds between samples of the state of the nodes.
        check: Record the values, and judge at the end whether they are linearizable.

    Raises:
        TypeError: The cluster is simulated.
        ValueError: The schedule or the workload names an unknown node.
        NoQuorum: The cluster does not serve, so that the first keys could not be written.

    Example:
        >>> run = start(cluster, phonebook(rate=500))
        >>> fault = cluster.kill("leader")
        >>> run.stop().faults["kind"].tolist()
        ['kill']
    """
    return Run(cluster, workload, schedule, seed=seed, interval=interval, check=check)


def run(
    cluster: Cluster,
    workload: Workload | Sequence[Workload],
    schedule: Action | Iterable[Action] = (),
    *,
    duration: float = 10.0,
    seed: int | None = None,
    interval: float = 0.1,
    check: bool = False,
) -> Result:
    """Run an experiment for some seconds, and return what happened. See `start`.

    Example:
        >>> schedule = [at(0.2, "pause follower", duration=0.2)]
        >>> run(cluster, Workload(rate=100), schedule, duration=0.6).faults["kind"].tolist()
        ['pause']
    """
    running = start(cluster, workload, schedule, seed=seed, interval=interval, check=check)
    try:
        running.wait(duration)
    finally:
        result = running.stop()
    return result


class Run:
    """An experiment that runs in the background. Made by `start`."""

    def __init__(
        self,
        cluster: Cluster,
        workload: Workload | Sequence[Workload],
        schedule: Action | Iterable[Action],
        *,
        seed: int | None,
        interval: float,
        check: bool = False,
    ) -> None:
        if not isinstance(cluster, Cluster):
            raise TypeError(
                f"expected a paxledger.Cluster, not {type(cluster).__name__}; "
                "for a simulated experiment use paxledger.sim.run"
            )
        self._cluster = cluster
        self._workloads = [workload] if isinstance(workload, Workload) else list(workload)
        self._seed = secrets.randbits(32) if seed is None else seed
        self._interval = interval
        self._clients = LoadFaults(cluster, self._workloads, self._seed, self._now)
        self._player = Player(cluster, Random(f"{self._seed}/schedule"), self._now, self._clients)
        self._schedule = self._player.add(schedule)
        self._states: list[tuple[Any, ...]] = []
        self._stopped = threading.Event()
        self._duration: float | None = None
        self._load = Load(
            self._workloads,
            self._connect,
            self._seed,
            self._now,
            self._stopped,
            records_values=check,
            faults=self._clients if self._clients.is_used else None,
        )
        self._since: int | None = None  # With `check`, this is the revision before the run.
        self._verdict: dict[str, Any] = {}
        if check:
            with cluster.client() as db:
                self._since = db.commit().revision
        for each in self._workloads:
            self._fill(each)
        self._zero = time.monotonic()
        self._threads = [
            in_thread(work) for work in (self._load.run, self._watch_nodes, self._play)
        ]

    def wait(self, timeout: float) -> None:
        """Wait some seconds, or until the experiment ends early."""
        self._stopped.wait(timeout)

    def stop(self) -> Result:
        """Stop sending requests, wait for the last answers, and return what happened.

        Example:
            >>> result = start(cluster, Workload(concurrency=2)).stop()
        """
        self._stopped.set()
        self._duration = self._duration or self._now()
        wait(self._threads[-1:])  # The schedule must end first, or it could cut a client off again.
        self._clients.mend()
        wait(self._threads)
        for thread in self._threads:
            thread.result()  # This raises the thread's exception, if it had one.
        if self._since is not None and not self._verdict:
            self._verdict = judge(self._cluster, self._load.values or [], self._since)
        result = self.result()
        for note in result.metadata["notes"]:
            warnings.warn(note, stacklevel=2)
        return result

    def result(self) -> Result:
        """Return what has happened so far.

        Example:
            >>> run = start(cluster, Workload(rate=100))
            >>> len(run.result().operations) <= len(run.stop().operations)
            True
        """
        notes = list(self._player.failures)
        if self._load.full:
            notes.append(f"stopped early after {len(self._load.rows):,} requests")
        return Result(
            operations=list(self._load.rows),
            faults=self._faults(),
            heights=list(self._states),
            values=None if self._load.values is None else list(self._load.values),
            metadata={
                "duration": self._now() if self._duration is None else self._duration,
                "seed": self._seed,
                "interval": self._interval,
                "workloads": [each.model_dump(mode="json") for each in self._workloads],
                "schedule": [each.model_dump(mode="json") for each in self._schedule],
                "notes": notes,
                **self._verdict,
            },
        )

    def _now(self) -> float:
        return time.monotonic() - self._zero

    def _connect(self, workload: Workload) -> AsyncClient:
        options: dict[str, Any] = {"timeout": workload.timeout, "pending_max": PENDING_MAX}
        return self._client(workload.nodes, options)

    def _client(self, ids: Sequence[int] | None, options: dict[str, Any]) -> AsyncClient:
        if ids is None:
            return self._cluster.async_client(**options)
        nodes = {node: self._cluster.node(node).endpoint for node in ids}
        return AsyncClient(nodes, cluster=self._cluster.name, **options)

    def _fill(self, workload: Workload) -> None:
        operations = list(workload.initial(Random(f"{self._seed}/initial")))
        with self._cluster.client() as db:
            for first in range(0, len(operations), _FILL_BATCH):
                batch = operations[first : first + _FILL_BATCH]
                for future in [db.futures.put(each.key, each.value) for each in batch]:
                    future.result()

    def __repr__(self) -> str:
        state = "running" if self._duration is None else "stopped"
        return f"<paxledger.lab.Run: {state}, {len(self._load.rows):,} requests>"

    # --- in threads

    def _watch_nodes(self) -> None:
        number = 0
        while not self._stopped.wait(max(0.0, number * self._interval - self._now())):
            time = self._now()
            try:
                statuses = self._cluster.status()
                # This records the faults of the console and the command line.
                self._cluster.faults()
            except ClosedError:
                break
            self._states += [self._sample(time, each) for each in statuses]
            number = max(number + 1, int(self._now() / self._interval))
        self._stopped.set()
        self._duration = self._duration or self._now()

    def _sample(self, time: float, node: NodeStatus) -> tuple[Any, ...]:
        role = node.role or "unreachable"
        leader = node.leader or 0
        return time, node.id, role, node.height, leader, node.ballot or ""

    def _play(self) -> None:
        while not self._stopped.wait(min(1.0, max(0.0, self._player.due() - self._now()))):
            if self._player.due() <= self._now():
                self._player.perform_next()

    # --- the result

    def _faults(self) -> list[tuple[Any, ...]]:
        rows = [tuple(row) for row in list(self._clients.rows)]
        for fault in list(self._cluster._fault_history):
            if fault.end is not None and fault.end < self._zero:
                continue
            nodes = " ".join(map(str, fault.nodes))
            end = None if fault.end is None else fault.end - self._zero
            rows.append((max(0.0, fault.start - self._zero), end, fault.kind, nodes, fault.text))
        return rows
