"""Clusters of Paxledger and of other systems on this machine, with the same methods.

All nodes listen on loopback and keep their data in one folder. Paxledger and etcd sync a write on a
majority of the nodes before they acknowledge it, which is their default. Processes, ports and waits
are those of the tests (tests/e2e/cluster.py), and this file adds what measures them.
"""

from __future__ import annotations

import json
import re
import resource
import socket
import statistics
import subprocess
import tempfile
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, TypeVar

import psutil  # type: ignore[import-untyped]

from cluster import Cluster, Server, http_request
from ports import PortBlock
from results import ROOT
from waiting import wait_until

PROGRAMS = ROOT / "build/bin"
ETCD = ROOT / "build/bench/etcd"
ETCD_LOAD = ROOT / "build/bench/etcd_load"
START_SECONDS_MAX = 120.0
FRONT = 0  # the index of the front among the servers of a cluster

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
    rate: int = 0  # requests per second instead of `outstanding`
    fresh_values: bool = False  # Otherwise, all puts have the same value.

    def options(self, timeout: int = 30) -> list[str]:
        """The options of both load generators: `paxledger bench` and `etcd_load`."""
        return [
            f"--workload={self.workload}",
            f"--rate={self.rate}" if self.rate else f"--outstanding={self.outstanding}",
            f"--connections={self.connections}",
            f"--value-bytes={self.value_bytes}",
            f"--keys={self.keys}",
            f"--duration={round(1000 * self.seconds)}ms",
            f"--warm-up={round(1000 * self.warm_up)}ms",
            f"--timeout={timeout}s",
            *(["--fresh-values"] if self.fresh_values else []),
        ]


@cache
def generator_has(programs: Path, option: str) -> bool:
    """Whether `paxledger bench` of a build has an option, which older releases may lack."""
    return option in subprocess.check_output([programs / "paxledger", "bench", "--help"], text=True)


@contextmanager
def new_folder(parent: Path = ROOT / "build") -> Iterator[Path]:
    """Make a folder for the time of a block. It is not in /tmp, which may be in memory."""
    with tempfile.TemporaryDirectory(prefix="bench-", dir=parent.resolve()) as folder:
        yield Path(folder)


def http_answer(port: int, path: str, body: str | None = None) -> str:
    """The body of a successful answer, otherwise an empty text."""
    try:
        status, text = http_request(port, path, body, timeout=5)
    except OSError:
        return ""
    return text if status == 200 else ""


def wait_for(condition: Callable[[], Value], what: str) -> Value:
    """Wait as the tests do, but longer, and in steps that are short enough to time the wait."""
    return wait_until(what, condition, timeout=START_SECONDS_MAX, interval=0.005)


AnySystem = TypeVar("AnySystem", bound="System")


class System(ABC):
    """A cluster that runs while its `with` block does."""

    first_start_options: tuple[str, ...] = ()
    failover_options: tuple[str, ...] = ()  # of the load generator

    def __init__(self, folder: Path, servers: dict[int, Server], ports: dict[int, int]) -> None:
        self.folder = folder
        self.servers = servers
        self.ports = ports  # Clients connect to these.
        self.clients_know_only_leader = False

    @abstractmethod
    def start(self, node: int, *options: str) -> None:
        """Start a node. Do not wait until it is ready."""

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
        """Start the cluster."""
        with ExitStack() as on_failure:
            on_failure.callback(self.close)
            self.start_first()
            on_failure.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        """End the cluster."""
        self.close()

    def start_first(self) -> None:
        """Start the nodes with empty disks, and wait for them."""
        for node in self.ports:
            self.start(node, *self.first_start_options)
        self.wait_until_ready()

    def close(self) -> None:
        """Kill the servers."""
        for server in self.servers.values():
            if server.running:
                server.kill()

    def kill(self, node: int) -> None:
        """Kill a node with SIGKILL."""
        self.servers[node].kill()

    @property
    def processes(self) -> dict[int, psutil.Process]:
        """The processes that were started, and not killed since."""
        started = {node: server for node, server in self.servers.items() if server.process}
        return {node: psutil.Process(server.pid) for node, server in started.items()}

    def processor_seconds(self) -> dict[int, float]:
        """The processor time of each server so far."""
        return {node: sum(process.cpu_times()[:2]) for node, process in self.processes.items()}

    def require_running(self) -> None:
        """Fail with the log of a server that has ended by itself."""
        for server in self.servers.values():
            if server.process and not server.running:
                log = server.log_file.read_text("utf-8", errors="replace")
                raise RuntimeError(f"{server.name} has ended:\n{log[-2000:]}")

    def wait_until_ready(self) -> None:
        """Wait until all nodes serve requests."""

        def are_ready() -> bool:
            self.require_running()
            return all(map(self.is_ready, self.ports))

        wait_for(are_ready, "all nodes")

    def leader(self) -> int:
        """The leader. Wait until there is one."""
        return wait_for(lambda: next(filter(self.is_leader, self.ports), 0), "a leader")

    def client_port(self) -> int:
        """The port at which one client gets the best service."""
        return self.ports[self.leader()]

    def client_nodes(self) -> list[int]:
        """The nodes that clients get. The leader is last, so that no round is lucky."""
        leader = self.leader()
        if self.clients_know_only_leader:
            return [leader]
        return sorted(self.ports, key=lambda node: node == leader)

    def address(self, *nodes: int) -> str:
        """The addresses of these nodes, by default of `client_nodes`, separated by commas."""
        return ",".join(f"127.0.0.1:{self.ports[node]}" for node in nodes or self.client_nodes())

    def etcd_addresses(self) -> list[str]:
        """The addresses that clients of etcd's API get."""
        return [self.address(node) for node in self.client_nodes()]

    def follower(self) -> int:
        """A node that is not the leader."""
        leader = self.leader()
        return next(node for node in self.ports if node != leader)

    def cpu_seconds(self) -> float:
        """Processor time of the nodes, and of load generators that have ended."""
        nodes = sum(self.processor_seconds().values())
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return float(nodes + ended.ru_utime + ended.ru_stime)

    def run(self, load: Load, node: int | None = None) -> dict[str, Any]:
        """Load the cluster, or only one node. Return what the load generator measured."""
        command = [*self.generator([node] if node else self.client_nodes()), *load.options()]
        before = self.cpu_seconds()
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(command)}: {done.stderr[-2000:]}")
        found: dict[str, Any] = json.loads(done.stdout)
        requests = found["completed"] + found["warm_up"]["completed"]
        found["cpu_us"] = 1e6 * (self.cpu_seconds() - before) / requests
        return found

    def failover_ms(self, *, is_silent: bool = False, through_follower: bool = False) -> float:
        """Kill or pause the leader while a client writes; return the time of its slowest write."""
        leader = self.leader()
        nodes = sorted(self.ports, key=lambda node: node != leader)
        if through_follower:
            nodes = [self.follower()]
        load = Load(outstanding=1, connections=1, seconds=3, warm_up=0)
        command = [*self.generator(nodes), *self.failover_options, *load.options()]
        with subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        ) as generator:
            assert generator.stderr
            for line in generator.stderr:
                if re.match(r" *\d+\.\d s ", line):  # the load has begun
                    break
            if is_silent:
                self.servers[leader].pause()
            else:
                self.kill(leader)
            printed, _ = generator.communicate()
        if is_silent:
            self.kill(leader)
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
        wait_for(lambda: any(map(self.is_ready, self.ports)), "a node")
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
        self,
        folder: Path,
        nodes: int = 3,
        programs: Path = PROGRAMS,
        settings: str = "",
        *,
        with_keys: bool = False,
    ) -> None:
        self.cluster = Cluster(
            folder,
            nodes,
            name="bench",
            fault_injection=False,
            settings=f"{settings}\n",
            with_keys=with_keys,
        )
        self.programs = programs.resolve()
        self.http = {node.id: node.http_port for node in self.cluster.nodes}
        servers: dict[int, Server] = {node.id: node for node in self.cluster.nodes}
        super().__init__(
            folder, servers, {node.id: node.client_port for node in self.cluster.nodes}
        )

    def start(self, node: int, *options: str) -> None:
        """Start a node with the current `programs`."""
        self.cluster.node(node).daemon = self.programs / "paxledgerd"
        self.cluster.node(node).start(*options)

    def close(self) -> None:
        """Kill the servers, and release their ports."""
        super().close()
        self.cluster.close(check=False)

    def wait_for_transactions(self) -> None:
        """Wait until a new cluster has raised its version, which it does first."""
        wait_for(lambda: self.cluster.node(self.leader()).version("cluster") > 1, "the version")

    def is_ready(self, node: int) -> bool:
        """Whether the node serves requests."""
        return http_answer(self.http[node], "/readyz") != ""

    def is_leader(self, node: int) -> bool:
        """Whether the node is the leader."""
        status = http_answer(self.http[node], "/status")
        return status != "" and json.loads(status)["role"] == "leader"

    @property
    def has_default_clients(self) -> bool:
        """Whether the clients of this build move to the leader by themselves."""
        return generator_has(self.programs, "--default-clients")

    def client_nodes(self) -> list[int]:
        """Older builds get the leader, with which their published figures were measured."""
        return super().client_nodes() if self.has_default_clients else [self.leader()]

    def connection_options(self, nodes: list[int]) -> list[str]:
        """The options with which the command line reaches these nodes."""
        return ["--endpoints", self.address(*nodes)]

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, connected to these nodes."""
        command = [str(self.programs / "paxledger"), "bench", "-o", "json"]
        if self.has_default_clients:
            command.append("--default-clients")
        if generator_has(self.programs, "--overwrite"):
            command.append("--overwrite")  # Later loads and checks read the same keys.
        return [*command, *self.connection_options(nodes)]


class WithFront(Paxledger):
    """Nodes of Paxledger, and one etcd front that all load goes through."""

    def __init__(self, folder: Path, programs: Path = PROGRAMS, settings: str = "") -> None:
        super().__init__(folder, programs=programs, settings=settings)
        self.front_port = self.cluster.take_port()
        self.servers[FRONT] = Server("the front", folder / "front.log")

    def start_first(self) -> None:
        """Start the nodes with empty disks, and then the front."""
        super().start_first()
        options = [f"--file={self.cluster.config}", f"--listen=127.0.0.1:{self.front_port}"]
        self.servers[FRONT].launch([str(self.programs / "paxledger-etcd"), *options])
        wait_for(lambda: http_answer(self.front_port, "/health"), "the front")

    def client_port(self) -> int:
        """The port of the front."""
        return self.front_port

    def etcd_addresses(self) -> list[str]:
        """The address of the front."""
        return [f"127.0.0.1:{self.front_port}"]

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator for etcd, connected to the front."""
        return [str(ETCD_LOAD), "--endpoints", f"127.0.0.1:{self.front_port}"]


class OtherSystem(System):
    """Servers that Paxledger is compared with."""

    def __init__(self, folder: Path, nodes: int = 3) -> None:
        folder.mkdir(parents=True)
        self.port_block = PortBlock()
        ports = {node: self.port_block.take() for node in range(1, nodes + 1)}
        servers = {node: Server(f"node {node}", folder / f"node-{node}.log") for node in ports}
        super().__init__(folder, servers, ports)

    @abstractmethod
    def command(self, node: int) -> list[str]:
        """The command that runs a node."""

    def start(self, node: int, *options: str) -> None:
        """Start a node with its `command`."""
        self.servers[node].launch([*self.command(node), *options])

    def close(self) -> None:
        """Kill the servers, and release their ports."""
        super().close()
        self.port_block.close()


class SingleServer(OtherSystem):
    """One server without replicas."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, nodes=1)

    def is_ready(self, node: int) -> bool:
        """Whether the server accepts connections."""
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.ports[node])) == 0

    def is_leader(self, node: int) -> bool:
        """The only server counts as the leader."""
        return True


class Etcd(OtherSystem):
    """Nodes of etcd, with default settings except for the space quota."""

    # A member that lost its leader keeps a request for up to seven seconds.
    failover_options = ("--attempt=100ms",)
    scheme = "http"

    def __init__(self, folder: Path, nodes: int = 3) -> None:
        super().__init__(folder, nodes)
        self.peers = {
            node: f"{self.scheme}://127.0.0.1:{self.port_block.take()}" for node in self.ports
        }

    def command(self, node: int) -> list[str]:
        """The command that runs a node."""
        client = f"{self.scheme}://{self.address(node)}"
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
        return [str(ETCD_LOAD), "--endpoints", self.address(*nodes)]
