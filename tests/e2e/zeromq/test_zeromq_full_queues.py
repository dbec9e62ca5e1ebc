"""A reader with a full queue survives the end of the front, and costs its machine little.

libzmq aborts if it answers a PING on a connection that was reset while its queue was full. So the
readers are programs of their own.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
import zmq

import paxledger
from waiting import scaled, wait_until
from zeromq_front import Bus, numbered, receive, send_all

# It takes one message, waits for a line, and then empties its queue slowly enough to fill it again.
SLOW_READER = """
import sys, time, zmq
address, kind, queue = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
socket = zmq.Context().socket(kind)
socket.rcvhwm = queue
socket.maxmsgsize = 1000
socket.connect(address)
if kind == zmq.SUB:
    socket.subscribe(b"")
socket.recv()
print("full", flush=True)
sys.stdin.readline()
while socket.poll(300):
    socket.recv()
    time.sleep(0.1 / queue)
"""


@pytest.mark.parametrize("queue", [10, 1000])
@pytest.mark.parametrize(("kind", "key"), [(zmq.SUB, "subscriber"), (zmq.PULL, "group")])
def test_a_slow_reader_survives_the_crash_of_the_front(
    bus: Bus, kind: int, key: str, queue: int
) -> None:
    front = bus.front({key: "slow", "resend": queue}).start()
    command = [sys.executable, "-c", SLOW_READER, front.address, str(int(kind)), str(queue)]
    with (
        paxledger.Client(bus.cluster.config) as db,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as reader,
    ):
        try:
            front.wait_entry("the reader is connected", lambda entry: entry["connections"])
            db.topic(front.topic).publish_many(numbered(5000))
            assert reader.stdout.readline() == b"full\n"
            front.wait_entry("the queue is full", lambda entry: entry["delivered"] >= queue)
            front.kill()
            reader.communicate(b"\n", timeout=scaled(60))
        finally:
            reader.kill()
    front.start()
    assert reader.returncode == 0


def test_a_stalled_reader_holds_little_of_the_kernels_memory(bus: Bus) -> None:
    front = bus.front().start()
    eager = bus.subscribe(front)
    reader = bus.raw(front.address, receive_buffer=65536).handshake(b"SUB")
    reader.command(b"SUBSCRIBE")
    reader.command(b"PING", b"\0\0")
    reader.next_frame()
    send_all(bus.connect(zmq.PUSH, front.address), numbered(100, size=100_000))
    receive(eager, 100)

    sockets = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    peer = f"0100007F:{reader.socket.getsockname()[1]:04X}"
    (queues,) = [columns[4] for columns in sockets if columns[2:4] == [peer, "01"]]
    assert 0 < int(queues.split(":")[0], 16) < 512 << 10


def test_a_slow_stream_needs_no_padding(bus: Bus) -> None:
    front = bus.front({"subscriber": "archive"}).start()
    reader = bus.raw(front.address).handshake(b"SUB")
    reader.command(b"SUBSCRIBE")

    def answer_until(count: int) -> list[bytes]:
        """Return the names of the commands up to the PING that follows message `count`."""
        names = []
        while True:
            flags, body = reader.next_frame()
            if flags & 4:
                names.append(body[1 : 1 + body[0]])
            if flags & 4 and names[-1] == b"PING":
                reader.command(b"PONG", body[7:])
                if int.from_bytes(body[7:15], "little") == count:
                    return names

    with paxledger.Client(bus.cluster.config) as db:
        topic = db.topic(front.topic)
        wait_until("the subscriber exists", topic.subscribers)
        topic.publish_many(numbered(100))
        assert b"PAD" in answer_until(100)
        for count in range(101, 110):
            topic.publish(b"reading")
            assert answer_until(count) == [b"PING"]
