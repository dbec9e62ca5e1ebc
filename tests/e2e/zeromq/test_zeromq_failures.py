"""The ZeroMQ front beside a cluster that fails, fills up, forgets, or has other clients."""

import contextlib
import itertools
import shutil
import socket
import struct
import threading
import time

import pytest
import zmq

import paxledger
from cluster import COMMAND
from mirrors import Mirror
from waiting import wait_until
from zeromq_front import SETTINGS, numbered, receive, send_all, stored_at

pytestmark = pytest.mark.long
SMALL = "history: keep\nlimits: {data_bytes: 1MiB, checkpoint_bytes: 256KiB}\n"
SMALL_BUDGET = "history: keep\nlimits: {message_bytes: 2MiB}\n"


def attention(front):
    return front.command("status").stdout


def test_each_message_is_stored_once_and_in_order_through_failures_of_nodes(own_bus, make_cluster):
    cluster = make_cluster(settings=SETTINGS).start()
    front = own_bus.front(cluster=cluster).start()
    subscriber = own_bus.subscribe(front, rcvhwm=0)
    pusher = own_bus.connect(zmq.PUSH, front.address)
    dealer = own_bus.connect(zmq.DEALER, front.address, rcvhwm=0)
    messages = numbered(60_000, size=100)
    for step, start in enumerate(range(0, len(messages), 10_000)):
        leader = cluster.leader()
        send_all(pusher, messages[start : start + 10_000])
        dealer.send(b"request %d" % step)
        victims = cluster.nodes if step % 3 == 2 else [leader]
        cluster.kill(victims)
        for node in victims:
            node.start()

    got = receive(subscriber, len(messages) + 6)
    assert [each for each in got if not each.startswith(b"request")] == messages
    check_numbers(cluster, front, dealer, [b"request %d" % step for step in range(6)])


def check_numbers(cluster, front, dealer, values):
    with paxledger.Client(cluster.config) as db:
        for value in values:
            assert stored_at(db, front, int(dealer.recv())) == value


def test_a_batch_with_an_unknown_outcome_is_stored_once_after_its_session(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front(cluster=cluster).start()
    subscriber = own_bus.subscribe(front)
    dealer = own_bus.connect(zmq.DEALER, front.address)
    dealer.send(b"first")
    check_numbers(cluster, front, dealer, [b"first"])

    # The node takes the command when it resumes, and the front has given it up by then.
    cluster.node(1).pause()
    send_all(dealer, numbered(5))
    wait_until("the publish has failed", lambda: "wait in the journal" in front.log_text(), 30)
    front.pause()
    cluster.node(1).resume()
    time.sleep(35)  # The session expires.
    front.resume()
    dealer.send(b"last")
    check_numbers(cluster, front, dealer, [*numbered(5), b"last"])
    assert receive(subscriber, 7) == [b"first", *numbered(5), b"last"]


def test_without_a_majority_it_buffers_stops_reading_and_keeps_heartbeats(own_bus, make_cluster):
    cluster = make_cluster(settings=SETTINGS).start()
    front = own_bus.front(
        {"subscriber": "archive"}, {}, {"topic": "other"}, cluster=cluster, journal_size="64MiB"
    ).start()
    pusher = own_bus.socket(zmq.PUSH, heartbeat_ivl=50, heartbeat_timeout=2000, sndhwm=0)
    hang_ups = pusher.get_monitor_socket(zmq.EVENT_DISCONNECTED)
    pusher.connect(front.address)
    named = own_bus.subscribe(front)
    pusher.send(b"first")
    assert named.recv() == b"first"

    cluster.kill(cluster.nodes[:2])
    late = own_bus.subscribe(front, 1)  # It cannot ask where the topic ends.
    messages = numbered(5000, size=10_000)
    send_all(pusher, messages)
    entry = front.wait_entry("it stops reading", lambda entry: entry["paused"])
    assert 31 <= entry["buffered_bytes"] / 2**20 < 33
    # These two go while the front does not read.
    for name, resets in ((b"closed", False), (b"reset", True)):
        gone = own_bus.raw(front.addresses[2]).handshake(b"PUSH")
        gone.send(name)
        gone.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
        gone.close()
    front.wait_entry("a heartbeat has timed out", lambda entry: entry["buffered_s"] > 7)
    assert front.status()["entries"][0]["waiting_readers"] == 0
    assert front.status()["cluster_problem"] and front.address in attention(front)

    for node in cluster.nodes[:2]:
        node.start()
    assert receive(named, len(messages)) == messages
    assert receive(late, len(messages)) == messages
    assert not hang_ups.poll(0)
    hang_ups.close()
    front.wait_stored(2, 2)
    front.wait_entry("it reads again", lambda entry: not entry["paused"] and entry["pauses"] > 0)


def test_it_starts_in_an_outage_and_a_stop_leaves_what_is_not_stored(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    cluster.stop()
    front = own_bus.front({"group": "workers"}, {}, cluster=cluster).start()
    subscriber = own_bus.subscribe(front, 1)
    pusher = own_bus.connect(zmq.PUSH, front.address)
    worker = own_bus.connect(zmq.PULL, front.address)
    send_all(pusher, numbered(10))
    cluster.start()
    assert receive(worker, 10) == receive(subscriber, 10) == numbered(10)
    assert cluster.client().get(f"{front.topic}#topic/transient".encode()).value == b"true"

    cluster.stop()
    send_all(pusher, numbered(3))
    front.wait_entry("it has read them", lambda entry: entry["buffered_messages"] == 3)
    assert front.stop() == 0
    assert f"3 messages in {front.journal}" in front.log_text()


def test_a_connect_entry_stays_connected_through_an_outage(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    address = f"tcp://127.0.0.1:{own_bus.ports.take()}"
    publisher = own_bus.socket(zmq.XPUB)
    publisher.bind(address)
    front = own_bus.front({"connect": address}, cluster=cluster).start()
    assert publisher.recv() == b"\x01"
    cluster.kill()
    publisher.send(b"early")
    front.wait_entry("its lock has expired", lambda entry: entry["buffered_s"] > 4)
    publisher.send(b"late")
    cluster.start()
    front.wait_stored(2)

    other = own_bus.front(*front.entries, cluster=cluster).start()
    front.pause()
    other.wait_entry("it takes over", lambda entry: entry["state"] == "connected")
    front.resume()
    front.wait_entry("it gives way", lambda entry: entry["state"] == "standby")


def test_a_full_topic_waits_for_its_workers_and_stops_no_other(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SMALL_BUDGET).start()
    entries = {"group": "workers"}, {"topic": "calls", "group": "g"}
    front = own_bus.front(*entries, cluster=cluster, journal_size="32MiB").start()
    messages = numbered(4000, size=10_000)
    send_all(own_bus.connect(zmq.PUSH, front.address, sndhwm=0), messages)
    front.wait_entry("it stops reading", lambda entry: entry["paused"])
    assert "limit" in front.status()["cluster_problem"] and front.topic in attention(front)

    requester, worker = (own_bus.connect(kind, front.addresses[1]) for kind in (zmq.REQ, zmq.REP))
    requester.send(b"call")
    worker.send(worker.recv().upper())
    assert requester.recv() == b"CALL"
    assert receive(own_bus.connect(zmq.PULL, front.address), len(messages)) == messages
    wait_until("the problem is over", lambda: not front.status()["cluster_problem"])


def test_a_front_that_starts_at_the_data_limit_serves_its_workers(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SMALL).start()
    with paxledger.Client(cluster.config) as db:
        db.topic("jobs").add_group("workers")
        count = db.topic("jobs").publish_many(numbered(100))
        for size in (50_000, 1000, 1):
            with contextlib.suppress(paxledger.DataLimit):
                for number in itertools.count():
                    db.put(f"filler/{size}/{number}", bytes(size))
    news = {"topic": "news", "subscriber": "archive"}
    front = own_bus.front(news, {"topic": "jobs", "group": "workers"}, cluster=cluster).start()
    subscriber = own_bus.subscribe(front)
    own_bus.connect(zmq.PUSH, front.address).send(b"it waits for room")
    receive(own_bus.connect(zmq.PULL, front.addresses[1]), count)
    cluster.json("delete", "--prefix", "filler/")
    assert subscriber.recv() == b"it waits for room"


def test_after_a_prune_a_subscriber_counts_the_gap_and_continues(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front({"subscriber": "archive"}, cluster=cluster).start()
    cluster.json("topic", front.topic, "--keep", 1000)
    pusher = own_bus.connect(zmq.PUSH, front.address)
    send_all(pusher, numbered(5000))
    front.wait_stored(5000)
    cluster.json("prune", "--before", "now", "--yes", "--accept-data-loss")
    cluster.stop()
    cluster.start()  # The node forgets the recent changes that it has in memory.
    pusher.send(b"5000")
    check_gap(own_bus, front, "after a prune")


@pytest.mark.parametrize("is_pruned", [False, True])
def test_a_subscriber_gets_what_was_kept_at_its_start_or_counts_a_gap(
    own_bus, make_cluster, is_pruned
):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front({"topic": "t"}, cluster=cluster).start()
    cluster.json("topic", "t", "--keep", 1000)
    pusher = own_bus.connect(zmq.PUSH, front.address)
    send_all(pusher, numbered(1000))
    front.wait_stored(1000)
    cluster.json("topic", "t", "--add-subscriber", "archive")
    send_all(pusher, numbered(500, start=1000))
    front.wait_stored(1500)
    front.stop()
    if is_pruned:
        cluster.json("prune", "--before", "now", "--yes", "--accept-data-loss")
        cluster.stop()
        cluster.start()

    front = own_bus.front({"topic": "t", "subscriber": "archive"}, cluster=cluster).start()
    first = 500 if is_pruned else 0
    assert receive(own_bus.subscribe(front), 1500 - first) == numbered(1500 - first, start=first)
    front.wait_entry("it has sent all", lambda entry: entry["delivered"] == 1500 - first)
    assert front.status()["entries"][0]["gaps"] == int(is_pruned)


def check_gap(bus, front, cause):
    subscriber = bus.subscribe(front)
    first = int(subscriber.recv())
    assert 0 < first <= 4001  # The topic has kept 1,000.
    assert receive(subscriber, 5000 - first) == numbered(5000 - first, start=first + 1)
    front.wait_entry("the gap is counted", lambda entry: entry["gaps"] == 1)
    wait_until(
        "the front logs it",
        lambda: "may have missed" in front.log_text() and cause in front.log_text(),
    )


def test_after_a_restore_a_subscriber_counts_the_gap_and_continues(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front({"subscriber": "archive"}, cluster=cluster).start()
    cluster.json("topic", front.topic, "--keep", 1000)
    send_all(own_bus.connect(zmq.PUSH, front.address), numbered(5000))
    front.wait_stored(5000)
    cluster.json("backup", cluster.root / "saved.backup")
    front.stop()
    cluster.stop()
    shutil.rmtree(cluster.node(1).directory)
    cluster.json("restore", cluster.root / "saved.backup")

    front = own_bus.front(*front.entries, cluster=cluster).start()
    own_bus.connect(zmq.PUSH, front.address).send(b"5000")
    check_gap(own_bus, front, "was restored")


@pytest.mark.parametrize("cause", ["prune", "restore"])
def test_messages_that_only_resend_would_repeat_are_no_gap(own_bus, make_cluster, cause):
    cluster = make_cluster(1, settings=SETTINGS).start()
    entries = [{"topic": "t", "subscriber": "archive", "resend": 1000}]
    front = own_bus.front(*entries, cluster=cluster).start()
    cluster.json("topic", "t", "--keep", 1000)
    reader = own_bus.subscribe(front)
    send_all(own_bus.connect(zmq.PUSH, front.address), numbered(2000))
    receive(reader, 2000)
    wait_until("all is confirmed", lambda: cluster.json("topic", "t")["subscribers"][0]["lag"] == 0)
    reader.close()
    front.stop()
    if cause == "prune":
        cluster.json("prune", "--before", "now", "--yes")
        cluster.stop()
        cluster.start()
    else:
        cluster.json("backup", cluster.root / "saved.backup")
        cluster.stop()
        shutil.rmtree(cluster.node(1).directory)
        cluster.json("restore", cluster.root / "saved.backup")

    entries += [{"topic": "t", "since": "all"}, {"topic": "t", "subscriber": "new", "since": "2h"}]
    front = own_bus.front(*entries, cluster=cluster).start()
    readers = [own_bus.subscribe(front, index) for index in range(3)]
    for each in readers:
        assert receive(each, 1000) == numbered(1000, start=1000)
    own_bus.connect(zmq.PUSH, front.address).send(b"next")
    assert [each.recv() for each in readers] == [b"next"] * 3
    assert [entry["gaps"] for entry in front.status()["entries"]] == [0, 0, 0]
    wait_until(
        "the front logs it",
        lambda: ("was restored" if cause == "restore" else "`resend` repeats") in front.log_text(),
    )

    def states():
        return {each["pruning"] for each in cluster.json("topic", "t")["subscribers"]}

    wait_until("both are safe", lambda: states() == {"safe"})


def test_a_running_front_continues_with_a_cluster_that_was_wiped(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    entries = {"subscriber": "archive"}, {}, {"group": "workers"}
    front = own_bus.front(*entries, cluster=cluster).start()
    readers = [own_bus.subscribe(front, 0), own_bus.subscribe(front, 1)]
    readers.append(own_bus.connect(zmq.PULL, front.addresses[2]))
    requester = own_bus.connect(zmq.REQ, front.address)

    def publish(value):
        requester.send(value)
        assert requester.recv().isdigit()

    def is_received(value, reader):
        publish(value)
        return reader.poll(200) and reader.recv() == value

    publish(b"old")
    assert [reader.recv() for reader in readers] == [b"old"] * 3
    cluster.stop()
    shutil.rmtree(cluster.node(1).directory)
    cluster.json("up", "--new")
    for reader in readers:
        wait_until("it delivers again", lambda reader=reader: is_received(b"new", reader), 40)


def test_a_prune_takes_only_what_no_reader_needs_of_the_fronts_topics(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front({"subscriber": "archive"}, {"topic": "unread"}, cluster=cluster).start()
    for index, address in enumerate(front.addresses):
        send_all(own_bus.connect(zmq.PUSH, address), numbered(5000))
        front.wait_stored(5000, index)
    cluster.json("prune", "--before", "now", "--yes")
    cluster.stop()
    cluster.start()
    assert receive(own_bus.subscribe(front), 5000) == numbered(5000)
    assert front.status()["entries"][0]["gaps"] == 0
    assert cluster.json("topic", "unread")["messages"] == 0


def test_only_a_new_topic_becomes_transient_and_no_retention_changes(bus):
    with paxledger.Client(bus.cluster.config) as db:
        db.topic("old").publish(b"message")
        db.topic("limited").retain(count=1000)  # what fronts of 0.6.0 chose
        topics = {"new": {}, "queue": {"group": "workers"}, "old": {}, "limited": {"group": "g"}}
        front = bus.front(*({"topic": name, **more} for name, more in topics.items())).start()
        found = db.topics()
        assert [name for name in topics if db.get(f"{name}#topic/transient")] == ["new", "queue"]
        assert [name for name in topics if not found[name].is_default] == ["limited"]
        assert list(found["queue"].groups) == ["workers"]
    wait_until("the front logs it", lambda: "topic old grows" in front.log_text())
    assert front.log_text().count("grows until it is full") == 1


def test_the_count_that_an_old_front_chose_becomes_the_default_once(bus):
    with paxledger.Client(bus.cluster.config) as db:
        for name in "upgraded", "chosen":
            db.topic(name).retain(count=1000)
            db.put(f"{name}#topic/former_default", "true")  # as the conversion does
        db.topic("chosen").retain(count=1000)

        def defaults_after_a_start():
            assert bus.front({"topic": "upgraded"}, {"topic": "chosen"}).start().stop() == 0
            return [db.topics()[name].is_default for name in ("upgraded", "chosen")]

        assert defaults_after_a_start() == [True, False]
        assert db.get("upgraded#topic/transient")
        db.topic("upgraded").retain(count=1000)
        assert defaults_after_a_start() == [False, False]


def test_a_rewind_reaches_a_connected_subscriber(bus):
    front = bus.front({"subscriber": "archive"}).start()
    subscriber = bus.subscribe(front)
    send_all(bus.connect(zmq.PUSH, front.address), numbered(10))
    assert receive(subscriber, 10) == numbered(10)
    with paxledger.Client(bus.cluster.config) as db:
        db.topic(front.topic).rewind_subscriber("archive")
    assert receive(subscriber, 10) == numbered(10)


def test_python_and_zeromq_answer_each_other(bus):
    front = bus.front({"group": "workers"}).start()
    with paxledger.Client(bus.cluster.config) as db:
        topic = db.topic(front.topic, codec="frames")
        worker = bus.connect(zmq.REP, front.address)
        number = topic.publish([b"two", b"frames"])
        worker.send_multipart(worker.recv_multipart()[::-1])
        assert topic.reply_to(number) == [b"frames", b"two"]
        worker.close()
        front.wait_connections(REP=0)

        def handle(message):
            if message.value == [b"bad"]:
                raise ValueError("no good")
            return [frame.upper() for frame in message.value]

        options = {"group": "workers", "max_attempts": 1, "idle": 2}
        thread = threading.Thread(target=topic.serve, args=[handle], kwargs=options)
        thread.start()
        requester = bus.connect(zmq.REQ, front.address)
        requester.send_multipart([b"a", b"b"])
        assert requester.recv_multipart() == [b"A", b"B"]
        requester.send(b"bad")
        (error,) = requester.recv_multipart()
        assert error.startswith(b"error: ") and b"no good" in error
        thread.join()


def test_a_user_needs_only_the_right_to_write_its_topic(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS, with_keys=True).start()
    credentials = cluster.add_user("app", "--role", "write", "--prefix", "scans#")

    def begin(topic):
        front = own_bus.front(cluster=cluster)
        entry = [topic, "--bind", front.address, "--subscriber", "archive"]
        http = f"127.0.0.1:{front.port}"
        front.launch(
            [
                str(COMMAND),
                "zeromq",
                "-f",
                str(credentials),
                *entry,
                "--http",
                http,
                "--journal",
                str(front.journal),
            ]
        )
        return front

    refused = begin("others")
    assert refused.wait_exit() == 6
    assert refused.address in refused.log_text()

    front = begin("scans")
    wait_until("it serves", front.status)
    own_bus.connect(zmq.PUSH, front.address).send(b"message")
    assert own_bus.subscribe(front).recv() == b"message"


def test_a_mirror_is_refused(front, tmp_path):
    with Mirror(tmp_path / "mirror") as mirror:
        mirror.prepare(front.url)
        mirror.run("up")
        address = f"tcp://127.0.0.1:{mirror.ports.take()}"
        said = mirror.run("zeromq", "scans", "--bind", address, code=6)
        assert address in said and "mirror" in said
