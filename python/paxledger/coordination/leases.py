"""Leases: keys that disappear when their client does."""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import dataclass
from typing import Any

from paxledger import _core
from paxledger.coordination.holds import Releasable, Ttl, lease_id, ttl_ms
from paxledger.transport.arguments import key_like, timeout_of
from paxledger.transport.calls import Caller, Outcome, error_from
from paxledger.transport.styles import Async, Blocking, waits
from paxledger.transport.waits import Steps


@dataclass(frozen=True)
class LeaseStatus:
    """A lease as the cluster has it.

    Attributes:
        id: The number to pass to `put(lease=)`, `renew` and `revoke`.
        ttl: Seconds that it lasts after each renewal.
        remaining: The approximate seconds until it expires.
        owner: The user that it belongs to; empty unless the cluster is secured.
        key_count: How many keys it has.
        keys: The first 16 of its keys.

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


def statuses_of(outcome: Outcome) -> list[LeaseStatus]:
    """Decode the list of leases."""
    return [
        LeaseStatus(number, ttl / 1000, left / 1000, owner, count, [key_like("", k) for k in keys])
        for number, ttl, left, owner, count, keys in outcome.value
    ]


class BaseLease(Releasable):
    """What `Lease` and `AsyncLease` share.

    Attributes:
        ttl: The time to live in seconds.
    """

    def __init__(self, client: Caller, ttl: Ttl, timeout: float | None) -> None:
        super().__init__(client)
        self._ttl_ms = ttl_ms(ttl)
        self._timeout = timeout_of(timeout)
        self.ttl = self._ttl_ms / 1000

    @property
    def id(self) -> int:
        """Its number in the cluster."""
        return lease_id(self)

    @waits
    def revoke(self) -> Steps[None]:
        """End the lease, and delete its keys.

        Raises:
            LockLost: The lease was lost before.
            Error: No node answers. The client keeps trying in the background.
        """
        return self._release("revoke")

    @waits
    def _grant(self) -> Steps[None]:
        if not self._claim.lease:
            outcome = yield from self._take(_core.Hold.grant, self._ttl_ms, timeout=self._timeout)
            if outcome.code:
                raise error_from(outcome, "lease")
            self._awaits_release = True

    def __repr__(self) -> str:
        return f"<paxledger.{type(self).__name__} {self._claim.lease} for {self.ttl:g} s>"


class Lease(BaseLease):
    """What `Client.lease` returns. It is renewed until it is revoked, or its client closes.

    The end of its `with` block revokes it, and raises LockLost if it was lost before.

    Example:
        >>> with db.lease(ttl=10) as lease:
        ...     _ = db.put("service/web-1", "10.0.0.5:80", lease=lease)
        ...     lease.held
        True
        >>> "service/web-1" in db
        False
    """

    _style = Blocking()

    def __init__(self, client: Caller, ttl: Ttl, timeout: float | None) -> None:
        super().__init__(client, ttl, timeout)
        self._grant()

    def __enter__(self) -> Lease:
        return self

    def __exit__(self, kind: object, ending: BaseException | None, trace: object) -> None:
        self._leave(ending)


class AsyncLease(BaseLease):
    """What `AsyncClient.lease` returns; see `Lease`. It is granted when it is awaited or entered.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb, adb.lease(10) as lease:
        ...         return lease.held
        >>> asyncio.run(main())
        True
    """

    _style = Async()

    def __await__(self) -> Generator[Any, None, AsyncLease]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncLease:
        await self._grant()
        return self

    async def __aexit__(self, kind: object, ending: BaseException | None, trace: object) -> None:
        await self._leave(ending)
