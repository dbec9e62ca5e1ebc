"""Shows that the simulator's checkers catch every planted bug, and how soon.

Usage: run.py PROGRAM [--write] [--jobs N] [--bugs N,N…]

PROGRAM is planted_sim. Prints one line for a bug: who caught it, and at which seed. The seed in
`caught_at` of bugs.json is tried first. Fails if a bug is caught neither there nor within its
`seeds_max` seeds. --write hunts from seed 1, and records the seeds and the checkers in bugs.json.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
TABLE = ROOT / "tests/planted/bugs.json"
CASES = ROOT / "tests/sim/cases"


@dataclass(frozen=True)
class Catch:
    """What became of a bug."""

    seed: str  # or "case"
    rule: str
    text: str


def hunt(program: str, number: int, seeds: int, recorded: int = 0) -> Catch | None:
    """Runs a bug's cases and recorded seed; if they find nothing, the seeds 1 to `seeds`."""
    for path in CASES.glob(f"{number}-*.json") if number else ():
        if catch := run(program, number, str(path), "--case"):
            return catch
    if recorded and (catch := run(program, number, f"{recorded}..{recorded}")):
        return catch
    return run(program, number, f"1..{seeds}")


def run(program: str, number: int, what: str, option: str = "--seeds") -> Catch | None:
    """Runs seeds, or a case, with a bug until it is caught."""
    command = [program, "--bug", str(number), option, what]
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode not in (0, 1):
        raise SystemExit(f"{' '.join(command)}: exit code {done.returncode}: {done.stderr}")
    if done.returncode == 1:
        return None
    _, seed, rule, text = done.stdout.rstrip("\n").split("\t", 3)
    return Catch(seed if option == "--seeds" else "case", rule, text)


def stale_cases(program: str) -> list[str]:
    """The stored cases in which the bug of their name is no longer caught."""
    stale = []
    for path in sorted(CASES.glob("*.json")):
        number = path.name.split("-")[0]
        if number == "0":  # found without a bug that is planted
            continue
        command = [program, "--bug", number, "--case", str(path)]
        if subprocess.run(command, capture_output=True, check=False).returncode != 0:
            again = f"{program} --bug {number} --seeds 1..3000 --save {path.relative_to(ROOT)}"
            stale.append(f"{path.name} catches nothing any more; make it anew: {again}")
    return stale


def recorded_seed(bug: dict[str, Any]) -> int:
    """The seed at which the bug was last caught, or 0 if a case caught it or none is on record."""
    seed = bug.get("caught_at")
    return seed if isinstance(seed, int) else 0


def main() -> int:
    """Hunts all bugs."""
    parser = argparse.ArgumentParser(description="Hunts the planted bugs")
    parser.add_argument("program")
    parser.add_argument("--write", action="store_true")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--bugs", help="numbers, with commas; default: all")
    arguments = parser.parse_args()
    bugs: list[dict[str, Any]] = json.loads(TABLE.read_text(encoding="utf-8"))
    wanted = {int(n) for n in arguments.bugs.split(",")} if arguments.bugs else None
    hunted = [bug for bug in bugs if (bug["number"] in wanted if wanted else bug["seeds_max"] > 0)]
    faults: list[str] = []
    with ThreadPoolExecutor(arguments.jobs) as pool:
        clean = pool.submit(hunt, arguments.program, 0, 50)
        hunts = [
            pool.submit(
                hunt,
                arguments.program,
                bug["number"],
                bug["seeds_max"] or 3000,
                0 if arguments.write else recorded_seed(bug),
            )
            for bug in hunted
        ]
        catches = [each.result() for each in hunts]
        if (wrong := clean.result()) is not None:
            faults.append(f"seed {wrong.seed} fails without a bug: {wrong.text}")
    for bug, catch in zip(hunted, catches, strict=True):
        name = f"{bug['number']:3} {bug['name']}"
        if catch is None:
            faults.append(f"{name}: not caught within {bug['seeds_max']} seeds")
            print(f"{name:64} NOT CAUGHT")
            continue
        print(f"{name:64} {catch.rule:16} seed {catch.seed:>5}  {catch.text[:120]}")
        if arguments.write:
            bug["caught_at"] = int(catch.seed) if catch.seed.isdigit() else catch.seed
            bug["caught_by"] = [catch.rule]
    if arguments.write and not faults:
        text = json.dumps(bugs, indent=2, ensure_ascii=False) + "\n"
        TABLE.write_text(text, encoding="utf-8")
    if not wanted:
        faults += stale_cases(arguments.program)
    for fault in faults:
        print(f"planted bugs: {fault}", file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
