"""Measure the mirror of an etcd: its lag, its cost for etcd, its memory, and the promotion."""

from __future__ import annotations

import json
import os
import re
import statistics
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from clusters import PROGRAMS, Etcd, Load, http_answer, new_folder, wait_for
from mirrors import Mirror
from move import TOOLS, call, fill, restore_paxledger
from option_types import Options
from results import Figure, Figures, compared
from turns import in_turn


def revision_of(etcd: Etcd) -> int:
    """Return the newest revision."""
    answer = http_answer(etcd.ports[1], "/v3/kv/range", '{"key": "AA=="}')
    return int(json.loads(answer)["header"]["revision"])


@contextmanager
def mirror_of(etcd: Etcd) -> Iterator[Mirror]:
    """Run a new mirror of the leader, from the end of its first comparison."""
    with new_folder(etcd.folder) as folder, Mirror(folder / "mirror") as mirror:
        mirror.prepare(f"http://{etcd.address(etcd.leader())}", "--since=now")
        mirror.start()
        mirror.wait_for(revision_of(etcd))
        wait_for(lambda: mirror.status()["comparison"], "the first comparison")
        yield mirror


@contextmanager
def etcdctl_watch(etcd: Etcd) -> Iterator[None]:
    """Watch all keys at the leader."""
    command = [
        str(TOOLS / "etcdctl"),
        f"--endpoints={etcd.address(etcd.leader())}",
        "watch",
        "--prefix",
        "",
    ]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as watch:
        try:
            yield
        finally:
            watch.kill()


def peak_mib(mirror: Mirror) -> float:
    """Return the most memory that the process of the mirror has had."""
    status = Path(f"/proc/{mirror.follower.pid}/status").read_text(encoding="utf-8")
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024


def lags_under(load: Load, etcd: Etcd, mirror: Mirror) -> list[float]:
    """Return the seconds from sending each of many writes to etcd until the mirror shows it."""
    command = [str(PROGRAMS / "paxledger"), "watch", "probe", "-o", "jsonl"]
    command.append(f"--after={mirror.status()['revision']}")
    with (
        subprocess.Popen(command, cwd=mirror.folder, stdout=subprocess.PIPE) as watch,
        ThreadPoolExecutor() as pool,
    ):

        def receive() -> list[float]:
            lags = []
            for line in watch.stdout or ():
                sent = json.loads(line)["value"]
                if not sent:
                    break
                lags.append(time.monotonic() - float(sent))
            return lags

        received, loaded = pool.submit(receive), pool.submit(etcd.run, load, etcd.leader())
        try:
            while not loaded.done():
                call(etcd.ports[1], "kv/put", key=b"probe", value=b"%f" % time.monotonic())
                time.sleep(0.01)
            call(etcd.ports[1], "kv/put", key=b"probe")
            loaded.result()
            return received.result(timeout=120)
        finally:
            watch.kill()


def microseconds_per_write(etcd: Etcd, load: Load) -> float:
    """Return the processor time of all members."""
    first, before = revision_of(etcd), sum(etcd.processor_seconds().values())
    etcd.run(load, etcd.leader())
    return 1e6 * (sum(etcd.processor_seconds().values()) - before) / (revision_of(etcd) - first)


def catch_up(etcd: Etcd, mirror: Mirror, seconds: float) -> tuple[float, float]:
    """Return etcd's highest rate during an outage, and the mirror's memory after it."""
    mirror.follower.kill()
    load = Load(outstanding=256, seconds=seconds, warm_up=0)
    highest = etcd.run(load, etcd.leader())["per_second"]
    mirror.start()
    mirror.wait_for(revision_of(etcd))
    return highest, peak_mib(mirror)


def following(folder: Path, options: Options) -> Figures:
    """Follow three members at half of their highest rate, and catch up after outages."""
    for number in range(options.rounds):
        os.sync()
        with new_folder(folder) as place, Etcd(place / "etcd") as etcd:
            with mirror_of(etcd) as mirror:
                _, short_mib = catch_up(etcd, mirror, options.outage / 10)
                highest, long_mib = catch_up(etcd, mirror, options.outage)
                half = Load(rate=round(highest / 2), seconds=options.seconds, warm_up=0)
                lags = lags_under(half, etcd, mirror)
            costs = {}
            for reader in in_turn(["mirror", "watch"], number):
                with mirror_of(etcd) if reader == "mirror" else etcdctl_watch(etcd):
                    costs[reader] = microseconds_per_write(etcd, half)
        percentile = statistics.quantiles(lags, n=100, method="inclusive")[98]
        yield Figure("99th percentile of the lag, s", percentile)
        row = "etcd's processor time for a write, µs"
        yield from compared(row, costs["mirror"], "etcdctl watch", costs["watch"])
        row = f"memory after an outage of {options.outage:g} s, MiB"
        yield from compared(row, long_mib, "a tenth", short_mib)


def seconds_with_snapshot(etcd: Etcd) -> float:
    """Take a snapshot, and restore it into one node."""
    with new_folder(etcd.folder) as folder:
        begin, snapshot = time.perf_counter(), folder / "etcd.db"
        save = [f"--endpoints={etcd.address(etcd.leader())}", "snapshot", "save", str(snapshot)]
        subprocess.run([TOOLS / "etcdctl", *save], check=True, capture_output=True)
        saved = time.perf_counter() - begin
        return saved + restore_paxledger(folder / "new", snapshot, 1)["Paxledger"]


def promotion(folder: Path, options: Options) -> Figures:
    """Copy and compare much data, and move it in both ways."""
    size = f"{options.bytes / 1e9:g} GB"
    with Etcd(folder / "small", 1) as small, Etcd(folder / "large", 1) as large:
        fill(small, options.bytes // 10)
        fill(large, options.bytes)
        for _ in range(options.rounds):
            with mirror_of(small) as mirror:
                small_mib = peak_mib(mirror)
            with mirror_of(large) as mirror:
                large_mib, begin = peak_mib(mirror), time.perf_counter()
                mirror.run("mirror", "promote", "--yes")
                seconds = time.perf_counter() - begin
            os.sync()
            other = seconds_with_snapshot(large)
            yield from compared(f"memory with {size}, MiB", large_mib, "a tenth", small_mib)
            yield from compared(f"promotion of {size}, s", seconds, "a snapshot", other)
