#!/usr/bin/env python3
"""Measure how the time until a new node votes depends on the size of the ledger.

    scripts/bench --new-node [OPTION…]

Two clusters have the same keys and keep all history. One has ten times the ledger of the other. In
each round, a node of each loses its disk.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from dataclasses import replace
from pathlib import Path

from clusters import ROOT
from results import machine, save_json, spread
from upkeep import NEW_NODE, Round
from upkeep_ledger import EVERY_KEY, LARGE_VALUES, Ledger

KEYS = 20_000  # With the large values, they have about 14 MB.


def fill(ledger: Ledger, size: int) -> None:
    """Write the keys, and then overwrite some until the block files have about `size` bytes."""
    ledger.run(replace(EVERY_KEY, keys=KEYS))
    while ledger.status(1)["history_bytes"] < size:
        ledger.run(LARGE_VALUES)
    # A new node applies the blocks after the newest snapshot, so both ledgers end just after one.
    ledger.wait_until_idle()
    height = ledger.status(1)["height"]
    while min(ledger.status(node)["snapshot"] for node in ledger.ports) <= height:
        ledger.run(LARGE_VALUES)
        ledger.wait_until_idle()


def seconds_to_vote(ledger: Ledger) -> float:
    """Start a node with an empty disk, and stop it once it votes."""
    ledger.start_empty(NEW_NODE)
    begin = time.perf_counter()
    ledger.wait_until_voting(NEW_NODE)
    seconds = time.perf_counter() - begin
    # Its copy of the history would disturb the next measurement.
    ledger.processes[NEW_NODE].suspend()
    return seconds


def measure_round(small: Ledger, large: Ledger) -> Round:
    """Replace a disk in each cluster."""
    at_small, at_large = seconds_to_vote(small), seconds_to_vote(large)
    return {
        "time until a new node votes, × at the small ledger": at_large / at_small,
        "at the small ledger, s": at_small,
        "at the large ledger, s": at_large,
    }


def parse_options() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description="Measure the time until a new node votes.")
    parser.add_argument("--megabytes", type=int, default=50, help="of the small ledger, at least")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--programs", type=Path, default=ROOT / "build/bin")
    return parser.parse_args()


def main() -> None:
    """Run the program."""
    options = parse_options()
    with (
        tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder,
        Ledger(Path(folder) / "small", options.programs, settings="scrub: off") as small,
        Ledger(Path(folder) / "large", options.programs, settings="scrub: off") as large,
    ):
        fill(small, options.megabytes * 1_000_000)
        fill(large, 10 * small.status(1)["history_bytes"])
        sizes = [ledger.status(1)["history_bytes"] / 1e6 for ledger in (small, large)]
        print(f"The block files of a node have {sizes[0]:.0f} MB and {sizes[1]:.0f} MB.")
        rounds = [measure_round(small, large) for _ in range(options.rounds)]
    print("\n| figure | median [range] |\n|---|---|")
    for title in rounds[0]:
        print(f"| {title} | {spread([each[title] for each in rounds])} |")
    path = save_json("new-node", {"machine": machine(), "megabytes": sizes, "rounds": rounds})
    print(f"\nWritten to {path.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
