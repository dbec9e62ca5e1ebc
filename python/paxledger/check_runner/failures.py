"""Describes the exceptions of a program, and reports those that its function does not raise.

An exception that ends a thread, an asyncio task or an attempt at a job is normally only logged.
The check decides whether a fault explains it.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import selectors
import threading
import time
import traceback
from collections.abc import Callable, Iterable
from enum import IntEnum
from types import FrameType
from typing import Any

from paxledger import errors
from paxledger.check_runner import sockets
from paxledger.check_runner.tracing import PACKAGE, wrap
from paxledger.coordination.messages import BaseMessage, Verdict
from paxledger.transport.arguments import key_like

_TEXT_MAX = 2000
_FRAMES_MAX = 20
# A fault can cause these errors in a correct program.
_EXCUSABLE = (
    TimeoutError,
    asyncio.TimeoutError,  # Before Python 3.11, this and the next are classes of their own.
    concurrent.futures.TimeoutError,
    errors.NoQuorum,
    errors.Conflict,
    errors.SessionExpired,
    errors.ShuttingDown,
    errors.Overloaded,
    errors.Repairing,
)


class CommandFailed(Exception):
    """A command has ended with another exit code than 0."""


class Excuse(IntEnum):
    """Which faults can explain an exception."""

    NONE = 0
    RECENT = 1  # A fault during the last call, or shortly before.
    EARLIER = 2  # Any fault of the round: a program may notice a lost lease much later.


class Failures:
    """Reports the exceptions of threads, tasks and jobs."""

    def __init__(self, tell: Callable[..., None]) -> None:
        self._tell = tell

    def install(self) -> None:
        """Set the hooks, for as long as the process lives."""
        wrap(threading, "excepthook", self._around_thread)
        wrap(asyncio.BaseEventLoop, "default_exception_handler", self._around_task)
        wrap(BaseMessage, "__init__", self._around_make)
        wrap(BaseMessage, "_settle_step", self._around_settle)
        wrap(BaseMessage, "_reply_step", self._around_reply)

    def _around_thread(self, log: Callable[..., None], crash: threading.ExceptHookArgs) -> None:
        self._report("a thread", crash.exc_value)
        log(crash)

    def _around_task(self, log: Callable[..., None], loop: Any, context: dict[str, Any]) -> None:
        if isinstance(context.get("future"), asyncio.Task):
            self._report("a task", context.get("exception"))
        log(loop, context)

    def _report(self, victim: str, failure: BaseException | None) -> None:
        # `sys.exit` and the closing of its client are ways to end a thread on purpose.
        if failure is not None and not isinstance(failure, (SystemExit, errors.ClosedError)):
            self._tell("crashed", victim, *_described(failure))

    def _around_make(self, make: Callable[..., None], message: BaseMessage, *args: Any) -> None:
        vars(message)["_taken_at"] = time.monotonic()
        make(message, *args)

    def _around_reply(self, reply: Callable[..., Any], message: BaseMessage, data: bytes) -> Any:
        self._tell("job_done")
        return reply(message, data)

    def _around_settle(
        self,
        settle: Callable[..., Any],
        message: BaseMessage,
        verdict: Verdict,
        error: object,
        *args: Any,
        **kwargs: Any,
    ) -> Any:
        if verdict == Verdict.DONE:
            self._tell("job_done")
        elif verdict in (Verdict.FAILED, Verdict.DEAD) and message._is_active:
            attempt = _open_key_of(message), message._claim.token
            if verdict == Verdict.DEAD:
                self._tell("rejected", *attempt)
            elif isinstance(error, BaseException):
                self._tell("job_failed", *attempt, vars(message)["_taken_at"], *_described(error))
        return settle(message, verdict, error, *args, **kwargs)


def _open_key_of(message: BaseMessage) -> str:
    """Return the key by which the check knows a job, also if it was handed out in a range."""
    group = message._claim.key.rpartition(b"#")[0]
    return str(key_like("", b"%s#open/%020d" % (group, message.revision)))


def _described(failure: BaseException) -> tuple[str, Excuse, list[Any]]:
    return type(failure).__name__, excuse_of(failure), chain_of(failure)


def excuse_of(failure: BaseException | None, depth: int = 0) -> Excuse:
    """Return which faults could make a correct program raise an exception."""
    if failure is None or depth > 5:
        return Excuse.NONE
    if isinstance(failure, errors.LockLost) or vars(failure).get("_lacks_lease"):
        return Excuse.EARLIER
    if isinstance(failure, (*_EXCUSABLE, CommandFailed)) or vars(failure).get("_lacks_node"):
        return Excuse.RECENT
    if sockets.is_timeout(failure):
        return Excuse.RECENT
    # An exception group needs an excuse for all of its members.
    causes = getattr(failure, "exceptions", None) or [failure.__cause__]
    return min(excuse_of(each, depth + 1) for each in causes)


def chain_of(failure: BaseException) -> list[Any]:
    """Return an exception and those before it, the oldest first: [(frames, message)].

    Frames lack their source, because only the process of the check has that of a notebook.
    """
    chain: list[Any] = []
    each: BaseException | None = failure
    while each is not None and len(chain) < 5:
        message = "".join(traceback.format_exception_only(each)).strip()
        message = message.removeprefix(f"{__name__}.")[:_TEXT_MAX]
        chain.insert(0, (frames_of(traceback.walk_tb(each.__traceback__)), message))
        member = next(iter(getattr(each, "exceptions", ())), None)
        each = member or each.__cause__ or (None if each.__suppress_context__ else each.__context__)
    return chain


def frames_of(stack: Iterable[tuple[FrameType, int]]) -> list[Any]:
    """Return (file, line, function) of the frames of the program."""
    frames = [(frame.f_code.co_filename, line, frame.f_code.co_name) for frame, line in stack]
    ours = (PACKAGE, *asyncio.__path__, selectors.__file__, threading.__file__)
    return [each for each in frames if not each[0].startswith(ours)][-_FRAMES_MAX:]
