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
    prunes, overtakes = drill.random.choice([(False, False), (True, False), (True, True)])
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
    if overtakes:
        _overtake(drill)
    elif prunes:
        prune_everything(drill)
        drill.cluster.settle()
    shell.run(f"start_program news sub {ENTRIES['news'][0]}")
    if overtakes:
        shell.run("eventually zeromq_gaps_are 1")
        bus.keep_news()
    check_bus(drill)
    shell.run(f"zeromq_gaps_are {int(overtakes)}")


def _overtake(drill: Drill) -> None:
    """Leave the messages that the subscriber lacks neither in the topic nor in the history."""
    drill.bus.trim_news(drill.model, drill.name("trim"))
    prune_everything(drill, "--accept-data-loss")
    drill.bus.note(Kind.PRUNE)
    drill.cluster.await_status("m1", '"kind":"subscriber_overtaken"')
