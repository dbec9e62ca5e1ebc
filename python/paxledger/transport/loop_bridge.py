"""Connects the C++ client to an event loop of asyncio.

The C++ I/O thread never touches Python. It adds each outcome to a `CompletionQueue`, under the
token of its call, which makes a file descriptor readable. The event loop watches that descriptor,
and then completes the future that belongs to each token.

At most `pending_max` calls are in flight, and each of them occupies a slot. Further calls wait for
a slot in the order of their arrival. A `Wait` needs no slot.

At its end, `asyncio.run` cancels all remaining tasks, and waits for them. A task that is in the
middle of a write finishes that write first. Any other cancellation ends the waiting at once.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections import deque
from collections.abc import Awaitable, Coroutine
from typing import Any

from paxledger import _core
from paxledger.transport.calls import Call, Outcome, RawOutcome, T, as_outcome
from paxledger.transport.connection import Connection
from paxledger.transport.lock_scopes import current_scopes
from paxledger.transport.pending_writes import is_loop_ending
from paxledger.transport.signal_ticker import ticker_of
from paxledger.transport.turns import NO_TURN, Progress
from paxledger.transport.waits import Wait


class LoopBridge:
    """Completes the calls of one event loop. Only the thread of that loop may use it.

    Invariants:

    1. A call keeps its slot until its outcome arrives, even if its task was cancelled.
    2. No call waits for a slot while one is free.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, connection: Connection) -> None:
        self._loop = loop
        self._connection = connection
        self._writes = connection.writes
        self._queue = _core.CompletionQueue()
        # A semaphore made by hand: asyncio.Semaphore would take a tenth of the time of a put.
        self._free_slots = connection.pending_max
        self._slot_waiters: deque[asyncio.Future[None]] = deque()
        self._pending: dict[int, asyncio.Future[RawOutcome]] = {}
        # Outcomes that have left the queue, but whose futures are not completed yet.
        self._ended: deque[tuple[int, RawOutcome]] = deque()
        self._wait_tokens: set[int] = set()  # the pending calls that occupy no slot
        self._is_reading = True
        self._progress = Progress()
        self._ticker = ticker_of(loop)
        self._ticker.bridges.add(self)
        loop.add_reader(self._queue.fileno(), self.complete)

    def has_pending_calls(self) -> bool:
        """Return whether the outcome of a call or of a `Wait` is still expected."""
        return bool(self._pending)

    async def run(self, call: Call[T], is_write: bool = False) -> T:
        """Start a call when it is its turn, and wait for the result."""
        while True:
            if self._free_slots:
                self._free_slots -= 1
            elif not await self._await_turn(self._acquire_slot(call), call, is_write):
                return call.result(NO_TURN)
            try:
                token = call.start(self._queue)
            except BaseException:
                self._release_slots(1)
                raise
            future = self._pending[token] = self._loop.create_future()
            self._ticker.start()
            try:
                outcome = await future
            except asyncio.CancelledError:
                if is_write and is_loop_ending():
                    await self._finish_sent(call, token, future)
                raise
            result = call.result(outcome)
            if not isinstance(result, Call):
                return result
            call = result

    async def write(self, call: Call[T], wait_for_turn: Awaitable[bool] | None) -> T:
        """Run a write as a pending one. If `wait_for_turn` gives False, it is not sent."""
        task = asyncio.current_task(self._loop)
        key = object()
        self._writes.running[key] = task, current_scopes()
        try:
            if wait_for_turn is not None and not await self._await_turn(wait_for_turn, call, True):
                return call.result(NO_TURN)
            return await self.run(call, True)
        except Exception as error:
            self._loop.call_soon(self._note_if_ended_by, error, task)
            raise
        except GeneratorExit:  # The task is garbage, because its loop has ended without it.
            self._writes.add_dropped_write()
            raise
        finally:
            del self._writes.running[key]

    async def _await_turn(self, turn: Awaitable[bool], call: Call[T], is_write: bool) -> bool:
        try:
            return await turn
        except asyncio.CancelledError:
            if is_write and is_loop_ending():
                await self._finish(self.run(call))
            raise

    async def _finish_sent(
        self, call: Call[T], token: int, future: asyncio.Future[RawOutcome]
    ) -> None:
        """Finish a write whose task was cancelled while it awaited `future`."""
        if future.cancelled():
            if token not in self._pending:  # `complete` has discarded the outcome meanwhile.
                self._writes.add_dropped_write()
                return
            future = self._pending[token] = self._loop.create_future()

        async def rest() -> None:
            if isinstance(result := call.result(await future), Call):
                await self.run(result)

        await self._finish(rest())

    async def _finish(self, rest: Coroutine[Any, Any, Any]) -> None:
        """Run the rest of a write in its own task, which further cancellations do not reach."""
        task = self._loop.create_task(rest)
        while not task.done():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.wait([task])
        if task.cancelled():
            self._writes.add_dropped_write()
        elif (error := task.exception()) is not None:
            self._writes.add_orphaned_failure(error)

    def _note_if_ended_by(self, error: Exception, task: asyncio.Task[Any] | None) -> None:
        """A task that has caught the error has seen it. Else somebody must ask for its result."""
        if task is not None and task.done():
            # This is the flag behind asyncio's "Task exception was never retrieved".
            self._writes.add_failure(error, lambda: not task._log_traceback)

    async def wait(self, wait: Wait) -> Outcome | None:
        """Run a `Wait`. It occupies no slot, so that long waits cannot starve requests."""
        token = wait.start(self._queue)
        self._wait_tokens.add(token)
        future = self._pending[token] = self._loop.create_future()
        self._ticker.start()
        if not self._is_reading:  # `complete` stopped reading when the client closed.
            self._is_reading = True
            self._loop.add_reader(self._queue.fileno(), self.complete)
        try:
            await asyncio.wait([future], timeout=wait.seconds)
            return as_outcome(future.result()) if future.done() else None
        finally:
            self._pending.pop(token, None)

    async def _acquire_slot(self, call: Call[T]) -> bool:
        """Wait for a slot. Return False if the call times out first."""
        since = time.monotonic()
        turn = self._loop.create_future()
        self._slot_waiters.append(turn)
        try:
            while not turn.done() and (left := self._progress.left(call, since)) != 0:
                if left is None:
                    await turn
                else:
                    await asyncio.wait([turn], timeout=left)
        except asyncio.CancelledError:
            turn.cancel()
            if not turn.cancelled():
                self._release_slots(1)
            raise
        return not turn.cancel()

    def _release_slots(self, count: int) -> None:
        self._free_slots += count
        while self._free_slots and self._slot_waiters:
            if not (turn := self._slot_waiters.popleft()).done():
                self._free_slots -= 1
                turn.set_result(None)

    def complete(self) -> None:
        """Complete the futures of all calls that have ended."""
        ended = self._queue.drain()
        self._ended.extend(ended)
        try:
            if self._slot_waiters:
                self._progress.note(ended)
            freed_slots = len(ended)
            if self._wait_tokens:
                ended_waits = self._wait_tokens.intersection(token for token, _ in ended)
                self._wait_tokens -= ended_waits
                freed_slots -= len(ended_waits)
            self._release_slots(freed_slots)
            while self._ended:
                token, outcome = self._ended.popleft()
                future = self._pending.pop(token, None)
                # The future is done if its task was cancelled. It is missing if a wait timed out,
                # or if Ctrl-C came before it was stored.
                if future is not None and not future.done():
                    future.set_result(outcome)
        finally:
            if self._ended:  # Ctrl-C has interrupted the loop above.
                self._loop.call_soon(self.complete)
        if not self._pending and self._connection.closed:
            self._is_reading = False
            self._loop.remove_reader(self._queue.fileno())
