#!/usr/bin/env python3
"""Measure the processor time of a new backup file, pruned against unpruned (bench/README.md).

    scripts/bench --backup [OPTION…]

Two clusters of three nodes get the same writes. One has pruned only the first write of each key, so
both files hold almost the same history. The time is that of the command and of all nodes.
"""

from __future__ import annotations

import argparse
import json
import resource
import subprocess
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Any

from clusters import ROOT
from results import FOLDER, machine, save_json, spread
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


def fill(ledger: Ledger, options: argparse.Namespace, prunes: bool) -> None:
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


def back_up(ledger: Ledger, options: argparse.Namespace, is_pruned: bool) -> tuple[float, float]:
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


def measure_round(whole: Ledger, pruned: Ledger, options: argparse.Namespace) -> dict[str, float]:
    """Back up both clusters, and return the figures by their titles."""
    whole_total, _ = back_up(whole, options, is_pruned=False)
    pruned_total, pruned_command = back_up(pruned, options, is_pruned=True)
    return {
        "processor time of a new file, pruned, × unpruned": pruned_total / whole_total,
        "unpruned, s": whole_total,
        "pruned, s": pruned_total,
        "pruned, the command alone, s": pruned_command,
    }


def main() -> None:
    """Run the program."""
    parser = argparse.ArgumentParser(description="Measure what a new backup file costs.")
    parser.add_argument("--changes", type=int, default=200_000, help="of the history")
    parser.add_argument("--keys", type=int, default=10_000)
    parser.add_argument("--value-bytes", type=int, default=256)
    parser.add_argument("--same-values", action="store_true", help="each write repeats the value")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--programs", type=Path, default=ROOT / "build/bin")
    options = parser.parse_args()
    if options.changes < options.keys:
        parser.error("--changes must be at least --keys")

    FOLDER.mkdir(parents=True, exist_ok=True)
    found: dict[str, Any] = {"machine": machine(), "changes": options.changes}
    with (
        tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder,
        Ledger(Path(folder) / "whole", options.programs) as whole,
        Ledger(Path(folder) / "pruned", options.programs) as pruned,
    ):
        fill(whole, options, prunes=False)
        fill(pruned, options, prunes=True)
        rounds = [measure_round(whole, pruned, options) for _ in range(options.rounds)]
    print("| figure | median [range] |\n|---|---|")
    for title in rounds[0]:
        print(f"| {title} | {spread([each[title] for each in rounds])} |")
    path = save_json("backup", found | {"rounds": rounds})
    print(f"\nWritten to {path.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
