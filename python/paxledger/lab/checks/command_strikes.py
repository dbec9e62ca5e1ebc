"""Makes a fault strike at a request of a command.

This does for a command what check_runner/strikes.py does for a function. The requests of each round
are numbered from 1, and a fault aims at one number. The gate holds that request back, or its reply,
until the `Worker` has killed, paused or cut off the process.

If rounds have fewer requests than that number, the count wraps around. So a fault strikes within
two rounds, however long the command takes to start.
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from paxledger.check_runner.strikes import SHORT_TTL_S, STALL
from paxledger.lab.checks.requests import Request, RequestReader
from paxledger.lab.client_faults import ClientFault
from paxledger.lab.gate import Gate

_LATE_S = 1.0  # After this time, a fault also strikes a command that has stopped making requests.
_REPLY_LATE_S = 0.5
_SILENT_S = 0.5  # A command that makes no request gets this much time to start.


class Hit(NamedTuple):
    """Where a fault strikes, as a text, and as the fault that would strike there again."""

    detail: str
    again: ClientFault


class CommandStrikes:
    """The one fault that is armed for a command. Times are those of `time.monotonic()`.

    Attributes:
        last_request_at: When the command last made a request; 0 before its first.
    """

    def __init__(
        self, gate: Gate, note_ttl: Callable[[float, float], None], *, may_be_silent: bool = False
    ) -> None:
        self._may_be_silent = may_be_silent  # The command may use only the ZeroMQ front.
        self._gate = gate
        self._note_ttl = note_ttl
        self.last_request_at = 0.0
        self._lock = threading.Lock()  # Each connection has a thread, so this guards what follows.
        self._fault: ClientFault | None = None
        self._armed_at = 0.0
        self._hit: Hit | None = None
        self._hit_at = 0.0
        self._recent: deque[float] = deque(maxlen=64)
        # The present round: its number of requests, the time of the first one, and its start.
        self._count = 0
        self._first_at = 0.0
        self._round_at = 0.0
        # The last whole round: its number of requests, and the time that they spanned.
        self._round_count: int | None = None
        self._round_seconds = 0.0
        self._since_ttl: int | None = None
        gate.observer = self._new_observer

    def arm(self, fault: ClientFault, *, is_aimed: bool) -> None:
        """Let a fault strike. One that neither is aimed nor names a request strikes at once."""
        names_request = fault.request or fault.inside or fault.call != 1
        with self._lock:
            self._armed_at = time.monotonic()
            if fault.kind == STALL or fault.request:
                self._fault = fault
            elif is_aimed or names_request or fault.kind == "lose_reply":
                number = self._wrapped(self._count + max(1, fault.call))
                self._fault = fault._replace(call=1, request=number)
            else:
                self._hit = Hit("", fault)

    def disarm(self) -> None:
        """Drop the fault, unless the gate has begun to hold back bytes for it."""
        with self._lock:
            self._fault = None

    @property
    def is_armed(self) -> bool:
        """Whether `take_hit` may still return one."""
        with self._lock:
            return self._fault is not None or self._hit is not None

    def begin_round(self, now: float) -> None:
        """Restart the count. The round's first requests may have arrived before this call."""
        with self._lock:
            times = [each for each in self._recent if each >= now]
            self._round_at = now
            self._count = len(times)
            self._first_at = min(times, default=0.0)

    def end_round(self, now: float) -> None:
        """Learn how many requests a round has."""
        with self._lock:
            self._round_count = max(0, self._count - sum(each >= now for each in self._recent))
            self._round_seconds = self.last_request_at - self._first_at if self._count else 0.0
            if self._fault is not None and self._fault.request:
                self._fault = self._fault._replace(request=self._wrapped(self._fault.request))

    def take_hit(self) -> Hit | None:
        """Return the place of the fault if it strikes now."""
        now = time.monotonic()
        with self._lock:
            if self._fault is not None and self._fault.kind != STALL and self._is_late(now):
                self._hit = Hit("", self._fault._replace(request=0, inside=False))
                self._fault = None
            hit = self._hit
            is_answered = self._gate.holds_reply
            awaits_reply = not is_answered and now < self._hit_at + _REPLY_LATE_S
            if hit is None or (hit.again.inside and awaits_reply):
                return None
            self._hit = None
        if hit.again.kind == "lose_reply" and not is_answered:
            self._gate.mend()
            return None
        return hit

    def _wrapped(self, number: int) -> int:
        return (number - 1) % self._round_count + 1 if self._round_count else number

    def _is_late(self, now: float) -> bool:
        if self._may_be_silent and not self.last_request_at:
            return self._round_count == 0 or now > self._round_at + _SILENT_S
        if self._count == 0:  # The command is starting, unless it never uses the gate.
            return self._round_count == 0 and not self.last_request_at
        return now > max(self._armed_at, self._first_at) + self._round_seconds + _LATE_S

    # --- in the threads of the gate

    def _new_observer(self) -> Callable[[bytes], None]:
        reader = RequestReader()

        def observe(chunk: bytes) -> None:
            for request in reader.feed(chunk):
                with self._lock:
                    self._on_request(request)

        return observe

    def _on_request(self, request: Request) -> None:
        now = self.last_request_at = time.monotonic()
        self._recent.append(now)
        self._count += 1
        if self._count == 1:
            self._first_at = now
        if self._since_ttl is not None:
            self._since_ttl += 1
        if (fault := self._fault) is not None:
            if fault.kind == STALL:
                # Stay within the round, of whose requests one is the write itself.
                call = min(fault.call, max(1, (self._round_count or fault.call + 1) - 1))
                if self._since_ttl == call:
                    self._hold_back(request, fault)
            elif self._count == fault.request:
                # A kill before the first request would only start the command again.
                is_futile = fault.kind == "kill_client" and self._count == 1
                inside = fault.inside or is_futile or fault.kind == "lose_reply"
                self._hold_back(request, fault._replace(inside=inside))
        if 0 < request.ttl <= SHORT_TTL_S:
            self._since_ttl = 0
            self._note_ttl(now, request.ttl)

    def _hold_back(self, request: Request, fault: ClientFault) -> None:
        self._gate.cut(replies_only=fault.inside)
        place = "inside" if fault.inside else "before"
        self._hit = Hit(f"{place} request {self._count}, {request.text}", fault)
        self._hit_at = time.monotonic()
        self._fault = None
