"""Recognizes the requests in the bytes that a command sends.

A connection speaks ZeroMQ to a node (docs/spec/client-protocol.md), or HTTP/1 or HTTP/2 to an
etcd front. Handshakes are not requests. Neither is what a Paxledger client sends on its own, such
as the opening of a session. Bytes that fit no protocol are ignored: the server will refuse them.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from paxledger.audit import transactions
from paxledger.audit.blocks import KINDS, RECEIPT_BIT
from paxledger.audit.reader import Damage, Reader
from paxledger.audit.tree import SYSTEM_PREFIX
from paxledger.check_runner.tracing import short

_UNREAD_MAX = 32 << 20  # No server takes a larger frame.
_ZMTP_GREETING_BYTES = 64
_ZMTP_LONG, _ZMTP_COMMAND = 2, 4
_HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_HTTP2_HEAD_BYTES = 9
_HTTP2_DATA = 0
_HTTP1_LINE = re.compile(rb"((?:GET|POST|PUT|DELETE) /[!-~]{0,200}) HTTP/1")
_EXECUTE, _GET, _ADMIN = 1, 2, 5
_READS = {3: "scan", 8: "history", 10: "watch", 13: "wait for a message"}
_HOUSEKEEPING = ("open_session", "close_session", "renew_leases")


class Request(NamedTuple):
    """A request of a command. `ttl` is the seconds to live of a key that it may write, or 0."""

    text: str
    ttl: float = 0.0


class RequestReader:
    """Reads the client's side of one connection."""

    def __init__(self) -> None:
        self._unread = bytearray()
        self._read = self._read_opening

    def feed(self, chunk: bytes) -> list[Request]:
        """Return the requests that these bytes complete."""
        if len(self._unread) > _UNREAD_MAX:
            return []
        self._unread += chunk
        return list(self._read())

    def _take(self, size: int) -> bytes:
        """Take `size` bytes, or nothing if they have not all arrived."""
        if len(self._unread) < size:
            return b""
        taken = bytes(self._unread[:size])
        del self._unread[:size]
        return taken

    def _read_opening(self) -> Iterator[Request]:
        if self._unread.startswith(b"\xff"):
            size, read = _ZMTP_GREETING_BYTES, self._read_zmtp
        elif _HTTP2_PREFACE.startswith(self._unread[: len(_HTTP2_PREFACE)]):
            size, read = len(_HTTP2_PREFACE), self._read_http2
        else:
            size, read = 0, self._read_http1
        if len(self._take(size)) == size:
            self._read = read
            yield from read()

    def _read_http1(self) -> Iterator[Request]:
        for line in _HTTP1_LINE.findall(self._take(self._unread.rfind(b"\n") + 1)):
            yield Request(line.decode())

    def _read_http2(self) -> Iterator[Request]:
        while frame := self._take(_HTTP2_HEAD_BYTES + int.from_bytes(self._unread[:3], "big")):
            if frame[3] == _HTTP2_DATA and len(frame) > _HTTP2_HEAD_BYTES:
                yield Request("gRPC")

    def _read_zmtp(self) -> Iterator[Request]:
        while self._unread:
            head = 9 if self._unread[0] & _ZMTP_LONG else 2
            frame = self._take(head + int.from_bytes(self._unread[1:head], "big"))
            if not frame:
                return
            if not frame[0] & _ZMTP_COMMAND:
                yield from _requests_of(frame[head:])


def _requests_of(packet: bytes) -> Iterator[Request]:
    with contextlib.suppress(Damage, IndexError, RecursionError, TypeError, ValueError):
        _version, _cluster, requests = _unpack(Reader(packet))
        for kind, _id, _budget, *fields in requests:
            if kind == _EXECUTE:
                yield from _command_of(Reader(fields[0]))
            elif kind == _GET:
                key = str(fields[1], errors="replace")
                # A client reads the cluster's id, and probes a silent node with such a key.
                if SYSTEM_PREFIX not in fields[1] and not key.endswith("\0"):
                    yield Request(f"get {short(key)}")
            elif kind != _ADMIN:
                yield Request(_READS.get(kind, "read"))


def _command_of(command: Reader) -> Iterator[Request]:
    command.take(1)  # the version
    kind = KINDS[(command.integer(1) & ~RECEIPT_BIT) - 1]
    key_bytes = command.integer(2)
    command.take(36)  # the rest of the header
    key = str(command.take(key_bytes), errors="replace")
    if kind == "transaction":
        command.string()  # the conditions
        steps = transactions.read_steps(command.string() + command.string())
        # A numbered key is that of a lock, whose client renews it.
        ttls = [step.ttl_ms for step in steps if step.ttl_ms and not step.numbered]
        yield Request(kind, min(ttls, default=0) / 1000)
    elif kind not in _HOUSEKEEPING:
        yield Request(f"{kind} {short(key)}" if key else kind)


def _unpack(data: Reader) -> Any:
    """Read a msgpack value of the types that requests have. A text stays bytes."""

    def number(log_size: int) -> int:
        return int.from_bytes(data.take(1 << log_size), "big")

    tag = data.integer(1)
    if tag <= 0x7F:
        return tag
    if 0x90 <= tag <= 0x9F:
        return [_unpack(data) for _ in range(tag - 0x90)]
    if 0xA0 <= tag <= 0xBF:
        return data.take(tag - 0xA0)
    if 0xC2 <= tag <= 0xC3:
        return tag == 0xC3
    if 0xC4 <= tag <= 0xC6:
        return data.take(number(tag - 0xC4))
    if 0xCC <= tag <= 0xD3:
        return number(tag % 4)
    if 0xD9 <= tag <= 0xDB:
        return data.take(number(tag - 0xD9))
    if 0xDC <= tag <= 0xDD:
        return [_unpack(data) for _ in range(number(tag - 0xDB))]
    raise Damage(f"unexpected msgpack type: {tag:#x}")
