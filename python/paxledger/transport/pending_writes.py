"""The writes that run in the background, and the failures that nobody has read.

Closing a client, the end of a lock's block and the exit of the program wait for such writes. Each
write ends within its timeout, so the wait needs no limit of its own. It polls, because that costs a
write nothing, and works alike for threads, greenlets and event loops.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import sys
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from paxledger import _core
from paxledger.errors import ClosedError, Error
from paxledger.transport.lock_scopes import LockScope, current_scopes

_log = logging.getLogger("paxledger")
_POLL_S = 0.001
_FAILURES_KEPT_MAX = 1024  # Only the first unseen failure is reported.

# The thread or the task that will end a write.
Runner = threading.Thread | asyncio.Task[Any] | None


class _Failure(NamedTuple):
    error: BaseException
    is_seen: Callable[[], bool]


class PendingWrites:
    """Those of one client in one process. Any thread may use it.

    Attributes:
        running: For each write that is under way, its runner and the locks around its start.
    """

    def __init__(self, core: _core.Client) -> None:
        self._core = core
        self.running: dict[object, tuple[Runner, tuple[LockScope, ...]]] = {}
        self._process = os.getpid()
        self._lock = threading.RLock()  # guards the failures
        self._failures: deque[_Failure] = deque()

    @contextlib.contextmanager
    def in_this_task(self) -> Iterator[None]:
        """Count the block, which may send several requests, as one write."""
        key = object()
        self.running[key] = asyncio.current_task(), current_scopes()
        try:
            yield
        except asyncio.CancelledError:
            if is_loop_ending():
                self.add_dropped_write()
            raise
        except GeneratorExit:  # The task is garbage, because its loop has ended without it.
            self.add_dropped_write()
            raise
        finally:
            del self.running[key]

    def pauses(self, scope: LockScope | None = None, *, blocks: bool) -> Iterator[float]:
        """Yield seconds to sleep, until the writes that run now have ended.

        Args:
            scope: Only the writes that were started in it.
            blocks: Whether the caller sleeps with its whole thread, and not only with its task.
        """
        awaited = [
            (key, runner)
            for key, (runner, scopes) in self.running.copy().items()
            if scope is None or scope in scopes
        ]
        for key, runner in awaited:
            while key in self.running and _can_go_on(runner, blocks):
                yield _POLL_S

    def wait(self) -> None:
        """Block until the writes that run now have ended."""
        for seconds in self.pauses(blocks=True):
            time.sleep(seconds)

    def add_failure(self, error: BaseException, is_seen: Callable[[], bool]) -> None:
        """Remember the failure of a write, until `is_seen` returns true."""
        with self._lock:
            self.forget_seen()
            # A write that closing has ended was started too late to be waited for.
            if len(self._failures) < _FAILURES_KEPT_MAX and not self._core.closed:
                self._failures.append(_Failure(error, is_seen))

    def add_orphaned_failure(self, error: BaseException) -> None:
        """Remember the failure of a write whose task is gone, for `close` or the exit."""
        self.add_failure(error, lambda: False)
        self.keep_until_exit()

    def add_dropped_write(self) -> None:
        """Remember that an event loop has ended in the middle of a write."""
        error = ClosedError(
            "the event loop ended during a write, so its outcome is unknown; "
            "await the write, or close the client, before the loop ends"
        )
        error.outcome_unknown = True
        self.add_orphaned_failure(error)

    def keep_until_exit(self) -> None:
        """Report its unseen failures at the exit, even if the client is garbage by then."""
        with self._lock:
            _kept_until_exit.add(self)
            self.forget_seen()

    def forget_seen(self) -> None:
        """Drop the oldest failures, as far as they have been read."""
        with self._lock:
            while self._failures and self._failures[0].is_seen():
                self._failures.popleft()
            if not self._failures:
                _kept_until_exit.discard(self)

    def take_unseen_failure(self) -> BaseException | None:
        """Return the first failure that nobody has read, and forget all. Call it before closing.

        A write whose event loop has stopped counts as one, because it cannot end any more.
        """
        runners = [runner for runner, _ in self.running.copy().values()]
        loops = {each.get_loop() for each in runners if isinstance(each, asyncio.Task)}
        if not all(loop.is_running() for loop in loops):
            self.add_dropped_write()
        with self._lock:
            self.forget_seen()
            error = self._failures[0].error if self._failures else None
            self._failures.clear()
            _kept_until_exit.discard(self)
        if isinstance(error, Error):
            error.message += " (nobody has read the result of this write; others may have failed)"
        return error


_kept_until_exit: set[PendingWrites] = set()


def _can_go_on(runner: Runner, blocks: bool) -> bool:
    """Return whether a write can end while the caller waits for it."""
    if not isinstance(runner, asyncio.Task):
        return runner is not None and runner.is_alive() and runner is not threading.current_thread()
    loop = runner.get_loop()
    with contextlib.suppress(RuntimeError):  # This thread may have no loop.
        if loop is asyncio.get_running_loop():
            return not blocks and runner is not asyncio.current_task()
    return loop.is_running()


def is_loop_ending() -> bool:
    """Return whether `asyncio.run` has cancelled the remaining tasks, and now waits for them.

    asyncio does not tell a task who has cancelled it, but that step is then on the stack.
    """
    stack = traceback.walk_stack(sys._getframe())
    return any(frame.f_code.co_name == "_cancel_all_tasks" for frame, _ in stack)


def raise_unseen(failure: BaseException | None, ending: BaseException | None = None) -> None:
    """Raise an unseen failure. If an exception is `ending` the block, only log it."""
    if failure is None:
        return
    if ending is None or isinstance(ending, SystemExit):
        raise failure
    _log.warning("a write has failed: %s", failure)


def fail_exit_if_unseen(of_open_clients: list[PendingWrites]) -> None:
    """Print the unseen failures of this process, and make its exit code 1 if there are any."""
    for writes in [*of_open_clients, *_kept_until_exit.copy()]:
        if writes._process == os.getpid() and (error := writes.take_unseen_failure()) is not None:
            _core.fail_at_exit()
            print(f"paxledger: {type(error).__name__}: {error}", file=sys.stderr)
