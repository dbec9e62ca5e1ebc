"""The three patterns of zmq_proxy, with unchanged pyzmq sockets of every type."""

import contextlib
import random
import threading

import pytest
import zmq

import paxledger
from waiting import wait_until
from zeromq_front import numbered, receive, send_all, stored_at

ODD_MESSAGES = [
    [b""],
    [b"", b""],
    [b"\xc1"],
    [b"\xc1\x91\xc4\x01a"],  # It looks like the stored form of [b"a"].
    [b"\x01", b"", bytes(range(256)) * 300],
    [b"x"] * 1000,
]


@contextlib.contextmanager
def echo(worker, count):
    def serve():
        for _ in range(count):
            worker.send_multipart([frame.upper() for frame in worker.recv_multipart()])

    thread = threading.Thread(target=serve)
    thread.start()
    yield
    thread.join()


@pytest.mark.quick
def test_one_front_serves_all_three_patterns(bus):
    news, jobs = {"topic": "news"}, {"topic": "jobs", "group": "workers"}
    front = bus.front(news, jobs, {"topic": "calls", "group": "workers"}).start()
    subscriber = bus.subscribe(front)
    publisher = bus.connect(zmq.XPUB, front.addresses[0])
    assert publisher.recv() == b"\x01"  # the front's subscription
    for message in ODD_MESSAGES:
        publisher.send_multipart(message)
    assert [subscriber.recv_multipart() for _ in ODD_MESSAGES] == ODD_MESSAGES

    pusher = bus.connect(zmq.PUSH, front.addresses[1])
    for message in ODD_MESSAGES:
        pusher.send_multipart(message)
    front.wait_stored(len(ODD_MESSAGES), 1)
    puller = bus.connect(zmq.PULL, front.addresses[1])
    assert [puller.recv_multipart() for _ in ODD_MESSAGES] == ODD_MESSAGES

    requester = bus.connect(zmq.REQ, front.addresses[2])
    with echo(bus.connect(zmq.REP, front.addresses[2]), len(ODD_MESSAGES)):
        for message in ODD_MESSAGES:
            requester.send_multipart(message)
            assert requester.recv_multipart() == [frame.upper() for frame in message]


def test_each_subscriber_gets_its_prefixes_in_one_order(bus):
    front = bus.front().start()
    everything = bus.connect(zmq.XSUB, front.address)
    everything.send(b"\x01")
    some = bus.connect(zmq.SUB, front.address, subscribe=b"a1")
    some.subscribe(b"b")
    publisher = bus.connect(zmq.PUB, front.address)
    pusher = bus.connect(zmq.PUSH, front.address)
    front.wait_connections(XSUB=1, SUB=1, PUB=1, PUSH=1)
    for number in numbered(300):
        publisher.send(b"a" + number)
        pusher.send(b"b" + number)

    order = receive(everything, 600)
    assert [each[1:] for each in order if each.startswith(b"a")] == numbered(300)
    matching = [each for each in order if each.startswith((b"a1", b"b"))]
    assert receive(some, len(matching)) == matching


def test_a_reply_has_the_number_of_the_stored_message_and_the_envelope(bus):
    front = bus.front().start()
    requester = bus.connect(zmq.REQ, front.address, req_correlate=True)
    requester.send(b"first")
    number = int(requester.recv())

    dealer = bus.connect(zmq.DEALER, front.address)
    dealer.send_multipart([b"id", b"", b"body", b"", b"more"])
    dealer.send_multipart([b"no", b"envelope"])
    dealer.send(b"")
    replies = [dealer.recv_multipart() for _ in range(3)]
    assert [reply[:-1] for reply in replies] == [[b"id", b""], [], []]
    numbers = [int(reply[-1]) for reply in replies]
    assert number < numbers[0] < numbers[1] < numbers[2]
    with paxledger.Client(bus.cluster.config) as db:
        assert stored_at(db, front, number) == b"first"
        assert stored_at(db, front, numbers[0]) == b"\xc1\x93\xc4\x04body\xc4\x00\xc4\x04more"


def test_a_large_message_keeps_its_place_in_all_three_patterns(bus):
    front = bus.front({}, {"group": "workers"}, {"topic": "calls", "group": "workers"}).start()
    image = random.Random(1).randbytes(1920 * 1080 * 3)
    messages = [[b"image", b"before"], [b"image", image], [image[::-1]], [b"image", b"after"]]
    everything = bus.subscribe(front)
    some = bus.connect(zmq.SUB, front.address, subscribe=b"image")
    front.wait_connections(SUB=2)
    pusher = bus.connect(zmq.PUSH, front.address)
    for message in messages:
        pusher.send_multipart(message)
    for reader in everything, bus.connect(zmq.PULL, front.addresses[1]):
        assert [reader.recv_multipart() == message for message in messages] == [True] * 4
    assert [len(some.recv_multipart()[1]) for _ in range(3)] == [6, len(image), 5]

    requester, worker = (bus.connect(kind, front.addresses[2]) for kind in (zmq.REQ, zmq.REP))
    requester.send(image)
    worker.send(b"same" if worker.recv() == image else b"different")
    assert requester.recv() == b"same"


def test_a_stalled_subscriber_misses_nothing_and_delays_nobody(bus):
    front = bus.front().start()
    front.command("topic", front.topic, "--keep", 1000)
    stalled = bus.subscribe(front, rcvhwm=1, rcvbuf=4096)
    quick = bus.subscribe(front)
    messages = numbered(3000, size=3000)  # The topic keeps only a third of them.
    send_all(bus.connect(zmq.PUSH, front.address), messages)
    assert receive(quick, len(messages)) == messages
    front.wait_entry("the lag shows", lambda entry: entry["lag_s"] > 0)
    assert receive(stalled, len(messages)) == messages


def test_a_backlog_waits_for_late_prefixes_and_continues_at_the_stored_place(bus):
    front = bus.front({"subscriber": "archive", "resend": 0}, {"since": "10m"}).start()
    pusher = bus.connect(zmq.PUSH, front.address)
    send_all(pusher, [b"a1", b"c", b"b1"])
    front.wait_stored(3)
    readers = [bus.connect(zmq.SUB, address, subscribe=b"a") for address in front.addresses]
    front.wait_connections(SUB=1)
    for reader in readers:
        reader.subscribe(b"b")
    second = bus.connect(zmq.SUB, front.address, subscribe=b"")
    for reader in readers:
        assert receive(reader, 2) == [b"a1", b"b1"]

    front.wait_entry("the second waits", lambda entry: entry["waiting_readers"] == 1)
    assert not second.poll(0)
    readers[0].close()
    front.wait_connections(SUB=1)
    pusher.send(b"a2")
    assert second.recv() == b"a2"


def test_workers_share_a_pipeline_and_unconfirmed_messages_go_back(bus):
    front = bus.front({"group": "workers"}).start()
    workers = [bus.connect(zmq.PULL, front.address) for _ in range(2)]
    silent = bus.raw(front.address).handshake(b"PULL")
    front.wait_connections(PULL=3)
    send_all(bus.connect(zmq.PUSH, front.address), numbered(90))
    got = receive(workers[0], 30) + receive(workers[1], 30)
    unconfirmed = [silent.receive()[0] for _ in range(30)]
    assert sorted(got + unconfirmed) == sorted(numbered(90))
    silent.close()
    assert sorted(receive(workers[0], 15) + receive(workers[1], 15)) == sorted(unconfirmed)
    wait_until(
        "all are acknowledged",
        lambda: bus.cluster.json("topic", front.topic)["groups"][0]["open"] == 0,
    )


def test_each_request_of_a_dealer_gets_its_own_reply(bus):
    front = bus.front({"group": "workers"}).start()
    dealer = bus.connect(zmq.DEALER, front.address)
    for number in numbered(20):
        dealer.send_multipart([number, b"", b"call " + number])
    with echo(bus.connect(zmq.REP, front.address), 20):
        replies = [dealer.recv_multipart() for _ in range(20)]
    assert sorted(replies) == sorted([number, b"", b"CALL " + number] for number in numbered(20))


def test_the_front_connects_to_programs_that_bind(bus, tmp_path):
    source, sink = f"ipc://{tmp_path}/source", f"tcp://127.0.0.1:{bus.ports.take()}"
    front = bus.front({"connect": source}, {"connect": sink, "group": "workers"}).start()
    front.wait_entry("it says that nobody answers", lambda entry: entry["state"] == "connecting")
    publisher, puller = bus.socket(zmq.XPUB), bus.socket(zmq.PULL)
    publisher.bind(source)
    puller.bind(sink)
    assert publisher.recv() == b"\x01"
    send_all(publisher, numbered(100))
    assert receive(puller, 100) == numbered(100)


@pytest.mark.long
@pytest.mark.parametrize("transport", ["tcp", "ipc"])
@pytest.mark.parametrize(
    ("sends", "reads"),
    [("PUB", "XSUB"), ("XPUB", "SUB"), ("PUSH", "PULL"), ("REQ", "REP"), ("DEALER", "REP")],
)
def test_every_socket_type_may_bind(bus, transport, sends, reads):
    form = "tcp://127.0.0.1:{}" if transport == "tcp" else f"ipc://{bus.cluster.root}/{{}}"
    source, sink = form.format(bus.ports.take()), form.format(bus.ports.take())
    sender, reader = bus.socket(getattr(zmq, sends)), bus.socket(getattr(zmq, reads))
    sender.bind(source)
    reader.bind(sink)
    group = {} if "SUB" in reads else {"group": "workers"}
    front = bus.front({"connect": source, **group}, {"connect": sink, **group}).start()
    front.wait_connections(0, **{sends: 1})
    front.wait_connections(1, **{reads: 1})
    if reads == "SUB":
        reader.subscribe(b"")
    elif reads == "XSUB":
        reader.send(b"\x01")

    def arrives():
        sender.send_multipart([b"two", b"frames"])
        return reader.poll(100 if "PUB" in sends else 20_000)  # PUB drops until it is connected.

    wait_until("a message arrives", arrives)
    assert reader.recv_multipart() == [b"two", b"frames"]
    if reads == "REP":
        reader.send_multipart([b"the", b"reply"])
        assert sender.recv_multipart() == [b"the", b"reply"]


@pytest.mark.long
def test_a_publisher_with_two_addresses_stores_each_message_twice(bus):
    front = bus.front({}, {}).start()
    subscriber = bus.subscribe(front)
    publisher = bus.socket(zmq.XPUB, xpub_verbose=True)
    for address in front.addresses:
        publisher.connect(address)
    receive(publisher, 2)
    publisher.send(b"message")
    assert receive(subscriber, 2) == [b"message"] * 2
