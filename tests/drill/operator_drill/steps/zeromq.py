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
    """Kill the ZeroMQ fronts while the cluster is down, and again while the subscriber is away."""
    if not drill.bus.is_old:
        _crash_in_outage(drill)
    _crash_without_subscriber(drill)


def _crash_in_outage(drill: Drill) -> None:
    """Only the journals have the last messages. The new fronts may start before the nodes."""
    machines = drill.random.sample(MACHINES, drill.random.choice([2, 3]))
    fronts_are_first = drill.random.random() < 0.5
    check_bus(drill)
    drill.shell.run(" && ".join(f"crash {machine}" for machine in machines))
    drill.bus.send_into_journals(drill.name("journal"))
    drill.bus.end_fronts("crash", have_read_all=True)
    if fronts_are_first:
        drill.bus.start_fronts()
    for machine in machines:
        drill.cluster.start(machine)
    if not fronts_are_first:
        drill.bus.start_fronts()
    drill.cluster.settle()
    check_bus(drill)


def _crash_without_subscriber(drill: Drill) -> None:
    """A node is killed too, and a prune may overtake the subscriber."""
    shell, bus, machine = drill.shell, drill.bus, drill.random.choice(MACHINES)
    prunes, overtakes = drill.random.choice([(False, False), (True, False), (True, True)])
    # Before the upgrade, `status` cannot see the places of the subscribers.
    overtakes = overtakes and not bus.is_old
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
        shell.run("eventually zeromq_counts news gaps 1")
        bus.keep_news()
    check_bus(drill)
    shell.run(f"zeromq_counts news gaps {int(overtakes)}")


def _overtake(drill: Drill) -> None:
    """Leave the messages that the subscriber lacks neither in the topic nor in the history."""
    drill.bus.trim_news(drill.model, drill.name("trim"))
    prune_everything(drill, "--accept-data-loss")
    drill.bus.note(Kind.PRUNE)
    drill.cluster.await_status("m1", '"kind":"subscriber_overtaken"')
