"""Promises 1, 4 and 5: readers get what is stored, unchanged, in its order, and without gaps."""

from __future__ import annotations

import math
from collections import defaultdict
from itertools import pairwise
from typing import NamedTuple

from . import causes
from .causes import CONFIRM_S, Cause, Findings, describe
from .record import Frames, Program, Topic

# Without receipts, the front must allow for what a library has read and not queued yet.
READ_BUFFER_MESSAGES = 1000


def _causes_of_miss(reader: Program) -> list[Cause]:
    return [causes.BEYOND_RESEND] if reader.resend < reader.queue else []


def _held_back(reader: Program) -> int:
    """Return how many confirmed messages may come again: `resend`, and two outside the queue."""
    if reader.type == "rep" or not reader.resend:
        return 0
    return reader.resend + 2 + (0 if reader.gives_receipts else READ_BUFFER_MESSAGES)


class _Subscription:
    """Follows a subscriber through the stored messages that match its prefix."""

    def __init__(self, topic: Topic, reader: Program, findings: Findings) -> None:
        self._reader = reader
        self._findings = findings
        self._promise = 5 if reader.is_named else 4
        self._due = [
            each.frames for each in topic.stored if each.frames[0].startswith(reader.prefix)
        ]
        times = topic.times()
        self._times = [times[frames] for frames in self._due]

    def check(self) -> None:
        positions = {frames: position for position, frames in enumerate(self._due)}
        expected = 0  # the position after that of the last message
        unseen = 0  # the position after the highest so far
        for event in self._reader.received():
            position = positions.get(event.frames)
            if position is None:
                text = f"got {describe(event.frames)}, which is not stored or does not match"
                self._findings.violate(1, self._reader.name, text)
                continue
            if position < expected:
                self._check_return(position, expected, event.time)
            self._check_gap(range(unseen, position), event.time)
            expected = position + 1
            unseen = max(unseen, expected)
        self._check_gap(range(unseen, len(self._due)), math.inf)

    def _time_of(self, position: int) -> float:
        return self._times[position] if position < len(self._times) else math.inf

    def _check_gap(self, gap: range, seen_at: float) -> None:
        reader, explain = self._reader, self._findings.explain
        allowed = _causes_of_miss(reader) if reader.is_named else [causes.NOT_SUBSCRIBED]
        for position in gap:
            time = self._times[position]
            # With `resend`, a message is lost only if that many later ones were sent too.
            newest = self._time_of(position + reader.resend) if reader.is_named else time
            if explain(allowed, [reader], time, newest, struck_by=seen_at):
                continue
            if not explain([causes.PRUNED], [], time):
                text = f"missed {describe(self._due[position])}, stored at {time:.3f}"
                self._findings.violate(self._promise, reader.name, text)

    def _check_return(self, position: int, expected: int, seen_at: float) -> None:
        reader = self._reader
        if reader.is_named:
            may_have_reconnected = self._findings.may_have_reconnected(reader, seen_at)
            held_back = (
                0 if reader.acknowledges and not may_have_reconnected else _held_back(reader)
            )
            cause, oldest = causes.UNCONFIRMED, self._time_of(position + held_back) + CONFIRM_S
        else:
            cause, oldest = causes.UNKNOWN_START, self._time_of(position)
        if not self._findings.explain(
            [cause], [reader], oldest, seen_at, struck_by=seen_at, count=expected - position
        ):
            text = f"went back by {expected - position} to {describe(self._due[position])}"
            self._findings.violate(self._promise, reader.name, f"{text}, at {seen_at:.3f}")


def check_subscriber(topic: Topic, reader: Program, findings: Findings) -> None:
    _Subscription(topic, reader, findings).check()


class _Delivery(NamedTuple):
    time: float
    member: Program
    final_at: float  # Then the member had got so many later messages that this one was finished.


def _deliveries_of(members: list[Program]) -> dict[Frames, list[_Delivery]]:
    deliveries = defaultdict(list)
    for member in members:
        events = member.received()
        for at, event in enumerate(events):
            later = at + _held_back(member)
            final_at = events[later].time if later < len(events) else math.inf
            deliveries[event.frames].append(_Delivery(event.time, member, final_at))
    return deliveries


def _explain_repeat(first: _Delivery, second: _Delivery, findings: Findings) -> bool:
    allowed = [causes.UNCONFIRMED, *([causes.LEASE_ENDED] if first.member.type == "rep" else [])]
    if findings.explain(
        allowed, [first.member], first.final_at + CONFIRM_S, first.time, struck_by=second.time
    ):
        return True
    # A socket keeps its queue when its connection ends, so the first copy may be taken last.
    return findings.explain(allowed, [second.member], first.time, second.time, struck_by=first.time)


def check_deliveries(topic: Topic, members: list[Program], findings: Findings) -> set[Frames]:
    """Check that a group got only stored messages, and twice only for a cause. Return them all."""
    times = topic.times()
    deliveries = _deliveries_of(members)
    for frames, each in deliveries.items():
        subject = describe(frames)
        if frames not in times:
            findings.violate(1, each[0].member.name, f"got {subject}, which is not stored")
            continue
        for first, second in pairwise(sorted(each, key=lambda delivery: delivery.time)):
            if not _explain_repeat(first, second, findings):
                text = f"{subject} was delivered at {first.time:.3f} and at {second.time:.3f}"
                findings.violate(6, topic.name, text)
    return set(deliveries)


def check_pullers(topic: Topic, findings: Findings) -> None:
    pullers = topic.of_type("pull")
    delivered = check_deliveries(topic, pullers, findings)
    for frames, time in topic.times().items():
        if frames in delivered:
            continue
        if not any(findings.explain(_causes_of_miss(each), [each], time) for each in pullers):
            findings.violate(5, topic.name, f"no PULL got {describe(frames)}, stored at {time:.3f}")
