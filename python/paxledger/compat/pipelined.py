"""The futures and batches of the first release, over `PendingFutures`."""

from __future__ import annotations

import concurrent.futures
from collections import deque
from collections.abc import Iterable
from types import TracebackType
from typing import Any, Generic, NamedTuple

from paxledger.client.futures import PendingFutures
from paxledger.client.operations import Operations
from paxledger.codecs import Codec
from paxledger.compat import operations
from paxledger.compat.hooks.client import with_deadlines
from paxledger.errors import ClosedError, Timeout
from paxledger.transport.calls import Call, T
from paxledger.transport.connection import seconds


class Future(Generic[T]):
    """The end of a call. A wait that ends too early raises `paxledger.Timeout`."""

    def __init__(self, future: concurrent.futures.Future[T]) -> None:
        self._future = future

    def done(self) -> bool:
        """Return whether the call has ended."""
        return self._future.done()

    def result(self, timeout: float | None = None) -> T:
        """Return the result of the call, or raise its exception."""
        self.exception(timeout)
        return self._future.result()

    def exception(self, timeout: float | None = None) -> BaseException | None:
        """Return the exception of the call, or None."""
        try:
            return self._future.exception(_limit(timeout))
        except concurrent.futures.TimeoutError:
            message = f"the call is still pending after {timeout:g} s"
            raise Timeout(message, outcome_unknown=True) from None

    def __repr__(self) -> str:
        shown = repr(self.exception() or self.result()) if self.done() else "pending"
        return f"<paxledger.Future: {shown}>"


class Waited(NamedTuple):
    """What `wait` found, in the order that was given."""

    done: list[Future[Any]]
    pending: list[Future[Any]]


def wait(futures: Iterable[Future[Any]], timeout: float | None = None) -> Waited:
    """Wait until all futures are done, or for `timeout` seconds."""
    listed = list(futures)
    for each in listed:
        if not isinstance(each, Future):
            raise TypeError(f"wait() takes futures of db.pipelined, not {type(each).__qualname__}")
    done, _ = concurrent.futures.wait([each._future for each in listed], _limit(timeout))
    return Waited(
        [each for each in listed if each._future in done],
        [each for each in listed if each._future not in done],
    )


def _limit(timeout: float | None) -> float | None:
    return None if timeout is None else seconds(timeout, "timeout")


@with_deadlines
class Pipelined(Operations):
    """The operations of a client as futures."""

    compare_and_put = operations.compare_and_put
    contains = operations.contains
    scan = operations.scan
    keys = operations.keys
    items = operations.items

    def __init__(self, futures: PendingFutures, codec: Codec) -> None:
        super().__init__(futures._connection, codec)
        self._futures = futures

    def _run(self, call: Call[T]) -> Future[T]:
        return Future(self._futures._run(call))


class Batch(Pipelined):
    """Calls that have all ended when its `with` block is left, which raises the first error."""

    def __init__(self, futures: PendingFutures, codec: Codec) -> None:
        super().__init__(futures, codec)
        self._started: deque[Future[Any]] = deque()
        self._failure: BaseException | None = None
        self._has_ended = False

    def _run(self, call: Call[T]) -> Future[T]:
        check_batch(self._has_ended)
        self._wait_until(self._connection.pending_max - 1)
        future = super()._run(call)
        self._started.append(future)
        return future

    def _wait_until(self, left: int) -> None:
        while len(self._started) > left:
            failure = self._started[0].exception()
            self._started.popleft()
            self._failure = self._failure or failure

    def __enter__(self) -> Batch:
        check_batch(self._has_ended)
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        failure: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._has_ended = True
        if failure is None or isinstance(failure, Exception):  # no wait after Ctrl-C
            self._wait_until(0)
        if failure is None and self._failure:
            raise self._failure


def check_batch(has_ended: bool) -> None:
    """Raise ClosedError for a batch that has ended."""
    if has_ended:
        raise ClosedError("the batch has ended; make another one")
