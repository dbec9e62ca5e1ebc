"""A ZeroMQ front for tests, with plain pyzmq sockets and raw ones that speak ZMTP by hand."""

from __future__ import annotations

import contextlib
import itertools
import json
import signal
import socket
import struct
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import zmq

import paxledger
from cluster import COMMAND, Cluster, Server, http_request
from ports import PortBlock
from waiting import TIME_SCALE, scaled, wait_until

SETTINGS = "history: keep\nlimits: {log_segment: 4MiB}\n"
_serials = itertools.count(1)


class Front(Server):
    """`paxledger zeromq` for some entries, each of which may leave out its topic and address."""

    def __init__(
        self, cluster: Cluster, ports: PortBlock, *entries: dict[str, Any], journal_size: str = ""
    ) -> None:
        serial = next(_serials)
        super().__init__(f"front {serial}", cluster.root / f"front-{serial}.log")
        self.cluster = cluster
        self.ports = ports
        self.port = ports.take()
        self.config = cluster.root / f"front-{serial}.yaml"
        self.topic = (entries[0] if entries else {}).get("topic", f"topic-{serial}")
        self.default_topic = f"topic-{serial}"
        # The fronts of one test share their journals, and those of others do not.
        self.journal = cluster.root / f"journal-{zlib.crc32(str(self.topic).encode()):x}"
        self.journal_size = journal_size
        self.edit(*entries or [{}])

    def edit(self, *entries: dict[str, Any], settings: str = "") -> Front:
        """Writes the file, with the present settings of the cluster."""
        self.entries = [{"topic": self.default_topic, **entry} for entry in entries]
        for entry in self.entries:
            if "connect" not in entry and "bind" not in entry:
                entry["bind"] = f"tcp://127.0.0.1:{self.ports.take()}"
        self.addresses = [entry.get("bind") or entry["connect"] for entry in self.entries]
        self.address = self.addresses[0] if entries else ""
        journal = {"dir": str(self.journal)}
        if self.journal_size:
            journal["size"] = self.journal_size
        self.config.write_text(
            f"{self.cluster.config.read_text()}zeromq: {json.dumps(self.entries)}\n"
            f"zeromq_journal: {json.dumps(journal)}\n{settings}"
        )
        return self

    def reload(self) -> str:
        """Sends SIGHUP, and returns why the front has kept its old settings, or an empty text."""
        before = self.status()["reloads"]
        self.process.send_signal(signal.SIGHUP)
        wait_until("the front has reloaded", lambda: self.status()["reloads"] > before, 30)
        return self.status()["reload_problem"]

    def begin(self, *flags: str, wrapper: tuple[str, ...] = ()) -> Front:
        """Starts the process, and does not wait for it."""
        http = f"127.0.0.1:{self.port}"
        self.launch(
            [*wrapper, str(COMMAND), "zeromq", "-f", str(self.config), "--http", http, *flags]
        )
        return self

    def start(self, *flags: str, wrapper: tuple[str, ...] = ()) -> Front:
        self.begin(*flags, wrapper=wrapper)

        def serves() -> object:
            if not self.running:
                raise RuntimeError(f"{self.name} has ended: {self.log_text()}")
            return self.status()

        wait_until(f"{self.name} serves", serves, interval=0.005)
        return self

    def log_text(self) -> str:
        return self.log_file.read_text(errors="replace")

    def status(self) -> dict[str, Any]:
        code, body = http_request(self.port, "/status")
        assert code == 200, body
        return json.loads(body)

    def wait_entry(
        self, promise: str, condition: Callable[[Any], object], index: int = 0, timeout: float = 20
    ) -> dict[str, Any]:
        def look() -> dict[str, Any]:
            entry = self.status()["entries"][index]
            assert condition(entry), entry
            return entry

        return wait_until(promise, look, timeout)

    def wait_connections(self, index: int = 0, **counts: int) -> None:
        def are_there(entry: dict[str, Any]) -> bool:
            return all(entry["connections"].get(name, 0) == count for name, count in counts.items())

        self.wait_entry(f"the connections are {counts}", are_there, index)

    def wait_stored(self, count: int, index: int = 0, timeout: float = 20) -> None:
        self.wait_entry(f"{count} are stored", lambda got: got["stored"] == count, index, timeout)

    def command(self, *arguments: object) -> Any:
        """Runs the command line with the file that has the entries."""
        original, self.cluster.config = self.cluster.config, self.config
        try:
            return self.cluster.command(*arguments)
        finally:
            self.cluster.config = original

    def assert_peak_memory_below(self, mib: int) -> None:
        status = Path(f"/proc/{self.pid}/status").read_text()
        # Sanitizers, which come with a time scale, keep freed memory.
        assert TIME_SCALE > 1 or int(status.split("VmHWM:")[1].split()[0]) / 1024 < mib


class RawPeer:
    """A socket that does exactly what a test says."""

    def __init__(self, address: str, receive_buffer: int | None = None) -> None:
        host, port = address.removeprefix("tcp://").rsplit(":", 1)
        self.socket = socket.socket()
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.settimeout(scaled(20))
        self.socket.connect((host, int(port)))
        self.file = self.socket.makefile("rb")

    @staticmethod
    def greeting(minor: int = 1, mechanism: bytes = b"NULL") -> bytes:
        return (b"\xff" + bytes(8) + b"\x7f\x03" + bytes([minor]) + mechanism).ljust(64, b"\0")

    @staticmethod
    def frame(body: bytes, flags: int = 0) -> bytes:
        if len(body) < 256:
            return bytes([flags, len(body)]) + body
        return struct.pack(">BQ", flags | 2, len(body)) + body

    def handshake(self, socket_type: bytes, minor: int = 1) -> RawPeer:
        self.socket.sendall(self.greeting(minor))
        self.command(
            b"READY", b"\x0bSocket-Type" + struct.pack(">I", len(socket_type)) + socket_type
        )
        assert len(self.file.read(64)) == 64
        assert self.next_frame()[1].startswith(b"\x05READY")
        return self

    def command(self, name: bytes, data: bytes = b"") -> None:
        self.socket.sendall(self.frame(bytes([len(name)]) + name + data, 4))

    def send(self, *frames: bytes) -> None:
        encoded = [self.frame(body, 1) for body in frames[:-1]] + [self.frame(frames[-1])]
        self.socket.sendall(b"".join(encoded))

    def next_frame(self) -> tuple[int, bytes]:
        """The flags and the body."""
        (flags,) = self.file.read(1)
        size = int.from_bytes(self.file.read(8 if flags & 2 else 1), "big")
        return flags, self.file.read(size)

    def receive(self) -> list[bytes]:
        """The next message. It skips commands, and so gives no receipt."""
        frames = []
        while True:
            flags, body = self.next_frame()
            if not flags & 4:
                frames.append(body)
                if not flags & 1:
                    return frames

    def answer_ping(self) -> None:
        """Gives a receipt for the last message, which must have a PING behind it."""
        while (body := self.next_frame()[1]).startswith(b"\x03PAD"):
            pass
        assert body.startswith(b"\x04PING")
        self.command(b"PONG", body.removeprefix(b"\x04PING\0\0"))

    def wait_closed(self) -> None:
        with contextlib.suppress(ConnectionResetError):
            self.file.read()

    def close(self) -> None:
        self.file.close()
        self.socket.close()


class Bus:
    """Makes fronts and sockets for one test, and ends them."""

    def __init__(self, cluster: Cluster | None = None) -> None:
        self.cluster = cluster
        self.context = zmq.Context()
        self.ports = PortBlock()
        self.fronts: list[Front] = []
        self._sockets: list[Any] = []

    def front(
        self, *entries: dict[str, Any], cluster: Cluster | None = None, **options: Any
    ) -> Front:
        self.fronts.append(Front(cluster or self.cluster, self.ports, *entries, **options))
        return self.fronts[-1]

    def socket(self, kind: int, **options: Any) -> zmq.Socket:
        made = self.context.socket(kind)
        made.rcvtimeo = made.sndtimeo = int(scaled(30_000))
        made.linger = 0
        made.ipv6 = True
        for name, value in options.items():
            setattr(made, name, value)
        self._sockets.append(made)
        return made

    def connect(self, kind: int, address: str, **options: Any) -> zmq.Socket:
        made = self.socket(kind, **options)
        made.connect(address)
        return made

    def raw(self, address: str, **options: Any) -> RawPeer:
        self._sockets.append(RawPeer(address, **options))
        return self._sockets[-1]

    def subscribe(self, front: Front, index: int = 0, **options: Any) -> zmq.Socket:
        """A SUB socket for all messages, which returns once it would get the next one."""
        before = front.status()["entries"][index]["connections"].get("SUB", 0)
        made = self.connect(zmq.SUB, front.addresses[index], subscribe=b"", **options)
        front.wait_connections(index, SUB=before + 1)
        return made

    def close(self) -> None:
        for each in self._sockets:
            each.close()
        self.context.term()
        running = [front for front in self.fronts if front.running]
        ended = [front for front in self.fronts if front.process and front not in running]
        codes = [front.stop() for front in running]
        self.ports.close()
        for front in self.fronts:
            if front.log_file.exists():
                print(f"--- {front.name}\n{front.log_text()}")
        assert not ended, "a front has ended by itself"
        assert set(codes) <= {0}, f"exit codes of stopped fronts: {codes}"


def numbered(count: int, size: int = 0, start: int = 0) -> list[bytes]:
    return [str(number).encode().ljust(size) for number in range(start, start + count)]


def stored_at(db: paxledger.Client, front: Front, number: int) -> bytes:
    """Return the value of the message with this number in the front's topic."""
    with db.topic(front.topic).subscribe(since=number - 1) as subscription:
        message = subscription.next(20)
    assert message is not None and message.revision == number
    return bytes(message.value)


def stored_values(cluster: Cluster, topic: str) -> list[bytes]:
    """Return the values of all messages that the topic keeps."""
    with paxledger.Client(cluster.config) as db, db.topic(topic).subscribe() as subscription:
        return [subscription.next(20).value for _ in range(db.topic(topic).count())]


def send_all(sender: zmq.Socket, messages: list[bytes]) -> None:
    for message in messages:
        sender.send(message)


def receive(reader: zmq.Socket, count: int) -> list[bytes]:
    return [reader.recv() for _ in range(count)]


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    cluster = Cluster(tmp_path_factory.mktemp("bus"), 1, settings=SETTINGS)
    try:
        yield cluster.start()
    finally:
        cluster.close()


@pytest.fixture
def bus(shared_node: Cluster) -> Iterator[Bus]:
    """For tests that leave the cluster as it is."""
    made = Bus(shared_node)
    yield made
    made.close()


@pytest.fixture
def own_bus(make_cluster: object) -> Iterator[Bus]:
    """For tests that make their clusters. Its fronts stop before those do."""
    made = Bus()
    yield made
    made.close()
