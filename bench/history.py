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
import math
import os
import random
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import accumulate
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
    """Kill a follower and start it; return the time until it has read its disk and answers.

    The other nodes are paused meanwhile, because real ones do not share its processors.
    """
    node = random.choice(sorted(set(system.ports) - {system.leader()}))
    system.kill(node)
    others = list(system.processes.values())
    for process in others:
        process.suspend()
    begin = time.perf_counter()
    system.start(node)
    wait_for(lambda: http_answer(system.http[node], "/status"), f"node {node}")
    taken = time.perf_counter() - begin
    for process in others:
        process.resume()
    system.wait_until_ready()
    return taken


def count_in_logs(system: Paxledger, text: str) -> int:
    """How often the nodes have logged a text."""
    return sum(file.read_text("utf-8").count(text) for file in system.folder.glob("node-*.log"))


def is_writing_snapshot(system: Paxledger) -> bool:
    """Whether a running node has begun a snapshot and not ended it yet."""
    logs = [(system.folder / f"node-{node}.log").read_text("utf-8") for node in system.processes]
    events = "(begins|wrote|cannot write|loaded) the snapshot"
    return any(re.findall(events, log)[-1:] == ["begins"] for log in logs)


def summary(values: Iterable[float]) -> str:
    """The median with its 95 % confidence interval (sign test), and the range."""
    ordered = sorted(values)
    count = len(ordered)
    tails = accumulate(math.comb(count, below) / 2**count for below in range(count))
    rank = sum(tail <= 0.025 for tail in tails)
    interval = f"{ordered[rank - 1]:.2f} to {ordered[-rank]:.2f}" if rank else "too few rounds"
    return (
        f"median {statistics.median(ordered):.2f} (95 %: {interval}); "
        f"{count} rounds from {ordered[0]:.2f} to {ordered[-1]:.2f}"
    )


def measure_start(system: Paxledger) -> None:
    """Start a node at several distances from its newest snapshot."""
    fill(system)
    commands = MILLION_KEYS.keys
    while commands < 10_000_000:
        commands += system.run(MILLION_KEYS)["completed"]
    times: dict[str, list[float]] = {}
    for is_idle in [False, False, True] * 6:
        commands += system.run(MILLION_KEYS)["completed"]
        for _ in range(2 * is_idle):  # the next snapshot may be due at once
            time.sleep(1)
            wait_for(lambda: not is_writing_snapshot(system), "the snapshots")
        when = "when idle" if is_idle else "right after full load"
        taken = start_seconds(system)
        print(f"{commands:,} commands, killed {when}: starts in {taken:.2f} s", flush=True)
        times.setdefault(when, []).append(taken)
    for when, seconds in times.items():
        print(f"seconds, killed {when}:", summary(seconds))


@contextlib.contextmanager
def busy_processors() -> Iterator[None]:
    """Run a loop of the lowest priority on each processor.

    A hypervisor can take milliseconds to wake an idle processor. That would favour more work.
    """
    loop = ["setpriv", "--pdeathsig", "KILL", "chrt", "-i", "0", "sh", "-c", "while :; do :; done"]
    with contextlib.ExitStack() as stack:
        for cpu in os.sched_getaffinity(0):
            process = stack.enter_context(subprocess.Popen(["taskset", "-c", str(cpu), *loop]))
            stack.callback(process.kill)
        yield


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
        print(f"{name}:", summary(during[name] / without[name] for during, without in rounds))
    print(f"memory of a node: {system.memory_mib():.0f} MiB")


def measure_transfer(system: Paxledger, minutes: float) -> None:
    """Compare a light load while a follower is down, and while it fetches a million keys.

    A real follower has its own machine. This one writes to memory, and has the lowest priority.
    """
    fill(system)
    while count_in_logs(system, "pruned the blocks") < 3:
        system.run(MILLION_KEYS)
    load, node = replace(STEADY, rate=1000, seconds=2, warm_up=0.1), system.follower()
    folder = system.folder / f"data/node-{node}"
    rounds = []
    end = time.monotonic() + 60 * minutes
    with tempfile.TemporaryDirectory(dir="/dev/shm") as memory:
        system.kill(node)
        folder.rename(folder.with_suffix(".moved"))
        folder.symlink_to(memory)
        while time.monotonic() < end:
            wait_for(lambda: not is_writing_snapshot(system), "the snapshots")
            before = system.run(load)["latency_ms"]
            system.start(node)
            os.sched_setscheduler(system.processes[node].pid, os.SCHED_IDLE, os.sched_param(0))
            during = system.run(load)["latency_ms"]
            system.wait_until_ready()
            system.kill(node)
            subprocess.run(["find", memory, "-mindepth", "1", "-delete"], check=True)
            log = (system.folder / f"node-{node}.log").read_text("utf-8")
            sender = int(re.findall(r"fetches the snapshot .* from node (\d+)", log)[-1])
            if sender == system.leader():
                rounds.append((before, during))
            print(f"from node {sender}: p99 {before['p99']:g} to {during['p99']:g} ms", flush=True)
    for name in ("p50", "p99", "max"):
        added = summary(during[name] - before[name] for before, during in rounds)
        print(f"ms added to {name} if the leader sends:", added)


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
    parser.add_argument("--minutes", type=int, help="default: snapshot 24, transfer 3, soak 60")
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
            with busy_processors():
                measure_snapshot(system, options.minutes or 24)
        elif options.what == "transfer":
            measure_transfer(system, options.minutes or 3)
        else:
            measure_soak(system, options.minutes or 60)


if __name__ == "__main__":
    main()
