"""The step in which `paxledger up` runs a node and a ZeroMQ front, in place of their services."""

from __future__ import annotations

from accounting.record import Kind

from ..bus import ENTRIES
from ..cluster import MACHINES
from ..drill import Drill

TOPIC = "tasks"


def supervisor(drill: Drill) -> None:
    """Kill the processes of `up`, which must return. After `fault kill`, a node stays down."""
    shell, cluster, machine = drill.shell, drill.cluster, drill.random.choice(MACHINES)
    node = cluster.nodes[machine]
    drill.bus.note(Kind.FRONT_STOP)
    shell.run(f"stop {machine} && stop zeromq-{TOPIC}")
    shell.run(f"add_entry {machine} {TOPIC} {ENTRIES[TOPIC][0]} && on {machine} up")
    with drill.traffic():
        drill.bus.note(Kind.FRONT_KILL)
        for name in drill.random.sample([f"node-{node}", "zeromq"], 2):
            shell.run(f"returns_after_crash {machine} {name}")
        cluster.await_status(machine, '"takes_writes":true', '"survives":1')

        shell.run(f"on {machine} fault kill {node}")
        drill.pass_time()
        cluster.await_warning("down", machine)

        drill.bus.note(Kind.FRONT_STOP)
        shell.run(f"on {machine} down && remove_entry {machine}")
        cluster.start(machine)
        drill.bus.start_front(TOPIC)
