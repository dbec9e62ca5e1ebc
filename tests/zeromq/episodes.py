"""The faults of the fault test. Each is a context: entering it strikes, and leaving it repairs."""

from __future__ import annotations

import contextlib
import random
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

from accounting.causes import READ_S
from accounting.record import Fault, Kind
from cluster import Node, Server
from mixed_bus import PATIENCE_S, Bus
from peers import Peer
from plain_client import OK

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
    bus.note(Kind.FRONT_STOP, "stop the front")
    bus.fronts.newest.process.send_signal(signal.SIGTERM)
    yield
    _await_end(bus.fronts.newest)
    bus.fronts.start()


@contextmanager
def restart_front(bus: Bus, _: random.Random) -> Iterator[None]:
    old = bus.fronts.newest
    bus.note(Kind.FRONT_STOP, "start a new front, and stop the old one")
    bus.fronts.start()
    old.process.send_signal(signal.SIGTERM)
    yield
    _await_end(old)


def _await_end(front: Server) -> None:
    """What the cluster has not stored is in the journal, so a stop succeeds without the nodes."""
    code = front.wait_exit(PATIENCE_S)
    assert code == 0, f"{front.name} ends with {code}: {front.log_file.read_text()}"


@contextmanager
def reload_front(bus: Bus, _: random.Random) -> Iterator[None]:
    bus.note(Kind.FRONT_RELOAD, "edit the entries, and send SIGHUP")
    bus.reload()
    yield


# ---- links


@contextmanager
def fail_link(bus: Bus, chance: random.Random) -> Iterator[None]:
    name, link = chance.choice(list(bus.participants.links.items()))
    how = chance.choice(["cut", "forget", "stall", "stall, then cut"])
    if how.startswith("stall"):
        bus.note(Kind.LINK_STALL, f"{how} the link of", name)
        link.stall()
        bus.burst(10)
    else:
        bus.note(Kind.LINK_CUT, f"{how} the link of", name)
        if how == "cut":
            link.cut()
        else:
            link.forget()
    yield
    if how == "stall, then cut":
        bus.note(Kind.LINK_CUT, "cut the link of", name)
        link.cut()
    link.repair()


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
    began = time.time()
    peer.kill()
    kill = bus.note(Kind.PROGRAM_KILL, "kill", peer.record.name)
    kill.began = began  # Another worker may have its jobs before it is seen to have ended.
    if how == "pause":
        kill.struck = stall.struck  # It cannot have given a receipt for a later message.
    yield
    peer.start()


@contextmanager
def close_socket(bus: Bus, chance: random.Random) -> Iterator[None]:
    senders = [each for each in bus.participants.drawn if each.record.type in ("pub", "push")]
    peer = chance.choice(senders)
    bus.note(Kind.SOCKET_CLOSE, "close the socket of", peer.record.name)
    bus.burst(10)
    peer.reopen()
    yield


# ---- episodes

STRIKES: tuple[list[Strike], ...] = (
    [kill_nodes, kill_nodes, pause_nodes, partition, lossy_links],
    [kill_front, kill_front, pause_front, stop_front, restart_front, reload_front],
    [fail_link],
    [kill_program, kill_program, kill_program, stall_program, close_socket],
)


def play_episode(bus: Bus, chance: random.Random, count: int) -> None:
    """Let up to three faults overlap: at most one of the nodes, the front, a link and a program."""
    strikes = [chance.choice(each) for each in chance.sample(STRIKES, count)]
    repairs = []
    for strike in strikes:
        if repairs and chance.random() < 0.25:
            time.sleep(2 * READ_S)  # What the front reads meanwhile must survive the next fault.
        bus.burst(chance.choice([0, 10]))
        if chance.random() < 0.5:
            bus.send_large(chance)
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
