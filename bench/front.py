#!/usr/bin/env python3
"""Compare three nodes behind the etcd front with three members of etcd, through the same clients.

    scripts/bench --etcd-front [OPTION…] [PART…]

etcd's Go client sends puts and transactions; kube-apiserver updates ConfigMaps. Both talk to one
endpoint: the front, or etcd's leader. Each round starts each system anew and alone, in changing
order. Ratios are taken within a round. The last release takes part with its own nodes and front.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

import results
from clients_systems import RELEASE
from clusters import (
    ETCD_LOAD,
    ROOT,
    Etcd,
    Load,
    Paxledger,
    System,
    free_port,
    http_answer,
    wait_for,
)
from compare import Table
from kube_apiserver import ApiServer
from turns import in_turn, release_build

FRONT = 0  # its place among the processes of the nodes
PARTS = ("load", "kubernetes")
WORKLOADS = {"put": "puts", "update": "Kubernetes-style transactions"}
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
CONFIG_MAP_BYTES = 1024


class WithFront(Paxledger):
    """Nodes of Paxledger, and one front that all load goes through."""

    def __init__(self, folder: Path, programs: Path, settings: str = "") -> None:
        super().__init__(folder, programs=programs, settings=settings)
        self.front_port = free_port()

    def __enter__(self) -> WithFront:
        """Start the nodes with empty disks, and the front."""
        super().__enter__()
        self.start(FRONT)
        wait_for(lambda: http_answer(self.front_port, "/health"), f"the front; see {self.folder}")
        return self

    def command(self, node: int) -> list[str]:
        """The command that runs a node, or the front."""
        if node != FRONT:
            return super().command(node)
        return [
            str(self.programs / "paxledger-etcd"),
            f"--file={self.folder / 'cluster.yaml'}",
            f"--listen=127.0.0.1:{self.front_port}",
        ]

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator for etcd, connected to the front."""
        return [str(ETCD_LOAD), "--endpoints", f"127.0.0.1:{self.front_port}"]


def processor_seconds(system: System) -> dict[int, float]:
    """The processor time of each process of a system so far."""
    return {node: sum(process.cpu_times()[:2]) for node, process in system.processes.items()}


def send(api: ApiServer, connection: HTTPSConnection, method: str, path: str, body: Any) -> Any:
    """Write an object, and return it as it was stored."""
    status, answer = api.request(connection, method, path, body)
    if status not in (200, 201):
        raise RuntimeError(f"{method} {path}: {status} {answer[:1000]!r}")
    return json.loads(answer)


def update(api: ApiServer, document: dict[str, Any], count: int) -> None:
    """Update a ConfigMap as a controller does: each time on the condition of its last revision."""
    path = f"{CONFIG_MAPS}/{document['metadata']['name']}"
    with contextlib.closing(api.connect()) as connection:
        for number in range(count):
            document["data"] = {"value": str(number).ljust(CONFIG_MAP_BYTES, "v")}
            document = send(api, connection, "PUT", path, document)


def measure_kubernetes(system: System, options: argparse.Namespace) -> dict[int, float]:
    """Return the processor time that each process of a system spends on the updates."""
    port = system.front_port if isinstance(system, WithFront) else system.ports[system.leader()]
    names = [f"bench-{number}" for number in range(options.writers)]
    shares = [len(range(first, options.updates, len(names))) for first in range(len(names))]
    with (
        ApiServer(system.folder / "api", f"http://127.0.0.1:{port}") as api,
        ThreadPoolExecutor(len(names)) as pool,
    ):
        with contextlib.closing(api.connect()) as connection:
            documents = [
                send(api, connection, "POST", CONFIG_MAPS, {"metadata": {"name": name}})
                for name in names
            ]
        time.sleep(2)  # kube-apiserver still fills its caches
        before = processor_seconds(system)
        list(pool.map(partial(update, api), documents, shares))
        time.sleep(0.3)  # etcd commits to its database every 100 ms
        return {node: now - before[node] for node, now in processor_seconds(system).items()}


def measure(name: str, folder: Path, options: argparse.Namespace, table: Table) -> dict[str, Any]:
    """Run one round on one system. Return all that was measured."""

    def new_system(part: str) -> System:
        if name == RELEASE:
            return WithFront(folder / part, release_build().folder)
        return Etcd(folder / part) if name == "etcd" else WithFront(folder / part, options.programs)

    found: dict[str, Any] = {"system": name}
    if "load" in options.parts:
        with new_system("load") as system:
            for workload, title in WORKLOADS.items():
                load = Load(workload, connections=options.connections, seconds=options.seconds)
                run = found[workload] = system.run(load)
                table.add(f"{title} per second, 64 outstanding", name, run["per_second"])
                table.add(f"{title}: 99th percentile, ms", name, run["latency_ms"]["p99"])
                row = f"{title}: load generator, % of all processors"
                table.add(row, name, 100 * run["generator_share"])
    if "kubernetes" not in options.parts:
        return found
    with new_system("kubernetes") as system:
        seconds = found["processor_seconds"] = measure_kubernetes(system, options)
    table.add(
        f"{options.updates:,} ConfigMap updates: processor time, s", name, sum(seconds.values())
    )
    if FRONT in seconds:
        print(f"    the front took {seconds[FRONT]:.2f} s of it", file=sys.stderr)
    return found


def options_of() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser(description="Compare the etcd front with etcd.")
    parser.add_argument("parts", nargs="*", default=PARTS, metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=4, help="of each load")
    parser.add_argument("--connections", type=int, default=16, help="of the load generator")
    parser.add_argument("--updates", type=int, default=5000, help="of ConfigMaps, in all")
    parser.add_argument("--writers", type=int, default=16, help="ConfigMaps updated at a time")
    parser.add_argument("--programs", type=Path, default=ROOT / "build/bin", help="of Paxledger")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"unknown part: {unknown.pop()}")
    if min(options.rounds, options.connections, options.writers) < 1 or options.seconds <= 0:
        parser.error("rounds, seconds, connections and writers must be positive")
    if options.updates < options.writers:
        parser.error("each writer needs at least one update")
    return options


def main() -> None:
    """Run the program."""
    options = options_of()
    systems = ["Paxledger", "etcd", RELEASE]
    settings = {**vars(options), "programs": str(options.programs)}
    found: dict[str, Any] = {"machine": results.machine(), "options": settings, "rounds": []}
    table = Table()
    for number in range(options.rounds):
        print(f"round {number + 1} of {options.rounds}", file=sys.stderr)
        for name in in_turn(systems, number):
            with tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder:
                found["rounds"].append(measure(name, Path(folder), options, table))
    print(table.markdown(systems))
    path = results.FOLDER / f"front-{time.strftime('%Y%m%d-%H%M%S')}.json"
    path.write_text(json.dumps({**found, "rows": table.rows}, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
