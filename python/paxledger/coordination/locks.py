"""Locks, and elections: locks whose holder tells who it is."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from typing import Any

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Claim, Held, Ttl, lock_lost, name_bytes, ttl_ms
from paxledger.errors import BadRequest, Timeout
from paxledger.keys.entries import Change
from paxledger.transport.calls import Key, decode_value, encode_value, error_from, key_like, named
from paxledger.transport.connection import seconds
from paxledger.transport.waits import Steps, run_async, run_blocking

_NOT_FOUND = _core.ErrorCode.not_found.value


class BaseLock(Held):
    """What `Lock` and `AsyncLock` share.

    Attributes:
        name: Of the lock.
    """

    def __init__(
        self, client: Any, name: Key, ttl: Ttl, timeout: float | None, value: bytes | None = None
    ) -> None:
        super().__init__(client)
        self.name = name
        self._name, self._ttl_ms = name_bytes("lock", name), ttl_ms(ttl)
        self._timeout = None if timeout is None else seconds(timeout, "timeout")
        self._value = _core.own_name() if value is None else value

    @property
    def token(self) -> int:
        """A number above that of every earlier holder. Other systems can refuse lower ones."""
        return self._acquired().token

    @property
    def key(self) -> Key:
        """The key that holds the lock, for `paxledger put --guard`."""
        return key_like(self.name, self._acquired().key)

    @property
    def lease(self) -> int:
        """The id of its lease."""
        return self._claim.lease

    def check(self) -> None:
        """Raise LockLost unless it is `held`."""
        if not self.held:
            raise lock_lost(self._name + b"#lock/")

    def _acquired(self) -> Claim:
        if not self._claim.key:
            raise BadRequest(
                f"the lock {named(self.name)} is not acquired; use `with` or acquire()"
            )
        return self._claim

    def _acquire(self, timeout: float | None) -> Steps[bool]:
        if self._hold is not None and self._hold.ending() is None:
            raise BadRequest(
                f"this object holds or awaits the lock {named(self.name)} already; "
                "call lock() once for each thread or task"
            )
        patience = None if timeout is None else seconds(timeout, "timeout")
        outcome = yield from self._take(
            lambda hold, queue: hold.lock(self._name, self._value, self._ttl_ms, patience, queue)
        )
        if outcome.code not in (0, _NOT_FOUND):
            raise error_from(outcome, "lock", self.name)
        return outcome.code == 0

    def _enter(self) -> Steps[None]:
        if not (yield from self._acquire(self._timeout)):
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

    def acquire(self, timeout: float | None = None) -> bool:
        """Wait for its turn, at most `timeout` seconds, and return whether it has the lock."""
        return run_blocking(self._acquire(timeout))

    def release(self) -> None:
        """Let the next one have it. If no node answers, this raises, and the client tries on."""
        run_blocking(self._release("release"))

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Wait until it is no longer `held`, and return whether that is so."""
        return run_blocking(self._wait_lost(timeout))

    def __enter__(self) -> Lock:
        run_blocking(self._enter())
        return self

    def __exit__(self, *exception: object) -> None:
        run_blocking(self._leave())


class AsyncLock(BaseLock):
    """What `AsyncClient.lock` returns; see `Lock`.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb, adb.lock("job") as lock:
        ...         return lock.token > 0
        >>> asyncio.run(main())
        True
    """

    async def acquire(self, timeout: float | None = None) -> bool:
        """Wait for its turn; see `Lock.acquire`. Cancelling it leaves the queue."""
        return await run_async(self._client, self._acquire(timeout))

    async def release(self) -> None:
        """Let the next one have it; see `Lock.release`."""
        await run_async(self._client, self._release("release"))

    async def wait_lost(self, timeout: float | None = None) -> bool:
        """Wait until it is no longer `held`, and return whether that is so."""
        return await run_async(self._client, self._wait_lost(timeout))

    async def __aenter__(self) -> AsyncLock:
        await run_async(self._client, self._enter())
        return self

    async def __aexit__(self, *exception: object) -> None:
        await run_async(self._client, self._leave())


class _Candidates:
    """The queue of an election, as its changes tell it."""

    def __init__(self) -> None:
        self._values: dict[bytes, bytes] = {}  # in the order of their keys
        self._leader = b"none yet"

    def apply(self, changes: list[Change]) -> bool:
        """Return whether the leader is another one now."""
        for change in changes:
            if change.deleted:
                self._values.pop(change.key, None)
            else:
                self._values[change.key] = change.value
        before, self._leader = self._leader, next(iter(self._values), b"")
        return before != self._leader

    @property
    def value(self) -> bytes | None:
        return self._values.get(self._leader)


class BaseElection:
    """What `Election` and `AsyncElection` share.

    Attributes:
        name: Of the election.
    """

    def __init__(self, client: Any, name: Key, ttl: Ttl, codec: str | Codec | None) -> None:
        self.name = name
        self._client, self._codec = client, client._choose(codec)
        self._queue, self._ttl = name_bytes("lock", name) + b"#lock/0", ttl_ms(ttl) / 1000

    def _lock_arguments(self, value: Any, timeout: float | None) -> tuple[Any, ...]:
        return (
            self._client,
            self.name,
            self._ttl,
            timeout,
            encode_value(self._codec, self.name, value),
        )

    def _decode(self, data: bytes | None) -> Any:
        return None if data is None else decode_value(self._codec, self.name, data)


class Election(BaseElection):
    """What `Client.election` returns. Candidates lead in the order in which they asked.

    Example:
        >>> election = db.election("scheduler", codec="str")
        >>> with election.lead("web-1"):
        ...     election.leader()
        'web-1'
    """

    def lead(self, value: Any, *, timeout: float | None = None) -> Lock:
        """Return the lock that makes this client the leader. Others see `value`."""
        return Lock(*self._lock_arguments(value, timeout))

    def leader(self) -> Any:
        """Return the value of the leader; None if there is none."""
        first = list(self._client.scan(self._queue, limit=1, codec="bytes"))
        return self._decode(first[0].value if first else None)

    def observe(self) -> Iterator[Any]:
        """Yield `leader()`, and then the value of each later one; None while there is none."""
        candidates = _Candidates()
        with self._client.watch(self._queue, initial=True, codec="bytes") as watch:
            changes = watch.next_batch(timeout=0)  # the present keys, if there are any
            while True:
                if candidates.apply(changes):
                    yield self._decode(candidates.value)
                changes = watch.next_batch()


class AsyncElection(BaseElection):
    """What `AsyncClient.election` returns; see `Election`.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb:
        ...         return await adb.election("nobody").leader()
        >>> asyncio.run(main())
    """

    def lead(self, value: Any, *, timeout: float | None = None) -> AsyncLock:
        """Return the lock that makes this client the leader. Others see `value`."""
        return AsyncLock(*self._lock_arguments(value, timeout))

    async def leader(self) -> Any:
        """Return the value of the leader; None if there is none."""
        first = [entry async for entry in self._client.scan(self._queue, limit=1, codec="bytes")]
        return self._decode(first[0].value if first else None)

    async def observe(self) -> AsyncIterator[Any]:
        """Yield the value of each leader; see `Election.observe`."""
        candidates = _Candidates()
        async with self._client.watch(self._queue, initial=True, codec="bytes") as watch:
            changes = await watch.next_batch(timeout=0)  # the present keys, if there are any
            while True:
                if candidates.apply(changes):
                    yield self._decode(candidates.value)
                changes = await watch.next_batch()
