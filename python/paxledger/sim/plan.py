"""The settings of a simulated cluster. C++ checks their values (cpp/sim/plan/plan_json.cpp)."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from paxledger import _core
from paxledger.cluster.sites import Sites, checked_sites
from paxledger.errors import ConfigurationError

_UNLIMITED = 1 << 62


@dataclass(frozen=True)
class Clients:
    """Simulated clients, which read and write random keys.

    Attributes:
        count: How many there are. With only a few, there are hardly any writes during a partition:
            most clients then wait for an answer from the minority.
        think: Seconds between two requests of a client, at most.
        reads: The share of reads, 0 to 1. One read in eight is local, and takes no time. Some
            writes delete, and some compare revisions.
        keys: The number of keys.
        pipeline: Concurrent requests of each client.
        operations: Requests of each client; by default unlimited.
        timeout: Seconds after which a client asks another node, at most. With `sites`, four times
            the longest round trip is added.
        watchers: Further clients, each of which must see every change of its range.
        workers: Further clients with leases, a lock and a topic, which doze off or crash while they
            hold something. Six have all roles.
        members: Up to 8 further ones that share a queue with delays, retries and dead messages.

    Example:
        >>> run(clients=Clients(count=2, reads=0.0), duration=1).metadata["verdict"]
        'passed'
    """

    count: int = 40
    think: float = 0.2
    reads: float = 0.4
    keys: int = 100
    pipeline: int = 1
    operations: int | None = None
    timeout: float = 0.3
    watchers: int = 0
    workers: int = 0
    members: int = 0

    def _to_plan(self) -> dict[str, Any]:
        return {
            "clients": self.count,
            "pipeline": self.pipeline,
            "operations": _UNLIMITED if self.operations is None else self.operations,
            "think_us_max": _microseconds(self.think),
            "keys": self.keys,
            "reads_percent": round(self.reads * 100),
            "session_ms": 600_000,
            "timeout_ms_max": round(self.timeout * 1000),
            "watchers": self.watchers,
            "workers": self.workers,
            "members": self.members,
        }


@dataclass(frozen=True)
class Timing:
    """The timeouts of the nodes in seconds, as in cluster.yaml.

    Attributes:
        heartbeat: Between two heartbeats.
        election_timeout: After which a silent leader is replaced.
        resend: After which a message without an answer is sent again.
        batch_wait: How long a batch waits for more commands, at most half of `resend`.
    """

    heartbeat: float = 0.05
    election_timeout: float = 0.4
    resend: float = 0.15
    batch_wait: float = 0.002

    def _to_plan(self) -> dict[str, Any]:
        return {f"{name}_us": _microseconds(value) for name, value in vars(self).items()}


@dataclass(frozen=True)
class Network:
    """The simulated network while no fault disturbs it.

    Attributes:
        latency: The least and the greatest delay of a message, in seconds.
        drop: The probability that a message is lost.
        duplicate: The probability that a message arrives twice.
        slow: The probability that a message takes twenty times as long.
        in_order: Whether the messages of a link keep their order, as over TCP.
        bandwidth: The bits per second of each link; by default there is no limit.
    """

    latency: tuple[float, float] = (0.0001, 0.0006)
    drop: float = 0.0
    duplicate: float = 0.0
    slow: float = 0.0
    in_order: bool = True
    bandwidth: float | None = None

    def _to_plan(self) -> dict[str, Any]:
        return {
            "latency_us_min": _microseconds(self.latency[0]),
            "latency_us_max": _microseconds(self.latency[1]),
            "drop_permille": round(self.drop * 1000),
            "duplicate_permille": round(self.duplicate * 1000),
            "slow_permille": round(self.slow * 1000),
            "in_order": self.in_order,
            "bytes_per_second": 0 if self.bandwidth is None else _bytes_per_second(self.bandwidth),
            "closes": True,
        }


def _upkeep_plan() -> dict[str, Any]:
    """Return the settings under which a short run has many files, and nodes repair them."""
    return {
        "limits": {"checkpoint_bytes": 20_000},
        "block_file_bytes": 20_000,
        "index_changes": 200,
        "scrub_ms": 5000,
    }


def _sites_plan(sites: Sites | None, nodes: int) -> dict[str, Any]:
    if not sites:
        return {}
    listed = []
    for name, site in checked_sites(sites, nodes).items():
        times = [_microseconds(site["round_trip"].get(other, 0)) for other in sites]
        listed.append({"name": name, "nodes": site["nodes"], "round_trips_us": times})
    return {"sites": listed}


def _preferred(
    prefer_leader: int | str | Iterable[int | str] | None, sites: Sites | None, nodes: int
) -> list[int]:
    """Return the nodes that ids and sites stand for."""
    names = [prefer_leader] if isinstance(prefer_leader, int | str) else list(prefer_leader or ())
    known = checked_sites(sites, nodes) if sites else {}
    ids: set[int] = set()
    for name in names:
        if isinstance(name, str) and name in known:
            ids.update(known[name]["nodes"])
        elif not isinstance(name, bool | str) and name in range(1, nodes + 1):
            ids.add(int(name))
        else:
            also = f" or a site ({', '.join(known)})" if known else ""
            raise ConfigurationError(
                f"found {name!r} in prefer_leader, expected the id of a node (1 to {nodes}){also}"
            )
    return sorted(ids)


def sites_of(plan: dict[str, Any]) -> Sites:
    """Return the sites of a plan, as `Cluster.sites` has them."""
    listed = plan["network"].get("sites", [])
    sites = {}
    for site in listed:
        times = zip(listed, site["round_trips_us"], strict=True)
        round_trips = {other["name"]: time / 1e6 for other, time in times if other is not site}
        sites[site["name"]] = {"nodes": site["nodes"], "round_trip": round_trips}
    return sites


def make_plan(
    *,
    seed: int,
    nodes: int,
    faults: str | Iterable[str] | None,
    faults_every: float,
    clients: Clients,
    timing: Timing,
    network: Network,
    disk: float,
    sites: Sites | None = None,
    prefer_leader: int | str | Iterable[int | str] = (),
) -> dict[str, Any]:
    """Return a plan for `_core.Simulation`."""
    names_kinds = faults != "all"
    if not names_kinds:
        faults = _core.random_fault_kinds()
    chosen = [faults] if isinstance(faults, str) else list(faults or ())
    has_upkeep = names_kinds and not {"rot", "replacements"}.isdisjoint(chosen)
    return {
        "seed": seed,
        "random_faults": bool(chosen),
        "nodes": nodes,
        "prefer_leader": _preferred(prefer_leader, sites, nodes),
        "safety_phase_ms": 10_000,
        "timing": timing._to_plan(),
        "network": {**network._to_plan(), **_sites_plan(sites, nodes)},
        "disk_us_max": _microseconds(disk),
        "faults": {"every_ms": round(faults_every * 1000), **dict.fromkeys(chosen, True)},
        "work": clients._to_plan(),
        **(_upkeep_plan() if has_upkeep else {}),
    }


def draw_plan(seed: int) -> dict[str, Any]:
    """Return the plan that `paxledger sim --seed` runs.

    The command line draws all settings from the seed: nodes, timeouts, limits, clients and faults.
    So `run(seed=3)` is another run.

    Example:
        >>> plan = draw_plan(3)
        >>> world = World(plan=plan)
        >>> world.run(until=plan["safety_phase_ms"] / 1000)
        >>> world.finish()  # outcome["trace_hash"] is that of the command line
        'passed'
    """
    plan: dict[str, Any] = json.loads(_core.draw_plan(seed))
    return plan


def _bytes_per_second(bits: float) -> int:
    if not 8 <= bits < _UNLIMITED:
        raise ValueError(f"invalid bandwidth {bits:g}: expected 8 bits per second or more, or None")
    return round(bits / 8)


def _microseconds(seconds: float) -> int:
    return round(seconds * 1e6)
