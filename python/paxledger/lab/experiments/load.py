"""Sends the requests of workloads, and records how each one ended.

A workload with a `rate` runs as an open loop: requests start on time, whether or not earlier ones
were answered. Otherwise it runs as `concurrency` closed loops, each of which awaits its answer.

The first write of a client also connects and opens a session, which takes as long as a further
write. So the clients do that before the clock starts, where it cannot look like a stall.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import selectors
import threading
from collections.abc import Callable, Coroutine, Sequence
from random import Random
from typing import Any

from paxledger import op
from paxledger.aio import AsyncClient
from paxledger.errors import ClosedError, Error
from paxledger.lab.experiments.coordination import coordinate
from paxledger.lab.experiments.linearizability import KINDS, Seen, observe, text_of
from paxledger.lab.experiments.load_faults import LoadFaults
from paxledger.lab.experiments.workload import Operation, Workload

# The records of a million requests take about 300 MB.
OPERATIONS_MAX = 1_000_000
PENDING_MAX = 4096

_POLL_S = 0.05
_PAUSE_AFTER_ERROR_S = 0.01
_ANY_KEY = "lab"
_SESSION_WAIT_S = 3.0  # An experiment may begin while a client reaches no majority.


class Load:
    """The clients of one experiment, on an event loop of their own.

    Attributes:
        rows: The requests that have ended: start, end, workload, node, kind, key, outcome. The
            start is when a request was due, even if it was sent later (no coordinated omission).
        values: What the requests read and wrote, if that is recorded.
    """

    def __init__(
        self,
        workloads: Sequence[Workload],
        connect: Callable[[Workload], AsyncClient],
        seed: int,
        now: Callable[[], float],
        stopped: threading.Event,
        *,
        records_values: bool = False,
        faults: LoadFaults | None = None,
        start_clock: Callable[[], None] | None = None,
    ) -> None:
        self._start_clock = start_clock
        self._faults = faults
        self.values: list[Seen] | None = [] if records_values else None
        self._workloads = workloads
        self._connect = connect
        self._seed = seed
        self._now = now
        self._stopped = stopped
        self._tasks: set[asyncio.Task[None]] = set()
        self._failure: BaseException | None = None
        self.rows: list[tuple[float, float, str, int, str, str, str]] = []

    @property
    def full(self) -> bool:
        """Whether no more requests can be recorded."""
        return len(self.rows) >= OPERATIONS_MAX

    def run(self) -> None:
        """Send requests until the experiment is stopped, and wait for the last answers."""
        # With epoll, asyncio rounds each wait up to a millisecond, more than a request takes.
        loop = asyncio.SelectorEventLoop(selectors.SelectSelector())
        try:
            loop.run_until_complete(self._main())
            loop.run_until_complete(loop.shutdown_default_executor())
        finally:
            self._stopped.set()
            loop.close()

    async def _main(self) -> None:
        async with contextlib.AsyncExitStack() as clients:
            if self._faults is not None:
                clients.push_async_callback(self._faults.close)
            pairs = [
                (await clients.enter_async_context(self._connect(workload)), workload)
                for workload in self._workloads
            ]
            if self._start_clock is not None:
                await asyncio.gather(*itertools.starmap(self._open_session, pairs))
                self._start_clock()
            for number, (db, workload) in enumerate(pairs):
                random = Random(f"{self._seed}/{number}")
                if workload.rate is not None:
                    self._spawn(self._open_loop(db, workload, workload.rate, random))
                    continue
                for _ in range(workload.concurrency):
                    self._spawn(self._closed_loop(db, workload, random))
            while self._tasks:
                await asyncio.wait(self._tasks)
        if self._failure is not None:
            raise self._failure

    async def _open_session(self, db: AsyncClient, workload: Workload) -> None:
        """Send a write that changes nothing. If that fails, the recorded requests show why."""
        with contextlib.suppress(Error):
            if self._faults is not None:
                db = await self._faults.client_of(workload, PENDING_MAX, self._stopped.is_set)
            never = [op.exists(_ANY_KEY), op.missing(_ANY_KEY)]
            await db.commit(when=never, then=[op.delete(_ANY_KEY)], timeout=_SESSION_WAIT_S)

    def _spawn(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.ensure_future(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._done)
        return task

    def _done(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if (failure := task.exception()) is not None:  # A user's workload may have a mistake.
            self._failure = failure
            self._stopped.set()

    async def _open_loop(
        self, db: AsyncClient, workload: Workload, rate: float, random: Random
    ) -> None:
        for number in itertools.count():
            due = number / rate
            while (wait := due - self._now()) > 0 and not self._stopped.is_set():
                await asyncio.sleep(min(wait, _POLL_S))
            if self._stopped.is_set():
                return
            operation = workload.operation(random)
            if len(self._tasks) < PENDING_MAX:
                self._spawn(self._send(db, workload, operation, due))
            else:
                self._record(workload, operation, due, "not_sent")
            await asyncio.sleep(0)

    async def _closed_loop(self, db: AsyncClient, workload: Workload, random: Random) -> None:
        while not self._stopped.is_set():
            await self._send(db, workload, workload.operation(random), self._now())
            if self.rows and self.rows[-1][-1] != "ok":
                await asyncio.sleep(_PAUSE_AFTER_ERROR_S)

    async def _send(
        self, db: AsyncClient, workload: Workload, operation: Operation, due: float
    ) -> None:
        kind, key, value = operation
        if self._faults is not None:
            db = await self._faults.client_of(workload, PENDING_MAX, self._stopped.is_set)
        try:
            if self.values is not None and kind in KINDS:
                await self._observe(self.values, db, workload, operation)
            elif kind == "get":
                await db.get(key, consistency=workload.consistency)
            elif kind == "delete":
                await db.delete(key)
            elif kind == "put":
                await db.put(key, value)
            else:
                await coordinate(db, operation, workload.timeout)
        except ClosedError:
            if self._faults is None:  # The cluster was closed.
                self._stopped.set()
            else:  # A fault has killed the client.
                self._record(workload, operation, due, "closed" if kind == "get" else "unknown")
        except Error as error:
            unknown = error.outcome_unknown and kind != "get"
            self._record(workload, operation, due, "unknown" if unknown else error.code)
        else:
            self._record(workload, operation, due, "ok")

    async def _observe(
        self, values: list[Seen], db: AsyncClient, workload: Workload, operation: Operation
    ) -> None:
        kind, key, value = operation
        start = self._now()
        try:
            found = await observe(db, operation, workload.consistency)
        except Error as error:
            if kind != "get" and (error.outcome_unknown or isinstance(error, ClosedError)):
                text = text_of(value) if kind == "put" else None
                values.append(Seen(start, self._now(), workload.name, kind, key, text, None))
            raise
        values.append(Seen(start, self._now(), workload.name, kind, key, *found))

    def _record(self, workload: Workload, operation: Operation, due: float, outcome: str) -> None:
        kind, key, _ = operation
        nodes = workload.nodes or ()
        node = int(nodes[0]) if len(nodes) == 1 else 0  # Among several nodes, the client chooses.
        self.rows.append((due, self._now(), workload.name, node, kind, key, outcome))
        if self.full:
            self._stopped.set()
