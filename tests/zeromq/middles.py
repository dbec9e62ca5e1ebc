"""The two things that can stand between the programs: the front, and zmq_proxy."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import psutil

from accounting.record import Topic
from accounting.store import count_of, messages_of, replies_of
from cluster import COMMAND, Cluster, Server
from peers import SOURCES
from waiting import wait_until


def loopback(port: int) -> str:
    return f"tcp://127.0.0.1:{port}"


def start_proxy(log: Path, near: tuple[str, str], far: tuple[str, str]) -> Server:
    """Start zmq_proxy between two sockets, each given as a type and an address."""
    proxy = Server("zmq_proxy", log)
    proxy.launch([sys.executable, str(SOURCES / "python/proxy.py"), *near, *far])
    return proxy


class Fronts:
    """Starts fronts for some entries, beside a cluster whose nodes have not started yet."""

    def __init__(self, cluster: Cluster, entries: list[dict[str, Any]]) -> None:
        self.cluster = cluster
        self.started: list[Server] = []
        self._addresses = {entry["bind"] for entry in entries if "bind" in entry}
        with cluster.config.open("a") as file:
            file.write("history: keep\nzeromq:\n")
            file.writelines(f"  - {json.dumps(entry)}\n" for entry in entries)

    @property
    def newest(self) -> Server:
        return self.started[-1]

    def start(self) -> None:
        """Start another front, and wait until it listens."""
        name = f"front-{len(self.started) + 1}"
        front = Server(name, self.cluster.root / f"{name}.log")
        front.launch([str(COMMAND), "zeromq", "--file", str(self.cluster.config)])
        self.started.append(front)
        wait_until(f"{name} listens", lambda: self._listens(front), timeout=60, interval=0.1)

    def _listens(self, front: Server) -> bool:
        if not front.running:
            raise RuntimeError(f"{front.name} has ended: {front.log_file.read_text()}")
        sockets = psutil.Process(front.pid).net_connections("tcp")
        bound = {loopback(each.laddr.port) for each in sockets if each.status == psutil.CONN_LISTEN}
        return all(each in bound or each.startswith("ipc://") for each in self._addresses)

    def read_into(self, topic: Topic) -> None:
        """Fill in what the cluster has stored for a topic."""

        def changes(part: str) -> list[dict[str, Any]]:
            return self.cluster.json("history", "--prefix", f"{topic.name}#{part}")["changes"]

        publishes = changes("topic/published")
        if count := count_of(publishes):
            reading = "subscribe", topic.name, "--since", "all", "--limit", count, "-o", "json"
            lines = self.cluster.command(*reading).stdout.splitlines()
            assert len(lines) == count, f"{len(lines)} of {count} messages can be read"
            topic.stored = messages_of([json.loads(line) for line in lines], publishes)
        topic.replies = replies_of(changes("reply/"))

    def close(self) -> None:
        for front in self.started:
            if front.running:
                front.kill()
