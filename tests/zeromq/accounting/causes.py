"""All reasons for which a message may be missing or doubled, and the findings of an audit.

Each cause is a limit that the manual states. Add none that it lacks: a loss
without a cause is a bug of the product.
"""

from __future__ import annotations

import enum
import math
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from .record import Fault, Frames, Kind, Program

# A sender that runs notices within this time that its connection has ended.
NOTICE_S = 3.0
# The front reads a message within this time after it was sent, even while the nodes are down.
READ_S = 2.0
# The front stores a receipt within this time after a program got the message.
CONFIRM_S = 2.0


class Reach(enum.Enum):
    """The newest messages that a fault can affect."""

    STRUCK = "those that existed when it struck"
    NOTICED = "those until the program has noticed it"
    OVER = "those until all works again"


@dataclass(frozen=True)
class Cause:
    text: str
    kinds: tuple[Kind, ...]
    reach: Reach
    spares_what_was_read: bool = False  # The journal keeps that.
    needs_fault_of_nodes: bool = False  # at the same time


STALLS = (Kind.FRONT_PAUSE, Kind.LINK_STALL, Kind.PROGRAM_STALL)
# For a program with heartbeats, each of the STALLS also counts as a LINK_CUT.
BREAKS = (Kind.FRONT_KILL, Kind.FRONT_STOP, Kind.LINK_CUT)
PROGRAM_ENDS = (Kind.PROGRAM_KILL,)
CONNECTION_ENDS = (*BREAKS, *PROGRAM_ENDS)
ABSENCES = (*CONNECTION_ENDS, Kind.PROGRAM_START, Kind.SOCKET_CLOSE)
# Only these keep the front from reading a message. Faults of the nodes do not.
HINDRANCES = (*ABSENCES, *STALLS)


def _unread(text: str, kinds: tuple[Kind, ...], reach: Reach) -> Cause:
    return Cause(f"lost: {text}", kinds, reach, spares_what_was_read=True)


# ---- sent, and not stored
ON_ITS_WAY = _unread(
    "unread when the connection broke", (Kind.FRONT_KILL, Kind.LINK_CUT), Reach.NOTICED
)
HALF_WRITTEN = _unread("half written when the front stopped", (Kind.FRONT_STOP,), Reach.OVER)
NEVER_LEFT = _unread("in the queue of a sender that ended", PROGRAM_ENDS, Reach.STRUCK)
CLOSED_EARLY = _unread("in a socket that closed too early", (Kind.SOCKET_CLOSE,), Reach.OVER)
UNCONNECTED = _unread("PUB was not connected", ABSENCES, Reach.OVER)

# ---- stored, and not received
NOT_SUBSCRIBED = Cause("missed: a SUB without a name was not connected", ABSENCES, Reach.OVER)
BEYOND_RESEND = Cause("missed: in a queue that is longer than resend", PROGRAM_ENDS, Reach.STRUCK)
PRUNED = Cause("missed: the history no longer had it", (Kind.PRUNE,), Reach.STRUCK)

# ---- received twice
UNCONFIRMED = Cause("doubled: unconfirmed when a connection ended", CONNECTION_ENDS, Reach.OVER)
# A new front that reaches no majority cannot tell which messages came before a subscription.
UNKNOWN_START = Cause(
    "doubled: a SUB without a name came to a new front while the nodes were away",
    (Kind.FRONT_KILL, Kind.FRONT_STOP),
    Reach.OVER,
    needs_fault_of_nodes=True,
)
# The front's leases last for 3 s without a renewal.
LEASE_ENDED = Cause(
    "doubled: a request when the front's lease ended", (Kind.FRONT_PAUSE, Kind.NODES), Reach.OVER
)

# ---- requests and order
CUT_OFF = Cause("no reply: the connection ended", CONNECTION_ENDS, Reach.OVER)
TIMED_OUT = Cause("no reply: REQ gave up during a fault", (*HINDRANCES, Kind.NODES), Reach.OVER)
RECONNECTED = Cause("overtaken: on a new connection", CONNECTION_ENDS, Reach.OVER)


def describe(frames: Frames) -> str:
    """Return the beginning of a message, which has its sender and its number."""
    return repr([frame[:40] for frame in frames[:2]])


class Findings:
    """The faults of a run, what they explain, and what they do not."""

    def __init__(self, faults: list[Fault]) -> None:
        self._faults = faults
        self.explained: Counter[str] = Counter()  # messages, by the text of their cause
        self.violations: list[str] = []

    def violate(self, promise: int, subject: str, text: str) -> None:
        self.violations.append(f"promise {promise}, {subject}: {text}")

    def explain(
        self,
        causes: Iterable[Cause],
        programs: Sequence[Program],
        oldest: float,
        newest: float | None = None,
        *,
        struck_by: float = math.inf,
        count: int = 1,
    ) -> bool:
        """Count messages under the first cause with a fitting fault, or return False.

        Args:
            causes: The candidates.
            programs: The programs whose own faults count.
            oldest: This time must not be before the fault's window.
            newest: This time must be within the cause's reach; by default `oldest`.
            struck_by: The fault must have struck by then, when the effect was visible.
            count: The number of messages.
        """
        faults = self._faults_of(programs)
        for cause in causes:
            for fault in faults:
                if not _kinds_of(fault, programs) & {*cause.kinds} or struck_by < fault.earliest:
                    continue
                if cause.needs_fault_of_nodes and not _meets_fault_of_nodes(fault, faults):
                    continue
                if oldest < _start_of(cause, fault, faults):
                    continue
                if (oldest if newest is None else newest) <= _end_of(cause.reach, fault, faults):
                    self.explained[cause.text] += count
                    return True
        return False

    def may_have_reconnected(self, program: Program, time: float) -> bool:
        """Whether the program's socket at that time, or the one before, has lost a connection."""
        faults = [each for each in self._faults_of([program]) if each.earliest <= time]
        kills = sorted(each.since for each in faults if each.kind in PROGRAM_ENDS)
        began = kills[-2] if len(kills) > 1 else -math.inf
        return any(_kinds_of(each, [program]) & {*BREAKS} for each in faults if each.since >= began)

    def _faults_of(self, programs: Sequence[Program]) -> list[Fault]:
        names = {"", *(program.name for program in programs)}
        return [each for each in self._faults if each.program in names]

    def __str__(self) -> str:
        lines = [f"{count:7} {text}" for text, count in sorted(self.explained.items())]
        lines.append(f"{len(self.violations):7} violations")
        # Many violations of one subject would hide the others.
        shown: Counter[str] = Counter()
        for violation in self.violations:
            subject = violation.split(":")[0]
            shown[subject] += 1
            if shown[subject] <= 5:
                lines.append(f"        {violation}")
        return "\n".join(lines)


def _kinds_of(fault: Fault, programs: Sequence[Program]) -> set[Kind]:
    """Return what a fault is for these programs."""
    hangs_up = fault.kind in STALLS and any(
        each.has_heartbeat and fault.program in ("", each.name) for each in programs
    )
    return {fault.kind, Kind.LINK_CUT} if hangs_up else {fault.kind}


def _meets_fault_of_nodes(fault: Fault, faults: list[Fault]) -> bool:
    return any(each.kind is Kind.NODES and each.since == fault.since for each in faults)


def _start_of(cause: Cause, fault: Fault, faults: list[Fault]) -> float:
    """Return the time of the oldest message that a fault can affect."""
    if not cause.spares_what_was_read:
        return fault.since
    overlapping = [each for each in faults if each.since == fault.since]
    hindered_at = min(each.struck for each in overlapping if each.kind in HINDRANCES)
    return max(fault.since, hindered_at - READ_S)


def _end_of(reach: Reach, fault: Fault, faults: list[Fault]) -> float:
    """Return the time of the newest message that a fault can affect."""
    if reach is Reach.STRUCK:
        return fault.struck
    notices_late = fault.kind in STALLS or any(
        other.kind in (Kind.PROGRAM_STALL, Kind.LINK_STALL) and other.since == fault.since
        for other in faults
    )
    if reach is Reach.NOTICED and not notices_late:
        return min(fault.struck + NOTICE_S, fault.until)
    return fault.until
