"""Locks, and elections: locks whose holder tells who it is.

Each contender creates a numbered key under a lease, and the oldest key holds the lock. The C++
client runs that recipe (docs/spec/recipes.md), and `holds` explains how a lock is lost.
"""

from __future__ import annotations

import contextlib
from collections.abc import Coroutine
from functools import partial
from typing import Any, ClassVar, Generic, TypeVar

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Claim, Releasable, Ttl, guard_of, name_bytes, ttl_ms
from paxledger.coordination.watches import BaseWatch, WatchArguments
from paxledger.errors import BadRequest, LockLost, Timeout
from paxledger.transport.arguments import Key, decode_value, encode_value, key_like, named
from paxledger.transport.calls import NOT_FOUND, Caller, Outcome, error_from
from paxledger.transport.connection import seconds
from paxledger.transport.lock_scopes import LockScope
from paxledger.transport.styles import Async, Blocking, streams, waits
from paxledger.transport.waits import Items, Pause, Steps, Stream, Wait


class BaseLock(Releasable):
    """What `Lock` and `AsyncLock` share.

    Attributes:
        name: The name of the lock.
    """

    _blocks_thread: ClassVar[bool]  # while it waits

    def __init__(
        self, client: Any, name: Key, ttl: Ttl, timeout: float | None, value: bytes | None = None
    ) -> None:
        super().__init__(client)
        self.name = name
        self._name = name_bytes("lock", name)
        self._ttl_ms = ttl_ms(ttl)
        self._timeout = None if timeout is None else seconds(timeout, "timeout")
        self._value = value
        self._scope: LockScope | None = None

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
        """Wait for its turn, at most `timeout` seconds, and return whether it has the lock.

        Until `release`, the lock guards the writes of the calling thread or task.
        """
        if self._is_active:
            raise BadRequest(
                f"this object holds or awaits the lock {named(self.name)} already; "
                "call lock() once for each thread or task"
            )
        scope = self._enter_scope()
        try:
            max_wait = None if timeout is None else seconds(timeout, "timeout")
            lock = self._name, self._value, self._ttl_ms
            outcome = yield from self._take(_core.Hold.lock, *lock, max_wait)
            if outcome.code not in (0, NOT_FOUND):
                raise error_from(outcome, "lock", self.name)
            self._awaits_release = outcome.code == 0
            if self._awaits_release:
                assert self._hold is not None
                scope.begin_guarding(self._hold, guard_of(self))
            return self._awaits_release
        finally:
            if not scope.is_guarding:
                self._scope = None
                scope.end()

    @waits
    def release(self) -> Steps[None]:
        """Wait for the pending writes that it guards, and pass the lock to the next contender.

        In a `with` block, this does what the end of the block would do.

        Raises:
            LockLost: The lock was lost before.
            Error: No node answers. The client keeps trying in the background.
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
        self._enter_scope().is_block = True

    def _enter_scope(self) -> LockScope:
        """Put the running code into its scope. A lock that was lost still has its earlier one."""
        if self._scope is None:
            self._scope = LockScope(self._client._core, self._name)
        self._scope.enter()
        return self._scope

    def _finish(self, hold: _core.Hold) -> Steps[Outcome]:
        """Wait for the writes that it guards, and release it."""
        try:
            yield from self._end_scope()
        except BaseException:
            self._awaits_release = False
            Wait(hold.release).start()
            raise
        return (yield from super()._finish(hold))

    def _end_scope(self) -> Steps[None]:
        scope, self._scope = self._scope, None
        if scope is None:
            return
        try:
            yield None  # Tasks that the block has just created start their writes.
        finally:
            scope.end()
        for pause in self._client._connection.writes.pauses(scope, blocks=self._blocks_thread):
            yield Pause(pause)

    def __repr__(self) -> str:
        return f"<paxledger.{type(self).__name__} {named(self.name)}, token {self._claim.token}>"


class Lock(BaseLock):
    """What `Client.lock` returns. Use it with `with`, or `acquire` and `release` it.

    A paused holder can lose it unawares. So until its release, it guards the writes and publishes
    that the acquiring thread or task makes with the same client: they raise LockLost once the lock
    is lost. The release waits for those that are pending, and raises LockLost too. Elsewhere, pass
    the lock as `guard=`, and its `token` to other systems.

    Example:
        >>> with db.lock("nightly"):
        ...     _ = db.put("report", "done")
        ...     db.lock("nightly").acquire(timeout=0)
        False
    """

    _style = Blocking()
    _blocks_thread = True

    def __enter__(self) -> Lock:
        self._enter()
        return self

    def __exit__(self, kind: object, ending: BaseException | None, trace: object) -> None:
        self._leave(ending)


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
    _blocks_thread = False

    def acquire(self, timeout: float | None = None) -> Coroutine[Any, Any, bool]:
        """Wait for the lock; see `Lock.acquire`."""
        self._include_caller()
        return self._acquire(timeout)

    def _include_caller(self) -> None:
        """Guard the calling task, though `wait_for` or `gather` may acquire in another one."""
        if not self._is_active:
            self._enter_scope()

    @waits
    def _acquire(self, timeout: float | None) -> Steps[bool]:
        has_lock: bool = yield from BaseLock.acquire(self, timeout)
        return has_lock

    async def __aenter__(self) -> AsyncLock:
        await self._enter()
        return self

    async def __aexit__(self, kind: object, ending: BaseException | None, trace: object) -> None:
        await self._leave(ending)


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
