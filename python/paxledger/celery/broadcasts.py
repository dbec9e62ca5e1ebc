"""Messages for all who listen right now: remote control, events, and fanout exchanges.

A broadcast is a put to a short-lived key, and a listener is a watch. A watch sees every put, even
one that was overwritten at once. The cluster keeps nothing for a listener, so a killed worker
leaves no queue behind that would fill up.
"""

from __future__ import annotations

import concurrent.futures
import itertools

from celery import _state

from paxledger.celery.bindings import Binding
from paxledger.celery.store import OUTAGES, Store, log
from paxledger.coordination.watches import Watch

_KEY_TTL_S = 10
_FLUSH_S = 1.0


def is_for_events(exchange: str) -> bool:
    """Return whether an app of this process uses the exchange for events."""
    apps = (app for app in _state._get_active_apps() if app.configured)
    return exchange == "celeryev" or any(app.conf.event_exchange == exchange for app in apps)


def is_for_control(exchange: str) -> bool:
    """Return whether the exchange carries commands to workers, or their replies."""
    return exchange.endswith(".pidbox")


def listen(store: Store, binding: Binding) -> Watch:
    """Return a watch that sees at least the broadcasts that match a binding."""
    words = [] if binding.type == "fanout" else binding.routing_key.split(".")
    # So a worker, which listens to "worker.#", is not woken by the events of tasks.
    fixed_part = ".".join(itertools.takewhile(lambda word: word not in ("*", "#"), words))
    return store.call(store.db.watch, store.key("broadcast", binding.exchange, fixed_part))


class Broadcaster:
    """Sends the broadcasts of one connection."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._last_event: concurrent.futures.Future[int] | None = None
        self._is_dropping = False

    def send(self, exchange: str, routing_key: str, data: bytes) -> None:
        """Broadcast a message, and wait until the cluster has it."""
        key = self._store.key("broadcast", exchange, routing_key)
        self._store.call(self._store.db.put, key, data, ttl=_KEY_TTL_S)

    def send_event(self, exchange: str, routing_key: str, data: bytes) -> None:
        """Broadcast without waiting, so that a heartbeat in an outage cannot stall its worker."""
        key = self._store.key("broadcast", exchange, routing_key)
        self._last_event = self._store.db.futures.put(key, data, ttl=_KEY_TTL_S)
        self._last_event.add_done_callback(self._report)

    def flush(self) -> None:
        """Wait briefly for the last event, such as the one that says that a worker has stopped."""
        if self._last_event is not None:
            concurrent.futures.wait([self._last_event], _FLUSH_S)

    def _report(self, event: concurrent.futures.Future[int]) -> None:
        error = event.exception()
        if error is not None and not self._is_dropping:
            reason = "does not answer" if isinstance(error, OUTAGES) else "refuses them"
            log.warning("events are dropped while the cluster %s: %s", reason, error)
        self._is_dropping = error is not None
