"""Compare a cluster that has keys with an etcd that has TLS.

In both, all connections of clients and of peers are encrypted, and both ends prove who they are.
"""

from __future__ import annotations

import subprocess
from dataclasses import replace
from pathlib import Path

from background import wait_until_quiet
from clusters import Etcd, Load, Paxledger, http_answer
from option_types import Options
from results import OWN, Figure, Figures
from turns import in_turns


class WithKeys(Paxledger):
    """Nodes with keys, whose load comes from a user who may write."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, with_keys=True)

    def start_first(self) -> None:
        """Start the nodes, and add the user."""
        super().start_first()
        self.wait_for_transactions()
        self.credentials = self.cluster.add_user("bench", "--role", "write")

    def connection_options(self, nodes: list[int]) -> list[str]:
        """The credentials name all nodes."""
        return ["--credentials", str(self.credentials)]


def make_certificates(folder: Path) -> None:
    """Write the keys and certificates of an authority, of the members, and of a client."""

    def make(name: str, *options: str) -> None:
        request = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
        files = ["-keyout", f"{name}.key", "-out", f"{name}.crt"]
        command = [*request.split(), "-subj", f"/CN={name}", *files, *options]
        subprocess.run(command, cwd=folder, check=True, capture_output=True)

    make("ca")
    for name in ("member", "client"):
        make(name, "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1")


class EtcdWithTls(Etcd):
    """Members that demand a certificate of clients and of peers. Only their metrics are plain."""

    scheme = "https"

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.gateways = {node: self.port_block.take() for node in self.ports}
        self.metrics = {node: self.port_block.take() for node in self.ports}
        make_certificates(folder)

    def command(self, node: int) -> list[str]:
        """The command that runs a node."""
        tls = [
            f"cert-file={self.folder}/member.crt",
            f"key-file={self.folder}/member.key",
            f"trusted-ca-file={self.folder}/ca.crt",
            "client-cert-auth",
        ]
        return [
            *super().command(node),
            *(f"--{option}" for option in tls),
            *(f"--peer-{option}" for option in tls),
            # If gRPC shares a port with HTTPS, it passes through Go's slower server of HTTP/2.
            f"--listen-client-http-urls=https://127.0.0.1:{self.gateways[node]}",
            f"--listen-metrics-urls=http://127.0.0.1:{self.metrics[node]}",
        ]

    def is_ready(self, node: int) -> bool:
        """Whether the node serves requests."""
        return '"health":"true"' in http_answer(self.metrics[node], "/health")

    def is_leader(self, node: int) -> bool:
        """Whether the node is the leader."""
        return "\netcd_server_is_leader 1\n" in http_answer(self.metrics[node], "/metrics")

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, with the client's certificate."""
        return [*super().generator(nodes), f"--tls={self.folder}"]


def loads(folder: Path, options: Options) -> Figures:
    """Measure small puts and gets, and large puts, for which the cipher matters most."""
    put = Load(seconds=options.seconds, warm_up=2)  # The handshakes must fall into the warm-up.
    lone = replace(put, outstanding=1, connections=1)
    large = replace(put, outstanding=16, value_bytes=64 << 10, keys=50)
    rows = {
        "secured puts per second, 64 outstanding": put,
        "secured puts per second, 1 outstanding": lone,
        "secured gets per second, 64 outstanding": replace(put, workload="get"),
        "secured puts of 64 KiB per second, 16 outstanding": large,
    }
    with WithKeys(folder / "own") as own, EtcdWithTls(folder / "etcd") as etcd:
        for row, load in rows.items():
            for name, system in in_turns([(OWN, own), ("etcd", etcd)], options.rounds):
                yield Figure(row, system.run(load)["per_second"], name)
                wait_until_quiet(system)
