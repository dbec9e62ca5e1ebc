"""Measure what a long history and a large state cost, on three nodes."""

from __future__ import annotations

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
from dataclasses import dataclass, replace
from itertools import accumulate
from pathlib import Path

import matplotlib.pyplot as plt
import psutil  # type: ignore[import-untyped]

from background import count_in_logs, is_writing_snapshot
from clusters import Load, Paxledger, http_answer, wait_for
from option_types import Options
from results import FOLDER, Figure, Figures, compared, figures_of

MILLION_KEYS = Load(keys=1_000_000, outstanding=1000, warm_up=0)
STEADY = Load(keys=1_000_000, rate=10_000, connections=4, warm_up=0.2)
CHECKPOINT_SECONDS = 10.4  # from one checkpoint to the next under this load


@dataclass(frozen=True)
class Size:
    """The loads of a run, and the settings that make snapshots follow them."""

    full: Load = MILLION_KEYS
    steady: Load = STEADY
    commands_before_start: int = 10_000_000
    checkpoint_seconds: float = CHECKPOINT_SECONDS
    soak_seconds: float = 60  # The soak pauses and restarts a node after this time.
    settings: str = ""


TINY = Size(
    full=replace(MILLION_KEYS, keys=10_000, seconds=0.5),
    steady=replace(STEADY, keys=10_000, rate=1000),
    commands_before_start=0,
    checkpoint_seconds=0.5,
    soak_seconds=1,
    settings="limits: {block_file: 1MiB, checkpoint_bytes: 1MiB}",
)


@contextlib.contextmanager
def filled(folder: Path, options: Options, settings: str = "") -> Iterator[tuple[Paxledger, Size]]:
    """Run three nodes that have all keys: before a load of gets, the generator writes each."""
    size = TINY if options.tiny else Size()
    with Paxledger(folder / "nodes", 3, options.programs, f"{settings}\n{size.settings}") as system:
        system.run(replace(size.full, workload="get", seconds=0.1))
        yield system, size


def timed_rounds(options: Options, default_minutes: int) -> Iterator[None]:
    """Yield until the minutes are over. A tiny run has one round."""
    end = time.monotonic() + 60 * (options.minutes or default_minutes)
    yield
    while not options.tiny and time.monotonic() < end:
        yield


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


def start(folder: Path, options: Options) -> Figures:
    """Start a node at several distances from its newest snapshot."""
    times: dict[str, list[float]] = {}
    with filled(folder, options) as (system, size):
        commands = size.full.keys
        while commands < size.commands_before_start:
            commands += system.run(size.full)["completed"]
        for is_idle in [False, False, True] * (1 if options.tiny else 6):
            system.run(size.full)
            for _ in range(2 * is_idle):  # the next snapshot may be due at once
                time.sleep(1)
                wait_for(lambda: not is_writing_snapshot(system), "the snapshots")
            row = f"start of a node killed {'when idle' if is_idle else 'right after full load'}, s"
            times.setdefault(row, []).append(start_seconds(system))
            yield Figure(row, times[row][-1])
    for row, seconds in times.items():
        print(f"{row}:", summary(seconds))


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


def load_next_snapshot(system: Paxledger, size: Size) -> dict[str, float]:
    """Write until a snapshot is due; return the latency of the 21 s after that."""
    begun = count_in_logs(system, "begins the snapshot")
    while count_in_logs(system, "begins the snapshot") == begun:
        system.run(replace(size.steady, seconds=0.5))
    seconds = 2 * size.checkpoint_seconds
    stolen = psutil.cpu_times().steal
    found = system.run(replace(size.steady, seconds=seconds))
    stolen = (psutil.cpu_times().steal - stolen) / psutil.cpu_count() / seconds
    wait_for(lambda: not is_writing_snapshot(system), "the snapshots")
    return dict(found["latency_ms"], stolen=stolen)


def snapshot(root: Path, options: Options) -> Figures:
    """Let every second snapshot fail at once, by moving its folder away, and compare."""
    rounds = []
    with busy_processors(), filled(root, options) as (system, size):
        load_next_snapshot(system, size)
        folders = list(system.folder.glob("data/*/snapshots"))
        for _ in timed_rounds(options, default_minutes=24):
            during = load_next_snapshot(system, size)
            for folder in folders:
                folder.rename(folder.with_suffix(".moved"))
            without = load_next_snapshot(system, size)
            for folder in folders:
                folder.with_suffix(".moved").rename(folder)
            rounds.append((during, without))
            for name in ("p50", "p99"):
                row = f"{name} during a snapshot, ms"
                yield from compared(row, during[name], "without", without[name])
            row = "what a hypervisor took of the processors, %"
            yield from compared(row, 100 * during["stolen"], "without", 100 * without["stolen"])
        yield Figure("memory of a node, MiB", system.memory_mib())
    for name in ("p50", "p99"):
        print(f"{name}:", summary(during[name] / without[name] for during, without in rounds))


def transfer(root: Path, options: Options) -> Figures:
    """Compare a light load while a follower is down, and while it fetches a million keys.

    A real follower has its own machine. This one writes to memory, and has the lowest priority.
    """
    rounds = []
    with (
        tempfile.TemporaryDirectory(dir="/dev/shm") as memory,
        filled(root, options, "history: 1MB") as (system, size),
    ):
        while count_in_logs(system, "pruned the blocks") < 3:
            system.run(size.full)
        load, node = replace(size.steady, rate=1000, seconds=2, warm_up=0.1), system.follower()
        folder = system.folder / f"data/node-{node}"
        system.kill(node)
        folder.rename(folder.with_suffix(".moved"))
        folder.symlink_to(memory)
        for _ in timed_rounds(options, default_minutes=3):
            wait_for(lambda: not is_writing_snapshot(system), "the snapshots")
            before = system.run(load, system.leader())["latency_ms"]
            system.start(node)
            os.sched_setscheduler(system.processes[node].pid, os.SCHED_IDLE, os.sched_param(0))
            during = system.run(load, system.leader())["latency_ms"]
            system.wait_until_ready()
            system.kill(node)
            subprocess.run(["find", memory, "-mindepth", "1", "-delete"], check=True)
            log = (system.folder / f"node-{node}.log").read_text("utf-8")
            sender = int(re.findall(r"fetches the snapshot .* from node (\d+)", log)[-1])
            leader_sends = sender == system.leader()
            if leader_sends:
                rounds.append((before, during))
            row = f"p99 while {'the leader' if leader_sends else 'a follower'} sends, ms"
            yield from compared(row, during["p99"], "before", before["p99"])
    if rounds:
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


def plot_minutes(minutes: list[dict[str, float]]) -> None:
    """Draw a panel for each figure."""
    figure, axes = plt.subplots(1, len(minutes[0]), figsize=(14, 2.6), layout="constrained")
    for axis, name in zip(axes, minutes[0], strict=True):
        values = [minute[name] for minute in minutes]
        axis.plot(range(1, len(values) + 1), values)
        axis.set(title=name, xlabel="minute", ylim=(0, 1.2 * max(values)))
    figure.savefig(FOLDER / "soak.png", dpi=90)


def soak(folder: Path, options: Options) -> Figures:
    """Measure each minute as a round, and draw them. One follower is restarted each minute."""
    minutes = []
    with filled(folder, options, "history: 1GB") as (system, size):
        for _ in range(1 if options.tiny else options.minutes or 60):
            found = system.run(replace(size.steady, seconds=size.soak_seconds))
            memory = max(process.memory_info().rss for process in system.processes.values())
            minute = {
                "disk of a node, GB": disk_gb(system),
                "most memory of a node, MiB": memory / 2**20,
                "p50, ms": found["latency_ms"]["p50"],
                "p99, ms": found["latency_ms"]["p99"],
                "start, s": start_seconds(system),
            }
            minutes.append(minute)
            yield from figures_of({"failed writes": found["failed"], **minute})
    plot_minutes(minutes)
