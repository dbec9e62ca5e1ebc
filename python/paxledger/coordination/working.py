"""`Topic.work` and `Topic.serve`: handlers in threads, or in tasks, that share one subscription.

Each *runner* is a thread or a task that fetches a message, calls the handler, and settles the
message, in a loop. The caller of `work` supervises: it keeps `concurrency` runners going, and looks
whether it is time to stop.

A runner is *overdue* when its handler exceeds `ack_within`. Its message stays held until the
handler ends, so that no second copy of the job starts. Python cannot interrupt a thread, so a new
runner starts beside the overdue one, and the handler's result counts as usual. An overdue task is
cancelled, and its attempt fails once it has ended.

A handler that has settled its message itself is replaced at the same limit. But nobody would repeat
its job, so it is never cancelled.

A lost connection does not interrupt a handler. If the lease expires meanwhile, the group delivers
the message again, so a handler can run more than once for it.

A worker works, or logs why not: a handler that fails or is overdue, an outage, the data limit, or
too many overdue runners. cpp/client/bus/worker.cpp does the same for C++.

To stop, the worker fetches nothing more, waits for all runners, and gives back all messages that it
still holds.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import logging
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Protocol

from paxledger import _core
from paxledger.coordination.messages import BaseMessage, Verdict
from paxledger.coordination.signals import CTRL_C, SIGTERM, ctrl_c_put_off
from paxledger.coordination.subscriptions import BaseSubscription
from paxledger.errors import ClosedError, DataLimit, Pruned, TooLarge, UnsupportedType
from paxledger.transport.arguments import Key, encode_value, named
from paxledger.transport.greenlets import is_gevent_timeout
from paxledger.transport.waits import Steps, Wait, run_async, run_blocking

_POLL_S = 0.05
_OVERDUE_MAX = 64  # Further overdue runners are not replaced.
_REPEAT_WARNING_S = 60
# A job that has met the data limit comes again after a delay. Its runner pauses for less, and then
# tries other jobs, which may make room.
_DELAY_WHEN_FULL_MS = 1000
_JOIN_WAIT_S = 1.0
_PAUSE_WHEN_FULL_S = 0.1
_COUNTS_AS_FULL_S = 5
_log = logging.getLogger("paxledger")


class Flag(Protocol):
    """A request to stop, such as a `threading.Event` or an `asyncio.Event`."""

    def is_set(self) -> bool:
        """Return whether to stop."""


@dataclass
class _Runner:
    """A thread or task that handles one message after another, until it is overdue."""

    message: BaseMessage | None = None
    reported: BaseMessage | None = None  # The log has said that the handler of this one hangs.
    reply: bytes | None = None  # The encoded result of the handler, if the worker replies.
    must_pause: bool = False
    has_ended: bool = False
    thread: int | None = None
    task: asyncio.Task[None] | None = None

    @property
    def is_overdue(self) -> bool:
        message = self.message
        return message is not None and message._hold is not None and message._hold.is_overdue()

    @property
    def is_replaced(self) -> bool:
        """Whether it has exceeded the time limit, even after settling its message."""
        message = self.message
        hold = None if message is None else message._hold
        return hold is not None and (hold.is_overdue() or hold.is_past_deadline())

    def place(self) -> str:
        """Return the end of a warning that shows where its thread is; nothing for a task."""
        frame = sys._current_frames().get(self.thread or 0)
        if frame is None:
            return ""
        return ", and is at:\n" + "".join(traceback.format_stack(frame)).rstrip()


class _ObstacleLog:
    """Warns when an obstacle appears, each minute while it lasts, and when it is gone."""

    def __init__(self, topic: Key) -> None:
        self._topic = named(topic)
        self._repeat_at: float | None = None

    def note(self, obstacle: str) -> None:
        if not obstacle:
            if self._repeat_at is not None:
                _log.warning("the worker of %s continues", self._topic)
            self._repeat_at = None
        elif self._repeat_at is None or time.monotonic() >= self._repeat_at:
            _log.warning("the worker of %s is held up: %s", self._topic, obstacle)
            self._repeat_at = time.monotonic() + _REPEAT_WARNING_S


class Worker:
    """One call of `work`, or with `replies` of `serve`.

    A handler whose time is up no longer counts against the concurrency.
    """

    def __init__(
        self,
        subscription: BaseSubscription[Any],
        handler: Callable[[Any], Any],
        concurrency: int,
        stop: Flag | None,
        *,
        replies: bool = False,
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
        self._replies = replies
        self._runners: list[_Runner] = []
        self._failure: BaseException | None = None
        self._is_stopping = False
        self._signals = SIGTERM.count
        self._obstacles = _ObstacleLog(subscription._topic)
        self._full_until = 0.0

    # --- in threads

    def run(self) -> None:
        """Work until it must stop, and finish what has begun."""
        if inspect.iscoroutinefunction(self._handler):
            raise TypeError("a coroutine function needs the work() or serve() of an AsyncClient")
        with SIGTERM.caught(), contextlib.closing(self):
            run_blocking(self._client, self._join())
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
        self._report_messages()

    def _serve(self, runner: _Runner) -> None:
        runner.thread = threading.get_ident()
        with self._runner_scope(runner):
            while message := run_blocking(self._client, self._next_message(runner)):
                with self._settling(runner, message):
                    result = self._handler(message)
                    if inspect.isawaitable(result) or inspect.isgenerator(result):
                        self._failure = TypeError(
                            f"the handler returned {result!r}, and did not run; "
                            "pass a plain function, or use the work() of an AsyncClient"
                        )
                        raise self._failure
                    self._keep_reply(runner, message, result)
                if runner.must_pause:
                    time.sleep(_PAUSE_WHEN_FULL_S)

    # --- in tasks

    async def run_async(self) -> None:
        """Work in tasks until it must stop. A cancellation cancels the handlers."""
        with SIGTERM.caught():
            await run_async(self._client, self._join())
            async with ctrl_c_put_off():
                await self._supervise_tasks()
        if self._failure:
            raise self._failure

    async def _supervise_tasks(self) -> None:
        try:
            while self._should_continue() or self._drain():
                for runner in self._missing_runners():
                    runner.task = asyncio.create_task(self._serve_async(runner))
                await asyncio.sleep(_POLL_S)
                overdue = [runner for runner in self._runners if runner.is_overdue]
                self._report_jobs()
                self._cancel(overdue)
        finally:
            self._is_stopping = True
            self._cancel(self._runners)
            await run_async(self._client, BaseSubscription.close(self._subscription))
            self._report_messages()

    async def _serve_async(self, runner: _Runner) -> None:
        with self._runner_scope(runner):
            while message := await run_async(self._client, self._next_message(runner)):
                with self._settling(runner, message):
                    try:
                        if inspect.isawaitable(result := self._handler(message)):
                            result = await result
                    except asyncio.CancelledError as cancelled:
                        if runner.is_overdue:
                            message.release_nowait(error="it was not acknowledged in time")
                        if runner.task is None or self._is_stopping:
                            raise
                        runner.has_ended = True
                        raise RuntimeError("the handler was cancelled") from cancelled
                    self._keep_reply(runner, message, result)
                if runner.must_pause:
                    await asyncio.sleep(_PAUSE_WHEN_FULL_S)

    @staticmethod
    def _cancel(runners: list[_Runner]) -> None:
        for runner in runners:
            if runner.task is not None:
                runner.task.cancel()
                runner.task = None

    # --- both

    def _join(self) -> Steps[Any]:
        """Join the group. If that takes long, the runners wait for it, so the worker can stop."""
        return self._subscription._fetch_from_group(self._member, 0, _JOIN_WAIT_S)

    def _active_runners(self) -> list[_Runner]:
        """Forget the runners that have ended, and return those within their time limit."""
        self._runners = [runner for runner in self._runners if not runner.has_ended]
        return [runner for runner in self._runners if not runner.is_replaced]

    def _missing_runners(self) -> Iterator[_Runner]:
        """Yield the runners that the caller must start to reach the concurrency."""
        missing = 0 if self._is_stopping else self._concurrency - len(self._active_runners())
        for _ in range(min(missing, self._concurrency + _OVERDUE_MAX - len(self._runners))):
            runner = _Runner()
            yield runner
            self._runners.append(runner)

    def _must_stop(self) -> bool:
        is_signalled = self._signals != SIGTERM.count or CTRL_C.count > 0
        is_asked = self._stop is not None and self._stop.is_set()
        return is_signalled or is_asked or self._is_stopping or self._failure is not None

    def _should_continue(self) -> bool:
        if self._must_stop():
            return False
        active = self._active_runners()
        self._report_jobs()
        self._obstacles.note(self._obstacle(len(active)))
        if not active or any(runner.message for runner in active):
            self._member.note_busy()
        return not self._member.is_idle()

    def _obstacle(self, active: int) -> str:
        """Return what keeps the worker from working, or an empty text."""
        if (hanging := len(self._runners) - active) > _OVERDUE_MAX:
            return (
                f"{hanging} handlers hang, and {active} are left to take jobs; restart the worker"
            )
        if time.monotonic() < self._full_until:
            return "jobs cannot write, because the data is at its limit"
        return self._member.obstacle()

    def _report_jobs(self) -> None:
        for runner in self._runners:
            message = runner.message
            if message is None or message is runner.reported or message._hold is None:
                continue
            if not runner.has_ended and message._hold.is_past_deadline():
                runner.reported = message
                text = "the handler of %r has exceeded ack_within in attempt %d%s"
                _log.warning(text, message, message.attempt, runner.place())
        self._report_messages()

    def _report_messages(self) -> None:
        """Log the messages that are lost, in doubt or dead, or whose verdict is not confirmed."""
        for warning in self._member.take_warnings():
            _log.warning("the worker of %s: %s", named(self._subscription._topic), warning)

    def _drain(self) -> bool:
        """Stop fetching messages, and return whether handlers still run."""
        self._is_stopping = True
        self._member.stop()
        self._report_jobs()
        return any(not each.has_ended for each in self._runners)

    def _next_message(self, runner: _Runner) -> Steps[Any]:
        """Wait for the next message of a runner. Return None if the runner should end."""
        if runner.is_replaced or runner.has_ended:
            return None
        runner.message = None
        self._member.note_busy()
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
    def _settling(self, runner: _Runner, message: BaseMessage) -> Iterator[None]:
        """Acknowledge the message after the handler, or release it if the handler raises."""
        runner.must_pause = False
        runner.reply = None
        try:
            yield
        except BaseException as error:
            is_cancelled = isinstance(error, asyncio.CancelledError) and runner.thread is None
            # A process that the handler has forked may end with sys.exit().
            is_forked = message._hold is not None and message._hold.forked
            if is_cancelled or is_forked or isinstance(error, GeneratorExit):
                raise
            verdict = self._verdict_on_failure(runner, message, error)
        else:
            if runner.reply is None:
                verdict = message._settle_step(Verdict.DONE, None)
            else:
                verdict = message._reply_step(runner.reply)
        assert verdict is not None
        # Nothing waits for the answer, so the verdict can share a request with the next fetch.
        verdict.start()

    def _keep_reply(self, runner: _Runner, message: BaseMessage, result: object) -> None:
        """Encode the result of a handler. If that fails, so does the attempt."""
        if not self._replies:
            return
        try:
            runner.reply = encode_value(message._codec, message.topic, result)
        except UnsupportedType:
            if result is not None:
                raise
            runner.reply = b""
        except TooLarge as error:  # Another attempt would not make the reply smaller.
            message.reject_nowait(error)

    def _verdict_on_failure(
        self, runner: _Runner, message: BaseMessage, error: BaseException
    ) -> Wait | None:
        if isinstance(error, DataLimit) or isinstance(error.__cause__, DataLimit):
            runner.must_pause = True
            self._full_until = time.monotonic() + _COUNTS_AS_FULL_S
            return message._settle_step(Verdict.UNSEEN, error, _DELAY_WHEN_FULL_MS)
        if isinstance(error, (Exception, asyncio.CancelledError)) or is_gevent_timeout(error):
            _log.warning("%r failed in attempt %d", message, message.attempt, exc_info=error)
        else:
            text = "the worker stops, because the handler of %r raised %r"
            _log.error(text, message, error, exc_info=error)
            self._failure = self._failure or error
        return message._settle_step(Verdict.FAILED, error)
