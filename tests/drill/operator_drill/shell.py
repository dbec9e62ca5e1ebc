"""The one shell in which all commands of a seed run, so that its record is a script."""

from __future__ import annotations

import json
import os
import select
import shlex
import subprocess
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

FUNCTIONS = Path(__file__).resolve().with_name("operator.sh")
ZEROMQ_PROGRAM = FUNCTIONS.parents[2] / "zeromq/programs/python/peer.py"
# The shell is the first process of its namespace, so all others end with it.
ISOLATE = "unshare --map-root-user --net --mount --pid --fork --kill-child --mount-proc"


class Failure(Exception):
    """The cluster has not done what the docs promise."""


@dataclass(frozen=True)
class Setup:
    """What the command line chooses for all seeds."""

    programs: Path
    last_release: Path
    patience_s: int
    python: Path  # has pyzmq


@dataclass(frozen=True)
class Outcome:
    """How a line has ended."""

    code: int
    output: str
    errors: str


class Shell:
    """Runs lines with the functions of operator.sh, in namespaces of their own."""

    def __init__(self, folder: Path, setup: Setup) -> None:
        self._process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *ISOLATE.split(), "bash"],
            cwd=folder,
            env={"PATH": os.environ["PATH"], "HOME": str(folder)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            bufsize=0,
        )
        self._journal = folder / "commands.log"
        self.patience_s = setup.patience_s
        self._limit_s = 3 * setup.patience_s + 120
        self._lines: list[str] = []
        self._question = ""
        # This is the folder as the shell sees it, with the machines' file systems.
        self.view = Path(f"/proc/{self._process.pid}/cwd")
        self.run(f"PROGRAMS={shlex.quote(str(setup.programs))}")
        self.run(f"LAST_RELEASE={shlex.quote(str(setup.last_release))}")
        self.run(f"PATIENCE={setup.patience_s}")
        self.run(f"ZEROMQ_PROGRAM=({shlex.join([str(setup.python), str(ZEROMQ_PROGRAM)])})")
        self.run(f"source {shlex.quote(str(FUNCTIONS))}")

    def run(self, line: str) -> str:
        """Run a line that must succeed, add it to the script, and return its output."""
        self._lines.append(line)
        self._question = ""
        return _output_of(line, self._execute(line))

    def attempt(self, line: str) -> Outcome:
        """Run a line that may fail, and add it to the script."""
        self._lines.append(f"{line} || true")
        self._question = ""
        return self._execute(line)

    def probe(self, line: str) -> Outcome:
        """Run a line that changes nothing. The script has it only if it is the last one."""
        self._question = line
        return self._execute(line)

    def read(self, line: str) -> str:
        """Probe with a line that must succeed, and return its output."""
        return _output_of(line, self.probe(line))

    def ask(self, line: str) -> Any:
        """Probe with a line that must succeed, and return the JSON that it prints."""
        return json.loads(self.read(line))

    def comment(self, text: str) -> None:
        """Begin a paragraph of the script."""
        self._lines += ["", f"# {text}"]

    def script(self, failure: str) -> str:
        """Return a script that repeats all steps, and ends with the line that showed a failure."""
        head = [
            "#!/usr/bin/env bash",
            f'(($$ == 1)) || exec {ISOLATE} bash "$0"',
            "trap 'exit 1' ERR",
            'cd "$(mktemp -d)"',
        ]
        tail = [f"# {line}" for line in f"FAILED: {failure}".splitlines()]
        return "\n".join([*head, *self._lines, self._question, *tail, ""])

    def close(self) -> None:
        """End the shell, and with it every process and mount."""
        self._process.kill()
        self._process.communicate()

    def _execute(self, line: str) -> Outcome:
        assert self._process.stdin and self._process.stdout
        with self._journal.open("a") as journal:
            print(f"{datetime.now():%H:%M:%S.%f} {line}", file=journal)
        self._process.stdin.write(f"{{ {line}; }} </dev/null >output 2>errors; echo $?\n".encode())
        if not select.select([self._process.stdout], [], [], self._limit_s)[0]:
            raise Failure(f"`{line}` has not ended after {self._limit_s} s")
        code = int(self._process.stdout.readline())
        output = (self.view / "output").read_text(errors="replace")
        errors = (self.view / "errors").read_text(errors="replace")
        return Outcome(code, output, errors)


def _output_of(line: str, outcome: Outcome) -> str:
    if outcome.code != 0:
        said = (outcome.output[-600:] + outcome.errors[-2000:]).strip()
        raise Failure(f"`{line}` has ended with {outcome.code}: {said}")
    return outcome.output
