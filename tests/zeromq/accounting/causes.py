"""All reasons for which a message may be missing or doubled, and the findings of an audit.

Each cause is a limit that docs/guide/zeromq.md states. Add none that the guide lacks: a loss
without a cause is a bug of the product.
"""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass

from .record import Fault, Frames, Kind, Program

# A sender that runs notices within this time that its connection has ended.
NOTICE_S = 3.0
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


FRONT_ENDS = (Kind.FRONT_KILL, Kind.FRONT_STOP)
PROGRAM_ENDS = (Kind.PROGRAM_KILL,)
ABSENCES = (*FRONT_ENDS, *PROGRAM_ENDS, Kind.PROGRAM_START)
# The front's locks and leases last for 3 s without a renewal.
LEASE_ENDS = (Kind.FRONT_PAUSE, Kind.NODES)

# ---- sent, and not stored
ON_ITS_WAY = Cause("lost: on its way when the front crashed", (Kind.FRONT_KILL,), Reach.NOTICED)
NEVER_LEFT = Cause("lost: in the queue of a sender that ended", PROGRAM_ENDS, Reach.STRUCK)
UNCONNECTED = Cause("lost: PUB was not connected", ABSENCES, Reach.OVER)

# ---- stored, and not received
NOT_SUBSCRIBED = Cause("missed: a SUB without a name was not connected", ABSENCES, Reach.OVER)
IN_THE_QUEUE = Cause("missed: in the queue of a reader that ended", PROGRAM_ENDS, Reach.STRUCK)
NO_RECEIPT = Cause(
    "missed: a crash, with a peer of ZMTP 3.0", (Kind.FRONT_KILL, *PROGRAM_ENDS), Reach.OVER
)
PRUNED = Cause("missed: the history no longer had it", (Kind.PRUNE,), Reach.STRUCK)

# ---- received twice
UNCONFIRMED = Cause(
    "doubled: unconfirmed when a connection ended", (*FRONT_ENDS, *PROGRAM_ENDS), Reach.OVER
)
LEASE_ENDED = Cause("doubled: unconfirmed when the front's lease ended", LEASE_ENDS, Reach.OVER)

# ---- requests and order
CUT_OFF = Cause("no reply: the connection ended", (*FRONT_ENDS, *PROGRAM_ENDS), Reach.OVER)
TIMED_OUT = Cause("no reply: REQ gave up during a fault", tuple(Kind), Reach.OVER)
RECONNECTED = Cause("overtaken: on a new connection", (*FRONT_ENDS, *PROGRAM_ENDS), Reach.OVER)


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
        programs: Iterable[Program],
        oldest: float,
        newest: float | None = None,
        *,
        struck_by: float = float("inf"),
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
        names = {"", *(program.name for program in programs)}
        faults = [each for each in self._faults if each.program in names]
        for cause in causes:
            for fault in faults:
                if (
                    fault.kind not in cause.kinds
                    or oldest < fault.since
                    or struck_by < fault.struck
                ):
                    continue
                if (oldest if newest is None else newest) <= _end_of(cause.reach, fault, faults):
                    self.explained[cause.text] += count
                    return True
        return False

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


def _end_of(reach: Reach, fault: Fault, faults: list[Fault]) -> float:
    if reach is Reach.STRUCK:
        return fault.struck
    is_stalled = any(
        other.kind is Kind.PROGRAM_STALL and other.since == fault.since for other in faults
    )
    if reach is Reach.NOTICED and not is_stalled:
        return min(fault.struck + NOTICE_S, fault.until)
    return fault.until
