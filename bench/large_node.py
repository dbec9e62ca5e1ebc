"""Measure the memory, the snapshot and the start of one node that holds several GiB."""

from __future__ import annotations

import re
from pathlib import Path

from background import put_until_snapshot, wait_until_quiet
from clusters import Load, Paxledger
from contents import fill_randomly, has_fresh_values, list_at_each_node
from option_types import Options
from results import Figure, Figures, size_text

VALUE_BYTES = 4096


def peak_mib(system: Paxledger) -> float:
    """Return the most memory that the node has had since its start."""
    status = Path(f"/proc/{system.servers[1].pid}/status").read_text("utf-8")
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024


def measure(system: Paxledger, keys: int) -> Figures:
    """Fill the node, overwrite values until it writes a snapshot of all, and start it twice."""
    fill_randomly(system, keys, VALUE_BYTES)
    wait_until_quiet(system)
    list_at_each_node(system, "bench/", keys)
    yield Figure("memory after a full list, MiB", system.memory_mib())

    is_fresh = has_fresh_values(system)
    load = Load(value_bytes=VALUE_BYTES, keys=keys, seconds=1, warm_up=0, fresh_values=is_fresh)
    put_until_snapshot(system, load)
    wait_until_quiet(system)
    node = system.cluster.node(1)
    if error := node.status()["snapshot_error"]:
        raise RuntimeError(f"the snapshot has failed: {error}")
    kib, ms = re.findall(r"wrote the snapshot.*: (\d+) KiB in (\d+) ms", node.log_text())[-1]
    yield Figure("peak memory, MiB", peak_mib(system))
    yield Figure("snapshot, MiB", int(kib) / 1024)
    yield Figure("time to write it, s", int(ms) / 1000)
    yield Figure("start right after it, s", system.restart_ms() / 1000)

    # The next snapshot is due after half of the data, so this is near the slowest start.
    fill_randomly(system, keys * 2 // 5, VALUE_BYTES)
    yield Figure("start after two fifths are overwritten, s", system.restart_ms() / 1000)
    yield Figure("peak memory of that start, MiB", peak_mib(system))
    list_at_each_node(system, "bench/", keys)


def one_node(folder: Path, options: Options) -> Figures:
    """Run a cluster of one node with default settings."""
    size = options.mebibytes << 20
    with Paxledger(folder, nodes=1, programs=options.programs) as system:
        for figure in measure(system, size // VALUE_BYTES):
            yield figure._replace(row=f"one node with {size_text(size)}: {figure.row}")
