"""Watches: every change of some keys, once and in order."""

from __future__ import annotations

import asyncio
import itertools
from collections import deque
from collections.abc import AsyncIterator, Callable, Generator, Iterator
from typing import Any, NamedTuple

from paxledger import _core
from paxledger.codecs import Codec, Lenient, Undecodable
from paxledger.errors import BadRequest, ClosedError, CodecError
from paxledger.keys.entries import Change, make_entry
from paxledger.transport.calls import (
    U64_MAX,
    Caller,
    Key,
    decode_value,
    error_from,
    key_bytes,
    key_like,
    key_range,
    timeout_of,
)
from paxledger.transport.connection import whole
from paxledger.transport.waits import Deadline, Steps, Wait, outcome_of, run_async, run_blocking

_CHANGES_PER_TURN = 256  # of the event loop
_START_WAIT_MIN_S = 0.5  # so that a first `next(timeout=0)` sees what is there


class WatchArguments(NamedTuple):
    """Those of `Client.watch`."""

    prefix: Key = ""
    key: Key | None = None
    start: Key | None = None
    stop: Key | None = None
    after: int | None = None
    initial: bool = False
    previous: bool = False
    node: int | None = None
    codec: str | Codec | None = None
    timeout: float | None = None

    def bounds(self) -> tuple[bytes, bytes]:
        """Return the range of keys."""
        if self.key is None:
            return key_range(self.prefix, self.start, self.stop)
        if self.prefix or self.start is not None or self.stop is not None:
            raise TypeError("name either key=, or a range with a prefix, start= or stop=")
        if not (stored := key_bytes(self.key)):
            raise BadRequest("invalid key: must not be empty")
        return stored, stored + b"\0"


class AsyncStart:
    """The start of a watch or a subscription, which continues when a read of it times out."""

    def __init__(self, client: Caller) -> None:
        self._client = client
        self._task: asyncio.Task[None] | None = None
        self._is_done = False

    async def wait(self, begin: Callable[[], Steps[None]], timeout: float | None = None) -> bool:
        """Run `begin`, unless it runs or has succeeded. Return False after `timeout` seconds."""
        if self._is_done:
            return True
        if self._task is None and timeout is not None:
            self._task = asyncio.create_task(self._run(begin))
            # Without this, asyncio logs the error if no read follows.
            self._task.add_done_callback(lambda task: task.cancelled() or task.exception())
            timeout = max(timeout, _START_WAIT_MIN_S)
        if (task := self._task) is not None:
            await asyncio.wait([task], timeout=timeout)
            if not task.done():
                return False
            self._task = None
        await (self._run(begin) if task is None or task.cancelled() else task)
        return True

    async def _run(self, begin: Callable[[], Steps[None]]) -> None:
        await run_async(self._client, begin())
        self._is_done = True


class BaseWatch:
    """What `Watch` and `AsyncWatch` share."""

    def __init__(self, client: Caller, arguments: WatchArguments) -> None:
        self._client = client
        self._codec = client._choose(arguments.codec)
        names = arguments.key, arguments.prefix, arguments.start, arguments.stop
        self._named = next((each for each in names if each), arguments.prefix)
        self._core = _core.Watch(
            client._connection.core,
            *arguments.bounds(),
            None if arguments.after is None else whole(arguments.after, "after", 0, U64_MAX),
            bool(arguments.initial),
            bool(arguments.previous),
            timeout_of(arguments.timeout),
            client._connection.endpoint_of(arguments.node),
        )
        self._has_begun = self._is_closed = False
        self._has_revision, self._after = False, arguments.after
        self._changes: deque[Any] = deque()  # as the C++ client gives them, or (entry, Change)
        self._is_initial = self._is_cut = False  # of the last page

    @property
    def revision(self) -> int | None:
        """For `after=` of a later watch, which then misses nothing.

        Within a revision it is the one before, so that the later watch repeats that revision. None
        while present keys are left.
        """
        if not self._changes:
            return self._core.through() if self._has_revision else self._after
        return None if self._is_initial else int(self._changes[0][0][2]) - 1

    def close(self) -> None:
        """End the watch, from any thread. A loop over it ends too."""
        self._is_closed = True
        self._core.close()

    def _begin(self) -> Steps[None]:
        if not self._has_begun:
            self._has_begun = True
            outcome = yield from outcome_of(self._core.start, self._give_up)
            if outcome.code:
                raise error_from(outcome, "watch", self._named)
            self._has_revision = True

    def _give_up(self, queue: _core.CompletionQueue | None = None) -> Any:
        self.close()
        return self._core.when_ready(queue)

    def _fetch(self, deadline: Deadline) -> Steps[bool]:
        yield from self._begin()
        while (page := self._core.pop()) is None:
            if deadline.left == 0:
                return False
            yield Wait(self._core.when_ready, deadline.left)
        changes, self._is_initial, self._is_cut = page
        self._changes.extend(changes)
        return True

    def _next(self, timeout: float | None) -> Steps[Change | None]:
        deadline = Deadline(timeout)
        if (self._is_closed or not self._changes) and not (yield from self._fetch(deadline)):
            return None
        return self._take([self._changes[0]])[0]

    def _has_whole_batch(self) -> bool:
        if not self._changes or not self._is_cut:
            return bool(self._changes)
        return not self._is_initial and bool(self._changes[0][0][2] != self._changes[-1][0][2])

    def _next_batch(self, timeout: float | None) -> Steps[list[Change]]:
        changes, deadline = self._changes, Deadline(timeout)
        while self._is_closed or not self._has_whole_batch():
            if not (yield from self._fetch(deadline)):
                return []
        revision = changes[0][0][2]
        batch = itertools.takewhile(lambda each: each[0][2] == revision, changes)
        return self._take(list(changes if self._is_initial else batch))

    def _take(self, first: list[Any]) -> list[Change]:
        """Decode the first changes of the queue, and only then remove them."""
        try:
            decoded = [self._decode(change, self._codec) for change in first]
        except CodecError as error:
            error.changes = self._skip_undecodable(first)
            raise
        for _ in first:
            self._changes.popleft()
        return decoded

    def _skip_undecodable(self, first: list[Any]) -> list[Change]:
        """Remove and return the changes whose value is undecodable. The others stay, decoded."""
        codec, kept, skipped = Lenient(self._codec), [], []
        for raw in first:
            change = self._decode(raw, codec)
            if isinstance(change.value, Undecodable):
                skipped.append(change)
            else:
                kept.append((raw[0], change))
        for _ in first:
            self._changes.popleft()
        self._changes.extendleft(reversed(kept))
        return skipped

    def _decode(self, change: Any, codec: Codec) -> Change:
        if isinstance(change[1], Change):
            return change[1]
        (data, value, revision, created, version, lease), deleted, expired, old = change
        key = key_like(self._named, data)
        decoded = None if deleted else decode_value(codec, key, value)
        previous = old and make_entry(key, decode_value(codec, key, old[1]), old[2], 0, *old[3:])
        fields = created, version, None, lease or None, expired, previous
        return Change(key, decoded, revision, deleted, None, None, *fields)


class Watch(BaseWatch):
    """What `Client.watch` returns: an endless iterator of `Change`. One thread reads it.

    Example:
        >>> with db.watch("config/") as watch:
        ...     _ = db.put("config/timeout", "5")
        ...     watch.next(timeout=5).key, watch.next(timeout=0)
        ('config/timeout', None)
    """

    def __init__(self, client: Caller, arguments: WatchArguments) -> None:
        super().__init__(client, arguments)
        run_blocking(self._begin())

    def next(self, timeout: float | None = None) -> Change | None:
        """Return the next change, or None after `timeout` seconds without one.

        Raises:
            Pruned: No node has the next change any more.
            Unauthorized: The user was removed, or may no longer read these keys.
            CodecError: The value cannot be decoded. The next call continues after it. If only the
                previous value is undecodable, that call returns the change, with an `Undecodable`.
            ClosedError: The watch or its client is closed.
        """
        return run_blocking(self._next(timeout))

    def next_batch(self, timeout: float | None = None) -> list[Change]:
        """Return all changes of the next revision, or all present keys; [] after `timeout`.

        Raises:
            CodecError: Its `changes` cannot be decoded. The next call returns the others.
            Error: As `next`.
        """
        return run_blocking(self._next_batch(timeout))

    def batches(self) -> Iterator[list[Change]]:
        """Yield `next_batch()` until the watch is closed."""
        try:
            while True:
                yield self.next_batch()
        except ClosedError:
            if not self._is_closed:
                raise

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Change:
        try:
            while self._is_closed or not self._changes:
                run_blocking(self._fetch(Deadline(None)))
        except ClosedError:
            if self._is_closed:
                raise StopIteration from None
            raise
        return self._take([self._changes[0]])[0]

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncWatch(BaseWatch):
    """What `AsyncClient.watch` returns; see `Watch`. It begins when it is first awaited or entered.

    Otherwise the first read begins it, and waits at least 0.5 s for that. If no node answers, the
    read can time out before the watch has begun.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb, adb.watch("k") as watch:
        ...         await adb.put("k", "v")
        ...         async for change in watch:
        ...             return change.value
        >>> asyncio.run(main())
        b'v'
    """

    def __init__(self, client: Caller, arguments: WatchArguments) -> None:
        super().__init__(client, arguments)
        self._start = AsyncStart(client)
        self._taken = 0

    async def next(self, timeout: float | None = None) -> Change | None:
        """Return the next change; see `Watch.next`. Cancelling it loses nothing."""
        self._taken += 1
        if self._taken % _CHANGES_PER_TURN == 0:
            await asyncio.sleep(0)
        deadline = Deadline(timeout)
        if not await self._start.wait(self._begin, deadline.left):
            return None
        return await run_async(self._client, self._next(deadline.left))

    async def next_batch(self, timeout: float | None = None) -> list[Change]:
        """Return the changes of the next revision; see `Watch.next_batch`."""
        await asyncio.sleep(0)
        deadline = Deadline(timeout)
        if not await self._start.wait(self._begin, deadline.left):
            return []
        return await run_async(self._client, self._next_batch(deadline.left))

    async def batches(self) -> AsyncIterator[list[Change]]:
        """Yield `next_batch()` until the watch is closed."""
        try:
            while True:
                yield await self.next_batch()
        except ClosedError:
            if not self._is_closed:
                raise

    def __aiter__(self) -> AsyncWatch:
        return self

    async def __anext__(self) -> Change:
        try:
            change = await self.next()
        except ClosedError:
            if self._is_closed:
                raise StopAsyncIteration from None
            raise
        assert change is not None
        return change

    def __await__(self) -> Generator[Any, None, AsyncWatch]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncWatch:
        await self._start.wait(self._begin)
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()
