"""The ZeroMQ front with its nodes, and zmq_proxy, for the same native programs."""

from __future__ import annotations

import json
import re
import socket
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

import zmq.auth

from cluster import Server
from clusters import Paxledger, wait_for
from native_load import ZEROMQ_LOAD, command_of
from ports import PortBlock

TOPIC = "bench"
PROXY = "zmq_proxy"


def processor_seconds(server: Server) -> float:
    """The processor time of all threads so far. /proc would round it to hundredths."""
    clock = (~server.pid << 3) | 2  # what clock_getcpuclockid(3) returns on Linux
    return time.clock_gettime(clock)


def peak_mib(server: Server) -> float:
    """The highest resident memory since the start."""
    status = Path(f"/proc/{server.pid}/status").read_text("ascii")
    return int(re.findall(r"VmHWM:\s*(\d+) kB", status)[0]) / 1024


@dataclass(frozen=True)
class Relay:
    """A process between senders, which connect to one port, and readers at another."""

    server: Server
    in_port: int
    out_port: int

    def addresses(self) -> dict[str, str]:
        """The options of paxledger_zeromq_load."""
        return {"in": f"tcp://127.0.0.1:{self.in_port}", "out": f"tcp://127.0.0.1:{self.out_port}"}

    def load(self, name: str, **options: object) -> list[str]:
        """The command of a load that goes through this relay."""
        return command_of(ZEROMQ_LOAD, name, **self.addresses(), **options)

    @contextmanager
    def running(self, command: list[str]) -> Iterator[Relay]:
        """Start the process, and wait until it listens."""
        self.server.launch(command)
        try:
            wait_for(self._listens, self.server.name)
            yield self
        finally:
            if self.server.running:
                self.server.kill()

    def _listens(self) -> bool:
        if not self.server.running:
            log = self.server.log_file.read_text("utf-8", errors="replace")
            raise RuntimeError(f"{self.server.name} has ended:\n{log[-2000:]}")
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.out_port)) == 0


@contextmanager
def proxy(folder: Path, load: str) -> Iterator[Relay]:
    """Run the zmq_proxy that has the right socket types for a load."""
    with closing(PortBlock()) as ports:
        relay = Relay(Server(PROXY, folder / "proxy.log"), ports.take(), ports.take())
        with relay.running(relay.load(f"{load}-proxy")):
            yield relay


def make_keys(folder: Path) -> tuple[dict[str, str], dict[str, str]]:
    """Write keys for CURVE. Return the key `curve` of an entry, and the options of a load."""
    front_public, front_secret = zmq.auth.create_certificates(folder, "front")
    program_public, program_secret = zmq.auth.create_certificates(folder, "program")
    server_key, _ = zmq.auth.load_certificate(front_public)
    public_key, secret_key = zmq.auth.load_certificate(program_secret)
    assert secret_key
    options = {"server_key": server_key, "public_key": public_key, "secret_key": secret_key}
    curve = {"secret": front_secret, "clients": program_public}
    return curve, {name: key.decode() for name, key in options.items()}


@contextmanager
def front(
    folder: Path, *, curve: dict[str, str] | None = None, **reader: str
) -> Iterator[tuple[Relay, Paxledger]]:
    """Run three new nodes and a front. `reader` has the further keys of the readers' entry."""
    with Paxledger(folder, settings="history: keep") as nodes:
        nodes.wait_for_transactions()
        ports = nodes.cluster.take_port(), nodes.cluster.take_port()
        relay = Relay(Server("the front", folder / "zeromq.log"), *ports)
        addresses = relay.addresses()
        # A requester gets a worker's reply only at an entry that names the group.
        sender = {"group": reader["group"]} if "group" in reader else {}
        both = {"topic": TOPIC, **({"curve": curve} if curve else {})}
        entries = [
            {**both, "bind": addresses["in"], **sender},
            {**both, "bind": addresses["out"], **reader},
        ]
        with nodes.cluster.config.open("a", encoding="utf-8") as config:
            print(f"zeromq: {json.dumps(entries)}", file=config)
        command = [str(nodes.programs / "paxledger"), "zeromq", f"--file={nodes.cluster.config}"]
        with relay.running(command):
            yield relay, nodes
