"""Inner functions of release 0.2, whose work the C++ client does today."""

from __future__ import annotations

import itertools
import random
import time
from collections.abc import Iterator

from paxledger.errors import Conflict, LockLost
from paxledger.transport.arguments import named
from paxledger.transport.connection import seconds

_PAUSE_MIN_S = 0.001
_PAUSE_MAX_S = 0.25
_random = random.SystemRandom()  # forks must not pause alike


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


def lock_lost(key: bytes) -> LockLost:
    """Return the error for a guard that failed."""
    name, _, rest = key.decode("utf-8", "backslashreplace").partition("#")
    if rest.startswith("lock/"):
        return LockLost(f"the lock {named(name)} is lost; nothing was written")
    return LockLost(
        f"the message of {named(name)} is no longer this member's: it was acknowledged, it "
        "expired, or it was released, as when its subscription is closed or dropped; "
        "nothing was written"
    )
