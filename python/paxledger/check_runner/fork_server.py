"""The parent of all workers of a check.

It loads the program once and forks, so a killed worker is back within milliseconds. When the
process of the check ends, however it ends, this one kills all descendants and removes the folder.

Each packet of its socket is a JSON list:

    in:   ["start", name, settings] with a channel and an output; ["signal", name, number]
    out:  ["loaded"]; ["unloadable", message]; ["ended", name, exit code]
"""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import pickle
import select
import shutil
import signal
import socket
import sys
import traceback
from pathlib import Path
from typing import Any, NoReturn

from paxledger.check_runner import worker

PROGRAM_FILE = "program.pickle"
PACKET_MAX = 1 << 16

_SET_PDEATHSIG, _SET_CHILD_SUBREAPER = 1, 36  # prctl(2)
_POLL_S = 0.01


def main(folder: str, descriptor: int, parent: int) -> NoReturn:
    """Serve the process `parent` until it ends, or sends SIGTERM."""

    def end(*_: object) -> NoReturn:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        _kill_descendants()
        for _attempt in range(3):  # Nodes that die with the parent may still be writing.
            shutil.rmtree(folder, ignore_errors=True)
        os._exit(0)

    try:
        signal.signal(signal.SIGTERM, end)
        _prctl(_SET_PDEATHSIG, signal.SIGTERM)
        _prctl(_SET_CHILD_SUBREAPER, 1)
        if os.getppid() == parent:
            _serve(socket.socket(fileno=descriptor), Path(folder))
    finally:
        end()


def _serve(control: socket.socket, folder: Path) -> None:
    def tell(*message: Any) -> None:
        control.send(json.dumps(message).encode())

    try:
        programs, codec = pickle.loads((folder / PROGRAM_FILE).read_bytes())
    except BaseException as failure:
        tell("unloadable", "".join(traceback.format_exception_only(failure))[:2000].strip())
    else:
        tell("loaded")
    pids: dict[str, int] = {}
    while True:
        if select.select([control], [], [], _POLL_S)[0]:
            packet, descriptors, _, _ = socket.recv_fds(control, PACKET_MAX, 2)
            if not packet:
                return
            order, name, argument = json.loads(packet)
            if order == "start":
                program = programs[argument["role"]]
                pids[name] = _fork(control, descriptors, program, codec, argument)
            elif name in pids:
                os.killpg(pids[name], argument)
        while (pid := _ended_child()) is not None:
            names = [name for name in pids if pids[name] == pid]
            if names:
                os.killpg(pid, signal.SIGKILL)  # Kill the processes that it has started.
            code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
            for name in names:
                del pids[name]
                tell("ended", name, code)


def _fork(control: socket.socket, descriptors: list[int], *arguments: Any) -> int:
    channel, output = descriptors
    if pid := os.fork():
        os.setpgid(pid, pid)
        os.close(channel)
        os.close(output)
        return pid
    try:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        os.setpgid(0, 0)
        _prctl(_SET_PDEATHSIG, signal.SIGKILL)
        control.close()
        for standard in (1, 2):
            os.dup2(output, standard)
        os.close(output)
        worker.main(socket.socket(fileno=channel), *arguments)
    except BaseException:
        traceback.print_exc()
        sys.stderr.flush()
    finally:
        os._exit(1)


def _ended_child() -> int | None:
    """Return a child that has ended. It is not reaped yet, so its id is not given out again."""
    with contextlib.suppress(ChildProcessError):
        if found := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT):
            return found.si_pid
    return None


def _kill_descendants() -> None:
    """Kill the children until none is left; orphans become children of a subreaper."""
    while True:
        for stat in Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                if int(stat.read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                    os.kill(int(stat.parent.name), signal.SIGKILL)
        try:
            os.wait()
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass
        except ChildProcessError:
            return


def _prctl(option: int, value: int) -> None:
    ctypes.CDLL(None).prctl(option, ctypes.c_ulong(value))
