"""The old names of `paxledger.aio`. Their calls start at once, and return futures."""

from __future__ import annotations

import asyncio
import functools
import itertools
from collections.abc import Iterable
from types import TracebackType
from typing import Any

from paxledger.aio import AsyncClient
from paxledger.client.operations import Operations
from paxledger.codecs import Codec
from paxledger.compat import client, operations
from paxledger.compat.hooks.client import takes_deadline, with_deadlines
from paxledger.compat.hooks.wrappers import old_members
from paxledger.compat.pipelined import check_batch
from paxledger.compat.renamed import OldNames
from paxledger.transport.calls import Call, T
from paxledger.transport.connection import Connection

NAMES = OldNames("paxledger.aio")
OPERATIONS = operations.old_operations("aio.Client")
OPERATIONS.add("async for over AsyncClient.scan()")(operations.scan)


@NAMES.add("AsyncClient")
@old_members("aio.OPERATIONS")
@with_deadlines
class Pipelined(Operations):
    """What `Client` and `Batch` share."""


@NAMES.add("AsyncClient")
class Client(Pipelined, AsyncClient):
    """A client for asyncio."""

    scan = property(lambda self: OPERATIONS.find(self, "scan"))
    chain = takes_deadline(AsyncClient.chain)

    def __init__(self, connection: Connection, codec: str | Codec = "bytes") -> None:
        Operations.__init__(self, connection, codec)
        self._bridges = {}

    def _run(self, call: Call[T]) -> asyncio.Future[T]:  # type: ignore[override]
        return asyncio.shield(self._start(call))  # cancelling ends the wait, not the call

    def _start(self, call: Call[T]) -> asyncio.Task[T]:
        self._connection.core.check()
        return asyncio.get_running_loop().create_task(AsyncClient._run(self, call))


@NAMES.add("put_many() or asyncio.gather()")
class Batch(Pipelined):
    """Calls that end before its `async with` block does, which raises the first error."""

    def __init__(self, origin: Client) -> None:
        super().__init__(origin._connection, origin._codec)
        self._origin = origin
        self._numbers = itertools.count()
        self._pending: set[asyncio.Task[Any]] = set()
        # The number and the error of the earliest call that failed.
        self._failure: tuple[int, BaseException] | None = None
        self._has_ended = False

    def _run(self, call: Call[T]) -> asyncio.Task[T]:
        check_batch(self._has_ended)
        task = self._origin._start(call)
        self._pending.add(task)
        task.add_done_callback(functools.partial(self._note, next(self._numbers)))
        return task

    def _note(self, number: int, task: asyncio.Task[Any]) -> None:
        self._pending.remove(task)
        failure = None if task.cancelled() else task.exception()
        if failure and (self._failure is None or number < self._failure[0]):
            self._failure = number, failure

    async def __aenter__(self) -> Batch:
        check_batch(self._has_ended)
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        failure: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._has_ended = True
        try:
            if self._pending and (failure is None or isinstance(failure, Exception)):
                await asyncio.wait(self._pending)
        finally:
            for task in self._pending:  # the block was cancelled
                task.cancel()
        if failure is None and self._failure:
            raise self._failure[1]


@NAMES.add("AsyncClient()")
def connect(
    endpoints: str | Iterable[str], *, codec: str | Codec = "bytes", **options: Any
) -> Client:
    """Return a client of a cluster."""
    return Client(client.connection_to(endpoints, options), codec)


@OPERATIONS.add("codec=")
def using(self: Client, codec: str | Codec) -> Client:
    """Return a view of the same connection with another codec."""
    view = Client(self._connection, codec)
    view._bridges = self._bridges
    return view


@OPERATIONS.add("put_many() or asyncio.gather()")
def batch(self: Client) -> Batch:
    """Return a `Batch`."""
    return Batch(self)


OPERATIONS.add(client.CLIENT.successors["counters"])(client.counters)
