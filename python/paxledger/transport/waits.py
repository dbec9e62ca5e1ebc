"""Operations that wait, each written once for blocking clients and for asyncio.

Such an operation is a generator. It yields a `Wait` or a `Call`, and is sent the result. It yields
None to let other tasks run.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Iterable
from dataclasses import dataclass
from typing import Any, Generic, NamedTuple

from paxledger import _core
from paxledger.transport.calls import Call, Caller, Outcome, T, as_outcome
from paxledger.transport.connection import seconds

# How long an interrupted operation waits for the cluster to take back what it had got.
CLEAN_UP_S = 0.5


class Wait(NamedTuple):
    """Unlike a `Call`, it may last long. Its result is an `Outcome`, or None after `seconds`."""

    send: Callable[..., Any]
    seconds: float | None = None
    timeout: float = -1

    def start(self, queue: _core.CompletionQueue | None = None) -> Any:
        """As `Call.start`."""
        return self.send((queue, self.timeout, -1))


@dataclass
class Items(Generic[T]):
    """What an operation that is an iterator yields to its caller."""

    items: Iterable[T]


Steps = Generator[Wait | Call[Any] | None, Any, T]
Stream = Generator[Wait | Call[Any] | None | Items[T], Any, None]


class Deadline:
    """The end of an argument `timeout`; None is never."""

    def __init__(self, timeout: float | None) -> None:
        self._at = None if timeout is None else time.monotonic() + seconds(timeout, "timeout")

    @property
    def left(self) -> float | None:
        """Seconds."""
        return None if self._at is None else max(0.0, self._at - time.monotonic())


def outcome_of(wait: Wait, undo: Callable[..., Any]) -> Steps[Outcome]:
    """Wait for a request. If Ctrl-C or a cancellation ends the wait, start `undo`."""
    try:
        outcome: Outcome = yield wait
    except GeneratorExit:
        Wait(undo).start()
        raise
    except BaseException:
        yield Wait(undo, CLEAN_UP_S)
        raise
    return outcome


def _block(client: Caller, step: Wait | Call[Any] | None) -> Any:
    if step is None:
        return None
    if not isinstance(step, Wait):
        return client._run(step)
    outcome = step.start().result(step.seconds)
    return None if outcome is None else as_outcome(outcome)


def run_blocking(client: Caller, steps: Generator[Any, Any, Any]) -> Any:
    """Run an operation in this thread, until it returns or yields `Items`."""
    try:
        step = next(steps)
        while not isinstance(step, Items):
            try:
                result = _block(client, step)
            except BaseException as failure:
                step = steps.throw(failure)
            else:
                step = steps.send(result)
    except StopIteration as end:
        return end.value
    return step


async def run_async(client: Any, steps: Generator[Any, Any, Any]) -> Any:
    """The same for an `AsyncClient`."""
    try:
        step = next(steps)
        while not isinstance(step, Items):
            try:
                result = await client._await(step)
            except GeneratorExit:
                raise
            except BaseException as failure:
                step = steps.throw(failure)
            else:
                step = steps.send(result)
    except StopIteration as end:
        return end.value
    return step
