"""Stores that serve etcd's API: Paxledger with fronts, or etcd itself.

A test that uses `make_store` runs against etcd if PAXLEDGER_TEST_ETCD names its program
(`scripts/test-etcd --etcd`). That shows that the test expects what etcd does.
"""

from __future__ import annotations

import contextlib
import os
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import pytest

from cluster import Cluster, Node
from cluster_fixtures import MakeCluster
from etcd_front import EtcdError, MakeFront, Server
from ports import PortBlock
from waiting import wait_until

REAL_ETCD = os.environ.get("PAXLEDGER_TEST_ETCD")


class Store:
    """`servers` answer clients; `nodes` vote. In etcd they are the same processes."""

    servers: Sequence[Server]
    nodes: Sequence[Node | Server]

    @property
    def addresses(self) -> str:
        return ",".join(server.address for server in self.servers)

    @property
    def urls(self) -> str:
        return ",".join(server.url for server in self.servers)

    def leader(self) -> Node | Server:
        raise NotImplementedError

    def partitioned(self, node: Node | Server) -> contextlib.AbstractContextManager[None]:
        """Keeps a node from the others during a `with` block."""
        raise NotImplementedError


class PaxledgerStore(Store):
    def __init__(self, cluster: Cluster, fronts: Sequence[Server]) -> None:
        self.cluster, self.nodes, self.servers = cluster, cluster.nodes, fronts

    def leader(self) -> Node:
        return self.cluster.leader(node for node in self.nodes if node.running)

    @contextlib.contextmanager
    def partitioned(self, node: Node) -> Iterator[None]:
        self.cluster.isolate(node)
        yield
        self.cluster.heal()


class EtcdStore(Store):
    def __init__(self, program: str | Path, folder: Path, size: int, *flags: str) -> None:
        self._ports = PortBlock()
        self.nodes = self.servers = [
            Server(self._ports.take(), folder / f"etcd-{number}.log") for number in range(size)
        ]
        peers = {node.name: f"http://127.0.0.1:{self._ports.take()}" for node in self.servers}
        self.peers = peers
        for node in self.servers:
            node.arguments = [
                *(program, "--name", node.name, "--data-dir", folder / node.name),
                *("--listen-client-urls", node.url, "--advertise-client-urls", node.url),
                *("--listen-peer-urls", peers[node.name]),
                *("--initial-advertise-peer-urls", peers[node.name]),
                *("--initial-cluster", ",".join(map("=".join, peers.items()))),
                *flags,
            ]

    def __enter__(self) -> EtcdStore:
        for node in self.servers:
            node.start(wait=False)
        for node in self.servers:
            node.wait_healthy()
        return self

    def __exit__(self, *exception: object) -> None:
        for node in self.servers:
            if node.running:
                node.kill()
        self._ports.close()

    def leader(self) -> Server:
        def leads(node: Server) -> bool:
            with contextlib.suppress(OSError, EtcdError):
                status = node.call("maintenance/status")
                return status.get("leader") == status["header"]["member_id"]
            return False

        return wait_until("etcd has a leader", lambda: next(filter(leads, self.servers), None))

    @contextlib.contextmanager
    def partitioned(self, node: Server) -> Iterator[None]:
        """etcd cannot cut its own links, so this is a pause."""
        node.pause()
        yield
        node.resume()


MakeStore = Callable[..., Store]


@pytest.fixture
def make_store(
    make_cluster: MakeCluster, make_front: MakeFront, tmp_path: Path
) -> Iterator[MakeStore]:
    """Starts empty stores. The flags are those that the front and etcd have in common."""
    with contextlib.ExitStack() as stores:

        def make(*flags: str, nodes: int = 3, fronts: int = 2) -> Store:
            if REAL_ETCD:
                folder = Path(tempfile.mkdtemp(dir=tmp_path))
                return stores.enter_context(EtcdStore(REAL_ETCD, folder, nodes, *flags))
            cluster = make_cluster(nodes).start()
            return PaxledgerStore(cluster, [make_front(cluster, *flags) for _ in range(fronts)])

        yield make


@pytest.fixture
def store(make_store: MakeStore) -> Store:
    """Three nodes and two fronts."""
    return make_store()


@pytest.fixture
def server(make_store: MakeStore) -> Server:
    """The server of an empty store of one node."""
    return make_store(nodes=1, fronts=1).servers[0]
