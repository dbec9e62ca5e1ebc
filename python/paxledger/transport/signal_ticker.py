"""Wakes an event loop regularly while calls are pending, so that it cannot miss Ctrl-C.

Python runs the handler of a signal only when the main thread is awake. A signal does not wake an
event loop if it comes just before the loop falls asleep, or if another thread receives it. The
handler would then be delayed until the next event, and a wait for a lock may have none for hours.
"""

from __future__ import annotations

import asyncio
import weakref
from typing import Protocol

# The handler of a signal runs at most this much later.
TICK_S = 0.25


class _Bridge(Protocol):
    def has_pending_calls(self) -> bool: ...


class SignalTicker:
    """The timer of one loop of asyncio. Its clients share it, since there may be thousands."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._timer: asyncio.TimerHandle | None = None
        self.bridges: weakref.WeakSet[_Bridge] = weakref.WeakSet()

    def start(self) -> None:
        """Tick until no bridge has pending calls."""
        if self._timer is None:
            self._timer = self._loop.call_later(TICK_S, self._tick)

    def _tick(self) -> None:
        self._timer = None
        if any(bridge.has_pending_calls() for bridge in self.bridges):
            self.start()


# The key is the id of the loop, because the loop itself would keep its ticker alive.
_tickers: weakref.WeakValueDictionary[int, SignalTicker] = weakref.WeakValueDictionary()


def ticker_of(loop: asyncio.AbstractEventLoop) -> SignalTicker:
    """Return the only ticker of a loop."""
    return _tickers.setdefault(id(loop), SignalTicker(loop))
