"""Runs `paxledger kube` as a user who does all that its plan recommends."""

from __future__ import annotations

import json
import re
import subprocess
import tempfile
from collections.abc import Callable

from control_plane import ControlPlane
from waiting import scaled

from .site import tag_of

OPTIONS = f"-o json --settle {scaled(1):g}s --wait {scaled(120):g}s"


class Repair:
    """`on_wait` is called when a command begins to wait, and when it has ended."""

    def __init__(
        self, plane: ControlPlane, tag: str, log: Callable[[str], None], on_wait: Callable[[], None]
    ) -> None:
        self._plane, self._tag, self._log, self._on_wait = plane, tag, log, on_wait
        self.plans: list[dict] = []
        self.commands: list[str] = []  # The recommended ones, which have run.
        self.errors = ""  # What the commands wrote to standard error.

    def plan(self, line: str, answer: str = "--yes", codes: tuple[int, ...] = (0, 3)) -> dict:
        """Runs one command, and returns its JSON."""
        self._log(f"$ {line} {answer}")
        with (
            tempfile.TemporaryFile("w+") as output,
            subprocess.Popen(
                ["bash", "-c", f"{line} {answer} {OPTIONS}"],
                cwd=self._plane.cluster.root,
                env=self._plane.environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.PIPE,
                text=True,
            ) as process,
        ):
            for said in process.stderr:
                self._log(said.rstrip())
                self.errors += said
                if re.match(r"(paxledger: )?waiting", said):
                    self._on_wait()
            code = process.wait()
            self._on_wait()
            output.seek(0)
            text = output.read()
        assert code in (0, 3), f"{line} has ended with {code}: {text}"
        plan = json.loads(text)
        self._log(_summary(plan))
        assert code in codes, f"{line} has ended with {code}"
        assert answer != "--yes" or plan["complete"] == (code == 0)
        self.plans.append(plan)
        return plan

    def follow(self, plan: dict) -> None:
        """Runs the commands of a plan, and those of the plans that these print. None may fail."""
        parts = [row for row in (*plan["objects"], *plan["missing"]) if not self._is_stranger(row)]
        parts += map(self._without_strangers, plan.get("notes", []))
        parts += [disk for disk in plan.get("disks", []) if self._is_due(disk)]
        for line in (line for part in parts for line in part.get("commands", [])):
            if line in self.commands:
                continue
            self.commands.append(line)
            if re.match(r"paxledger .*\b(undelete|undo)\b", line):
                self.follow(self.plan(line, codes=(0,)))
            else:
                self._log(f"$ {line}")
                self._plane.shell(line)

    def _is_stranger(self, row: dict) -> bool:
        return tag_of(row["key"]) not in (self._tag, None)

    def _without_strangers(self, note: dict) -> dict:
        """A note may list what other incidents have deleted at the same time. That stays away."""
        rows = note["objects"]
        strangers = [row for row in rows if self._is_stranger(row)]
        if not strangers:
            return note
        if strangers == rows:
            return {}
        names = [f"{row['namespace']}/{row['kind']}/{row['name']}".lstrip("/") for row in strangers]
        options = "".join(f" --exclude {name}" for name in names)
        return {"commands": [line + options for line in note["commands"]]}

    def _is_due(self, disk: dict) -> bool:
        """The policy of a kept disk is to be set back only once its claim is back."""
        namespace, name = disk["claim"].split("/")
        claim = f"/api/v1/namespaces/{namespace}/persistentvolumeclaims/{name}"
        return not disk["kept"] or self._plane.api.has(claim)


def _summary(plan: dict) -> str:
    lines = [
        "  {action} {kind} {namespace}/{name} {note}".format(**{"note": "", "namespace": "", **row})
        for row in (*plan["objects"], *plan.get("missing", []))
    ]
    for note in plan.get("notes", []):
        lines.append(f"  note: {note['text']} {[row['name'] for row in note.get('objects', [])]}")
    return "\n".join([*lines, *(f"  disk: {disk}" for disk in plan.get("disks", []))])
