"""Requests and replies through the front, as behind a zmq_proxy with ROUTER and DEALER."""

import random
import threading

import pytest
import zmq

import paxledger
from zeromq_front import SETTINGS, numbered, receive, send_all

REQUESTERS = {"group": "workers"}
WORKERS = {"group": "workers", "side": "workers"}


@pytest.fixture
def front(bus):
    return bus.front(REQUESTERS, WORKERS).start()


def group_of(bus, front):
    with paxledger.Client(bus.cluster.config) as db:
        return db.topic(front.topic).groups()["workers"]


def answer(worker, *bodies):
    """Receive a request, send each body as a reply, and return the request's last frame."""
    *envelope, request = worker.recv_multipart()
    for body in bodies:
        worker.send_multipart([*envelope, body])
    return request


# --- workers with DEALER and ROUTER --------------------------------------------------------------


@pytest.mark.parametrize("kind", [zmq.DEALER, zmq.ROUTER])
def test_a_worker_has_several_requests_and_replies_in_any_order(bus, front, kind):
    worker = bus.connect(kind, front.addresses[1], probe_router=1)
    requesters = [bus.connect(zmq.REQ, front.address, probe_router=1) for _ in range(3)]
    for number, requester in enumerate(requesters):
        requester.send(b"call %d" % number)
    for *envelope, body in reversed([worker.recv_multipart() for _ in requesters]):
        assert len(envelope) == (2 if kind == zmq.DEALER else 3) and envelope[-1] == b""
        worker.send_multipart([*envelope, body.upper()])
    assert [each.recv() for each in requesters] == [b"CALL 0", b"CALL 1", b"CALL 2"]
    front.wait_stored(3)


def test_workers_share_the_requests_and_each_has_a_bounded_number(bus, front):
    workers = [bus.connect(zmq.DEALER, front.addresses[1]) for _ in range(2)]
    front.wait_connections(1, DEALER=2)
    requester = bus.connect(zmq.DEALER, front.address, sndhwm=0)
    send_all(requester, numbered(10))
    for worker in workers:
        for _ in range(5):
            answer(worker, b"done")
    assert receive(requester, 10) == [b"done"] * 10

    send_all(requester, numbered(2100))
    front.wait_stored(2110)
    front.wait_entry("the workers are full", lambda entry: entry["delivered"] == 2010, 1)
    answer(workers[0], b"done")
    front.wait_entry("one more is given", lambda entry: entry["delivered"] == 2011, 1)


def test_a_server_with_threads_is_served(bus, front):
    outer, inner = bus.connect(zmq.ROUTER, front.addresses[1]), bus.socket(zmq.DEALER)
    control, stop = bus.socket(zmq.PAIR), bus.socket(zmq.PAIR)
    inner.bind("inproc://threads")
    control.bind("inproc://control")
    stop.connect("inproc://control")
    threads = [bus.connect(zmq.REP, "inproc://threads") for _ in range(3)]
    proxy = threading.Thread(target=zmq.proxy_steerable, args=(outer, inner, None, control))
    proxy.start()
    try:
        requester = bus.connect(zmq.DEALER, front.address)
        for number in numbered(3):
            requester.send_multipart([number, b"", b"call " + number])
        for thread, request in [(each, each.recv()) for each in threads]:
            thread.send(request.upper())
        replies = sorted(requester.recv_multipart() for _ in threads)
        assert replies == [[number, b"", b"CALL " + number] for number in numbered(3)]
    finally:
        stop.send(b"TERMINATE")
        proxy.join()


@pytest.mark.parametrize(
    "frames",
    [[b"bare"], [b"header", b"name", b"arguments"], [b"", b"body"], [b"id", b"", b"body", b""]],
)
def test_a_worker_and_a_dealer_get_exactly_the_frames_of_each_other(bus, front, frames):
    worker = bus.connect(zmq.DEALER, front.addresses[1])
    requester = bus.connect(zmq.DEALER, front.address, probe_router=1)
    requester.send_multipart(frames)
    token, *request = worker.recv_multipart()
    assert request == frames
    replies = [frames, [b"", b"other", b""]] + ([] if frames[0] == b"" else [[b"\xc1"], [b""]])
    for reply in replies:
        worker.send_multipart([token, *reply])
    assert [requester.recv_multipart() for _ in replies] == replies


def test_a_dealer_with_its_own_envelope_is_also_served_by_rep_and_by_python(bus, front):
    requester = bus.connect(zmq.DEALER, front.address)
    worker = bus.connect(zmq.REP, front.addresses[1])
    for envelope in [], [b"id", b""]:
        requester.send_multipart([*envelope, b"call"])
        assert worker.recv_multipart() == [b"call"]
        worker.send(b"reply")
        assert requester.recv_multipart() == [*envelope, b"reply"]
    worker.close()
    front.wait_connections(1, REP=0)

    requester.send_multipart([b"a", b"b"])
    with paxledger.Client(bus.cluster.config) as db:
        topic = db.topic(front.topic, codec="frames")
        topic.serve(lambda message: message.value[::-1], group="workers", idle=0.5)
        assert requester.recv_multipart() == [b"b", b"a"]
        number = topic.publish(b"from Python")
        worker = bus.connect(zmq.DEALER, front.addresses[1])
        assert answer(worker, b"first", b"second") == b"from Python"
        assert topic.reply_to(number) == [b"first"]


# --- further and large replies -------------------------------------------------------------------


def test_further_replies_reach_another_front_in_their_order(bus):
    near = bus.front(REQUESTERS).start()
    far = bus.front({"topic": near.topic, **WORKERS}).start()
    requester = bus.connect(zmq.DEALER, near.address, rcvhwm=0)
    worker = bus.connect(zmq.ROUTER, far.address)
    for name in b"a", b"b":
        requester.send_multipart([name, b"", b"stream"])
    held = [worker.recv_multipart()[:-1] for _ in range(2)]
    for number in numbered(400):
        for envelope in held:
            worker.send_multipart([*envelope, number])
    replies = [requester.recv_multipart() for _ in range(800)]
    for name in b"a", b"b":
        assert [body for to, _, body in replies if to == name] == numbered(400)


def test_a_req_socket_gets_only_the_first_reply(bus, front):
    worker, requester = bus.connect(zmq.DEALER, front.addresses[1]), bus.raw(front.address)
    requester.handshake(b"REQ")
    for word in b"one", b"two", b"three":
        requester.send(b"", word)
        answer(worker, word, b"further")
        assert requester.receive() == [b"", word]


def test_further_replies_outlast_an_outage_and_their_worker(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front(REQUESTERS, WORKERS, cluster=cluster).start()
    requester = own_bus.connect(zmq.DEALER, front.address)
    worker = own_bus.connect(zmq.DEALER, front.addresses[1], linger=-1)
    requester.send(b"stream")
    token, _ = worker.recv_multipart()
    worker.send_multipart([token, b"first"])
    assert requester.recv() == b"first"
    cluster.node(1).kill()
    for number in numbered(20):
        worker.send_multipart([token, number])
    worker.close()
    front.wait_connections(1, DEALER=0)
    cluster.node(1).start()
    assert receive(requester, 20) == numbered(20)


def test_large_replies_keep_their_order_and_reach_other_clients_too(bus, front):
    image = random.Random(1).randbytes(5 << 20)
    replies = [image, b"between", image[: 2 << 20], image[: (2 << 20) - (32 << 10)], b"last"]
    requester = bus.connect(zmq.DEALER, front.address)
    worker = bus.connect(zmq.DEALER, front.addresses[1])
    requester.send_multipart([b"", b"images"])
    answer(worker, *replies)
    assert [requester.recv_multipart() == [b"", each] for each in replies] == [True] * 5

    text = image[: 3 << 19].hex()
    with paxledger.Client(bus.cluster.config) as db:
        number = db.topic(front.topic).publish(b"text")
    answer(worker, text.encode())
    printed = front.command("request", front.topic, "--reply-to", number, "--raw").stdout
    assert (len(printed), printed == text) == (len(text), True)


def test_a_reply_beyond_the_limit_is_counted_and_costs_no_other(bus, front):
    requester = bus.connect(zmq.REQ, front.address)
    worker = bus.connect(zmq.REP, front.addresses[1])
    requester.send(b"call")
    answer(worker, bytes((64 << 20) + 1))
    assert requester.recv() == b"error: the reply is too large"
    requester.send(b"call")
    answer(worker, b"small")
    assert requester.recv() == b"small"
    front.wait_entry("it is counted", lambda got: got["refused_messages"]["too_large"] == 1, 1)


def test_a_requester_that_reads_late_gets_all_replies_from_bounded_memory(bus, front):
    requester = bus.raw(front.address, receive_buffer=1 << 16).handshake(b"DEALER")
    worker = bus.connect(zmq.REP, front.addresses[1])
    for number in numbered(200):
        requester.send(b"", number)
    for reply in numbered(200, size=400_000):
        answer(worker, reply)
    last = bus.connect(zmq.REQ, front.address)
    last.send(b"call")
    answer(worker, b"reply")
    assert last.recv() == b"reply"
    assert all(requester.receive() == [b"", each] for each in numbered(200, size=400_000))
    front.assert_peak_memory_below(70)


# --- routing ids ----------------------------------------------------------------------------------


def leave(front, requester, **remaining):
    requester.close()
    front.wait_connections(**remaining)


def test_a_routing_id_gets_the_replies_from_before_and_after_its_return(bus, front):
    worker = bus.connect(zmq.DEALER, front.addresses[1])
    first = bus.connect(zmq.DEALER, front.address, routing_id=b"station")
    send_all(first, [b"early", b"late"])
    early, late = (worker.recv_multipart()[0] for _ in range(2))
    leave(front, first, DEALER=0)
    for body in b"one", b"two":
        worker.send_multipart([early, body])
    other = bus.connect(zmq.DEALER, front.address, routing_id=b"other")
    other.send(b"call")
    answer(worker, b"own")
    assert other.recv() == b"own"

    second = bus.connect(zmq.DEALER, front.address, routing_id=b"station")
    assert receive(second, 2) == [b"one", b"two"]
    worker.send_multipart([late, b"three"])
    assert second.recv() == b"three"


def test_two_sockets_with_one_id_get_their_own_replies_until_one_ends(bus, front):
    worker = bus.connect(zmq.DEALER, front.addresses[1])
    sockets, tokens = [], []
    for _ in range(2):
        sockets.append(bus.connect(zmq.DEALER, front.address, routing_id=b"station"))
        sockets[-1].send(b"call")
        tokens.append(worker.recv_multipart()[0])
    for token, body in zip(tokens, (b"old", b"new"), strict=True):
        worker.send_multipart([token, body])
    assert [each.recv() for each in sockets] == [b"old", b"new"]
    leave(front, sockets[0], DEALER=1)
    worker.send_multipart([tokens[0], b"inherited"])
    assert sockets[1].recv() == b"inherited"


def test_a_new_req_socket_with_an_old_id_gets_no_old_reply(bus, front):
    worker = bus.connect(zmq.REP, front.addresses[1])
    first = bus.connect(zmq.REQ, front.address, routing_id=b"station")
    first.send(b"old")
    assert worker.recv() == b"old"
    leave(front, first, REQ=0)
    second = bus.connect(zmq.REQ, front.address, routing_id=b"station")
    second.send(b"new")
    front.wait_stored(2)
    worker.send(b"OLD")
    answer(worker, b"NEW")
    assert second.recv() == b"NEW"


def test_a_req_socket_gets_its_reply_although_the_front_missed_the_end_of_its_link(bus, front):
    def connect():
        peer = bus.raw(front.address)
        peer.socket.sendall(peer.greeting())
        peer.command(b"READY", b"\x0bSocket-Type\0\0\0\x03REQ\x08Identity\0\0\0\x02id")
        assert len(peer.file.read(64)) == 64
        return peer

    first = connect()
    first.send(b"", b"call")
    front.wait_stored(1)
    second = connect()
    while not first.next_frame()[1].startswith(b"\x04PING"):
        pass
    leave(front, first, REQ=1)  # That is how its machine answers.
    answer(bus.connect(zmq.REP, front.addresses[1]), b"reply")
    assert second.receive() == [b"", b"reply"]


# --- attempts -------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", [b"REP", b"DEALER"])
def test_a_worker_that_ends_after_each_job_uses_up_no_attempt(bus, front, kind):
    with paxledger.Client(bus.cluster.config) as db:
        topic = db.topic(front.topic)
        topic.publish_many(numbered(9))
        for expected in numbered(8):
            worker = bus.raw(front.addresses[1]).handshake(kind)
            token, _, job = worker.receive()
            assert job == expected
            worker.send(token, b"", b"done")
            worker.receive()  # The next job is in its socket.
            worker.socket.shutdown(1)
            worker.wait_closed()
        attempts = []
        topic.serve(
            lambda message: attempts.append(message.attempt) or b"", group="workers", idle=0.5
        )
        assert attempts == [1]


@pytest.mark.long
def test_only_the_request_that_kills_its_workers_becomes_a_dead_letter(bus, front):
    requester = bus.connect(zmq.DEALER, front.address)
    jobs = [b"before", b"poison", *numbered(5)]
    send_all(requester, jobs)
    front.wait_stored(len(jobs))
    crashes = 0
    while crashes < 7:  # Two find the suspect, and five are its attempts.
        worker = bus.raw(front.addresses[1]).handshake(b"DEALER")
        while (request := worker.receive())[1] != b"poison":
            worker.send(*request)
        worker.socket.shutdown(1)
        worker.wait_closed()
        crashes += 1
    error = b"error: the worker disconnected without a reply"
    assert sorted(receive(requester, len(jobs))) == sorted([b"before", *numbered(5), error])
    assert group_of(bus, front).dead == 1


def test_worker_timeout_fails_only_the_oldest_request(bus):
    front = bus.front(REQUESTERS, {**WORKERS, "worker_timeout": "1s"}).start()
    requester = bus.connect(zmq.DEALER, front.address)
    send_all(requester, [b"oldest", b"behind"])
    front.wait_stored(2)
    silent = bus.raw(front.addresses[1]).handshake(b"DEALER")
    old_token, _ = silent.receive()
    silent.wait_closed()
    front.wait_entry("it is counted", lambda got: got["refused_peers"]["silent_worker"] == 1, 1)

    worker = bus.connect(zmq.DEALER, front.addresses[1])
    for _ in range(2):
        token, body = worker.recv_multipart()
        worker.send_multipart([old_token, b"from the old connection"])
        worker.send_multipart([token, body])
    assert sorted(receive(requester, 2)) == [b"behind", b"oldest"]
