"""Shows that the simulator's checkers catch every planted bug, and how soon.

Usage: run.py PROGRAM [--write] [--jobs N] [--bugs N,N… | --quick]

PROGRAM is planted_sim, or planted_quick with --quick. Prints one line for a bug: who caught it, and
where. docs/internals/planted-bugs.md says what is tried, and in which order. --write records the
results in bugs.json, and gives a new seed to each case that no longer shows its bug.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
TABLE = ROOT / "tests/planted/bugs.json"
CASES = ROOT / "tests/sim/cases"
# quick/CMakeLists.txt names the same modules.
QUICK_MODULES = (
    "core/paxos/",
    "core/kv/",
    "core/engine/",
    "disk/history/",
    "disk/upkeep/",
    "servers/node/service/",
)
# --quick takes only bugs that show this soon, so that it stays short when the traces have changed.
QUICK_SEED_MAX = 50
CLEAN_SEEDS = 50
RENEWAL_SEEDS_MAX = 1000
# For a masked bug that is asked for by its number.
DEFAULT_SEEDS_MAX = 3000

Bug = dict[str, Any]


@dataclass(frozen=True)
class Catch:
    """Where a bug has shown, and which rule it broke."""

    place: int | str  # a seed, "case" or "test"
    rule: str
    text: str


class Escaped(Exception):
    """A bug has not shown where it must."""


def play(program: Path, number: int, option: str, what: str) -> Catch | None:
    """Plays seeds, or a case, with a bug until it is caught. Bug 0 is none."""
    command = [str(program), "--bug", str(number), option, what]
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode not in (0, 1):
        raise SystemExit(f"{' '.join(command)}: exit code {done.returncode}: {done.stderr}")
    if done.returncode == 1:
        return None
    _, seed, rule, text = done.stdout.rstrip("\n").split("\t", 3)
    return Catch(int(seed) if option == "--seeds" else "case", rule, text)


def catch_in_test(program: Path, number: int, test: str) -> Catch:
    """Demands that a scenario test passes without the bug, and fails with it."""

    def passes(bug: int) -> bool:
        scenarios = program.resolve().with_name("planted_scenarios")
        command = [str(scenarios), str(bug), f"--gtest_filter={test}"]
        return subprocess.run(command, cwd=ROOT, capture_output=True, check=False).returncode == 0

    if not passes(0):
        raise Escaped(f"{test} fails without the bug")
    if passes(number):
        raise Escaped(f"{test} passes with the bug, or does not exist")
    return Catch("test", "scenario", test)


def renew_case(program: Path, number: int, path: Path) -> Catch | None:
    """Looks for another seed with which the settings of a case show its bug, and stores it."""
    plan = json.loads(path.read_text(encoding="utf-8"))
    with tempfile.TemporaryDirectory() as folder:
        trial = Path(folder) / path.name
        for seed in range(1, RENEWAL_SEEDS_MAX + 1):
            text = json.dumps(plan | {"seed": seed}, separators=(",", ":")) + "\n"
            trial.write_text(text, encoding="utf-8")
            if catch := play(program, number, "--case", str(trial)):
                if wrong := play(program, 0, "--case", str(trial)):
                    raise Escaped(f"{path.name} fails with seed {seed} and no bug: {wrong.text}")
                path.write_text(text, encoding="utf-8")
                return catch
    return None


def catch_in_case(program: Path, number: int, path: Path, renews: bool) -> Catch:
    """Demands that a stored case shows its bug."""
    if catch := play(program, number, "--case", str(path)):
        return catch
    if renews and (catch := renew_case(program, number, path)):
        return catch
    raise Escaped(f"{path.name} no longer shows it; see {CASES.relative_to(ROOT)}/README.md")


def catch_in_seeds(program: Path, bug: Bug) -> Catch:
    """Plays the recorded seed, and if that finds nothing, the seeds from 1 on."""
    recorded = bug.get("caught_at")
    seeds_max = bug["seeds_max"] or DEFAULT_SEEDS_MAX
    ranges = [f"{recorded}..{recorded}"] if isinstance(recorded, int) else []
    for seeds in [*ranges, f"1..{seeds_max}"]:
        if catch := play(program, bug["number"], "--seeds", seeds):
            return catch
    raise Escaped(f"not caught within {seeds_max} seeds")


def hunt(program: Path, bug: Bug, renews: bool) -> Catch:
    """Catches a bug in its test, or else in all its cases, or else in a seed."""
    number = bug["number"]
    if "test" in bug:
        return catch_in_test(program, number, bug["test"])
    cases = sorted(CASES.glob(f"{number}-*.json"))
    catches = [catch_in_case(program, number, path, renews) for path in cases]
    return catches[0] if catches else catch_in_seeds(program, bug)


def is_quick(bug: Bug) -> bool:
    """Whether planted_quick has the bug, and a seed shows it soon."""
    seed = bug.get("caught_at")
    is_compiled = bug["file"].startswith(QUICK_MODULES) and bug["file"].endswith(".cpp")
    return is_compiled and isinstance(seed, int) and seed <= QUICK_SEED_MAX


def parse_arguments() -> argparse.Namespace:
    """Reads the command line."""
    parser = argparse.ArgumentParser(description="Hunts the planted bugs")
    parser.add_argument("program", type=Path)
    parser.add_argument("--write", action="store_true")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--bugs", help="numbers, with commas; default: all that are not masked")
    choice.add_argument("--quick", action="store_true", help="the frequent bugs of planted_quick")
    return parser.parse_args()


def choose_bugs(bugs: list[Bug], arguments: argparse.Namespace) -> list[Bug]:
    """Returns the bugs that the command line asks for."""
    if arguments.bugs:
        wanted = {int(number) for number in arguments.bugs.split(",")}
        return [bug for bug in bugs if bug["number"] in wanted]
    if arguments.quick:
        return [bug for bug in bugs if is_quick(bug)]
    return [bug for bug in bugs if "masked_by" not in bug]


def main() -> int:
    """Hunts the bugs."""
    arguments = parse_arguments()
    program = arguments.program.resolve()
    bugs: list[Bug] = json.loads(TABLE.read_text(encoding="utf-8"))
    hunted = choose_bugs(bugs, arguments)
    faults: list[str] = []
    with ThreadPoolExecutor(arguments.jobs) as pool:
        clean = pool.submit(play, program, 0, "--seeds", f"1..{CLEAN_SEEDS}")
        hunts = [pool.submit(hunt, program, bug, arguments.write) for bug in hunted]
        if wrong := clean.result():
            faults.append(f"seed {wrong.place} fails without a bug: {wrong.text}")
        for bug, result in zip(hunted, hunts, strict=True):
            name = f"{bug['number']:3} {bug['name']}"
            try:
                catch = result.result()
            except Escaped as reason:
                faults.append(f"{name}: {reason}")
                print(f"{name:72} NOT CAUGHT", flush=True)
                continue
            print(f"{name:72} {catch.rule:12} {catch.place:>5}  {catch.text[:120]}", flush=True)
            bug["caught_at"], bug["caught_by"] = catch.place, [catch.rule]
    if arguments.write and not wrong:
        TABLE.write_text(json.dumps(bugs, indent=2, ensure_ascii=False) + "\n", encoding="utf-8")
    for fault in faults:
        print(f"planted bugs: {fault}", file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
