"""`Experiment` of the first release: a `Run` that records the old columns."""

from __future__ import annotations

import asyncio
import itertools
import platform
import secrets
import threading
import time
import warnings
from collections.abc import Iterable, Sequence
from concurrent.futures import FIRST_EXCEPTION, wait
from pathlib import Path
from random import Random
from typing import Any

import pandas as pd

from paxledger import _core
from paxledger.aio import AsyncClient
from paxledger.cluster.local import Cluster
from paxledger.cluster.status import NodeStatus
from paxledger.compat.lab_results import OldResult
from paxledger.compat.lab_schedule import Schedule, Step, number, word
from paxledger.compat.lab_script import Script
from paxledger.compat.lab_tables import ANSWERS, COLUMNS
from paxledger.compat.lab_workloads import KINDS
from paxledger.errors import BadRequest, ClosedError, CodecError, Error, TooLarge
from paxledger.lab.experiments.load import _PAUSE_AFTER_ERROR_S, _POLL_S, Load
from paxledger.lab.experiments.recorder import _FILL_BATCH, Recorder
from paxledger.lab.experiments.workload import Operation, Workload
from paxledger.lab.schedule import Player
from paxledger.lab.threads import in_thread
from paxledger.transport.connection import whole

_FILL_S = 10.0  # how long the writes of the first keys are retried
_FINAL = (BadRequest, ClosedError, CodecError, TooLarge)
_RECORDED = [name for name in COLUMNS["operations"] if name != "latency"]


class ExperimentError(Error):
    """Actions of the schedule failed; `result` has what happened nevertheless."""

    code = "experiment"

    def __init__(self, message: str, result: OldResult) -> None:
        super().__init__(message)
        self.result = result


class ExperimentWarning(UserWarning):
    """A note about an experiment."""


class Experiment:
    """A workload, a schedule and a running cluster."""

    def __init__(
        self,
        cluster: Cluster,
        workload: Any,
        schedule: Iterable[Schedule | Step] | None = None,
        *,
        duration: float = 10.0,
        seed: int | None = None,
        interval: float = 0.1,
        operations_max: int = 2_000_000,
    ) -> None:
        if not isinstance(cluster, Cluster):
            raise TypeError(f"expected a paxledger.Cluster, not {cluster!r}")
        self.cluster = cluster
        self.workloads = list(workload) if isinstance(workload, list | tuple) else [workload]
        self.schedule = Schedule.of(schedule)
        self.duration = number(duration, "duration", 1e-9, 86_400)
        self.seed = secrets.randbits(32) if seed is None else whole(seed, "seed", 0, 2**64 - 1)
        self.interval = number(interval, "interval", 0.01, 60)
        self.operations_max = whole(operations_max, "operations_max", 1, 1 << 40)
        self.result: OldResult | None = None
        cluster._check_usable()
        for each in self.workloads:
            if not isinstance(each, Workload):
                raise TypeError(f"expected a workload such as Mixed(rate=100), not {each!r}")
            for node in filter(None, [*(each.nodes or ()), getattr(each, "node", None)]):
                word(node, f"node of {each!r}", cluster.ids)
        names = [each.name for each in self.workloads]
        if not names or len(set(names)) < len(names):
            raise ValueError(f"expected workloads with different names (name=…), not {names}")
        self.schedule.check(cluster.ids, self.duration)

    def run(self, progress: bool = True, strict: bool = True) -> OldResult:
        """Run it. With `strict`, an action that failed is an `ExperimentError`."""
        running = _Run(self)
        try:
            running.finish()
        except BaseException:
            running.notes.append("the experiment was interrupted")
            raise
        finally:
            self.result = running.result()
        failed = running._player.failures
        if failed and strict:
            message = f"{len(failed)} of {len(self.result.faults)} actions failed: {failed[0]}"
            raise ExperimentError(message, self.result)
        for note in (*failed, *self.result.metadata["notes"]):
            warnings.warn(note, ExperimentWarning, stacklevel=2)
        return self.result

    def __repr__(self) -> str:
        parts = f"{self.workloads}, {self.schedule}, {self.duration:g} s, seed {self.seed}"
        return f"<paxledger.lab.Experiment: {parts}>"


class _Run(Recorder):
    """Unlike in a `Run`, the nodes are watched until the last fault of the schedule is undone."""

    _load: _Load

    def __init__(self, experiment: Experiment) -> None:
        self._experiment = experiment
        self._cluster = experiment.cluster
        self._cluster._check_usable()
        self._configuration = Path(self._cluster.file).read_text(encoding="utf-8")
        self._interval = experiment.interval
        self._states = []
        self._stopped = threading.Event()
        self._duration = None
        self.notes: list[str] = []
        self._player = Player(self._cluster, Random(f"{experiment.seed}/schedule"), self._now)
        self._script = Script(self._player)
        self._script.add(experiment.schedule, experiment.duration)
        self._load = _Load(experiment, self._connect, self._now)
        filling = in_thread(self._load.fill)  # the caller may have a running event loop
        try:
            filling.result()
        except BaseException:
            self._load._stopped.set()
            raise
        self._begun_at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        self._zero = time.monotonic()

    def finish(self) -> None:
        threads = [in_thread(work) for work in (self._load.run, self._play, self._watch_nodes)]
        try:
            wait(threads[:2], return_when=FIRST_EXCEPTION)
        finally:  # Ctrl-C waits for nothing
            self._stopped.set()
            self._load._stopped.set()
        wait(threads)
        for thread in threads:
            thread.result()

    def _play(self) -> None:
        while self._player._agenda and not self._stopped.wait(self._player.due() - self._now()):
            self._player.perform_next()
        self._player.end_faults()

    def _connect(self, workload: Any) -> AsyncClient:
        most = max(workload.outstanding_max, workload.concurrency, _FILL_BATCH)
        options = {"codec": workload.codec, "timeout": workload.deadline, "pending_max": most}
        return self._client(workload.nodes, options)

    def _sample(self, time: float, node: NodeStatus) -> tuple[Any, ...]:
        return (*super()._sample(time, node), node.role is not None and not node.problem)

    def result(self) -> OldResult:
        experiment, load = self._experiment, self._load
        rows, now = load.records(), self._now()
        if load.full:
            self.notes.append(
                f"the workload ended early: {len(rows):,} operations (operations_max)"
            )
            now = max(row[0] for row in rows)
        sampled = ["time", "node", "role", "height", "leader", "ballot", "ready"]
        return OldResult.from_records(
            duration=min(max(now, 0.001), experiment.duration),
            operations=pd.DataFrame(rows, columns=_RECORDED),
            faults=list(self._script.rows),
            heights=pd.DataFrame(list(self._states), columns=sampled),
            schedule=experiment.schedule,
            seed=experiment.seed,
            interval=experiment.interval,
            begun_at=self._begun_at,
            workloads=[each.describe() for each in experiment.workloads],
            cluster=self._cluster.name,
            nodes=list(self._cluster.ids),
            configuration=self._configuration,
            messages=dict(load.messages),
            notes=self.notes,
            versions={
                "paxledger": _core.__version__,
                "python": platform.python_version(),
                "pandas": pd.__version__,
            },
        )


class _Load(Load):
    """A `Load` with the old operations. It ends by itself after the duration."""

    def __init__(self, experiment: Experiment, connect: Any, now: Any) -> None:
        super().__init__(experiment.workloads, connect, experiment.seed, now, threading.Event())
        self._experiment = experiment
        self._randoms = {
            each.name: Random(f"{experiment.seed}/workload/{place}")
            for place, each in enumerate(experiment.workloads)
        }
        self._records: list[Sequence[Any]] = []
        self.messages: dict[str, str] = {}

    @property
    def full(self) -> bool:
        return len(self._records) >= self._experiment.operations_max

    def records(self) -> list[Sequence[Any]]:
        """Return the rows; operations without an answer end now."""
        now = self._now()
        return [(*row[:2], row[2] or now, *row[3:]) for row in list(self._records)]

    def fill(self) -> None:
        async def fill_all() -> None:
            for workload in self._experiment.workloads:
                workload.begin()
                operations = iter(workload.initial(self._randoms[workload.name]))
                async with self._connect(workload) as db:
                    while not self._stopped.is_set() and (
                        batch := list(itertools.islice(operations, _FILL_BATCH))
                    ):
                        await asyncio.gather(*(self._insist(db, each) for each in batch))

        asyncio.run(fill_all())

    async def _insist(self, db: AsyncClient, operation: Operation) -> None:
        end = time.monotonic() + _FILL_S
        while not self._stopped.is_set():
            try:
                await _call(db, _checked(operation))
                return
            except Error as error:
                if isinstance(error, _FINAL) or time.monotonic() > end:
                    raise
            await asyncio.sleep(_PAUSE_AFTER_ERROR_S)

    def _is_over(self) -> bool:
        return self._stopped.is_set() or self.full or self._now() >= self._experiment.duration

    async def _open_loop(self, db: AsyncClient, workload: Any, rate: float, _: Random) -> None:
        pending: set[asyncio.Task[None]] = set()
        for due in (each / rate for each in itertools.count()):
            while not self._is_over() and (early := due - self._now()) > 0:
                await asyncio.sleep(min(early, _POLL_S))
            while not self._is_over() and len(pending) >= workload.outstanding_max:
                await asyncio.wait(pending, timeout=_POLL_S, return_when=asyncio.FIRST_COMPLETED)
            if self._stopped.is_set() or self.full or due >= self._experiment.duration:
                return
            operation, row = self._next(workload, due)
            if len(pending) >= workload.outstanding_max:
                row[2], row[6] = row[1], "not_begun"
                continue
            task = self._spawn(self._answer(db, operation, row))
            pending.add(task)
            task.add_done_callback(pending.discard)
            await asyncio.sleep(0)

    async def _closed_loop(self, db: AsyncClient, workload: Any, _: Random) -> None:
        while not self._is_over():
            operation, row = self._next(workload, self._now())
            await self._answer(db, operation, row)
            if row[6] not in ANSWERS:
                await asyncio.sleep(_PAUSE_AFTER_ERROR_S)

    def _next(self, workload: Any, due: float) -> tuple[Operation, list[Any]]:
        """Draw an operation, and record it as one without an answer."""
        operation = _checked(workload.next_operation(self._randoms[workload.name]))
        kind, key = operation.kind, operation.key
        nodes = list(workload.nodes or ())
        node = _option(operation, "node") or (nodes[0] if len(nodes) == 1 else 0)
        text = key.decode(errors="backslashreplace") if isinstance(key, bytes) else key
        outcome = "interrupted" if kind == "get" else "unknown"
        row = [due, self._now(), None, workload.name, kind, text, outcome, 0, node]
        self._records.append(row)
        return operation, row

    async def _answer(self, db: AsyncClient, operation: Operation, row: list[Any]) -> None:
        try:
            outcome, revision = "ok", await _call(db, operation)
        except CodecError:  # a mistake in the workload
            raise
        except Error as error:
            unknown = error.outcome_unknown and operation.kind != "get"
            outcome, revision = "unknown" if unknown else error.code, getattr(error, "revision", 0)
            if outcome not in ANSWERS:
                self.messages.setdefault(outcome, str(error))
        row[2], row[6], row[7] = self._now(), outcome, revision


def _checked(operation: Operation) -> Operation:
    if not isinstance(operation, Operation):
        raise TypeError(f"a workload must return an Operation, not {operation!r}")
    word(operation.kind, "kind", KINDS)
    return operation


def _option(operation: Operation, name: str) -> Any:
    return getattr(operation, "__dict__", {}).get(name)


async def _call(db: AsyncClient, operation: Operation) -> int:
    """Return the revision of the key after the operation."""
    kind, key, value = operation
    if kind == "get":
        consistency = _option(operation, "consistency") or "linearizable"
        entry = await db.entry(key, consistency=consistency, node=_option(operation, "node"))
        return entry.revision
    if kind == "delete":
        await db.delete(key)
        return 0
    expected = None if kind == "put" else _option(operation, "revision") or 0
    return await db.put(key, value, if_revision=expected)
