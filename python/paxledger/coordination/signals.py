"""The signals that ask the workers of a process to finish their jobs and stop.

All workers share one handler for each signal. It notes the first signal, and puts the former
handler back, so that a second one does what it would do without a worker. A process that a job
forks starts with the former handlers too.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import threading
from collections.abc import AsyncIterator, Iterator
from types import FrameType
from typing import Any

_POLL_S = 0.05


def _exit_as_killed(number: int, _frame: FrameType | None) -> None:
    os._exit(128 + number)


class StopSignal:
    """A signal that workers catch.

    Attributes:
        count: How often it was caught.
        users: The number of workers that catch it now.
        former: The handler that the program had before.
    """

    def __init__(self, number: signal.Signals, *, calls_former: bool) -> None:
        self.count = 0
        self.users = 0
        self.former: Any = signal.SIG_DFL
        self._number = number
        self._calls_former = calls_former

    @contextlib.contextmanager
    def caught(self) -> Iterator[None]:
        """Catch it within a `with` block. Only the main thread can do that."""
        if not _is_main_thread():
            yield
            return
        if not self._is_installed():
            self.former = signal.getsignal(self._number) or signal.SIG_DFL
        is_put_off = self.count and not self._calls_former
        if not is_put_off:
            signal.signal(self._number, self._handle)
        process = os.getpid()
        self.users += 1
        try:
            yield
        finally:
            if os.getpid() == process:
                self.users -= 1
            if not self.users:
                self.restore()

    def restore(self) -> None:
        """Put the former handler back, unless the program has set another one since."""
        self.users = 0
        if self._is_installed():
            signal.signal(self._number, self.former)

    def _is_installed(self) -> bool:
        return signal.getsignal(self._number) in (self._handle, _exit_as_killed)

    def _handle(self, number: int, frame: FrameType | None) -> None:
        self.count += 1
        # The first process of a container gets only the signals that it has a handler for.
        needs_handler = self.former == signal.SIG_DFL and os.getpid() == 1
        signal.signal(number, _exit_as_killed if needs_handler else self.former)
        if self._calls_former and callable(self.former):
            self.former(number, frame)


SIGTERM = StopSignal(signal.SIGTERM, calls_former=True)
CTRL_C = StopSignal(signal.SIGINT, calls_former=False)  # counts only while deferred


def _is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


def _ctrl_c_cancels_tasks() -> bool:
    """Return whether SIGINT has the handler of Python or of `asyncio.run`, not the program's."""
    handler = signal.getsignal(signal.SIGINT)
    module = getattr(getattr(handler, "func", None), "__module__", None)
    return handler is signal.default_int_handler or module == "asyncio.runners"


@contextlib.asynccontextmanager
async def ctrl_c_put_off() -> AsyncIterator[None]:
    """Let a first Ctrl-C take effect only when all tasks have left such a block."""
    if not _is_main_thread() or not (CTRL_C.users or _ctrl_c_cancels_tasks()):
        yield
        return
    try:
        with CTRL_C.caught():
            yield
        if not CTRL_C.count:
            return
        while CTRL_C.count and CTRL_C.users:
            await asyncio.sleep(_POLL_S)
        if CTRL_C.count:
            CTRL_C.count = 0
            CTRL_C.former(signal.SIGINT, None)
        await asyncio.sleep(0)  # The cancellation by `asyncio.run` arrives here.
    finally:
        if not CTRL_C.users:
            CTRL_C.count = 0


# The signals stay blocked during a fork. Otherwise the child would lose one that arrives before it
# has the former handlers. This has the mask that each forking thread had before.
_forking = threading.local()


def _before_fork() -> None:
    if SIGTERM.users:
        _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM, signal.SIGINT])


def _after_fork() -> None:
    if (mask := vars(_forking).pop("mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _after_fork_in_child() -> None:
    SIGTERM.restore()
    CTRL_C.restore()
    CTRL_C.count = 0
    _after_fork()


os.register_at_fork(
    before=_before_fork, after_in_parent=_after_fork, after_in_child=_after_fork_in_child
)
