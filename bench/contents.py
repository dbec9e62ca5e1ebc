"""Fill, list and compact what a cluster of Paxledger or of etcd holds."""

from __future__ import annotations

import json
import subprocess

from cluster import http_request
from clusters import Etcd, Load, Paxledger, System, WithFront, generator_has

COMPACTION_SECONDS_MAX = 600


def has_fresh_values(system: System) -> bool:
    """Whether the load generator of a system can give each put a value of its own."""
    return not isinstance(system, Paxledger) or generator_has(system.programs, "--fresh-values")


def fill_randomly(system: System, keys: int, value_bytes: int) -> None:
    """Write every key, as the generators do before a load of gets."""
    is_fresh = has_fresh_values(system)
    load = Load(
        "get", keys=keys, value_bytes=value_bytes, seconds=0.1, warm_up=0, fresh_values=is_fresh
    )
    system.run(load, system.leader())


def listed_keys(system: System, node: int, prefix: str) -> int:
    """Read all keys with a prefix and their values from one node. Return their number."""
    if isinstance(system, Paxledger) and not isinstance(system, WithFront):
        scan = [str(system.programs / "paxledger"), "scan", prefix, "--timeout=10m"]
        table = subprocess.check_output([*scan, *system.connection_options([node])])
        return table.count(f"\n{prefix}".encode())
    command = [*system.generator([node]), "--workload=list", f"--prefix={prefix}"]
    return int(subprocess.check_output(command))


def list_at_each_node(system: System, prefix: str, keys_min: int) -> None:
    """Make all values resident. etcd maps its file, whose pages count only once they are read."""
    for node in system.ports:
        count = listed_keys(system, node, prefix)
        if count < keys_min:
            raise RuntimeError(f"node {node} lists only {count:,} of {keys_min:,} keys")


def compact(etcd: Etcd) -> None:
    """Drop all old revisions, and wait until the leader has removed them from its file."""

    def call(method: str, **request: object) -> str:
        path, body = f"/v3/kv/{method}", json.dumps(request)
        status, text = http_request(etcd.client_port(), path, body, COMPACTION_SECONDS_MAX)
        if status != 200:
            raise RuntimeError(f"{path} has failed: {text}")
        return text

    revision = json.loads(call("range", key="AA=="))["header"]["revision"]
    call("compaction", revision=revision, physical=True)
