"""Prints one table for the steps of scripts/test, their slowest tests, and their total.

Usage: summarize_tests.py FOLDER [STEP…]     default: all steps that have a result, oldest first

FOLDER has a subfolder for each step. Its file `result` holds the verdict, the seconds and the
commit. Its XML files are the JUnit reports of pytest and GoogleTest.
"""

from __future__ import annotations

import re
import sys
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

OUTCOMES = ("passed", "failed", "skipped")
SLOWEST_COUNT = 10
REASON_LENGTH_MAX = 600


@dataclass(frozen=True)
class Case:
    """One test of a report."""

    name: str
    outcome: str
    seconds: float
    reason: str = ""  # why it has failed


@dataclass(frozen=True)
class Step:
    """What one step has left in its folder."""

    name: str
    verdict: str
    seconds: int
    cases: list[Case]

    def counts(self) -> Counter[str]:
        """Count its tests by outcome. A step that fails outside of its tests is one failure."""
        counts = Counter(case.outcome for case in self.cases)
        if self.verdict == "failed" and not counts["failed"]:
            counts["failed"] = 1
        return counts


def outcome_of(case: ElementTree.Element) -> str:
    """Return one of OUTCOMES for an element `testcase`."""
    tags = {child.tag for child in case}
    if tags & {"failure", "error"}:
        return "failed"
    return "skipped" if "skipped" in tags or case.get("status") == "notrun" else "passed"


def reason_of(case: ElementTree.Element) -> str:
    """Return the beginning of the message of a failure, and the places that pytest names."""
    failure = next((child for child in case if child.tag in ("failure", "error")), None)
    if failure is None:
        return ""
    message = " ".join(failure.get("message", "").split())[:REASON_LENGTH_MAX]
    places = re.findall(r"(?m)^(\S+\.py:\d+):", failure.text or "")
    return f"{message} ({', '.join(places)})" if places else message


def read_report(file: Path) -> list[Case]:
    """Return the tests of a report. A runner that was killed may have left half of one."""
    try:
        root = ElementTree.parse(file).getroot()
    except ElementTree.ParseError:
        return [Case(f"{file.name} is incomplete", "failed", 0)]
    return [
        Case(
            f"{case.get('classname')}.{case.get('name')}",
            outcome_of(case),
            float(case.get("time", "0")),
            reason_of(case),
        )
        for case in root.iter("testcase")
    ]


def read_step(folder: Path) -> Step:
    """Return what the folder of a step says."""
    if not (folder / "result").exists():
        return Step(folder.name, "not run", 0, [])
    verdict, seconds, _commit = (folder / "result").read_text().split()
    cases = [case for file in sorted(folder.glob("*.xml")) for case in read_report(file)]
    return Step(folder.name, verdict, int(seconds), cases)


def clock(seconds: int) -> str:
    """Return a time such as 4m07s."""
    return f"{seconds // 60}m{seconds % 60:02d}s"


def describe(counts: Counter[str]) -> str:
    """Return the counts in the words that test runners use."""
    return ", ".join(f"{counts[outcome]} {outcome}" for outcome in OUTCOMES)


def summary(steps: list[Step]) -> list[str]:
    """Return the lines to print."""
    cases = [case for step in steps for case in step.cases]
    lines = []
    if cases:
        slowest = sorted(cases, key=lambda case: -case.seconds)[:SLOWEST_COUNT]
        lines += ["Slowest tests:", *(f"{case.seconds:8.1f}s  {case.name}" for case in slowest), ""]
    if failed := [case for case in cases if case.outcome == "failed"]:
        described = (f"  {case.name}\n      {case.reason}".rstrip() for case in failed)
        lines += ["Failed tests:", *described, ""]

    lines.append(f"{'STEP':<15}{'RESULT':<9}{'TIME':>8}  TESTS")
    for step in steps:
        tests = len(step.cases) or ""
        lines.append(f"{step.name:<15}{step.verdict:<9}{clock(step.seconds):>8}  {tests}".rstrip())
    lines.append(f"{'all':<24}{clock(sum(step.seconds for step in steps)):>8}")
    total = sum((step.counts() for step in steps), Counter[str]())
    return [*lines, describe(total)] if total else lines


def main(folder: str, *names: str) -> None:
    """Print the summary."""
    results = sorted(Path(folder).glob("*/result"), key=lambda file: file.stat().st_mtime_ns)
    folders = [Path(folder, name) for name in names] or [file.parent for file in results]
    print("\n".join(summary([read_step(each) for each in folders])))


if __name__ == "__main__":
    main(*sys.argv[1:])
