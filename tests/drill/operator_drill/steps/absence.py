"""The step in which a node returns after it has missed much, at times to a full disk."""

from __future__ import annotations

import json

from ..checks import expect
from ..cluster import MACHINES, others
from ..drill import Drill
from .routine import change_credentials, note_pruning

INCOMPLETE = 8  # an exit code


def absence(drill: Drill) -> None:
    """Let a node miss snapshots, and perhaps a prune and new credentials. Its disk may be full."""
    machine = drill.random.choice(MACHINES)
    prunes, changes_credentials, is_full = (drill.random.random() < 0.5 for _ in range(3))
    with drill.traffic():
        drill.shell.run(f"{drill.random.choice(['stop', 'crash'])} {machine}")
        drill.cluster.await_warning("down", machine)
        # A snapshot is then clearly smaller than the missed blocks.
        drill.pass_time(4)
    if changes_credentials:
        change_credentials(drill)
    if prunes:
        _prune_without(drill, machine)
    with drill.traffic():
        drill.pass_time()
        if is_full:
            _return_to_full_disk(drill, machine)
        else:
            drill.cluster.start(machine)
        drill.cluster.settle()
        drill.shell.run("eventually all_agree_on pruned")
        drill.shell.run("eventually has_copies m1 3 && settle")
    counters = drill.cluster.reports()[machine]["counters"]
    expect(counters["files_repaired"] == 0, f"{machine} counts what it has missed as damage")
    drill.shell.run("on m1 verify")


def _prune_without(drill: Drill, absent: str) -> None:
    """Prune before a moment, which may be earlier than the absence or within it."""
    drill.mark()
    moment = drill.random.choice([drill.model.moments[1], drill.model.moments[-1]])
    command = f"on {others(absent)[0]} prune --before {moment.word} --yes -o json"
    reply = json.loads(drill.shell.run(f"exits_with {INCOMPLETE} {command}"))
    note_pruning(drill, moment, int(reply["first_block"]))


def _return_to_full_disk(drill: Drill, machine: str) -> None:
    """`status` must name the lack of room, and count on the node neither as a voter nor a copy."""
    drill.shell.run(f"drop_reserve {machine} && shrink_disk {machine}")
    drill.shell.run(f"exits_with 1 cat /dev/zero >>{machine}/ballast")
    drill.cluster.start(machine)
    drill.shell.run(f"eventually lacks_room {machine} {drill.cluster.nodes[machine]}")
    drill.shell.run(f"free_disk {machine}")
