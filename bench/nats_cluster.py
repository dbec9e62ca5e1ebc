"""NATS JetStream on this machine, with the setting that syncs every write."""

from __future__ import annotations

import json
from pathlib import Path

from clusters import OtherSystem, http_answer
from results import ROOT


class Nats(OtherSystem):
    """Three servers with JetStream."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.http = {node: self.port_block.take() for node in self.ports}
        routes = {node: f"127.0.0.1:{self.port_block.take()}" for node in self.ports}
        for node, port in self.ports.items():
            others = [f"nats://{each}" for each in routes.values()]
            settings = {
                "server_name": f"n{node}",
                "listen": f"127.0.0.1:{port}",
                "http": f"127.0.0.1:{self.http[node]}",
                "jetstream": {"store_dir": str(folder / str(node)), "sync_interval": "always"},
                "cluster": {"name": "bench", "listen": routes[node], "routes": others},
            }
            (folder / f"{node}.conf").write_text(json.dumps(settings, indent=1))

    def command(self, node: int) -> list[str]:
        """The server with its file."""
        return [str(ROOT / "build/bench/nats-server"), "-c", str(self.folder / f"{node}.conf")]

    def is_ready(self, node: int) -> bool:
        """Whether JetStream has a leader."""
        return bool(http_answer(self.http[node], "/healthz"))

    def is_leader(self, node: int) -> bool:
        """Each stream has its own leader, which the loads look up."""
        return node == 1

    def generator(self, nodes: list[int]) -> list[str]:
        """It has no load of puts."""
        raise NotImplementedError
