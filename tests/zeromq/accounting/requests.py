"""Promises 3 and 6: a reply means stored, and a request has one reply, which a worker gave."""

from __future__ import annotations

from collections import defaultdict

from . import causes
from .causes import Findings, describe
from .readers import check_deliveries
from .record import GAVE_UP, RECEIVED, SENT, Event, Frames, Program, Topic, split_envelope


def _answers_of_req(requester: Program) -> list[tuple[Event, list[Event]]]:
    """Return each request with the events before the next one."""
    pairs: list[tuple[Event, list[Event]]] = []
    for event in requester.events:
        if event.what == SENT:
            pairs.append((event, []))
        else:
            pairs[-1][1].append(event)
    return pairs


def _answers_of_dealer(dealer: Program, findings: Findings) -> list[tuple[Event, list[Event]]]:
    """Return each request with the replies that have its envelope, all without it."""
    replies: dict[Frames, list[Event]] = defaultdict(list)
    for event in dealer.received():
        envelope, frames = split_envelope(event.frames)
        replies[envelope].append(event._replace(frames=frames))
    pairs = []
    for event in dealer.events:
        if event.what == SENT:
            envelope, frames = split_envelope(event.frames)
            pairs.append((event._replace(frames=frames), replies.pop(envelope, [])))
    for envelope in replies:
        findings.violate(3, dealer.name, f"a reply has the unknown envelope {describe(envelope)}")
    return pairs


def check_requester(topic: Topic, requester: Program, findings: Findings) -> None:
    numbers = {each.frames: each.number for each in topic.stored}
    workers = topic.of_type("rep")
    is_req = requester.type == "req"
    pairs = _answers_of_req(requester) if is_req else _answers_of_dealer(requester, findings)
    for request, answers in pairs:
        subject = describe(request.frames)
        replies = [event.frames for event in answers if event.what == RECEIVED]
        number = numbers.get(request.frames)
        if not replies:
            if any(event.what == GAVE_UP for event in answers):
                has_cause = findings.explain(
                    [causes.CUT_OFF, causes.TIMED_OUT], [requester, *workers], request.time
                )
            else:
                has_cause = findings.explain([causes.CUT_OFF], [requester], request.time)
            if not has_cause:
                text = f"{subject}, sent at {request.time:.3f}, got no reply"
                findings.violate(3, requester.name, text)
        elif number is None:
            findings.violate(3, requester.name, f"{subject} got {replies}, and is not stored")
        elif not workers:
            if replies != [(str(number).encode(),)]:
                findings.violate(3, requester.name, f"{subject} is {number}, and got {replies}")
        elif number > topic.pruned_through and replies != topic.replies.get(number):
            text = f"{subject} got {replies}, and stored is {topic.replies.get(number)}"
            findings.violate(6, requester.name, text)
        elif [reply[1:] for reply in replies] != [request.frames]:
            findings.violate(6, requester.name, f"{subject} got {replies}")


def check_workers(topic: Topic, findings: Findings) -> None:
    """A worker's reply is a frame that differs for each run, and then the request."""
    workers = topic.of_type("rep")
    delivered = check_deliveries(topic, workers, findings)
    given = {event.frames for worker in workers for event in worker.sent()}
    for request in topic.stored:
        subject = describe(request.frames)
        replies = topic.replies.get(request.number, [])
        if request.frames not in delivered:
            findings.violate(6, topic.name, f"no worker got {subject}")
        elif request.number <= topic.pruned_through and not replies:
            continue
        elif len(replies) != 1:
            findings.violate(6, topic.name, f"{subject} has {len(replies)} stored replies")
        elif replies[0] not in given or replies[0][1:] != request.frames:
            findings.violate(6, topic.name, f"no worker answered {subject} with {replies[0]}")
    for number in topic.replies.keys() - {request.number for request in topic.stored}:
        findings.violate(6, topic.name, f"a reply is stored for {number}, which is no request")
