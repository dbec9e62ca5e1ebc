"""The faults of the fault test. Each is a context: entering it strikes, and leaving it repairs."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import random
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from accounting.record import Fault, Kind
from cluster import Node, Server
from mixed_bus import PATIENCE_S, Bus
from peers import Peer
from plain_client import OK
from waiting import wait_until

Strike = Callable[[Bus, random.Random], AbstractContextManager[None]]

# ---- nodes


def _draw_nodes(bus: Bus, chance: random.Random) -> list[Node]:
    """Return the leader, a follower, a majority or all."""
    leader = bus.cluster.leader(timeout=PATIENCE_S)
    first, second = chance.sample(bus.cluster.others(leader), 2)
    return chance.choice([[leader], [leader], [first], [leader, first], [leader, first, second]])


@contextmanager
def killed(bus: Bus, nodes: list[Node]) -> Iterator[None]:
    bus.note(Kind.NODES, f"kill nodes {[node.id for node in nodes]}")
    bus.cluster.kill(nodes)
    yield
    for node in nodes:
        node.start()


def kill_nodes(bus: Bus, chance: random.Random) -> AbstractContextManager[None]:
    return killed(bus, _draw_nodes(bus, chance))


@contextmanager
def pause_nodes(bus: Bus, chance: random.Random) -> Iterator[None]:
    nodes = _draw_nodes(bus, chance)
    bus.note(Kind.NODES, f"pause nodes {[node.id for node in nodes]}")
    for node in nodes:
        node.pause()
    yield
    for node in nodes:
        node.resume()


@contextmanager
def partition(bus: Bus, chance: random.Random) -> Iterator[None]:
    nodes = _draw_nodes(bus, chance)
    bus.note(Kind.NODES, f"isolate nodes {[node.id for node in nodes]}")
    for node in nodes:
        bus.cluster.isolate(node)
    yield
    bus.cluster.heal()


@contextmanager
def lossy_links(bus: Bus, chance: random.Random) -> Iterator[None]:
    loss = chance.choice([0.05, 0.2, 0.5])
    bus.note(Kind.NODES, f"lose, double and reorder {loss:.0%} of the packets between nodes")
    for node in bus.cluster.nodes:
        for other in bus.cluster.others(node):
            reply = bus.cluster.fault(node, peer=other.id, drop=loss, duplicate=loss, reorder=loss)
            assert reply.code == OK, reply
    yield
    bus.cluster.heal()


# ---- the front


@contextmanager
def kill_front(bus: Bus, chance: random.Random) -> Iterator[None]:
    # A paused front first collects messages in its kernel buffers.
    if chance.random() < 0.3:
        bus.note(Kind.FRONT_PAUSE, "pause the front")
        bus.fronts.newest.pause()
        time.sleep(chance.uniform(0, 2))
    bus.note(Kind.FRONT_KILL, "kill the front")
    bus.fronts.newest.kill()
    yield
    bus.fronts.start()


@contextmanager
def pause_front(bus: Bus, _: random.Random) -> Iterator[None]:
    bus.note(Kind.FRONT_PAUSE, "pause the front")
    bus.fronts.newest.pause()
    yield
    bus.fronts.newest.resume()


@contextmanager
def stop_front(bus: Bus, _: random.Random) -> Iterator[None]:
    fault = bus.note(Kind.FRONT_STOP, "stop the front")
    bus.fronts.newest.process.send_signal(signal.SIGTERM)
    yield
    _await_end(bus, bus.fronts.newest, fault)
    bus.fronts.start()


@contextmanager
def restart_front(bus: Bus, _: random.Random) -> Iterator[None]:
    old = bus.fronts.newest
    fault = bus.note(Kind.FRONT_STOP, "start a new front, and stop the old one")
    bus.fronts.start()
    old.process.send_signal(signal.SIGTERM)
    yield
    _await_end(bus, old, fault)


def _await_end(bus: Bus, front: Server, stop: Fault) -> None:
    """A front that cannot store what it has read says so by its exit code. That is a crash."""
    code = front.wait_exit(PATIENCE_S)
    if code == 0:
        return
    has_reason = any(each.kind is Kind.NODES and each.since == stop.since for each in bus.faults)
    assert code > 0 and has_reason, f"{front.name} ends with {code}: {front.log_file.read_text()}"
    # It has hung up on some senders at the signal, and on the others now.
    crash = bus.note(Kind.FRONT_KILL, f"the front exits with {code}")
    bus.faults.append(dataclasses.replace(crash, struck=stop.struck))


# ---- programs


def _draw_peer(bus: Bus, chance: random.Random) -> Peer:
    """Readers are drawn more often, because more is promised to them."""
    programs = [program for topic in bus.steady_topics() for program in topic.programs]
    weights = [3 if each.is_named or each.type in ("pull", "rep") else 1 for each in programs]
    return bus.peers[chance.choices(programs, weights)[0].name]


def _stall(bus: Bus, peer: Peer, how: str) -> Fault:
    if how == "pause":
        peer.pause()
    else:
        peer.block()
    stall = bus.note(Kind.PROGRAM_STALL, how, peer.record.name)
    bus.burst(10)
    return stall


@contextmanager
def stall_program(bus: Bus, chance: random.Random) -> Iterator[None]:
    peer = _draw_peer(bus, chance)
    _stall(bus, peer, chance.choice(["pause", "block"]))
    yield
    peer.resume()


@contextmanager
def kill_program(bus: Bus, chance: random.Random) -> Iterator[None]:
    peer = _draw_peer(bus, chance)
    how, stalled_s = chance.choice(["pause", "block", ""]), chance.uniform(0, 2)
    if how:
        stall = _stall(bus, peer, how)
        time.sleep(stalled_s)
    peer.kill()
    kill = bus.note(Kind.PROGRAM_KILL, "kill", peer.record.name)
    if how == "pause":
        kill.struck = stall.struck  # It cannot have given a receipt for a later message.
    yield
    peer.start()


# ---- episodes

STRIKES: tuple[list[Strike], ...] = (
    [kill_nodes, kill_nodes, pause_nodes, partition, lossy_links],
    [kill_front, kill_front, pause_front, stop_front, restart_front],
    [kill_program, kill_program, stall_program],
)


def play_episode(bus: Bus, chance: random.Random, count: int) -> None:
    """Let up to three faults overlap: one each of the nodes, the front and a program."""
    strikes = [chance.choice(each) for each in chance.sample(STRIKES, count)]
    repairs = []
    for strike in strikes:
        bus.burst(chance.choice([0, 10]))
        time.sleep(chance.choice([0, 0.005, 0.3]))
        repairs.append(contextlib.ExitStack())
        repairs[-1].enter_context(strike(bus, chance))
    # The longer times outlast the front's leases, and the patience of a REQ.
    time.sleep(chance.choice([0, 0.5, 1, 2, 4, 6]))
    for repair in chance.sample(repairs, count):
        repair.close()
        time.sleep(chance.choice([0, 0.3]))
    bus.cluster.wait_serving(timeout=PATIENCE_S)
    bus.settle()


BULK_FRAME = bytes(range(256)) * 64
BULK_COUNT = 2560  # 40 MiB


def play_long_outage(bus: Bus, seconds: float) -> None:
    """Keep all nodes down for longer than a session lasts, while more comes than the front keeps.

    This also checks the promises that leave no trace in the record: that the front stops reading
    and says so (7), and that a stalled subscriber delays nobody (4).
    """
    stalled, other = bus.peers["bulk-libzmq-sub"], bus.peers["bulk-pyzmq-sub-named"]
    stalled.pause()
    bus.note(Kind.PROGRAM_STALL, "pause", stalled.record.name)
    bus.burst(10)
    with killed(bus, bus.cluster.nodes):
        time.sleep(seconds / 2)
        for number in range(BULK_COUNT):
            bus.peers["bulk-libzmq-push"].send((b"bulk %d" % number, BULK_FRAME))
        time.sleep(seconds / 2)
        wait_until("status says that the front is paused", lambda: _is_paused(bus), PATIENCE_S)
        assert _unread_bytes(bus.bulk_address) > 0, "the front has read all 40 MiB"
    bus.cluster.wait_serving(timeout=PATIENCE_S)
    wait_until(
        "one subscriber gets everything while the other is stalled",
        lambda: len(other.record.events) >= BULK_COUNT,
        PATIENCE_S,
    )
    stalled.resume()
    wait_until(
        "the stalled subscriber gets everything too",
        lambda: len(stalled.record.events) >= BULK_COUNT,
        PATIENCE_S,
    )
    bus.settle()


def _is_paused(bus: Bus) -> bool:
    status = json.loads(bus.cluster.command("status", "-o", "json").stdout)
    texts = [each["text"] for each in status["attention"] if each["kind"] == "zeromq_blocked"]
    assert any("stopped reading" in text for text in texts), status["attention"]
    return True


def _unread_bytes(address: str) -> int:
    """Return what waits in the kernel for the one who has bound an address."""
    port = f":{int(address.rsplit(':', 1)[1]):04X}"
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    return sum(int(row[4].split(":")[1], 16) for row in rows if row[1].endswith(port))
