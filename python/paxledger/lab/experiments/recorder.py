"""Runs a workload and a schedule against a cluster, and records what happens.

A `Recorder` has three threads: one sends the requests, one samples the status of the nodes, and one
performs the schedule. Each only appends to its own records, so `result()` can copy them at any
time. One event stops all three.

The third thread also ends the faults and makes the final result. So both happen however the
experiment is stopped, and no Ctrl-C can leave them half done.
"""

from __future__ import annotations

import secrets
import threading
import time
from collections.abc import Iterable, Sequence
from concurrent.futures import Future, wait
from random import Random
from typing import Any

from paxledger.aio import AsyncClient
from paxledger.cluster.base import NodeName
from paxledger.cluster.local import Cluster
from paxledger.cluster.status import NodeStatus
from paxledger.errors import ClosedError
from paxledger.lab.experiments.linearizability import judge
from paxledger.lab.experiments.load import PENDING_MAX, Load
from paxledger.lab.experiments.load_faults import LoadFaults
from paxledger.lab.experiments.partial import keep_partial
from paxledger.lab.experiments.result import Result
from paxledger.lab.experiments.workload import Workload
from paxledger.lab.schedule import Action, Player
from paxledger.lab.threads import in_thread

_FILL_BATCH = 256
_POLL_S = 0.05


class Recorder:
    """The threads and the records of one experiment.

    Attributes:
        finished: The future of the final result.
    """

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
        self._given = [workload] if isinstance(workload, Workload) else list(workload)
        self._workloads = [self._with_ids(each) for each in self._given]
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
            start_clock=self._start_clock,
        )
        self._since: int | None = None  # With `check`, this is the revision before the run.
        self._verdict: dict[str, Any] = {}
        if check:
            with cluster.client() as db:
                self._since = db.commit().revision
        for each in self._workloads:
            self._fill(each)
        self._abort_reason = ""
        self._threads = [self._start_load(), in_thread(self._watch_nodes)]
        self.finished = in_thread(self._play_and_finish)

    @property
    def is_running(self) -> bool:
        """Whether it still sends requests."""
        return not self._stopped.is_set()

    @property
    def requests(self) -> int:
        """How many requests have ended."""
        return len(self._load.rows)

    def wait(self, timeout: float) -> None:
        """Wait some seconds, or until the experiment ends early."""
        self._stopped.wait(timeout)

    def stop(self) -> None:
        """Let it end. This does not wait."""
        self._duration = self._duration or self._now()
        self._stopped.set()

    def abort(self, reason: str) -> None:
        """Let it end, undo all faults of the schedule, and keep the result for `partial_result`."""
        self._abort_reason = reason
        self.stop()

    def result(self) -> Result:
        """Return what has happened so far."""
        notes = list(self._player.failures)
        if self._abort_reason:
            notes.append(f"{self._abort_reason}; lab.partial_result() has what it recorded")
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
                "workloads": [each.model_dump(mode="json") for each in self._given],
                "schedule": [each.model_dump(mode="json") for each in self._schedule],
                "sites": self._cluster.sites,
                "notes": notes,
                "failed": list(self._player.failures),
                "missed": self._player.missed(self._schedule),
                **self._verdict,
            },
        )

    def _start_load(self) -> Future[None]:
        """Start the thread of the requests, and wait until it has started the clock."""
        self._zero = time.monotonic()
        self._has_begun = threading.Event()
        loading = in_thread(self._load.run)
        try:
            while not self._has_begun.wait(_POLL_S) and not loading.done():
                pass
        except BaseException:
            self._stopped.set()
            raise
        return loading

    def _start_clock(self) -> None:
        self._zero = time.monotonic()
        self._has_begun.set()

    def _now(self) -> float:
        return time.monotonic() - self._zero

    def _with_ids(self, workload: Workload) -> Workload:
        """Return a workload whose `nodes` are ids. Raises BadRequest for an unknown one."""
        ids = tuple(dict.fromkeys(self._cluster._group(workload.nodes or ())))
        if ids == tuple(workload.nodes or ()):
            return workload
        return workload.model_copy(update={"nodes": ids})

    def _connect(self, workload: Workload) -> AsyncClient:
        options: dict[str, Any] = {"timeout": workload.timeout, "pending_max": PENDING_MAX}
        return self._client(workload.nodes, options)

    def _client(self, ids: Sequence[NodeName] | None, options: dict[str, Any]) -> AsyncClient:
        if ids is None:
            return self._cluster.async_client(**options)
        # Asking the nodes would delay the first requests, which would look like a stall.
        nodes = {node: self._cluster._nodes[node]["client"] for node in self._cluster._group(ids)}
        return AsyncClient(nodes, cluster=self._cluster.name, balance=False, **options)

    def _fill(self, workload: Workload) -> None:
        operations = list(workload.initial(Random(f"{self._seed}/initial")))
        with self._cluster.client() as db:
            for first in range(0, len(operations), _FILL_BATCH):
                batch = operations[first : first + _FILL_BATCH]
                for future in [db.futures.put(each.key, each.value) for each in batch]:
                    future.result()

    # --- in threads

    def _watch_nodes(self) -> None:
        number = 0
        while not self._stopped.wait(max(0.0, number * self._interval - self._now())):
            time = self._now()
            try:
                statuses = self._cluster._status_of_nodes()
                # Asking for the faults records the faults of the console and the command line.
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

    def _play_and_finish(self) -> Result:
        try:
            self._play()
        finally:
            self.stop()
        self._clients.mend()
        # The last requests must still meet the faults, unless nobody wants to wait for that.
        while not self._abort_reason and wait(self._threads, _POLL_S).not_done:
            pass
        self._player.end_faults(lasting_too=bool(self._abort_reason))
        wait(self._threads)
        for thread in self._threads:
            thread.result()  # raises the thread's exception, if it had one
        if self._since is not None and not self._cluster.closed:
            self._verdict = judge(self._cluster, self._load.values or [], self._since)
        result = self.result()
        if self._abort_reason:
            keep_partial(result)
        return result

    # --- the result

    def _faults(self) -> list[tuple[Any, ...]]:
        rows = [tuple(row) for row in list(self._clients.rows)]
        for fault in list(self._cluster._fault_history):
            if fault.end is not None and fault.end < self._zero:
                continue
            nodes = " ".join(map(str, fault.nodes))
            end = None if fault.end is None else fault.end - self._zero
            rows.append((max(0.0, fault.start - self._zero), end, fault.kind, nodes, fault.text))
        for start, led, node in list(self._player.moves):
            rows.append((start, led, "lead", str(node), f"lead {node}"))
        return rows
