"""Runs the programs of the folder `programs`, gives them messages, and records what they print."""

from __future__ import annotations

import contextlib
import fcntl
import itertools
import json
import os
import queue
import signal
import subprocess
import sys
import threading
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Any

import psutil

from accounting.record import Frames, Program, line_of, parse_event
from cluster import ROOT
from programs.python.large_frames import name_of_large
from waiting import wait_until

SOURCES = ROOT / "tests/zeromq/programs"
INSTALLED = ROOT / "build/zeromq"  # by scripts/test-zeromq
PIPE_BYTES = 4096  # the least, so that a program soon blocks if nobody reads its output


@dataclass(frozen=True)
class Library:
    command: tuple[str | Path, ...]
    zmtp: tuple[int, int]  # the version in its greeting
    has_ipc: bool = True
    environment: dict[str, str] = field(default_factory=dict)


JAVA = ("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Xmx128m")
LIBRARIES = {
    "pyzmq": Library((sys.executable, SOURCES / "python/peer.py"), (3, 1)),
    "libzmq": Library((ROOT / "build/release/tests/zeromq_peer",), (3, 1)),
    "node": Library(("node", INSTALLED / "node/peer.mjs"), (3, 1)),
    # JeroMQ turns an address of ipc:// into a TCP port.
    "jeromq": Library(
        (*JAVA, "-cp", f"{INSTALLED}/java/target:{INSTALLED}/java/target/dependency/*", "Peer"),
        (3, 0),
        has_ipc=False,
    ),
    "go": Library((INSTALLED / "go/peer",), (3, 0)),
    "bluesky": Library(
        (sys.executable, SOURCES / "bluesky/peer.py"),
        (3, 1),
        environment={"PYTHONPATH": str(INSTALLED / "bluesky"), "OPHYD_CONTROL_LAYER": "dummy"},
    ),
}
# Bluesky only publishes and subscribes, and chooses its messages itself.
GENERAL_LIBRARIES = [name for name in LIBRARIES if name != "bluesky"]


def numbered(sender: str, number: int, has_empty_frames: bool = True) -> Frames:
    """Return a message that names its sender and its number. Its shape changes with the number."""
    label = f"{sender} {number}".encode()
    empty = b"" if has_empty_frames else b"\0"
    shapes = [
        (label,),
        (label, b"21.5"),
        (b"\xc1" + label,),  # as the stored form of several frames begins
        (label, empty, b"\x00\x01\xff", empty),
        (label, bytes(range(256))),  # the shortest frame that ZMTP calls long
        (label, *(b"%d" % each for each in range(16))),  # beyond msgpack's short arrays
    ]
    return shapes[number % len(shapes)]


class Peer:
    """One program, which may be killed and started again. `record` gets all that it prints."""

    def __init__(
        self,
        library: str,
        record: Program,
        address: str,
        folder: Path,
        options: dict[str, Any] | None = None,
    ) -> None:
        """Only pyzmq takes `options` for its socket."""
        self.library = library
        self.options = options or {}
        self.record = record
        self.errors = folder / f"{record.name}.errors"
        self.address = address
        self._log = folder / f"{record.name}.log"
        self._numbers = itertools.count()
        self._input: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        self._is_read = threading.Event()
        self._process: subprocess.Popen[bytes] | None = None
        self._threads: list[threading.Thread] = []

    def start(self) -> Peer:
        library, record = LIBRARIES[self.library], self.record
        arguments = [record.type, self.address, *filter(None, [record.prefix.decode()])]
        environment = {**library.environment, "SOCKET_OPTIONS": json.dumps(self.options)}
        if record.acknowledges:
            environment["ACKNOWLEDGE"] = "1"
        with self.errors.open("ab") as errors:
            self._process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *library.command, *arguments],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                env={**os.environ, **environment},
            )
        fcntl.fcntl(self._process.stdout, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        self._is_read.set()
        self._threads = [
            threading.Thread(target=self._write, args=(self._process.stdin,), daemon=True),
            threading.Thread(target=self._read, args=(self._process.stdout,), daemon=True),
        ]
        for thread in self._threads:
            thread.start()
        return self

    def _write(self, pipe: IO[bytes]) -> None:
        lines = iter(self._input.get, None)
        with contextlib.suppress(BrokenPipeError), pipe:
            for line in lines:
                pipe.write(line)
                pipe.flush()
        for _ in lines:  # The next process must not find the end mark of this one.
            pass

    def _read(self, pipe: IO[bytes]) -> None:
        with pipe, self._log.open("ab", buffering=0) as log:
            for line in pipe:
                if line.endswith(b"\n"):  # A kill may have cut the last one.
                    log.write(line[:200].rstrip() + b"\n")
                    self.record.events.append(parse_event(line.decode()))
                self._is_read.wait()

    def send(self, frames: Frames) -> None:
        """Queue a message for the program. A DEALER gets an envelope for it."""
        envelope = (frames[0], b"") if self.record.type == "dealer" else ()
        self._input.put(line_of(envelope + frames).encode())

    def send_next(self, has_empty_frames: bool = True) -> Frames:
        frames = numbered(self.record.name, next(self._numbers), has_empty_frames)
        self.send(frames)
        return frames

    def send_large(self, size: int) -> None:
        """Queue a message that has a frame of this size. Only pyzmq can send it."""
        label = f"{self.record.name} {next(self._numbers)}".encode()
        self.send((label, name_of_large(size, label)))

    def reopen(self) -> None:
        """Let a PUB or PUSH socket of pyzmq close after the queued messages, and open a new one."""
        self._input.put(b"!\n")

    @property
    def has_crashed(self) -> bool:
        return self._process is not None and self._process.poll() is not None

    def pause(self) -> None:
        """Stop all its threads, those of the library too."""
        process = psutil.Process(self._process.pid)
        process.suspend()
        wait_until("the program is paused", lambda: process.status() == psutil.STATUS_STOPPED)

    def block(self) -> None:
        """Stop reading its output. The program then hangs, while the library fills its queue."""
        self._is_read.clear()

    def resume(self) -> None:
        self._process.send_signal(signal.SIGCONT)
        self._is_read.set()

    def kill(self) -> None:
        if self._process is None:
            return
        self._process.kill()
        self._process.wait()
        self._process = None
        self._is_read.set()
        self._input.put(None)
        for thread in self._threads:
            thread.join()
