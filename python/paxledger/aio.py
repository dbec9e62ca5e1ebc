"""The client for asyncio."""

from __future__ import annotations

import asyncio
import contextlib
import os
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from types import TracebackType

from paxledger import _core
from paxledger.chain import Block
from paxledger.client import transactions
from paxledger.client.coordination import CoordinatesAsync
from paxledger.client.many_keys import HistoryCursor
from paxledger.client.operations import Asynchronous
from paxledger.client.transactions import AsyncTransaction
from paxledger.codecs import Codec
from paxledger.coordination.holds import Held
from paxledger.keys.block_reader import BlockReader
from paxledger.keys.entries import Change, Entry
from paxledger.transport.calls import Call, Key, Outcome, RawOutcome, T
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
            return Outcome(*future.result()) if future.done() else None
        finally:
            self._pending.pop(token, None)

    async def _turn(self, call: Call[T]) -> bool:
        """Wait until another call may be pending. Return False if its time is up first."""
        since = time.monotonic()
        turn = self._loop.create_future()
        self._waiting.append(turn)
        try:
            while not turn.done() and (left := self._progress.left(call, since)) != 0:
                await (turn if left is None else asyncio.wait([turn], timeout=left))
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
            waits = len(self._waits)
            if waits:
                self._waits.difference_update(token for token, _ in ended)
            self._release(len(ended) - waits + len(self._waits))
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


class AsyncClient(Asynchronous, CoordinatesAsync):
    """A client for asyncio, with the operations of `Client` as coroutines.

    Cancelling a coroutine, as `asyncio.wait_for` does, ends the waiting but not the request: the
    outcome of a write is then unknown. Operations that are awaited together may overtake each
    other. Several event loops may share a client. Close it with `close()` or `async with`.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints, codec="json") as adb:
        ...         await adb.put("bob", {"phone": "555-0199"})
        ...         await asyncio.gather(*(adb.put(f"k{i}", i) for i in range(3)))
        ...         return await adb.get("bob"), [entry.key async for entry in adb.scan("k")]
        >>> asyncio.run(main())
        ({'phone': '555-0199'}, ['k0', 'k1', 'k2'])
    """

    def __init__(
        self,
        address: str | os.PathLike[str] | Iterable[str] | Mapping[int, str],
        *,
        codec: str | Codec = "bytes",
        timeout: float = 5.0,
        cluster: str | None = None,
        pending_max: int = 1024,
        keys: str | os.PathLike[str] | None = None,
        trust_file: str | os.PathLike[str] | None = None,
    ) -> None:
        """Create a client; the arguments are those of `Client`."""
        super().__init__(
            Connection(
                address,
                cluster=cluster,
                timeout=timeout,
                pending_max=pending_max,
                keys=keys,
                trust_file=trust_file,
            ),
            codec,
        )
        self._bridges: dict[asyncio.AbstractEventLoop, LoopBridge] = {}

    def _new_bridge(self, loop: asyncio.AbstractEventLoop) -> LoopBridge:
        for other in list(self._bridges):
            if other.is_closed():
                self._bridges.pop(other, None)
        bridge = self._bridges[loop] = LoopBridge(loop, self._connection)
        return bridge

    async def _wait(self, wait: Wait) -> Outcome | None:
        loop = asyncio.get_running_loop()
        return await (self._bridges.get(loop) or self._new_bridge(loop)).wait(wait)

    async def _run(self, call: Call[T]) -> T:
        self._connection.core.check()
        loop = asyncio.get_running_loop()
        return await (self._bridges.get(loop) or self._new_bridge(loop)).run(call)

    async def scan(
        self,
        prefix: Key = "",
        *,
        start: Key | None = None,
        stop: Key | None = None,
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
        revision: int | None = None,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> AsyncIterator[Entry]:
        """Yield all entries whose keys begin with `prefix`; see `Client.scan`."""
        pages = await self._scan(
            prefix,
            start=start,
            stop=stop,
            reverse=reverse,
            limit=limit,
            keys_only=keys_only,
            revision=revision,
            verify=verify,
            consistency=consistency,
            node=node,
            codec=codec,
            timeout=timeout,
        )
        while True:
            if not pages.spool.is_ready(False):
                await self._await_page(pages)
            if (page := pages.spool.pop()) is None:
                return
            for entry in pages.entries(page):
                yield entry
            await asyncio.sleep(0)  # let other tasks run during a long scan

    async def history(
        self,
        key: Key | None = None,
        *,
        prefix: Key | None = None,
        revision: int | None = None,
        after: int = 0,
        limit: int | None = None,
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> AsyncIterator[Change]:
        """Yield the changes of a key or a prefix, the newest first; see `Client.history`."""
        cursor = HistoryCursor(key, prefix, revision, after, limit)
        while cursor.left:
            for change in await self._history_page(cursor, node, codec, timeout=timeout):
                yield change

    async def transact(
        self,
        function: Callable[[AsyncTransaction], Awaitable[T]],
        *,
        retry_for: float = 30.0,
        guard: Held | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> T:
        """Run a coroutine function as a serializable transaction; see `Client.transact`."""
        result: T = await transactions.run_async(
            self, function, self._choose(codec), timeout, retry_for, guard
        )
        return result

    async def chain(
        self,
        first: int | None = None,
        last: int | None = None,
        *,
        node: int | None = None,
        timeout: float | None = None,
    ) -> AsyncIterator[Block]:
        """Yield the blocks of the chain, verified; see `Client.chain`."""
        reader = BlockReader(first, last, self._connection.genesis)
        while not reader.done:
            page = await self._chain_page(
                reader.next, node=node, timeout=timeout, fresh=reader.fresh
            )
            for block in reader.take(page):
                yield block

    @property
    def endpoints(self) -> list[str]:
        """The addresses of the nodes."""
        return list(self._connection.endpoints)

    @property
    def closed(self) -> bool:
        """Whether `close` was called."""
        return self._connection.closed

    async def close(self) -> None:
        """Close the connection without blocking the event loop; see `Client.close`."""
        if self.closed:
            return
        try:
            try:
                waited = asyncio.get_running_loop().run_in_executor(None, self._connection.close)
            except RuntimeError:  # the loop is about to end, and has shut down its threads
                self._connection.close()
            else:
                await waited
        except asyncio.CancelledError:
            self._connection.abandon()  # else the loop could not end before that thread
            raise
        finally:
            for loop, bridge in list(self._bridges.items()):
                with contextlib.suppress(RuntimeError):  # the loop has ended
                    loop.call_soon_threadsafe(bridge.complete)

    async def __aenter__(self) -> AsyncClient:
        self._connection.core.check()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        failure: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self.close()

    def __repr__(self) -> str:
        state = "closed" if self.closed else "open"
        return f"<paxledger.AsyncClient of {', '.join(self.endpoints)}: {state}>"
