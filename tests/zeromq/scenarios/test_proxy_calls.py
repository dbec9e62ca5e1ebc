"""What programs expect of a proxy with ROUTER and DEALER."""

from __future__ import annotations

import pytest
import zmq

from stage import receive
from waiting import wait_until


def reply_in_capitals(worker: zmq.Socket, request: tuple[bytes, ...]) -> None:
    worker.send_multipart([*request[:-1], request[-1].upper()])


@pytest.mark.parametrize("kind", ["dealer", "router"])
def test_a_worker_holds_several_requests_and_replies_in_any_order(stage, kind):
    stage.open("req", kind)
    worker, requesters = stage.reader(), {word: stage.sender() for word in (b"a", b"b", b"c")}
    for word, requester in requesters.items():
        requester.send(word)
    for request in reversed([receive(worker) for _ in requesters]):
        reply_in_capitals(worker, request)
    assert [requester.recv() for requester in requesters.values()] == [b"A", b"B", b"C"]


@pytest.mark.parametrize("kind", ["dealer", "router"])
def test_several_replies_to_one_request_arrive_in_their_order(stage, kind):
    stage.open("dealer", kind)
    requester, worker = stage.sender(), stage.reader()
    requester.send_multipart([b"", b"job"])
    envelope = receive(worker)[:-1]
    steps = [b"step %d" % number for number in range(50)]
    for step in steps:
        worker.send_multipart([*envelope, step])
    assert [receive(requester) for _ in steps] == [(b"", step) for step in steps]

    worker.send_multipart([*envelope, b"long after the others"])
    assert receive(requester) == (b"", b"long after the others")


def test_a_dealer_has_many_requests_under_way_each_with_its_envelope(stage):
    stage.open("dealer", "rep")
    requester, worker = stage.sender(), stage.reader()
    envelopes = [(b"client %d" % number, b"\x00hop", b"") for number in range(30)]
    for number, envelope in enumerate(envelopes):
        requester.send_multipart([*envelope, b"job %d" % number])
    for _ in envelopes:
        reply_in_capitals(worker, receive(worker))
    replies = [(*envelope, b"JOB %d" % number) for number, envelope in enumerate(envelopes)]
    assert [receive(requester) for _ in envelopes] == replies


@pytest.mark.parametrize(
    "message", [(b"job",), (b"call 7", b"method", b"job"), (b"call 7", b"", b"job")], ids=repr
)
def test_a_dealer_worker_sees_all_frames_of_a_dealer_behind_one_of_the_middle(stage, message):
    stage.open("dealer", "dealer")
    requester, worker = stage.sender(), stage.reader()
    requester.send_multipart(message)
    request = receive(worker)
    assert request[1:] == message
    reply_in_capitals(worker, request)
    assert receive(requester) == (*message[:-1], b"JOB")


def test_a_request_waits_for_the_first_worker(stage):
    stage.open("req", "rep")
    requester = stage.sender()
    requester.send(b"cat")
    worker = stage.reader()
    reply_in_capitals(worker, receive(worker))
    assert requester.recv() == b"CAT"


def test_a_relaxed_requester_gets_only_the_reply_to_its_newest_request(stage):
    stage.open("req", "rep")
    requester, worker = stage.sender(req_relaxed=1, req_correlate=1), stage.reader()
    requester.send(b"old")
    old = receive(worker)
    requester.send(b"new")
    reply_in_capitals(worker, old)
    reply_in_capitals(worker, receive(worker))
    assert requester.recv() == b"NEW"


@pytest.mark.parametrize("kind", ["req", "dealer"])
def test_a_rep_worker_sees_no_probe(stage, kind):
    stage.open(kind, "rep")
    requester, worker = stage.sender(probe_router=1), stage.reader()
    delimiter = (b"",) if kind == "dealer" else ()
    requester.send_multipart([*delimiter, b"cat"])
    assert worker.recv() == b"cat"
    worker.send(b"CAT")
    assert receive(requester) == (*delimiter, b"CAT")


def test_a_reply_follows_a_routing_id_to_its_next_connection(stage):
    stage.open("dealer", "dealer")
    worker = stage.reader()
    with stage.sender(routing_id=b"station-7") as first:
        first.send_multipart([b"", b"cat"])
        request = receive(worker)

    def connect_again() -> zmq.Socket | None:
        """A ROUTER ignores the new connection for good if it still has the old one."""
        second = stage.sender(routing_id=b"station-7")
        second.send_multipart([b"", b"back"])
        if worker.poll(1000):
            return second
        second.close()
        return None

    second = wait_until("the id is connected again", connect_again)
    reply_in_capitals(worker, request)
    assert receive(second) == (b"", b"CAT")
