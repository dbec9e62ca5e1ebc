"""`Client.transact`: optimistic transactions that are written as functions.

Each attempt calls the user's function once. Its reads all see one revision, and its writes are only
collected. The commit then sends the writes, on the condition that nothing that was read has
changed. If something has, the function runs again.

The C++ client keeps the reads and writes, and decides on retries (cpp/client/keys/attempt.hpp).
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import Any

from paxledger import _core, op
from paxledger.codecs import Codec, find_codec
from paxledger.coordination.holds import Held, Ttl, lease_and_ttl, name_bytes
from paxledger.coordination.messages import BaseMessage, publish_terms
from paxledger.errors import BadRequest, CompareFailed, Conflict, Pruned
from paxledger.keys.commits import check_reads_digits
from paxledger.keys.entries import Entry
from paxledger.keys.pages import entries_of, values_of
from paxledger.transport.arguments import (
    Key,
    encode_message,
    encode_value,
    key_bytes,
    limit_of,
    timeout_of,
)
from paxledger.transport.calls import Caller, Outcome, T, succeeded
from paxledger.transport.connection import seconds
from paxledger.transport.lock_scopes import RawGuard
from paxledger.transport.styles import Async, Blocking, waits
from paxledger.transport.waits import Steps

# The arguments of a write that deletes its key.
_NO_VALUE = None
_NO_LEASE = 0
_NO_TTL_MS = 0


class Outdated(Pruned):
    """The revision that a transaction reads is too old by now; it starts again."""


class Workspace:
    """One attempt of a transaction."""

    def __init__(
        self, client: Caller, codec: Codec, timeout: float | None, core: _core.Attempt
    ) -> None:
        self._client = client
        self._codec = codec
        self._timeout = timeout
        self._core = core
        self._has_ended = self._is_outdated = False
        self._writes = 0

    @waits
    def get(self, key: Key, default: Any = None, *, codec: str | Codec | None = None) -> Steps[Any]:
        """Return the value of a key, or `default`."""
        return (yield from Workspace.get_many(self, [key], default, codec=codec))[0]

    @waits
    def get_many(
        self, keys: Iterable[Key], default: Any = None, *, codec: str | Codec | None = None
    ) -> Steps[list[Any]]:
        """Return the values of several keys, with one request."""
        names = list(keys)
        found = yield from self._read(
            partial(self._open_attempt.get_many, list(map(key_bytes, names)))
        )
        return values_of(names, default, self._choose(codec), found)

    @waits
    def scan(self, /, prefix: Key = "", **options: Any) -> Steps[list[Entry]]:
        """Return the entries of a range. It takes the arguments of `op.scan`.

        An entry that the transaction has put itself has the revision 0.
        """
        scan = op.scan(prefix, **options)
        query = scan.keys.bounds, limit_of(scan.limit), scan.keys_only, scan.reverse
        found = yield from self._read(partial(self._open_attempt.scan, *query))
        codec = None if scan.keys_only else self._choose(scan.codec)
        return list(entries_of(found.value, found.height, scan.keys.named, codec))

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
        data = encode_value(self._choose(codec), key, value)
        self._for_write().write(key_bytes(key), data, *lease_and_ttl(lease, ttl))

    def increment(self, key: Key, amount: int = 1, *, ttl: Ttl | None = None) -> None:
        """Add to a number when the transaction commits; see `Client.increment`.

        This reads nothing, so transactions that only increment a key do not conflict. A later
        `get` of the key returns the sum, and conflicts as any read does.
        """
        check_reads_digits(self._codec)
        step = op.increment(key, amount, ttl=ttl)
        self._for_write().increment(step.keys.start, step.value, step.ttl_ms)

    def ack(self, message: BaseMessage) -> None:
        """Acknowledge a message of a group with the writes, so that they happen exactly once.

        If the message is no longer this member's, the transaction raises LockLost.
        """
        if not isinstance(message, BaseMessage):
            raise TypeError(f"ack takes a message, not {type(message).__qualname__}")
        if message._hold is None:
            raise BadRequest("ack takes a message of a group; subscribe with group=")
        self._open_attempt.ack(message._hold)

    def publish(
        self,
        topic: Key,
        value: Any,
        *,
        delay: Ttl | None = None,
        id: Key | None = None,
        id_ttl: Ttl = 120,
        codec: str | Codec | None = None,
    ) -> None:
        """Add a message to the topic of this name with the writes; see `Topic.publish`."""
        name = name_bytes("topic", topic)
        terms = publish_terms(delay, id, id_ttl)
        self._open_attempt.publish(name, encode_message(self._choose(codec), topic, value), *terms)

    def delete(self, key: Key) -> None:
        """Delete a key when the transaction commits."""
        self._for_write().write(key_bytes(key), _NO_VALUE, _NO_LEASE, _NO_TTL_MS)

    def delete_prefix(self, prefix: Key, *, topics_and_locks: bool = False) -> None:
        """Delete keys by their prefix when the transaction commits; see `Client.delete_prefix`."""
        step = op.delete(prefix=key_bytes(prefix), topics_and_locks=topics_and_locks)
        self._for_write().remove_range(step.keys.bounds, step.spares_topics_and_locks)

    def delete_all(self) -> None:
        """Delete all keys when the transaction commits."""
        self._for_write().remove_range((b"", b""), False)

    @property
    def _open_attempt(self) -> _core.Attempt:
        if self._has_ended:
            raise BadRequest("the transaction has ended; use it only inside its function")
        return self._core

    def _for_write(self) -> _core.Attempt:
        self._writes += 1
        return self._open_attempt

    def _choose(self, codec: str | Codec | None) -> Codec:
        return self._codec if codec is None else find_codec(codec)

    def _read(self, send: Callable[..., Any]) -> Steps[Outcome]:
        call = self._client._read_call("transact", None, send, lambda end: end, self._timeout)
        try:
            while True:
                writes = self._writes
                found: Outcome = yield call
                if writes == self._writes:  # If another task wrote meanwhile, read again.
                    return found
        except Pruned as error:
            self._is_outdated = True
            raise Outdated(error.message) from None

    @contextlib.contextmanager
    def _until_outdated(self) -> Iterator[None]:
        """Leave the user's function if its revision is gone. The commit then starts a retry."""
        try:
            yield
        except Outdated:
            if not self._is_outdated:  # The error belongs to an enclosing transaction.
                raise

    @waits
    def _commit(self) -> Steps[_core.Attempt | None]:
        """Commit the writes. Return None on success, and otherwise the next attempt."""
        self._has_ended = True
        try:
            yield self._client._write_call(
                "commit", None, self._core.commit, succeeded, self._timeout
            )
        except Conflict:
            raise
        except CompareFailed:
            return self._core.next()
        return None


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

    _style = Blocking()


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

    _style = Async()

    def _read(self, send: Callable[..., Any]) -> Steps[Outcome]:
        """Tasks take turns, so that each sees what the one before wrote after its read."""
        turn = vars(self).setdefault("_turn", asyncio.Lock())
        yield turn.acquire()
        try:
            return (yield from super()._read(send))
        finally:
            turn.release()


def _first_attempt(
    client: Caller, timeout: float | None, retry_for: float, guards: list[RawGuard]
) -> Any:
    limits = seconds(retry_for, "retry_for"), timeout_of(timeout)
    return _core.Attempt(client._core, guards, *limits)


def run(
    client: Any,
    function: Callable[[Transaction], T],
    codec: Codec,
    timeout: float | None,
    retry_for: float,
    guards: list[RawGuard],
) -> T:
    """Do what `Client.transact` says, with a client that blocks."""
    attempt = _first_attempt(client, timeout, retry_for, guards)
    while attempt:
        transaction = Transaction(client, codec, timeout, attempt)
        with transaction._until_outdated():
            if inspect.iscoroutine(result := function(transaction)):
                result.close()
                raise TypeError("transact() of this client takes a plain function; use AsyncClient")
        attempt = transaction._commit()
    return result


async def run_async(
    client: Any,
    function: Callable[[AsyncTransaction], Any],
    codec: Codec,
    timeout: float | None,
    retry_for: float,
    guards: list[RawGuard],
) -> Any:
    """Do what `AsyncClient.transact` says."""
    attempt = _first_attempt(client, timeout, retry_for, guards)
    while attempt:
        transaction = AsyncTransaction(client, codec, timeout, attempt)
        with transaction._until_outdated():
            if inspect.isawaitable(result := function(transaction)):
                result = await result
        attempt = await transaction._commit()
    return result
