"""The client for asyncio."""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections import deque
from collections.abc import AsyncIterator, Iterable, Mapping
from types import TracebackType
from typing import Any

from paxledger import _core
from paxledger._connection import Connection
from paxledger.chain import Block
from paxledger.codecs import Codec
from paxledger.operations import (
    Asynchronous,
    BlockReader,
    Call,
    Entry,
    Key,
    RawOutcome,
    T,
)


class LoopBridge:
    """Completes the calls of one event loop, which watches the descriptor of a queue.

    Used on the loop's thread only.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, connection: Connection) -> None:
        self._loop = loop
        self._connection = connection
        self._queue = _core.CompletionQueue()
        self._slots = asyncio.Semaphore(connection.pending_max)
        self._pending: dict[int, tuple[asyncio.Future[Any], Call[Any]]] = {}
        self._ended: deque[tuple[int, RawOutcome]] = deque()  # taken from the queue
        loop.add_reader(self._queue.fileno(), self.complete)

    async def run(self, call: Call[T]) -> T:
        """Start a call when it is its turn, and wait for the result."""
        await self._slots.acquire()
        try:
            token = call.start(self._queue)
        except BaseException:
            self._slots.release()
            raise
        future: asyncio.Future[T] = self._loop.create_future()
        self._pending[token] = (future, call)
        return await future

    def complete(self) -> None:
        """Complete the futures of all calls that have ended."""
        self._ended.extend(self._queue.drain())
        try:
            while self._ended:
                token, outcome = self._ended.popleft()
                self._slots.release()
                future, call = self._pending.pop(token, (None, None))
                # Neither cancelled, nor kept from being remembered by Ctrl-C.
                if future is not None and call is not None and not future.done():
                    call.complete(future, outcome)
        finally:
            if self._ended:  # Ctrl-C interrupted it
                self._loop.call_soon(self.complete)
        if not self._pending and self._connection.closed:
            self._loop.remove_reader(self._queue.fileno())


class AsyncClient(Asynchronous):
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

    async def _run(self, call: Call[T]) -> T:
        self._connection.core.check()
        loop = asyncio.get_running_loop()
        bridge = self._bridges.get(loop)
        if bridge is None:
            for other in list(self._bridges):
                if other.is_closed():
                    self._bridges.pop(other, None)
            bridge = self._bridges[loop] = LoopBridge(loop, self._connection)
        return await bridge.run(call)

    async def scan(
        self,
        prefix: Key = "",
        *,
        limit: int | None = None,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> AsyncIterator[Entry]:
        """Yield all entries whose keys begin with `prefix`; see `Client.scan`."""
        pages = await self._scan(
            prefix,
            limit=limit,
            verify=verify,
            consistency=consistency,
            node=node,
            codec=codec,
            timeout=timeout,
        )
        for page in pages:
            for entry in page:
                yield entry
            await asyncio.sleep(0)  # let other tasks run during a long scan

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
            page = await self._chain_page(reader.next, node=node, timeout=timeout)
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
