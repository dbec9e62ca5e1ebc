"""Connects the C++ client to an event loop of asyncio."""

from __future__ import annotations

import asyncio
import time
from collections import deque

from paxledger import _core
from paxledger.transport.calls import Call, Outcome, RawOutcome, T, as_outcome
from paxledger.transport.connection import Connection
from paxledger.transport.turns import NO_TURN, Progress
from paxledger.transport.waits import Wait


class LoopBridge:
    """Completes the calls of one event loop, which watches the descriptor of a queue.

    Used on the loop's thread only.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, connection: Connection) -> None:
        self._loop = loop
        self._connection = connection
        self._queue = _core.CompletionQueue()
        # Like an asyncio.Semaphore, which would take a tenth of the time of a put.
        self._free = connection.pending_max
        self._waiting: deque[asyncio.Future[None]] = deque()  # empty while any is free
        self._pending: dict[int, asyncio.Future[RawOutcome]] = {}
        self._ended: deque[tuple[int, RawOutcome]] = deque()  # taken from the queue
        self._waits: set[int] = set()  # pending, but not counted
        self._is_reading = True
        self._progress = Progress()
        loop.add_reader(self._queue.fileno(), self.complete)

    async def run(self, call: Call[T]) -> T:
        """Start a call when it is its turn, and wait for the result."""
        while True:
            if self._free:
                self._free -= 1
            elif not await self._turn(call):
                return call.result(NO_TURN)
            try:
                token = call.start(self._queue)
            except BaseException:
                self._release(1)
                raise
            future = self._pending[token] = self._loop.create_future()
            result = call.result(await future)
            if not isinstance(result, Call):
                return result
            call = result

    async def wait(self, wait: Wait) -> Outcome | None:
        """Run what may last for long. It takes no turn, so that it keeps no request waiting."""
        token = wait.start(self._queue)
        self._waits.add(token)
        future = self._pending[token] = self._loop.create_future()
        if not self._is_reading:  # the client has closed
            self._is_reading = True
            self._loop.add_reader(self._queue.fileno(), self.complete)
        try:
            await asyncio.wait([future], timeout=wait.seconds)
            return as_outcome(future.result()) if future.done() else None
        finally:
            self._pending.pop(token, None)

    async def _turn(self, call: Call[T]) -> bool:
        """Wait until another call may be pending. Return False if its time is up first."""
        since = time.monotonic()
        turn = self._loop.create_future()
        self._waiting.append(turn)
        try:
            while not turn.done() and (left := self._progress.left(call, since)) != 0:
                if left is None:
                    await turn
                else:
                    await asyncio.wait([turn], timeout=left)
        except asyncio.CancelledError:
            turn.cancel()
            if not turn.cancelled():
                self._release(1)
            raise
        return not turn.cancel()

    def _release(self, count: int) -> None:
        self._free += count
        while self._free and self._waiting:
            if not (turn := self._waiting.popleft()).done():
                self._free -= 1
                turn.set_result(None)

    def complete(self) -> None:
        """Complete the futures of all calls that have ended."""
        ended = self._queue.drain()
        self._ended.extend(ended)
        try:
            if self._waiting:
                self._progress.note(ended)
            freed_slots = len(ended)
            if self._waits:
                ended_waits = self._waits.intersection(token for token, _ in ended)
                self._waits -= ended_waits
                freed_slots -= len(ended_waits)
            self._release(freed_slots)
            while self._ended:
                token, outcome = self._ended.popleft()
                future = self._pending.pop(token, None)
                # Neither cancelled, nor kept from being remembered by Ctrl-C.
                if future is not None and not future.done():
                    future.set_result(outcome)
        finally:
            if self._ended:  # Ctrl-C interrupted it
                self._loop.call_soon(self.complete)
        if not self._pending and self._connection.closed:
            self._is_reading = False
            self._loop.remove_reader(self._queue.fileno())
