"""Each pair of socket types passes messages of every shape, however its sockets are set up."""

from __future__ import annotations

import random
from collections.abc import Sequence

import pytest
import zmq

from accounting.record import DEFAULT_QUEUE, Frames
from peers import numbered
from stage import PATTERNS, PLAIN, Stage, Wiring, await_subscribed, receive

USUAL_PAIRS = ["pub-sub", "push-pull", "req-rep"]
OTHER_PAIRS = [
    *("xpub-xsub", "pub-named", "dealer-rep"),
    *("req-dealer", "req-router", "dealer-dealer", "dealer-router"),
]
WIRINGS = {
    "plain": PLAIN,
    "heartbeats": Wiring(
        {"heartbeat_ivl": 1, "heartbeat_timeout": 60_000, "heartbeat_ttl": 60_000}
    ),
    "small queues": Wiring({"rcvhwm": 1, "sndhwm": 1}),
    "IMMEDIATE": Wiring({"immediate": 1}),
    "programs bind": Wiring(programs_bind=True),
    "CURVE": Wiring(has_curve=True),
    "programs bind with CURVE": Wiring(programs_bind=True, has_curve=True),
}
SHAPES: list[Frames] = [
    *(numbered("sender", number) for number in range(12)),
    (b"",),
    (b"", b""),
    (b"", b"after an empty frame"),
    (b"\x01looks like a subscription",),
    (b"long", bytes(range(256)) * 300),
]


def pass_messages(stage: Stage, pair: str, wiring: Wiring, messages: Sequence[Frames]) -> None:
    near, far = pair.split("-")
    reader_keys = {"subscriber": "archive"} if far == "named" else {}
    stage.open(near, "sub" if reader_keys else far, wiring, **reader_keys)
    pattern = PATTERNS[near]
    # With a short queue, PUB, REP and ROUTER sockets drop messages before any middle sees them.
    sender = stage.sender(**({"sndhwm": DEFAULT_QUEUE} if pattern == "news" else {}))
    reader = stage.reader(sndhwm=DEFAULT_QUEUE)
    if pattern == "calls":
        for message in messages:
            call(sender, reader, message)
        return
    if pattern == "news":
        await_subscribed(sender, reader)
    for message in messages:
        sender.send_multipart(message)
    assert [receive(reader) for _ in messages] == list(messages)


def call(requester: zmq.Socket, worker: zmq.Socket, message: Frames) -> None:
    """The worker sees the request behind an envelope, and replies with one more frame."""
    delimiter = (b"",) if requester.type == zmq.DEALER else ()
    requester.send_multipart(delimiter + message)
    request = receive(worker)
    envelope_frames = {zmq.REP: 0, zmq.DEALER: 2, zmq.ROUTER: 3}[worker.type]
    assert request[envelope_frames:] == message
    worker.send_multipart([*request, b"done"])
    assert receive(requester) == (*delimiter, *message, b"done")


@pytest.mark.parametrize(
    ("pair", "wiring"),
    [
        pytest.param(
            pair, wiring, marks=() if pair in USUAL_PAIRS or wiring == "plain" else pytest.mark.long
        )
        for pair in USUAL_PAIRS + OTHER_PAIRS
        for wiring in WIRINGS
    ],
)
def test_messages_arrive_unchanged_and_in_order(stage, pair, wiring):
    pass_messages(stage, pair, WIRINGS[wiring], SHAPES)


@pytest.mark.parametrize("wiring", ["plain", pytest.param("CURVE", marks=pytest.mark.long)])
@pytest.mark.parametrize("pair", [*USUAL_PAIRS, "dealer-router"])
def test_a_large_message_passes_between_small_ones(stage, pair, wiring):
    large = (b"picture", random.Random(1).randbytes(8_000_000), b"")
    pass_messages(stage, pair, WIRINGS[wiring], [(b"before",), large, (b"after",)])
