"""What the ZeroMQ front does with programs and addresses that do not fit."""

import random
import socket
import stat
import struct
from pathlib import Path

import pytest
import zmq

import paxledger
from waiting import wait_until
from zeromq_front import SETTINGS, RawPeer, numbered, receive, send_all, stored_at

TWO_MIB = bytes(2 << 20)
MESSAGE_BYTES_MAX = 64 << 20


def wait_refused(front, kind, index=0, **counts):
    return front.wait_entry(
        f"it has refused {counts}", lambda entry: counts.items() <= entry[kind].items(), index
    )


def fails_to_start(front):
    assert front.begin().wait_exit() != 0
    assert front.address in front.log_text() and front.topic in front.log_text()
    return front.log_text()


def test_other_protocols_are_closed_counted_and_logged_once(bus):
    front = bus.front().start()
    zmtp_1, zmtp_2 = b"\x01\x00", RawPeer.greeting()[:10] + b"\x01\x08"
    strangers = [b"GET / HTTP/1.1\r\n\r\n", random.Random(1).randbytes(4096), zmtp_1, zmtp_2]
    for sent in [*strangers, RawPeer.greeting() + RawPeer.frame(b"no READY")]:
        peer = bus.raw(front.address)
        peer.socket.sendall(sent)
        peer.wait_closed()
    wait_refused(front, "refused_peers", not_zmtp=5)
    assert front.log_text().count("closed a connection") == 1


@pytest.mark.long
@pytest.mark.parametrize(
    ("entry", "kind", "options", "advice"),
    [
        ({}, zmq.PUSH, {"plain_username": b"name"}, "uses PLAIN"),
        ({}, zmq.PUSH, {"curve_server": True}, "uses CURVE"),
        ({}, zmq.PAIR, {}, "SUB to read"),
        ({"group": "g"}, zmq.ROUTER, {}, "needs an entry with `side: workers`"),
        ({"group": "g"}, zmq.SUB, {}, "SUB socket needs an entry without group"),
        ({"subscriber": "s"}, zmq.PULL, {}, "PULL socket needs an entry with group"),
        ({}, zmq.REP, {}, "REP socket needs an entry with group"),
    ],
)
def test_a_socket_that_does_not_fit_is_told_what_would(bus, entry, kind, options, advice):
    front = bus.front(entry).start()
    bus.connect(kind, front.address, **options)
    front.wait_entry("the report has advice", lambda entry: advice in entry["last_refusal"])
    assert advice in front.log_text()


def test_a_message_that_is_too_large_or_cut_is_dropped_whole(bus):
    front = bus.front().start()
    subscriber = bus.subscribe(front)
    cut = bus.raw(front.address).handshake(b"PUSH")
    cut.socket.sendall(cut.frame(b"first of two", flags=1))
    cut.close()

    requester = bus.connect(zmq.REQ, front.address, req_correlate=True)
    huge = bytes(MESSAGE_BYTES_MAX + (1 << 20))
    one_more = huge[: MESSAGE_BYTES_MAX + 1]
    for frames in ([huge], [b"a", huge, b"b"], [one_more], [b""] * 1001, [b"x"] * 5000):
        requester.send_multipart(frames)
        assert requester.recv() == b"error: too large"
    requester.send(b"next")
    assert requester.recv().isdigit()
    assert subscriber.recv() == b"next"
    wait_refused(front, "refused_messages", too_large=3, too_many_frames=2, incomplete=1)


@pytest.mark.long
def test_many_senders_of_the_largest_message_take_turns(own_bus, make_cluster):
    cluster = make_cluster(1, settings="history: keep\n").start()
    front = own_bus.front(cluster=cluster).start()
    largest = bytes(MESSAGE_BYTES_MAX)
    senders = [own_bus.connect(zmq.REQ, front.address, rcvtimeo=120_000) for _ in range(6)]
    for sender in senders:
        sender.send(largest, copy=False)
    numbers = [int(sender.recv()) for sender in senders]
    assert len(set(numbers)) == 6 and not front.status()["entries"][0]["last_refusal"]
    front.assert_peak_memory_below(450)


def test_a_large_message_whose_part_expires_is_stored_and_leaves_no_parts(own_bus, make_cluster):
    cluster = make_cluster(1, settings="history: keep\nlimits: {message_bytes: 32MiB}\n").start()
    front = own_bus.front(cluster=cluster).start()
    large, uploads = random.randbytes(10 << 20), f"{front.topic}#topic/upload/"
    with paxledger.Client(cluster.config) as db:
        topic = db.topic(front.topic)
        topic.add_group("idle")
        topic.publish_many([bytes(1 << 20)] * 12)
        sender = own_bus.connect(zmq.REQ, front.address)
        sender.send(large)
        wait_until("the topic is full", lambda: "its share of the budget" in front.log_text())
        cluster.json("lease", "revoke", next(iter(db.scan(uploads))).lease)
        topic.purge()
        assert stored_at(db, front, int(sender.recv())) == large
        wait_until("the first parts are freed", lambda: db.count(uploads) == 0)


@pytest.mark.long
def test_a_huge_message_is_skipped_without_buffering(bus):
    front = bus.front().start()
    peer = bus.raw(front.address).handshake(b"DEALER")
    peer.send(b"before")
    peer.socket.sendall(struct.pack(">BQ", 2, 128 * len(TWO_MIB)))
    for _ in range(128):
        peer.socket.sendall(TWO_MIB)
    peer.send(b"after")
    before, refusal, after = (peer.receive()[0] for _ in range(3))
    assert refusal == b"error: too large" and int(before) < int(after)
    front.assert_peak_memory_below(100)


@pytest.mark.long
def test_unfinished_messages_cannot_fill_the_memory(bus):
    front = bus.front().start()
    for _ in range(140):
        peer = bus.raw(front.address).handshake(b"PUSH")
        peer.socket.sendall(peer.frame(TWO_MIB)[:-1])
    sender = bus.connect(zmq.REQ, front.address, rcvtimeo=120_000)
    sender.send(TWO_MIB)
    assert sender.recv().isdigit()
    front.wait_entry(
        "some are closed", lambda entry: "192 MiB" in entry["last_refusal"], timeout=60
    )
    front.assert_peak_memory_below(300)


def test_a_connection_may_have_10000_prefixes(bus):
    front = bus.front().start()
    peer = bus.raw(front.address).handshake(b"SUB")
    peer.socket.sendall(b"".join(peer.frame(b"\x01" + each) for each in numbered(10_000)))
    peer.command(b"PING", b"\0\0still there")
    assert peer.next_frame()[1] == b"\x04PONGstill there"
    peer.command(b"SUBSCRIBE", b"one more")
    peer.wait_closed()
    wait_refused(front, "refused_peers", too_many_prefixes=1)


@pytest.mark.long
def test_connections_may_take_half_of_the_descriptors_and_must_greet(bus):
    front = bus.front().start(wrapper=("prlimit", "--nofile=256"))
    served = bus.raw(front.address).handshake(b"DEALER")
    silent = [bus.raw(front.address) for _ in range(137)]
    wait_refused(front, "refused_peers", too_many_connections=10)
    for peer in silent:
        peer.wait_closed()
    wait_refused(front, "refused_peers", no_greeting=127)
    served.send(b"it has outlasted them")
    assert served.receive()[0].isdigit()


@pytest.mark.long
def test_a_silent_worker_is_disconnected_and_its_late_reply_does_not_count(bus):
    front = bus.front({"group": "workers"}).start("--worker-timeout", "1s")
    silent = bus.raw(front.address).handshake(b"REP")
    requester = bus.connect(zmq.REQ, front.address)
    requester.send(b"call")
    number, _, _ = silent.receive()
    silent.wait_closed()
    wait_refused(front, "refused_peers", silent_worker=1)

    worker = bus.raw(front.address).handshake(b"REP")
    assert worker.receive() == [number, b"", b"call"]
    worker.send(b"1", b"", b"the reply to another request")
    worker.send(number, b"", b"right")
    assert requester.recv() == b"right"


@pytest.mark.long
def test_a_request_that_kills_its_workers_gets_an_error(bus):
    front = bus.front({"group": "workers"}).start()
    requester = bus.connect(zmq.REQ, front.address)
    requester.send(b"poison")
    for _ in range(5):
        worker = bus.raw(front.address).handshake(b"REP")
        assert worker.receive()[-1] == b"poison"
        worker.close()
    assert requester.recv_multipart() == [b"error: the worker disconnected without a reply"]


def test_a_peer_of_version_3_0_gets_no_command(bus):
    front = bus.front({"group": "workers"}).start()
    publisher = bus.raw(front.address).handshake(b"PUB", minor=0)
    assert publisher.next_frame() == (0, b"\x01")
    worker = bus.raw(front.address).handshake(b"PULL", minor=0)
    for message in numbered(3):
        publisher.send(message)
        assert worker.next_frame() == (0, message)


# --- addresses ------------------------------------------------------------------------------------


@pytest.mark.long
def test_a_port_is_never_shared_with_another_cluster(own_bus, make_cluster):
    first, second = (make_cluster(1, settings=SETTINGS).start() for _ in range(2))
    front = own_bus.front(cluster=first).start()
    assert "in use" in fails_to_start(own_bus.front({"bind": front.address}, cluster=second))

    with socket.create_server(("127.0.0.1", own_bus.ports.take()), reuse_port=True) as stranger:
        address = f"tcp://127.0.0.1:{stranger.getsockname()[1]}"
        assert "in use" in fails_to_start(own_bus.front({"bind": address}, cluster=first))


@pytest.mark.long
def test_only_a_stale_socket_file_is_replaced(bus, tmp_path_factory):
    path = tmp_path_factory.mktemp("ipc") / "bus"
    entry = {"bind": f"ipc://{path}"}
    path.write_text("notes")
    assert "not a socket" in fails_to_start(bus.front(entry))
    path.unlink()
    with socket.socket(socket.AF_UNIX) as stranger:
        stranger.bind(str(path))
        stranger.listen()
        assert "in use" in fails_to_start(bus.front(entry))

    front = bus.front(entry).start()
    assert stat.S_IMODE(path.stat().st_mode) == 0o660
    path.unlink()
    wait_until("the file returns", path.exists)
    bus.connect(zmq.PUSH, front.address).send(b"message")
    front.wait_stored(1)
    assert front.stop() == 0 and not path.exists()


@pytest.mark.long
@pytest.mark.parametrize("form", ["tcp://[::1]:{}", "tcp://localhost:{}", "ipc://@paxledger-{}"])
def test_each_kind_of_address_can_be_bound_and_connected_to(bus, form):
    bound, dialed = form.format(bus.ports.take()), form.format(bus.ports.take())
    if "::1" in form and not Path("/proc/net/if_inet6").exists():
        pytest.skip("this machine has no IPv6")
    front = bus.front({"bind": bound}, {"connect": dialed, "since": "1h"}).start()
    subscriber = bus.socket(zmq.SUB, subscribe=b"", ipv6="::1" in form)
    subscriber.bind(dialed.replace("localhost", "127.0.0.1"))
    send_all(bus.connect(zmq.PUSH, bound, ipv6="::1" in form), numbered(10))
    assert receive(subscriber, 10) == numbered(10)
    front.wait_connections(1, SUB=1)


@pytest.mark.long
def test_a_host_name_is_looked_up(bus):
    name = socket.gethostname()
    if not socket.gethostbyname(name).startswith("127."):
        pytest.skip("the name of this machine is not one of loopback")
    bound, dialed = (f"tcp://{name}:{bus.ports.take()}" for _ in range(2))
    front = bus.front({"bind": bound, "insecure": True}, {"connect": dialed, "insecure": True})
    front.start()
    requester = bus.socket(zmq.REQ, ipv6=False)
    requester.bind(dialed.replace(name, socket.gethostbyname(name)))
    subscriber = bus.subscribe(front, ipv6=False)
    requester.send(b"message")
    assert requester.recv().isdigit() and subscriber.recv() == b"message"


@pytest.mark.long
@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        ([], "no `zeromq` entry"),
        (["--bind", "tcp://127.0.0.1:1"], "topic"),
        (["scans"], "--bind"),
        (["a#b", "--bind", "tcp://127.0.0.1:1"], "#"),
        (["scans", "--bind", "tcp://127.0.0.1:1", "--connect", "tcp://127.0.0.1:1"], "--connect"),
        (["scans", "--bind", "tcp://127.0.0.1:1", "--group", "g", "--subscriber", "s"], "--group"),
        (["scans", "--bind", "tcp://*:1"], "--insecure"),
    ],
)
def test_wrong_options_start_nothing(bus, arguments, complaint):
    run = bus.cluster.command("zeromq", *arguments, timeout=10)
    assert run.returncode == 2 and complaint in run.stderr, run.stderr
