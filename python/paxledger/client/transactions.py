"""Transactions that are functions: `Client.transact`.

The function reads from one revision, and its writes wait here. They are committed on the condition
that all it read is unchanged: each key has its revision, and each scanned range has as many keys,
none of them newer.
"""

from __future__ import annotations

import asyncio
import inspect
import itertools
import random
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from paxledger import op
from paxledger.client.many_keys import Pages, RawEntry
from paxledger.codecs import Codec, find_codec
from paxledger.coordination.holds import Held, Ttl, lease_and_ttl
from paxledger.coordination.subscriptions import BaseMessage
from paxledger.errors import BadRequest, Conflict, Pruned
from paxledger.keys.entries import Entry, make_entry
from paxledger.transport.calls import Key, T, decode_value, encode_value, key_bytes, key_like
from paxledger.transport.connection import seconds

_PAUSE_MIN_S = 0.001
_PAUSE_MAX_S = 0.25
_random = random.SystemRandom()  # forks must not pause alike


class Outdated(Pruned):
    """The revision that a transaction reads is too old by now; it starts again."""


def pauses(retry_for: float) -> Iterator[float]:
    """Yield how long to wait before each attempt. Raises Conflict when the time is up."""
    until = time.monotonic() + seconds(retry_for, "retry_for")
    yield 0
    for attempt in itertools.count(1):
        left = until - time.monotonic()
        if left <= 0:
            raise Conflict(
                f"others changed what the transaction read in each of {attempt} attempts; "
                "nothing was written"
            )
        longest = min(_PAUSE_MIN_S * 2 ** min(attempt, 16), _PAUSE_MAX_S, left)
        yield _random.uniform(0, longest)


def _contains(bounds: tuple[bytes, bytes], key: bytes) -> bool:
    return bounds[0] <= key and (not bounds[1] or key < bounds[1])


class Workspace:
    """What one attempt of a transaction has read and written."""

    def __init__(
        self, client: Any, codec: Codec, timeout: float | None, guard: Held | None
    ) -> None:
        self._client = client
        self._guards = [] if guard is None else [guard]
        self._acknowledged: list[BaseMessage] = []
        self._leases: dict[bytes, dict[str, Any]] = {}  # arguments of op.put
        self._codec = codec
        self._timeout = timeout
        self._revision: int | None = None
        self._read: dict[bytes, RawEntry | None] = {}
        self._scanned: list[op.Condition] = []
        self._written: dict[bytes, bytes | None] = {}
        self._deleted: list[tuple[bytes, bytes]] = []
        self._has_ended = False

    def put(
        self,
        key: Key,
        value: Any,
        *,
        ttl: Ttl | None = None,
        lease: Held | int | None = None,
        codec: str | Codec | None = None,
    ) -> None:
        """Store a value when the transaction commits. Later reads of it see the value."""
        lease_and_ttl(lease, ttl)
        self._written[self._key(key)] = encode_value(self._choose(codec), key, value)
        self._leases[key_bytes(key)] = {"lease": lease, "ttl": ttl}

    def ack(self, message: BaseMessage) -> None:
        """Acknowledge a message of a group with the writes, so that they happen exactly once.

        If the message is no longer this member's, the transaction raises LockLost.
        """
        if not isinstance(message, BaseMessage):
            raise TypeError(f"ack takes a message, not {type(message).__qualname__}")
        if not message._claim.key:
            raise BadRequest("ack takes a message of a group; subscribe with group=")
        self._key(message._claim.key)
        if message not in self._acknowledged:
            self._acknowledged.append(message)

    def delete(self, key: Key) -> None:
        """Delete a key when the transaction commits."""
        self._written[self._key(key)] = None

    def delete_prefix(self, prefix: Key) -> None:
        """Delete all keys that begin with `prefix` when the transaction commits; warn if empty."""
        self._delete_range(op.delete(prefix=key_bytes(prefix)).keys)

    def delete_all(self) -> None:
        """Delete all keys when the transaction commits."""
        self._delete_range(op.delete(all=True).keys)

    def _delete_range(self, keys: op.Keys) -> None:
        bounds = self._key(keys.start), keys.stop or b""
        self._written = {k: v for k, v in self._written.items() if not _contains(bounds, k)}
        self._deleted.append(bounds)

    def _key(self, key: Key) -> bytes:
        if self._has_ended:
            raise BadRequest("the transaction has ended; use it only inside its function")
        return key_bytes(key)

    def _choose(self, codec: str | Codec | None) -> Codec:
        return self._codec if codec is None else find_codec(codec)

    def _is_own(self, key: bytes) -> bool:
        return key in self._written or any(_contains(bounds, key) for bounds in self._deleted)

    def _unread(self, keys: list[Key]) -> list[bytes]:
        stored = dict.fromkeys(map(self._key, keys))
        return [key for key in stored if key not in self._read and not self._is_own(key)]

    def _take(self, keys: list[bytes], found: tuple[int, list[RawEntry | None]]) -> None:
        self._revision = found[0]
        self._read.update(zip(keys, found[1], strict=True))

    def _value(self, key: Key, default: Any, codec: str | Codec | None) -> Any:
        stored = key_bytes(key)
        if self._is_own(stored):
            data = self._written.get(stored)
        else:
            data = entry[1] if (entry := self._read[stored]) else None
        return default if data is None else decode_value(self._choose(codec), key, data)

    def _begin_scan(self, scan: op.Operation) -> Any:
        self._key(b"")
        hidden = sum(value is None for value in self._written.values())
        return self._client._scan(
            b"",
            start=scan.keys.start,
            stop=scan.keys.stop or None,
            reverse=scan.reverse,
            limit=None if scan.limit is None or self._deleted else scan.limit + hidden,
            keys_only=scan.keys_only,
            revision=self._revision,
            timeout=self._timeout,
            streams=False,
        )

    def _end_scan(self, scan: op.Operation, pages: Pages) -> list[Entry]:
        self._revision = pages.revision
        start, stop = scan.keys.start, scan.keys.stop or b""
        stored = [entry for page in iter(pages.spool.pop, None) for entry in page]
        found = [entry for entry in stored if not self._is_own(entry[0])]
        found += [
            (key, value, 0, 0, 0, 0)
            for key, value in self._written.items()
            if value is not None and _contains((start, stop), key)
        ]
        found = sorted(found, reverse=scan.reverse)[: scan.limit]
        if len(found) == scan.limit:  # keys beyond the last one do not matter
            last = found[-1][0]
            start, stop = (last, stop) if scan.reverse else (start, last + b"\0")
        keys = op.Keys(start, stop, start)
        count = sum(_contains((start, stop), entry[0]) for entry in stored)
        self._scanned.append(op.Condition("count", keys, "==", count))
        self._scanned.append(op.Condition("revision", keys, "<=", pages.revision))
        reader, entries = self._choose(scan.codec), []
        for data, encoded, revision, *rest in found:
            key = key_like(scan.keys.named, data)
            value = None if scan.keys_only else decode_value(reader, key, encoded)
            entries.append(make_entry(key, value, revision, pages.height, *rest))
        return entries

    def _range_deletes(self) -> Iterator[op.Operation]:
        """Leave out the keys that were put afterwards: no key is written twice."""
        puts = sorted(key for key, value in self._written.items() if value is not None)
        for bounds in self._deleted:
            start = bounds[0]
            for key in puts:
                if _contains(bounds, key):
                    if start < key:
                        yield op.delete(start=start, stop=key)
                    start = key + b"\0"
            yield op.Operation("delete", op.Keys(start, bounds[1], start))

    def _commit(self) -> Any:
        """Start the commit. Returns None if there is nothing to write."""
        self._has_ended = True
        if not (self._written or self._deleted or self._guards or self._acknowledged):
            return None
        when = [op.revision(key) == (entry[2] if entry else 0) for key, entry in self._read.items()]
        then = [
            op.delete(key) if value is None else op.put(key, value, **self._leases[key])
            for key, value in self._written.items()
        ]
        then += [step for message in self._acknowledged for step in message._deletes()]
        return self._client.commit(
            when=when + self._scanned,
            then=[*self._range_deletes(), *then],
            guard=[*self._guards, *self._acknowledged],
            codec="bytes",
            timeout=self._timeout,
        )

    def _committed(self) -> None:
        for message in self._acknowledged:
            message._forget()


def _outdated(error: Pruned) -> Outdated:
    return Outdated(error.message)


class Transaction(Workspace):
    """What `Client.transact` passes to its function.

    Reads see one state, and the transaction's own writes.

    Example:
        >>> def swap(txn):
        ...     a, b = txn.get_many(["a", "b"], "nothing")
        ...     txn.put("a", b)
        ...     txn.put("b", a)
        >>> db.transact(swap)
    """

    def get(self, key: Key, default: Any = None, *, codec: str | Codec | None = None) -> Any:
        """Return the value of a key, or `default`."""
        return self.get_many([key], default, codec=codec)[0]

    def get_many(
        self, keys: Iterable[Key], default: Any = None, *, codec: str | Codec | None = None
    ) -> list[Any]:
        """Return the values of several keys, with one request."""
        names = list(keys)
        if unread := self._unread(names):
            try:
                self._take(
                    unread, self._client._entries(unread, self._revision, timeout=self._timeout)
                )
            except Pruned as error:
                raise _outdated(error) from None
        return [self._value(key, default, codec) for key in names]

    def scan(self, prefix: Key = "", **options: Any) -> list[Entry]:
        """Return the entries of a range. It takes the arguments of `op.scan`.

        An entry that the transaction has put itself has the revision 0.
        """
        scan = op.scan(prefix, **options)
        try:
            return self._end_scan(scan, self._begin_scan(scan))
        except Pruned as error:
            raise _outdated(error) from None


class AsyncTransaction(Workspace):
    """What `AsyncClient.transact` passes to its function: a `Transaction` whose reads are awaited.

    Example:
        >>> async def increment(txn):
        ...     txn.put("n", await txn.get("n", 0) + 1)
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints, codec="json") as adb:
        ...         await asyncio.gather(*(adb.transact(increment) for _ in range(3)))
        ...         return await adb.get("n")
        >>> asyncio.run(main())
        3
    """

    def __init__(
        self, client: Any, codec: Codec, timeout: float | None, guard: Held | None
    ) -> None:
        super().__init__(client, codec, timeout, guard)
        self._turn = asyncio.Lock()  # reads that are awaited together need one revision

    async def get(self, key: Key, default: Any = None, *, codec: str | Codec | None = None) -> Any:
        """Return the value of a key, or `default`."""
        return (await self.get_many([key], default, codec=codec))[0]

    async def get_many(
        self, keys: Iterable[Key], default: Any = None, *, codec: str | Codec | None = None
    ) -> list[Any]:
        """Return the values of several keys, with one request."""
        names = list(keys)
        async with self._turn:
            if unread := self._unread(names):
                try:
                    found = await self._client._entries(
                        unread, self._revision, timeout=self._timeout
                    )
                except Pruned as error:
                    raise _outdated(error) from None
                self._take(unread, found)
        return [self._value(key, default, codec) for key in names]

    async def scan(self, prefix: Key = "", **options: Any) -> list[Entry]:
        """Return the entries of a range; see `Transaction.scan`."""
        scan = op.scan(prefix, **options)
        async with self._turn:
            try:
                return self._end_scan(scan, await self._begin_scan(scan))
            except Pruned as error:
                raise _outdated(error) from None


def run(
    client: Any,
    function: Callable[[Transaction], T],
    codec: Codec,
    timeout: float | None,
    retry_for: float,
    guard: Held | None,
) -> T:
    """Do what `Client.transact` says, with a client that blocks."""
    attempts = pauses(retry_for)
    while True:
        if pause := next(attempts):
            time.sleep(pause)
        transaction = Transaction(client, codec, timeout, guard)
        try:
            result = function(transaction)
        except Outdated:
            continue
        if inspect.iscoroutine(result):
            result.close()
            raise TypeError("transact() of this client takes a plain function; use AsyncClient")
        commit = transaction._commit()
        if commit is None or commit.succeeded:
            transaction._committed()
            return result


async def run_async(
    client: Any,
    function: Callable[[AsyncTransaction], Any],
    codec: Codec,
    timeout: float | None,
    retry_for: float,
    guard: Held | None,
) -> Any:
    """The same with an `AsyncClient`."""
    attempts = pauses(retry_for)
    while True:
        if pause := next(attempts):
            await asyncio.sleep(pause)
        transaction = AsyncTransaction(client, codec, timeout, guard)
        try:
            result = function(transaction)
            if inspect.isawaitable(result):
                result = await result
        except Outdated:
            continue
        commit = transaction._commit()
        if commit is None or (await commit).succeeded:
            transaction._committed()
            return result
