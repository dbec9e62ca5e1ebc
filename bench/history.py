#!/usr/bin/env python3
"""Measure what a long history and a large state cost, on three nodes.

    .venv/bin/python bench/history.py start | snapshot | transfer | soak [--minutes N]

start     how long a node takes to start with a million keys and 10 million commands
snapshot  the latency of writes while a million keys are written to a snapshot, and without one
transfer  the latency of writes while a node fetches a snapshot, and before
soak      disk, memory, latency and start-up time during an hour of writing, with `history: 1GB`
"""

from __future__ import annotations

import argparse
import contextlib
import os
import random
import re
import shutil
import statistics
import tempfile
import time
from dataclasses import replace
from pathlib import Path

import matplotlib.pyplot as plt
import psutil  # type: ignore[import-untyped]

from clusters import ROOT, Load, Paxledger, http_answer, wait_for

MILLION_KEYS = Load(keys=1_000_000, outstanding=1000, warm_up=0)
STEADY = Load(keys=1_000_000, rate=10_000, connections=4, warm_up=0.2)
CHECKPOINT_SECONDS = 10.4  # from one checkpoint to the next under this load


def fill(system: Paxledger) -> None:
    """Write a million keys: before a load of gets, the generator writes every key."""
    system.run(replace(MILLION_KEYS, workload="get", seconds=0.1))


def start_seconds(system: Paxledger) -> float:
    """Kill a follower and start it; return the time until it has read its disk and answers."""
    node = random.choice(sorted(set(system.ports) - {system.leader()}))
    system.kill(node)
    begin = time.perf_counter()
    system.start(node)
    wait_for(lambda: http_answer(system.http[node], "/status"), f"node {node}")
    taken = time.perf_counter() - begin
    system.wait_until_ready()
    return taken


def count_in_logs(system: Paxledger, text: str) -> int:
    """How often the nodes have logged a text."""
    return sum(file.read_text("utf-8").count(text) for file in system.folder.glob("node-*.log"))


def is_writing_snapshot(system: Paxledger) -> bool:
    """Whether any node has begun a snapshot and not ended it yet."""
    logs = [file.read_text("utf-8") for file in system.folder.glob("node-*.log")]
    events = "(begins|wrote|cannot write) the snapshot"
    return any(re.findall(events, log)[-1:] == ["begins"] for log in logs)


def measure_start(system: Paxledger) -> None:
    """Start a node at several distances from its newest snapshot."""
    fill(system)
    commands = MILLION_KEYS.keys
    while commands < 10_000_000:
        commands += system.run(MILLION_KEYS)["completed"]
    for is_idle in [False, True] * 3:
        commands += system.run(MILLION_KEYS)["completed"]
        for _ in range(2 * is_idle):  # the next snapshot may be due at once
            time.sleep(1)
            wait_for(lambda: not is_writing_snapshot(system), "the snapshots")
        when = "when idle" if is_idle else "right after full load"
        taken = start_seconds(system)
        print(f"{commands:,} commands, killed {when}: starts in {taken:.2f} s", flush=True)


def load_next_snapshot(system: Paxledger) -> dict[str, float]:
    """Write until a snapshot is due; return the latency of the 21 s after that."""
    begun = count_in_logs(system, "begins the snapshot")
    while count_in_logs(system, "begins the snapshot") == begun:
        system.run(replace(STEADY, seconds=0.5))
    stolen = psutil.cpu_times().steal
    found = system.run(replace(STEADY, seconds=2 * CHECKPOINT_SECONDS))
    stolen = (psutil.cpu_times().steal - stolen) / psutil.cpu_count() / (2 * CHECKPOINT_SECONDS)
    wait_for(lambda: not is_writing_snapshot(system), "the snapshots")
    return dict(found["latency_ms"], stolen=stolen)


def measure_snapshot(system: Paxledger, minutes: float) -> None:
    """Let every second snapshot fail at once, by moving its folder away, and compare."""
    fill(system)
    load_next_snapshot(system)
    folders = list(system.folder.glob("data/*/snapshots"))
    rounds = []
    end = time.monotonic() + 60 * minutes
    while time.monotonic() < end:
        during = load_next_snapshot(system)
        for folder in folders:
            folder.rename(folder.with_suffix(".moved"))
        without = load_next_snapshot(system)
        for folder in folders:
            folder.with_suffix(".moved").rename(folder)
        rounds.append((during, without))
        print(
            f"p99 {during['p99']:g} ms with a snapshot, {without['p99']:g} without; a hypervisor "
            f"took {during['stolen']:.1%} and {without['stolen']:.1%} of the processors",
            flush=True,
        )
    for name in ("p50", "p99"):
        ratios = sorted(during[name] / without[name] for during, without in rounds)
        print(
            f"{name}: {statistics.median(ratios):.2f} times ({ratios[0]:.2f} to {ratios[-1]:.2f})"
        )
    print(f"memory of a node: {system.memory_mib():.0f} MiB")


def measure_transfer(system: Paxledger) -> None:
    """Empty a follower's disk under a light load, so that it must fetch a million keys."""
    fill(system)
    while count_in_logs(system, "pruned the blocks") < 3:
        system.run(MILLION_KEYS)
    for _ in range(7):
        wait_for(lambda: not is_writing_snapshot(system), "the snapshots")
        load, node = replace(STEADY, rate=1000, seconds=3), system.follower()
        before = system.run(load)["latency_ms"]
        system.kill(node)
        shutil.rmtree(system.folder / f"data/node-{node}")
        os.sync()  # a real node has its own disk
        system.start(node)
        during = system.run(load)["latency_ms"]
        system.wait_until_ready()
        log = (system.folder / f"node-{node}.log").read_text("utf-8")
        sender = int(re.findall(r"fetches the snapshot .* from node (\d+)", log)[-1])
        print(
            "from the leader:" if sender == system.leader() else "from a follower:",
            *(f"{name} {before[name]:g} to {during[name]:g} ms;" for name in ("p50", "p99", "max")),
            flush=True,
        )


def disk_gb(system: Paxledger) -> float:
    """The size of the files of one node."""
    size = 0
    for file in (system.folder / "data/node-1").rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            size += file.stat().st_size
    return size / 1e9


def measure_soak(system: Paxledger, minutes: int) -> None:
    """Print one line per minute, and draw them. One follower is restarted each minute."""
    names = ("disk of a node, GB", "most memory of a node, MiB", "p50, ms", "p99, ms", "start, s")
    print("minute | failed |", " | ".join(names))
    fill(system)
    rows = []
    for minute in range(1, minutes + 1):
        found = system.run(replace(STEADY, seconds=60))
        memory = max(process.memory_info().rss for process in system.processes.values()) / 2**20
        latency = found["latency_ms"]
        rows.append(
            (disk_gb(system), memory, latency["p50"], latency["p99"], start_seconds(system))
        )
        print(minute, found["failed"], *(f"{each:.2f}" for each in rows[-1]), sep=" | ", flush=True)
    figure, axes = plt.subplots(1, len(names), figsize=(14, 2.6), layout="constrained")
    for axis, name, values in zip(axes, names, zip(*rows, strict=True), strict=True):
        axis.plot(range(1, minutes + 1), values)
        axis.set(title=name, xlabel="minute", ylim=(0, 1.2 * max(values)))
    (ROOT / "build/bench").mkdir(exist_ok=True)
    figure.savefig(ROOT / "build/bench/soak.png", dpi=90)


def main() -> None:
    """Run the program."""
    parser = argparse.ArgumentParser(description="Measure what a long history costs.")
    parser.add_argument("what", choices=("start", "snapshot", "transfer", "soak"))
    parser.add_argument("--minutes", type=int, help="default: 15 for snapshot, 60 for soak")
    parser.add_argument("--programs", type=Path, default=ROOT / "build/bin")
    options = parser.parse_args()
    settings = {"soak": "history: 1GB", "transfer": "history: 1MB"}.get(options.what, "")
    with (
        tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder,
        Paxledger(Path(folder) / "nodes", 3, options.programs, settings) as system,
    ):
        if options.what == "start":
            measure_start(system)
        elif options.what == "snapshot":
            measure_snapshot(system, options.minutes or 15)
        elif options.what == "transfer":
            measure_transfer(system)
        else:
            measure_soak(system, options.minutes or 60)


if __name__ == "__main__":
    main()
