"""Run a load that is a program in C++, Java or Go, one step at a time.

The program connects and warms up. Before each step it prints `ready`, and waits for a line. After
the step it prints the seconds that it took, or a count. Between the steps, the benchmark can
therefore read the processor time and the memory of the servers. A program that misses a message
exits with 1, unless it counts the lost ones.
"""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from results import ROOT

ZEROMQ_LOAD = ROOT / "build/release/bench/paxledger_zeromq_load"
ZEROMQ_OVERLOAD = ROOT / "build/release/bench/paxledger_zeromq_overload"
CLIENT_LOAD = ROOT / "build/release/bench/paxledger_client_load"
KAFKA_PRODUCER = ROOT / "build/bench/kafka/producer"
NATS_LOAD = ROOT / "build/bench/nats_load"


def command_of(program: Path, load: str, **options: object) -> list[str]:
    """Return a command line, in which `warm_up=1` is `--warm-up=1`."""
    words = (f"--{name.replace('_', '-')}={value}" for name, value in options.items())
    return [str(program), load, *words]


class NativeLoad:
    """A program that waits for its next step."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process
        self._next_line = self._read()

    def _read(self) -> str:
        assert self._process.stdout
        return str(self._process.stdout.readline()).strip()

    def begin_step(self) -> None:
        """Start the next step, and do not wait for it."""
        assert self._process.stdin
        if self._next_line != "ready":
            raise self._failure()
        print(file=self._process.stdin, flush=True)

    def end_step(self) -> float:
        """Wait for the end of the step, and return the number that it prints."""
        number = self._read()
        if not number:
            raise self._failure()
        self._next_line = self._read()
        return float(number)

    def step(self) -> float:
        """Run the next step, and return its seconds, or its count."""
        self.begin_step()
        return self.end_step()

    def _failure(self) -> RuntimeError:
        return RuntimeError(f"{self._process.args!r} has ended with {self._process.wait()}")


@contextmanager
def native_load(command: list[str]) -> Iterator[NativeLoad]:
    """Start a program, and wait until it is ready. Its errors go to stderr."""
    with subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", *command],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        try:
            yield NativeLoad(process)
        except BaseException:
            process.kill()
            raise
    if process.returncode != 0:
        raise RuntimeError(f"{command!r} has ended with {process.returncode}")


def seconds_of(command: list[str]) -> float:
    """Run a load that has one step."""
    with native_load(command) as load:
        return load.step()
