"""Compare clusters that hold much data: memory, puts, restarts, and the bytes that they write.

Filling takes minutes, so all parts and rounds share one cluster of each system. A turn ends only
when its cluster is quiet again, so that no system pays for the snapshots of another.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from background import device_bytes, put_until_snapshot, wait_until_quiet
from candidates import candidates_named
from clusters import Etcd, Load, Paxledger, System
from compare import Systems, side_by_side
from contents import compact, fill_randomly, has_fresh_values, list_at_each_node
from option_types import Options
from results import Figure, Figures, size_text
from turns import in_turns

ETCD_SNAPSHOT_PUTS = 10_000  # the default of etcd's --snapshot-count

Part = Callable[[Systems, Options], Figures]


def on_filled_clusters(parts: list[Part], options: Options) -> Figures:
    """Fill a cluster of each system, and run the parts on them."""
    title = f"{options.keys:,} values of {size_text(options.value_bytes)}"
    candidates = candidates_named(options.systems, options.against)
    with side_by_side(candidates, options.folder) as systems:
        for system in systems.values():
            fill_randomly(system, options.keys, options.value_bytes)
            wait_until_quiet(system)
        for part in parts:
            for figure in part(systems, options):
                yield figure._replace(row=f"{title}: {figure.row}")


def end_turn(system: System) -> None:
    """Prepare a system for its next turn. Old revisions would slow each further start of etcd."""
    if isinstance(system, Etcd):
        compact(system)
    wait_until_quiet(system)


def put_load(options: Options) -> Load:
    """Return 64 outstanding puts that overwrite the values."""
    return Load(
        value_bytes=options.value_bytes,
        keys=options.keys,
        seconds=options.seconds,
        fresh_values=options.fresh_values,
    )


def memory(systems: Systems, options: Options) -> Figures:
    """Measure once, since a second list would change nothing."""
    for name, system in systems.items():
        yield Figure("memory of a node before any read, MiB", system.memory_mib(), name)
        list_at_each_node(system, "bench/", options.keys)
        yield Figure("memory of a node after a full list, MiB", system.memory_mib(), name)


def puts(systems: Systems, options: Options) -> Figures:
    """Measure puts at the leader with a restart right after them, and puts of default clients."""
    load = put_load(options)
    for name, system in in_turns(systems.items(), options.rounds):
        found = system.run(load, system.leader())
        yield Figure("puts per second at the leader", found["per_second"], name)
        yield Figure("99th percentile at the leader, ms", found["latency_ms"]["p99"], name)
        yield Figure("restart of all nodes, s", system.restart_ms() / 1000, name)
        end_turn(system)

        found = system.run(load)
        yield Figure("puts per second", found["per_second"], name)
        yield Figure("99th percentile, ms", found["latency_ms"]["p99"], name)
        end_turn(system)


def put_one_interval(system: System, load: Load) -> int:
    """Repeat a short load from one snapshot to the next. Return the number of puts."""
    if isinstance(system, Paxledger):
        count = put_until_snapshot(system, load)
    else:
        count = 0
        while count < ETCD_SNAPSHOT_PUTS:
            count += system.run(load)["completed"]
    wait_until_quiet(system)
    return count


def written(systems: Systems, options: Options) -> Figures:
    """Count the bytes that reach the device for values that do not compress."""
    load = replace(put_load(options), seconds=1, warm_up=0, fresh_values=True)
    able = {name: system for name, system in systems.items() if has_fresh_values(system)}
    for system in able.values():
        if isinstance(system, Paxledger):
            put_one_interval(system, load)  # The current interval has begun earlier.
    for name, system in in_turns(able.items(), options.rounds):
        before = device_bytes(system.folder)
        count = put_one_interval(system, load)
        per_node = (device_bytes(system.folder) - before) / len(system.ports)
        per_byte = per_node / (count * load.value_bytes)
        yield Figure("bytes that a node writes for each byte of a value", per_byte, name)
        yield Figure("puts of a snapshot interval", count, name, has_ratio=False)
