"""Watches: every change of some keys, once and in order.

The C++ client polls the nodes, switches to another one after a failure, and buffers the changes.
This module moves them into a buffer of its own, and removes them from there only once they are
decoded. So a cancellation or an undecodable value loses no other change.
"""

from __future__ import annotations

import contextlib
import itertools
import logging
import weakref
from collections import deque
from collections.abc import Generator, Iterable, Iterator
from functools import partial
from typing import Any, NamedTuple, cast

from paxledger import _core
from paxledger.codecs import Codec, Lenient, Undecodable
from paxledger.errors import BadRequest, ClosedError, CodecError
from paxledger.keys.entries import Change, make_entry
from paxledger.keys.rows import EntryRow
from paxledger.transport.arguments import (
    U64_MAX,
    Key,
    decode_value,
    key_like,
    key_range,
    named,
    one_key,
    timeout_of,
)
from paxledger.transport.calls import Caller, error_from
from paxledger.transport.connection import whole
from paxledger.transport.starts import Start, Starts
from paxledger.transport.styles import Async, Blocking, streams, waits
from paxledger.transport.waits import Deadline, Items, Steps, Stream, Wait

_CHANGES_PER_TURN = 256  # the number of changes after which other tasks of the loop may run
_START_WAIT_MIN_S = 0.5  # lets a first `next(timeout=0)` see the existing changes


class WatchArguments(NamedTuple):
    """The arguments of `Client.watch`."""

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
    keys: Iterable[Key] | None = None

    def bounds(self) -> tuple[bytes, bytes]:
        """Return the range of keys."""
        if self.key is None:
            return key_range(self.prefix, self.start, self.stop)
        if self.prefix or self.start is not None or self.stop is not None:
            raise TypeError("name either key=, or a range with a prefix, start= or stop=")
        return one_key(self.key)

    def listed_keys(self) -> list[Key]:
        """Check and return `keys`; [] if the watch is of a range."""
        if self.keys is None:
            return []
        if self.prefix or any(each is not None for each in (self.key, self.start, self.stop)):
            raise TypeError("keys= excludes a prefix, key=, start= and stop=")
        if isinstance(self.keys, (str, bytes)):
            raise TypeError("keys must be a list of keys; key= watches one")
        if not (listed := list(self.keys)):
            raise BadRequest("keys must not be empty")
        return listed


class Readable:
    """A watch or a subscription, which either its user or an inbox reads."""

    _inbox: weakref.ref[Any] | None = None

    @property
    def _is_in_inbox(self) -> bool:
        return self._inbox is not None and self._inbox() is not None

    def _refuse_in_inbox(self) -> None:
        if self._is_in_inbox:
            raise BadRequest("it is in an inbox; fetch from that, or remove it there first")


class BaseWatch(Readable):
    """What `Watch` and `AsyncWatch` share. A `query` replaces the keys of the arguments."""

    def __init__(
        self, client: Caller, arguments: WatchArguments, query: _core.WatchQuery | None = None
    ) -> None:
        prefix, key, start, stop, after, initial, previous, node, codec, timeout, _ = arguments
        keys = arguments.listed_keys()
        self._client = client
        self._codec = client._choose(codec)
        self._named = next((each for each in (*keys[:1], key, prefix, start, stop) if each), prefix)
        after = None if after is None else whole(after, "after", 0, U64_MAX)
        if keys:
            stored = sorted({one_key(each)[0] for each in keys})
            bounds = stored[0], stored[-1] + b"\0"
            query = _core.WatchQuery(bounds, after, bool(initial), bool(previous))
            query.select(stored)
        query = query or _core.WatchQuery(arguments.bounds(), after, bool(initial), bool(previous))
        endpoint = client._connection.endpoint_of(node)
        self._open = partial(_core.Watch, client._core, query, timeout_of(timeout), endpoint)
        self._core = self._open()
        self._early_start: Start | None = None
        self._has_begun = self._is_closed = False
        self._start_wait = _START_WAIT_MIN_S
        self._reads = itertools.count(1)
        # The changes that were not returned yet: raw tuples, or decoded ones after a CodecError.
        self._buffer: deque[Any] = deque()
        self._revision_before_buffer = after

    @property
    def revision(self) -> int | None:
        """The revision to pass as `after=` to a later watch, so that it misses nothing.

        If only a part of a revision was read, this is the one before, and the later watch repeats
        that part. It is None until all initial keys were read.
        """
        return (
            self._core.through()
            if self._has_begun and not self._buffer
            else self._revision_before_buffer
        )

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
        has_changes = yield from self._wait_for_changes(False, timeout)
        return self._pop_changes(1)[0] if has_changes else None

    @waits
    def next_batch(self, timeout: float | None = None) -> Steps[list[Change]]:
        """Return all changes of the next revision, or all present keys; [] after `timeout`.

        Raises:
            CodecError: Its `changes` cannot be decoded. The next call returns the others.
            Error: As `next`.
        """
        yield None
        has_changes = yield from self._wait_for_changes(True, timeout)
        return self._pop_changes(len(self._buffer)) if has_changes else []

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

    def _begin_early(self, starts: Starts) -> None:
        """Start it in the background, so that it counts from now; see `transport.starts`."""
        self._early_start = starts.begin(self._core.start)

    @waits
    def _begin(self, timeout: float | None = None) -> Steps[None]:
        """Wait until the watch has started. After a timeout, it keeps trying in the background."""
        max_wait = None if timeout is None else max(timeout, self._start_wait)
        if self._start_wait and self._early_start is not None and not self._is_closed:
            outage = self._early_start.outage
            if outage is not None:
                warn_of_late_start(self._named, outage)
                self._core = self._open()
        self._start_wait = 0
        outcome = yield Wait(self._core.start, max_wait)
        if outcome is None:
            return
        if outcome.code:
            raise error_from(outcome, "watch", self._named)
        self._has_begun = True

    def _fill_buffer(self, batch: bool) -> bool:
        """Refill an empty buffer without waiting, and return whether it has changes."""
        if self._is_closed or not self._buffer:
            changes, self._revision_before_buffer = self._core.take(batch)
            self._buffer += changes
        return bool(self._buffer)

    def _wait_for_changes(self, batch: bool, timeout: float | None) -> Steps[bool]:
        """Wait until the buffer has changes. Return False after `timeout` seconds."""
        self._refuse_in_inbox()
        deadline = Deadline(timeout)
        if not self._has_begun:
            yield from BaseWatch._begin(self, timeout)
            if not self._has_begun:
                return False
        while not self._fill_buffer(batch):
            if deadline.left == 0:
                return False
            yield Wait(self._core.when_ready, deadline.left)
        return True

    def _pop_changes(self, count: int) -> list[Change]:
        """Decode the first changes, and only then remove them."""
        try:
            given = [
                self._decode(each, self._codec) for each in itertools.islice(self._buffer, count)
            ]
        except CodecError as error:
            changes = [self._decode(each, Lenient(self._codec)) for each in self._buffer]
            error.changes = [each for each in changes if isinstance(each.value, Undecodable)]
            self._buffer = deque(
                each for each in changes if not isinstance(each.value, Undecodable)
            )
            raise
        for _ in given:
            self._buffer.popleft()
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


def warn_of_late_start(name: Key, failure: str) -> None:
    """Log that a reader could not start when it was made, so that its first read starts it."""
    text = "the reader of %s could not begin at its call, and counts from its first read: %s"
    logging.getLogger("paxledger").warning(text, named(name), failure)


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
        if self._inbox is not None:
            self._refuse_in_inbox()
        try:
            return (
                self._pop_changes(1)[0] if self._fill_buffer(False) else cast(Change, self.next())
            )
        except ClosedError:  # faster than until_closed()
            if self._is_closed:
                raise StopIteration from None
            raise

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncWatch(BaseWatch):
    """What `AsyncClient.watch` returns; see `Watch`.

    It begins at that call, and misses no later write of the same client. Await or enter it to be
    sure of the writes of other clients too. The first read waits at least 0.5 s for the start.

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
