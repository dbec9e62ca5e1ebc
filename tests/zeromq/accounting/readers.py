"""Promises 1, 4 and 5: readers get what is stored, unchanged, in its order, and without gaps."""

from __future__ import annotations

import math
from collections import defaultdict

from . import causes
from .causes import CONFIRM_S, Cause, Findings, describe
from .record import Frames, Program, Topic

DOUBLES = (causes.UNCONFIRMED, causes.LEASE_ENDED)


def _causes_of_miss(reader: Program) -> list[Cause]:
    return [causes.IN_THE_QUEUE if reader.gives_receipts else causes.NO_RECEIPT]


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
            newest = self._time_of(position + reader.resend)
            if explain(allowed, [reader], time, newest, struck_by=seen_at):
                continue
            if not explain([causes.PRUNED], [], time):
                text = f"missed {describe(self._due[position])}, stored at {time:.3f}"
                self._findings.violate(self._promise, reader.name, text)

    def _check_return(self, position: int, expected: int, seen_at: float) -> None:
        reader = self._reader
        oldest_unconfirmed = self._time_of(position + reader.resend + bool(reader.resend))
        if not reader.is_named or not self._findings.explain(
            DOUBLES,
            [reader],
            oldest_unconfirmed + CONFIRM_S,
            seen_at,
            struck_by=seen_at,
            count=expected - position,
        ):
            text = f"went back by {expected - position} to {describe(self._due[position])}"
            self._findings.violate(self._promise, reader.name, f"{text}, at {seen_at:.3f}")


def check_subscriber(topic: Topic, reader: Program, findings: Findings) -> None:
    _Subscription(topic, reader, findings).check()


def check_deliveries(topic: Topic, members: list[Program], findings: Findings) -> set[Frames]:
    """Check that a group got only stored messages, and twice only for a cause. Return them all."""
    times = topic.times()
    deliveries: dict[Frames, list[tuple[float, Program]]] = defaultdict(list)
    for member in members:
        for event in member.received():
            deliveries[event.frames].append((event.time, member))

    for frames, each in deliveries.items():
        if frames not in times:
            findings.violate(1, each[0][1].name, f"got {describe(frames)}, which is not stored")
            continue
        each.sort(key=lambda delivery: delivery[0])
        for (earlier, first), (later, _) in zip(each, each[1:], strict=False):
            oldest = earlier + CONFIRM_S
            if not findings.explain(DOUBLES, [first], oldest, times[frames], struck_by=later):
                text = f"{describe(frames)} was delivered at {earlier:.3f} and at {later:.3f}"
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
