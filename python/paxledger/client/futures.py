"""The operations of a client as futures, and the thread that completes them.

The caller's thread starts each request, and stores its future under a token. A background thread
takes the outcomes from the C++ client's queue, and completes the futures. That thread starts on
demand, and ends after a second without work. A forked process gets a queue and a thread of its own.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import logging
import math
import select
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from concurrent.futures._base import FINISHED, RUNNING
from typing import Any

from paxledger import _core
from paxledger.client import transactions
from paxledger.client.operations import Operations
from paxledger.client.transactions import Transaction
from paxledger.codecs import Codec
from paxledger.coordination.holds import ENCLOSING, Guard, guards_of
from paxledger.transport.calls import Call, Caller, RawOutcome, T
from paxledger.transport.connection import Connection
from paxledger.transport.lock_scopes import current_scopes
from paxledger.transport.pending_writes import PendingWrites
from paxledger.transport.signal_ticker import TICK_S
from paxledger.transport.styles import Pending
from paxledger.transport.turns import NO_TURN, Progress

_log = logging.getLogger("paxledger")
_POLL_WHEN_FULL_S = 0.0005  # A caller looks this often whether it may send another request.
_IDLE_S = 1.0  # the idle time after which the thread that completes futures ends


class _LazyFuture(Future[T]):
    """A running future that gets its condition variable only when somebody waits for it.

    Most are done before they are looked at, and that variable costs more than a put. It relies on
    the attributes that `concurrent.futures.wait` relies on.
    """

    _state = RUNNING
    _result: Any = None
    _exception: BaseException | None = None
    watched = False
    _is_seen = False  # whether somebody has read its result, or is waiting to do so
    _failed_in: PendingWrites | None = None

    def __init__(self, lock: threading.RLock, call: Call[T] | None) -> None:
        self._lock = lock  # guards `watched`, and the state while that is false
        self.call = call  # None once the call has ended

    def __getattr__(self, name: str) -> Any:
        if name not in ("_condition", "_waiters", "_done_callbacks"):
            raise AttributeError(name)
        with self._lock:
            if not self.watched:
                self._waiters = []
                self._condition = threading.Condition()
                self._done_callbacks: list[Callable[[Future[T]], object]] = []
                self.watched = True
        return object.__getattribute__(self, name)

    def done(self) -> bool:
        return self._state is FINISHED

    def result(self, timeout: float | None = None) -> T:
        if self._state is FINISHED and self._exception is None:
            result: T = self._result
            return result
        # One long sleep could miss Ctrl-C, as `signal_ticker` explains.
        until = math.inf if timeout is None else time.monotonic() + timeout
        with self._reading():
            while not self.done() and (left := until - time.monotonic()) > 0:
                with contextlib.suppress(concurrent.futures.TimeoutError):
                    super().exception(min(left, TICK_S))
            return super().result(0)

    def exception(self, timeout: float | None = None) -> BaseException | None:
        with self._reading():
            return super().exception(timeout)

    @contextlib.contextmanager
    def _reading(self) -> Iterator[None]:
        self._is_seen = True
        try:
            yield
        except BaseException as raised:
            self._is_seen = raised is self._exception  # Otherwise the wait has ended too early.
            raise
        finally:
            if self._failed_in is not None:
                self._failed_in.forget_seen()

    def end_write(self, writes: PendingWrites) -> None:
        """Note that its write has ended. Until a failure is read, `close` would raise it."""
        if self._exception is not None:
            self._failed_in = writes
            writes.add_failure(self._exception, lambda: self._is_seen)
            writes.keep_until_exit()
        writes.running.pop(self, None)

    def set_result(self, result: T) -> None:
        with self._lock:
            if not self.watched and self._state is RUNNING:
                self._result = result
                self._state = FINISHED
                return
        super().set_result(result)


class PendingFutures(Operations):
    """The operations of a client as futures: `db.futures.put(...)` returns at once.

    Operations may overtake each other, also two writes of the same key; wait for the first where
    the order matters. A call blocks while 1,024 others are pending. All callbacks run on one
    thread, so a callback must not wait for another future.

    `Client.close` and the exit of the program wait for the writes. If one fails and nobody reads
    its future, `close` raises its error, or the program exits with the code 1.

    Example:
        >>> futures = [db.futures.put(f"k{i}", "v") for i in range(3)]
        >>> [future.result() > 0 for future in futures]
        [True, True, True]
    """

    _style = Pending()

    def __init__(self, connection: Connection, codec: str | Codec) -> None:
        super().__init__(connection, codec)
        self._completers: dict[int, _Completer] = {}  # Each fork needs its own.

    def _run(self, call: Call[T]) -> Future[T]:
        process = self._core.check()
        if process not in self._completers:
            self._completers.setdefault(process, _Completer(self._connection))
        return self._completers[process].run(call)

    def transact(
        self,
        function: Callable[[Transaction], T],
        *,
        retry_for: float = 30.0,
        guard: Guard = ENCLOSING,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Future[T]:
        """Run `Client.transact` in a thread of its own.

        Example:
            >>> db.futures.transact(lambda txn: txn.put("k", "v")).result()
        """
        self._core.check()
        client = Caller(self._connection, self._choose(codec))
        guards = guards_of(self, guard)
        writes = self._connection.writes
        future: _LazyFuture[T] = _LazyFuture(threading.RLock(), None)

        def run() -> None:
            try:
                result = transactions.run(
                    client, function, client._codec, timeout, retry_for, guards
                )
            except BaseException as failure:
                future.set_exception(failure)
            else:
                future.set_result(result)
            finally:
                future.end_write(writes)

        thread = threading.Thread(target=run, name="paxledger transaction", daemon=True)
        writes.running[future] = thread, current_scopes()
        thread.start()
        return future


class _Completer:
    """The pending futures of one process, and the thread that completes them."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._writes = connection.writes
        self._queue = _core.CompletionQueue()
        self._progress = Progress()
        self._lock = threading.RLock()  # guards the following attributes
        self._pending: dict[int, _LazyFuture[Any]] = {}
        self._thread: threading.Thread | None = None

    def run(self, call: Call[T]) -> Future[T]:
        future = _LazyFuture(self._lock, call)
        since = 0.0
        # Poll, because Ctrl-C could leave a condition variable locked. A callback does not wait,
        # because it runs on the thread that makes room.
        while (
            len(self._pending) >= self._connection.pending_max
            and threading.current_thread() is not self._thread
        ):
            since = since or time.monotonic()
            if self._progress.left(call, since) == 0:
                call.complete(future, NO_TURN)
                if call.is_write:
                    future.end_write(self._writes)
                return future
            time.sleep(_POLL_WHEN_FULL_S)
        with self._lock:
            if self._thread is None:
                thread = threading.Thread(
                    target=self._complete, name="paxledger futures", daemon=True
                )
                thread.start()
                self._thread = thread
            self._pending[call.start(self._queue)] = future
            if call.is_write:
                self._writes.running[future] = self._thread, current_scopes()
        return future

    def _continue(self, future: _LazyFuture[Any], call: Call[Any]) -> None:
        try:
            with self._lock:
                future.call = call
                self._pending[call.start(self._queue)] = future
        except Exception as failure:
            future.set_exception(failure)

    def _take_ended(self) -> list[tuple[_LazyFuture[Any], Call[Any], RawOutcome]]:
        """Complete the puts that nobody watches, and return the other calls that have ended."""
        ended = []
        drained = self._queue.drain()
        self._progress.note(drained)
        for token, outcome in drained:
            if (future := self._pending.pop(token, None)) is None or future.call is None:
                continue  # Ctrl-C came before the future was stored.
            call = future.call
            future.call = None
            if isinstance(outcome, int) and not future.watched:
                future._result = outcome
                future._state = FINISHED
                self._writes.running.pop(future, None)
            else:
                ended.append((future, call, outcome))
        return ended

    def _complete(self) -> None:
        """Complete futures until there are none for a while."""
        poll = select.poll()
        poll.register(self._queue.fileno(), select.POLLIN)
        while True:
            idle = not poll.poll(_IDLE_S * 1000)
            with self._lock:
                if idle and not self._pending:
                    self._thread = None
                    return
                ended = self._take_ended()
            for future, call, outcome in ended:
                try:
                    if following := call.complete(future, outcome):
                        self._continue(future, following)
                except BaseException:  # A callback may even call sys.exit().
                    _log.exception("a callback of a future raised")
                if call.is_write and future.done():
                    future.end_write(self._writes)
