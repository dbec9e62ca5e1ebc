"""Requests of the C++ client, with their results and errors.

An operation such as `get` does no I/O itself. It checks its arguments and returns a `Call`, which
describes one request. The client then runs the call in three steps:

1. `Call.start` passes the request to the C++ client, which also retries it.
2. The client waits for the outcome: by blocking, with a future, or in an event loop.
3. `Call.result` turns the outcome into the return value, or raises the matching exception.

Only step 2 differs between `Client`, `Client.futures` and `AsyncClient`.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Container
from dataclasses import dataclass
from functools import partial
from typing import Any, ClassVar, Generic, NamedTuple, NoReturn, ParamSpec, TypeVar

from paxledger import _core
from paxledger.codecs import Codec, find_codec
from paxledger.errors import CompareFailed, Error, ReceiptError, error_of
from paxledger.transport.arguments import Key, named, timeout_of
from paxledger.transport.connection import Connection, hint_without_quorum
from paxledger.transport.greenlets import wait_for

P = ParamSpec("P")
T = TypeVar("T")

NOT_FOUND = _core.ErrorCode.not_found.value
ALL_CODES = range(256)


class Outcome(NamedTuple):
    """How a request ended. `make_outcome` in bindings/completion.cpp has the same order of fields.

    Attributes:
        code: A number of `ErrorCode`; 0 means success.
        value: What was read, such as the bytes of a key or the `_core.Spool` of a scan.
        revision: The revision that was written, or the revision of what was read.
        height: The height of the chain that was read.
        message: Why the request failed.
        leader: The leader according to the node that refused the request, or 0.
        unknown: Whether a write that failed may have happened nevertheless.
        created: The revision at which the key that was read was created.
        version: The number of puts of that key since then; 0 if the node does not tell.
        total: The number of keys or messages that the request counted or changed.
        lease: The id of the lease of the key that was read, or 0.
        reason: A number of `Reason`, which tells errors with the same code apart.
        written: Whether the write succeeded, so that the error is only about its receipt.
    """

    code: int
    value: Any = None
    revision: int = 0
    height: int = 0
    message: str = ""
    leader: int = 0
    unknown: bool = False
    created: int = 0
    version: int = 0
    total: int = 0
    lease: int = 0
    reason: int = 0
    written: bool = False


# The C++ client returns a plain tuple with the fields of `Outcome`. As a fast path, it returns only
# the revision if that is the whole result, as after a successful put.
RawOutcome = int | tuple[Any, ...]

# The same as `Outcome(*fields)`, without the cost of calling a Python function.
_name_fields: Callable[[tuple[Any, ...]], Outcome] = partial(tuple.__new__, Outcome)


def as_outcome(raw: RawOutcome) -> Outcome:
    """Return an outcome of the C++ client with named fields."""
    if isinstance(raw, int):
        return Outcome(code=0, revision=raw)
    return _name_fields(raw)


@dataclass(slots=True)
class Call(Generic[T]):
    """A request: `start(queue)` sends it, `result(outcome)` returns its result or raises.

    Attributes:
        is_write: Whether the request may change the cluster; see `WriteCall`.
        core: The C++ client that sends the request.
        what: The name of the operation. With `key`, it begins the message of an error.
        send: A method of `_core` with all arguments but the last, which says how to wait.
        finish: Makes the result from the outcome. If it returns a `Call`, that is run next.
        timeout: The time limit in seconds; -1 for the default of the client.
        endpoint: The index of the node to ask; -1 for any node.
        handles: The error codes that are passed to `finish` instead of being raised.
    """

    is_write: ClassVar[bool] = False

    core: _core.Client
    what: str
    key: Key | None
    send: Callable[..., Any]
    finish: Callable[[Outcome], T]
    timeout: float = -1
    endpoint: int = -1
    handles: Container[int] = ()

    def start(self, queue: _core.CompletionQueue | None = None, blocks: bool = False) -> Any:
        """Send the request. Return its token in `queue`, or else an operation to wait for.

        With `blocks`, this thread does the I/O, and the operation has usually ended on return.
        """
        return self.send((queue, self.timeout, self.endpoint, blocks))

    def result(self, outcome: RawOutcome) -> T:
        """Return the result of an outcome of the C++ client, or raise its exception."""
        if isinstance(outcome, int):
            return outcome  # type: ignore[return-value]
        ended = _name_fields(outcome)
        if not ended.code or ended.code in self.handles:
            return self.finish(ended)
        if ended.code == _core.ErrorCode.no_quorum:
            ended = ended._replace(message=ended.message + hint_without_quorum(self.core))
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


class WriteCall(Call[T]):
    """A request that may change the cluster. If its reply is lost, its outcome is unknown."""

    __slots__ = ()

    is_write = True


def error_from(outcome: Outcome, what: str, key: Key | None = None) -> Error:
    """Return the exception for an outcome that failed."""
    text = outcome.message or _core.ErrorCode(outcome.code).name
    if outcome.code != _core.ErrorCode.compare_failed:  # That message already names the key.
        text = f"{what}: {text}" if key is None else f"{what} {named(key)}: {text}"
    error = ReceiptError(text) if outcome.written else error_of(outcome.code, text, outcome.reason)
    error.leader = outcome.leader or None
    error.outcome_unknown = outcome.unknown
    if what == "undo":
        error.written = outcome.total
    if isinstance(error, (CompareFailed, ReceiptError)):
        error.revision = outcome.revision
    return error


class Caller:
    """A connection with a codec. It runs a call by waiting for it."""

    def __init__(self, connection: Connection, codec: str | Codec) -> None:
        self._connection = connection
        self._core = connection.core
        self._codec = find_codec(codec)

    def _read_call(
        self,
        what: str,
        key: Key | None,
        send: Callable[..., Any],
        finish: Callable[[Outcome], T],
        timeout: float | None = None,
        node: int | None = None,
        handles: Container[int] = (),
    ) -> Call[T]:
        """Return a request that changes nothing. `Call` describes the arguments."""
        endpoint = self._connection.endpoint_of(node)
        return Call(self._core, what, key, send, finish, timeout_of(timeout), endpoint, handles)

    def _write_call(
        self,
        what: str,
        key: Key | None,
        send: Callable[..., Any],
        finish: Callable[[Outcome], T],
        timeout: float | None = None,
        handles: Container[int] = (),
    ) -> Call[T]:
        """Return a request that may change keys, leases or topics."""
        return WriteCall(self._core, what, key, send, finish, timeout_of(timeout), handles=handles)

    def _refused_call(self, error: Error) -> Call[Any]:
        """Return a call that sends nothing, and raises `error` where its result is expected."""

        def finish(_: Outcome) -> NoReturn:
            raise error

        send = partial(self._core.put, b"", b"")  # The C++ client refuses an empty key at once.
        # It may stand for a write, whose failure must not go unseen.
        return WriteCall(self._core, "", None, send, finish, handles=ALL_CODES)

    def _as_one_write(self) -> contextlib.AbstractContextManager[None]:
        """Return a context for a write of several requests, which `close` must not cut short."""
        return contextlib.nullcontext()

    def _run(self, call: Call[Any]) -> Any:
        """Block until a call and its successors have ended. Other kinds of client override it."""
        while isinstance(result := call.result(wait_for(call.start)), Call):
            call = result
        return result

    def _choose(self, codec: str | Codec | None) -> Codec:
        return self._codec if codec is None else find_codec(codec)


def its_revision(outcome: Outcome) -> int:
    """Return the revision of an outcome. Pass this function as `Call.finish`."""
    return outcome.revision


def its_count(outcome: Outcome) -> int:
    """Return the number of keys or messages of an outcome. Pass this function as `Call.finish`."""
    return outcome.total


def succeeded(outcome: Outcome) -> bool:
    """Return whether an outcome is a success. Pass this function as `Call.finish`."""
    return not outcome.code
