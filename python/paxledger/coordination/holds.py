"""What leases, locks and messages share: a client has them for as long as it renews them.

Each of them rests on a lease in the cluster, which the C++ client renews in the background. If the
renewals stop arriving, the cluster ends the lease after its time to live and deletes its keys. That
frees the lock, or returns the message to its group.

A client that gets no answers reports `held` as false shortly before that. But a paused process
notices too late. So a write can name a lock or a message as its *guard*: the cluster then runs it
only if the key of the `Claim` is still the one that this client created. A
lock does that for all writes of the code that has acquired it (`transport.lock_scopes`).
"""

from __future__ import annotations

import enum
import math
from collections.abc import Callable, Iterable
from datetime import timedelta
from functools import partial
from numbers import Real
from typing import Any, NamedTuple

from paxledger import _core
from paxledger.errors import BadRequest
from paxledger.sizes import KEY_BYTES_MAX, least_bytes
from paxledger.transport.arguments import U64_MAX, Key, key_bytes
from paxledger.transport.calls import Caller, Outcome, error_from
from paxledger.transport.connection import whole
from paxledger.transport.lock_scopes import RawGuard, guards_in_scope
from paxledger.transport.styles import waits
from paxledger.transport.waits import Deadline, Steps, Wait, outcome_of

Ttl = float | timedelta
_TTL_MIN_S = 0.1
_TTL_MAX_S = 365 * 86400


class Claim(NamedTuple):
    """What a client has acquired; it mirrors recipes::Claim in cpp/core/recipes/recipe.hpp.

    Attributes:
        key: The key that says who holds the lock or the message; empty for a plain lease.
        token: The revision that created that key. It is the fencing token of a lock.
        lease: The id of the lease; 0 before it is granted.
        message: The number of the message; 0 for a lock or a lease.
    """

    key: bytes = b""
    token: int = 0
    lease: int = 0
    message: int = 0

    @classmethod
    def of(cls, hold: _core.Hold) -> Claim:
        """Return what a hold of the C++ client has acquired so far."""
        return cls._make(hold.claim())


def ttl_ms(ttl: Ttl, what: str = "ttl", least: float = _TTL_MIN_S) -> int:
    """Return a time to live in milliseconds. Raises TypeError, BadRequest."""
    number = ttl.total_seconds() if isinstance(ttl, timedelta) else ttl
    # The test for Real is slow, so it comes last.
    if isinstance(number, bool) or not isinstance(number, (float, int, Real)):
        raise TypeError(f"{what} must be a number of seconds, not {type(ttl).__qualname__}")
    if not least <= number <= _TTL_MAX_S:
        raise BadRequest(f"{what} must be {least} seconds to 365 days, not {number!s:.30} seconds")
    return math.ceil(round(number * 1000, 3))


def delay_ms(delay: Ttl, what: str = "delay") -> int:
    """Return a delay, which may be 0, in milliseconds. Raises TypeError, BadRequest."""
    return ttl_ms(delay, what, 0)


def name_bytes(what: str, name: Key) -> bytes:
    """Return the name of a lock, a topic or a group as it is stored. Raises BadRequest."""
    # The start of a huge name is refused in the same way, and spares the copy.
    stored = key_bytes(name[:KEY_BYTES_MAX] if least_bytes(name) > KEY_BYTES_MAX else name)
    _core.check_name(what, stored)
    return stored


class Held:
    """A lease, a lock or a message. It lasts until it is released or lost, or its client closes."""

    def __init__(self, client: Caller) -> None:
        self._client = client
        self._hold: _core.Hold | None = None
        self._claim = Claim()

    @property
    def held(self) -> bool:
        """Whether this client still holds it.

        It turns false a tenth of the time to live before the cluster may end the lease.
        """
        return not self._is_in_doubt and not self._is_lost

    @property
    def remaining(self) -> float:
        """Seconds for which it is certain to last, unless somebody revokes it."""
        return self._hold.left() if self._hold is not None and self.held else 0.0

    @waits
    def wait_lost(self, timeout: float | None = None) -> Steps[bool]:
        """Wait until it is no longer `held`, and return whether that is so.

        A message that is `in_doubt` does not count as lost.
        """
        deadline = Deadline(timeout)
        while self._hold is not None and not self._is_lost and deadline.left != 0:
            yield Wait(self._hold.when_ended, deadline.left)
        return self._is_lost

    @property
    def _is_lost(self) -> bool:
        return self._claim.lease == 0 or not self._is_active

    @property
    def _is_in_doubt(self) -> bool:
        return self._hold is not None and not self._hold.forked and self._hold.is_in_doubt()

    @property
    def _is_active(self) -> bool:
        return self._hold is not None and not self._hold.forked and self._hold.ending() is None

    def _take(
        self, send: Callable[..., Any], *arguments: Any, timeout: float = -1
    ) -> Steps[Outcome]:
        """Acquire it with `send(hold, *arguments)`. An interrupted wait releases it again."""
        hold = self._hold = _core.Hold(self._client._core)
        self._claim = Claim()
        wait = Wait(partial(send, hold, *arguments), None, timeout, writes=True)
        outcome = yield from outcome_of(wait, hold.release)
        if not outcome.code:
            self._claim = Claim.of(hold)
        else:
            self._client._core.check()
        return outcome


class Releasable(Held):
    """A lease or a lock. Its release reports that it was lost before."""

    def __init__(self, client: Caller) -> None:
        super().__init__(client)
        self._awaits_release = False  # It was acquired, and may have been lost since.

    def _release(self, what: str) -> Steps[None]:
        if self._hold is None:
            return
        outcome = yield from self._finish(self._hold)
        if outcome.code:
            raise error_from(outcome, what)

    @waits
    def _leave(self, ending: BaseException | None) -> Steps[None]:
        """Release it at the end of a `with` block, without raising an error during an outage.

        LockLost does not replace an exception that is `ending` the block. In a forked process this
        does nothing, because the parent still holds it.
        """
        if self._hold is None or self._hold.forked:
            return
        outcome = yield from self._finish(self._hold)
        has_failed = ending is not None and not isinstance(ending, SystemExit)
        if outcome.reason == _core.Reason.lock_lost and not has_failed:
            raise error_from(outcome, "release")

    def _finish(self, hold: _core.Hold) -> Steps[Outcome]:
        """Release it. Only the first call reports a loss."""
        release = hold.release_held if self._awaits_release else hold.release
        self._awaits_release = False
        outcome: Outcome = yield Wait(release, writes=True)
        return outcome


def lease_id(lease: Held | int) -> int:
    """Return the id of the argument `lease`."""
    if not isinstance(lease, Held):
        return whole(lease, "lease", 1, U64_MAX)
    if not lease._claim.lease:
        raise BadRequest("the lease is not granted yet; use `await` or `async with`")
    return lease._claim.lease


def lease_and_ttl(lease: Held | int | None, ttl: Ttl | None) -> tuple[int, int]:
    """Return the arguments of a put as numbers; 0 for None."""
    if lease is not None and ttl is not None:
        raise BadRequest("a put takes a lease or a ttl, not both")
    number = 0 if lease is None else lease_id(lease)
    milliseconds = 0 if ttl is None else ttl_ms(ttl)
    return number, milliseconds


class Enclosing(enum.Enum):
    """The default of `guard=`: the locks that the calling thread or task has acquired."""

    LOCKS = enum.auto()

    def __repr__(self) -> str:
        return "<the enclosing locks>"


ENCLOSING = Enclosing.LOCKS
Guard = Held | Iterable[Held] | Enclosing | None


def guard_of(guard: Held) -> RawGuard:
    """Return the argument `guard` for the C++ client."""
    if not isinstance(guard, Held):
        raise TypeError(f"guard must be a lock or a message, not {type(guard).__qualname__}")
    claim = guard._claim
    if not claim.key:
        raise BadRequest("guard must be a lock that was acquired, or a message of a group")
    return *claim, guard._hold if claim.message else None


def guards_of(client: Caller, guard: Guard) -> list[RawGuard]:
    """Return the guards of a write: the enclosing locks and the named ones, or none for None."""
    if guard is None:
        return []
    guards = guards_in_scope(client._core)
    if guard is ENCLOSING:
        return guards
    is_list = isinstance(guard, Iterable) and not isinstance(guard, (str, bytes))
    named: Any = guard if is_list else [guard]
    return guards + [each for each in map(guard_of, named) if each not in guards]
