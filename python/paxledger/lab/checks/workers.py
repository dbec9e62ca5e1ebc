"""The workers of a check, as the process of the check sees them.

A `Worker` exchanges lines of JSON with its process (check_runner/worker.py), and each event calls
the method `_on_EVENT`. A fault passes through three states:

1. *Armed:* `arm` has sent it to the process, which waits for the right call.
2. *In effect:* the process has reported "struck", and is killed, paused or cut off. Its leases are
   revoked, as if they had expired.
3. *Undone:* after the fault's duration, `poll` restarts, resumes or reconnects the process.

A lost reply has no duration, so it ends as soon as it strikes.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from paxledger.check_runner import fork_server
from paxledger.client.blocking import Client
from paxledger.errors import ProcessError
from paxledger.lab import authors
from paxledger.lab.checks import sources
from paxledger.lab.checks.findings import Call, Calls, Span, Strike
from paxledger.lab.checks.roles import Role
from paxledger.lab.client_faults import ClientFault
from paxledger.lab.gate import Gate
from paxledger.lab.threads import in_thread

_START = (
    "import json, sys; path, *arguments = json.loads(sys.argv.pop()); sys.path[:] = path; "
    "from paxledger.check_runner.fork_server import main; main(*arguments)"
)
_CALLS_MAX = 50_000  # So many calls of each worker are kept.
_OUTPUT_MAX = 2000
_READ_MAX = 1 << 18  # One poll reads this much; a worker that sends more has to wait.
_IDLE_S = 0.05  # The timeline shows a longer pause between two calls as a gap.
_REPLY_LATE_S = 0.5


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


@dataclass
class Trouble:
    """An exception of a worker, or its end. `since` is when its last call or command began."""

    name: str
    text: str
    time: float
    since: float
    is_excusable: bool = False


class _ArmedFault(NamedTuple):
    fault: ClientFault
    request: str
    armed_at: float


class Worker:
    """One worker, through all of its restarts. Times are those of `time.monotonic()`.

    Invariant: at most one fault is armed or in effect.

    Attributes:
        troubles: The exceptions and exits that the trial has not judged yet.
        stack: Where it hung at the end, if it did.
    """

    def __init__(
        self, name: str, role_name: str, role: Role, parent: ForkServer, db: Client
    ) -> None:
        self.name = name
        self.role_name = role_name
        self.role = role
        self._fork_server = parent
        self._db = db
        self.gate = Gate()
        self.settings: dict[str, Any] = {"role": role_name}
        self.calls: deque[Call] = deque(maxlen=_CALLS_MAX)
        self.activity: list[Span] = []
        self.strikes: list[Strike] = []
        self.troubles: list[Trouble] = []
        self.output = b""
        self.stack: str | None = None
        self.is_ready = self.is_stopping = self.has_finished = False
        self.was_cut_short = False  # It is true if the end of the run interrupted a round.
        self._done = self._unknown = 0
        self._round: float | None = None  # This is when the present round began.
        self._open: dict[int, Call] = {}
        self._channel: socket.socket | None = None
        self._output_pipe: int | None = None
        self._unread = b""
        self._armed: _ArmedFault | None = None
        self._undo: tuple[Strike, Future[int], Callable[[], None]] | None = None
        self._expects_end = self._loses_first_reply = False
        self._leases: Future[int] | None = None  # It revokes the leases of a finished worker.

    @property
    def counts(self) -> Calls:
        """How its rounds ended."""
        return Calls(self._done, self._unknown + (self._round is not None))

    @property
    def is_healthy(self) -> bool:
        """Whether it runs, and no fault is armed or in effect."""
        return self.is_ready and self._armed is None and self._undo is None

    @property
    def has_ended(self) -> bool:
        """Whether it has stopped for good, and its leases have ended."""
        return self.has_finished and (self._leases is None or self._leases.done())

    # --- orders

    def start(self) -> None:
        """Start its process."""
        self._channel, theirs = socket.socketpair()
        self._output_pipe, output = os.pipe()
        os.set_blocking(self._output_pipe, False)
        self._unread = b""
        self._expects_end = False
        settings = {**self.settings, "has_returned": self._done > 0}
        try:
            self._fork_server.order(
                "start", self.name, settings, descriptors=(theirs.fileno(), output)
            )
        finally:
            theirs.close()
            os.close(output)
        if self._loses_first_reply:
            self._loses_first_reply = False
            self.arm(ClientFault("lose_reply"), "lose_reply")

    def lose_first_reply(self) -> None:
        """Kill it, and lose the reply to its first write after that. Precondition: `is_healthy`."""
        self._loses_first_reply = True
        self.arm(ClientFault("kill_client"), "kill_client")

    def arm(self, fault: ClientFault, request: str) -> None:
        """Let a fault strike. Precondition: `is_healthy`."""
        self._armed = _ArmedFault(fault, request, time.monotonic())
        if self._loses_at_gate:
            self.gate.replies_to_pass = fault.call - 1
        else:
            self._send_order("arm", fault._asdict())

    def stop(self) -> None:
        """Let it end its round, and then its process. Precondition: `is_healthy`."""
        self.is_stopping = True
        self._send_order("stop")

    def abort(self) -> None:
        """Kill a worker that does not obey."""
        self.stack = self.stack or ""
        self.is_stopping = self._expects_end = True
        self._armed = self._undo = None
        self.has_finished = self._channel is None
        self._fork_server.order("signal", self.name, signal.SIGKILL)

    def close(self) -> None:
        """Close its gate and its descriptors."""
        self.gate.close()
        self._close_channel()

    def _send_order(self, *order: Any) -> None:
        if self._channel is not None:
            with contextlib.suppress(OSError):  # the fork server will report its end
                self._channel.sendall(json.dumps(order).encode() + b"\n")

    @property
    def _loses_at_gate(self) -> bool:
        return self.role.is_command and bool(self._armed and self._armed.fault.kind == "lose_reply")

    # --- what happens

    def poll(self) -> None:
        """Take its events and its output, and undo a fault whose time is up."""
        self._read()
        now = time.monotonic()
        if self._armed and self._loses_at_gate:
            if self.gate.replies_to_pass is None:
                self._on_struck(now, None, [])
            elif now > self._armed.armed_at + _REPLY_LATE_S:
                self.gate.replies_to_pass = self._armed = None
        if self._undo is not None:
            strike, leases, undo = self._undo
            is_dying = self._expects_end and self._channel is not None
            if not leases.done():
                strike.end = max(strike.end, now + (strike.action.duration or 0))
            elif now >= strike.end and not is_dying:
                strike.end = now
                strike.leases = leases.result()
                self._undo = None
                undo()

    def on_ended(self, code: int) -> None:
        """Note that its process has ended."""
        while self._read():
            pass
        self._close_channel()
        self.is_ready = False
        for call in self._open.values():
            call.outcome = "unknown"
        self._open.clear()
        self._unknown = self.counts.unknown
        self._round = None
        self.has_finished = self.is_stopping or not self._expects_end
        if not self._expects_end:
            how = f"exit code {code}" if code >= 0 else f"signal {-code}: {signal.strsignal(-code)}"
            now = time.monotonic()
            self.troubles.append(Trouble("exit", f"its process ended with {how}", now, now))

    def _read(self) -> bool:
        if self._channel is None or self._output_pipe is None:
            return False
        with contextlib.suppress(BlockingIOError):
            self.output = (self.output + os.read(self._output_pipe, _READ_MAX))[-_OUTPUT_MAX:]
        try:
            received = self._channel.recv(_READ_MAX, socket.MSG_DONTWAIT)
        except (BlockingIOError, ConnectionError):
            return False
        *lines, self._unread = (self._unread + received).split(b"\n")
        for event, *fields in json.loads(b"[%b]" % b",".join(lines)):
            getattr(self, f"_on_{event}")(*fields)
        return bool(received)

    def _close_channel(self) -> None:
        if self._channel is not None and self._output_pipe is not None:
            self._channel.close()
            os.close(self._output_pipe)
        self._channel = self._output_pipe = None

    def _on_ready(self, _: float) -> None:
        self.is_ready = True

    def _on_round(self, now: float) -> None:
        self._round = now

    def _on_returned(self, now: float) -> None:
        if self.role.is_command:
            self._note_activity(self._round or now, now)
        self._done = self._done + 1
        self._round = None

    def _on_raised(self, now: float, name: str, is_excusable: bool, chain: list[Any]) -> None:
        since = max(self._round or now, self.calls[-1].start if self.calls else 0)
        self.troubles.append(Trouble(name, sources.traceback_of(chain), now, since, is_excusable))
        self._unknown = self._unknown + 1
        self._round = None

    def _on_begin(self, now: float, number: int, text: str, file: str, line: int) -> None:
        self._open[number] = Call(now, text, file, line)
        self.calls.append(self._open[number])

    def _on_end(self, now: float, number: int, outcome: str, result: str, revision: int) -> None:
        call = self._open.pop(number)
        call.end = now
        call.outcome = outcome
        call.result = result
        call.revision = revision
        if outcome == "ok":
            self._note_activity(now, now)

    def _on_scanned(self, _: float, entry: str) -> None:
        if (
            self.calls
            and self.calls[-1].text.startswith("scan(")
            and "…" not in self.calls[-1].result
        ):
            self.calls[-1].result = f"{self.calls[-1].result} {entry}".strip()

    def _on_missed(self, _: float) -> None:
        self._armed = None

    def _on_struck(self, now: float, where: list[Any] | None, leases: list[int]) -> None:
        if self._armed is None:  # The worker was aborted meanwhile.
            return
        fault, request, _ = self._armed
        self._armed = None
        place, text, file, line = where or ("", "", "", 0)
        again = fault._replace(who=self.role_name, call=1, line=line, inside=place == "inside")
        if place == "during":  # It struck by time, and so must its repetition.
            again = again._replace(line=0)
        elif fault.kind == "lose_reply":
            again = again._replace(inside=False)
        detail = f"{place} {text}, {sources.place(file, line)}" if where else ""
        strike = Strike(now, now, fault.kind, self.name, detail, again.at(0), request)
        self.strikes.append(strike)
        if fault.kind == "lose_reply":
            return
        strike.end = now + fault.duration
        self._expects_end = fault.kind == "kill_client"
        if fault.kind == "kill_client":
            undo = self.start  # The process kills itself.
        elif fault.kind == "pause_client":
            self._fork_server.order("signal", self.name, signal.SIGSTOP)
            undo = self._resume
        else:
            self.gate.cut()
            self._send_order("go")
            undo = self.gate.mend
        self._undo = strike, self._end_leases(leases), undo

    def _on_stuck(self, _: float, frames: list[Any]) -> None:
        self.stack = sources.stack_of(frames)

    def _on_finished(self, _: float, leases: list[int]) -> None:
        self._expects_end = True
        self.was_cut_short = self._round is not None
        self._leases = self._end_leases(leases)

    def _resume(self) -> None:
        self._fork_server.order("signal", self.name, signal.SIGCONT)
        self._send_order("go")

    def _end_leases(self, leases: list[int]) -> Future[int]:
        known = None if self.role.is_command else leases
        # A killed worker may have asked for a lease that it never learned of.
        searches = self.role.is_command or self._expects_end
        return in_thread(lambda: authors.end_leases(self._db, self.gate, known, searches=searches))

    def _note_activity(self, start: float, end: float) -> None:
        if self.activity and start - self.activity[-1].end < _IDLE_S:
            self.activity[-1].end = end
        else:
            self.activity.append(Span(start, end, "calls"))
