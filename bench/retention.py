"""Check that the block files keep the bound of docs/reference/configuration.md, on three nodes.

Clients overwrite their keys at a fixed rate until each node has pruned ten times. The exit code is
1 if the folder `blocks` of a node was ever above the bound.
"""

from __future__ import annotations

import contextlib
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from pathlib import Path

from clusters import Load, Paxledger, wait_for
from option_types import Options
from results import Figure, Figures, GoalMissedError

MIB = 1 << 20
# The defaults of two settings of a node.
CHECKPOINT_BYTES = 32 * MIB
BLOCK_FILE_BYTES = 64 * MIB
VALUE_BYTES = 4096
LOAD_SECONDS = 15
SECONDS_MAX = 900
# Before a load of gets, the generator writes each key once.
EVERY_KEY = Load("get", outstanding=1, connections=1, seconds=0.01, warm_up=0)


def bound(history_bytes: int, data_bytes: int) -> int:
    """Return the bound that the reference states."""
    return max(history_bytes, 3 * CHECKPOINT_BYTES) + 3 * BLOCK_FILE_BYTES + data_bytes


@dataclass
class BlockFolder:
    """The sizes of a node's folder `blocks`, with all temporary files."""

    path: Path
    first_block: int = 1
    peaks: list[int] = field(default_factory=lambda: [0])  # Each pruning begins a new one.

    @property
    def prunings(self) -> int:
        """The number of times that the first block has risen."""
        return len(self.peaks) - 1

    def sample(self) -> None:
        """Look at the folder once."""
        size, first_block = 0, self.first_block
        for file in self.path.iterdir():
            with contextlib.suppress(FileNotFoundError):  # The node has just removed it.
                size += file.stat().st_size
            if file.suffix == ".first":
                first_block = int(file.stem)
        self.peaks[-1] = max(self.peaks[-1], size)
        if first_block > self.first_block:
            self.first_block = first_block
            self.peaks.append(0)


def wait_until_idle(ledger: Paxledger) -> None:
    """Wait until snapshots and compression have ended."""

    def is_idle() -> bool:
        before = ledger.cpu_seconds()
        time.sleep(1)
        return ledger.cpu_seconds() - before < 0.15

    wait_for(is_idle, "idle nodes")


def write_and_watch(ledger: Paxledger, load: Load, folders: list[BlockFolder]) -> float:
    """Run the load once, sample the folders meanwhile, and return the MB/s of its values."""
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(ledger.run, load)
        while not running.done():
            for folder in folders:
                folder.sample()
            time.sleep(0.05)
    return float(running.result()["per_second"]) * VALUE_BYTES / 1e6


def within_bound(root: Path, options: Options) -> Figures:
    """Write until each node has pruned often enough, and compare the peaks with the bound."""
    keys = options.data * 1_000_000 // VALUE_BYTES
    rate = max(1, round(options.rate * 1e6 / VALUE_BYTES))
    load = Load(keys=keys, value_bytes=VALUE_BYTES, rate=rate, seconds=LOAD_SECONDS, warm_up=0)
    settings = f"history: {options.history}MB"
    with Paxledger(root / "nodes", 3, options.programs, settings) as ledger:
        ledger.run(replace(EVERY_KEY, keys=keys, value_bytes=VALUE_BYTES))
        wait_until_idle(ledger)
        nodes = [ledger.cluster.node(node) for node in ledger.ports]
        folders = [
            BlockFolder(node.directory / "blocks", wait_for(node.status, "a status")["first_block"])
            for node in nodes
        ]
        began = time.monotonic()
        while min(folder.prunings for folder in folders) < options.prunings:
            if time.monotonic() - began > SECONDS_MAX:
                raise RuntimeError(f"too few prunings in {SECONDS_MAX} s; raise --rate")
            yield Figure("values written, MB/s", write_and_watch(ledger, load, folders))
        data_bytes = wait_for(nodes[0].status, "a status")["data_bytes"]

    limit = bound(options.history * 1_000_000, data_bytes)
    for folder in folders:
        yield Figure("prunings of a node", folder.prunings)
        for peak in folder.peaks[:-1]:
            yield Figure(f"blocks before a pruning with `{settings}`, MiB", peak / MIB)
    yield Figure("data, MiB", data_bytes / MIB)
    yield Figure("the bound, MiB", limit / MIB)
    highest = max(max(folder.peaks) for folder in folders)
    if highest > limit:
        raise GoalMissedError(f"the block files reached {highest / MIB:.0f} MiB, above the bound")
