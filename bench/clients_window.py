"""Measure several load generators in one window of time, during which all of them are at work.

Processes need different times to start, so the sum of their own results would be too high. Instead,
each prints every second how many requests it has completed. The window opens when the last one
has warmed up, and closes at a later report of the same one. The counts of the others are
interpolated between their reports. Processor times and the counters of the kernel are read at the
same two moments, so they contain no start-up.
"""

from __future__ import annotations

import os
import re
import selectors
import subprocess
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import psutil  # type: ignore[import-untyped]

from clusters import System

CLIENTS_TIME = "clients, % of a core"
OTHER_PROCESSES = "other processes, % of a core"
PATIENCE_SECONDS = 600  # Thousands of clients need minutes to start on a small machine.
Values = dict[str, float]


class Report(NamedTuple):
    """How many requests a generator had completed in all at a moment."""

    moment: float
    completed: int


def reported_count(line: str) -> int | None:
    """Return the requests since the previous report, or None if the line is no report."""
    if re.search(r"\+ failed [1-9]", line):
        raise RuntimeError(f"requests have failed: {line}")
    report = re.match(r" *\d+\.\d s +(\d+) done", line)
    return int(report[1]) if report else None


def completed_at(reports: Sequence[Report], moment: float) -> float:
    """Interpolate between the two reports around a moment."""
    for before, after in pairwise(reports):
        if before.moment <= moment <= after.moment:
            share = (moment - before.moment) / (after.moment - before.moment)
            return before.completed + share * (after.completed - before.completed)
    raise ValueError("a generator was not at work during the whole window")


class Generator:
    """A process of clients, and what it has reported."""

    def __init__(self, process: psutil.Popen) -> None:
        self.process = process
        self.reports: list[Report] = []
        self._unfinished_line = b""
        self._other_lines: deque[str] = deque(maxlen=20)

    def read(self) -> None:
        """Read the available output. It is an error if the process has ended."""
        output = os.read(self.process.stdout.fileno(), 1 << 16)
        if not output:
            command = " ".join(self.process.args)
            raise RuntimeError("\n".join([f"ended too early: {command}", *self._other_lines]))
        text, _, self._unfinished_line = (self._unfinished_line + output).rpartition(b"\n")
        for line in text.decode(errors="replace").splitlines():
            count = reported_count(line)
            if count is None:
                self._other_lines.append(line)
            else:
                earlier = self.reports[-1].completed if self.reports else 0
                self.reports.append(Report(time.monotonic(), earlier + count))


def read_until(generators: Sequence[Generator], condition: Callable[[], bool]) -> None:
    """Collect reports until a condition holds."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    with selectors.DefaultSelector() as selector:
        for generator in generators:
            selector.register(generator.process.stdout, selectors.EVENT_READ, generator)
        while not condition():
            if time.monotonic() > deadline:
                raise RuntimeError(f"waited {PATIENCE_SECONDS} s for the reports of the clients")
            for ready, _ in selector.select(timeout=1):
                ready.data.read()


@contextmanager
def running(commands: Iterable[list[str]]) -> Iterator[list[Generator]]:
    """Start processes, and wait until each has reported. They end with the block or the program."""
    with ExitStack() as waits, ExitStack() as kills:
        generators = []
        for command in commands:
            process = psutil.Popen(
                ["setpriv", "--pdeathsig", "KILL", *command],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            )
            waits.enter_context(process)
            kills.callback(process.kill)
            generators.append(Generator(process))
        read_until(generators, lambda: all(each.reports for each in generators))
        yield generators


class Usage(NamedTuple):
    """Counters at a moment, or their growth. The last three are those of the whole machine."""

    seconds: float
    server_seconds: float
    client_seconds: float
    busy_seconds: float
    segments: float
    switches: float

    def since(self, earlier: Usage) -> Usage:
        """Return the growth of each counter."""
        return Usage(*(now - then for now, then in zip(self, earlier, strict=True)))

    def per_request(self, requests: float) -> Values:
        """Return the rate and the costs of the requests that caused this usage."""
        if requests <= 0:
            raise RuntimeError("no request was completed in the measured window")
        other_seconds = max(0, self.busy_seconds - self.server_seconds - self.client_seconds)
        return {
            "requests per second": requests / self.seconds,
            "servers, µs per request": 1e6 * self.server_seconds / requests,
            "clients, µs per request": 1e6 * self.client_seconds / requests,
            "TCP segments per request": self.segments / requests,
            "context switches per request": self.switches / requests,
            OTHER_PROCESSES: 100 * other_seconds / self.seconds,
        }

    def per_second(self) -> Values:
        """Return the costs of clients that make no requests of their own."""
        return {
            "servers, % of a core": 100 * self.server_seconds / self.seconds,
            CLIENTS_TIME: 100 * self.client_seconds / self.seconds,
            "TCP segments per second": self.segments / self.seconds,
            "context switches per second": self.switches / self.seconds,
        }


def processor_seconds(processes: Iterable[psutil.Process]) -> float:
    """Return the time of all their threads, in user mode and in the kernel."""
    return float(sum(sum(process.cpu_times()[:2]) for process in processes))


def sent_segments() -> int:
    """Return how many TCP segments this machine has sent, bare acknowledgements included."""
    lines = Path("/proc/net/snmp").read_text("ascii").splitlines()
    names, values = (line.split() for line in lines if line.startswith("Tcp:"))
    return int(values[names.index("OutSegs")])


def usage_now(system: System, generators: Sequence[Generator]) -> Usage:
    """Read the counters."""
    machine = psutil.cpu_times()
    return Usage(
        seconds=time.monotonic(),
        server_seconds=processor_seconds(system.processes.values()),
        client_seconds=processor_seconds(each.process for each in generators),
        busy_seconds=machine.user + machine.nice + machine.system + machine.irq + machine.softirq,
        segments=sent_segments(),
        switches=psutil.cpu_stats().ctx_switches,
    )


def require_connections(system: System, expected: int) -> None:
    """Fail if clients share connections, which would make their requests cheaper."""
    ports = {f"{port:04X}" for port in system.ports.values()}
    established = "01"
    clients = set()
    for _ in range(3):  # The kernel's list can skip entries while other sockets close.
        for line in Path("/proc/net/tcp").read_text("ascii").splitlines()[1:]:
            _, local, remote, state, *_ = line.split()
            if state == established and local[-4:] in ports:
                clients.add((local, remote))
        if len(clients) >= expected:
            return
    raise RuntimeError(f"{expected} clients have only {len(clients)} connections")


def measure_window(
    system: System, generators: Sequence[Generator], warm_up: int, seconds: int
) -> Values:
    """Measure generators that have just started, once each has worked for `warm_up` seconds."""
    read_until(generators, lambda: all(len(each.reports) >= warm_up for each in generators))
    last = max(generators, key=lambda each: each.reports[-1].moment)
    begin = last.reports[-1].moment
    before = usage_now(system, generators)
    # Reports come about once a second, so this waits for the one that is nearest to the end.
    read_until(generators, lambda: last.reports[-1].moment > begin + seconds - 0.5)
    end = last.reports[-1].moment
    usage = usage_now(system, generators).since(before)
    read_until(generators, lambda: all(each.reports[-1].moment >= end for each in generators))
    requests = sum(
        completed_at(each.reports, end) - completed_at(each.reports, begin) for each in generators
    )
    # The counters were read slightly after the reports, so their window has its own length.
    return usage.per_request(requests / (end - begin) * usage.seconds)
