"""Looks for the fewest faults and workers with which a check still fails."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from dataclasses import replace

from paxledger.lab.checks.findings import Strike
from paxledger.lab.checks.report import Report
from paxledger.lab.checks.setup import Setup
from paxledger.lab.schedule import at

_LEAD_S = 0.2  # A run lasts this long before its first fault.
_TAIL_S = 1.0  # A run continues this long after its last fault.

Candidate = tuple[list[Strike], dict[str, int]]


def shrink(best: Report, setup: Setup, run: Callable[[Setup], Report], timeout: float) -> Report:
    """Take the first smaller run that fails in the same way, until there is none."""
    end = time.monotonic() + timeout
    tried = set()
    candidates = _smaller(best)
    while time.monotonic() < end and (candidate := next(candidates, None)):
        faults, workers = candidate
        key = tuple(str(each.action.action) for each in faults), *workers.values()
        if key in tried:
            continue
        tried.add(key)
        report = run(_setup_of(candidate, setup, best))
        if report.verdict == "failed" and report.cause == best.cause:
            best = report
            candidates = _smaller(report)
    return best


def _smaller(report: Report) -> Iterator[Candidate]:
    """Yield what has fewer faults or fewer workers, the largest steps first."""
    faults = report.faults
    workers = report.workers
    own = [each for each in faults if each.target == report.writer]
    kinds = [[f for f in faults if f.kind == kind] for kind in sorted({f.kind for f in faults})]
    halves = [faults[len(faults) // 2 :], faults[: len(faults) // 2]]
    for fewer in ([], own[-1:], faults[-1:], *kinds, *halves):
        if len(fewer) < len(faults):
            yield fewer, workers
    for role, count in workers.items():
        for smaller in sorted({1, 2, count // 2, count - 1} & set(range(1, count))):
            yield faults, {**workers, role: smaller}
    for place in range(len(faults)):
        yield faults[:place] + faults[place + 1 :], workers


def _setup_of(candidate: Candidate, setup: Setup, best: Report) -> Setup:
    faults, workers = candidate
    early = max(0.0, faults[0].start - _LEAD_S) if faults else 0.0
    schedule = [
        at(round(f.start - early, 3), f.action.action, duration=f.action.duration) for f in faults
    ]
    last = max((each.end - early for each in faults), default=0.0)
    # What took some time without any fault may take longer in the next run.
    quiet = 0.0 if best.faults else min(setup.duration, 3 * (best.time or setup.duration))
    roles = {name: replace(role, workers=workers[name]) for name, role in setup.roles.items()}
    return replace(setup, roles=roles, faults=schedule, duration=max(last + _TAIL_S, quiet))
