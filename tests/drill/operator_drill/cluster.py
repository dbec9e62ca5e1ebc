"""Three machines, run as docs/guide/machines.md says."""

from __future__ import annotations

import json
from typing import Any

from .shell import Shell

MACHINES = ("m1", "m2", "m3")
# Small files give a light load many block files, snapshots and segments.
SETTINGS = (
    "limits: {checkpoint_bytes: 256KiB, block_file: 1MiB, log_segment: 4MiB}",
    "timing: {heartbeat: 150ms, election_timeout: 700ms, resend: 300ms}",
    "fault_injection: true",
)


def others(machine: str) -> list[str]:
    """Return the other two machines."""
    return [each for each in MACHINES if each != machine]


class Cluster:
    """Knows which node and which release each machine has."""

    def __init__(self, shell: Shell, is_old: bool) -> None:
        self._shell = shell
        self.nodes: dict[str, int] = {}
        self.old = set(MACHINES if is_old else ())  # These run the last release.
        self.scrubs_often = False

    def found(self, history: str) -> None:
        """Make the machines, and start a new cluster with this `history` setting."""
        self._shell.run("make_machines")
        if self.old:
            self._shell.run("CLIENTS=$LAST_RELEASE")
        for line in (*SETTINGS, f"history: {history}"):
            self._shell.run(f"echo '{line}' >>settings.yaml")
        self.init("m1")
        self.grow_from("m1")

    def init(self, machine: str) -> None:
        """Prepare an empty machine as the first one."""
        self._shell.run(f"prepare {machine} init")
        self.nodes = {machine: 1}

    def grow_from(self, first: str) -> None:
        """Start the only node, and let the two empty machines join it."""
        self.start(first)
        for machine in others(first):
            self.join(machine, f"on {first} member add")
        joined = " ".join(str(self.nodes[machine]) for machine in others(first))
        self._shell.run(f"on {first} member add {joined}")
        if self.old:
            self.settle()
        else:
            # A restored cluster lacks the history after a subscriber's place, until it reads again.
            self._shell.run("eventually is_content_but_for subscriber_overtaken")

    def join(self, machine: str, invitation: str) -> None:
        """Start a node on an empty machine, with what the command `invitation` prints."""
        joined = json.loads(self._shell.run(f"join_by {machine} {invitation}"))
        self.nodes[machine] = joined["node"]
        self.start(machine)

    def start(self, machine: str) -> None:
        """Start the node of a machine, without waiting for it."""
        release = ' "$LAST_RELEASE"' if machine in self.old else ""
        self._shell.run(f"start {machine}{release}")

    def settle(self) -> None:
        """Wait until `status` says that the operator may continue."""
        if self.old:
            # Until the upgrade is complete, `status` may rightly name the old programs.
            self.await_status("m1", '"takes_writes":true', '"survives":1')
        else:
            self._shell.run("settle")

    def await_status(self, machine: str, *texts: str) -> None:
        """Wait until the JSON of `status` on a machine has all these texts."""
        quoted = " ".join(f"'{text}'" for text in texts)
        self._shell.run(f"eventually status_has {machine} {quoted}")

    def await_warning(self, kind: str, machine: str) -> None:
        """Wait until `status` warns of a machine, and counts on it no more."""
        warning = f'"kind":"{kind}","node":{self.nodes[machine]}'
        self.await_status(others(machine)[0], warning, '"takes_writes":true', '"survives":0')

    def reports(self) -> dict[str, Any]:
        """Return the status of each machine's node."""
        status = self._shell.ask("on m1 status -o json")
        by_node = {report.get("node"): report for report in status["nodes"]}
        return {machine: by_node[self.nodes[machine]] for machine in MACHINES}

    def directory(self, machine: str) -> str:
        """Return the data directory of a machine's node."""
        return f"{machine}/data/node-{self.nodes[machine]}"
