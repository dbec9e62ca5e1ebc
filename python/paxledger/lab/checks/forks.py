"""The parent of the workers, as the process of the check sees it."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from paxledger.check_runner import fork_server
from paxledger.errors import ProcessError

_START = (
    "import json, sys; path, *arguments = json.loads(sys.argv.pop()); sys.path[:] = path; "
    "from paxledger.check_runner.fork_server import main; main(*arguments)"
)


class ForkServer:
    """The process of check_runner/fork_server.py, and the temporary folder that it removes."""

    def __init__(self, programs: bytes) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="paxledger-check-"))
        self._control, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        try:
            (self.folder / fork_server.PROGRAM_FILE).write_bytes(programs)
            arguments = [list(map(str, sys.path)), str(self.folder), theirs.fileno(), os.getpid()]
            self._process = subprocess.Popen(
                [sys.executable, "-u", "-c", _START, json.dumps(arguments)],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                pass_fds=[theirs.fileno()],
                start_new_session=True,  # Ctrl-C must reach only the process of the check.
            )
        except BaseException:
            self._control.close()
            shutil.rmtree(self.folder)
            raise
        finally:
            theirs.close()

    def order(self, *message: Any, descriptors: tuple[int, ...] = ()) -> None:
        """Send it a packet."""
        socket.send_fds(self._control, [json.dumps(message).encode()], descriptors)

    def news(self) -> list[Any]:
        """Return its packets, without waiting. Raises ProcessError."""
        packets = []
        with contextlib.suppress(BlockingIOError):
            with contextlib.suppress(ConnectionError):
                while packet := self._control.recv(fork_server.PACKET_MAX, socket.MSG_DONTWAIT):
                    packets.append(json.loads(packet))
            raise ProcessError("the parent of the workers has ended; did the program end it?")
        return packets

    def close(self) -> None:
        """Kill all workers with what they have started, and remove the folder."""
        self._process.terminate()
        self._control.close()
        try:
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._process.wait(10)
        finally:
            self._process.kill()
            self._process.wait()
            shutil.rmtree(self.folder, ignore_errors=True)
