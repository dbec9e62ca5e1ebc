"""How an operation becomes a request, and the arguments and errors that all operations share."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from datetime import datetime, timezone
from typing import Any, Concatenate, Generic, NamedTuple, ParamSpec, Protocol, TypeVar, overload

from paxledger import _core
from paxledger.codecs import Codec, find_codec, name_of
from paxledger.errors import (
    BadRequest,
    CodecError,
    Error,
    NotFound,
    Timeout,
    UnsupportedType,
    error_of,
)
from paxledger.transport.connection import Connection, seconds, whole

P = ParamSpec("P")
T = TypeVar("T")

Key = str | bytes

U64_MAX = (1 << 64) - 1
# datetime.UTC does not exist in Python 3.10.
EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)  # noqa: UP017
_MODES = {mode.name: int(mode) for mode in _core.ReadMode}
_SHOWN_MAX = 64  # characters of a key in a message


class Outcome(NamedTuple):
    """How a request ended, as bindings/completion.cpp reports it.

    Attributes:
        code: A number of `ErrorCode`.
        value: Of a key, its bytes; of a scan, a `_core.Spool` with its pages; of a chain, a list
            of encoded blocks; of an admin request, JSON.
        revision: Of the key; of a chain, the first height.
        height: The height that was read; of a chain, the height of the node.
        message: Why it failed; of a put that succeeded, why there is no receipt.
        leader: Whom the node that failed it takes for the leader, or 0.
        unknown: Whether a write that failed may have happened nevertheless.
        details: Of an entry, `created` and `version`; of a range, the number of its keys; then a
            lease.
    """

    code: int
    value: Any
    revision: int
    height: int
    message: str
    leader: int
    unknown: bool
    details: tuple[int, int, int, int] = (0, 0, 0, 0)


# A put that succeeded is only its revision, which is also its result.
RawOutcome = int | tuple[int, Any, int, int, str, int, bool, tuple[int, int, int, int]]


class Call(Generic[T]):
    """A request: `start(queue)` sends it, `result(outcome)` returns its result or raises.

    A result that is a `Call` is run next, in its place.
    """

    __slots__ = ("_finish", "patience", "start")

    patience: float  # the argument `timeout`; unset without one

    def __init__(self, start: Callable[..., Any], finish: Callable[[Outcome], T]) -> None:
        self.start = start
        self._finish = finish

    def result(self, outcome: RawOutcome) -> T:
        """Return the result of an outcome of the C++ client, or raise its exception."""
        if isinstance(outcome, int):
            return outcome  # type: ignore[return-value]
        return self._finish(tuple.__new__(Outcome, outcome))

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


class _Operation(Protocol[P, T]):
    """What the decorator makes of a method, for type checkers."""

    @overload
    def __get__(self, client: Waits, owner: Any = None) -> Callable[P, T]: ...
    @overload
    def __get__(self, client: ReturnsFutures, owner: Any = None) -> Callable[P, Future[T]]: ...
    @overload
    def __get__(
        self, client: ReturnsCoroutines, owner: Any = None
    ) -> Callable[P, Coroutine[Any, Any, T]]: ...
    @overload
    def __get__(self, client: None, owner: Any = None) -> Callable[..., Any]: ...


def operation(build: Callable[Concatenate[Any, P], Call[T]]) -> _Operation[P, T]:
    """Make a method that runs the call that `build` returns, and is documented by its result."""

    @functools.wraps(build)
    def method(self: Caller, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        if not kwargs:
            return self._run(build(self, *args, **kwargs))
        call = build(self, *args, **kwargs)
        timeout: Any = kwargs.get("timeout")
        if timeout is not None:
            call.patience = timeout_of(timeout)
        return self._run(call)

    result = str(build.__annotations__["return"]).removeprefix("Call[").removesuffix("]")
    method.__annotations__ = {**build.__annotations__, "return": result}
    signature = inspect.signature(build).replace(return_annotation=result)
    method.__signature__ = signature  # type: ignore[attr-defined]
    return method  # type: ignore[return-value]


class Caller:
    """A connection with a codec, and a way to run calls."""

    def __init__(self, connection: Connection, codec: str | Codec) -> None:
        self._connection = connection
        self._codec = find_codec(codec)

    def _run(self, call: Call[Any]) -> Any:
        raise NotImplementedError

    def _choose(self, codec: str | Codec | None) -> Codec:
        return self._codec if codec is None else find_codec(codec)


class Waits(Caller):
    """Methods wait and return the result."""

    def _run(self, call: Call[T]) -> T:
        while isinstance(result := call.result(call.start().result()), Call):
            call = result
        return result


class ReturnsFutures(Caller):
    """Methods return a `concurrent.futures.Future` at once."""


class ReturnsCoroutines(Caller):
    """Methods return a coroutine."""


# ---- keys, values and arguments


def key_bytes(key: Key) -> bytes:
    """Return a key as it is stored. Lone surrogates stand for bytes, as in os.fsencode."""
    if isinstance(key, str):
        try:
            return str.encode(key, "utf-8", "surrogateescape")
        except UnicodeEncodeError as failure:
            raise BadRequest(f"key {named(key)} is not valid UTF-8: {failure.reason}") from None
    if isinstance(key, (bytes, bytearray, memoryview)):
        return bytes(key)
    raise TypeError(f"a key must be str or bytes, not {type(key).__qualname__}; use str(key)")


def key_like(named: Key, data: bytes) -> Key:
    """Return a stored key as the type of the key that the caller named."""
    return data.decode("utf-8", "surrogateescape") if isinstance(named, str) else data


def key_range(prefix: Key | None, start: Key | None, stop: Key | None) -> tuple[bytes, bytes]:
    """Return the bounds of the keys with a prefix, from `start` and below `stop`; b"": no end."""
    first = b"" if prefix is None else key_bytes(prefix)
    stem = first.rstrip(b"\xff")
    end = stem and stem[:-1] + bytes([stem[-1] + 1])
    if start is not None:
        first = max(first, key_bytes(start))
    if stop is not None:
        last = key_bytes(stop) or b"\0"  # no key is below either
        end = min(end, last) if end else last
    return first, end


def revision_of(revision: int | None) -> int | None:
    """Check the argument `revision`."""
    return None if revision is None else whole(revision, "revision", 0, U64_MAX)


def named(key: Key) -> str:
    """Return a key as messages show it."""
    return repr(key) if len(key) <= _SHOWN_MAX else f"{key[:_SHOWN_MAX]!r}… ({len(key)} long)"


def missing(key: Key) -> NotFound:
    """Return the error for a key that does not exist."""
    return NotFound(f"key {named(key)} does not exist")


def encode_value(codec: Codec, key: Key, value: Any) -> bytes:
    """Return what the codec makes of a value. Raises CodecError."""
    try:
        data = codec.encode(value)
    except (Error, MemoryError):
        raise
    except Exception as failure:
        kind = UnsupportedType if isinstance(failure, TypeError) else CodecError
        raise kind(
            f"codec {name_of(codec)!r} cannot encode the value of {named(key)}: {failure}"
        ) from failure
    if not isinstance(data, bytes):
        raise UnsupportedType(
            f"encode() of codec {name_of(codec)!r} returned {type(data).__qualname__}, not bytes"
        )
    return data


def decode_value(codec: Codec, key: Key, data: bytes) -> Any:
    """Return what the codec makes of stored bytes. Raises CodecError."""
    try:
        return codec.decode(data)
    except MemoryError:
        raise
    except Exception as failure:
        raise CodecError(
            f"value of {named(key)} is not valid {name_of(codec)}: {failure}; it begins with "
            f"{data[:32]!r}, and codec='bytes' reads anything"
        ) from failure


def timeout_of(timeout: float | None) -> float:
    """Return the argument `timeout` for the C++ client."""
    return -1.0 if timeout is None else seconds(timeout, "timeout")


def mode_of(consistency: str, verify: bool = False) -> int:
    """Return the argument `consistency` for the C++ client."""
    mode = _MODES.get(consistency) if isinstance(consistency, str) else None
    if mode is None:
        if not isinstance(consistency, str):
            raise TypeError(f"consistency must be a str, not {type(consistency).__qualname__}")
        words = ", ".join(map(repr, _MODES))
        raise BadRequest(f"unknown consistency {consistency!r}; choose from {words}")
    if verify and consistency != "linearizable":
        raise BadRequest(f"a verified read is 'linearizable', not {consistency!r}")
    return mode


# ---- errors


def error_from(outcome: Outcome, what: str, key: Key | None = None) -> Error:
    """Return the exception for an outcome that failed."""
    text = outcome.message or _core.ErrorCode(outcome.code).name
    error = error_of(
        outcome.code, f"{what}: {text}" if key is None else f"{what} {named(key)}: {text}"
    )
    error.leader = outcome.leader or None
    if isinstance(error, Timeout):
        error.outcome_unknown = outcome.unknown
    return error
