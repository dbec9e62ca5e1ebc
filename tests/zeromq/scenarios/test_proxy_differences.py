"""All known differences that a program can see between zmq_proxy and the front.

Each test names one, gives its reason, and checks both outcomes. Whatever else passes through
zmq_proxy must pass through the front: mend the front, and add nothing here without a reason.

One difference has no fixed outcome: the replies of a DEALER or ROUTER worker to different requests
may pass each other, because each is stored with its request.
"""

from __future__ import annotations

import pytest

from stage import await_subscribed, receive, receive_until
from waiting import wait_until


def test_xpub_always_has_the_empty_prefix(stage):
    """The front stores every message, also for readers that come later."""
    stage.open("xpub", "sub")
    publisher = stage.sender()
    reader = stage.reader()
    reader.subscribe(b"weather")
    assert receive_until(publisher, (b"\x01weather",)) == ([(b"\x01",)] if stage.is_front else [])

    reader.subscribe(b"")
    reader.unsubscribe(b"")
    reader.subscribe(b"mark")
    assert ((b"\x00",) in receive_until(publisher, (b"\x01mark",))) != stage.is_front


def test_xsub_sends_nothing_but_subscriptions_to_the_publishers(stage):
    """A topic has one direction, and its publishers may be at another front, or long gone."""
    stage.open("xpub", "xsub")
    publisher, reader = stage.sender(), stage.reader()
    await_subscribed(publisher, reader, prefix=b"weather")
    reader.send(b"hello")
    reader.send(b"\x01mark")
    assert ((b"hello",) in receive_until(publisher, (b"\x01mark",))) != stage.is_front


def test_the_last_jobs_of_a_pull_socket_that_ends_come_again(stage):
    """The front cannot know whether the program has taken them from the socket's queue."""
    stage.open("push", "pull")
    sender = stage.sender()
    with stage.reader() as first:
        sender.send(b"old")
        assert first.recv() == b"old"
    second, got = stage.reader(), set()

    def has_all() -> bool:
        sender.send(b"new")
        while second.poll(0):
            got.add(second.recv())
        return got == ({b"old", b"new"} if stage.is_front else {b"new"})

    wait_until("the second worker has its jobs", has_all)


def test_the_request_of_a_worker_that_ends_runs_again(stage):
    """A request is done only when a worker has replied. zmq_proxy loses it."""
    stage.open("dealer", "rep")
    requester = stage.sender()
    with stage.reader() as first:
        requester.send_multipart([b"", b"old"])
        assert first.recv() == b"old"
    second, got = stage.reader(), set()

    def has_all() -> bool:
        requester.send_multipart([b"", b"new"])
        while second.poll(0):
            got.add(second.recv())
            second.send(b"done")
        return got == ({b"old", b"new"} if stage.is_front else {b"new"})

    wait_until("the second worker has its requests", has_all)


def test_a_worker_reaches_a_requester_only_by_a_request_and_not_by_its_routing_id(stage):
    """The first frame names the stored request, whose sender may be at another front."""
    stage.open("dealer", "dealer")
    requester, worker = stage.sender(routing_id=b"station-7"), stage.reader()
    requester.send(b"job")
    name, _ = receive(worker)
    assert (name == b"station-7") != stage.is_front

    worker.send_multipart([b"station-7", b"unasked"])
    worker.send_multipart([name, b"reply"])
    assert receive_until(requester, (b"reply",)) == ([] if stage.is_front else [(b"unasked",)])


def test_a_first_message_of_one_empty_frame_reaches_no_worker(stage):
    """It looks exactly like the probe of ZMQ_PROBE_ROUTER, which must not become a job."""
    stage.open("dealer", "dealer")
    requester, worker = stage.sender(), stage.reader()
    requester.send(b"")
    requester.send(b"job")
    assert receive(worker)[1:] == (b"job" if stage.is_front else b"",)


def test_the_envelope_of_req_stays_in_the_front(stage):
    """Only the body is stored, so that every kind of worker can read it."""
    stage.open("req", "dealer")
    requester, worker = stage.sender(req_correlate=1), stage.reader()
    requester.send(b"job")
    _, *envelope, _ = receive(worker)
    assert [len(frame) for frame in envelope] == ([0] if stage.is_front else [4, 0])


def test_a_reply_begins_with_an_empty_frame_if_its_request_does(stage):
    """That frame is such an envelope, which the front puts back."""
    stage.open("dealer", "dealer")
    requester, worker = stage.sender(), stage.reader()
    requester.send_multipart([b"", b"job"])
    worker.send_multipart([receive(worker)[0], b"reply"])
    assert receive(requester) == ((b"", b"reply") if stage.is_front else (b"reply",))


@pytest.mark.parametrize(
    ("frames", "size"), [(1001, 1), pytest.param(1, (64 << 20) + 1, marks=pytest.mark.long)]
)
def test_a_message_beyond_64_mib_or_1000_frames_is_skipped(stage, frames, size):
    """The memory of the front and of the nodes has a bound. `status` counts such messages."""
    stage.open("push", "pull")
    sender, worker = stage.sender(), stage.reader()
    sender.send_multipart([bytes(size)] * frames)
    sender.send(b"next")
    assert len(receive_until(worker, (b"next",))) == (0 if stage.is_front else 1)
