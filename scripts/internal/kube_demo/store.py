"""The store of the demo: one node of Paxledger, its etcd front, and its console."""

from __future__ import annotations

import contextlib
import http.client
import re
from dataclasses import dataclass
from pathlib import Path

from .processes import ROOT, Process, reserve_port

PAXLEDGER = ROOT / "build/bin/paxledger"


@dataclass
class Store:
    """A running store."""

    etcd_url: str  # for kube-apiserver
    configuration: Path  # for `paxledger`
    processes: list[Process]


def start_store(folder: Path, stack: contextlib.ExitStack) -> Store:
    """Found a cluster in `folder`, which runs until the stack closes."""
    peer, client, status, etcd = (f"127.0.0.1:{reserve_port(stack)}" for _ in range(4))
    configuration = folder / "cluster.yaml"
    configuration.write_text(
        "cluster: kubernetes-demo\n"
        "nodes:\n"
        f"  - {{id: 1, peer: {peer}, client: {client}, http: {status}}}\n"
    )
    daemon = [f"{PAXLEDGER}d", "-f", str(configuration), "--node", "1", "--initialise"]
    node = stack.enter_context(Process(daemon, folder / "node.log"))
    node.wait_until(lambda: _answers(status, "/readyz"))
    serve = [str(PAXLEDGER), "etcd", "-f", str(configuration), "--listen", etcd]
    front = stack.enter_context(Process(serve, folder / "front.log"))
    front.wait_until(lambda: _answers(etcd, "/health"))
    return Store(f"http://{etcd}", configuration, [node, front])


def start_console(store: Store, stack: contextlib.ExitStack) -> str:
    """Add the console to the processes of the store, and return the link that may undo."""
    command = [str(PAXLEDGER), "console", "-f", str(store.configuration), "--allow-undo"]
    command += ["--port", str(reserve_port(stack))]
    console = stack.enter_context(Process(command, store.configuration.with_name("console.log")))
    store.processes.append(console)

    def links() -> list[str]:
        return re.findall(r"http://\S+#changes", console.log.read_text(errors="replace"))

    console.wait_until(links)
    return links()[0]


def _answers(address: str, path: str) -> bool:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=10)) as connection:
        connection.request("GET", path)
        return connection.getresponse().status == 200
