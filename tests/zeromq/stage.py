"""Sets up a scenario: plain sockets in this process, and zmq_proxy or the front between them."""

from __future__ import annotations

import contextlib
import uuid
from dataclasses import dataclass, field
from typing import Any

import zmq

from accounting.record import Frames
from cluster import Cluster
from curve_keys import KeyPair
from middles import Fronts, Proxy, loopback, open_socket
from ports import PortBlock
from waiting import scaled, wait_until

PATTERNS = {"pub": "news", "xpub": "news", "push": "jobs", "req": "calls", "dealer": "calls"}
PATIENCE_MS = int(scaled(20_000))


@dataclass(frozen=True)
class Wiring:
    """What the programs of both sides have in common."""

    options: dict[str, Any] = field(default_factory=dict)
    programs_bind: bool = False
    has_curve: bool = False


PLAIN = Wiring()


class Stage:
    """Without a cluster, the middle is zmq_proxy. A scenario calls open() once."""

    def __init__(self, cluster: Cluster | None, keys: tuple[KeyPair, KeyPair]) -> None:
        self.is_front = cluster is not None
        self._cluster = cluster
        self._middle_keys, self._program_keys = keys
        self._cleanup = contextlib.ExitStack()
        self._context = zmq.Context()
        self._cleanup.callback(self._context.term)
        ports = self._cleanup.enter_context(contextlib.closing(PortBlock()))
        self._addresses = loopback(ports.take()), loopback(ports.take())
        self._kinds = "", ""
        self._wiring = PLAIN

    def open(self, sender: str, reader: str, wiring: Wiring = PLAIN, **reader_keys: str) -> None:
        """Start the middle for these socket types. Only the front uses `reader_keys`."""
        self._kinds, self._wiring = (sender, reader), wiring
        if self._cluster:
            self._start_front(self._cluster, reader_keys)
        else:
            self._start_proxy()

    def sender(self, **options: Any) -> zmq.Socket:
        return self._socket(0, options)

    def reader(self, **options: Any) -> zmq.Socket:
        return self._socket(1, options)

    def close(self) -> None:
        self._cleanup.close()

    def _socket(self, side: int, options: dict[str, Any]) -> zmq.Socket:
        binds, kind = self._wiring.programs_bind, self._kinds[side]
        options = {
            "rcvtimeo": PATIENCE_MS,
            "sndtimeo": PATIENCE_MS,
            **self._wiring.options,
            **self._curve_options(self._program_keys, self._middle_keys, binds),
            **options,
        }
        address = "@" * binds + self._addresses[side]
        return self._cleanup.enter_context(open_socket(self._context, kind, address, **options))

    def _curve_options(self, own: KeyPair, other: KeyPair, binds: bool) -> dict[str, Any]:
        """The side that binds is the server."""
        if not self._wiring.has_curve:
            return {}
        return own.server_options() if binds else own.client_options(other)

    def _start_proxy(self) -> None:
        binds = not self._wiring.programs_bind
        near, far = ("@" * binds + address for address in self._addresses)
        options = self._curve_options(self._middle_keys, self._program_keys, binds)
        self._cleanup.callback(Proxy(PATTERNS[self._kinds[0]], near, far, **options).close)

    def _start_front(self, cluster: Cluster, reader_keys: dict[str, str]) -> None:
        """Write the two entries that the guide gives for this kind of proxy."""
        both = {"topic": uuid.uuid4().hex}
        if PATTERNS[self._kinds[0]] != "news":
            both["group"] = "workers"
        near, far = ({**both, **self._entry_keys(side)} for side in (0, 1))
        if self._kinds[1] in ("dealer", "router"):
            far["side"] = "workers"
        fronts = Fronts(cluster, [near, {**far, **reader_keys}])
        self._cleanup.callback(fronts.close)
        fronts.start()
        # The next scenario has the same cluster, and a failed one shows this output.
        self._cleanup.callback(fronts.newest.log_file.unlink)
        self._cleanup.callback(lambda: print(fronts.newest.log_file.read_text()))

    def _entry_keys(self, side: int) -> dict[str, Any]:
        dials, own, other = self._wiring.programs_bind, self._middle_keys, self._program_keys
        keys: dict[str, Any] = {"connect" if dials else "bind": self._addresses[side]}
        if self._wiring.has_curve:
            kind = self._kinds[side]
            keys["curve"] = own.client_entry(other, kind) if dials else own.server_entry(other)
        return keys


def receive(socket: zmq.Socket) -> Frames:
    return tuple(socket.recv_multipart())


def receive_until(socket: zmq.Socket, last: Frames) -> list[Frames]:
    """Return the messages that come before a certain one."""
    return list(iter(lambda: receive(socket), last))


def subscribe(socket: zmq.Socket, prefix: bytes) -> None:
    if socket.type == zmq.XSUB:
        socket.send(b"\x01" + prefix)
    else:
        socket.subscribe(prefix)


def await_subscribed(publisher: zmq.Socket, *readers: zmq.Socket, prefix: bytes = b"") -> None:
    """Subscribe, and return when the readers would get the next message, and have no other."""
    for reader in readers:
        subscribe(reader, prefix)

    def all_have_one() -> bool:
        publisher.send(prefix + b"probe")
        return all(reader.poll(0) for reader in readers)

    wait_until("the subscriptions take effect", all_have_one)
    publisher.send(prefix + b"last probe")
    for reader in readers:
        receive_until(reader, (prefix + b"last probe",))
