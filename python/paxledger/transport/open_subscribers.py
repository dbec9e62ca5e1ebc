"""Stores the last places of named subscribers before their client closes.

An acknowledgement only moves a place in memory, and the C++ client stores it a little later. A
program that ends right after `ack` would get those messages again.
"""

from __future__ import annotations

import contextlib
import itertools
import time
import weakref
from collections.abc import Callable
from typing import Any

from paxledger import _core
from paxledger.errors import ForkedError

_CLOSE_WAIT_S = 1.0


class OpenSubscribers:
    """The subscribers of one client that may not have stored their place. Any thread may use it."""

    def __init__(self) -> None:
        self._numbers = itertools.count()
        self._open: dict[int, Callable[..., Any]] = {}
        self._closing: dict[int, _core.Operation] = {}

    def add(self, reader: object, close: Callable[..., Any]) -> None:
        """Start `close`, a method of `_core`, when the reader is dropped or the client closes."""
        for number in list(self._closing):
            self._await(number, 0)
        number = next(self._numbers)
        self._open[number] = close
        weakref.finalize(reader, self._begin_close, number).atexit = False

    def close(self) -> None:
        """Close all, and wait briefly until their places are stored."""
        for number in list(self._open):
            self._begin_close(number)
        end = time.monotonic() + _CLOSE_WAIT_S
        for number in list(self._closing):
            self._await(number, max(0.0, end - time.monotonic()))
        self._closing.clear()

    def _begin_close(self, number: int) -> None:
        if (close := self._open.pop(number, None)) is not None:
            self._closing[number] = close((None, -1, -1, False))

    def _await(self, number: int, seconds: float) -> None:
        """Forget a subscriber if it closes in time, or belongs to the process before a fork."""
        with contextlib.suppress(ForkedError, KeyError):
            if self._closing[number].result(seconds) is None:
                return
        self._closing.pop(number, None)
