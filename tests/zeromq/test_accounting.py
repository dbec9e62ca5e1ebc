"""The accounting finds each kind of error, and excuses only what a fault in its window explains."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable

import pytest

from accounting import audit
from accounting.record import Event, Fault, Frames, Kind, Program, Stored, Topic
from middles import Proxy, loopback
from ports import PortBlock
from waiting import wait_until

# In the invented records, the message N is sent at the second N, and has the number 100 + N.
ALL = range(40)


def message(number: int) -> Frames:
    return (b"sender %d" % number,)


def without(*numbers: int) -> list[int]:
    return [number for number in ALL if number not in numbers]


def fault(kind: Kind, program: str = "") -> Fault:
    return Fault(kind, since=18, struck=20.5, until=26, program=program)


def topic_of(sender: str = "push", stored: Iterable[int] = ALL, **facts: object) -> Topic:
    events = [Event(number, ">", message(number)) for number in ALL]
    messages = [Stored(100 + at, message(number), number + 0.1) for at, number in enumerate(stored)]
    return Topic("topic", [Program("sender", sender, events=events, **facts)], messages)


def read(numbers: Iterable[int], kind: str = "sub", **facts: object) -> Topic:
    """Return a topic with a reader. What comes again arrives a second after the newest."""
    events, newest = [], -1
    for number in numbers:
        events.append(Event(number + 0.2 if number > newest else newest + 1, "<", message(number)))
        newest = max(newest, number)
    topic = topic_of()
    topic.programs.append(Program("reader", kind, events=events, **facts))
    return topic


def named(numbers: Iterable[int], **facts: object) -> Topic:
    return read(numbers, is_named=True, **facts)


def back_to(number: int) -> list[int]:
    return [*range(21), *range(number, len(ALL))]


KILL, STOP, NODES = fault(Kind.FRONT_KILL), fault(Kind.FRONT_STOP), fault(Kind.NODES)
PAUSE, RELOAD = fault(Kind.FRONT_PAUSE), fault(Kind.FRONT_RELOAD)
READER_KILL, READER_CUT = fault(Kind.PROGRAM_KILL, "reader"), fault(Kind.LINK_CUT, "reader")
READER_STALL = fault(Kind.PROGRAM_STALL, "reader")
SENDER_CUT, SENDER_STALL = fault(Kind.LINK_CUT, "sender"), fault(Kind.LINK_STALL, "sender")
CLOSE = fault(Kind.SOCKET_CLOSE, "sender")

# Each case has a record, a fault, and the promise that is broken, or None.
CASES = {
    "PUSH loses in a crash": (topic_of(stored=without(20, 21)), KILL, None),
    "PUSH loses at SIGTERM": (topic_of(stored=without(20)), STOP, 2),
    "PUSH loses with the nodes": (topic_of(stored=without(20)), NODES, 2),
    "PUSH loses before the window": (topic_of(stored=without(*range(17, 21))), KILL, 2),
    "PUSH loses before a stored one": (topic_of(stored=without(19)), KILL, 2),
    "PUSH loses its own queue": (topic_of(stored=without(*range(20, 26))), KILL, 2),
    "PUSH loses at a reload": (topic_of(stored=without(20), stops_cleanly=False), RELOAD, 2),
    "PUSH is cut off by SIGTERM": (topic_of(stored=without(20), stops_cleanly=False), STOP, None),
    "PUSH loses with its link": (topic_of(stored=without(20)), SENDER_CUT, None),
    "PUSH loses with another's link": (topic_of(stored=without(20)), READER_CUT, 2),
    "PUSH loses in a stall": (topic_of(stored=without(22)), SENDER_STALL, 2),
    "with heartbeats it may": (topic_of(stored=without(22), has_heartbeat=True), PAUSE, None),
    "but not with the nodes": (topic_of(stored=without(22), has_heartbeat=True), NODES, 2),
    "PUSH loses as it lingers": (topic_of(stored=without(20)), CLOSE, 2),
    "PUSH closes at once": (topic_of(stored=without(20), lingers=False), CLOSE, None),
    "PUB loses with the nodes": (topic_of("pub", without(22)), NODES, 2),
    "PUB loses until it is connected": (topic_of("pub", without(*range(20, 26))), STOP, None),
    "PUB loses after that": (topic_of("pub", without(*range(20, 28))), STOP, 2),
    "stored twice": (topic_of(stored=back_to(20)), KILL, 2),
    "stored out of order": (topic_of(stored=[*range(20), 21, 20, *range(22, 40)]), NODES, 2),
    "stored, and never sent": (topic_of(stored=range(41)), KILL, 1),
    "SUB misses while it is away": (read(without(20, 21)), KILL, None),
    "SUB misses while it is connected": (read(without(20, 21)), NODES, 4),
    "SUB misses at a reload": (read(without(20, 21)), RELOAD, 4),
    "SUB gets one twice": (read(back_to(20)), KILL, 4),
    "SUB misses the end": (read(range(39)), KILL, 4),
    "SUB gets what does not match": (read(ALL, prefix=b"sender 1"), KILL, 1),
    "a name misses in a crash": (named(without(20)), KILL, 5),
    "a name without receipts misses": (named(without(20), gives_receipts=False), KILL, 5),
    "a name loses its queue": (named(without(19, 20)), READER_KILL, 5),
    "without resend it may": (named(without(19, 20), resend=0), READER_KILL, None),
    "but not what came later": (named(without(20, 21), resend=0), READER_KILL, 5),
    "nor with its link": (named(without(20), resend=0), READER_CUT, 5),
    "nor by another's end": (named(without(20), resend=0), fault(Kind.PROGRAM_KILL, "other"), 5),
    "a name loses within its resend": (named(without(19, 20), resend=5), READER_KILL, 5),
    "a name gets the unconfirmed again": (named(back_to(19), resend=0), KILL, None),
    "a name goes back too far": (named(back_to(10), resend=3), KILL, 5),
    "a name goes back by its resend": (named(back_to(10), resend=10), KILL, None),
    "a name goes back with its link": (named(back_to(10)), READER_CUT, None),
    "a name goes back in a stall": (named(back_to(19)), READER_STALL, 5),
    "a name with heartbeats does": (named(back_to(19), has_heartbeat=True), READER_STALL, None),
    "a name goes back with the nodes": (named(back_to(19)), NODES, 5),
    "a name goes back in a pause": (named(back_to(19)), PAUSE, 5),
    "a name goes back at a reload": (named(back_to(19)), RELOAD, 5),
    "an acknowledged one returns": (named(back_to(10), acknowledges=True), READER_KILL, 5),
    "after a reconnect it may": (named(back_to(10), acknowledges=True), KILL, None),
    "PULL loses its queue": (read(without(20), "pull"), READER_KILL, 5),
    "PULL without resend may": (read(without(20), "pull", resend=0), READER_KILL, None),
    "PULL misses in a crash": (read(without(20), "pull", resend=0), KILL, 5),
    "PULL gets an unconfirmed one again": (read(back_to(19), "pull", resend=0), KILL, None),
    "PULL goes back by its resend": (read(back_to(10), "pull", resend=10), READER_KILL, None),
    "PULL goes back too far": (read(back_to(3), "pull", resend=3), READER_KILL, 6),
    "PULL goes back with the nodes": (read(back_to(19), "pull"), NODES, 6),
}


def broken_promises(topic: Topic, *faults: Fault) -> set[int]:
    return {int(text.split()[1][0]) for text in audit([topic], list(faults)).violations}


@pytest.mark.parametrize("case", CASES)
def test_a_record_is_judged_by_its_fault(case):
    topic, its_fault, promise = CASES[case]
    assert broken_promises(topic, its_fault) == ({promise} if promise else set())
    assert broken_promises(topic), "without a fault, nothing is excused"


@pytest.mark.parametrize("sender", ["push", "pub"])
def test_a_crash_excuses_older_messages_only_if_the_front_could_not_read_them(sender):
    topic = topic_of(sender, without(*range(12, 21)))
    crash = Fault(Kind.FRONT_KILL, since=10, struck=20.5, until=26)
    for kind, promises in (Kind.NODES, {2}), (Kind.FRONT_PAUSE, set()):
        earlier = Fault(kind, since=10, struck=11.5, until=26)
        assert broken_promises(topic, earlier, crash) == promises


def test_a_sub_without_a_name_goes_back_only_to_a_new_front_without_the_nodes():
    assert broken_promises(read(back_to(19)), STOP, NODES) == set()
    assert broken_promises(read(back_to(17)), STOP, NODES) == {4}
    for faults in [STOP], [NODES], [READER_CUT, NODES], [RELOAD, NODES]:
        assert broken_promises(read(back_to(19)), *faults) == {4}


def call(got: list[Frames], stored: list[Frames], runs: int = 1, is_stored: bool = True) -> Topic:
    """Return a topic with one request. With runs, it has a worker, which answers with the run."""
    request = message(20)
    answers = [Event(21, "<", frames) for frames in got]
    topic = Topic("topic", [Program("sender", "req", events=[Event(20, ">", request), *answers])])
    topic.stored = [Stored(120, request, 20.1)] if is_stored else []
    topic.replies = {120: stored} if stored else {}
    if runs:
        worker = Program("worker", "rep")
        for run in range(runs):
            worker.events += [Event(20.2, "<", request), Event(20.3, ">", reply(run))]
        topic.programs.append(worker)
    return topic


def reply(run: int) -> Frames:
    return (b"%d" % run, *message(20))


@pytest.mark.parametrize(
    ("topic", "promises"),
    [
        (call([(b"120",)], [], runs=0), set()),
        (call([(b"121",)], [], runs=0), {3}),
        (call([(b"120",)], [], runs=0, is_stored=False), {3}),
        (call([], [], runs=0), {3}),
        (call([reply(0)], [reply(0)]), set()),
        (call([reply(0)], []), {6}),
        (call([reply(1)], [reply(1)]), {6}),
        (call([reply(0)], [reply(0)], runs=2), {6}),
        (call([reply(0)], [reply(0), reply(0)]), {6}),
    ],
)
def test_a_reply_must_be_the_stored_one(topic, promises):
    assert broken_promises(topic) == promises


def test_the_losses_of_zmq_proxy_for_a_stalled_subscriber_are_found(start_peer):
    with contextlib.ExitStack() as stack:
        ports = stack.enter_context(contextlib.closing(PortBlock()))
        near, far = loopback(ports.take()), loopback(ports.take())
        stack.callback(Proxy("news", f"@{near}", f"@{far}").close)
        publisher = start_peer("pyzmq", "pub", near)
        stalled, witness = (start_peer("pyzmq", "sub", far) for _ in range(2))

        def send_until_received(*readers):
            first = len(publisher.record.events)

            def has_arrived():
                publisher.send_next()
                new = {event.frames for event in publisher.record.events[first:]}
                ends = [each.record.events[-1:] for each in readers]
                return all(end and end[0].frames in new for end in ends)

            wait_until("a new message arrives", has_arrived, timeout=60)

        send_until_received(stalled, witness)
        stalled.pause()
        for number in range(3000):  # 12 MB, more than the queues and the kernel hold
            publisher.send((b"flood %d" % number, bytes(4096)))
        wait_until("all is sent", lambda: len(publisher.record.events) > 3000, timeout=60)
        send_until_received(witness)
        stalled.resume()
        send_until_received(stalled)

    # The proxy stores nothing. What the other subscriber got has passed it, and stands for that.
    passed = [Stored(at, each.frames, each.time) for at, each in enumerate(witness.record.events)]
    topic = Topic("news", [publisher.record, stalled.record], passed)
    stall = Fault(Kind.PROGRAM_STALL, 0, passed[0].time, program=stalled.record.name)
    violations = audit([topic], [stall]).violations
    got = {event.frames for event in stalled.record.events}
    missed = [each for each in passed if each.frames not in got and len(each.frames[-1]) == 4096]
    found = [text for text in violations if text.startswith("promise 4") and "flood" in text]
    assert len(found) == len(missed) > 0
