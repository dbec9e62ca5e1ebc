"""`Topic.work`: handlers in threads, or in tasks, that share one subscription.

Each *runner* is a thread or a task that fetches a message, calls the handler, and settles the
message, in a loop. The caller of `work` supervises: it keeps `concurrency` runners going, and looks
whether it is time to stop.

A runner is *overdue* when its handler exceeds `ack_within`. The message then counts as failed.
Python cannot interrupt a thread, so a new runner starts beside the overdue one, which ends when its
handler returns. An overdue task is cancelled.

A lost connection does not interrupt a handler. If the lease expires meanwhile, the group delivers
the message again, so a handler can run more than once for it.

To stop, the worker fetches nothing more, waits for the runners that are not overdue, and gives back
all messages that it still holds.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import logging
import signal
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Protocol

from paxledger import _core
from paxledger.coordination.holds import Ttl, delay_ms
from paxledger.coordination.messages import BaseMessage, Verdict
from paxledger.coordination.subscriptions import BaseSubscription
from paxledger.errors import ClosedError, Pruned
from paxledger.transport.waits import Steps, run_async, run_blocking

_POLL_S = 0.05
_OVERDUE_MAX = 64  # Further overdue runners are not replaced.
_log = logging.getLogger("paxledger")


class Flag(Protocol):
    """A request to stop, such as a `threading.Event` or an `asyncio.Event`."""

    def is_set(self) -> bool:
        """Return whether to stop."""


@dataclass
class _Runner:
    """A thread or task that handles one message after another, until it is overdue."""

    message: BaseMessage | None = None
    has_ended: bool = False
    task: asyncio.Task[None] | None = None

    @property
    def is_overdue(self) -> bool:
        message = self.message
        return message is not None and message._hold is not None and message._hold.is_overdue()


class _Sigterm:
    """One handler for all workers of the process. A second signal finds the former handler."""

    users = 0
    count = 0
    former: Any = signal.SIG_DFL

    @classmethod
    @contextlib.contextmanager
    def caught(cls) -> Iterator[None]:
        if threading.current_thread() is not threading.main_thread():
            yield
            return
        if signal.getsignal(signal.SIGTERM) != cls._handle:
            cls.former = signal.signal(signal.SIGTERM, cls._handle) or signal.SIG_DFL
        cls.users += 1
        try:
            yield
        finally:
            cls.users -= 1
            if not cls.users and signal.getsignal(signal.SIGTERM) == cls._handle:
                signal.signal(signal.SIGTERM, cls.former)

    @classmethod
    def _handle(cls, *arguments: Any) -> None:
        cls.count += 1
        signal.signal(signal.SIGTERM, cls.former)
        if callable(cls.former):
            cls.former(*arguments)


class Worker:
    """One call of `work`. A handler whose time is up no longer counts against the concurrency."""

    def __init__(
        self,
        subscription: BaseSubscription[Any],
        handler: Callable[[Any], Any],
        concurrency: int,
        stop: Flag | None,
        idle: Ttl | None,
    ) -> None:
        if not callable(handler):
            raise TypeError(f"the handler must be a function of a message, not {handler!r:.60}")
        assert isinstance(subscription._source, _core.Member)
        self._subscription = subscription
        self._member = subscription._source
        self._client = subscription._client
        self._handler = handler
        self._concurrency = concurrency
        self._stop = stop
        self._idle = None if idle is None else delay_ms(idle, "idle") / 1000
        self._runners: list[_Runner] = []
        self._failure: BaseException | None = None
        self._is_stopping = False
        self._signals = _Sigterm.count
        self._busy_at = time.monotonic()

    # --- in threads

    def run(self) -> None:
        """Work until it must stop, and finish what has begun."""
        if inspect.iscoroutinefunction(self._handler):
            raise TypeError("a coroutine function needs the work() of an AsyncClient")
        with _Sigterm.caught(), contextlib.closing(self):
            run_blocking(self._client, BaseSubscription._begin(self._subscription))
            try:
                while self._should_continue():
                    for runner in self._missing_runners():
                        threading.Thread(target=self._serve, args=(runner,), daemon=True).start()
                    time.sleep(_POLL_S)
            finally:
                while self._drain():
                    time.sleep(_POLL_S)
        if self._failure:
            raise self._failure

    def close(self) -> None:
        """Close the subscription, which gives back the messages that are still held."""
        run_blocking(self._client, BaseSubscription.close(self._subscription))

    def _serve(self, runner: _Runner) -> None:
        with self._runner_scope(runner):
            while message := run_blocking(self._client, self._next_message(runner)):
                with self._settling(message):
                    result = self._handler(message)
                    if inspect.isawaitable(result) or inspect.isgenerator(result):
                        self._failure = TypeError(
                            f"the handler returned {result!r}, and did not run; "
                            "pass a plain function, or use the work() of an AsyncClient"
                        )
                        raise self._failure

    # --- in tasks

    async def run_async(self) -> None:
        """Work in tasks until it must stop. A cancellation cancels the handlers."""
        try:
            with _Sigterm.caught():
                await run_async(self._client, BaseSubscription._begin(self._subscription))
                while self._should_continue() or self._drain():
                    for runner in self._missing_runners():
                        runner.task = asyncio.create_task(self._serve_async(runner))
                    await asyncio.sleep(_POLL_S)
                    self._cancel([runner for runner in self._runners if runner.is_overdue])
        finally:
            self._is_stopping = True
            self._cancel(self._runners)
            await run_async(self._client, BaseSubscription.close(self._subscription))
        if self._failure:
            raise self._failure

    async def _serve_async(self, runner: _Runner) -> None:
        with self._runner_scope(runner):
            while message := await run_async(self._client, self._next_message(runner)):
                with self._settling(message):
                    try:
                        if inspect.isawaitable(result := self._handler(message)):
                            await result
                    except asyncio.CancelledError as cancelled:
                        if runner.task is None or self._is_stopping:
                            raise
                        runner.has_ended = True
                        raise RuntimeError("the handler was cancelled") from cancelled

    @staticmethod
    def _cancel(runners: list[_Runner]) -> None:
        for runner in runners:
            if runner.task is not None:
                runner.task.cancel()
                runner.task = None

    # --- both

    def _active_runners(self) -> list[_Runner]:
        """Forget the runners that have ended, and return those that are not overdue."""
        self._runners = [runner for runner in self._runners if not runner.has_ended]
        return [runner for runner in self._runners if not runner.is_overdue]

    def _missing_runners(self) -> Iterator[_Runner]:
        """Yield the runners that the caller must start to reach the concurrency."""
        missing = 0 if self._is_stopping else self._concurrency - len(self._active_runners())
        for _ in range(min(missing, self._concurrency + _OVERDUE_MAX - len(self._runners))):
            runner = _Runner()
            yield runner
            self._runners.append(runner)

    def _must_stop(self) -> bool:
        asked = self._signals != _Sigterm.count or (self._stop is not None and self._stop.is_set())
        return asked or self._is_stopping or self._failure is not None

    def _should_continue(self) -> bool:
        active = self._active_runners()
        if not active or any(runner.message for runner in active):
            self._busy_at = time.monotonic()
        is_idle = self._idle is not None and time.monotonic() - self._busy_at > self._idle
        if is_idle and active:
            return False
        return not self._must_stop()

    def _drain(self) -> bool:
        """Stop fetching messages, and return whether handlers still run."""
        self._is_stopping = True
        self._member.stop()
        return bool(self._active_runners())

    def _next_message(self, runner: _Runner) -> Steps[Any]:
        """Wait for the next message of a runner. Return None if the runner should end."""
        if runner.is_overdue or runner.has_ended:
            return None
        runner.message = None
        self._busy_at = time.monotonic()
        while runner.message is None and not self._must_stop():
            with contextlib.suppress(Pruned):  # The cluster was restored from a backup.
                runner.message = yield from BaseSubscription.next(self._subscription)
        return runner.message

    @contextlib.contextmanager
    def _runner_scope(self, runner: _Runner) -> Iterator[None]:
        """Mark a runner as ended afterwards, and keep its exception for the caller of `work`."""
        try:
            yield
        except asyncio.CancelledError:
            raise
        except BaseException as failure:
            if not (self._is_stopping and isinstance(failure, ClosedError)):
                self._failure = self._failure or failure
        finally:
            runner.has_ended = True

    @contextlib.contextmanager
    def _settling(self, message: BaseMessage) -> Iterator[None]:
        """Acknowledge the message after the handler, or release it if the handler raises."""
        try:
            yield
        except Exception as error:
            _log.warning("%r failed in attempt %d", message, message.attempt, exc_info=True)
            verdict = message._settle_step(Verdict.FAILED, error)
        else:
            verdict = message._settle_step(Verdict.DONE, None)
        assert verdict is not None
        # Nothing waits for the answer, so the verdict can share a request with the next fetch.
        verdict.start()
