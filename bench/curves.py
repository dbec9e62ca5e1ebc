"""Measure how the speed of Paxledger depends on the load and on the cluster.

Each curve changes one property of a load of 64 outstanding puts of 256 bytes. Each point runs on a
new cluster.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from clusters import Load, Paxledger, new_folder
from option_types import Options
from results import OWN, Figure, Figures, save_plot

PUT = Load()
PENDING_BYTES_MAX = 16 << 20


def curve(name: str, loads: dict[int, Load], options: Options) -> Figures:
    """Measure the load of each point, and plot them."""
    points = {}
    for value, load in list(loads.items())[: 1 if options.tiny else None]:
        with (
            new_folder() as folder,
            Paxledger(folder / "nodes", value if name == "nodes" else 3) as system,
        ):
            if name == "keys":  # Before a load of gets, the generator writes every key.
                system.run(replace(load, workload="get", seconds=0.1, warm_up=0))
            found = points[f"{value:,}"] = system.run(replace(load, seconds=options.seconds))
            figures = {
                "requests per second": found["per_second"],
                "p50, ms": found["latency_ms"]["p50"],
                "p99, ms": found["latency_ms"]["p99"],
                "processor time, µs": found["cpu_us"],
                "memory, MiB": system.memory_mib(),
            }
        yield from (Figure(f"{name} {value:,}: {row}", each) for row, each in figures.items())
    if points:
        save_plot(f"curve-{name}", name, {OWN: points})


def outstanding(_: Path, options: Options) -> Figures:
    """Vary the number of outstanding requests."""
    return curve("outstanding", {4**n: replace(PUT, outstanding=4**n) for n in range(7)}, options)


def value_bytes(_: Path, options: Options) -> Figures:
    """Vary the size of a value."""
    loads = {
        size: replace(PUT, value_bytes=size, outstanding=min(64, PENDING_BYTES_MAX // size))
        for size in (16, 256, 4096, 16_384, 65_536, 1 << 20)
    }
    return curve("value-bytes", loads, options)


def keys(_: Path, options: Options) -> Figures:
    """Vary the number of keys."""
    counts = [10**n for n in (4, 5, 6, 7) if 10**n <= options.keys_max]
    return curve("keys", {count: replace(PUT, keys=count) for count in counts}, options)


def nodes(_: Path, options: Options) -> Figures:
    """Vary the size of the cluster."""
    return curve("nodes", dict.fromkeys((1, 3, 5, 7, 9), PUT), options)


def percent_of_gets(_: Path, options: Options) -> Figures:
    """Vary the share of reads."""
    loads = {0: PUT, 50: replace(PUT, workload="mixed"), 100: replace(PUT, workload="get")}
    return curve("percent-of-gets", loads, options)


def connections(_: Path, options: Options) -> Figures:
    """Vary the number of connections that the requests share."""
    loads = {count: replace(PUT, connections=count) for count in (1, 4, 16, 64)}
    return curve("connections", loads, options)
