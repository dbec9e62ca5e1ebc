"""The workers of a check, as the process of the check sees them.

A `Worker` exchanges lines of JSON with its process (check_runner/worker.py), and each event calls
the method `_on_EVENT`. A fault passes through three states:

1. *Armed:* `arm` has sent it to the process, which waits for the right call. For a command,
   `CommandStrikes` waits for the right request.
2. *In effect:* the process has reported "struck", and is killed, paused or cut off. Its leases are
   revoked, as if they had expired.
3. *Undone:* after the fault's duration, `poll` restarts, resumes or reconnects the process.

A lost request or reply has no duration, so it ends as soon as it strikes. The duration of a stall
begins when the time to live has run out.
"""

from __future__ import annotations

import contextlib
import json
import os
import signal
import socket
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, NamedTuple

from paxledger.check_runner.conditions import Conditions
from paxledger.check_runner.failures import Excuse
from paxledger.check_runner.strikes import LOSSES, SHORT_TTL_S, STALL
from paxledger.client.blocking import Client
from paxledger.lab import authors
from paxledger.lab.checks import sources
from paxledger.lab.checks.command_strikes import CommandStrikes
from paxledger.lab.checks.findings import Attempt, Call, Calls, LockWait, Span, Strike, Trouble
from paxledger.lab.checks.forks import ForkServer
from paxledger.lab.checks.roles import Role
from paxledger.lab.client_faults import ClientFault
from paxledger.lab.gate import Gate
from paxledger.lab.threads import in_thread

_CALLS_MAX = 50_000  # the number of calls that are kept of each worker
_OUTPUT_MAX = 2000
_READ_MAX = 1 << 18  # One poll reads this much; a worker that sends more has to wait.
_IDLE_S = 0.05  # The timeline shows a longer pause between two calls as a gap.
_STALL_LATE_S = 1.0  # A stall waits for its place this much longer than the time to live.


class _ArmedFault(NamedTuple):
    fault: ClientFault
    request: str
    at: float
    is_withdrawn: bool = False


class Worker:
    """One worker, through all of its restarts. Times are those of `time.monotonic()`.

    Invariant: at most one fault is armed or in effect.

    Attributes:
        troubles: The exceptions and exits that the trial has not judged yet.
        attempts: The failed and rejected attempts at jobs that the trial has not judged yet.
        lock_waits: Where it waits for a lock while it holds others.
        ttl: The seconds of the last short time to live that it has set, at the time `ttl_at`.
        may_use_front: Whether it is a command beside a ZeroMQ front, whose calls no gate can see.
        stack: Where it hung at the end, if it did.
    """

    def __init__(
        self, name: str, role_name: str, role: Role, parent: ForkServer, db: Client, has_front: bool
    ) -> None:
        self.name = name
        self.role_name = role_name
        self.role = role
        self._fork_server = parent
        self._db = db
        self.gate = Gate()
        self.settings: dict[str, Any] = {
            "role": role_name,
            "conditions": Conditions(),
            "has_front": has_front,
        }
        self.calls: deque[Call] = deque(maxlen=_CALLS_MAX)
        self.activity: list[Span] = []
        self.strikes: list[Strike] = []
        self.troubles: list[Trouble] = []
        self.attempts: list[Attempt] = []
        self.lock_waits: dict[int, LockWait] = {}
        self.ttl = self.ttl_at = self._started_at = 0.0
        self.may_use_front = has_front and role.is_command
        self._command = (
            CommandStrikes(self.gate, self._on_ttl, may_be_silent=has_front)
            if role.is_command
            else None
        )
        self._kinds_at_work: set[str] = set()
        self.output = b""
        self.stack: str | None = None
        self.is_ready = self.is_stopping = self.has_finished = False
        self.was_cut_short = False  # whether the end of the run interrupted a round
        self._done = self._unknown = 0
        self._round: float | None = None  # when the present round began
        self._open: dict[int, Call] = {}
        self._scan: Call | None = None  # the last call, while it takes the entries of a scan
        self._channel: socket.socket | None = None
        self._output_pipe: int | None = None
        self._unread = b""
        self.armed: _ArmedFault | None = None
        self._undo: tuple[Strike, Future[int], Callable[[], None]] | None = None
        self._expects_end = self._loses_first_reply = False
        self._leases: Future[int] | None = None  # the revocation of a finished worker's leases

    @property
    def counts(self) -> Calls:
        """How its rounds ended."""
        return Calls(self._done, self._unknown + (self._round is not None))

    @property
    def is_healthy(self) -> bool:
        """Whether it runs, and no fault is armed or in effect."""
        return self.is_ready and self.armed is None and self._undo is None

    @property
    def has_ended(self) -> bool:
        """Whether it has stopped for good, and its leases have ended."""
        return self.has_finished and (self._leases is None or self._leases.done())

    @property
    def is_stalled(self) -> bool:
        """Whether a stall is in effect."""
        return self._undo is not None and self._undo[0].kind == STALL

    @property
    def kinds_tried(self) -> set[str]:
        """The kinds of faults that struck it, but not just before the first call of a process."""
        is_invisible = self._done > 0 and not self.last_call_at
        return {each.kind for each in self.strikes} if is_invisible else self._kinds_at_work

    @property
    def last_call_at(self) -> float:
        """When its last call or request began; 0 before the first."""
        if self._command is not None:
            return self._command.last_request_at
        return self.calls[-1].start if self.calls else 0.0

    # --- orders

    def start(self) -> None:
        """Start its process."""
        self._channel, theirs = socket.socketpair()
        self._output_pipe, output = os.pipe()
        os.set_blocking(self._output_pipe, False)
        self._unread = b""
        self._expects_end = False
        self._started_at = time.monotonic()
        if self._command is not None:
            self.gate.reset()  # The request at which it was killed must not arrive.
            self._command.begin_round(self._started_at)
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
            self.arm(ClientFault("lose_reply"), "lose_reply", is_aimed=True)

    def lose_first_reply(self) -> None:
        """Kill it, and lose the reply to its first write after that. Precondition: `is_healthy`."""
        self._loses_first_reply = True
        self.arm(ClientFault("kill_client"), "kill_client")

    def arm(self, fault: ClientFault, request: str, *, is_aimed: bool = False) -> None:
        """Let a fault strike; if it is aimed, not in a slow start. Precondition: `is_healthy`."""
        self.armed = _ArmedFault(fault, request, time.monotonic())
        if self._command is not None:
            self._command.arm(fault, is_aimed=is_aimed)
        else:
            self._send_order("arm", {**fault._asdict(), "is_aimed": is_aimed})

    def disarm(self) -> None:
        """Take back the armed fault, unless it is striking."""
        if self._command is not None:
            self._command.disarm()
        elif self.armed is not None and not self.armed.is_withdrawn:
            self.armed = self.armed._replace(is_withdrawn=True)
            self._send_order("disarm")

    def inform(self, conditions: Conditions) -> None:
        """Tell it of the faults of the cluster."""
        if conditions != self.settings["conditions"]:
            self.settings["conditions"] = conditions
            self._send_order("conditions", *conditions)

    def stop(self) -> None:
        """Let it end its round, and then its process. Precondition: `is_healthy`."""
        self.is_stopping = True
        self._send_order("stop")

    def abort(self) -> None:
        """Kill a worker that does not obey."""
        self.stack = self.stack or ""
        self.is_stopping = self._expects_end = True
        self.armed = self._undo = None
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

    # --- what happens

    def poll(self) -> None:
        """Take its events and its output, and undo a fault whose time is up."""
        self._read()
        now = time.monotonic()
        if self.armed is not None and self._command is not None:
            if hit := self._command.take_hit():
                self._strike(now, hit.detail, hit.again, [])
            elif not self._command.is_armed:
                self.armed = None
        stall_wait = (self.ttl or SHORT_TTL_S) + _STALL_LATE_S
        if self.armed and self.armed.fault.kind == STALL and now > self.armed.at + stall_wait:
            self.disarm()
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
        self.lock_waits.clear()
        self.ttl_at = 0.0
        self._unknown = self.counts.unknown
        self._round = None
        self.has_finished = self.is_stopping or not self._expects_end
        if not self._expects_end:
            how = f"exit code {code}" if code >= 0 else f"signal {-code}: {signal.strsignal(-code)}"
            now = time.monotonic()
            self.troubles.append(
                Trouble(self.name, "exit", f"its process ended with {how}", now, now)
            )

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
        if self._command is not None:
            self._command.begin_round(now)

    def _on_returned(self, now: float) -> None:
        if self._command is not None:
            self._command.end_round(now)
            self._note_activity(self._round or now, now)
        self._done = self._done + 1
        self._round = None

    def _on_raised(self, now: float, name: str, excuse: int, chain: list[Any]) -> None:
        since = self._round or now
        if self.calls and excuse != Excuse.EARLIER:
            since = max(since, self.calls[-1].start)
        self.troubles.append(self._trouble(now, since, name, excuse, chain))
        self._unknown = self._unknown + 1
        self._round = None

    def _on_crashed(self, now: float, victim: str, *failure: Any) -> None:
        # Python reports a task only when it is collected, so the time of its error is unknown.
        self.troubles.append(self._trouble(now, self._started_at, *failure))
        self.troubles[-1].victim = victim

    def _on_job_done(self, now: float) -> None:
        self._note_activity(now, now)  # A handler need not make any call.

    def _on_job_failed(self, now: float, key: str, token: int, since: float, *failure: Any) -> None:
        self.attempts.append(Attempt(key, token, self._trouble(now, since, *failure)))

    def _on_rejected(self, _: float, key: str, token: int) -> None:
        self.attempts.append(Attempt(key, token))

    def _trouble(self, now: float, since: float, name: str, excuse: int, chain: Any) -> Trouble:
        return Trouble(self.name, name, sources.traceback_of(chain), now, since, excuse)

    def _on_waits(self, now: float, number: int, name: str, held: list[Any], *rest: Any) -> None:
        keys = {bytes.fromhex(lock): bytes.fromhex(key) for lock, key in held}
        self.lock_waits[number] = LockWait(now, self.name, bytes.fromhex(name), keys, *rest)

    def _on_waited(self, _: float, number: int) -> None:
        self.lock_waits.pop(number, None)

    def _on_ttl(self, now: float, ttl: float) -> None:
        self.ttl = ttl
        self.ttl_at = now

    def _on_begin(
        self, now: float, number: int, method: str, text: str, file: str, line: int
    ) -> None:
        self._open[number] = Call(now, text, file, line, method=method)
        self.calls.append(self._open[number])
        self._scan = self.calls[-1] if method == "scan" else None

    def _on_end(self, now: float, number: int, outcome: str, result: str, revision: int) -> None:
        call = self._open.pop(number)
        call.end = now
        call.outcome = outcome
        call.result = result
        call.revision = revision
        if outcome == "ok":
            self._note_activity(now, now)

    def _on_scanned(self, _: float, entry: str, is_last: bool) -> None:
        if self._scan is not None:
            self._scan.result = f"{self._scan.result} {entry}".strip()
        if is_last:
            self._scan = None

    def _on_missed(self, _: float) -> None:
        self.armed = None

    def _on_struck(self, now: float, where: list[Any] | None, leases: list[int]) -> None:
        if self.armed is None:  # The worker was aborted meanwhile.
            return
        fault = self.armed.fault
        place, text, file, line = where or ("", "", "", 0)
        again = fault._replace(call=1, line=line, inside=place == "inside")
        if place == "during":  # The fault struck by time, and so must its repetition.
            again = again._replace(line=0)
        elif fault.kind in LOSSES:
            again = again._replace(inside=False)
        detail = f"{place} {text}, {sources.place(file, line)}" if where else ""
        self._strike(now, detail, again, leases)

    def _strike(self, now: float, detail: str, fault: ClientFault, leases: list[int]) -> None:
        """Put the armed fault into effect. `fault` aims at the place where it has struck."""
        assert self.armed is not None
        action = fault._replace(who=self.role_name).at(0)
        strike = Strike(now, now, fault.kind, self.name, detail, action, self.armed.request)
        self.armed = None
        self.strikes.append(strike)
        if detail or self.last_call_at > self._started_at or self.may_use_front:
            self._kinds_at_work.add(fault.kind)
        if fault.kind in LOSSES:
            if self.role.is_command:
                self.gate.reset()
            return
        strike.end = now + fault.duration
        self._expects_end = fault.kind == "kill_client"
        if fault.kind == "kill_client":
            if self.role.is_command:  # A function's process kills itself.
                self._fork_server.order("signal", self.name, signal.SIGKILL)
            undo = self.start
        elif fault.kind == "cut_client":
            self.gate.cut()
            self._send_order("go")
            undo = self.gate.mend
        else:
            self._fork_server.order("signal", self.name, signal.SIGSTOP)
            undo = self._resume
        self._undo = strike, self._end_leases(leases, self.ttl if fault.kind == STALL else 0), undo

    def _on_stuck(self, _: float, frames: list[Any]) -> None:
        self.stack = sources.stack_of(frames)

    def _on_finished(self, _: float, leases: list[int]) -> None:
        self._expects_end = True
        self.was_cut_short = self._round is not None
        self._leases = self._end_leases(leases)

    def _resume(self) -> None:
        self._fork_server.order("signal", self.name, signal.SIGCONT)
        self.gate.mend()
        self._send_order("go")

    def _end_leases(self, leases: list[int], ttl: float = 0.0) -> Future[int]:
        """Revoke its leases in the background, and let those of `ttl` seconds expire."""
        known = None if self.role.is_command else leases
        # A killed worker may have asked for a lease that it never learned of.
        searches = self.role.is_command or self._expects_end

        def end_leases() -> int:
            ended = authors.end_leases(self._db, self.gate, known, searches=searches)
            if ttl:
                authors.await_expiry(self._db, ttl)
            return ended

        return in_thread(end_leases)

    def _note_activity(self, start: float, end: float) -> None:
        if self.activity and start - self.activity[-1].end < _IDLE_S:
            self.activity[-1].end = end
        else:
            self.activity.append(Span(start, end, "calls"))
