"""Kafka on this machine, with the settings that sync every write on a majority."""

from __future__ import annotations

import socket
import subprocess
from pathlib import Path

from clusters import OtherSystem
from results import ROOT

BUILT = ROOT / "build/bench/kafka"
JAVA = ["java", "-cp", f"{BUILT}:{BUILT}/dependency/*"]
CLUSTER_ID = "cGF4bGVkZ2VyLWJlbmNoMA"
MESSAGE_BYTES_MAX = 32 << 20


class Kafka(OtherSystem):
    """Three servers, each of which is a broker and a controller."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        controllers = {node: f"127.0.0.1:{self.port_block.take()}" for node in self.ports}
        for node, port in self.ports.items():
            settings = {
                "node.id": node,
                "process.roles": "broker,controller",
                "listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://{controllers[node]}",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{n}@{at}" for n, at in controllers.items()),
                "log.dirs": folder / str(node),
                "default.replication.factor": 3,
                "min.insync.replicas": 2,
                "log.flush.interval.messages": 1,
                "message.max.bytes": MESSAGE_BYTES_MAX,
            }
            file = self.file_of(node)
            file.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
            prepare = [
                *JAVA,
                "kafka.tools.StorageTool",
                "format",
                "-t",
                CLUSTER_ID,
                "-c",
                str(file),
            ]
            subprocess.run(prepare, check=True, capture_output=True)

    def file_of(self, node: int) -> Path:
        """The settings of a server."""
        return self.folder / f"{node}.properties"

    def command(self, node: int) -> list[str]:
        """The server, with the heap that Kafka's own script gives it."""
        return [*JAVA, "-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "kafka.Kafka", str(self.file_of(node))]

    def is_ready(self, node: int) -> bool:
        """A broker opens its port once it has joined the cluster."""
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.ports[node])) == 0

    def is_leader(self, node: int) -> bool:
        """Each partition has its own leader, which the clients look up."""
        return node == 1

    def generator(self, nodes: list[int]) -> list[str]:
        """It has no load of puts."""
        raise NotImplementedError
