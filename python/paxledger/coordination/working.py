"""`Topic.work`: handlers in threads, or in tasks, that share one subscription."""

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

_LOOK_EVERY_S = 0.05
_OVERDUE_MAX = 64
_log = logging.getLogger("paxledger")


class Flag(Protocol):
    """Such as a `threading.Event` or an `asyncio.Event`."""

    def is_set(self) -> bool:
        """Return whether to stop."""


@dataclass
class _Hand:
    """Takes one message after another. It leaves after one whose time was up."""

    message: BaseMessage | None = None
    has_left: bool = False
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
        self._subscription, self._member = subscription, subscription._source
        self._client, self._handler = subscription._client, handler
        self._concurrency, self._stop = concurrency, stop
        self._idle = None if idle is None else delay_ms(idle, "idle") / 1000
        self._hands: list[_Hand] = []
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
                while self._goes_on():
                    for hand in self._new_hands():
                        threading.Thread(target=self._serve, args=(hand,), daemon=True).start()
                    time.sleep(_LOOK_EVERY_S)
            finally:
                while self._finishes():
                    time.sleep(_LOOK_EVERY_S)
        if self._failure:
            raise self._failure

    def close(self) -> None:
        """Give back what is left."""
        run_blocking(self._client, BaseSubscription.close(self._subscription))

    def _serve(self, hand: _Hand) -> None:
        with self._leaving(hand):
            while message := run_blocking(self._client, self._next(hand)):
                with self._settling(message):
                    result = self._handler(message)
                    if inspect.isawaitable(result) or inspect.isgenerator(result):
                        self._failure = TypeError(
                            f"the handler returned {result!r}, and did not run"
                        )
                        raise self._failure

    # --- in tasks

    async def run_async(self) -> None:
        """As `run`. A cancellation cancels the handlers."""
        try:
            with _Sigterm.caught():
                await run_async(self._client, BaseSubscription._begin(self._subscription))
                while self._goes_on() or self._finishes():
                    for hand in self._new_hands():
                        hand.task = asyncio.create_task(self._serve_async(hand))
                    await asyncio.sleep(_LOOK_EVERY_S)
                    self._cancel([hand for hand in self._hands if hand.is_overdue])
        finally:
            self._is_stopping = True
            self._cancel(self._hands)
            await run_async(self._client, BaseSubscription.close(self._subscription))
        if self._failure:
            raise self._failure

    async def _serve_async(self, hand: _Hand) -> None:
        with self._leaving(hand):
            while message := await run_async(self._client, self._next(hand)):
                with self._settling(message):
                    try:
                        if inspect.isawaitable(result := self._handler(message)):
                            await result
                    except asyncio.CancelledError as cancelled:
                        if hand.task is None or self._is_stopping:
                            raise
                        hand.has_left = True
                        raise RuntimeError("the handler was cancelled") from cancelled

    @staticmethod
    def _cancel(hands: list[_Hand]) -> None:
        for hand in hands:
            if hand.task is not None:
                hand.task.cancel()
                hand.task = None

    # --- both

    def _fit(self) -> list[_Hand]:
        self._hands = [hand for hand in self._hands if not hand.has_left]
        return [hand for hand in self._hands if not hand.is_overdue]

    def _new_hands(self) -> Iterator[_Hand]:
        missing = 0 if self._is_stopping else self._concurrency - len(self._fit())
        for _ in range(min(missing, self._concurrency + _OVERDUE_MAX - len(self._hands))):
            yield (hand := _Hand())
            self._hands.append(hand)

    def _must_stop(self) -> bool:
        asked = self._signals != _Sigterm.count or (self._stop is not None and self._stop.is_set())
        return asked or self._is_stopping or self._failure is not None

    def _goes_on(self) -> bool:
        if not (fit := self._fit()) or any(hand.message for hand in fit):
            self._busy_at = time.monotonic()
        is_idle = self._idle is not None and time.monotonic() - self._busy_at > self._idle
        return not (is_idle and fit) and not self._must_stop()

    def _finishes(self) -> bool:
        """Take no more, and return whether handlers still run."""
        self._is_stopping = True
        self._member.stop()
        return bool(self._fit())

    def _next(self, hand: _Hand) -> Steps[Any]:
        if hand.is_overdue or hand.has_left:
            return None
        hand.message, self._busy_at = None, time.monotonic()
        while hand.message is None and not self._must_stop():
            with contextlib.suppress(Pruned):  # the cluster was restored
                hand.message = yield from BaseSubscription.next(self._subscription)
        return hand.message

    @contextlib.contextmanager
    def _leaving(self, hand: _Hand) -> Iterator[None]:
        try:
            yield
        except asyncio.CancelledError:
            raise
        except BaseException as failure:
            if not (self._is_stopping and isinstance(failure, ClosedError)):
                self._failure = self._failure or failure
        finally:
            hand.has_left = True

    @contextlib.contextmanager
    def _settling(self, message: BaseMessage) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            _log.warning("%r failed in attempt %d", message, message.attempt, exc_info=True)
            verdict = message._verdict(Verdict.FAILED, error)
        else:
            verdict = message._verdict(Verdict.DONE, None)
        assert verdict is not None
        verdict.start()  # without a wait, so that it travels with the next take
