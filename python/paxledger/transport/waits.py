"""Runs operations of several steps, for blocking clients and for asyncio.

Such an operation is a generator, which never waits itself. It yields one of these:

- a `Call`, and receives its result;
- a `Wait`, and receives its `Outcome`, or None if the time ran out;
- a `Pause`, to sleep;
- `Items`, which the user's loop receives;
- None, to let other tasks or greenlets run.

`run_blocking` and `run_async` do the waiting. They throw every exception into the generator, Ctrl-C
and cancellations too, so that it can clean up with further steps.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Iterable
from dataclasses import dataclass
from typing import Any, Generic, NamedTuple

from paxledger import _core
from paxledger.transport.calls import Call, Caller, Outcome, T, as_outcome
from paxledger.transport.connection import seconds
from paxledger.transport.greenlets import let_others_run, wait_for

# An interrupted operation waits this long for the release of what it has acquired.
CLEAN_UP_S = 0.5


class Wait(NamedTuple):
    """A step that may last indefinitely, such as waiting for a lock or for a change.

    Attributes:
        send: A method of `_core`, as in `Call`.
        seconds: How long Python waits; None for no limit. The C++ client continues after that.
        timeout: The C++ client's time limit for each request; -1 for its default.
        writes: Whether it changes keys that a watch of this client may expect; see `starts`.
    """

    send: Callable[..., Any]
    seconds: float | None = None
    timeout: float = -1
    writes: bool = False

    def start(self, queue: _core.CompletionQueue | None = None, blocks: bool = False) -> Any:
        """Start the step, as `Call.start` does."""
        return self.send((queue, self.timeout, -1, blocks))


class Pause(NamedTuple):
    """A step that sleeps."""

    seconds: float


@dataclass
class Items(Generic[T]):
    """What an operation that is an iterator yields to its caller."""

    items: Iterable[T]


Steps = Generator[Wait | Pause | Call[Any] | None, Any, T]
Stream = Generator[Wait | Pause | Call[Any] | None | Items[T], Any, None]


class Deadline:
    """The time at which a `timeout` runs out. A timeout of None never does."""

    def __init__(self, timeout: float | None) -> None:
        self._at = None if timeout is None else time.monotonic() + seconds(timeout, "timeout")

    @property
    def left(self) -> float | None:
        """The remaining seconds, at least 0; None without a timeout."""
        return None if self._at is None else max(0.0, self._at - time.monotonic())


def outcome_of(wait: Wait, undo: Callable[..., Any]) -> Steps[Outcome]:
    """Wait for a request. If Ctrl-C or a cancellation ends the wait, start `undo`."""
    try:
        outcome: Outcome = yield wait
    except GeneratorExit:  # A generator that is being closed must not yield again.
        Wait(undo).start()
        raise
    except BaseException:
        yield Wait(undo, CLEAN_UP_S)
        raise
    return outcome


def _block(client: Caller, step: Wait | Pause | Call[Any] | None) -> Any:
    if step is None:
        let_others_run()
        return None
    if isinstance(step, Call):
        return client._run(step)
    if isinstance(step, Pause):
        time.sleep(step.seconds)
        return None
    outcome = wait_for(step.start, step.seconds)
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
    """Run an operation in the present task, until it returns or yields `Items`."""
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
