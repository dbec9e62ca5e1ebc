"""What the ZeroMQ front has read survives its crash, and is stored exactly once."""

import os
import random
import shutil
from pathlib import Path

import pytest
import zmq

from cluster import COMMAND
from waiting import wait_until
from zeromq_front import SETTINGS, numbered, receive, send_all, stored_values

SAMPLE = Path(__file__).parents[2] / "releases" / "zeromq-journal-1"
# The topics keep what the tests read back.
KEEPS = {"subscriber": "archive"}


@pytest.fixture
def stopped(own_bus, make_cluster):
    """A running front whose only node is down."""
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front(KEEPS, cluster=cluster).start()
    cluster.kill()
    return front


def fill(bus, front, messages, kind=zmq.PUSH):
    before = front.status()["entries"][0]["buffered_messages"]
    sender = bus.connect(kind, front.address, sndhwm=0)
    if kind == zmq.XPUB:
        sender.recv()
    send_all(sender, messages)
    count = before + len(messages)
    front.wait_entry("it has read all", lambda entry: entry["buffered_messages"] == count)
    sender.close()


def test_what_crashed_fronts_have_read_is_stored_once_and_before_newer_messages(own_bus, stopped):
    messages = [*numbered(20_000, size=300), b"large".ljust(3 << 20), *numbered(30, start=20_000)]
    fill(own_bus, stopped, messages[:-20])
    stopped.kill()
    fill(own_bus, stopped.start(), messages[-20:-10])
    stopped.kill()
    fill(own_bus, stopped.start(), messages[-10:])
    wait_until("status counts them", lambda: "20031 messages" in stopped.command("status").stdout)
    stopped.cluster.start()
    stopped.wait_stored(len(messages))
    assert stored_values(stopped.cluster, stopped.topic) == messages
    assert stopped.stop() == 0
    assert not stopped.journal.exists()


def test_pub_keeps_flowing_while_the_nodes_are_down(own_bus, stopped):
    messages = numbered(1000, size=100_000)
    fill(own_bus, stopped, messages, zmq.XPUB)
    stopped.assert_peak_memory_below(80)
    stopped.cluster.start()
    assert receive(own_bus.subscribe(stopped), len(messages)) == messages


def test_crashes_in_a_flood_double_nothing_and_lose_nothing_that_was_read(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front(KEEPS, cluster=cluster).start()
    draw = random.Random(1)
    messages = []
    for life in range(6):
        # A PONG proves that the front has read all before the PING.
        sender = own_bus.raw(front.address).handshake(b"PUSH")
        batch = numbered(draw.randrange(1, 30_000), size=100, start=len(messages))
        sender.socket.sendall(b"".join(map(sender.frame, batch)))
        sender.command(b"PING", b"\0\0read")
        while sender.next_frame()[1] != b"\x04PONGread":
            pass
        messages += batch
        if life % 3 == 2:
            cluster.kill()
        front.kill()
        front.start()
        if life % 3 == 2:
            cluster.start()
    wait_until("all is stored", lambda: front.status()["journal_bytes"] == 0)
    assert stored_values(cluster, front.topic) == messages


def test_a_full_journal_stops_its_entry_alone_and_loses_nothing(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front(KEEPS, {"topic": "other"}, cluster=cluster, journal_size="8MiB").start()
    cluster.kill()
    messages = numbered(2000, size=10_000)
    send_all(own_bus.connect(zmq.PUSH, front.address, sndhwm=0), messages)
    front.wait_entry("it stops reading", lambda entry: entry["paused"])
    own_bus.connect(zmq.PUSH, front.addresses[1]).send(b"other")
    front.wait_entry("the other entry reads", lambda entry: entry["buffered_messages"] == 1, 1)
    assert sum(file.stat().st_size for file in front.journal.rglob("*.log")) < 5 << 20
    assert "stopped reading" in front.command("status").stdout
    cluster.start()
    front.wait_stored(len(messages))
    assert stored_values(cluster, front.topic) == messages


def test_a_torn_end_is_cut_off_and_other_damage_is_reported(own_bus, stopped):
    for message in b"first", b"damaged", b"third", b"torn":
        fill(own_bus, stopped, [message])
    stopped.kill()
    (segment,) = stopped.journal.rglob("*.log")
    segment.write_bytes(segment.read_bytes().replace(b"damaged", b"DAMAGED")[:-2])
    stopped.cluster.start()
    stopped.start().wait_stored(2)
    assert stored_values(stopped.cluster, stopped.topic) == [b"first", b"third"]
    assert stopped.status()["entries"][0]["damaged_messages"] == 1

    (kept,) = stopped.journal.glob("*.damaged")
    wait_until("status names it", lambda: kept.name in stopped.command("status").stdout)
    kept.unlink()
    wait_until("the problem is over", lambda: not stopped.status()["journal_problem"])


@pytest.mark.parametrize("size", [0, 70])
def test_a_file_that_is_cut_after_a_stop_is_damage(own_bus, stopped, size):
    for message in b"first", b"second":
        fill(own_bus, stopped, [message])
    assert stopped.stop() == 0
    os.truncate(min(stopped.journal.rglob("*.log")), size)
    stopped.cluster.start()
    stopped.start().wait_entry(
        "it counts them", lambda got: got["damaged_messages"] == 2 - size // 70
    )
    wait_until("it needs attention", lambda: ".damaged" in stopped.status()["journal_problem"])


def test_a_journal_that_is_deleted_is_named_and_a_stop_admits_the_loss(own_bus, stopped):
    fill(own_bus, stopped, numbered(10))
    shutil.rmtree(stopped.journal)
    wait_until("it says so", lambda: "was deleted" in stopped.status()["journal_problem"])
    assert stopped.stop() == 5
    assert "lost 10 messages" in stopped.log_text()


def test_the_journal_of_a_removed_entry_is_stored(own_bus, stopped):
    fill(own_bus, stopped, numbered(10))
    assert stopped.edit().reload() == ""
    (entry,) = stopped.status()["entries"]
    assert (entry["state"], entry["buffered_messages"]) == ("removed", 10)
    stopped.cluster.start()
    assert stopped.wait_exit() == 0
    assert stored_values(stopped.cluster, stopped.topic) == numbered(10)


def test_a_restored_cluster_gets_what_waits_and_not_what_the_old_one_had(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front(KEEPS, cluster=cluster).start()
    pusher = own_bus.connect(zmq.PUSH, front.address)
    pusher.send(b"in the backup")
    front.wait_stored(1)
    cluster.json("backup", cluster.root / "saved.backup")
    pusher.send(b"after the backup")
    front.wait_stored(2)
    cluster.kill()
    fill(own_bus, front, [b"waiting"])
    front.kill()
    shutil.rmtree(cluster.node(1).directory)
    cluster.json("restore", cluster.root / "saved.backup")
    front.edit(*front.entries).start().wait_stored(1)
    assert stored_values(cluster, front.topic) == [b"in the backup", b"waiting"]


def test_a_journal_that_cannot_be_written_stops_the_reading_until_it_can(bus):
    front = bus.front(KEEPS).start()
    front.journal.rmdir()
    front.journal.write_text("in the way")
    send_all(bus.connect(zmq.PUSH, front.address), numbered(10))
    wait_until("status names it", lambda: str(front.journal) in front.command("status").stdout)
    front.journal.unlink()
    front.wait_stored(10)
    assert stored_values(bus.cluster, front.topic) == numbered(10)


def test_a_front_without_a_data_folder_keeps_its_journal_in_the_state_home(
    own_bus, make_cluster, tmp_path
):
    cluster = make_cluster(1, settings=SETTINGS).start()
    cluster.json("topic", "scans", "--add-subscriber", "archive")
    front = own_bus.front(cluster=cluster)
    home = tmp_path / "state"
    command = ["env", f"XDG_STATE_HOME={home}", str(COMMAND), "zeromq", "-f", str(cluster.config)]
    command += ["scans", "--bind", front.address, "--http", f"127.0.0.1:{front.port}"]
    front.launch(command)
    assert wait_until("it serves", front.status)["journal_dir"].startswith(str(home))
    cluster.kill()
    fill(own_bus, front, [b"kept"])
    front.kill()
    cluster.start()
    front.launch(command)
    front.wait_stored(1)
    assert stored_values(cluster, "scans") == [b"kept"]


def test_a_journal_of_format_1_is_stored(bus):
    front = bus.front({"topic": "sample", **KEEPS})
    shutil.copytree(SAMPLE, front.journal)
    reader = bus.subscribe(front.start())
    assert [reader.recv_multipart() for _ in range(3)] == [[b"one"], [b"two", b"frames"], [b""]]


@pytest.mark.long
def test_250_senders_of_large_messages_lose_nothing_in_bounded_memory(own_bus, stopped):
    senders = [own_bus.connect(zmq.PUSH, stopped.address) for _ in range(250)]
    stopped.wait_connections(PUSH=250)
    stopped.pause()
    message = zmq.Frame(bytes(2_000_000))
    for sender in senders:
        sender.send(message, copy=False)
    stopped.resume()
    stopped.wait_entry("it has read all", lambda got: got["buffered_messages"] == 250, timeout=60)
    stopped.cluster.start()
    stopped.wait_stored(250, timeout=120)
    stopped.assert_peak_memory_below(200)
