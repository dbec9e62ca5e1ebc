"""A connection of kombu, the library through which Celery talks to its broker."""

from __future__ import annotations

import importlib.metadata
import math
import os
from typing import Any

from kombu import exceptions
from kombu.transport import virtual

from paxledger.celery.broadcasts import Broadcaster
from paxledger.celery.channel import Channel, reports_outages
from paxledger.celery.options import check_broker_settings
from paxledger.celery.receiver import Receiver
from paxledger.celery.store import store_with_timeout
from paxledger.errors import ConfigurationError, NotFound, Pruned
from paxledger.transport.waits import Deadline

_DEFAULT_CONNECT_TIMEOUT_S = 4  # the default of Celery's `broker_connection_timeout`


class Transport(virtual.Transport):
    """The broker for `paxledger://`. Celery creates it from the URL."""

    client: Any
    Channel = Channel
    can_parse_url = True
    driver_type = driver_name = "paxledger"
    # Without these two, kombu would repeat a publish only once, whatever the retry policy says.
    recoverable_connection_errors = virtual.Transport.connection_errors
    recoverable_channel_errors = ()
    implements = virtual.Transport.implements.extend(
        asynchronous=True, exchange_type=frozenset(["direct", "topic", "fanout"])
    )

    def __init__(self, client: Any, **options: Any) -> None:
        super().__init__(client, **options)  # type: ignore[no-untyped-call]
        if len(client.alt) > 1:
            raise ConfigurationError(
                "invalid URL: name all nodes in one URL, as in paxledger://host:port,host:port"
            )
        check_broker_settings(client)
        self.store = store_with_timeout(client.hostname or "", _request_timeout(client))
        ttl = client.transport_options.get("ttl", self.store.url.ttl)
        self.receiver = Receiver(self.store, ttl)
        self.broadcaster = Broadcaster(self.store)
        self._process = os.getpid()
        self._loop: Any = None

    @property
    def is_inherited(self) -> bool:
        """Whether this is the copy in a fork, which must leave the parent's messages alone."""
        return os.getpid() != self._process

    def driver_version(self) -> str:
        """Return the version for `celery report`."""
        return importlib.metadata.version("paxledger")

    def as_uri(self, uri: str, include_password: bool = False, mask: str = "**") -> str:
        """Return the URL, which has no secret to hide."""
        return uri

    @reports_outages
    def establish_connection(self) -> Any:
        """Check that the cluster answers."""
        self._process = os.getpid()  # A daemon forks between creating and using its connection.
        timeout = self.client.transport_options.get("socket_connect_timeout")
        timeout = timeout or self.client.connect_timeout or self.store.url.timeout
        self.store.check_access(min(timeout, _request_timeout(self.client)))
        return super().establish_connection()  # type: ignore[no-untyped-call]

    def close_connection(self, connection: Any) -> None:
        """Give back all messages that are not acknowledged."""
        super().close_connection(connection)  # type: ignore[no-untyped-call]
        if not self.is_inherited:
            self.unregister_from_event_loop(connection, self._loop)
            self.receiver.close()
            self.broadcaster.flush()

    def register_with_event_loop(self, connection: Any, loop: Any) -> None:
        """Let the worker's loop deliver the messages."""
        self._loop = loop
        loop.add_reader(self.receiver.inbox.fileno(), self._deliver_next, 0)

    def unregister_from_event_loop(self, connection: Any, loop: Any) -> None:
        """Undo `register_with_event_loop`."""
        if self._loop is not None and self.receiver.inbox.fileno() in self._loop.readers:
            self._loop.remove(self.receiver.inbox.fileno())
        self._loop = None

    def drain_events(self, connection: Any, timeout: float | None = None, **options: Any) -> None:
        """Deliver one message to its consumer. Raises TimeoutError."""
        deadline = Deadline(None if timeout is None else max(timeout, 0))
        while not self._deliver_next(deadline.left):
            if deadline.left == 0:
                raise TimeoutError

    def _deliver_next(self, timeout: float | None) -> bool:
        try:
            delivery = self.receiver.receive(timeout)
        except (Pruned, NotFound) as error:
            # The cluster was restored, or the group was deleted. A new connection starts afresh.
            raise exceptions.ConnectionError(str(error)) from error
        if delivery is not None:
            self._callbacks[delivery.queue](delivery)
        return delivery is not None


def _request_timeout(client: Any) -> float:
    """Return the limit that the user's settings put on each request, or infinity.

    Another broker notices at once that its server is down, and then has the time for connecting.
    Here a request looks for a node by itself, so a lowered time for connecting must limit it too.
    """
    options = client.transport_options
    limits = [options.get("socket_timeout"), options.get("socket_connect_timeout")]
    if client.connect_timeout and client.connect_timeout < _DEFAULT_CONNECT_TIMEOUT_S:
        limits.append(client.connect_timeout)
    return min((float(each) for each in limits if each), default=math.inf)
