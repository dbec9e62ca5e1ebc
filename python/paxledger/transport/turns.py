"""Decides how long a call may wait while `pending_max` others are in flight.

A program may queue far more calls than the cluster answers within one timeout. So the timeout of a
waiting call starts again whenever the cluster answers another one.
"""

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
    """Remembers when the cluster last answered a call."""

    def __init__(self) -> None:
        self._last_answer_at = 0.0

    def note(self, ended: list[tuple[int, RawOutcome]]) -> None:
        """Note the time if the cluster has answered any of these calls."""
        for _, outcome in ended:
            if isinstance(outcome, int) or as_outcome(outcome).code not in _UNANSWERED:
                self._last_answer_at = time.monotonic()
                return

    def left(self, call: Call[Any], since: float) -> float | None:
        """Return the seconds that a call may still wait; None if it has no `timeout`."""
        if call.timeout < 0:
            return None
        return max(0.0, max(since, self._last_answer_at) + call.timeout - time.monotonic())
