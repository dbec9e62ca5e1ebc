"""Lets a watch or a subscription of asyncio count from the call that made it.

That call is no coroutine, so it can only send the request that starts the reader. A write of the
same client could overtake that request, and the reader would miss it. So writes wait until all
earlier starts have ended.
"""

from __future__ import annotations

import weakref
from collections.abc import Callable
from typing import Any

from paxledger._core import ErrorCode
from paxledger.errors import ForkedError

_OUTAGE = (ErrorCode.timeout, ErrorCode.no_quorum, ErrorCode.overloaded, ErrorCode.repairing)


class Start:
    """A start that runs in the background. Its reader keeps it.

    Attributes:
        send: A method of `_core` that starts the reader, or waits for the earlier start.
    """

    def __init__(self, send: Callable[..., Any]) -> None:
        self.send = send
        self._operation = send((None, -1, -1, False))

    @property
    def has_ended(self) -> bool:
        """Whether it has succeeded or failed, or belongs to the process before a fork."""
        try:
            return self._operation.result(0) is not None
        except ForkedError:
            return True

    @property
    def outage(self) -> str | None:
        """Its error, if it has failed because the cluster did not serve; else None."""
        outcome = self._operation.result(0)
        if not isinstance(outcome, tuple):
            return None
        code, _value, _revision, _height, message, *_ = outcome
        return str(message) if code in _OUTAGE else None


class Starts:
    """The starts of one client that may still be under way. Any thread may use it."""

    def __init__(self) -> None:
        # Unlike a WeakSet, this dictionary can be listed while other threads add to it.
        self._by_id: weakref.WeakValueDictionary[int, Start] = weakref.WeakValueDictionary()
        self.may_be_pending = False  # Most clients never have a start, and test only this.

    def begin(self, send: Callable[..., Any]) -> Start:
        """Start a reader in the background."""
        start = Start(send)
        self._by_id[id(start)] = start
        self.may_be_pending = True
        return start

    def pending(self) -> list[Start]:
        """Return those that have not ended, and forget the others."""
        self.may_be_pending = False
        for start in [reference() for reference in self._by_id.valuerefs()]:
            if start is not None and start.has_ended:
                self._by_id.pop(id(start), None)
        left = [start for each in self._by_id.valuerefs() if (start := each()) is not None]
        if left:
            self.may_be_pending = True
        return left
