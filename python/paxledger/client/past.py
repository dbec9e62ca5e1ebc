"""The data as it was at one moment.

A `Past` holds no data. It asks the cluster once for the revision of its moment, and then passes
that as `revision=` to the client's ordinary reads. The node rebuilds each page of the old state
from the present keys and its history (cpp/disk/history/past_keys.hpp).
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from functools import partial
from typing import Any

from paxledger.client.base import BaseClient
from paxledger.client.operations import Operations
from paxledger.keys.entries import Entry
from paxledger.transport.arguments import Key, Moment, moment_of
from paxledger.transport.calls import Call, its_revision
from paxledger.transport.styles import Async, Blocking, streams, waits
from paxledger.transport.waits import Steps, Stream


class BasePast:
    """The reads of a client, at a fixed revision. Keywords are those of the client's methods.

    Attributes:
        revision: The revision at which it reads; None until the moment was looked up.
    """

    def __init__(self, client: BaseClient, when: Moment, timeout: float | None) -> None:
        self.revision: int | None = None
        self._client = client
        find = partial(client._core.find_revision, moment_of(when, "moment"))
        self._find = client._read_call("as_of", None, find, its_revision, timeout)

    @waits
    def _resolve_revision(self) -> Steps[int]:
        if self.revision is None:
            found = yield self._find
            if self.revision is None:  # Another task may have been faster.
                self.revision = found
        return self.revision

    def _read(self, name: str, *arguments: Any, **options: Any) -> Steps[Any]:
        """Run the client's operation of this name at the revision."""
        revision = yield from BasePast._resolve_revision(self)
        build = getattr(Operations, name).__wrapped__  # builds the call without running it
        call: Call[Any] = build(self._client, *arguments, revision=revision, **options)
        return (yield call)

    @waits
    def get(self, /, key: Key, default: Any = None, **options: Any) -> Steps[Any]:
        """Return the value that a key had, or `default`."""
        return (yield from self._read("get", key, default, **options))

    @waits
    def entry(self, /, key: Key, **options: Any) -> Steps[Entry]:
        """Return the entry that a key had. Raises NotFound."""
        entry: Entry = yield from self._read("entry", key, **options)
        return entry

    @waits
    def get_many(
        self, /, keys: Iterable[Key], default: Any = None, **options: Any
    ) -> Steps[list[Any]]:
        """Return the values that any number of keys had."""
        values: list[Any] = yield from self._read("get_many", keys, default, **options)
        return values

    @waits
    def count(self, /, prefix: Key = "", **options: Any) -> Steps[int]:
        """Return the number of keys that began with `prefix`."""
        count: int = yield from self._read("count", prefix, **options)
        return count

    @streams
    def scan(self, /, prefix: Key = "", **options: Any) -> Stream[Entry]:
        """Yield the entries whose keys began with `prefix`."""
        revision = yield from BasePast._resolve_revision(self)
        yield from BaseClient.scan(self._client, prefix, revision=revision, **options)

    def __repr__(self) -> str:
        return f"<paxledger.{type(self).__name__} at revision {self.revision}>"


class Past(BasePast):
    """What `Client.as_of` returns.

    Example:
        >>> past = db.as_of(db.put("mode", "safe"))
        >>> _ = db.put("mode", "fast")
        >>> past.get("mode"), past.count("mode")
        (b'safe', 1)
    """

    _style = Blocking()


class AsyncPast(BasePast):
    """What `AsyncClient.as_of` returns. It finds its revision when it is awaited, or first used.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb:
        ...         past = await adb.as_of(await adb.put("mode", "safe"))
        ...         await adb.delete("mode")
        ...         return await past.get("mode")
        >>> asyncio.run(main())
        b'safe'
    """

    _style = Async()

    def __await__(self) -> Generator[Any, None, AsyncPast]:
        yield from self._resolve_revision().__await__()
        return self
