"""Programs with heartbeats, at a front that reads and at one that does not."""

import struct
import time

import zmq

from waiting import scaled
from zeromq_front import SETTINGS, numbered, send_all, stored_values


def ping(peer, time_to_live_s=0.0):
    peer.command(b"PING", struct.pack(">H", round(10 * time_to_live_s)))


def stop_reading(bus, front):
    """Pause the node, and fill the journal of each entry with two messages."""
    fillers = [bus.connect(zmq.PUSH, address) for address in front.addresses]
    for index, filler in enumerate(fillers):
        filler.send(b"first")
        front.wait_stored(1, index)
    front.cluster.nodes[0].pause()
    for filler in fillers:
        filler.send(bytes(1_500_000))
    for index in range(len(fillers)):
        front.wait_entry("it stops reading", lambda entry: entry["paused"], index)


def wait_paused_for(front, seconds):
    until = front.status()["entries"][0]["buffered_s"] + seconds
    front.wait_entry("the pause lasts", lambda entry: entry["buffered_s"] > until)


def test_a_silent_peer_is_closed_after_its_time_to_live(bus):
    front = bus.front({"group": "g"}).start()
    without_limit = bus.raw(front.address).handshake(b"PUSH")
    ping(without_limit)
    frozen = bus.raw(front.address).handshake(b"PULL")
    ping(frozen, 0.3)
    frozen.wait_closed()
    front.wait_entry("it is counted", lambda entry: entry["refused_peers"]["heartbeat"] == 1)
    front.wait_connections(PUSH=1, PULL=0)


def test_a_front_that_has_stood_still_blames_no_peer(bus):
    front = bus.front().start()
    peer = bus.raw(front.address).handshake(b"PUSH")
    ping(peer, scaled(1))
    assert peer.next_frame() == (4, b"\4PONG")
    front.pause()
    ping(peer)
    time.sleep(scaled(1.2))  # the length of the fault
    front.resume()
    peer.send(b"still here")
    front.wait_stored(1)


def test_a_pause_costs_no_sender_a_message(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    entries = [{"topic": f"t{index}", "subscriber": "s"} for index in range(4)]
    front = own_bus.front(*entries, cluster=cluster, journal_size="1MiB").start()
    messages = numbered(300, size=1000)
    beats = {"heartbeat_ivl": 100, "heartbeat_timeout": int(scaled(1000))}

    # Its time to live passes in the pause.
    early = own_bus.connect(zmq.PUSH, front.addresses[3], heartbeat_ttl=int(scaled(1000)), **beats)
    stop_reading(own_bus, front)
    send_all(early, messages)

    # Its first PING lies behind more bytes than the front's kernel takes.
    flooding = own_bus.socket(zmq.PUSH, **beats)
    hang_ups = flooding.get_monitor_socket(zmq.EVENT_DISCONNECTED)
    flooding.connect(front.addresses[0])
    send_all(flooding, messages)

    # These close while their kernel still has messages: with an unread PING, and with none.
    for index in (1, 2):
        closing = own_bus.raw(front.addresses[index]).handshake(b"PUSH")
        stream = b"".join(closing.frame(message) for message in messages)
        unread_ping = closing.frame(b"\4PING\0\0", 4) if index == 1 else b""
        front.pause()  # No PONG may cross the close.
        closing.socket.sendall(unread_ping + stream)
        closing.close()
        front.resume()

    wait_paused_for(front, scaled(1.5))
    cluster.nodes[0].resume()
    for index in range(4):
        front.wait_stored(2 + len(messages), index)
        assert stored_values(cluster, f"t{index}")[2:] == messages
    assert not hang_ups.poll(0)
    assert front.status()["entries"][3]["refused_peers"]["heartbeat"] == 0
    flooding.disable_monitor()
    hang_ups.close()
