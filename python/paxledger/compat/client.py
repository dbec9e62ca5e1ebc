"""`connect`, and the old members of `Client`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, TypeVar

from paxledger.client.blocking import Client
from paxledger.codecs import Codec
from paxledger.compat import renamed
from paxledger.compat.hooks.scan import Scan
from paxledger.compat.operations import old_operations
from paxledger.compat.pipelined import Batch, Pipelined
from paxledger.transport.calls import Caller
from paxledger.transport.connection import Connection, seconds, whole

AnyClient = TypeVar("AnyClient", bound=Caller)

_OPTIONS = {"deadline": "timeout", "outstanding_max": "pending_max", "connections": None}
_PENDING_MAX = 1 << 16

CLIENT = old_operations("Client")


def connection_to(address: Any, options: dict[str, Any]) -> Connection:
    """Open a connection with options of either release."""
    if "outstanding_max" in options:
        most = whole(options["outstanding_max"], "outstanding_max", 1, (1 << 31) - 1)
        options["outstanding_max"] = min(most, _PENDING_MAX)
    options = renamed.keywords("connect", options, _OPTIONS)
    timing: dict[str, float] = {}
    for name in ("session_ttl", "attempt_timeout"):
        if name in options:
            renamed.warn(f"the argument {name}=", "its default")
            timing[name] = seconds(options.pop(name), name)
    defaults = {"cluster": None, "timeout": 5.0, "pending_max": 4096}
    return Connection(address, **{**defaults, **options}, timing=timing)


def client_of(cls: type[AnyClient], connection: Connection, codec: str | Codec) -> AnyClient:
    """Return a client that uses an open connection."""
    client = cls.__new__(cls)
    Caller.__init__(client, connection, codec)
    return client


def connect(
    endpoints: str | Iterable[str], *, codec: str | Codec = "bytes", **options: Any
) -> Client:
    """Return a client of a cluster."""
    return client_of(Client, connection_to(endpoints, options), codec)


def _origin(client: Client) -> Client:
    """All views of a client share its thread for futures."""
    origin: Client = vars(client).get("_origin", client)
    return origin


@CLIENT.add("codec=")
def using(self: Client, codec: str | Codec) -> Client:
    """Return a view of the same connection with another codec."""
    view = client_of(Client, self._connection, codec)
    vars(view)["_origin"] = _origin(self)
    return view


@CLIENT.add("futures", property)
def pipelined(self: Client) -> Pipelined:
    """Return the same operations as futures."""
    return Pipelined(_origin(self).futures, self._codec)


@CLIENT.add("put_many() or futures")
def batch(self: Client) -> Batch:
    """Return a `Batch`."""
    return Batch(_origin(self).futures, self._codec)


@CLIENT.add("the metrics of the nodes")
def counters(self: Caller) -> dict[str, int]:
    """Return what the connection has counted."""
    return self._connection.core.counters()


def listed(scan: Scan) -> list[Any]:
    """Return all entries of a scan that is used as a list."""
    renamed.warn("Client.scan() as a list", "list(db.scan())")
    return scan._list()
