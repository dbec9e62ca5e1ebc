"""How well `lab.check` finds the mistakes of bench/mistakes.py, and how fast it starts and judges.

It exits with 1 unless each mistake is found for 9 of 10 seeds, every twin is ok, a check starts
within 2 s, and judging takes less time than the run.
"""

from __future__ import annotations

import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from mistakes import PAIRS
from option_types import Options
from paxledger import Client, lab
from results import Figure, Figures, GoalMissedError

_FOUND_MIN = 0.9
_START_MAX_S = 2.0
_BURST = 200


@dataclass
class Outcome:
    """The reports of a pair, with one of each program for each seed."""

    name: str
    mistaken: list[lab.Report]
    repaired: list[lab.Report]

    @property
    def finds(self) -> list[lab.Report]:
        """The reports that name the mistake with its expected cause."""
        return [each for each in self.mistaken if PAIRS[self.name].is_found_by(each)]

    @property
    def meets_goals(self) -> bool:
        """Whether the mistake is found often enough, and its twin is always ok."""
        is_found = len(self.finds) >= _FOUND_MIN * len(self.mistaken)
        return is_found and all(each.ok for each in self.repaired)

    def figures(self) -> Figures:
        """Yield the rows of this pair."""
        seeds = len(self.mistaken)
        yield Figure(f"{self.name}: found, of {seeds} seeds", len(self.finds))
        for report in self.finds:
            yield Figure(f"{self.name}: found after, s", report.duration)
        yield Figure(f"{self.name}: twin ok, of {seeds}", sum(each.ok for each in self.repaired))
        for report in self.repaired:
            yield Figure(f"{self.name}: revisions of the twin", report.revisions)


def check_pair(name: str, seeds: range, duration: float) -> Outcome:
    """Check both programs, and print each report that blames the repaired one."""
    mistaken, twins = (
        [PAIRS[name].check(repaired=repaired, seed=seed, duration=duration) for seed in seeds]
        for repaired in (False, True)
    )
    for report in twins:
        if not report.ok:
            print(report, file=sys.stderr)
    return Outcome(name, mistaken, twins)


def _burst(db: Client) -> None:
    for future in [db.futures.increment(f"counter/{n % 10}") for n in range(_BURST)]:
        future.result()


def measure_judging(duration: float) -> lab.Report:
    """Check a program that writes as fast as it can."""

    def counts(state: Any) -> bool:
        return all(value > 0 for value in state.values())

    return lab.check(_burst, always=counts, codec="json", duration=duration, seed=1)


def find_mistakes(_: Path, options: Options) -> Figures:
    """Check the chosen pairs, and then a program with pipelined writes."""
    if unknown := set(options.pairs) - PAIRS.keys():
        sys.exit(f"unknown pair {min(unknown)!r}; choose from {', '.join(PAIRS)}")
    seeds = range(options.first_seed, options.first_seed + options.seeds)
    reports: list[lab.Report] = []
    missed = []
    for name in options.pairs or list(PAIRS)[: 1 if options.tiny else None]:
        outcome = check_pair(name, seeds, options.duration)
        yield from outcome.figures()
        reports += outcome.mistaken + outcome.repaired
        if not outcome.meets_goals:
            missed.append(name)

    for report in reports:
        yield Figure("start of a check, s", report.started_in)
    share = max((each.judged_in / each.duration for each in reports if each.ok), default=0.0)
    yield Figure("longest judging, × the time of its run", share)
    fast = measure_judging(options.duration)
    yield Figure("pipelined writes: revisions", fast.revisions)
    yield Figure("pipelined writes: judging, × the time of the run", fast.judged_in / fast.duration)

    if max(each.started_in for each in reports) >= _START_MAX_S:
        missed.append("the time to start")
    if share >= 1 or fast.judged_in >= fast.duration:
        missed.append("the time to judge")
    if not fast.ok:
        missed.append(f"pipelined writes ({fast.verdict})")
    if missed:
        raise GoalMissedError(f"these miss their goals: {', '.join(missed)}")
