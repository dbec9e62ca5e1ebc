"""Leases: keys that disappear when their client does."""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import dataclass
from functools import partial
from typing import Any

from paxledger import _core
from paxledger.coordination.holds import Held, Ttl, lease_id, ttl_ms
from paxledger.transport.calls import (
    Call,
    Caller,
    Outcome,
    error_from,
    key_like,
    operation,
    timeout_of,
)
from paxledger.transport.waits import Steps, run_async, run_blocking

_NOT_FOUND = _core.ErrorCode.not_found.value


@dataclass(frozen=True)
class LeaseStatus:
    """A lease as the cluster has it.

    Attributes:
        id: For `put(lease=)`, `renew` and `revoke`.
        ttl: Seconds that it lasts after each renewal.
        remaining: About how many of them are left.
        owner: The user that it belongs to; empty in a cluster without keys.
        key_count: How many keys it has.
        keys: The first 16.

    Example:
        >>> _ = db.put("code", "4711", ttl=60)
        >>> [(lease.ttl, lease.keys) for lease in db.leases() if "code" in lease.keys]
        [(60.0, ['code'])]
    """

    id: int
    ttl: float
    remaining: float
    owner: str
    key_count: int
    keys: list[Any]


class BaseLease(Held):
    """What `Lease` and `AsyncLease` share.

    Attributes:
        ttl: In seconds.
    """

    def __init__(self, client: Caller, ttl: Ttl, timeout: float | None) -> None:
        super().__init__(client)
        self._ttl_ms, self._timeout = ttl_ms(ttl), timeout_of(timeout)
        self.ttl = self._ttl_ms / 1000

    @property
    def id(self) -> int:
        """Its number in the cluster."""
        return lease_id(self)

    def _grant(self) -> Steps[None]:
        if not self._claim.lease:
            outcome = yield from self._take(
                lambda hold, queue: hold.grant(self._ttl_ms, self._timeout, queue)
            )
            if outcome.code:
                raise error_from(outcome, "lease")

    def __repr__(self) -> str:
        return f"<paxledger.{type(self).__name__} {self._claim.lease} for {self.ttl:g} s>"


class Lease(BaseLease):
    """What `Client.lease` returns. It is renewed until it is revoked, or its client closes.

    Example:
        >>> with db.lease(ttl=10) as lease:
        ...     _ = db.put("service/web-1", "10.0.0.5:80", lease=lease)
        ...     lease.held
        True
        >>> "service/web-1" in db
        False
    """

    def __init__(self, client: Caller, ttl: Ttl, timeout: float | None) -> None:
        super().__init__(client, ttl, timeout)
        run_blocking(self._grant())

    def revoke(self) -> None:
        """End it, and delete its keys. If no node answers, this raises; the client tries on."""
        run_blocking(self._release("revoke"))

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Wait until it is no longer `held`, and return whether that is so."""
        return run_blocking(self._wait_lost(timeout))

    def __enter__(self) -> Lease:
        return self

    def __exit__(self, *exception: object) -> None:
        run_blocking(self._leave())


class AsyncLease(BaseLease):
    """What `AsyncClient.lease` returns; see `Lease`. It is granted when it is awaited or entered.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb, adb.lease(10) as lease:
        ...         return lease.held
        >>> asyncio.run(main())
        True
    """

    async def revoke(self) -> None:
        """End it; see `Lease.revoke`."""
        await run_async(self._client, self._release("revoke"))

    async def wait_lost(self, timeout: float | None = None) -> bool:
        """Wait until it is no longer `held`, and return whether that is so."""
        return await run_async(self._client, self._wait_lost(timeout))

    def __await__(self) -> Generator[Any, None, AsyncLease]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncLease:
        await run_async(self._client, self._grant())
        return self

    async def __aexit__(self, *exception: object) -> None:
        await run_async(self._client, self._leave())


class LeaseCalls(Caller):
    """Operations on leases by their ids."""

    @operation
    def grant(self, ttl: Ttl, *, timeout: float | None = None) -> Call[int]:
        """Return the id of a new lease, which only `renew` renews.

        Example:
            >>> _ = db.put("k", "v", lease=db.grant(60))
        """

        def finish(outcome: Outcome) -> int:
            if outcome.code:
                raise error_from(outcome, "grant")
            return int.from_bytes(outcome.value, "little")

        return Call(partial(self._connection.core.grant, ttl_ms(ttl), timeout_of(timeout)), finish)

    @operation
    def renew(self, lease: Held | int, *, timeout: float | None = None) -> Call[None]:
        """Start the time to live of a lease again.

        Raises:
            NotFound: It has ended.
            Unauthorized: It belongs to another user.

        Example:
            >>> db.renew(db.grant(60))
        """

        def finish(outcome: Outcome) -> None:
            if outcome.code:
                raise error_from(outcome, "renew")

        renew = self._connection.core.renew
        return Call(partial(renew, lease_id(lease), timeout_of(timeout)), finish)

    @operation
    def revoke(self, lease: Held | int, *, timeout: float | None = None) -> Call[bool]:
        """End a lease and delete its keys, and return whether it existed.

        Example:
            >>> lease = db.grant(60)
            >>> db.revoke(lease), db.revoke(lease)
            (True, False)
        """

        def finish(outcome: Outcome) -> bool:
            if outcome.code not in (0, _NOT_FOUND):
                raise error_from(outcome, "revoke")
            return outcome.code == 0

        revoke = self._connection.core.revoke
        return Call(partial(revoke, lease_id(lease), timeout_of(timeout)), finish)

    @operation
    def leases(self, *, timeout: float | None = None) -> Call[list[LeaseStatus]]:
        """Return the leases of this user; for an administrator, all.

        Example:
            >>> db.grant(60) in [lease.id for lease in db.leases()]
            True
        """
        found: list[LeaseStatus] = []
        page = self._connection.core.leases

        def finish(outcome: Outcome) -> Any:
            if outcome.code:
                raise error_from(outcome, "leases")
            for number, ttl, left, owner, count, keys in outcome.value:
                names = [key_like("", key) for key in keys]
                found.append(LeaseStatus(number, ttl / 1000, left / 1000, owner, count, names))
            following = outcome.details[3]
            return Call(partial(page, following, limit), finish) if following else found

        limit = timeout_of(timeout)
        return Call(partial(page, 0, limit), finish)
