"""Measure how the time until a new node votes depends on the size of the ledger.

Two clusters have the same keys and keep all history. One has ten times the ledger of the other. In
each round, a node of each loses its disk.
"""

from __future__ import annotations

import time
from dataclasses import replace
from pathlib import Path

from option_types import Options
from results import Figures, compared
from upkeep import NEW_NODE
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
    # The new node still copies the history, which would disturb the next measurement.
    ledger.processes[NEW_NODE].suspend()
    return seconds


def time_to_vote(folder: Path, options: Options) -> Figures:
    """Fill both clusters, and replace a disk of each in every round."""
    with (
        Ledger(folder / "small", options.programs, settings="scrub: off") as small,
        Ledger(folder / "large", options.programs, settings="scrub: off") as large,
    ):
        fill(small, options.megabytes * 1_000_000)
        fill(large, 10 * small.status(1)["history_bytes"])
        small_mb, large_mb = (each.status(1)["history_bytes"] / 1e6 for each in (small, large))
        yield from compared("block files of a node, MB", large_mb, "a tenth", small_mb)
        for _ in range(options.rounds):
            at_small, at_large = seconds_to_vote(small), seconds_to_vote(large)
            yield from compared("time until a new node votes, s", at_large, "a tenth", at_small)
