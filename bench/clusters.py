"""Clusters of Paxledger and of etcd on this machine, with the same methods.

All nodes listen on loopback and keep their data in one folder. Both systems sync a write on a
majority of the nodes before they acknowledge it, which is their default.
"""

from __future__ import annotations

import http.client
import json
import re
import resource
import socket
import statistics
import subprocess
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType
from typing import Any, TypeVar

import psutil  # type: ignore[import-untyped]

ROOT = Path(__file__).resolve().parents[1]
ETCD = ROOT / "build/bench/etcd"
ETCD_LOAD = ROOT / "build/bench/etcd_load"
START_SECONDS_MAX = 120.0
# Below the ports that the system gives to outgoing connections.
PORTS = iter(range(24_000, 32_000))

Value = TypeVar("Value")


@dataclass(frozen=True)
class Load:
    """Requests of which a fixed number, `outstanding`, is pending at any time."""

    workload: str = "put"  # or get, mixed, txn or range; batch for Paxledger, update for etcd_load
    outstanding: int = 64
    connections: int = 16
    value_bytes: int = 256
    keys: int = 10_000
    seconds: float = 5
    warm_up: float = 1
    rate: int = 0  # requests per second instead of `outstanding`; only for Paxledger

    def options(self) -> list[str]:
        """The options of both load generators: `paxledger bench` and `etcd_load`."""
        return [
            f"--workload={self.workload}",
            f"--rate={self.rate}" if self.rate else f"--outstanding={self.outstanding}",
            f"--connections={self.connections}",
            f"--value-bytes={self.value_bytes}",
            f"--keys={self.keys}",
            f"--duration={round(1000 * self.seconds)}ms",
            f"--warm-up={round(1000 * self.warm_up)}ms",
            "--timeout=30s",
        ]


def free_port() -> int:
    """A loopback port on which nobody listens. Each call returns another one."""
    for port in PORTS:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) != 0:
                return port
    raise RuntimeError("no free port between 24000 and 32000")


def http_answer(port: int, path: str, body: str | None = None) -> str:
    """The body of a successful answer, otherwise an empty text."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    try:
        connection.request("GET" if body is None else "POST", path, body)
        answer = connection.getresponse()
        text = answer.read().decode()
        return text if answer.status == 200 else ""
    except (OSError, http.client.HTTPException):
        return ""
    finally:
        connection.close()


def wait_for(condition: Callable[[], Value], what: str) -> Value:
    """Call a function until its result is true; return that."""
    end = time.monotonic() + START_SECONDS_MAX
    while not (found := condition()):
        if time.monotonic() > end:
            raise RuntimeError(f"waited {START_SECONDS_MAX:.0f} s for {what}")
        time.sleep(0.005)
    return found


AnySystem = TypeVar("AnySystem", bound="System")


class System(ABC):
    """A cluster that runs while its `with` block does."""

    first_start_options: tuple[str, ...] = ()
    failover_options: tuple[str, ...] = ()  # of the load generator

    def __init__(self, folder: Path, nodes: int = 3) -> None:
        folder.mkdir(parents=True)
        self.folder = folder
        self.ports = {node: free_port() for node in range(1, nodes + 1)}  # for clients
        self.processes: dict[int, psutil.Popen] = {}

    @abstractmethod
    def command(self, node: int) -> list[str]:
        """The command that runs a node."""

    @abstractmethod
    def is_ready(self, node: int) -> bool:
        """Whether the node serves requests."""

    @abstractmethod
    def is_leader(self, node: int) -> bool:
        """Whether the node is the leader."""

    @abstractmethod
    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, connected to these nodes."""

    def __enter__(self: AnySystem) -> AnySystem:
        """Start the nodes with empty disks."""
        for node in self.ports:
            self.start(node, *self.first_start_options)
        self.wait_until_ready()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Kill the nodes."""
        for node in list(self.processes):
            self.kill(node)

    def start(self, node: int, *options: str) -> None:
        """Start a node, which ends with this program. Do not wait until it is ready."""
        with (self.folder / f"node-{node}.log").open("ab") as log:
            self.processes[node] = psutil.Popen(
                ["setpriv", "--pdeathsig", "KILL", *self.command(node), *options],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def kill(self, node: int) -> None:
        """Kill a node with SIGKILL."""
        process = self.processes.pop(node)
        process.kill()
        process.wait()

    def wait_until_ready(self) -> None:
        """Wait until all nodes serve requests."""
        wait_for(lambda: all(map(self.is_ready, self.ports)), f"all nodes; see {self.folder}")

    def leader(self) -> int:
        """The leader. Wait until there is one."""
        return wait_for(
            lambda: next(filter(self.is_leader, self.ports), 0), f"a leader; see {self.folder}"
        )

    def follower(self) -> int:
        """A node that is not the leader."""
        leader = self.leader()
        return next(node for node in self.ports if node != leader)

    def cpu_seconds(self) -> float:
        """Processor time of the nodes, and of load generators that have ended."""
        nodes = sum(sum(process.cpu_times()[:2]) for process in self.processes.values())
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return float(nodes + ended.ru_utime + ended.ru_stime)

    def run(self, load: Load, node: int | None = None) -> dict[str, Any]:
        """Load one node, by default the leader. Return what the load generator measured."""
        command = [*self.generator([node or self.leader()]), *load.options()]
        before = self.cpu_seconds()
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(command)}: {done.stderr[-2000:]}")
        found: dict[str, Any] = json.loads(done.stdout)
        requests = found["completed"] + found["warm_up"]["completed"]
        found["cpu_us"] = 1e6 * (self.cpu_seconds() - before) / requests
        return found

    def failover_ms(self) -> float:
        """Kill the leader while a client writes; return how long its slowest write took."""
        leader = self.leader()
        nodes = sorted(self.ports, key=lambda node: node != leader)
        load = Load(outstanding=1, connections=1, seconds=3, warm_up=0)
        command = [*self.generator(nodes), *self.failover_options, *load.options()]
        with subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        ) as generator:
            assert generator.stderr
            for line in generator.stderr:
                if re.match(r" *\d+\.\d s ", line):  # the load has begun
                    break
            self.kill(leader)
            printed, _ = generator.communicate()
        self.start(leader)
        self.wait_until_ready()
        return float(json.loads(printed)["latency_ms"]["max"])

    def restart_ms(self) -> float:
        """Kill and start all nodes; return the time until one serves requests."""
        for node in self.ports:
            self.kill(node)
        begin = time.perf_counter()
        for node in self.ports:
            self.start(node)
        wait_for(lambda: any(map(self.is_ready, self.ports)), f"a node; see {self.folder}")
        taken = time.perf_counter() - begin
        self.wait_until_ready()
        return 1000 * taken

    def memory_mib(self) -> float:
        """Resident memory of a node, on average."""
        sizes = [process.memory_info().rss for process in self.processes.values()]
        return float(statistics.mean(sizes)) / (1 << 20)


class Paxledger(System):
    """Nodes of the build in `programs`, with `settings` as lines of cluster.yaml."""

    first_start_options = ("--initialise",)

    def __init__(
        self, folder: Path, nodes: int = 3, programs: Path = ROOT / "build/bin", settings: str = ""
    ) -> None:
        super().__init__(folder, nodes)
        self.programs = programs.resolve()
        self.http = {node: free_port() for node in self.ports}
        lines = [
            f'  - {{id: {node}, peer: "127.0.0.1:{free_port()}", client: "127.0.0.1:{port}", '
            f'http: "127.0.0.1:{self.http[node]}"}}'
            for node, port in self.ports.items()
        ]
        text = "\n".join(["cluster: bench", "data_dir: data", settings, "nodes:", *lines])
        (folder / "cluster.yaml").write_text(text + "\n", encoding="utf-8")

    def command(self, node: int) -> list[str]:
        """The command that runs a node."""
        configuration = str(self.folder / "cluster.yaml")
        return [str(self.programs / "paxledgerd"), "--config", configuration, "--node", str(node)]

    def is_ready(self, node: int) -> bool:
        """Whether the node serves requests."""
        return http_answer(self.http[node], "/readyz") != ""

    def is_leader(self, node: int) -> bool:
        """Whether the node is the leader."""
        status = http_answer(self.http[node], "/status")
        return status != "" and json.loads(status)["role"] == "leader"

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, connected to these nodes."""
        endpoints = ",".join(f"127.0.0.1:{self.ports[node]}" for node in nodes)
        return [str(self.programs / "paxledger"), "bench", "-o", "json", "--endpoints", endpoints]


class Etcd(System):
    """Nodes of etcd, with default settings except for the space quota."""

    # A member that lost its leader keeps a request for up to seven seconds.
    failover_options = ("--attempt=100ms",)

    def __init__(self, folder: Path, nodes: int = 3) -> None:
        super().__init__(folder, nodes)
        self.peers = {node: f"http://127.0.0.1:{free_port()}" for node in self.ports}

    def command(self, node: int) -> list[str]:
        """The command that runs a node."""
        client = f"http://127.0.0.1:{self.ports[node]}"
        options = {
            "name": f"node{node}",
            "data-dir": str(self.folder / f"node-{node}"),
            "listen-client-urls": client,
            "advertise-client-urls": client,
            "listen-peer-urls": self.peers[node],
            "initial-advertise-peer-urls": self.peers[node],
            "initial-cluster": ",".join(f"node{node}={url}" for node, url in self.peers.items()),
            "quota-backend-bytes": str(8 << 30),  # the default is less than a run writes
            "log-level": "error",
        }
        return [str(ETCD), *(f"--{option}={value}" for option, value in options.items())]

    def is_ready(self, node: int) -> bool:
        """Whether the node serves requests."""
        return '"health":"true"' in http_answer(self.ports[node], "/health")

    def is_leader(self, node: int) -> bool:
        """Whether the node is the leader."""
        text = http_answer(self.ports[node], "/v3/maintenance/status", "{}")
        status = json.loads(text or "{}")
        return bool(status) and status.get("leader") == status["header"]["member_id"]

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, connected to these nodes."""
        endpoints = ",".join(f"127.0.0.1:{self.ports[node]}" for node in nodes)
        return [str(ETCD_LOAD), "--endpoints", endpoints]
