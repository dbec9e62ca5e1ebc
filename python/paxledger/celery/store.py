"""Celery's part of a cluster: the client of a URL, the names of the keys, and outages.

All keys begin with the URL's prefix and "celery/":

    queue/QUEUE, queue/QUEUE/PRIORITY       the topics of a queue (queues.py)
    binding/EXCHANGE/QUEUE/ROUTING_KEY      the type of the exchange (bindings.py)
    broadcast/EXCHANGE/ROUTING_KEY          the newest broadcast (broadcasts.py)
    result/TASK, group/GROUP                states and results (backend.py)
    chord/GROUP/…                           the parts of a chord that have ended (chords.py)

Celery answers a lost connection by giving up all tasks that a worker holds, and a failed write by
failing the task. So a worker never sees an outage: it repeats each request until it is answered.
Other programs get an error after the timeout of a request.
"""

from __future__ import annotations

import functools
import logging
import time
from collections.abc import Callable
from typing import ClassVar
from urllib.parse import quote

from celery import current_task

from paxledger import errors
from paxledger.celery.url import Url, parse_url
from paxledger.client.blocking import Client
from paxledger.transport.calls import P, T

log = logging.getLogger("paxledger.celery")

OUTAGES = (
    errors.NoQuorum,
    errors.Timeout,
    errors.SessionExpired,
    errors.Overloaded,
    errors.ShuttingDown,
    errors.Repairing,
)
RETRY_PAUSE_S = 0.2
_ROOM_PAUSE_S = 1.0


class Store:
    """What all connections and backends with the same URL share, in all threads and forks.

    Attributes:
        is_worker: Whether this process is a worker, or belongs to the pool of one.
        root: What all keys begin with.
    """

    is_worker: ClassVar[bool] = False

    def __init__(self, url: Url, timeout: float | None = None) -> None:
        self.url = url
        self.root = f"{url.prefix}celery/"
        self.db = Client(
            url.nodes,
            timeout=timeout or url.timeout,
            balance=url.balance,
            watch_failover=url.watch_failover,
        )
        self._was_reached = False

    def key(self, kind: str, *names: str) -> str:
        """Return a key. The names are escaped, so that they may contain "/" and "#"."""
        return self.root + "/".join([kind, *(quote(name, safe="@:") for name in names)])

    def is_same_cluster(self, endpoints: list[str]) -> bool:
        """Return whether a client with these addresses is known to use this cluster."""
        return not set(endpoints).isdisjoint(self.db.endpoints)

    def check_access(self, timeout: float | None) -> None:
        """Raise unless the cluster lets this user read. A worker checks only when it starts."""
        # The processes of a pool were forked before their worker reached the cluster.
        if self.is_worker and (self._was_reached or current_task):
            return
        try:
            self.db.get(self.root, timeout=timeout)
        except errors.Unauthorized as error:
            raise self._with_remedy(error) from None
        self._was_reached = True

    def call(self, request: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Make a request that is safe to repeat. In a worker, this outlasts any outage."""
        next_warning = 0.0
        while True:
            try:
                return request(*args, **kwargs)
            except errors.Unauthorized as error:
                raise self._with_remedy(error) from None
            except OUTAGES as error:
                if not self.is_worker or _is_terminating():
                    raise
                if time.monotonic() >= next_warning:
                    log.warning("waiting for the cluster: %s", error)
                    next_warning = time.monotonic() + self.url.timeout
            time.sleep(RETRY_PAUSE_S)

    def call_until_it_fits(self, request: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Make a write that is safe to repeat. A running task waits for room in the cluster.

        The rest of a worker must not wait, because its acknowledgements are what makes room.
        """
        has_warned = False
        while True:
            try:
                return request(*args, **kwargs)
            except errors.DataLimit as error:
                if not (self.is_worker and current_task) or _is_terminating():
                    raise
                if not has_warned:
                    log.warning("waiting for room in the cluster: %s", error)
                    has_warned = True
            time.sleep(_ROOM_PAUSE_S)

    def _with_remedy(self, error: errors.Unauthorized) -> errors.Unauthorized:
        return errors.Unauthorized(
            f"{error}; Celery needs the role write for the keys that begin with {self.root!r}. "
            "If the user has a prefix, add it to the URL, as in ?prefix=shop/"
        )


def _is_terminating() -> bool:
    """Return whether the worker was told to stop without finishing its tasks."""
    from celery.worker import state

    return state.should_terminate is not None


@functools.cache
def store_of(url: str) -> Store:
    """Return the store of a URL, without connecting. Raises ConfigurationError, ProcessError."""
    return Store(parse_url(url))


@functools.cache
def store_with_timeout(url: str, timeout: float) -> Store:
    """Return a store whose requests take at most `timeout` seconds, and at most the URL's."""
    usual = store_of(url)
    return usual if timeout >= usual.url.timeout else Store(usual.url, timeout)
