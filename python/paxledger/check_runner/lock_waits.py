"""Reports each thread or task that waits for a lock while it holds others.

`lab.checks.deadlocks` looks for cycles among these waits. A wait with a timeout ends by itself, so
it is not reported.
"""

from __future__ import annotations

import asyncio
import itertools
import threading
from collections.abc import Callable
from typing import Any

from paxledger.check_runner.tracing import current_call, wrap
from paxledger.coordination.locks import BaseLock
from paxledger.transport.calls import Outcome
from paxledger.transport.waits import Steps

_OWN_THREADS = 2  # The main thread runs the program, and another one reads the check's orders.


class LockWaits:
    """The locks of this process, each with the thread or task that acquired it."""

    def __init__(self, tell: Callable[..., None]) -> None:
        self._tell = tell
        self._owners: dict[BaseLock, object] = {}
        self._numbers = itertools.count()

    def install(self) -> None:
        """Wrap the locks, for as long as the process lives."""
        wrap(BaseLock, "_take", self._around_take)

    def _around_take(self, take: Callable[..., Any], lock: BaseLock, *args: Any) -> Steps[Outcome]:
        task = _current_task()
        owner = task or threading.current_thread()
        held = [(each._name.hex(), each._claim.key.hex()) for each in self._locks_of(owner)]
        max_wait = args[-1]
        number = next(self._numbers)
        call = current_call() if held and max_wait is None else None
        if call is not None:
            # A task can be cancelled, and another thread can release this one's locks.
            is_final = task is None and threading.active_count() <= _OWN_THREADS
            self._tell("waits", number, lock._name.hex(), held, is_final, call.file, call.line)
        try:
            outcome: Outcome = yield from take(lock, *args)
        finally:
            if call is not None:
                self._tell("waited", number)
        self._owners[lock] = owner
        return outcome

    def _locks_of(self, owner: object) -> list[BaseLock]:
        for lock in list(self._owners):
            if not lock.held:
                self._owners.pop(lock, None)
        return [lock for lock, each in self._owners.copy().items() if each is owner]


def _current_task() -> asyncio.Task[Any] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:  # The current thread has no event loop.
        return None
