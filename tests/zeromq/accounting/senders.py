"""Promises 1 and 2: the cluster has what was sent, unchanged, once, and in the order of sending."""

from __future__ import annotations

import math
from collections import Counter

from . import causes
from .causes import Cause, Findings, describe
from .record import GAVE_UP, SENDERS, Frames, Program, Stored, Topic


def check_senders(topic: Topic, findings: Findings) -> None:
    senders = topic.of_type(*SENDERS)
    sent = {event.frames for sender in senders for event in sender.sent()}
    for frames, count in Counter(each.frames for each in topic.stored).items():
        if frames not in sent:
            findings.violate(1, topic.name, f"{describe(frames)} is stored, and was never sent")
        if count > 1:
            findings.violate(2, topic.name, f"{describe(frames)} is stored {count} times")

    stored = {each.frames: each for each in topic.stored}
    for sender in senders:
        _check_order(sender, stored, findings)
        # For the other types, a reply is what promises that a message is stored.
        if sender.type not in ("req", "dealer"):
            _check_losses(sender, stored, findings)


def _causes_of_loss(sender: Program) -> list[Cause]:
    found = [causes.ON_ITS_WAY, causes.NEVER_LEFT]
    if not sender.stops_cleanly:
        found.append(causes.HALF_WRITTEN)
    # The answer to a heartbeat resets a connection that the sender has closed.
    if not sender.lingers or sender.has_heartbeat:
        found.append(causes.CLOSED_EARLY)
    if sender.type != "push":
        found.append(causes.UNCONNECTED)
    return found


def _check_losses(sender: Program, stored: dict[Frames, Stored], findings: Findings) -> None:
    # A fault cannot have taken a message if the next one was stored before it struck.
    next_stored_at = math.inf
    allowed = _causes_of_loss(sender)
    for event in reversed(sender.sent()):
        if event.frames in stored:
            next_stored_at = stored[event.frames].time or math.inf
        elif not findings.explain(allowed, [sender], event.time, struck_by=next_stored_at):
            text = f"{describe(event.frames)}, sent at {event.time:.3f}, is not stored"
            findings.violate(2, sender.name, text)


def _check_order(sender: Program, stored: dict[Frames, Stored], findings: Findings) -> None:
    reconnections = [event.time for event in sender.events if event.what == GAVE_UP]
    allowed = [causes.RECONNECTED]
    lowest_later: Stored | None = None
    for event in reversed(sender.sent()):
        message = stored.get(event.frames)
        if message is None:
            continue
        if lowest_later is None or message.number < lowest_later.number:
            lowest_later = message
            continue
        overtaken_at = lowest_later.time or math.inf
        if any(event.time <= time <= overtaken_at for time in reconnections):
            findings.explained[causes.RECONNECTED.text] += 1
        elif not findings.explain(allowed, [sender], event.time, struck_by=overtaken_at):
            text = f"{describe(message.frames)} is stored after {describe(lowest_later.frames)}"
            findings.violate(2, sender.name, text)
