"""Makes a fault strike at a call of the program.

A fault at a random time rarely hits a window of a millisecond between two calls. So the check
*arms* a fault, and it strikes some calls later, wherever the program spends its time.

If those calls do not come, the fault is *late*, and strikes wherever the program is. But an *aimed*
fault waits while the round has made no call, because it would test nothing there.

A stall counts its calls from the last write with a short time to live, and is never late.
"""

from __future__ import annotations

import math
import os
import signal
import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from paxledger.coordination.holds import Claim, Held

STALL = "stall_client"
LOSE_REQUEST = "lose_request"
# The faults that let one call time out. They have no duration, and the worker keeps its leases.
LOSSES = ("lose_reply", LOSE_REQUEST)
SHORT_TTL_S = 5.0  # A stall waits in real time, so it does not outlast longer times to live.

_LATE_S = 0.25  # After this time, a fault also strikes a worker that makes no calls.
_REPLY_LATE_S = 0.5
_PLACE_LATE_S = 5.0


@dataclass
class Traced:
    """A call of the program to a client, or to a lock, a topic, a watch or a transaction."""

    number: int
    start: float
    method: str  # such as "get" or "txn.get"
    text: str
    file: str
    line: int
    waits_for_others: bool
    is_future: bool
    revision: int = 0  # the revision that the call wrote
    is_cut_off: bool = False
    ttl: float = 0.0  # the short time to live of what the call writes, in seconds


class Strikes:
    """The one fault that is armed in this process. Any thread may call it.

    A fault is a dict: `kind`, and where it strikes: `call`, `line` and `inside`, as in
    `lab.client_faults.ClientFault`; and `is_aimed`.
    """

    def __init__(self, tell: Callable[..., None]) -> None:
        self._tell = tell
        self._armed: deque[dict[str, Any]] = deque(maxlen=1)
        self._go = threading.Event()
        self._holds: dict[int, Held] = {}
        self.granted: deque[int] = deque(maxlen=64)  # The program renews these leases itself.
        self._calls = 0  # the number of calls begun in the present round
        self._round_calls: int | None = None  # the number of calls in the last completed round
        self._calls_since_ttl = 0
        self._expires_at = 0.0

    def arm(self, fault: dict[str, Any]) -> None:
        """Let a fault strike soon."""
        if fault["kind"] == STALL:
            late = math.inf
        elif fault["line"]:
            late = _PLACE_LATE_S
        elif fault["kind"] in LOSSES:
            late = _REPLY_LATE_S
        else:
            late = _LATE_S
        self._armed.append({**fault, "late": time.monotonic() + late})

    def disarm(self) -> None:
        """Drop the fault, unless it has struck."""
        if self._take_due_fault(None, lambda _: True):
            self._tell("missed")

    def begin_round(self) -> None:
        """Note that the program's function is called."""
        self._calls = 0

    def end_round(self) -> None:
        """Note that it has returned."""
        self._round_calls = self._calls

    def note_ttl(self, ttl: float) -> None:
        """Note that the program has written something that expires soon."""
        for fault in self._armed.copy():
            if fault["kind"] == STALL and self._expires_at:  # The next such write may come as soon.
                fault["call"] = min(fault["call"], max(1, self._calls_since_ttl))
        self._calls_since_ttl = 0
        self._expires_at = time.monotonic() + ttl
        self._tell("ttl", ttl)

    def go(self) -> None:
        """Let the call continue that a fault has struck."""
        self._go.set()

    def at_call(self, call: Traced, *, inside: bool) -> None:
        """Strike before a call, or when it has sent a request, if the fault is due there."""
        if not inside:
            self._calls += 1
            self._calls_since_ttl += 1
            self._aim_anew()
        if fault := self._take_due_fault(call, lambda fault: self._is_due(fault, inside)):
            self._go.clear()
            self._strike(fault, call, "inside" if inside else "before")
            self._go.wait()
            call.is_cut_off = fault["kind"] == "cut_client" and not inside

    def loses(self, kind: str, call: Traced) -> bool:
        """Return whether this one of the `LOSSES` strikes a request of the call."""
        if fault := self._take_due_fault(call, lambda fault: fault["kind"] == kind):
            self._strike(fault, call, "inside")
        return fault is not None

    def strike_if_late(self, call: Traced | None) -> None:
        """Strike a program that waits, computes or sleeps."""
        if fault := self._take_due_fault(None, self._is_late):
            if fault["kind"] in LOSSES:
                self._tell("missed")
            else:
                self._strike(fault, call, "during")

    def _is_due(self, fault: dict[str, Any], inside: bool) -> bool:
        if fault["kind"] in LOSSES or fault["inside"] != inside:
            return False
        if fault["kind"] != STALL:
            return True
        is_there = bool(fault["line"]) or self._calls_since_ttl == fault["call"]
        return is_there and time.monotonic() < self._expires_at

    def _is_late(self, fault: dict[str, Any]) -> bool:
        overdue: float = time.monotonic() - fault["late"]
        is_starting = self._calls == 0 and self._round_calls != 0
        if is_starting and fault["is_aimed"] and 0 <= overdue < _PLACE_LATE_S:
            fault["has_waited"] = True
            return False
        return overdue >= 0

    def _aim_anew(self) -> None:
        """Aim a fault that has waited for this round at a place after its first call."""
        for fault in self._armed.copy():
            if not fault.pop("has_waited", False):
                continue
            fault["late"] = time.monotonic() + _LATE_S
            if fault["kind"] in LOSSES:
                fault.update(is_aimed=False, call=min(fault["call"], self._round_calls or 1))
            elif self._round_calls == 1:
                fault.update(is_aimed=False, inside=True, call=1)
            elif self._round_calls:
                call = 2 + fault["call"] % (self._round_calls - 1)
                fault.update(is_aimed=False, inside=False, call=call)

    def _take_due_fault(
        self, call: Traced | None, is_due: Callable[[dict[str, Any]], bool]
    ) -> dict[str, Any] | None:
        """Count a call towards the armed fault. Disarm and return the fault if it strikes now."""
        try:
            fault = self._armed[0]
            if not is_due(fault) or (call and fault["line"] not in (0, call.line)):
                return None
            if call is None or fault["kind"] == STALL:
                return self._armed.pop()
            fault["call"] -= 1
            return self._armed.pop() if fault["call"] <= 0 else None
        except IndexError:  # No fault is armed, or another thread has taken it.
            return None

    def _strike(self, fault: dict[str, Any], call: Traced | None, place: str) -> None:
        where = call and (place, call.text, call.file, call.line)
        self._tell("struck", where, [] if fault["kind"] in LOSSES else self.leases())
        if fault["kind"] == "kill_client":
            os.killpg(0, signal.SIGKILL)

    # --- leases

    def note(self, held: Held) -> None:
        """Remember a lease, a lock or a message that the program asks for."""
        # Keep the last two in any case, because their release may still be on its way.
        for key, each in list(self._holds.items())[:-2]:
            if each._hold is not None and each._hold.ending() is not None:
                self._holds.pop(key, None)
        self._holds.pop(id(held), None)
        self._holds[id(held)] = held

    def leases(self) -> list[int]:
        """Return the leases that would end if this process fell silent."""
        holds = [each._hold for each in list(self._holds.values())]
        return sorted({*self.granted, *(Claim.of(hold).lease for hold in holds if hold)} - {0})
