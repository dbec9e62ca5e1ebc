"""The operations of the database, each written once for every kind of client.

A method of `Operations` checks its arguments and returns a `Call`. `Client` waits for the result of
the call, `Client.futures` returns a future, and `AsyncClient` a coroutine.
"""

from __future__ import annotations

import base64
import functools
import inspect
import json
import os
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import Future
from functools import partial
from typing import Any, Concatenate, Generic, NamedTuple, ParamSpec, Protocol, TypeVar, overload

from paxledger import _core
from paxledger._connection import Connection, seconds, whole
from paxledger._paths import typed_path
from paxledger.audit import Damage, Head, decode_block
from paxledger.chain import Block
from paxledger.codecs import Codec, find_codec, name_of
from paxledger.errors import (
    BadRequest,
    CodecError,
    CompareFailed,
    CorruptionError,
    Error,
    NotFound,
    ReceiptError,
    Timeout,
    UnsupportedType,
    error_of,
)

P = ParamSpec("P")
T = TypeVar("T")

Key = str | bytes

_NOT_FOUND = _core.ErrorCode.not_found.value
_COMPARE_FAILED = _core.ErrorCode.compare_failed.value
_MODES = {mode.name: int(mode) for mode in _core.ReadMode}
_U64_MAX = (1 << 64) - 1
_SHOWN_MAX = 64  # characters of a key in a message


class Entry(NamedTuple):
    """A key with its value and its place in the history.

    Attributes:
        key: `str` or `bytes`, as it was asked for.
        value: The decoded value.
        revision: The number of the key's last change; `put(if_revision=)` compares with it.
        height: The height of the chain that was read.

    Example:
        >>> revision = db.put("alice", "1")
        >>> entry = db.entry("alice")
        >>> entry.value, entry.revision == revision
        (b'1', True)
    """

    key: Any
    value: Any
    revision: int
    height: int


class Checkpoint(NamedTuple):
    """A state and its history, which a majority of the voters has signed.

    Attributes:
        height: The number of blocks.
        chain: The digest of these blocks.
        state: The digest of all keys and values after them.
        note: The same as a text with the signatures, in the C2SP signed-note format.
    """

    height: int
    chain: bytes
    state: bytes
    note: str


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
    """

    code: int
    value: Any
    revision: int
    height: int
    message: str
    leader: int
    unknown: bool


RawOutcome = tuple[int, Any, int, int, str, int, bool]


class Call(Generic[T]):
    """A request: `start(queue)` sends it, `result(outcome)` returns its result or raises."""

    __slots__ = ("_finish", "start")

    def __init__(self, start: Callable[..., Any], finish: Callable[[Outcome], T]) -> None:
        self.start = start
        self._finish = finish

    def result(self, outcome: RawOutcome) -> T:
        """Return the result of an outcome of the C++ client, or raise its exception."""
        return self._finish(Outcome._make(outcome))

    def complete(self, future: Any, outcome: RawOutcome) -> None:
        """Give a future the result, or the exception."""
        try:
            result = self.result(outcome)
        except BaseException as failure:
            future.set_exception(failure)
        else:
            future.set_result(result)


class _Operation(Protocol[P, T]):
    """What the decorator makes of a method, for type checkers."""

    @overload
    def __get__(self, client: Blocking, owner: Any = None) -> Callable[P, T]: ...
    @overload
    def __get__(self, client: Futures, owner: Any = None) -> Callable[P, Future[T]]: ...
    @overload
    def __get__(
        self, client: Asynchronous, owner: Any = None
    ) -> Callable[P, Coroutine[Any, Any, T]]: ...
    @overload
    def __get__(self, client: None, owner: Any = None) -> Callable[..., Any]: ...


def _operation(build: Callable[Concatenate[Any, P], Call[T]]) -> _Operation[P, T]:
    """Make a method that runs the call that `build` returns, and is documented by its result."""

    @functools.wraps(build)
    def method(self: Operations, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        return self._run(build(self, *args, **kwargs))

    result = str(build.__annotations__["return"]).removeprefix("Call[").removesuffix("]")
    method.__annotations__ = {**build.__annotations__, "return": result}
    signature = inspect.signature(build).replace(return_annotation=result)
    method.__signature__ = signature  # type: ignore[attr-defined]
    return method  # type: ignore[return-value]


class Operations:
    """Reads and writes of one connection with one codec."""

    def __init__(self, connection: Connection, codec: str | Codec) -> None:
        self._connection = connection
        self._codec = find_codec(codec)

    def _run(self, call: Call[Any]) -> Any:
        raise NotImplementedError

    @_operation
    def put(
        self,
        key: Key,
        value: Any,
        *,
        if_revision: int | None = None,
        receipt: str | os.PathLike[str] | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[int]:
        """Store a value.

        Args:
            key: 1 to 4,096 bytes.
            value: What the codec takes; at most 2 MiB when encoded.
            if_revision: Only if the key has this revision; 0: only if it does not exist.
            receipt: Save a proof of the write in this file, which can be checked without a node.
            codec: Instead of the client's.
            timeout: Seconds; by default the client's.

        Returns:
            The key's new revision.

        Raises:
            CompareFailed: The key has another revision, which is in `.revision`.
            Timeout: The outcome is unknown.
            ReceiptError: The value was written, but there is no receipt.
            Error: Any other one: nothing was changed.

        Example:
            >>> revision = db.put("counter", "1", if_revision=0)
            >>> db.put("counter", "2", if_revision=revision) > revision
            True
        """
        stored = key_bytes(key)
        data = _encode(self._choose(codec), key, value)
        expected = None if if_revision is None else whole(if_revision, "if_revision", 0, _U64_MAX)

        def finish(outcome: Outcome) -> int:
            if outcome.code == _COMPARE_FAILED:
                raise _compare_failed(outcome, key, expected)
            if outcome.code:
                raise _error(outcome, "put", key)
            if receipt is not None and outcome.message:
                raise ReceiptError(
                    f"put {named(key)}: {outcome.message}", revision=outcome.revision
                )
            return outcome.revision

        if receipt is not None:
            start = self._connection.core.put_with_receipt
            file = typed_path(receipt, "receipt").absolute()
            return Call(partial(start, stored, data, expected, file, _timeout(timeout)), finish)
        put = self._connection.core.put
        return Call(partial(put, stored, data, expected, _timeout(timeout), -1), finish)

    @_operation
    def delete(
        self, key: Key, *, if_revision: int | None = None, timeout: float | None = None
    ) -> Call[bool]:
        """Delete a key.

        Args:
            key: See `put`.
            if_revision: Only if the key has this revision.
            timeout: Seconds; by default the client's.

        Returns:
            Whether it existed.

        Raises:
            CompareFailed: The key has another revision, which is in `.revision`.
            Timeout: The outcome is unknown.
            Error: Any other one: nothing was changed.

        Example:
            >>> _ = db.put("k", "v")
            >>> db.delete("k"), db.delete("k")
            (True, False)
        """
        expected = 0 if if_revision is None else whole(if_revision, "if_revision", 1, _U64_MAX)

        def finish(outcome: Outcome) -> bool:
            if outcome.code == _COMPARE_FAILED:
                raise _compare_failed(outcome, key, expected)
            if outcome.code not in (0, _NOT_FOUND):
                raise _error(outcome, "delete", key)
            return outcome.code == 0

        remove = self._connection.core.remove
        return Call(partial(remove, key_bytes(key), expected, _timeout(timeout), -1), finish)

    @_operation
    def get(
        self,
        key: Key,
        default: Any = None,
        *,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[Any]:
        """Return the value of a key, or `default` if it does not exist.

        Args:
            key: See `put`.
            default: For a key that does not exist.
            verify: Demand a proof of the value, or that the key does not exist.
            consistency: `"linearizable"` sees every write that was acknowledged before;
                `"local"` sees what the asked node has applied, maybe long ago; `"ledger"` is
                linearizable and records the read as a block of the chain.
            node: Ask only this node: its id, or for a list of addresses the index.
            codec: Instead of the client's.
            timeout: Seconds; by default the client's.

        Raises:
            CodecError: The codec cannot read the stored value.
            VerificationError: The proof is wrong, or the history has changed since the last one.
            Error: The cluster did not answer.

        Example:
            >>> _ = db.put("k", "v")
            >>> db.get("k"), db.get("k", codec="str"), db.get("x", "nothing")
            (b'v', 'v', 'nothing')
        """
        reader = self._choose(codec)

        def finish(outcome: Outcome) -> Any:
            if outcome.code == _NOT_FOUND:
                return default
            if outcome.code:
                raise _error(outcome, "get", key)
            return decode_value(reader, key, outcome.value)

        return Call(self._read(key, verify, consistency, node, timeout), finish)

    @_operation
    def entry(
        self,
        key: Key,
        *,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[Entry]:
        """Return a key's value with its revision; the arguments are those of `get`.

        Raises:
            NotFound: The key does not exist.

        Example:
            >>> revision = db.put("k", "v")
            >>> db.entry("k").revision == revision
            True
        """
        reader = self._choose(codec)

        def finish(outcome: Outcome) -> Entry:
            if outcome.code == _NOT_FOUND:
                raise missing(key)
            if outcome.code:
                raise _error(outcome, "get", key)
            return Entry(
                key, decode_value(reader, key, outcome.value), outcome.revision, outcome.height
            )

        return Call(self._read(key, verify, consistency, node, timeout), finish)

    @_operation
    def admin(
        self, action: str, argument: Any = None, *, node: int, timeout: float | None = None
    ) -> Call[Any]:
        """Query or control one node.

        Args:
            action: `"status"`, `"queue"`, `"verify"`, `"fault"` or `"faults"`.
            argument: Anything that JSON can express.
            node: See `get`.
            timeout: Seconds; `"verify"` reads the whole chain from the node's disk.

        Returns:
            The answer, from JSON.

        Example:
            >>> db.admin("status", node=1)["role"] in ("leader", "follower")
            True
        """
        if not isinstance(action, str):
            raise TypeError(f"action must be a str, not {type(action).__qualname__}")
        if not action.isascii():
            raise BadRequest(f"unknown action: {named(action)}")
        text = b"" if argument is None else find_codec("json").encode(argument)
        limit, endpoint = _timeout(timeout), self._connection.endpoint_of(node)
        start = partial(self._connection.core.admin, action, text.decode(), limit, endpoint)

        def finish(outcome: Outcome) -> Any:
            if outcome.code:
                raise _error(outcome, "admin", action)
            return json.loads(outcome.value) if outcome.value else None

        return Call(start, finish)

    @_operation
    def member_keys(self, *, timeout: float | None = None) -> Call[str]:
        """Ask the nodes for the keys that sign checkpoints, and return the text of a cluster.pub.

        Example:
            >>> db.member_keys().splitlines()[1]
            'node-1+...'
        """

        def finish(outcome: Outcome) -> str:
            if outcome.code:
                raise _error(outcome, "member", "keys")
            return str(outcome.value, "ascii")

        return Call(partial(self._connection.core.member_keys, _timeout(timeout)), finish)

    @property
    def trusted_keys(self) -> str | None:
        """The keys that this client trusts, as the text of a cluster.pub; None before it has any.

        Example:
            >>> _ = db.get("k", verify=True)
            >>> db.trusted_keys == db.member_keys()
            True
        """
        return self._connection.core.trust()[0] or None

    @property
    def checkpoint(self) -> Checkpoint | None:
        """The newest checkpoint that this client has verified; None before the first.

        Example:
            >>> _ = db.put("k", "v")
            >>> db.entry("k", verify=True).height == db.checkpoint.height
            True
        """
        note = self._connection.core.trust()[1]
        if not note:
            return None
        _, height, chain, _, state, _ = note.split(maxsplit=5)
        return Checkpoint(int(height), base64.b64decode(chain), base64.b64decode(state), note)

    # ---- pages, of which scan() and chain() are made

    @_operation
    def _scan(
        self,
        prefix: Key,
        *,
        limit: int | None,
        verify: bool,
        consistency: str,
        node: int | None,
        codec: str | Codec | None,
        timeout: float | None,
    ) -> Call[Iterator[list[Entry]]]:
        if consistency == "ledger":
            raise BadRequest("a scan is 'linearizable' or 'local', not 'ledger'")
        reader = self._choose(codec)
        start = partial(
            self._connection.core.scan,
            key_bytes(prefix),
            _mode(consistency, verify),
            _U64_MAX if limit is None else whole(limit, "limit", 1, _U64_MAX),
            bool(verify),
            _timeout(timeout),
            self._connection.endpoint_of(node),
        )

        def entry(height: int, data: bytes, value: bytes, revision: int) -> Entry:
            key = data.decode("utf-8", "surrogateescape") if isinstance(prefix, str) else data
            return Entry(key, decode_value(reader, key, value), revision, height)

        def finish(outcome: Outcome) -> Iterator[list[Entry]]:
            if outcome.code:
                raise _error(outcome, "scan", prefix)
            pages = iter(outcome.value.pop, None)
            return ([entry(outcome.height, *item) for item in page] for page in pages)

        return Call(start, finish)

    @_operation
    def _chain_page(
        self, first: int, *, node: int | None, timeout: float | None
    ) -> Call[ChainPage]:
        endpoint = self._connection.endpoint_of(node)
        start = partial(self._connection.core.chain, first, _timeout(timeout), endpoint)

        def finish(outcome: Outcome) -> ChainPage:
            if outcome.code:
                raise _error(outcome, "chain", f"from height {first}")
            return ChainPage(outcome.height, outcome.value, outcome.revision)

        return Call(start, finish)

    def _choose(self, codec: str | Codec | None) -> Codec:
        return self._codec if codec is None else find_codec(codec)

    def _read(
        self, key: Key, verify: bool, consistency: str, node: int | None, timeout: float | None
    ) -> Callable[..., Any]:
        limit, endpoint = _timeout(timeout), self._connection.endpoint_of(node)
        core, mode = self._connection.core, _mode(consistency, verify)
        if verify:
            return partial(core.get_verified, key_bytes(key), limit, endpoint)
        return partial(core.get, key_bytes(key), mode, limit, endpoint)


class Blocking(Operations):
    """Methods wait and return the result."""

    def _run(self, call: Call[T]) -> T:
        return call.result(call.start().result())


class Futures(Operations):
    """Methods return a `concurrent.futures.Future` at once."""


class Asynchronous(Operations):
    """Methods return a coroutine."""


# ---- chains


class ChainPage(NamedTuple):
    """Some encoded blocks, and the height of the node that sent them."""

    head: int
    blocks: list[bytes]
    first: int = 1


class BlockReader:
    """Verifies the blocks of a chain as they arrive, page after page.

    Every block is checked by itself and against the one before. Block 1 is checked against genesis
    if the client knows the cluster's name.

    Attributes:
        next: The height to ask for; 0 for the oldest block of the node.
        done: Whether that was all.
    """

    def __init__(self, first: int | None, last: int | None, genesis: bytes | None) -> None:
        self.next = 0 if first is None else whole(first, "first", 1, _U64_MAX)
        self._last = None if last is None else whole(last, "last", 0, _U64_MAX)
        self._genesis = genesis
        self._head: Head | None = None
        self.done = self._last is not None and self.next > self._last

    def take(self, page: ChainPage) -> list[Block]:
        """Return the blocks of the next page. Raises CorruptionError."""
        self.next = self.next or page.first
        if self.next == 1 and self._genesis is not None:
            self._head = Head(0, self._genesis)
        # Without `last`, reading ends where the chain ended when it began.
        self._last = page.head if self._last is None else min(self._last, page.head)
        blocks = []
        for data in page.blocks:
            if self.next > self._last:
                break
            try:
                block = decode_block(data)
                if self._head is None:
                    self._head = Head(block.height - 1, block.previous)
                self._head = self._head.then(block)
                if block.height != self.next:
                    raise Damage(f"height {block.height}, expected {self.next}")
            except Damage as damage:
                raise CorruptionError(f"block {self.next}: {damage.text}") from None
            blocks.append(Block(**vars(block)))
            self.next += 1
        self.done = not blocks or self.next > self._last
        return blocks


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


def named(key: Key) -> str:
    """Return a key as messages show it."""
    return repr(key) if len(key) <= _SHOWN_MAX else f"{key[:_SHOWN_MAX]!r}… ({len(key)} long)"


def missing(key: Key) -> NotFound:
    """Return the error for a key that does not exist."""
    return NotFound(f"key {named(key)} does not exist")


def _encode(codec: Codec, key: Key, value: Any) -> bytes:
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


def _timeout(timeout: float | None) -> float:
    return -1.0 if timeout is None else seconds(timeout, "timeout")


def _mode(consistency: str, verify: bool) -> int:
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


def _error(outcome: Outcome, what: str, key: Key) -> Error:
    """Return the exception for an outcome that failed."""
    text = outcome.message or _core.ErrorCode(outcome.code).name
    error = error_of(outcome.code, f"{what} {named(key)}: {text}")
    error.leader = outcome.leader or None
    if isinstance(error, Timeout):
        error.outcome_unknown = outcome.unknown
    return error


def _compare_failed(outcome: Outcome, key: Key, expected: int | None) -> CompareFailed:
    found = outcome.revision
    there = f"has revision {found}" if found else "does not exist"
    wanted = f"revision {expected}" if expected else "that it does not exist"
    message = f"key {named(key)} {there}, expected {wanted}"
    return CompareFailed(message, revision=found, leader=outcome.leader or None)
