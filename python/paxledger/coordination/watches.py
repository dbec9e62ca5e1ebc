"""Watches: every change of some keys, once and in order."""

from __future__ import annotations

import contextlib
import itertools
from collections import deque
from collections.abc import Generator, Iterator
from typing import Any, NamedTuple, cast

from paxledger import _core
from paxledger.codecs import Codec, Lenient, Undecodable
from paxledger.errors import ClosedError, CodecError
from paxledger.keys.entries import Change, make_entry
from paxledger.keys.rows import EntryRow
from paxledger.transport.arguments import (
    U64_MAX,
    Key,
    decode_value,
    key_like,
    key_range,
    one_key,
    timeout_of,
)
from paxledger.transport.calls import Caller, error_from
from paxledger.transport.connection import whole
from paxledger.transport.styles import Async, Blocking, streams, waits
from paxledger.transport.waits import Deadline, Items, Steps, Stream, Wait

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
        return one_key(self.key)


class BaseWatch:
    """What `Watch` and `AsyncWatch` share. A `query` replaces the keys of the arguments."""

    def __init__(
        self, client: Caller, arguments: WatchArguments, query: _core.WatchQuery | None = None
    ) -> None:
        prefix, key, start, stop, after, initial, previous, node, codec, timeout = arguments
        self._client, self._codec = client, client._choose(codec)
        self._named = next((each for each in (key, prefix, start, stop) if each), prefix)
        after = None if after is None else whole(after, "after", 0, U64_MAX)
        query = query or _core.WatchQuery(arguments.bounds(), after, bool(initial), bool(previous))
        endpoint = client._connection.endpoint_of(node)
        self._core = _core.Watch(client._core, query, timeout_of(timeout), endpoint)
        self._has_begun = self._is_closed = False
        self._start_wait, self._reads = _START_WAIT_MIN_S, itertools.count(1)
        self._taken: deque[Any] = deque()  # and not returned yet; raw, or decoded
        self._before = after  # the revision before those

    @property
    def revision(self) -> int | None:
        """For `after=` of a later watch, which then misses nothing.

        Within a revision it is the one before, so that the later watch repeats that revision. None
        while present keys are left.
        """
        return self._core.through() if self._has_begun and not self._taken else self._before

    @waits
    def next(self, timeout: float | None = None) -> Steps[Change | None]:
        """Return the next change, or None after `timeout` seconds without one.

        Raises:
            Pruned: No node has the next change any more.
            Unauthorized: The user was removed, or may no longer read these keys.
            CodecError: The value cannot be decoded. The next call continues after it. If only the
                previous value is undecodable, that call returns the change, with an `Undecodable`.
            ClosedError: The watch or its client is closed.
        """
        if next(self._reads) % _CHANGES_PER_TURN == 0:
            yield None
        has_changes = yield from self._fetch(False, timeout)
        return self._give(1)[0] if has_changes else None

    @waits
    def next_batch(self, timeout: float | None = None) -> Steps[list[Change]]:
        """Return all changes of the next revision, or all present keys; [] after `timeout`.

        Raises:
            CodecError: Its `changes` cannot be decoded. The next call returns the others.
            Error: As `next`.
        """
        yield None
        has_changes = yield from self._fetch(True, timeout)
        return self._give(len(self._taken)) if has_changes else []

    @streams
    def batches(self) -> Stream[list[Change]]:
        """Yield `next_batch()` until the watch is closed."""
        with until_closed(self):
            while True:
                batch = yield from BaseWatch.next_batch(self)
                yield Items([batch])

    def close(self) -> None:
        """End the watch, from any thread. A loop over it ends too."""
        self._is_closed = True
        self._core.close()

    @waits
    def _begin(self, timeout: float | None = None) -> Steps[None]:
        """The start continues after the timeout."""
        patience = None if timeout is None else max(timeout, self._start_wait)
        self._start_wait = 0
        outcome = yield Wait(self._core.start, patience)
        if outcome is None:
            return
        if outcome.code:
            raise error_from(outcome, "watch", self._named)
        self._has_begun = True

    def _take(self, batch: bool) -> bool:
        if self._is_closed or not self._taken:
            changes, self._before = self._core.take(batch)
            self._taken += changes
        return bool(self._taken)

    def _fetch(self, batch: bool, timeout: float | None) -> Steps[bool]:
        deadline = Deadline(timeout)
        if not self._has_begun:
            yield from BaseWatch._begin(self, timeout)
            if not self._has_begun:
                return False
        while not self._take(batch):
            if deadline.left == 0:
                return False
            yield Wait(self._core.when_ready, deadline.left)
        return True

    def _give(self, count: int) -> list[Change]:
        """Decode the first changes, and only then remove them."""
        try:
            given = [
                self._decode(each, self._codec) for each in itertools.islice(self._taken, count)
            ]
        except CodecError as error:
            changes = [self._decode(each, Lenient(self._codec)) for each in self._taken]
            error.changes = [each for each in changes if isinstance(each.value, Undecodable)]
            self._taken = deque(each for each in changes if not isinstance(each.value, Undecodable))
            raise
        for _ in given:
            self._taken.popleft()
        return given

    def _decode(self, change: Any, codec: Codec) -> Change:
        if isinstance(change, Change):
            return change
        (data, value, revision, created, version, lease), deleted, expired, old = change
        key = key_like(self._named, data)
        decoded = None if deleted else decode_value(codec, key, value)
        previous = None
        if old is not None:
            row = EntryRow._make(old)
            old_value = decode_value(codec, key, row.value)
            previous = make_entry(
                key, old_value, row.revision, 0, row.created, row.version, row.lease
            )
        time = user = height = None  # Only the history has these.
        return Change(
            key,
            decoded,
            revision,
            deleted,
            time,
            user,
            created,
            version,
            height,
            lease or None,
            expired,
            previous,
        )


@contextlib.contextmanager
def until_closed(source: Any) -> Iterator[None]:
    """End a loop when its watch or subscription is closed, but raise if its client is."""
    try:
        yield
    except ClosedError:
        if not source._is_closed:
            raise


class Watch(BaseWatch):
    """What `Client.watch` returns: an endless iterator of `Change`. One thread reads it.

    Example:
        >>> with db.watch("config/") as watch:
        ...     _ = db.put("config/timeout", "5")
        ...     watch.next(timeout=5).key, watch.next(timeout=0)
        ('config/timeout', None)
    """

    _style = Blocking()

    def __init__(self, client: Caller, arguments: WatchArguments) -> None:
        super().__init__(client, arguments)
        self._begin()

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Change:
        try:
            return self._give(1)[0] if self._take(False) else cast(Change, self.next())
        except ClosedError:  # faster than until_closed()
            if self._is_closed:
                raise StopIteration from None
            raise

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

    _style = Async()

    def __aiter__(self) -> AsyncWatch:
        return self

    async def __anext__(self) -> Change:
        with until_closed(self):
            return cast(Change, await self.next())
        raise StopAsyncIteration

    def __await__(self) -> Generator[Any, None, AsyncWatch]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncWatch:
        await self._begin()
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()
