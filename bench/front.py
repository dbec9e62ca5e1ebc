"""Compare three nodes behind the etcd front with three members of etcd, through the same clients.

etcd's Go client sends puts and transactions; kube-apiserver updates ConfigMaps. Both get the
front, or all members of etcd. Each round starts a fresh cluster of each system, one at a time.
"""

from __future__ import annotations

import contextlib
import json
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

from candidates import Candidate, candidates_named
from clusters import FRONT, Load, System, new_folder
from kube_apiserver import ApiServer
from option_types import Options
from results import Figure, Figures, figures_of
from turns import in_turns

WORKLOADS = {"put": "puts", "update": "Kubernetes-style transactions"}
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
CONFIG_MAP_BYTES = 1024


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


def measure_kubernetes(system: System, options: Options) -> dict[int, float]:
    """Return the processor time that each process of a system spends on the updates."""
    names = [f"bench-{number}" for number in range(options.writers)]
    shares = [len(range(first, options.updates, len(names))) for first in range(len(names))]
    urls = ",".join(f"http://{address}" for address in system.etcd_addresses())
    with (
        ApiServer(system.folder / "api", urls) as api,
        ThreadPoolExecutor(len(names)) as pool,
    ):
        with contextlib.closing(api.connect()) as connection:
            documents = [
                send(api, connection, "POST", CONFIG_MAPS, {"metadata": {"name": name}})
                for name in names
            ]
        time.sleep(2)  # kube-apiserver still fills its caches
        before = system.processor_seconds()
        list(pool.map(partial(update, api), documents, shares))
        time.sleep(0.3)  # etcd commits to its database every 100 ms
        return {node: now - before[node] for node, now in system.processor_seconds().items()}


def workloads(candidates: list[Candidate], options: Options, chosen: list[str]) -> Figures:
    """Run these workloads of etcd's Go client, one after the other on the same servers."""
    for candidate in in_turns(candidates, options.rounds):
        with new_folder() as folder, candidate.new_system_with_etcd_api(folder / "load") as system:
            for workload in chosen:
                load = Load(workload, connections=options.connections, seconds=options.seconds)
                found, title = system.run(load), f"{WORKLOADS[workload]} of etcd's client"
                values = {
                    f"{title} per second, 64 outstanding": found["per_second"],
                    f"{title}: 99th percentile, ms": found["latency_ms"]["p99"],
                    f"{title}: load generator, % of all processors": 100 * found["generator_share"],
                }
                yield from figures_of(values, candidate.name)


def candidates_of(options: Options) -> list[Candidate]:
    """Return the chosen build, etcd, and the commit of `--against`."""
    return candidates_named([str(options.programs), "etcd"], options.against)


def loads(_: Path, options: Options) -> Figures:
    """Measure puts and transactions."""
    return workloads(candidates_of(options), options, list(WORKLOADS))


def kubernetes(_: Path, options: Options) -> Figures:
    """Measure what updates through kube-apiserver cost the servers."""
    row = f"{options.updates:,} ConfigMap updates: processor time, s"
    for candidate in in_turns(candidates_of(options), options.rounds):
        with new_folder() as folder, candidate.new_system_with_etcd_api(folder / "nodes") as system:
            seconds = measure_kubernetes(system, options)
        yield Figure(row, sum(seconds.values()), candidate.name)
        if FRONT in seconds:
            yield Figure("the front's part of that time, s", seconds[FRONT], candidate.name)
