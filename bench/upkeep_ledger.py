"""The cluster of bench/upkeep.py: three nodes with a long, pruned ledger."""

from __future__ import annotations

import contextlib
import shutil
import subprocess
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

from clusters import Load, Paxledger, wait_for
from waiting import wait_until

# Before a load of gets, the generator writes each key once.
EVERY_KEY = Load("get", outstanding=1, connections=1, keys=100_000, seconds=0.01, warm_up=0)
# The generator repeats one random value. This one fills a piece of a compressed file.
LARGE_VALUES = replace(EVERY_KEY, keys=32, value_bytes=256 << 10)
BYTES_PER_PASS = 100_000_000  # Every key is written once for this much of the ledger.
COPY_SECONDS_MAX = 900


class Ledger(Paxledger):
    """A cluster whose files release 0.3.0 can open too, unless it gets other settings."""

    def __init__(self, folder: Path, programs: Path, settings: str = "cluster_version: 3") -> None:
        super().__init__(folder, 3, programs, settings)
        self._file = self.cluster.config
        self._configuration = self._file.read_text(encoding="utf-8")

    def directory(self, node: int) -> Path:
        """Return the data directory of a node."""
        return self.cluster.node(node).directory

    def status(self, node: int) -> dict[str, Any]:
        """Return the status of a node, once it answers."""
        return wait_for(self.cluster.node(node).status, f"node {node}")

    def counter(self, node: int, name: str) -> int:
        """Return a counter of a node, which begins at 0 with each start."""
        return int(self.status(node)["counters"][name])

    def memory(self, node: int) -> int:
        """Return the resident bytes of a node."""
        return int(self.processes[node].memory_info().rss)

    def stored_bytes(self, node: int) -> int:
        """Return the size of a node's files, without its log and its snapshots."""
        size = 0
        with contextlib.suppress(FileNotFoundError):  # The next sample has a renamed file.
            for file in self.directory(node).rglob("*"):
                if file.parent.name not in ("log", "snapshots"):
                    size += file.stat().st_size
        return size

    def fill(self, size: int) -> None:
        """Write the keys, prune, and then write until the block files have about `size` bytes."""
        self.run(EVERY_KEY)
        wait_for(lambda: self.status(1)["versions"]["cluster"] == 3, "the cluster version")
        prune = ["prune", "--before", "now", "--yes", "-f", str(self._file)]
        subprocess.run([self.programs / "paxledger", *prune], check=True, stdout=subprocess.DEVNULL)
        passes = max(1, round(size / BYTES_PER_PASS))
        runs = max(1, round(size / passes / (LARGE_VALUES.keys * LARGE_VALUES.value_bytes)))
        for _ in range(passes):
            for _ in range(runs):
                self.run(LARGE_VALUES)
            self.run(EVERY_KEY)
        self.wait_until_idle()

    def wait_until_idle(self) -> None:
        """Wait until snapshots and compression have ended."""

        def is_idle() -> bool:
            before = self.cpu_seconds()
            time.sleep(1)
            return self.cpu_seconds() - before < 0.15

        wait_for(is_idle, "idle nodes")

    def configure(self, scrub: str | None) -> None:
        """Set or remove the key `scrub` for the nodes that start from now on."""
        setting = f"scrub: {scrub}\n" if scrub else ""
        self._file.write_text(self._configuration + setting, encoding="utf-8")

    def restart(self, *nodes: int, scrub: str | None = "off") -> None:
        """Restart these nodes, by default all. With an interval, a scrub is due at once."""
        self.configure(scrub)
        last_scrub_us = time.time_ns() // 1000 if scrub in (None, "off") else 1
        for node in nodes or self.ports:
            self.kill(node)
            for mark in self.directory(node).glob("*.scrubb*"):  # A begun scrub has a mark too.
                mark.unlink()
            (self.directory(node) / f"{last_scrub_us:020}.scrubbed").touch()
        for node in nodes or self.ports:
            self.start(node)
        self.wait_until_ready()

    def has_scrubbed(self, node: int) -> bool:
        """Return whether the scrub that restart() made due is complete."""
        return any(int(mark.stem) > 1 for mark in self.directory(node).glob("*.scrubbed"))

    def start_empty(self, node: int) -> None:
        """Kill a node, and start it with an empty disk."""
        self.kill(node)
        shutil.rmtree(self.directory(node))
        wait_for(lambda: any(map(self.is_leader, self.processes)), "a leader")
        self.start(node)

    def wait_until_voting(self, node: int) -> None:
        """Wait until a node serves and votes."""
        wait_for(lambda: self.is_ready(node) and not self.status(node)["non_voting"], "its vote")

    def has_all_history(self, node: int) -> bool:
        """Return whether a node has no hole, and as many blocks as any other."""
        first = min(self.status(each)["first_block"] for each in self.ports if each != node)
        status = self.status(node)
        return status["first_block"] == first and not status["holes"]

    def wait_until_copied(self, node: int) -> None:
        """Wait until a new node votes and has the whole history."""
        self.wait_until_voting(node)
        promise = f"node {node} has the whole history"
        wait_until(promise, lambda: self.has_all_history(node), COPY_SECONDS_MAX, interval=0.1)
