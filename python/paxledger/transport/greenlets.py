"""Lets the blocking client yield under gevent.

A thread normally waits for the C++ client on a condition variable, which would stop all of its
greenlets. Once gevent has patched the standard library, a call instead leaves its outcome in a
`CompletionQueue`, as with asyncio (`loop_bridge`). The hub watches the queue's descriptor, and
wakes the greenlet that waits for each token.

gevent is used only if the program has loaded it.
"""

from __future__ import annotations

import importlib
import os
import sys
import weakref
from collections.abc import Callable
from typing import Any

from paxledger import _core
from paxledger.errors import ForkedError
from paxledger.transport.signal_ticker import TICK_S

_READABLE = 1  # gevent's number for this event


class _HubBridge:
    """Completes the calls of all clients in one hub, which is the event loop of one thread.

    The hub watches the queue only while calls are pending, so that `gevent.wait()` can return.
    During that time it also wakes regularly, for the reason that `signal_ticker` gives.
    """

    def __init__(self, hub: Any) -> None:
        self.process = os.getpid()
        self._queue = _core.CompletionQueue()
        self._watcher = hub.loop.io(self._queue.fileno(), _READABLE)
        self._ticker = hub.loop.timer(TICK_S, TICK_S)
        self._new_result = importlib.import_module("gevent.event").AsyncResult
        self._pending: dict[int, Any] = {}  # an AsyncResult for each token

    def wait(self, start: Callable[..., Any], seconds: float | None) -> Any:
        token = start(self._queue)
        outcome = self._pending[token] = self._new_result()
        try:
            if not self._watcher.active:
                self._watcher.start(self._complete)
                self._ticker.start(lambda: None)
            outcome.wait(seconds)
            return outcome.get() if outcome.ready() else None
        finally:
            del self._pending[token]
            if not self._pending:
                self._stop_watching()

    def _stop_watching(self) -> None:
        self._watcher.stop()
        self._ticker.stop()

    def _complete(self) -> None:
        try:
            ended = self._queue.drain()
        except ForkedError:  # Unlike threads, greenlets live on in a fork. Their calls do not.
            self._stop_watching()
            return
        for token, outcome in ended:
            if token in self._pending:
                self._pending[token].set(outcome)


_bridges: weakref.WeakKeyDictionary[Any, _HubBridge] = weakref.WeakKeyDictionary()


def _hub() -> Any:
    """Return the hub that the caller should yield to, or None."""
    is_patched = getattr(sys.modules.get("gevent.monkey"), "is_module_patched", None)
    if is_patched is None or not is_patched("socket"):
        return None
    gevent = sys.modules["gevent"]
    hub = gevent.get_hub()
    return None if gevent.getcurrent() is hub else hub  # A callback of the hub cannot yield.


def wait_for(start: Callable[..., Any], seconds: float | None = None) -> Any:
    """Call the `start` of a `Call` or a `Wait`. Return its raw outcome, or None after `seconds`."""
    if "gevent" not in sys.modules or (hub := _hub()) is None:
        return start(blocks=seconds is None).result(seconds)
    bridge = _bridges.get(hub)
    # A server in C, such as uWSGI, forks without running the hooks of `os.register_at_fork`.
    if bridge is None or bridge.process != os.getpid():
        bridge = _bridges[hub] = _HubBridge(hub)
    return bridge.wait(start, seconds)


def let_others_run() -> None:
    """Yield to the other greenlets, if there can be any."""
    if _hub() is not None:
        sys.modules["gevent"].sleep(0)


def run_aside(function: Callable[[], None]) -> None:
    """Call a function that blocks in C++. Under gevent, a real thread does that."""
    if (hub := _hub()) is None:
        function()
    else:
        hub.threadpool.apply(function)


def is_gevent_timeout(error: BaseException) -> bool:
    """Return whether this is a `gevent.Timeout`, which does not derive from `Exception`."""
    return isinstance(error, getattr(sys.modules.get("gevent"), "Timeout", ()))
