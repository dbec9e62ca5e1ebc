#!/usr/bin/env python3
"""Check that the block files keep the bound of docs/guide/production.md, on three nodes.

    scripts/bench --retention [OPTION…]

Clients overwrite their keys at a fixed rate until each node has pruned ten times. The exit code is
1 if the folder `blocks` of a node was ever above the bound.
"""

from __future__ import annotations

import argparse
import contextlib
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from pathlib import Path

from clusters import ROOT, Load
from results import machine, save_json, spread
from upkeep_ledger import EVERY_KEY, Ledger

MIB = 1 << 20
CHECKPOINT_BYTES = 32 * MIB  # These two are the defaults of the settings.
BLOCK_FILE_BYTES = 64 * MIB
VALUE_BYTES = 4096
LOAD_SECONDS = 15
SECONDS_MAX = 900


def bound(history_bytes: int, data_bytes: int) -> int:
    """Return the bound that the guide states."""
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


def write_and_watch(ledger: Ledger, load: Load, folders: list[BlockFolder]) -> float:
    """Run the load once, sample the folders meanwhile, and return the MB/s of its values."""
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(ledger.run, load)
        while not running.done():
            for folder in folders:
                folder.sample()
            time.sleep(0.05)
    return float(running.result()["per_second"]) * VALUE_BYTES / 1e6


def parse_options() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description="Measure the block files under a retention.")
    parser.add_argument("--history", type=int, default=100, help="the retention in MB")
    parser.add_argument("--data", type=int, default=150, help="MB of values")
    parser.add_argument("--rate", type=float, default=10, help="MB/s of values")
    parser.add_argument("--prunings", type=int, default=10)
    parser.add_argument("--programs", type=Path, default=ROOT / "build/bin")
    options = parser.parse_args()
    if min(options.history, options.data, options.rate, options.prunings) <= 0:
        parser.error("--history, --data, --rate and --prunings must be above 0")
    return options


def main() -> int:
    """Run the program, and return its exit code."""
    options = parse_options()
    keys = options.data * 1_000_000 // VALUE_BYTES
    rate = max(1, round(options.rate * 1e6 / VALUE_BYTES))
    load = Load(keys=keys, value_bytes=VALUE_BYTES, rate=rate, seconds=LOAD_SECONDS, warm_up=0)
    settings = f"history: {options.history}MB"
    with (
        tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as root,
        Ledger(Path(root) / "nodes", options.programs, settings) as ledger,
    ):
        ledger.run(replace(EVERY_KEY, keys=keys, value_bytes=VALUE_BYTES))
        ledger.wait_until_idle()
        folders = [
            BlockFolder(ledger.directory(node) / "blocks", ledger.status(node)["first_block"])
            for node in ledger.ports
        ]
        began = time.monotonic()
        rates = []
        while min(folder.prunings for folder in folders) < options.prunings:
            if time.monotonic() - began > SECONDS_MAX:
                raise RuntimeError(f"too few prunings in {SECONDS_MAX} s; raise --rate")
            rates.append(write_and_watch(ledger, load, folders))
        seconds = time.monotonic() - began
        data_bytes = ledger.status(1)["data_bytes"]

    limit = bound(options.history * 1_000_000, data_bytes)
    peaks = [peak for folder in folders for peak in folder.peaks[:-1]]
    highest = max(max(folder.peaks) for folder in folders)
    print(f"`{settings}`, {data_bytes / MIB:.0f} MiB of data, {seconds:.0f} s")
    print("\n| figure | median [range] |\n|---|---|")
    print(f"| values written, MB/s | {spread(rates)} |")
    print(f"| prunings of a node | {spread([folder.prunings for folder in folders])} |")
    print(f"| blocks before a pruning, MiB | {spread([peak / MIB for peak in peaks])} |")
    print(f"| the bound, MiB | {limit / MIB:.0f} |")
    found = {"machine": machine(), "settings": settings, "data_bytes": data_bytes, "bound": limit}
    path = save_json("retention", {**found, "peaks": peaks, "megabytes_per_second": rates})
    print(f"\nThe bound {'held' if highest <= limit else 'was exceeded'}.")
    print(f"Written to {path.relative_to(ROOT)}")
    return 0 if highest <= limit else 1


if __name__ == "__main__":
    sys.exit(main())
