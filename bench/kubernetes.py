"""Compare three nodes behind the etcd front with etcd, under a load shaped like Kubernetes.

Each round starts a fresh cluster of each system, one at a time.
bench/etcd/etcd_kubernetes has the load, and fails if an event is lost.
"""

from __future__ import annotations

import itertools
import json
import subprocess
from pathlib import Path

from background import device_bytes, wait_until_quiet
from candidates import candidates_named
from clusters import System, new_folder
from contents import list_at_each_node
from option_types import Options
from results import ROOT, Figure, Figures
from turns import in_turn

GENERATOR = ROOT / "build/bench/etcd_kubernetes"
PROCESSOR_TIME = "processor time of all servers per write, µs"


def settle(system: System) -> tuple[float, int]:
    """Wait until the work in the background has ended; return processor time and bytes so far."""
    wait_until_quiet(system)
    return sum(system.processor_seconds().values()), device_bytes(system.folder)


def memory_mib(system: System) -> float:
    """Return the resident memory of all servers."""
    resident: int = sum(process.memory_info().rss for process in system.processes.values())
    return resident / (1 << 20)


def measure(system: System, objects: int, seconds: float) -> dict[str, float]:
    """Fill a new system, and run the load. Return the figures by their titles."""
    endpoints = ",".join(system.etcd_addresses())
    options = [f"--endpoint={endpoints}", f"--objects={objects}", f"--duration={seconds}s"]
    with subprocess.Popen(
        [GENERATOR, *options], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as generator:
        assert generator.stdout
        generator.stdout.readline()
        seconds_before, bytes_before = settle(system)
        printed, _ = generator.communicate("\n")
    if generator.returncode != 0:
        raise RuntimeError(f"the load failed with exit code {generator.returncode}")
    found = json.loads(printed)
    seconds_after, bytes_after = settle(system)
    memory_before_list = memory_mib(system)
    list_at_each_node(system, "/registry/", 2 * objects)
    payload = found["payload_bytes"] * len(system.ports)
    return {
        "writes per second": found["per_second"],
        "99th percentile, ms": found["p99_ms"],
        "memory of all servers before a full list, MiB": memory_before_list,
        "memory of all servers after a full list, MiB": memory_mib(system),
        PROCESSOR_TIME: 1e6 * (seconds_after - seconds_before) / found["writes"],
        "bytes to the device per node and byte written": (bytes_after - bytes_before) / payload,
    }


def loads(_: Path, options: Options) -> Figures:
    """Measure each number of objects, and how the processor time grows from the first."""
    candidates = candidates_named(options.systems, options.against)
    first = options.objects[0]
    for number in range(options.rounds):
        time_at_first = {}
        for objects, each in itertools.product(options.objects, in_turn(candidates, number)):
            with (
                new_folder(options.folder) as folder,
                each.new_system_with_etcd_api(folder / "cluster") as system,
            ):
                values = measure(system, objects, options.seconds)
            if objects == first:
                time_at_first[each.name] = values[PROCESSOR_TIME]
            else:
                growth = values[PROCESSOR_TIME] / time_at_first[each.name]
                values[f"processor time per write, × at {first:,} objects"] = growth
            for title, value in values.items():
                yield Figure(f"{objects:,} objects: {title}", value, each.name)
