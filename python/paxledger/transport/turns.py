"""How long a call may wait for its turn while `pending_max` others are pending."""

from __future__ import annotations

import time
from typing import Any

from paxledger import _core
from paxledger.transport.calls import Call, Outcome, RawOutcome, as_outcome

_TIMEOUT = _core.ErrorCode.timeout.value
_UNANSWERED = (_TIMEOUT, _core.ErrorCode.no_quorum.value)
_NO_TURN = "the pending calls before it got no answer in time; it was not sent"
NO_TURN: RawOutcome = Outcome(code=_TIMEOUT, message=_NO_TURN)


class Progress:
    """When the cluster last answered. A queue that moves uses up no timeout, however long it is."""

    def __init__(self) -> None:
        self._at = 0.0

    def note(self, ended: list[tuple[int, RawOutcome]]) -> None:
        """Take the calls that have ended."""
        for _, outcome in ended:
            if isinstance(outcome, int) or as_outcome(outcome).code not in _UNANSWERED:
                self._at = time.monotonic()
                return

    def left(self, call: Call[Any], since: float) -> float | None:
        """Return the seconds that a call may still wait; None if it has no `timeout`."""
        if call.timeout < 0:
            return None
        return max(0.0, max(since, self._at) + call.timeout - time.monotonic())
