"""Measure the processor time of a new backup file, pruned against unpruned.

Two clusters of three nodes get the same writes. One has pruned only the first write of each key, so
both files hold almost the same history. The time is that of the command and of all nodes.
"""

from __future__ import annotations

import json
import resource
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

from option_types import Options
from results import Figure, Figures, compared
from upkeep_ledger import EVERY_KEY, Ledger


def run_command(ledger: Ledger, *words: str | Path) -> Any:
    """Run `paxledger` on a cluster, and return the JSON that it prints."""
    options: list[str | Path] = [
        "-f",
        ledger.folder / "cluster.yaml",
        "--timeout=60s",
        "-o",
        "json",
    ]
    return json.loads(subprocess.check_output([ledger.programs / "paxledger", *words, *options]))


def fill(ledger: Ledger, options: Options, prunes: bool) -> None:
    """Write each key once, prune if that is wanted, and then write the history."""
    load = replace(EVERY_KEY, keys=options.keys, value_bytes=options.value_bytes)
    ledger.run(load)
    if prunes:
        run_command(ledger, "prune", "--before", "now", "--yes")
    for number in range(options.changes // options.keys):
        # The generator draws the same value for the same size.
        more = 0 if options.same_values else 1 + number
        ledger.run(replace(load, value_bytes=load.value_bytes + more))
    ledger.wait_until_idle()


def seconds_of_commands() -> float:
    """Return the processor time of the child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def back_up(ledger: Ledger, options: Options, is_pruned: bool) -> tuple[float, float]:
    """Write a new file. Return the processor time in all, and that of the command alone."""
    file = ledger.folder / "new.backup"
    total, command = ledger.cpu_seconds(), seconds_of_commands()
    saved = run_command(ledger, "backup", file, "--history")
    total, command = ledger.cpu_seconds() - total, seconds_of_commands() - command
    changes = saved["revision"] - saved["history_revision"]
    if (saved["first_block"] > 1) != is_pruned or changes < options.changes - options.keys:
        raise RuntimeError(f"this is not the file that should be measured: {saved}")
    file.unlink()
    return total, command


def new_file(folder: Path, options: Options) -> Figures:
    """Fill both clusters, and back up each in every round."""
    with (
        Ledger(folder / "whole", options.programs) as whole,
        Ledger(folder / "pruned", options.programs) as pruned,
    ):
        fill(whole, options, prunes=False)
        fill(pruned, options, prunes=True)
        row = f"processor time of a new file with {options.changes:,} changes, pruned, s"
        for _ in range(options.rounds):
            whole_total, _command = back_up(whole, options, is_pruned=False)
            pruned_total, pruned_command = back_up(pruned, options, is_pruned=True)
            yield from compared(row, pruned_total, "unpruned", whole_total)
            yield Figure("the command's part of that time, s", pruned_command)
