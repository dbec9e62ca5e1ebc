"""The store of the demo: three nodes of Paxledger, an etcd front, and the console."""

from __future__ import annotations

import contextlib
import http.client
import re
from dataclasses import dataclass
from pathlib import Path

from .processes import ROOT, Process, reserve_port

PAXLEDGER = ROOT / "build/bin/paxledger"
NODES = (1, 2, 3)


@dataclass
class Store:
    """A running store."""

    etcd_url: str  # for kube-apiserver
    configuration: Path  # for `paxledger`
    processes: list[Process]  # The demo ends with any of these. It can do without a node.


def start_store(folder: Path, stack: contextlib.ExitStack) -> Store:
    """Found a cluster in `folder`, which runs until the stack closes."""
    configuration = folder / "cluster.yaml"
    _start_nodes(configuration, stack)
    etcd = reserve_address(stack)
    serve = [str(PAXLEDGER), "etcd", "-f", str(configuration), "--listen", etcd]
    front = stack.enter_context(Process(serve, folder / "front.log"))
    front.wait_until(lambda: answers(etcd, "/health"))
    return Store(f"http://{etcd}", configuration, [front])


def start_console(store: Store, stack: contextlib.ExitStack, *options: str) -> str:
    """Add the console to the processes of the store, and return the link that may undo."""
    command = [str(PAXLEDGER), "console", "-f", str(store.configuration), "--allow-undo"]
    command += ["--port", str(reserve_port(stack)), *options]
    console = stack.enter_context(Process(command, store.configuration.with_name("console.log")))
    store.processes.append(console)

    def links() -> list[str]:
        return re.findall(r"http://\S+#changes", console.log.read_text(errors="replace"))

    console.wait_until(links)
    return links()[0]


def _start_nodes(configuration: Path, stack: contextlib.ExitStack) -> None:
    http_addresses = {node: reserve_address(stack) for node in NODES}
    text = "cluster: kubernetes-demo\nnodes:\n"
    for node, address in http_addresses.items():
        peer, client = reserve_address(stack), reserve_address(stack)
        text += f"  - {{id: {node}, peer: {peer}, client: {client}, http: {address}}}\n"
    configuration.write_text(text)
    processes = {}
    for node in NODES:
        command = [f"{PAXLEDGER}d", "-f", str(configuration), "--node", str(node), "--initialise"]
        log = configuration.with_name(f"node-{node}.log")
        processes[node] = stack.enter_context(Process(command, log))

    def are_all_ready() -> bool:
        for process in processes.values():
            process.check()
        return all(answers(address, "/readyz") for address in http_addresses.values())

    processes[NODES[0]].wait_until(are_all_ready)


def reserve_address(stack: contextlib.ExitStack) -> str:
    """Return a free address on loopback, as HOST:PORT."""
    return f"127.0.0.1:{reserve_port(stack)}"


def answers(address: str, path: str) -> bool:
    """Tell whether a GET of this path succeeds."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=10)) as connection:
        connection.request("GET", path)
        return connection.getresponse().status == 200
