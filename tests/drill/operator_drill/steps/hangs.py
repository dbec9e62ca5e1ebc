"""Steps in which a thread of one node hangs."""

from __future__ import annotations

import json

from ..cluster import MACHINES, others
from ..drill import Drill
from .routine import note_pruning


def hang_archive(drill: Drill) -> None:
    """Prune while the archive of one node hangs, and stop that node."""
    shell, machine = drill.shell, drill.random.choice(MACHINES)
    prune = f"on {others(machine)[0]} prune --before now --yes -o json"
    with drill.traffic():
        shell.run(f"stop {machine} && echo 'archive_dir: archive' >>{machine}/cluster.yaml")
        shell.run(f"hang_archive {machine} {drill.cluster.nodes[machine]}")
        drill.cluster.start(machine)
        drill.cluster.settle()
        shell.run(f"exits_with 8 {prune}")
        _await_stall(drill, machine, "archive")
        _expect_new_snapshot(drill, machine)

        shell.run(f"stop {machine} && sed -i /^archive_dir/d {machine}/cluster.yaml")
        shell.run(f"rm -r {machine}/archive")
        drill.cluster.start(machine)
        drill.cluster.settle()
        first_block = json.loads(shell.run(prune))["first_block"]
    note_pruning(drill, drill.mark(), first_block)


def hang_log(drill: Drill) -> None:
    """Let nobody read what one node logs."""
    shell, machine = drill.shell, drill.random.choice(MACHINES)
    with drill.traffic():
        shell.run(f"stop {machine} && start_unread {machine}")
        _await_stall(drill, machine, "stderr")
        _expect_new_snapshot(drill, machine)
        shell.run(f"app history mark --limit 1 --node {drill.cluster.nodes[machine]}")
        shell.run(f"stop {machine} && rm {machine}.pipe")
        drill.cluster.start(machine)
        drill.cluster.settle()


def _await_stall(drill: Drill, machine: str, thread: str) -> None:
    """Wait until `status` names the thread. The node must still count as a voter that works."""
    node = drill.cluster.nodes[machine]
    warning = f'"kind":"thread_stalled","node":{node},"text":"thread `{thread}` stalled"'
    drill.cluster.await_status(others(machine)[0], warning, '"survives":1')


def _expect_new_snapshot(drill: Drill, machine: str) -> None:
    directory = drill.cluster.directory(machine)
    drill.shell.run(f"touch before && eventually writes_snapshot {directory} before")
