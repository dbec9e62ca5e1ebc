"""Runs the outside programs that `scripts/test-etcd` installs."""

from __future__ import annotations

import contextlib
import queue
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cluster import ROOT
from waiting import scaled

INSTALLED = ROOT / "build/etcd"


def installed(name: str) -> Path:
    path = INSTALLED / name
    assert path.exists(), f"there is no {path}; scripts/test-etcd installs it"
    return path


def run(*command: object, stdin: str = "", code: int = 0, timeout: float = 120, **options) -> str:
    """The output of a program that must end with `code`; if that is not 0, its errors too."""
    done = subprocess.run(
        list(map(str, command)),
        input=stdin,
        capture_output=True,
        text=True,
        timeout=scaled(timeout),
        check=False,
        **options,
    )
    assert done.returncode == code, f"{command}:\n{done.stdout[-8000:]}\n{done.stderr[-4000:]}"
    return done.stdout + (done.stderr if code else "")


class Background:
    """A running program, whose output is read line by line."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process
        self._lines: queue.SimpleQueue[str | None] = queue.SimpleQueue()
        self.reader = threading.Thread(target=self._read)
        self.reader.start()

    def _read(self) -> None:
        for line in self.process.stdout:
            self._lines.put(line.rstrip("\n"))
        self._lines.put(None)

    def line(self, timeout: float = 60) -> str:
        line = self._lines.get(timeout=scaled(timeout))
        assert line is not None, f"{self.process.args} has ended with {self.process.wait()}"
        return line

    def rest(self, timeout: float = 60) -> list[str]:
        """All lines up to the end of the program."""
        return list(iter(lambda: self._lines.get(timeout=scaled(timeout)), None))

    @property
    def silent(self) -> bool:
        return self._lines.empty()


@contextlib.contextmanager
def background(*command: object, **options: Any) -> Iterator[Background]:
    arguments = ["setpriv", "--pdeathsig", "KILL", *map(str, command)]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(arguments, text=True, **pipes, **options) as process:
        program = Background(process)
        try:
            yield program
        finally:
            process.kill()
            program.reader.join()
