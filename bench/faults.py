"""Measure the longest write with a wrong MTU at the leader, and while `member lead` moves the lead.

Two load generators write during each fault: one at the leader, and one at a follower.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path

from clusters import ETCD, ETCD_LOAD, PROGRAMS, Load, Paxledger, new_folder, wait_for
from machines import Machines
from namespaces import refusal
from option_types import Options
from results import OWN, Figure, Figures, compared, size_text
from turns import in_turns

PLACES = ("at the leader", "at a follower")
TIMEOUT_SECONDS = 60
CLIENTS = "clients"  # the machine that runs the load generators


def run_loads(
    commands: list[list[str]], load: Load, fault: Callable[[], object], delay: float
) -> list[float | None]:
    """Cause a fault during loads. Return the longest write of each in ms, or None if one failed."""
    with ExitStack() as stack:
        generators = []
        for command in commands:
            words = [*command, *load.options(timeout=TIMEOUT_SECONDS)]
            pipe = subprocess.PIPE
            generator = subprocess.Popen(words, stdout=pipe, stderr=pipe, text=True)
            generators.append(stack.enter_context(generator))
            stack.callback(generator.kill)
        for generator in generators:
            assert generator.stderr
            if not any(re.match(r" *\d+\.\d s ", line) for line in generator.stderr):
                raise RuntimeError(f"the load has not begun: {generator.args!r}")
        time.sleep(delay)
        fault()
        if any(generator.poll() == 0 for generator in generators):
            raise RuntimeError("a load has ended before the fault")
        return [longest_write(generator) for generator in generators]


def longest_write(generator: subprocess.Popen[str]) -> float | None:
    """Wait for a load generator. Return its longest write in ms, or None if a write has failed."""
    printed, errors = generator.communicate()
    if generator.returncode == 0:
        return float(json.loads(printed)["latency_ms"]["max"])
    print(errors[-500:], file=sys.stderr)
    return None


def without_failures(longest: list[float | None]) -> list[float]:
    """Return the figures of Paxledger, of which no write may fail."""
    if None in longest:
        raise RuntimeError("a write of Paxledger has failed")
    return [each for each in longest if each is not None]


class OwnOnSwitch:
    """Nodes of Paxledger. Node N runs on the machine mN."""

    def __init__(self, machines: Machines, count: int) -> None:
        self.machines = machines
        machines.start_cluster(count)
        machines.run("m1", "paxledger status --wait 60s")

    def is_leader(self, node: int) -> bool:
        """Whether the node is the leader."""
        return bool(json.loads(self.machines.page(f"m{node}", 7301, "/status"))["role"] == "leader")

    def stop(self, node: int) -> None:
        """Stop a node."""
        self.machines.run(f"m{node}", "paxledger down")

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, connected to these nodes."""
        endpoints = ",".join(f"10.0.0.{node}:7101" for node in nodes)
        options = ["--default-clients", "-o", "json", "-f", "app.yaml", "--endpoints", endpoints]
        return [str(PROGRAMS / "paxledger"), "bench", "--overwrite", *options]


class EtcdOnSwitch:
    """Nodes of etcd with its default settings. Node N runs on the machine mN."""

    def __init__(self, machines: Machines, count: int) -> None:
        self.machines = machines
        peers = {node: f"http://10.0.0.{node}:2380" for node in range(1, count + 1)}
        members = ",".join(f"node{node}={url}" for node, url in peers.items())
        self.servers = {
            node: machines.start(
                f"m{node}",
                f"exec {ETCD} --name=node{node} --initial-cluster={members} "
                f"--listen-peer-urls={url} --initial-advertise-peer-urls={url} "
                "--listen-client-urls=http://0.0.0.0:2379 "
                f"--advertise-client-urls=http://10.0.0.{node}:2379 --log-level=error 2>etcd.log",
            )
            for node, url in peers.items()
        }
        wait_for(lambda: all(map(self.is_ready, peers)), "all members of etcd")

    def is_ready(self, node: int) -> bool:
        """Whether the node serves requests."""
        return '"health":"true"' in self.machines.page(f"m{node}", 2379, "/health")

    def is_leader(self, node: int) -> bool:
        """Whether the node is the leader."""
        return "\netcd_server_is_leader 1" in self.machines.page(f"m{node}", 2379, "/metrics")

    def stop(self, node: int) -> None:
        """Stop a node."""
        self.servers[node].terminate()
        self.servers[node].wait()

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, which repeats a write after the same time as Paxledger's client."""
        endpoints = ",".join(f"10.0.0.{node}:2379" for node in nodes)
        return [str(ETCD_LOAD), "--attempt=500ms", "--endpoints", endpoints]


@contextmanager
def switch(parent: Path, count: int) -> Iterator[Machines]:
    """Make a machine for each node, and one for the clients."""
    if reason := refusal():
        sys.exit(f"bench: this user may not make network namespaces: {reason}")
    names = [*(f"m{node}" for node in range(1, count + 1)), CLIENTS]
    with new_folder(parent) as folder, closing(Machines(folder, names)) as machines:
        yield machines


def with_wrong_mtu(
    machines: Machines, system: OwnOnSwitch | EtcdOnSwitch, count: int, down: int, load: Load
) -> list[float | None]:
    """Stop `down` followers, and lose the large packets of the leader during the loads."""
    nodes = range(1, count + 1)
    leader = wait_for(lambda: next(filter(system.is_leader, nodes), 0), "a leader")
    followers = [node for node in nodes if node != leader]
    for _ in range(down):
        system.stop(followers.pop())
    commands = [
        [*machines.inside(CLIENTS), *system.generator(given)]
        for given in ([leader, *followers], followers[:1])
    ]

    def fault() -> None:
        if not system.is_leader(leader):
            raise RuntimeError("the leader has changed before the fault")
        machines.limit_packets(f"m{leader}", 1400)

    return run_loads(commands, load, fault, delay=1)


def against_etcd(folder: Path, options: Options, count: int, down: int) -> Figures:
    """Measure both systems in each round, on new clusters."""
    size = options.value_bytes
    title = f"wrong MTU, values of {size_text(size)}, {count - down} of {count} nodes"
    load = Load(outstanding=8, connections=8, value_bytes=size, seconds=options.seconds, warm_up=0)
    for name in in_turns([OWN, "etcd"], options.rounds):
        with switch(folder, count) as machines:
            system = OwnOnSwitch(machines, count) if name == OWN else EtcdOnSwitch(machines, count)
            found = with_wrong_mtu(machines, system, count, down, load)
        if name == OWN:
            without_failures(found)
        for place, longest in zip(PLACES, found, strict=True):
            row = f"{title}: longest write {place}, ms"
            yield Figure(row, longest or 1000 * TIMEOUT_SECONDS, name)


def wrong_mtu(folder: Path, options: Options) -> Figures:
    """Lose the large packets of the leader of three nodes."""
    return against_etcd(folder, options, count=3, down=0)


def bare_majority(folder: Path, options: Options) -> Figures:
    """Do the same with five nodes, of which one is down. All three others are then needed."""
    return against_etcd(folder, options, count=5, down=1)


def lone_writes(own: Paxledger, follower: int, fault: Callable[[], object]) -> list[float]:
    """Return the longest write of a lone client of the leader, and of one of a follower."""
    leader = own.leader()
    nodes = sorted(own.ports, key=lambda node: node != leader)
    load = Load(outstanding=1, connections=1, seconds=3, warm_up=0)
    commands = [own.generator(nodes), own.generator([follower])]
    return without_failures(run_loads(commands, load, fault, delay=0))


def give_lead(own: Paxledger, node: int) -> None:
    """Run `member lead`, and check that it has kept its word."""
    own.cluster.json("member", "lead", node)
    if not own.is_leader(node):
        raise RuntimeError(f"node {node} does not lead")


def member_lead(folder: Path, options: Options) -> Figures:
    """Move the lead among three nodes, pause the leader, and move it among the two others."""
    with Paxledger(folder) as own:
        own.wait_for_transactions()
        for _ in range(options.rounds):
            follower, successor = (node for node in own.ports if node != own.leader())
            moved = lone_writes(own, follower, partial(give_lead, own, successor))
            silent = lone_writes(own, follower, own.servers[successor].pause)
            own.kill(successor)
            (last,) = set(own.ports) - {successor, own.leader()}
            bare = lone_writes(own, last, partial(give_lead, own, last))
            own.start(successor)
            own.wait_until_ready()
            for cluster, found in ("", moved), (" of a bare majority", bare):
                for place, longest, other in zip(PLACES, found, silent, strict=True):
                    row = f"during `member lead`: longest write {place}{cluster}, ms"
                    yield from compared(row, longest, "silent leader", other)
