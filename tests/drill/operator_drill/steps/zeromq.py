"""The step in which the ZeroMQ fronts crash, and their subscriber is away."""

from __future__ import annotations

from accounting.record import Kind

from ..bus import ENTRIES
from ..checks import check_bus
from ..cluster import MACHINES
from ..drill import Drill
from .routine import prune_everything

SUBSCRIBER = "news-sub"


def zeromq(drill: Drill) -> None:
    """Kill the ZeroMQ fronts and a node while the subscriber is away. A prune may overtake it."""
    shell, bus, machine = drill.shell, drill.bus, drill.random.choice(MACHINES)
    prunes = drill.random.random() < 0.5
    shell.run(f"crash {SUBSCRIBER}")
    bus.note(Kind.PROGRAM_KILL, SUBSCRIBER)
    with drill.traffic():
        shell.run(f"crash {machine}")
        drill.pass_time()
        bus.end_fronts("crash")
        drill.cluster.start(machine)
        bus.start_fronts()
        drill.pass_time()
        drill.cluster.settle()
    if prunes:
        prune_everything(drill)
        drill.cluster.await_status("m1", '"kind":"subscriber_overtaken"')
    shell.run(f"start_program news sub {ENTRIES['news'][0]}")
    check_bus(drill)
    shell.run(f"eventually zeromq_gaps_are {int(prunes)}")
