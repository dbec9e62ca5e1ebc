"""Servers that never outlive the program that started them, and free ports for them."""

from __future__ import annotations

import contextlib
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# These lie above the ports of `make up`, and below those of the tests.
PORTS = range(7500, 8000)


class Process:
    """A server that runs in the folder of its log, until `stop` or the end of its `with` block."""

    def __init__(self, command: Sequence[str | Path], log: Path) -> None:
        self.name = Path(command[0]).name
        self.log = log
        with log.open("ab") as output:
            self._process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *command],
                cwd=log.parent,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def __enter__(self) -> Process:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Kill it. None of these servers has anything to save."""
        self._process.kill()
        self._process.wait()

    def check(self) -> None:
        """Raise a RuntimeError if it has ended."""
        if self._process.poll() is not None:
            raise self._failure(f"has ended with code {self._process.returncode}")

    def wait_until(self, is_ready: Callable[[], object], seconds: float = 120) -> None:
        """Wait until `is_ready` returns a true value. An OSError counts as false."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.check()
            with contextlib.suppress(OSError):
                if is_ready():
                    return
            time.sleep(0.2)
        raise self._failure(f"is not ready after {seconds:g} s")

    def _failure(self, what: str) -> RuntimeError:
        last_lines = self.log.read_text(errors="replace").splitlines()[-15:]
        return RuntimeError("\n".join([f"{self.name} {what}. The end of {self.log}:", *last_lines]))


def reserve_port(stack: contextlib.ExitStack) -> int:
    """Return a free port on loopback, which no other demo gets until the stack closes.

    The reservation is a socket that is bound, but does not listen. It allows the reuse of its
    address only after it is bound. So a server can bind the port too, and another reservation
    cannot.
    """
    for port in PORTS:
        reservation = socket.socket()
        try:
            reservation.bind(("127.0.0.1", port))
        except OSError:
            reservation.close()
            continue
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        stack.enter_context(reservation)
        return port
    raise RuntimeError(f"too many ports from {PORTS[0]} to {PORTS[-1]} are in use")
