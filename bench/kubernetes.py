#!/usr/bin/env python3
"""Compare three nodes behind the etcd front with etcd, under a load shaped like Kubernetes.

    scripts/bench --kubernetes [OPTION…] [SYSTEM…]

A SYSTEM is `etcd` or a folder with the programs of Paxledger; the default is `build/bin etcd`. Each
round starts each system anew and alone, in changing order. Ratios are taken within a round.
bench/etcd/etcd_kubernetes has the load, and fails if an event is lost.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import results
from clusters import ROOT, Etcd, System
from compare import Table
from front import WithFront, processor_seconds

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
    while (now := sum(processor_seconds(system).values())) > seconds + 0.15:
        seconds = now
        time.sleep(1.2)
    return now, device_bytes(system.folder)


def measure(system: System, objects: int, seconds: float) -> dict[str, float]:
    """Fill a new system, and run the load. Return the figures by their titles."""
    port = system.front_port if isinstance(system, WithFront) else system.ports[system.leader()]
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


def options_of() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser(description="Compare with etcd under a load like Kubernetes'.")
    parser.add_argument("systems", nargs="*", default=["build/bin", "etcd"], metavar="SYSTEM")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=30, help="of each load")
    parser.add_argument(
        "--objects",
        type=lambda text: [int(each) for each in text.split(",")],
        default=[20_000, 200_000],
        help="numbers of leases, and of pods, separated by commas",
    )
    parser.add_argument("--folder", type=Path, default=ROOT / "build", help="for the data")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("rounds and seconds must be positive")
    return options


def main() -> None:
    """Run the program."""
    options = options_of()
    settings = {**vars(options), "folder": str(options.folder)}
    found: dict[str, Any] = {"machine": results.machine(), "options": settings}
    table = Table()
    for number in range(options.rounds):
        print(f"round {number + 1} of {options.rounds}", file=sys.stderr)
        for objects in options.objects:
            for name in reversed(options.systems) if number % 2 else options.systems:
                with tempfile.TemporaryDirectory(prefix="bench-", dir=options.folder) as temporary:
                    folder = Path(temporary) / "cluster"
                    with Etcd(folder) if name == "etcd" else WithFront(folder, Path(name)) as new:
                        for title, value in measure(new, objects, options.seconds).items():
                            table.add(f"{objects:,} objects: {title}", name, value)
    print(table.markdown(options.systems))
    fewest, *others = (table.rows[f"{n:,} objects: {PROCESSOR_TIME}"] for n in options.objects)
    for objects, row in zip(options.objects[1:], others, strict=True):
        for name, values in row.items():
            ratio = statistics.median(a / b for a, b in zip(values, fewest[name], strict=True))
            print(f"{name}: {ratio:.2f} times the processor time per write at {objects:,} objects")
    path = results.FOLDER / f"kubernetes-{time.strftime('%Y%m%d-%H%M%S')}.json"
    path.write_text(json.dumps({**found, "rows": table.rows}, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
