"""Commands with a time limit, which print themselves, their output and their time."""

from __future__ import annotations

import abc
import re
import shlex
import subprocess
import time
from pathlib import Path

from waiting import scaled, wait_until


class Shell(abc.ABC):
    """A place where bash runs scripts, with `-e` and `-o pipefail`."""

    prompt: str
    folder: Path

    @abc.abstractmethod
    def wrap(self, command: list[str]) -> list[str]:
        """The command of this machine that runs `command` there."""

    def attempt(
        self, script: str, *, cwd: Path | str = "", stdin: str | bytes = "", timeout: float = 300
    ) -> subprocess.CompletedProcess[str]:
        """Run a script that may fail. One that exceeds its time fails the test."""
        print(f"{self.prompt}# {script}", flush=True)
        limit, start = scaled(timeout), time.monotonic()
        moved = f"cd {shlex.quote(str(self.folder / cwd))}\n{script}"
        command = ["timeout", "--kill-after=5", str(limit), "bash", "-eo", "pipefail", "-c", moved]
        done = subprocess.run(
            self.wrap(command),
            input=stdin.encode() if isinstance(stdin, str) else stdin,
            capture_output=True,
            timeout=limit + 60,
            check=False,
        )
        seconds = time.monotonic() - start
        output, errors = (each.decode(errors="replace") for each in (done.stdout, done.stderr))
        print(f"{output[-4000:]}{errors[-4000:]}[exit code {done.returncode}, {seconds:.0f} s]")
        assert done.returncode == 0 or seconds < limit, f"not within {limit:g} s: {script}"
        return subprocess.CompletedProcess(script, done.returncode, output, errors)

    def run(
        self, script: str, *, cwd: Path | str = "", stdin: str | bytes = "", timeout: float = 300
    ) -> str:
        """Run a script that must succeed, and return its standard output."""
        done = self.attempt(script, cwd=cwd, stdin=stdin, timeout=timeout)
        assert done.returncode == 0, f"`{script}` failed:\n{(done.stdout + done.stderr)[-4000:]}"
        return done.stdout

    def until(
        self, script: str, pattern: str = "", *, cwd: Path | str = "", timeout: float = 120
    ) -> str:
        """Repeat a script until it succeeds and its output matches, and return that output."""

        def matches() -> re.Match[str]:
            output = self.run(script, cwd=cwd, timeout=timeout)
            match = re.search(pattern, output)
            assert match, f"{pattern!r} is not in {output!r}"
            return match

        return wait_until(f"`{script}` succeeds", matches, timeout, interval=3).string
