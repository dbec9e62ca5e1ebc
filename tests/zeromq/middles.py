"""The two things that can stand between the programs: the front, and zmq_proxy."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import signal
import threading
from typing import Any

import psutil
import zmq

from accounting.record import Frames, Topic
from accounting.store import count_of, messages_of, replies_of
from cluster import COMMAND, Cluster, Server, http_request
from ports import PortBlock
from programs.python.large_frames import abbreviated
from waiting import wait_until

# The sockets of a proxy for each pattern: that of the senders, and that of the readers.
PROXY_TYPES = {
    "news": ("xsub", "xpub"),
    "jobs": ("pull", "push"),
    "calls": ("router", "dealer"),
}


def loopback(port: int) -> str:
    return f"tcp://127.0.0.1:{port}"


def open_socket(context: zmq.Context, kind: str, address: str, **options: Any) -> zmq.Socket:
    """Return a socket that binds an address which begins with @, and connects to any other."""
    socket = context.socket(zmq.SocketType[kind.upper()])
    for name, value in {"linger": 0, **options}.items():
        setattr(socket, name, value.encode() if isinstance(value, str) else value)
    if address.startswith("@"):
        socket.bind(address[1:])
    else:
        socket.connect(address)
    return socket


class Proxy:
    """Runs zmq_proxy on a thread. The addresses are as for open_socket()."""

    def __init__(self, pattern: str, near: str, far: str, **options: Any) -> None:
        self._context = zmq.Context()
        ends = zip(PROXY_TYPES[pattern], (near, far), strict=True)
        sockets = [open_socket(self._context, *end, **options) for end in ends]
        self._thread = threading.Thread(target=self._run, args=sockets, daemon=True)
        self._thread.start()

    @staticmethod
    def _run(near: zmq.Socket, far: zmq.Socket) -> None:
        with near, far, contextlib.suppress(zmq.ContextTerminated):
            zmq.proxy(near, far)

    def close(self) -> None:
        self._context.term()
        self._thread.join()


class Fronts:
    """Starts fronts for some entries, which it adds to the cluster's file."""

    def __init__(self, cluster: Cluster, entries: list[dict[str, Any]]) -> None:
        self.cluster = cluster
        self.entries = entries
        self.started: list[Server] = []
        self._own_text = cluster.config.read_text().partition("zeromq:\n")[0]
        self._ports = PortBlock()
        self._http_ports = self._ports.take(), self._ports.take()  # Two fronts may overlap.
        self._write_entries()

    @property
    def newest(self) -> Server:
        return self.started[-1]

    def _write_entries(self) -> None:
        lines = "".join(f"  - {json.dumps(entry)}\n" for entry in self.entries)
        edited = self.cluster.config.with_suffix(".edited")
        edited.write_text(f"{self._own_text}zeromq:\n{lines}")
        edited.replace(self.cluster.config)

    def _http_port(self) -> int:
        return self._http_ports[len(self.started) % 2]

    def start(self) -> None:
        """Start another front, and wait until it listens."""
        name = f"front-{len(self.started) + 1}"
        front = Server(name, self.cluster.root / f"{name}.log")
        self.started.append(front)
        options = [f"--file={self.cluster.config}", f"--http=127.0.0.1:{self._http_port()}"]
        front.launch([str(COMMAND), "zeromq", *options])
        wait_until(f"{name} listens", lambda: self._listens(front) and self.report(), timeout=60)

    def report(self) -> dict[str, Any]:
        """Return the page /status of the newest front."""
        code, body = http_request(self._http_port(), "/status")
        assert code == 200, body
        return json.loads(body)

    def reload(self, entries: list[dict[str, Any]]) -> None:
        """Edit the file, and wait until the newest front has taken it over."""
        before = wait_until("the front reports", self.report, timeout=60)["reloads"]
        self.entries = entries
        self._write_entries()
        self.newest.process.send_signal(signal.SIGHUP)

        def has_reloaded() -> bool:
            report = self.report()
            assert report["reloads"] > before and not report.get("reload_problem"), report
            return self._listens(self.newest)

        wait_until("the front has read its file again", has_reloaded, timeout=60)

    def _listens(self, front: Server) -> bool:
        if not front.running:
            raise RuntimeError(f"{front.name} has ended: {front.log_file.read_text()}")
        sockets = psutil.Process(front.pid).net_connections("tcp")
        bound = {loopback(each.laddr.port) for each in sockets if each.status == psutil.CONN_LISTEN}
        addresses = [entry["bind"] for entry in self.entries if "bind" in entry]
        return all(each in bound or each.startswith("ipc://") for each in addresses)

    def read_into(self, topic: Topic) -> None:
        """Add what the cluster has stored for a topic since the last call."""

        def changes(part: str) -> list[dict[str, Any]]:
            prefix = f"{topic.name}#{part}"
            return self.cluster.json("history", "--prefix", prefix, "--timeout", "60s")["changes"]

        publishes = changes("topic/published")
        if count := count_of(publishes) - len(topic.stored):
            since = topic.stored[-1].number if topic.stored else "all"
            reading = "subscribe", topic.name, "--since", since, "--limit", count, "-o", "json"
            lines = self.cluster.command(*reading, "--timeout", "60s").stdout.splitlines()
            assert len(lines) == count, f"{len(lines)} of {count} messages can be read"
            for each in messages_of([json.loads(line) for line in lines], publishes):
                topic.stored.append(dataclasses.replace(each, frames=_short(each.frames)))
        replies = replies_of(changes("reply/"))
        topic.replies = {number: [*map(_short, each)] for number, each in replies.items()}

    def close(self) -> None:
        for front in self.started:
            if front.running:
                front.kill()
        self._ports.close()


def _short(frames: Frames) -> Frames:
    return tuple(map(abbreviated, frames))
