"""Steps that take one machine at a time out of service."""

from __future__ import annotations

from ..cluster import MACHINES, others
from ..drill import Drill


def outage(drill: Drill) -> None:
    """Let a node miss several snapshots."""
    machine = drill.random.choice(MACHINES)
    with drill.traffic():
        drill.shell.run(f"{drill.random.choice(['stop', 'crash'])} {machine}")
        drill.cluster.await_warning("down", machine)
        drill.pass_time(2)
        drill.cluster.start(machine)
        drill.cluster.settle()


def replace(drill: Drill) -> None:
    """Replace a machine, or only its disk."""
    _replace(drill, drill.random.choice(MACHINES))


def replace_all(drill: Drill) -> None:
    """Replace all three in turn, each as soon as `status` allows it."""
    for machine in drill.random.sample(MACHINES, 3):
        _replace(drill, machine)


def _replace(drill: Drill, machine: str) -> None:
    cluster = drill.cluster
    helper = drill.random.choice(others(machine))
    keeps_key = drill.random.random() < 0.5
    with drill.traffic():
        if keeps_key:
            drill.shell.run(f"crash {machine} && rm -r {cluster.directory(machine)}")
            cluster.start(machine)
        else:
            drill.shell.run(f"destroy {machine}")
            cluster.await_warning("down", machine)
            cluster.join(machine, f"on {helper} member replace {cluster.nodes[machine]}")
        cluster.settle()
    if not keeps_key:
        drill.disconnect(will_reload=True)
        drill.connect(helper)


def fill_disk(drill: Drill) -> None:
    """Fill the disk of one machine, and make room again."""
    machine = drill.random.choice(MACHINES)
    drill.shell.run(f"stop {machine} && drop_reserve {machine}")
    drill.cluster.start(machine)
    drill.cluster.settle()
    with drill.traffic():
        drill.shell.run(f"shrink_disk {machine}")
        # A node that removes an old file has room again, so the ballast keeps growing.
        drill.shell.run(f"eventually overflows {machine}")
        drill.cluster.await_warning("disk_full", machine)
        drill.pass_time()
        drill.shell.run(f"free_disk {machine}")
        drill.cluster.settle()


def upgrade(drill: Drill) -> None:
    """Restart one node after another with today's program, and then the clients of topics."""
    cluster = drill.cluster
    with drill.traffic():
        for machine in drill.random.sample(MACHINES, 3):
            drill.shell.run(f"stop {machine}")
            cluster.old.discard(machine)
            cluster.start(machine)
            cluster.settle()
            drill.deploy()
        # The old clients hold the version back, so the topics are still keys.
        cluster.await_status("m1", '"cluster_version":5')
    drill.disconnect()
    drill.shell.run("CLIENTS=$PROGRAMS")
    drill.bus.is_old = False
    drill.shell.run("update_credentials m1 && start_front")  # The traffic needs it.
    drill.shell.run("on m1 upgrade --now")
    # The conversion begins now, so the first requests wait for it.
    with drill.traffic():
        drill.shell.run("start_worker")
        drill.bus.start_fronts()
        newest = cluster.reports()["m1"]["versions"]["program"]
        cluster.await_status("m1", f'"cluster_version":{newest}')
