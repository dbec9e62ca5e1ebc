"""What a SUB socket gets after it has ended, hung up or stalled, and what XPUB hears of it."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable

import pytest
import zmq

import paxledger
from cluster import Cluster
from waiting import wait_until
from zeromq_front import Bus, Front, RawPeer, numbered, receive, send_all

DONE = b"\xffdone"


def start_with(bus: Bus, messages: list[bytes], **entry: object) -> Front:
    """Start a front for a named subscriber whose topic has these messages."""
    front = bus.front({"subscriber": "archive", **entry}).start()
    with paxledger.Client(bus.cluster.config) as db:
        wait_until("the subscriber exists", db.topic(front.topic).subscribers)
        db.topic(front.topic).publish_many(messages)
    return front


def wait_lag(front: Front, lag: int) -> None:
    """Wait until the cluster knows that all but these messages have reached a socket."""

    def look() -> bool:
        return front.cluster.json("topic", front.topic)["subscribers"][0]["lag"] == lag

    wait_until(f"{lag} messages have no receipt", look)


def end(front: Front, reader: zmq.Socket | RawPeer) -> None:
    reader.close()
    front.wait_connections(SUB=0)


def raw_reader(bus: Bus, front: Front, prefix: bytes = b"", **options: int) -> RawPeer:
    reader = bus.raw(front.address, **options).handshake(b"SUB")
    reader.command(b"SUBSCRIBE", prefix)
    return reader


def test_by_default_a_reader_that_ends_gets_its_queue_again(bus: Bus) -> None:
    front = start_with(bus, numbered(1500))
    reader = bus.subscribe(front)
    assert receive(reader, 600) == numbered(600)
    wait_lag(front, 0)
    front.wait_entry("it is caught up", lambda entry: entry["caught_up"] and entry["lag_s"] == 0)
    end(front, reader)
    assert receive(bus.subscribe(front), 1002) == numbered(1002, start=498)
    assert front.status()["entries"][0]["circles"] == 0


def test_a_reader_with_a_queue_of_one_advances_in_short_lives(bus: Bus) -> None:
    front = start_with(bus, numbered(300), resend=1)
    for life in range(3):
        reader = bus.subscribe(front, rcvhwm=1)
        got = [int(message) for message in receive(reader, 20)]
        assert got[0] == 18 * life
        wait_lag(front, 300 - got[-1] - 2)
        end(front, reader)


def test_a_reader_that_acknowledges_gets_no_repeats(bus: Bus) -> None:
    front = start_with(bus, [*numbered(30), DONE])
    for start in (0, 10, 20):
        reader = bus.subscribe(front)
        for message in numbered(10, start=start):
            assert reader.recv() == message
            reader.subscribe(DONE)
        reader.linger = -1
        end(front, reader)

    reader = bus.raw(front.address).handshake(b"SUB")
    for prefix in (DONE, b"last"):
        reader.command(b"SUBSCRIBE", prefix)
    bus.connect(zmq.PUSH, front.address).send(b"last")
    assert reader.receive() == [b"last"]


def test_acknowledgements_of_a_socket_that_has_reconnected_do_not_count(bus: Bus) -> None:
    front = start_with(bus, numbered(10))
    reader = bus.raw(front.address).handshake(b"SUB")
    reader.command(b"SUBSCRIBE", DONE)
    reader.command(b"SUBSCRIBE")
    for _ in range(10):
        reader.receive()
        reader.command(b"SUBSCRIBE", DONE)
    reader.command(b"PING", b"\0\0")
    while not reader.next_frame()[1].startswith(b"\x04PONG"):
        pass
    end(front, reader)
    assert bus.subscribe(front).recv() == b"0"


def test_status_counts_the_lives_of_a_reader_that_does_not_advance(bus: Bus) -> None:
    front = start_with(bus, numbered(3000))
    for lives in (1, 2, 3):
        reader = bus.subscribe(front)
        assert reader.recv() == b"0"
        wait_lag(front, 2000)
        end(front, reader)
        front.wait_entry("it is counted", lambda entry, lives=lives: entry["circles"] == lives)
    assert receive(bus.subscribe(front), 3000) == numbered(3000)
    front.wait_entry("it has advanced", lambda entry: entry["circles"] == 0)


def test_for_zmtp_3_0_only_what_the_peer_has_read_counts_and_it_gets_no_ping(bus: Bus) -> None:
    messages = numbered(400, size=1000)
    front = start_with(bus, messages, resend=10)
    reader = bus.raw(front.address).handshake(b"SUB", minor=0)
    reader.send(b"\x01")
    assert [reader.next_frame() for _ in range(200)] == [(2, each) for each in messages[:200]]

    def has_advanced() -> bool:
        return front.cluster.json("topic", front.topic)["subscribers"][0]["lag"] <= 200

    wait_until("the kernel has told what it has read", has_advanced)
    end(front, reader)
    # The file of the peer reads 8 KiB ahead, as the libraries do.
    assert 170 <= int(bus.subscribe(front).recv()) <= 200 - 12


@pytest.mark.parametrize("prefix", [b"", b"rare"])
def test_messages_that_may_come_again_never_fill_the_topic_and_still_do(
    own_bus: Bus, make_cluster: Callable[..., Cluster], prefix: bytes
) -> None:
    cluster = make_cluster(1, settings="history: keep\nlimits: {message_bytes: 4MiB}\n").start()
    front = own_bus.front({"subscriber": "archive"}, cluster=cluster).start()
    reader = own_bus.connect(zmq.SUB, front.address, subscribe=prefix)
    messages = [b"rare first", *numbered(60, size=100_000), b"rare last"]
    wanted = [message for message in messages if message.startswith(prefix)]
    send_all(own_bus.connect(zmq.PUSH, front.address), messages)
    assert receive(reader, len(wanted)) == wanted
    end(front, reader)
    assert receive(own_bus.connect(zmq.SUB, front.address, subscribe=prefix), len(wanted)) == wanted
    assert front.status()["entries"][0]["gaps"] == 0


def hang_up_while_stalled(bus: Bus, front: Front) -> None:
    """Take 32 messages with heartbeats, and end the connection with further ones unread."""
    reader = raw_reader(bus, front)
    reader.command(b"PING", b"\0\0")
    assert [reader.receive()[0] for _ in range(32)] == numbered(32)
    reader.answer_ping()
    wait_lag(front, 18)
    reader.close()


def test_a_socket_that_returns_with_a_full_queue_continues_from_its_receipt(bus: Bus) -> None:
    front = start_with(bus, numbered(50))
    hang_up_while_stalled(bus, front)
    reader = raw_reader(bus, front)
    following = (reader.receive()[0] for _ in itertools.count())
    after_probe = itertools.dropwhile(lambda message: message == b"0", following)
    assert list(itertools.islice(after_probe, 18)) == numbered(18, start=32)
    end(front, reader)
    assert bus.subscribe(front).recv() == b"0"


def test_a_new_socket_right_after_such_a_hang_up_gets_the_queue_again(bus: Bus) -> None:
    front = start_with(bus, numbered(50))
    hang_up_while_stalled(bus, front)
    front.wait_connections(SUB=0)
    time.sleep(0.3)  # A socket of this process that comes earlier is taken for a reconnect.
    reader = bus.connect(zmq.SUB, front.address, subscribe=b"")
    got = receive(reader, 50)
    assert got in (numbered(50), [b"0", *numbered(49)])


def test_a_reader_that_keeps_subscribing_gets_its_messages(bus: Bus) -> None:
    front = start_with(bus, [b"news"])
    reader = bus.connect(zmq.SUB, front.address, subscribe=b"news")
    clients = itertools.count()

    def subscribe_and_poll() -> int:
        reader.subscribe(b"client-%d" % next(clients))
        return reader.poll(100)

    wait_until("the message arrives", subscribe_and_poll)


def test_a_subscription_begins_at_its_subscribe_also_if_the_nodes_are_far_apart(
    own_bus: Bus,
) -> None:
    entries = [{"topic": "events"}]
    with paxledger.Cluster(nodes=3, prefer_leader=1, zeromq=entries) as cluster:
        address = cluster.zeromq[0].address
        cluster.client().topic("events").publish(b"old")
        for pair in itertools.combinations((1, 2, 3), 2):
            cluster.delay(*pair, 0.06)
        sender = own_bus.raw(address).handshake(b"PUSH")
        for message in numbered(8):
            reader = own_bus.raw(address).handshake(b"SUB")
            reader.command(b"SUBSCRIBE")
            reader.command(b"PING", b"\0\0")
            reader.next_frame()
            sender.send(message)
            assert reader.receive() == [message]


def test_xpub_hears_each_prefix_once_and_its_last_cancel(bus: Bus) -> None:
    front = bus.front({}, {"subscriber": "archive"}).start()
    early = bus.connect(zmq.SUB, front.addresses[1], subscribe=b"weather")
    publisher = bus.connect(zmq.XPUB, front.address, xpub_verboser=1)
    assert receive(publisher, 2) == [b"\x01", b"\x01weather"]

    late = bus.connect(zmq.XSUB, front.address)
    send_all(late, [b"\x01weather", b"\x01", b"\x01" + DONE, b"\x00", b"\x01sport"])
    assert publisher.recv() == b"\x01sport"
    late.close()
    assert publisher.recv() == b"\x00sport"
    early.close()
    assert publisher.recv() == b"\x00weather"


@pytest.mark.parametrize("count", [60, pytest.param(500, marks=pytest.mark.long)])
def test_readers_that_stall_inside_different_large_messages_take_bounded_memory(
    bus: Bus, count: int
) -> None:
    def frames_of(number: int) -> list[bytes]:
        return [b"camera", (b"%8d" % number) * 250_000]

    front = bus.front().start()
    quick = raw_reader(bus, front, b"cam")
    requester = bus.connect(zmq.REQ, front.address)
    stalled = []
    for number in range(count + 3):
        if number < count:
            stalled.append(raw_reader(bus, front, b"camera", receive_buffer=4096))
            stalled[-1].command(b"PING", b"\0\0")
            stalled[-1].next_frame()
        requester.send_multipart(frames_of(number))
        requester.recv()
        assert quick.receive() == frames_of(number)
    front.assert_peak_memory_below(140 if count < 100 else 300)

    for first, reader in list(enumerate(stalled))[:: count // 20]:
        reader.command(b"PING", b"\0\0")  # Its PONG must not land inside a message.
        assert [reader.receive() for _ in range(4)] == [frames_of(first + i) for i in range(4)]
