"""The work that follows a load, such as snapshots and compression, and the bytes that it writes."""

from __future__ import annotations

import os
import re
import sys
import time
from pathlib import Path

from clusters import Load, Paxledger, System
from waiting import wait_until

QUIET_CORES = 0.2  # Three idle members of etcd need half of this.
WORK_SECONDS_MAX = 900


def count_in_logs(system: Paxledger, text: str) -> int:
    """How often the nodes have logged a text."""
    return sum(file.read_text("utf-8").count(text) for file in system.folder.glob("node-*.log"))


def is_writing_snapshot(system: Paxledger) -> bool:
    """Whether a running node has begun a snapshot and not ended it yet."""
    logs = [node.log_text() for node in system.cluster.nodes if node.running]
    events = "(begins|wrote|cannot write|loaded) the snapshot"
    return any(re.findall(events, log)[-1:] == ["begins"] for log in logs)


def device_bytes(folder: Path) -> int:
    """The bytes that were written to the device of a folder, by any process."""
    os.sync()
    device = folder.stat().st_dev
    counters = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not counters.exists():
        sys.exit(f"{folder} is not on a block device; choose another one with --folder")
    return 512 * int(counters.read_text(encoding="ascii").split()[6])


def wait_until_quiet(system: System) -> None:
    """Wait until the work in the background has ended, and its bytes are on the disk."""

    def is_quiet() -> bool:
        system.require_running()
        before = sum(system.processor_seconds().values())
        time.sleep(1)
        if isinstance(system, Paxledger) and is_writing_snapshot(system):
            return False
        return sum(system.processor_seconds().values()) - before < QUIET_CORES

    wait_until("the work in the background ends", is_quiet, timeout=WORK_SECONDS_MAX)
    os.sync()


def put_until_snapshot(system: Paxledger, load: Load) -> int:
    """Repeat a short load until node 1 begins a snapshot. Return the number of puts."""

    def snapshots() -> int:
        return system.cluster.node(1).log_text().count("begins the snapshot")

    before = snapshots()
    deadline = time.monotonic() + WORK_SECONDS_MAX
    puts = 0
    while snapshots() == before:
        if time.monotonic() > deadline:
            raise RuntimeError(f"node 1 has begun no snapshot after {puts:,} puts")
        puts += system.run(load)["completed"]
    return puts
