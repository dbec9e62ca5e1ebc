"""Compare three nodes behind the etcd front with etcd, under a load shaped like Kubernetes.

Each round starts each system anew and alone. bench/etcd/etcd_kubernetes has the load, and fails if
an event is lost.
"""

from __future__ import annotations

import itertools
import json
import os
import subprocess
import sys
import time
from pathlib import Path

from candidates import candidates_named
from clusters import System, new_folder
from option_types import Options
from results import ROOT, Figure, Figures
from turns import in_turn

GENERATOR = ROOT / "build/bench/etcd_kubernetes"
PROCESSOR_TIME = "processor time of all servers per write, µs"


def device_bytes(folder: Path) -> int:
    """The bytes that were written to the device of a folder, by any process."""
    os.sync()
    device = folder.stat().st_dev
    counters = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not counters.exists():
        sys.exit(f"{folder} is not on a block device; choose another one with --folder")
    return 512 * int(counters.read_text(encoding="ascii").split()[6])


def settle(system: System) -> tuple[float, int]:
    """Wait until the work in the background has ended; return processor time and bytes so far."""
    seconds = -1.0
    while (now := sum(system.processor_seconds().values())) > seconds + 0.15:
        seconds = now
        time.sleep(1.2)
    return now, device_bytes(system.folder)


def measure(system: System, objects: int, seconds: float) -> dict[str, float]:
    """Fill a new system, and run the load. Return the figures by their titles."""
    port = system.client_port()
    options = [f"--endpoint=127.0.0.1:{port}", f"--objects={objects}", f"--duration={seconds}s"]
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
    memory = sum(process.memory_info().rss for process in system.processes.values())
    seconds_after, bytes_after = settle(system)
    payload = found["payload_bytes"] * len(system.ports)
    return {
        "writes per second": found["per_second"],
        "99th percentile, ms": found["p99_ms"],
        "memory of all servers, MiB": memory / (1 << 20),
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
