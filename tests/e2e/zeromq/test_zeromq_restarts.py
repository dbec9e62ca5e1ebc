"""What programs see when the ZeroMQ front, or one of their readers, stops or crashes."""

import contextlib
import itertools
import select
import signal
import threading
import time

import pytest
import zmq

from waiting import scaled, wait_until
from zeromq_front import SETTINGS, numbered, receive, send_all, stored_values

pytestmark = pytest.mark.long


@contextlib.contextmanager
def repeating(step):
    """Calls `step` with 0, 1, … on a thread, and gives the list of its results."""
    results, stop = [], threading.Event()

    def run():
        for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
            results.append(step(number))

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield results
    finally:
        stop.set()
        thread.join()


def replace(bus, old):
    """Starts a second front for the same entries, and then stops the first."""
    new = bus.front(*old.entries).start()
    assert old.stop() == 0
    return new


def wait_more(results, count):
    wanted = len(results) + count
    wait_until("the program continues", lambda: len(results) >= wanted, 30)


@pytest.mark.parametrize("kind", ["tcp", "ipc", "abstract"])
def test_an_overlapping_restart_loses_and_doubles_nothing(bus, tmp_path_factory, kind):
    addresses = {
        "tcp": f"tcp://127.0.0.1:{bus.ports.take()}",
        "ipc": f"ipc://{tmp_path_factory.mktemp('ipc')}/bus",
        "abstract": f"ipc://@paxledger-{bus.ports.take()}",
    }
    front = bus.front({"bind": addresses[kind], "subscriber": "archive", "resend": 0}).start()
    subscriber = bus.subscribe(front, rcvhwm=0)
    pusher = bus.connect(zmq.PUSH, front.address)

    def push(number):
        pusher.send(b"%100d" % number)
        if number % 50 == 0:
            time.sleep(scaled(0.002))  # A sanitizer slows the cluster, but not the sender.

    got = []
    with repeating(push) as sent:
        for _ in range(3):
            got += receive(subscriber, len(sent) + 1000 - len(got))
            front = replace(bus, front)
        wait_more(sent, 3000)
    got += receive(subscriber, len(sent) - len(got))
    assert [int(each) for each in got] == list(range(len(sent)))


def move_a_sender_while_the_cluster_is_paused(bus, cluster):
    """Leaves messages 1 and 2 in a front that stops, and message 3 in its successor."""
    old = bus.front(cluster=cluster).start()
    pusher = bus.raw(old.address).handshake(b"PUSH")
    pusher.send(b"0")
    old.wait_stored(1)
    new = bus.front(*old.entries, cluster=cluster).start()
    cluster.node(1).pause()
    for count in (1, 2):
        pusher.send(b"%d" % count)
        old.wait_entry("it has read", lambda got, count=count: got["buffered_messages"] == count)
    old.process.send_signal(signal.SIGTERM)
    pusher.wait_closed()
    pusher.close()
    bus.raw(new.address).handshake(b"PUSH").send(b"3")
    new.wait_entry("it has read", lambda got: got["buffered_messages"] == 1)
    return old, new


def test_a_sender_does_not_overtake_its_messages_in_the_old_front(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    old, new = move_a_sender_while_the_cluster_is_paused(own_bus, cluster)
    cluster.node(1).resume()
    assert old.wait_exit() == 0
    new.wait_stored(1)
    assert stored_values(cluster, new.topic) == numbered(4)


def test_a_paused_old_front_does_not_hold_up_the_new_one_for_ever(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    old, new = move_a_sender_while_the_cluster_is_paused(own_bus, cluster)
    old.pause()
    cluster.node(1).resume()
    new.wait_stored(1, timeout=40)
    wait_until(
        "the front logs it", lambda: "the previous front still holds messages" in new.log_text()
    )
    old.kill()


def test_a_stop_answers_the_requests_that_wait(bus):
    front = bus.front({"group": "workers"}).start()
    requester, worker = bus.connect(zmq.REQ, front.address), bus.connect(zmq.REP, front.address)
    requester.send(b"call")
    assert worker.recv() == b"call"
    front.process.send_signal(signal.SIGTERM)
    wait_until("it stops", lambda: "stopping" in front.log_text())
    worker.send(b"reply")
    assert requester.recv() == b"reply"
    assert front.wait_exit() == 0


def test_a_sender_that_never_reads_learns_of_a_stop_by_its_next_write(bus):
    front = bus.front().start()
    pusher = bus.raw(front.address).handshake(b"PUSH", minor=0)
    pusher.send(b"stored")
    front.wait_stored(1)
    assert front.stop() == 0
    with pytest.raises(ConnectionError):
        pusher.send(b"it would be lost")


def test_a_stop_waits_for_the_end_of_a_message(bus):
    front = bus.front().start()
    pusher, idle = (bus.raw(front.address).handshake(b"PUSH") for _ in range(2))
    message = pusher.frame(b"two halves")
    pusher.socket.sendall(message[:5])
    front.process.send_signal(signal.SIGTERM)
    idle.wait_closed()
    assert not select.select([pusher.socket], [], [], 0)[0]
    pusher.socket.sendall(message[5:])
    pusher.wait_closed()
    assert front.wait_exit() == 0
    assert stored_values(bus.cluster, front.topic) == [b"two halves"]


def test_a_busy_requester_comes_through_restarts(bus):
    front = bus.front().start()
    requester = bus.connect(zmq.REQ, front.address)

    def publish(number):
        requester.send(b"%d" % number)
        return int(requester.recv())

    with repeating(publish) as numbers:
        for _ in range(5):
            wait_more(numbers, 50)
            front = replace(bus, front)
        wait_more(numbers, 50)
    assert numbers == sorted(set(numbers))
    assert front.stop() == 0
    assert not front.journal.exists()


def test_one_front_at_a_time_serves_a_connect_entry(bus):
    address = f"tcp://127.0.0.1:{bus.ports.take()}"
    publisher = bus.socket(zmq.XPUB, xpub_verbose=True)
    publisher.bind(address)
    fronts = [bus.front({"connect": address}).start()]
    assert publisher.recv() == b"\x01"
    for end in ("stop", "kill"):
        fronts.append(bus.front(*fronts[0].entries).start())
        send_all(publisher, numbered(10))
        fronts[-2].wait_stored(10)
        entry = fronts[-1].status()["entries"][0]
        assert (entry["state"], entry["stored"]) == ("standby", 0)
        getattr(fronts[-2], end)()
        while publisher.recv() != b"\x01":
            pass


def test_after_a_crash_a_subscriber_continues_behind_its_last_receipt(bus):
    front = bus.front({"subscriber": "archive", "resend": 0}).start()
    pusher = bus.connect(zmq.PUSH, front.address)
    reader = bus.raw(front.address).handshake(b"SUB")
    reader.command(b"SUBSCRIBE")
    pusher.send(b"confirmed")
    assert reader.receive() == [b"confirmed"]
    key = f"{front.topic}#subscriber/archive".encode()
    before = bus.cluster.client().get(key).value
    reader.answer_ping()
    client = bus.cluster.client()
    wait_until("the place is stored", lambda: client.get(key).value != before)
    pusher.send(b"unconfirmed")
    assert reader.receive() == [b"unconfirmed"]
    reader.command(b"PONG", b"\xff" * 8)  # It answers no PING.

    front.kill()
    assert bus.subscribe(front.start()).recv() == b"unconfirmed"


@pytest.mark.parametrize("entry", [{"subscriber": "archive"}, {"group": "workers"}])
def test_resend_repeats_what_a_reader_may_have_had_in_its_queue(bus, entry):
    front = bus.front({**entry, "resend": 10}).start()
    kind, options = (zmq.PULL, {}) if "group" in entry else (zmq.SUB, {"subscribe": b""})
    send_all(bus.connect(zmq.PUSH, front.address), numbered(100))
    reader = bus.raw(front.address).handshake(kind.name.encode())
    if kind == zmq.SUB:
        reader.send(b"\x01")
    assert [reader.receive()[0] for _ in range(100)] == numbered(100)
    reader.answer_ping()
    reader.close()
    assert receive(bus.connect(kind, front.address, **options), 12) == numbered(12, start=88)


def test_the_messages_of_a_killed_front_return_to_the_group(bus):
    front = bus.front({"group": "workers"}).start()
    silent = bus.raw(front.address).handshake(b"PULL")
    send_all(bus.connect(zmq.PUSH, front.address), numbered(50))
    assert [silent.receive()[0] for _ in range(50)] == numbered(50)
    front.kill()
    assert receive(bus.connect(zmq.PULL, front.start().address), 50) == numbered(50)


def test_a_hundred_subscribers_that_stall_at_different_places_take_bounded_memory(bus):
    front = bus.front().start()
    pusher = bus.connect(zmq.PUSH, front.address)
    messages, readers = numbered(2000, size=8000), []
    for start in range(0, 1000, 10):
        reader = bus.raw(front.address, receive_buffer=65536).handshake(b"SUB")
        reader.command(b"SUBSCRIBE")
        reader.command(b"PING", b"\0\0")
        reader.next_frame()
        readers.append(reader)
        send_all(pusher, messages[start : start + 10])
        assert reader.receive()[0] in messages[: start + 1]
    send_all(pusher, messages[1000:])
    front.wait_stored(len(messages))

    last = [None] * len(readers)
    while any(number != len(messages) - 1 for number in last):
        for index, reader in enumerate(readers):
            if last[index] != len(messages) - 1:
                number = int(reader.receive()[0])
                assert last[index] in (None, number - 1)
                last[index] = number
    front.assert_peak_memory_below(100)
