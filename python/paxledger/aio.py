"""The client for asyncio."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from collections.abc import Awaitable, Callable, Iterable
from typing import Any

from paxledger.client import transactions
from paxledger.client.base import BaseClient
from paxledger.client.past import AsyncPast
from paxledger.client.transactions import AsyncTransaction
from paxledger.codecs import Codec
from paxledger.coordination.caches import MAX_AGE_S, AsyncCache
from paxledger.coordination.holds import ENCLOSING, Guard, Ttl, guards_of
from paxledger.coordination.inboxes import AsyncInbox
from paxledger.coordination.leases import AsyncLease
from paxledger.coordination.locks import AsyncElection, AsyncLock
from paxledger.coordination.readers import Query, Reader, beginning_of
from paxledger.coordination.subscriptions import AsyncSubscription
from paxledger.coordination.topics import AsyncTopic
from paxledger.coordination.watches import AsyncWatch, WatchArguments
from paxledger.transport.arguments import Key, Moment
from paxledger.transport.calls import Call, Outcome, T
from paxledger.transport.loop_bridge import LoopBridge
from paxledger.transport.pending_writes import raise_unseen
from paxledger.transport.styles import Async
from paxledger.transport.waits import Deadline, Pause, Wait

__all__ = ["AsyncClient"]


class AsyncClient(BaseClient):
    """A client for asyncio, with the operations of `Client` as coroutines.

    Cancelling a coroutine, as `asyncio.wait_for` does, ends the waiting but not the request: the
    outcome of a write is then unknown. Operations that are awaited together may overtake each
    other. Several event loops may share a client. Close it with `close()` or `async with`.
    Closing it and the end of `asyncio.run` wait for the writes that have begun.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints, codec="json") as adb:
        ...         await adb.put("bob", {"phone": "555-0199"})
        ...         await asyncio.gather(*(adb.put(f"k{i}", i) for i in range(3)))
        ...         return await adb.get("bob"), [entry.key async for entry in adb.scan("k")]
        >>> asyncio.run(main())
        ({'phone': '555-0199'}, ['k0', 'k1', 'k2'])
    """

    _style = Async()

    @functools.cached_property
    def _bridges(self) -> dict[asyncio.AbstractEventLoop, LoopBridge]:
        # Two threads may get here at once, and both must end up with the same dictionary.
        return vars(self).setdefault("_bridges", {})  # type: ignore[no-any-return]

    def _bridge(self) -> LoopBridge:
        """Return the bridge of the running event loop, and forget those of closed loops."""
        loop = asyncio.get_running_loop()
        if loop not in self._bridges:
            for other in list(self._bridges):
                if other.is_closed():
                    self._bridges.pop(other, None)
            self._bridges[loop] = LoopBridge(loop, self._connection)
        return self._bridges[loop]

    async def _run(self, call: Call[T]) -> T:
        self._core.check()
        if not call.is_write:
            return await self._bridge().run(call)
        starts = None
        if self._connection.starts.may_be_pending:
            starts = self._await_starts(None if call.timeout < 0 else call.timeout)
        return await self._bridge().write(call, starts)

    def _as_one_write(self) -> contextlib.AbstractContextManager[None]:
        return self._connection.writes.in_this_task()

    async def _await_starts(self, timeout: float | None) -> bool:
        """Wait until earlier watches and subscriptions have begun. False: the time is up."""
        deadline = Deadline(timeout)
        for start in self._connection.starts.pending():
            if await self._bridge().wait(Wait(start.send, deadline.left)) is None:
                return False
        return True

    async def _wait(self, step: Wait) -> Outcome | None:
        if step.writes and self._connection.starts.may_be_pending:
            await self._await_starts(None)
        return await self._bridge().wait(step)

    def _await(self, step: Wait | Pause | Call[Any] | Awaitable[Any] | None) -> Awaitable[Any]:
        """Return an awaitable for a step that an operation has yielded; see `transport.waits`."""
        if isinstance(step, Call):
            return self._run(step)
        if isinstance(step, Wait):
            return self._wait(step)
        if isinstance(step, Pause):
            return asyncio.sleep(step.seconds)
        if step is None:
            return asyncio.sleep(0)
        return step

    async def transact(
        self,
        function: Callable[[AsyncTransaction], Awaitable[T]],
        *,
        retry_for: float = 30.0,
        guard: Guard = ENCLOSING,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> T:
        """Run a coroutine function as a serializable transaction; see `Client.transact`."""
        guards = guards_of(self, guard)
        with self._as_one_write():
            result: T = await transactions.run_async(
                self, function, self._choose(codec), timeout, retry_for, guards
            )
        return result

    def as_of(self, when: Moment, *, timeout: float | None = None) -> AsyncPast:
        """Return the data as it was; see `Client.as_of`. Await it to fix its revision at once."""
        return AsyncPast(self, when, timeout)

    def watch(
        self,
        prefix: Key = "",
        *,
        key: Key | None = None,
        keys: Iterable[Key] | None = None,
        start: Key | None = None,
        stop: Key | None = None,
        after: int | None = None,
        initial: bool = False,
        previous: bool = False,
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> AsyncWatch:
        """Follow keys, with `async with` or `async for`; see `Client.watch`."""
        named = prefix, key, start, stop
        arguments = WatchArguments(*named, after, initial, previous, node, codec, timeout, keys)
        watch = AsyncWatch(self, arguments)
        if after is None:  # A watch after a revision misses nothing, whenever it begins.
            watch._begin_early(self._connection.starts)
        return watch

    def inbox(self, *, prefetch: int | None = None) -> AsyncInbox:
        """Return an inbox; see `Client.inbox`."""
        return AsyncInbox(self, prefetch)

    def cache(
        self,
        prefix: Key = "",
        *,
        max_age: float | None = MAX_AGE_S,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> AsyncCache:
        """Return a cache, for `async with` or `await`; see `Client.cache`."""
        return AsyncCache(self, prefix, max_age, codec, timeout)

    def lease(self, ttl: Ttl = 10, *, timeout: float | None = None) -> AsyncLease:
        """Return a lease, for `async with` or `await`; see `Client.lease`."""
        return AsyncLease(self, ttl, timeout)

    def lock(self, name: Key, ttl: Ttl = 10, *, timeout: float | None = None) -> AsyncLock:
        """Return a lock, for `async with`; see `Client.lock`."""
        return AsyncLock(self, name, ttl, timeout)

    def election(
        self, name: Key, ttl: Ttl = 10, *, codec: str | Codec | None = None
    ) -> AsyncElection:
        """Return an election; see `Client.election`."""
        return AsyncElection(self, name, ttl, codec)

    def topic(self, name: Key, *, codec: str | Codec | None = None) -> AsyncTopic:
        """Return a topic; see `Client.topic`."""
        return AsyncTopic(self, name, codec)

    def subscribe(
        self,
        prefix: Key = "",
        *,
        since: Moment | None = None,
        new: bool = False,
        codec: str | Codec | None = None,
    ) -> AsyncSubscription:
        """Return the messages of all topics with a prefix; see `Client.subscribe`."""
        reader = Reader(self, Query(prefix, True, beginning_of(new, since)))
        subscription = AsyncSubscription(self, prefix, self._choose(codec), reader)
        subscription._begin_early(self._connection.starts)
        return subscription

    async def close(self) -> None:
        """Close the connection without blocking the event loop; see `Client.close`.

        It waits for the writes of other tasks. A write has failed unseen if its exception has ended
        a task whose result nobody has asked for.
        """
        raise_unseen(await self._close())

    async def _close(self) -> BaseException | None:
        """Close the connection after the pending writes, and return their first unseen failure."""
        if self.closed:
            return None
        try:
            failure = await self._finish_writes()
            try:
                waited = asyncio.get_running_loop().run_in_executor(None, self._connection.close)
            except RuntimeError:  # The loop is about to end, and has shut down its threads.
                self._connection.close()
            else:
                await waited
        except asyncio.CancelledError:
            self._connection.abandon()  # Otherwise the loop would have to wait for that thread.
            raise
        finally:
            for loop, bridge in list(self._bridges.items()):
                with contextlib.suppress(RuntimeError):  # That loop has ended.
                    loop.call_soon_threadsafe(bridge.complete)
        return failure

    async def _finish_writes(self) -> BaseException | None:
        writes = self._connection.writes
        await asyncio.sleep(0)  # Tasks that were just created start their writes.
        for seconds in writes.pauses(blocks=False):
            await asyncio.sleep(seconds)
        await asyncio.sleep(0)  # The bridge notes the last failures.
        return writes.take_unseen_failure()

    async def __aenter__(self) -> AsyncClient:
        self._core.check()
        return self

    async def __aexit__(self, kind: object, ending: BaseException | None, trace: object) -> None:
        raise_unseen(await self._close(), ending)
