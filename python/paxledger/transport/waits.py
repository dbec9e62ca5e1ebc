"""Operations that wait, each written once for blocking clients and for asyncio.

Such an operation is a generator. It yields what it waits for, and is sent the result.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Generator
from typing import Any, NamedTuple

from paxledger.transport.calls import Outcome, T
from paxledger.transport.connection import seconds

# How long an interrupted operation waits for the cluster to take back what it had got.
CLEAN_UP_S = 0.5


class Wait(NamedTuple):
    """`start(queue)` begins it. Its result is an `Outcome`, or None after `seconds`."""

    start: Callable[..., Any]
    seconds: float | None = None


Steps = Generator[Wait, Outcome | None, T]


class Deadline:
    """The end of an argument `timeout`; None is never."""

    def __init__(self, timeout: float | None) -> None:
        self._at = None if timeout is None else time.monotonic() + seconds(timeout, "timeout")

    @property
    def left(self) -> float | None:
        """Seconds."""
        return None if self._at is None else max(0.0, self._at - time.monotonic())


def outcome_of(start: Callable[..., Any], undo: Callable[..., Any]) -> Steps[Outcome]:
    """Wait for a request. If Ctrl-C or a cancellation ends the wait, start `undo`."""
    try:
        outcome = yield Wait(start)
    except GeneratorExit:
        undo()
        raise
    except BaseException:
        yield Wait(undo, CLEAN_UP_S)
        raise
    assert outcome is not None
    return outcome


def run_blocking(steps: Steps[T]) -> T:
    """Run an operation in this thread."""
    with contextlib.closing(steps):
        try:
            wait = next(steps)
            while True:
                try:
                    operation = wait.start()
                    outcome = (
                        Outcome(*operation.outcome()) if operation.wait(wait.seconds) else None
                    )
                except BaseException as failure:
                    wait = steps.throw(failure)
                else:
                    wait = steps.send(outcome)
        except StopIteration as end:
            result: T = end.value
            return result


async def run_async(client: Any, steps: Steps[T]) -> T:
    """Run an operation of an `AsyncClient`."""
    with contextlib.closing(steps):
        try:
            wait = next(steps)
            while True:
                try:
                    outcome = await client._wait(wait)
                except GeneratorExit:
                    raise
                except BaseException as failure:
                    wait = steps.throw(failure)
                else:
                    wait = steps.send(outcome)
        except StopIteration as end:
            result: T = end.value
            return result
