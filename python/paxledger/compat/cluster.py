"""The old members and arguments of `Cluster` and `Fault`."""

from __future__ import annotations

import contextlib
import importlib
import math
import os
import sys
import time
from collections.abc import Callable, Iterable
from typing import Any

from paxledger.client.blocking import Client
from paxledger.cluster.faults import Fault, Link, LinkEffect
from paxledger.cluster.local import Cluster
from paxledger.codecs import Codec
from paxledger.compat import aio, renamed
from paxledger.compat.chain import Comparison
from paxledger.compat.client import client_of, connection_to
from paxledger.compat.hooks.cluster import OLD_OPTIONS
from paxledger.compat.node import Node
from paxledger.compat.renamed import OldNames
from paxledger.errors import Error
from paxledger.transport import connection

CLUSTER = OldNames("Cluster", fail_node="kill", fail_link="cut", fix_link="reconnect")


@CLUSTER.add("Cluster(nodes=)", classmethod)
def local(cls: type[Cluster], nodes: int = 3, **options: Any) -> Cluster:
    """Create a cluster with free ports."""
    return cls(nodes=nodes, **options)


@CLUSTER.add("Cluster(path)", classmethod)
def from_yaml(cls: type[Cluster], path: str | os.PathLike[str]) -> Cluster:
    """Open the cluster of a cluster.yaml."""
    return cls(os.fsdecode(path))


def start(
    current: Callable[..., Cluster], self: Cluster, rejoin: Iterable[int] = (), patience: float = 30
) -> Cluster:
    """Start all nodes. Those without data fetch the history, whatever `rejoin` says."""
    renamed.warn("Cluster.start(rejoin, patience)", "start(timeout=)")
    for node in rejoin:
        self._id(node)
    return current(self, timeout=patience)


def in_sync(current: Callable[..., bool], self: Cluster, timeout: None = None) -> bool:
    """Return whether the nodes have the same chain now."""
    renamed.warn("in_sync(None)", "in_sync()")
    return current(self)


def client(_: object, self: Cluster, codec: str | Codec = "bytes", **options: Any) -> Client:
    """Return a new client, with old options or else a positional codec."""
    if options.keys().isdisjoint(OLD_OPTIONS):
        renamed.warn("Cluster.client(codec)", "client(codec=)")
    return self._adopt(client_of(Client, connection_to(self._address, options), codec))


@CLUSTER.add("async_client()")
def aclient(self: Cluster, codec: str | Codec = "bytes", **options: Any) -> aio.Client:
    """Return a new client for asyncio."""
    made = aio.Client(connection_to(self._address, options), codec)
    self._adopt(made)
    return made


@CLUSTER.add("start()")
def fix_node(self: Cluster, node: int) -> None:
    """Start a node that is stopped, or resume one that is paused."""
    self.start(self._id(node))


@CLUSTER.add("ids or status()", property)
def nodes(self: Cluster) -> list[Node]:
    """Return all nodes."""
    return [Node(self, node) for node in self.ids]


@CLUSTER.add('Client.admin("queue", node=)')
def queue(self: Cluster, node: int) -> list[dict[str, Any]]:
    """Return what waits in one node."""
    node, db = self._client_of(node)
    with db:
        return list(db.admin("queue", node=node)["items"])


@CLUSTER.add("Chain.diff()")
def compare(self: Cluster, last: int = 12) -> Comparison:
    """Return the chains of all nodes that run, side by side."""
    last = connection.whole(last, "last", 1, sys.maxsize)
    chains = []
    for node in self.ids:
        try:
            chains.append(self.chain(node))
        except Error:
            if self._states()[node] == "running":
                raise
    return Comparison(chains, last)


@CLUSTER.add("the console")
def watch(self: Cluster, seconds: float | None = None, interval: float = 0.25) -> None:
    """Show the status, in a notebook or a terminal, for some seconds or until Ctrl-C."""
    length = math.inf if seconds is None else connection.seconds(seconds, "seconds")
    pause = max(0.05, connection.seconds(interval, "interval"))
    end, shown, handle = time.monotonic() + length, "", None
    page = importlib.import_module("IPython.display") if "ipykernel" in sys.modules else None
    with contextlib.suppress(KeyboardInterrupt):
        while True:
            if page:
                handle = handle or page.display(page.HTML(""), display_id=True)
                handle.update(page.HTML(self._repr_html_()))
            elif (text := "\n".join([str(self.status()), *map(str, self.faults())])) != shown:
                lines = len(shown.splitlines()) if sys.stdout.isatty() else 0
                print(f"\033[{lines}F\033[J" if lines else "", text, sep="", flush=True)
                shown = text
            if (left := end - time.monotonic()) <= 0:
                return
            time.sleep(min(pause, left))


FAULT = OldNames("Fault")


@FAULT.add("nodes", property, name="node")
def _node(self: Fault) -> int | None:
    return self.nodes[0] if self.kind in ("kill", "stop", "crash", "pause") else None


@FAULT.add("cluster.link_faults()", property)
def links(self: Fault) -> dict[Link, LinkEffect]:
    """Return what it does to each direction of a link."""
    return dict(self._links)
