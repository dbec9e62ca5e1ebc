"""Follows the jobs of consumer groups, to tell which of them an error has killed.

The keys of a group show how each job ends (docs/reference/topics.md), and the workers report why
an attempt failed. A report precedes its verdict on the way to the cluster, so it is known when the
job's end is judged. The token of the attempt ties the two together.

A dead job fails the check if its last attempt raised an error that no fault explains.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, NamedTuple

from paxledger.codecs import Undecodable
from paxledger.keys.entries import Change
from paxledger.lab.checks.findings import Attempt, Trouble

_JOB_KEY = re.compile(r"(.*)#topic/group/(.*)#(open|held|range|delayed|dead)/(\d{20})", re.DOTALL)
_RANGE_JOBS_MAX = 4000


class Job(NamedTuple):
    """A message, as one group has it."""

    topic: str
    group: str
    number: int

    def __str__(self) -> str:
        return f"job {self.number} of {self.topic!r}"


def _parse(key: str) -> tuple[Job, str] | None:
    """Return the job and the state that a key stands for."""
    found = _JOB_KEY.fullmatch(key)
    return (Job(found[1], found[2], int(found[4])), found[3]) if found else None


def _first_of_range(value: Any, last: Job) -> int:
    """Read the digits of a key `range/LAST`, which have passed through the codec of the check."""
    try:
        first = int(value.data if isinstance(value, Undecodable) else value)
    except (TypeError, ValueError):
        return last.number
    return min(max(first, last.number - _RANGE_JOBS_MAX + 1), last.number)


def _jobs_of_range(first: int, last: Job) -> set[Job]:
    return {last._replace(number=number) for number in range(first, last.number + 1)}


class Jobs:
    """The jobs that were given out during a check.

    Attributes:
        dead: How many have become dead letters, for whatever reason.
    """

    def __init__(self) -> None:
        self.dead = 0
        self._tokens: dict[Job, int] = {}  # the last attempt of each job that has not ended
        self._ranges: dict[Job, int] = {}  # the first number of each range, by its last job
        self._attempts: dict[Job, Attempt] = {}
        self._endings: list[tuple[Job, int, bool]] = []
        self._failing_groups: set[tuple[str, str]] = set()
        self._working_groups: set[tuple[str, str]] = set()

    def apply(self, changes: Sequence[Change]) -> None:
        """Take the changes of one revision."""
        left = self._follow_ranges(changes)
        entered = {}
        for change in changes:
            if (parsed := _parse(change.key)) is None or parsed[1] == "range":
                continue
            job, state = parsed
            if state == "held":
                if not change.deleted:
                    self._tokens[job] = change.revision
            elif change.deleted:
                left.add(job)
            else:
                entered[job] = state
        for job in left & self._tokens.keys():
            if entered.get(job) in ("delayed", "dead"):
                self._failing_groups.add(job[:2])
            if entered.get(job) in (None, "dead"):
                self._endings.append((job, self._tokens.pop(job), job in entered))

    def _follow_ranges(self, changes: Sequence[Change]) -> set[Job]:
        """Note the jobs that a take has given out in ranges. Return those that have left theirs."""
        before: set[Job] = set()
        after: set[Job] = set()
        for change in changes:
            if (parsed := _parse(change.key)) is None or parsed[1] != "range":
                continue
            last = parsed[0]
            if last in self._ranges:
                before |= _jobs_of_range(self._ranges.pop(last), last)
            if not change.deleted:
                self._ranges[last] = _first_of_range(change.value, last)
                after |= _jobs_of_range(self._ranges[last], last)
        for job in after - before:
            self._tokens[job] = changes[0].revision
        return before - after

    def note(self, attempt: Attempt) -> None:
        """Take an attempt that was rejected, or that raised an error which no fault explains."""
        if parsed := _parse(attempt.key):
            job, _ = parsed
            if job not in self._attempts or self._attempts[job].token < attempt.token:
                self._attempts[job] = attempt

    def killed(self) -> list[Trouble]:
        """Judge the jobs that have ended since the last call, and return what killed any."""
        troubles = []
        for job, token, is_dead in self._endings:
            self.dead += is_dead
            attempt = self._attempts.pop(job, None)
            if not is_dead:
                self._working_groups.add(job[:2])
            elif attempt is not None and attempt.token == token:
                if attempt.trouble is None:
                    self._working_groups.add(job[:2])
                else:
                    attempt.trouble.victim = str(job)
                    troubles.append(attempt.trouble)
        self._endings.clear()
        return troubles

    def undecided(self) -> dict[Job, Trouble]:
        """Return the jobs that have raised an unexplained error, and will be tried again."""
        return {
            job: attempt.trouble
            for job, attempt in self._attempts.items()
            if attempt.trouble is not None and job in self._tokens
        }

    def is_open(self, job: Job) -> bool:
        """Return whether a job that was given out is neither done nor dead."""
        return job in self._tokens

    def groups_without_success(self) -> list[tuple[str, str]]:
        """Return topic and group wherever jobs have failed, and none was done or rejected."""
        return sorted(self._failing_groups - self._working_groups)
