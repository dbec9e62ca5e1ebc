"""Locks, and elections: locks whose holder tells who it is.

Each contender creates a numbered key under a lease, and the oldest key holds the lock. The C++
client runs that recipe (docs/spec/recipes.md), and `holds` explains how a lock is lost.
"""

from __future__ import annotations

import contextlib
from functools import partial
from typing import Any, Generic, TypeVar

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Claim, Held, Ttl, name_bytes, ttl_ms
from paxledger.coordination.watches import BaseWatch, WatchArguments
from paxledger.errors import BadRequest, LockLost, Timeout
from paxledger.transport.arguments import Key, decode_value, encode_value, key_like, named
from paxledger.transport.calls import NOT_FOUND, Caller, Outcome, error_from
from paxledger.transport.connection import seconds
from paxledger.transport.styles import Async, Blocking, streams, waits
from paxledger.transport.waits import Items, Steps, Stream


class BaseLock(Held):
    """What `Lock` and `AsyncLock` share.

    Attributes:
        name: The name of the lock.
    """

    def __init__(
        self, client: Any, name: Key, ttl: Ttl, timeout: float | None, value: bytes | None = None
    ) -> None:
        super().__init__(client)
        self.name = name
        self._name = name_bytes("lock", name)
        self._ttl_ms = ttl_ms(ttl)
        self._timeout = None if timeout is None else seconds(timeout, "timeout")
        self._value = value

    @property
    def token(self) -> int:
        """The fencing token, which exceeds that of every earlier holder.

        Other systems can remember the highest token, and refuse requests with a lower one.
        """
        return self._acquired().token

    @property
    def key(self) -> Key:
        """The key that holds the lock, for `paxledger put --guard`."""
        return key_like(self.name, self._acquired().key)

    @property
    def lease(self) -> int:
        """The id of its lease."""
        return self._claim.lease

    @waits
    def acquire(self, timeout: float | None = None) -> Steps[bool]:
        """Wait for its turn, at most `timeout` seconds, and return whether it has the lock."""
        if self._is_active:
            raise BadRequest(
                f"this object holds or awaits the lock {named(self.name)} already; "
                "call lock() once for each thread or task"
            )
        max_wait = None if timeout is None else seconds(timeout, "timeout")
        lock = self._name, self._value, self._ttl_ms
        outcome = yield from self._take(_core.Hold.lock, *lock, max_wait)
        if outcome.code not in (0, NOT_FOUND):
            raise error_from(outcome, "lock", self.name)
        return outcome.code == 0

    @waits
    def release(self) -> Steps[None]:
        """Release the lock, so that the next contender gets it.

        If no node answers, this raises an error, and the client keeps trying in the background.
        """
        return self._release("release")

    def check(self) -> None:
        """Raise LockLost unless it is `held`."""
        if not self.held:
            why = self._hold and self._hold.ending()
            raise LockLost(f"the lock {named(self.name)} is lost: {why or 'it was not acquired'}")

    def _acquired(self) -> Claim:
        if not self._claim.key:
            raise BadRequest(
                f"the lock {named(self.name)} is not acquired; use `with` or acquire()"
            )
        return self._claim

    @waits
    def _enter(self) -> Steps[None]:
        if not (yield from BaseLock.acquire(self, self._timeout)):
            raise Timeout(f"lock {named(self.name)}: not acquired within {self._timeout:g} s")

    def __repr__(self) -> str:
        return f"<paxledger.{type(self).__name__} {named(self.name)}, token {self._claim.token}>"


class Lock(BaseLock):
    """What `Client.lock` returns. Use it with `with`, or `acquire` and `release` it.

    A paused holder can lose it unawares. So pass it as `guard=` to writes, and `token` to other
    systems.

    Example:
        >>> with db.lock("nightly") as lock:
        ...     _ = db.put("report", "done", guard=lock)
        ...     db.lock("nightly").acquire(timeout=0)
        False
    """

    _style = Blocking()

    def __enter__(self) -> Lock:
        self._enter()
        return self

    def __exit__(self, *exception: object) -> None:
        self._leave()


class AsyncLock(BaseLock):
    """What `AsyncClient.lock` returns; see `Lock`.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb, adb.lock("job") as lock:
        ...         return lock.token > 0
        >>> asyncio.run(main())
        True
    """

    _style = Async()

    async def __aenter__(self) -> AsyncLock:
        await self._enter()
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self._leave()


L = TypeVar("L", bound=BaseLock)


class BaseElection(Generic[L]):
    """What `Election` and `AsyncElection` share.

    Attributes:
        name: The name of the election.
    """

    _lock_type: type[L]

    def __init__(self, client: Caller, name: Key, ttl: Ttl, codec: str | Codec | None) -> None:
        self.name = name
        self._client = client
        self._codec = client._choose(codec)
        self._name = name_bytes("lock", name)
        self._ttl = ttl_ms(ttl) / 1000

    def lead(self, value: Any, *, timeout: float | None = None) -> L:
        """Return the lock that makes this client the leader. Others see `value`."""
        data = encode_value(self._codec, self.name, value)
        return self._lock_type(self._client, self.name, self._ttl, timeout, data)

    @waits
    def leader(self) -> Steps[Any]:
        """Return the value of the leader; None if there is none."""

        def finish(outcome: Outcome) -> Any:
            return None if outcome.code else decode_value(self._codec, self.name, outcome.value)

        send = partial(self._client._core.leader, self._name)
        return (
            yield self._client._read_call("leader", self.name, send, finish, handles=[NOT_FOUND])
        )

    @streams
    def observe(self) -> Stream[Any]:
        """Yield `leader()`, and then the value of each later one; None while there is none."""
        arguments = WatchArguments(self.name, codec=self._codec)
        with contextlib.closing(
            BaseWatch(self._client, arguments, _core.leaders_of(self._name))
        ) as watch:
            while True:
                (leader,) = yield from BaseWatch.next_batch(watch)
                yield Items([leader.value])


class Election(BaseElection[Lock]):
    """What `Client.election` returns. Candidates lead in the order in which they asked.

    Example:
        >>> election = db.election("scheduler", codec="str")
        >>> with election.lead("web-1"):
        ...     election.leader()
        'web-1'
    """

    _style = Blocking()
    _lock_type = Lock


class AsyncElection(BaseElection[AsyncLock]):
    """What `AsyncClient.election` returns; see `Election`.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb:
        ...         return await adb.election("nobody").leader()
        >>> asyncio.run(main())
    """

    _style = Async()
    _lock_type = AsyncLock
