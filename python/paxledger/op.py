"""The conditions and operations of `Client.commit`.

Where a function takes a key, it takes a range instead: `prefix=`, or `start=` and `stop=`. A
condition on a range must hold for each of its keys. For a key that does not exist, and for an empty
range, the numbers are 0 and every comparison of the value is false.

Example:
    >>> from paxledger import op
    >>> result = db.commit(
    ...     when=[op.revision("owner") == 0],
    ...     then=[op.put("owner", "web-1")],
    ...     otherwise=[op.get("owner")],
    ... )
    >>> result.succeeded, db.get("owner")
    (True, b'web-1')
"""

from __future__ import annotations

import reprlib
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, NoReturn

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Held, Ttl, lease_and_ttl, ttl_ms
from paxledger.errors import BadRequest
from paxledger.sizes import KEY_BYTES_MAX, least_bytes
from paxledger.transport.arguments import U64_MAX, Key, key_bytes, key_range
from paxledger.transport.connection import whole

__all__ = [
    "Condition",
    "Operation",
    "commit",
    "count",
    "created",
    "delete",
    "exists",
    "get",
    "increment",
    "lease",
    "missing",
    "put",
    "revision",
    "scan",
    "value",
    "version",
]


@dataclass(frozen=True)
class Keys:
    """One key, or if `stop` is not None, a range. `named` is what the caller wrote."""

    start: bytes
    stop: bytes | None
    named: Key

    @property
    def bounds(self) -> tuple[bytes, bytes]:
        """The start and the exclusive end of a range. An empty end means no limit."""
        return self.start, self.stop or b""


def _keys(key: Key | None, prefix: Key | None, start: Key | None, stop: Key | None) -> Keys:
    bounds = [each for each in (prefix, start, stop) if each is not None]
    has_key = key is not None
    has_range = bool(bounds)
    if has_key == has_range:
        raise TypeError("name either a key, or a range with prefix=, start= or stop=")
    if key is not None:
        return Keys(key_bytes(key), None, key)
    return Keys(*key_range(prefix, start, stop), bounds[0])


@dataclass(frozen=True)
class Condition:
    """A comparison, for `when=`.

    Example:
        >>> from paxledger import op
        >>> isinstance(op.version("k") > 2, op.Condition)
        True
    """

    target: str
    keys: Keys
    relation: str
    operand: Any

    def __bool__(self) -> NoReturn:
        raise TypeError(
            "only the cluster can decide a condition: pass each in when=[...], without 'and', "
            "'or', 'not' or a chain such as a < b < c"
        )


def _check_can_be_ordered(operand: Any) -> None:
    if not isinstance(operand, (str, bytes, bytearray, memoryview)):
        raise BadRequest(
            f"cannot order a value against the {type(operand).__qualname__} {reprlib.repr(operand)}"
            ": values are ordered as bytes, so 10 is less than 9. Compare it in transact(), or "
            "pass as_bytes=True"
        )
    if least_bytes(operand) <= KEY_BYTES_MAX:  # A longer one is no number, and costly to copy.
        text = operand.encode(errors="replace") if isinstance(operand, str) else bytes(operand)
        _core.check_ordered_operand(text)


class Subject:
    """What a condition is about. Compare it with ==, !=, <, <=, > or >=."""

    def __init__(self, target: str, keys: Keys, as_bytes: bool = False) -> None:
        self._target = target
        self._keys = keys
        self._as_bytes = as_bytes

    def _compare(self, relation: str, operand: Any) -> Condition:
        if self._target != "value":
            operand = whole(operand, f"the {self._target} of a condition", 0, U64_MAX)
        elif not self._as_bytes and relation not in ("==", "!="):
            _check_can_be_ordered(operand)
        return Condition(self._target, self._keys, relation, operand)

    def __eq__(self, other: object) -> Condition:  # type: ignore[override]
        return self._compare("==", other)

    def __ne__(self, other: object) -> Condition:  # type: ignore[override]
        return self._compare("!=", other)

    def __lt__(self, other: Any) -> Condition:
        return self._compare("<", other)

    def __le__(self, other: Any) -> Condition:
        return self._compare("<=", other)

    def __gt__(self, other: Any) -> Condition:
        return self._compare(">", other)

    def __ge__(self, other: Any) -> Condition:
        return self._compare(">=", other)

    __hash__ = None  # type: ignore[assignment]


@dataclass(frozen=True)
class Operation:
    """A step of a transaction, for `then=` and `otherwise=`.

    Example:
        >>> from paxledger import op
        >>> op.delete(prefix="tmp/").kind
        'delete'
    """

    kind: str
    keys: Keys = Keys(b"", None, "")
    value: Any = None
    codec: str | Codec | None = None
    previous: bool = False
    reverse: bool = False
    keys_only: bool = False
    limit: int | None = None
    when: tuple[Condition, ...] = ()
    then: tuple[Operation, ...] = ()
    otherwise: tuple[Operation, ...] = ()
    lease: int = 0
    ttl_ms: int = 0
    numbered: bool = False
    spares_topics_and_locks: bool = False


class Count(Subject):
    """The number of keys in a range."""

    def operation(self) -> Operation:
        """Return the step that counts them."""
        return Operation("count", self._keys)


# ---- conditions


def value(
    key: Key | None = None,
    *,
    prefix: Key | None = None,
    start: Key | None = None,
    stop: Key | None = None,
    as_bytes: bool = False,
) -> Subject:
    """The value. It is compared as the bytes that the codec makes, so `<` does not order numbers.

    Ordering it against a number, also one in a text, or against anything but text or bytes raises
    BadRequest. Pass `as_bytes=True` if the bytes of your codec sort as its values do.

    Example:
        >>> from paxledger import op
        >>> _ = db.put("k", "v")
        >>> db.commit(when=[op.value("k") == "v"]).succeeded
        True
    """
    return Subject("value", _keys(key, prefix, start, stop), as_bytes)


def revision(
    key: Key | None = None,
    *,
    prefix: Key | None = None,
    start: Key | None = None,
    stop: Key | None = None,
) -> Subject:
    """The revision of the last change.

    Example:
        >>> from paxledger import op
        >>> _ = db.put("k", "v")
        >>> db.commit(when=[op.revision("k") == 0]).succeeded
        False
    """
    return Subject("revision", _keys(key, prefix, start, stop))


def created(
    key: Key | None = None,
    *,
    prefix: Key | None = None,
    start: Key | None = None,
    stop: Key | None = None,
) -> Subject:
    """The revision of the first put since the key was absent.

    Example:
        >>> from paxledger import op
        >>> _ = db.put("k", "v")
        >>> db.commit(when=[op.created("k") > 0]).succeeded
        True
    """
    return Subject("created", _keys(key, prefix, start, stop))


def version(
    key: Key | None = None,
    *,
    prefix: Key | None = None,
    start: Key | None = None,
    stop: Key | None = None,
) -> Subject:
    """The number of puts since the key was absent.

    Example:
        >>> from paxledger import op
        >>> _ = db.put("k", "v")
        >>> db.commit(when=[op.version("k") >= 1]).succeeded
        True
    """
    return Subject("version", _keys(key, prefix, start, stop))


def lease(
    key: Key | None = None,
    *,
    prefix: Key | None = None,
    start: Key | None = None,
    stop: Key | None = None,
) -> Subject:
    """The id of the lease; 0 without one.

    Example:
        >>> from paxledger import op
        >>> _ = db.put("k", "v", ttl=60)
        >>> db.commit(when=[op.lease("k") == 0]).succeeded
        False
    """
    return Subject("lease", _keys(key, prefix, start, stop))


def exists(
    key: Key | None = None,
    *,
    prefix: Key | None = None,
    start: Key | None = None,
    stop: Key | None = None,
) -> Condition:
    """The key exists; or the range has a key.

    Example:
        >>> from paxledger import op
        >>> _ = db.put("k", "v")
        >>> db.commit(when=[op.exists("k")]).succeeded
        True
    """
    return Condition("count", _keys(key, prefix, start, stop), ">", 0)


def missing(
    key: Key | None = None,
    *,
    prefix: Key | None = None,
    start: Key | None = None,
    stop: Key | None = None,
) -> Condition:
    """The key does not exist; or the range has no key.

    Example:
        >>> from paxledger import op
        >>> _ = db.put("k", "v")
        >>> db.commit(when=[op.missing(prefix="jobs/")]).succeeded
        True
    """
    return Condition("count", _keys(key, prefix, start, stop), "==", 0)


def count(prefix: Key = "", *, start: Key | None = None, stop: Key | None = None) -> Count:
    """The number of keys in a range: a condition once it is compared, else an operation.

    Example:
        >>> from paxledger import op
        >>> db.commit(when=[op.count("jobs/") < 10], then=[op.count("jobs/")]).results
        [0]
    """
    return Count("count", _keys(None, prefix, start, stop))


# ---- operations


def put(
    key: Key,
    value: Any,
    *,
    previous: bool = False,
    lease: Held | int | None = None,
    ttl: Ttl | None = None,
    numbered: bool = False,
    codec: str | Codec | None = None,
) -> Operation:
    """Store a value. The result is None; with `previous`, the entry that it replaces, if any.

    `lease` and `ttl` are those of `Client.put`. With `numbered`, the revision of the transaction is
    appended to the key as 20 digits, so that such keys sort in the order of their puts.

    Example:
        >>> from paxledger import op
        >>> db.commit(then=[op.put("a", "1"), op.put("b", "2")]).results
        [None, None]
    """
    number, milliseconds = lease_and_ttl(lease, ttl)
    return Operation(
        "put",
        Keys(key_bytes(key), None, key),
        value,
        codec,
        bool(previous),
        lease=number,
        ttl_ms=milliseconds,
        numbered=bool(numbered),
    )


def increment(key: Key, amount: int = 1, *, ttl: Ttl | None = None) -> Operation:
    """Add to a number, as `Client.increment` does. The result is the sum.

    If the key holds something else, the whole transaction raises BadRequest and has no effect.

    Example:
        >>> from paxledger import op
        >>> db.commit(then=[op.increment("sold", 2), op.increment("stock", -2)]).results
        [2, -2]
    """
    return Operation(
        "increment",
        Keys(key_bytes(key), None, key),
        whole(amount, "amount", -(1 << 63), (1 << 63) - 1),
        ttl_ms=0 if ttl is None else ttl_ms(ttl),
    )


def delete(
    key: Key | None = None,
    *,
    prefix: Key | None = None,
    start: Key | None = None,
    stop: Key | None = None,
    all: bool = False,
    topics_and_locks: bool = False,
    previous: bool = False,
    codec: str | Codec | None = None,
) -> Operation:
    """Delete a key or a range. The result is the number of deleted keys.

    With `previous`, the result is what `get` or `scan` would have returned before.
    `all=True` deletes all keys. `Client.delete_prefix` says which other ranges are refused.

    Example:
        >>> from paxledger import op
        >>> _ = db.put("k", "v")
        >>> db.commit(then=[op.delete("k")]).results
        [1]
    """
    if all and any(each is not None for each in (key, prefix, start, stop)):
        raise TypeError("all=True takes neither a key nor a range")
    keys = _keys(key, "" if all else prefix, start, stop)
    is_checked = keys.stop is not None and not all
    if is_checked:
        _core.check_deletion(keys.bounds, None if prefix is None else key_bytes(prefix))
    return Operation(
        "delete",
        keys,
        codec=codec,
        previous=bool(previous),
        spares_topics_and_locks=is_checked and not topics_and_locks,
    )


def get(key: Key, *, codec: str | Codec | None = None) -> Operation:
    """Read a key, after the earlier steps. The result is an `Entry`, or None.

    Example:
        >>> from paxledger import op
        >>> db.commit(then=[op.put("k", "v"), op.get("k")]).results[1].value
        b'v'
    """
    return Operation("get", Keys(key_bytes(key), None, key), codec=codec)


def scan(
    prefix: Key = "",
    *,
    start: Key | None = None,
    stop: Key | None = None,
    reverse: bool = False,
    limit: int | None = None,
    keys_only: bool = False,
    codec: str | Codec | None = None,
) -> Operation:
    """Read a range, as `Client.scan` does. The result is a list of entries.

    Example:
        >>> from paxledger import op
        >>> db.commit(then=[op.put("a/1", "x"), op.scan("a/")]).results[1][0].key
        'a/1'
    """
    named = next((each for each in (prefix, start, stop) if each), prefix)
    return Operation(
        "get",
        Keys(*key_range(prefix, start, stop), named),
        codec=codec,
        reverse=bool(reverse),
        keys_only=bool(keys_only),
        limit=None if limit is None else whole(limit, "limit", 1, (1 << 32) - 2),
    )


def commit(
    *,
    when: Iterable[Condition] = (),
    then: Iterable[Operation | Count] = (),
    otherwise: Iterable[Operation | Count] = (),
) -> Operation:
    """A nested transaction. Its conditions see the state before the outermost one.

    Its result is a `Commit`.

    Example:
        >>> from paxledger import op
        >>> inner = op.commit(when=[op.exists("nothing")], otherwise=[op.put("k", "v")])
        >>> db.commit(then=[inner]).results[0].succeeded
        False
    """
    return Operation(
        "commit",
        when=_all_of(Condition, when, "when"),
        then=_all_of(Operation, then, "then"),
        otherwise=_all_of(Operation, otherwise, "otherwise"),
    )


def _all_of(kind: type, items: Iterable[Any], name: str) -> tuple[Any, ...]:
    example = "op.exists(key)" if kind is Condition else "op.put(key, value)"
    if not isinstance(items, Iterable):
        raise TypeError(f"{name} must be a list, such as [{example}]")
    found = tuple(each.operation() if isinstance(each, Count) else each for each in items)
    for each in found:
        if not isinstance(each, kind):
            raise TypeError(f"{name} takes items such as {example}, not {type(each).__qualname__}")
    return found
