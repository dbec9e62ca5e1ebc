"""Requests of the C++ client, with their results and errors."""

from __future__ import annotations

from collections.abc import Callable, Container
from dataclasses import dataclass
from typing import Any, Generic, NamedTuple, ParamSpec, TypeVar

from paxledger import _core
from paxledger.codecs import Codec, find_codec
from paxledger.errors import CompareFailed, Error, ReceiptError, error_of
from paxledger.transport.arguments import Key, named, timeout_of
from paxledger.transport.connection import Connection

P = ParamSpec("P")
T = TypeVar("T")

NOT_FOUND = _core.ErrorCode.not_found.value


class Outcome(NamedTuple):
    """How a request ended, as bindings/completion.cpp reports it.

    Attributes:
        code: A number of `ErrorCode`.
        value: What was read, such as the bytes of a key or the `_core.Spool` of a scan.
        revision: Of the key.
        height: The height that was read.
        message: Why it failed.
        leader: Whom the node that failed it takes for the leader, or 0.
        unknown: Whether a write that failed may have happened nevertheless.
        details: `created` and `version` of an entry, the number of keys of a range, and a lease.
        reason: A number of `Reason`.
        written: The write succeeded, and the error is that of its receipt.
    """

    code: int
    value: Any
    revision: int
    height: int
    message: str
    leader: int
    unknown: bool
    details: tuple[int, int, int, int] = (0, 0, 0, 0)
    reason: int = 0
    written: bool = False


# A put that succeeded is only its revision, which is also its result.
RawOutcome = int | tuple[Any, ...]


@dataclass(slots=True)
class Call(Generic[T]):
    """A request: `start(queue)` sends it, `result(outcome)` returns its result or raises.

    Attributes:
        what: With `key`, it begins the message of an error.
        send: A method of `_core` that lacks only its last argument.
        finish: Makes the result. If that is a `Call`, it is run next.
        handles: The error codes that `finish` takes too.
    """

    core: _core.Client
    what: str
    key: Key | None
    send: Callable[..., Any]
    finish: Callable[[Outcome], T]
    timeout: float = -1
    endpoint: int = -1
    handles: Container[int] = ()

    def start(self, queue: _core.CompletionQueue | None = None) -> Any:
        """Return a token of the queue; without one, a `_core.Operation`."""
        return self.send((queue, self.timeout, self.endpoint))

    def result(self, outcome: RawOutcome) -> T:
        """Return the result of an outcome of the C++ client, or raise its exception."""
        if isinstance(outcome, int):
            return outcome  # type: ignore[return-value]
        ended = tuple.__new__(Outcome, outcome)
        if not ended.code or ended.code in self.handles:
            return self.finish(ended)
        error = error_from(ended, self.what, self.key)
        if ended.reason == _core.Reason.history_changed:
            vars(error)["evidence"] = tuple(self.core.evidence())
        raise error

    def complete(self, future: Any, outcome: RawOutcome) -> Call[T] | None:
        """Give a future the result or the exception; or return the call that is next."""
        try:
            result = self.result(outcome)
        except BaseException as failure:
            future.set_exception(failure)
        else:
            if isinstance(result, Call):
                return result
            future.set_result(result)
        return None


def error_from(outcome: Outcome, what: str, key: Key | None = None) -> Error:
    """Return the exception for an outcome that failed."""
    text = outcome.message or _core.ErrorCode(outcome.code).name
    if outcome.code != _core.ErrorCode.compare_failed:  # that names its key
        text = f"{what}: {text}" if key is None else f"{what} {named(key)}: {text}"
    error = ReceiptError(text) if outcome.written else error_of(outcome.code, text, outcome.reason)
    error.leader = outcome.leader or None
    error.outcome_unknown = outcome.unknown
    if what == "undo":
        error.written = outcome.details[2]
    if isinstance(error, (CompareFailed, ReceiptError)):
        error.revision = outcome.revision
    return error


class Caller:
    """A connection with a codec. It runs a call by waiting for it."""

    def __init__(self, connection: Connection, codec: str | Codec) -> None:
        self._connection = connection
        self._core = connection.core
        self._codec = find_codec(codec)

    def _call(
        self,
        what: str,
        key: Key | None,
        send: Callable[..., Any],
        finish: Callable[[Outcome], T],
        timeout: float | None = None,
        node: int | None = None,
        handles: Container[int] = (),
    ) -> Call[T]:
        endpoint = self._connection.endpoint_of(node)
        return Call(self._core, what, key, send, finish, timeout_of(timeout), endpoint, handles)

    def _run(self, call: Call[Any]) -> Any:
        while isinstance(result := call.result(call.start().result()), Call):
            call = result
        return result

    def _choose(self, codec: str | Codec | None) -> Codec:
        return self._codec if codec is None else find_codec(codec)


def its_revision(outcome: Outcome) -> int:
    """A `finish`."""
    return outcome.revision


def its_count(outcome: Outcome) -> int:
    """A `finish`."""
    return outcome.details[2]


def succeeded(outcome: Outcome) -> bool:
    """A `finish`."""
    return not outcome.code
