"""Inboxes: one wait, or one descriptor, for several subscriptions and watches.

The C++ client takes the messages of groups within the prefetch limit, and keeps them until they are
fetched (cpp/client/bus/inbox.hpp). Of a watch it only says that it is worth reading, once.
This module then reads the watch, and asks to be told again. It reads a subscription without a
group in the same way.
"""

from __future__ import annotations

import itertools
import weakref
from collections import deque
from functools import partial
from typing import Any

from paxledger import _core
from paxledger.coordination.messages import Verdict
from paxledger.coordination.readers import Reader
from paxledger.coordination.subscriptions import BaseSubscription
from paxledger.coordination.watches import BaseWatch
from paxledger.errors import BadRequest, ClosedError, CodecError, Error
from paxledger.transport.arguments import U64_MAX
from paxledger.transport.calls import Caller, as_outcome, error_from
from paxledger.transport.connection import whole
from paxledger.transport.styles import Async, Blocking, waits
from paxledger.transport.waits import Deadline, Steps, Wait

Source = BaseWatch | BaseSubscription[Any]

_NO_SOURCE = 0  # A signal with this id only wakes the reader.
_WAIT_MAX_S = 1.0  # the longest time until a waiting inbox notices that its client has closed


class BaseInbox:
    """What `Inbox` and `AsyncInbox` share."""

    def __init__(self, client: Caller, prefetch: int | None) -> None:
        self._client = client
        self._core = _core.Inbox(client._core)
        self._sources: dict[int, Source] = {}
        self._ids: weakref.WeakKeyDictionary[Source, int] = weakref.WeakKeyDictionary()
        self._new_ids = itertools.count(_NO_SOURCE + 1)
        self._errors: deque[Error] = deque()  # Later fetches raise these.
        self._bell: _core.CompletionQueue | None = None
        self._is_closed = False
        self._begins_with_watches = False
        self.prefetch = prefetch

    @property
    def prefetch(self) -> int | None:
        """The most unsettled messages of all its groups together. 0 pauses; None is no limit."""
        return self._prefetch

    @prefetch.setter
    def prefetch(self, count: int | None) -> None:
        self._core.set_prefetch(U64_MAX if count is None else whole(count, "prefetch", 0, U64_MAX))
        self._prefetch = count

    @waits
    def add(self, source: Source, *, priority: int = 0) -> Steps[None]:
        """Read a subscription or a watch of the same client. From now on, only the inbox may.

        Args:
            source: It leaves the inbox by itself when it is closed.
            priority: Groups with a higher one get the free room first. Equals take turns.
        """
        if not isinstance(source, (BaseWatch, BaseSubscription)):
            raise TypeError(f"an inbox takes subscriptions and watches, not {source!r:.60}")
        if source._client._core is not self._client._core:
            raise BadRequest("the source is of another client than the inbox")
        rank = whole(priority, "priority", -(2**31), 2**31 - 1)
        if isinstance(source, BaseWatch):
            yield from BaseWatch._begin(source)
        else:
            yield from BaseSubscription._begin(source)
        self._check_open()
        if source._is_in_inbox:
            raise BadRequest("the source is in an inbox already; remove it there first")

        number = self._ids.setdefault(source, next(self._new_ids))
        self._sources[number] = source
        source._inbox = weakref.ref(self)
        if isinstance(source, BaseSubscription) and not isinstance(source._source, Reader):
            self._core.add(number, source._source, rank)
        else:
            self._core.signal(number)

    def remove(self, source: Source) -> None:
        """Stop reading a source, which stays open. Messages that were not fetched go back."""
        number = self._ids.get(source, _NO_SOURCE)
        if self._sources.pop(number, None) is not None:
            self._core.remove(number)
            source._inbox = None

    def fileno(self) -> int:
        """Return a descriptor that is readable while `fetch(timeout=0)` may have something."""
        if self._bell is None:
            self._bell = _core.CompletionQueue()
            Wait(self._core.when_ready).start(self._bell)
        return self._bell.fileno()

    @waits
    def fetch(
        self, timeout: float | None = None, *, count: int = 1000
    ) -> Steps[list[tuple[Any, Any]]]:
        """Return pairs of a source and its `Message` or `Change`, as soon as there are any.

        Args:
            timeout: Seconds after which it returns [].
            count: The most pairs to return.

        Raises:
            Error: Its `source` has failed, and has left the inbox unless this is a CodecError.
            ClosedError: The inbox or its client is closed.
        """
        deadline = Deadline(timeout)
        most = whole(count, "count", 1, U64_MAX)
        if timeout != 0:
            yield None
        while not (arrived := self._take(most)) and (left := deadline.left) != 0:
            yield Wait(self._core.when_ready, min(left or _WAIT_MAX_S, _WAIT_MAX_S))
        return arrived

    def close(self) -> None:
        """Remove all sources, and end a `fetch`, from any thread."""
        self._is_closed = True
        self._core.close()
        for source in list(self._sources.values()):
            source._inbox = None
        self._sources.clear()

    def _check_open(self) -> None:
        if self._is_closed:
            raise ClosedError("the inbox is closed")
        self._client._core.check()

    def _take(self, count: int) -> list[tuple[Any, Any]]:
        """Return what has arrived. An error waits for the next call if there is anything else."""
        self._check_open()
        try:
            arrived = [] if self._errors else self._read_sources(count)
            if self._errors and not arrived:
                raise self._errors.popleft()
            return arrived
        finally:
            if self._errors:
                self._core.signal(_NO_SOURCE)
            if self._bell is not None and self._bell.drain():
                Wait(self._core.when_ready).start(self._bell)

    def _read_sources(self, count: int) -> list[tuple[Any, Any]]:
        # If messages have left no room for changes, those come first the next time.
        arrived = self._read(0, count) if self._begins_with_watches else []
        self._begins_with_watches = False
        if (room := count - len(arrived)) > 0:
            arrived += self._read(room, room)
            self._begins_with_watches = len(arrived) == count
        return arrived

    def _read(self, messages_max: int, count: int) -> list[tuple[Any, Any]]:
        fetch, numbers, failures, signalled = self._core.take(messages_max)
        arrived: list[tuple[Any, Any]] = []
        for index, number in enumerate(numbers):
            if isinstance(source := self._sources.get(number), BaseSubscription):
                arrived.append((source, source._message_at(fetch, index)))
            else:  # Another thread has just removed its source.
                Wait(
                    partial(fetch.hold(index).settle, Verdict.UNSEEN, None, b"", True, True)
                ).start()
        for number, outcome in failures:
            if isinstance(source := self._sources.get(number), BaseSubscription):
                self._note_error(
                    source, error_from(as_outcome(outcome), "subscribe", source._topic)
                )

        unread = deque(dict.fromkeys(signalled))
        while unread and len(arrived) < count:
            number = unread.popleft()
            if self._read_watch(number, arrived, count):
                unread.append(number)
        for number in unread:
            self._core.signal(number)
        return arrived

    def _read_watch(self, number: int, arrived: list[tuple[Any, Any]], count: int) -> bool:
        """Add changes of a watch until `count` have arrived. Return whether it may have more."""
        if (source := self._sources.get(number)) is None:
            return False
        try:
            while len(arrived) < count:
                if (item := self._next_item(number, source)) is None:
                    return False
                arrived.append((source, item))
        except Error as error:
            self._note_error(source, error)
            self._core.signal(number)
            return False
        return True

    def _next_item(self, number: int, source: Source) -> Any:
        """Return a change or a message. If none has arrived, ask for a signal and return None."""
        if isinstance(source, BaseWatch):
            if source._fill_buffer(False):
                return source._pop_changes(1)[0]
            self._core.signal_when_ready(number, source._core)
            return None
        reader = source._source
        assert isinstance(reader, Reader)
        if taken := reader.take(1):
            return source._message_of_delivery(reader, taken[0])
        reader.core.signal_when_ready(self._core, number)
        return None

    def _note_error(self, source: Source, error: Error) -> None:
        if not isinstance(error, CodecError):
            self.remove(source)
        if not source._is_closed:
            error.source = source
            self._errors.append(error)


class Inbox(BaseInbox):
    """What `Client.inbox` returns. One thread fetches; any may call the other methods.

    Example:
        >>> _ = db.topic("urgent").publish("now")
        >>> with db.topic("urgent").subscribe("desk") as urgent, db.inbox(prefetch=10) as inbox:
        ...     inbox.add(urgent)
        ...     inbox.add(db.watch("settings/"))
        ...     [message.value for source, message in inbox.fetch(timeout=5)]
        [b'now']
    """

    _style = Blocking()

    def __enter__(self) -> Inbox:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncInbox(BaseInbox):
    """What `AsyncClient.inbox` returns; see `Inbox`. `add` and `fetch` are coroutines.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb, adb.inbox() as inbox:
        ...         await inbox.add(adb.watch("quiet/"))
        ...         return await inbox.fetch(timeout=0)
        >>> asyncio.run(main())
        []
    """

    _style = Async()

    async def __aenter__(self) -> AsyncInbox:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()
