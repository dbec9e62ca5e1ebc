"""The processes that `paxledger up` has started, and their supervisors, by their pid files."""

from __future__ import annotations

import contextlib
import os
import signal
from pathlib import Path

from waiting import wait_until


def pid_of(pid_file: Path) -> int:
    return int(pid_file.read_text().split()[0])


def supervisor_of(pid_file: Path) -> int:
    """Return 0 if the process has none."""
    words = pid_file.read_text().partition("\n")[2].split()
    return int(words[1]) if words else 0


def runs(pid: int) -> bool:
    return Path(f"/proc/{pid}/exe").exists()


def crash(pid_file: Path) -> int:
    """Kill a process, and return the pid of the one that its supervisor starts."""
    killed = pid_of(pid_file)
    os.kill(killed, signal.SIGKILL)
    wait_until(f"{pid_file.stem} runs again", lambda: pid_of(pid_file) != killed)
    return pid_of(pid_file)


def kill_supervisors(data_dir: Path) -> None:
    """Make sure that a process stays down when a test kills it by its pid."""
    for pid_file in data_dir.glob("*.pid"):
        with contextlib.suppress(OSError):
            pid = supervisor_of(pid_file)
            if os.fsencode(pid_file.resolve()) in Path(f"/proc/{pid}/cmdline").read_bytes():
                os.kill(pid, signal.SIGKILL)
