"""Transactions of `paxledger.op` as bytes, and their results."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import Any, cast

from paxledger import _core, op
from paxledger.codecs import Codec, Lenient, find_codec
from paxledger.errors import BadRequest, CodecError, TooLarge
from paxledger.keys.pages import entries_of
from paxledger.sizes import Budget
from paxledger.transport.arguments import encode_value
from paxledger.transport.calls import Outcome

# The numbers and limits below must match cpp/core/kv/transactions/transaction.hpp.
_TARGETS = {"value": 1, "revision": 2, "created": 3, "version": 4, "count": 5, "lease": 6}
_RELATIONS = {"==": 1, "!=": 2, "<": 3, "<=": 4, ">": 5, ">=": 6}
_KINDS = {"put": 1, "increment": 1, "delete": 2, "get": 3, "count": 3, "commit": 4}
_NO_LIMIT = (1 << 32) - 1
_DEPTH_MAX = 128


@dataclass(frozen=True)
class Commit:
    """The result of a transaction. It is true if it succeeded.

    Attributes:
        succeeded: Whether all conditions held, so that `then` ran and not `otherwise`.
        revision: The revision of its changes; if it changed nothing, the newest one at that moment.
        results: One for each operation that ran; `paxledger.op` says what they are.

    Example:
        >>> from paxledger import op
        >>> result = db.commit(when=[op.exists("nothing")], otherwise=[op.get("nothing")])
        >>> result.succeeded, result.results
        (False, [None])
    """

    succeeded: bool
    revision: int
    results: list[Any]

    def __bool__(self) -> bool:
        return self.succeeded


def check_reads_digits(codec: Codec) -> None:
    """Raise BadRequest if the codec would misread the number that an increment stores."""
    if codec is find_codec("msgpack"):  # That codec would read the digit 1 as 49.
        raise BadRequest("increment stores decimal digits; use a client with codec='json'")


def encode(
    transaction: op.Operation, codec: Codec, depth: int = 1, outer: Budget | None = None
) -> bytes:
    """Return the bytes of an `op.commit`. Nested ones share the budget of the outermost."""
    budget = outer or Budget()
    if depth > _DEPTH_MAX:
        raise TooLarge(f"the transaction has more than {_DEPTH_MAX} levels; nothing was written")

    # The tuples below match `PythonCondition` and `PythonStep` of bindings/transaction_binding.cpp.
    def condition(each: op.Condition) -> Any:
        keys = each.keys
        is_value = each.target == "value"
        value = encode_value(codec, keys.named, each.operand) if is_value else b""
        number = 0 if is_value else each.operand
        budget.spend(len(keys.start) + len(value))
        return (
            _TARGETS[each.target],
            _RELATIONS[each.relation],
            keys.start,
            keys.stop,
            number,
            value,
        )

    def step(each: op.Operation) -> Any:
        keys = each.keys
        counts = each.kind == "count"
        value = b""
        if each.kind == "put":
            value = encode_value(_codec_of(each, codec), keys.named, each.value)
        elif each.kind == "increment":
            check_reads_digits(codec)
            value = b"%d" % each.value
        budget.spend(len(keys.start) + len(value))
        if each.kind == "commit":
            value = encode(each, codec, depth + 1, budget)
        flags = each.previous, each.reverse, each.keys_only, counts
        limit = 0 if counts else each.limit or _NO_LIMIT
        return (
            _KINDS[each.kind],
            keys.start,
            keys.stop,
            value,
            *flags,
            limit,
            each.lease,
            each.ttl_ms,
            each.numbered,
            each.kind == "increment",
        )

    return _core.encode_transaction(
        [condition(each) for each in transaction.when],
        [step(each) for each in transaction.then],
        [step(each) for each in transaction.otherwise],
    )


def checked_ranges(transaction: op.Operation) -> list[tuple[bytes, bytes]]:
    """Return the ranges that an `op.commit` may delete only if they have no topic and no lock."""
    ranges = []
    for step in (*transaction.then, *transaction.otherwise):
        if step.kind == "commit":
            ranges += checked_ranges(step)
        elif step.spares_topics_and_locks:
            ranges.append(step.keys.bounds)
    return ranges


def decode(
    step: op.Operation, result: Any, codec: Codec, revision: int, height: int, lenient: bool = False
) -> Any:
    """Return the result of a step, from what `_core.decode_results` gives for it."""
    if step.kind == "commit":
        succeeded, results = result
        steps = zip(step.then if succeeded else step.otherwise, results, strict=True)
        decoded = [decode(each, its, codec, revision, height, lenient) for each, its in steps]
        return Commit(succeeded, revision, decoded)
    count, _has_more, found = result
    if step.kind == "increment":
        _key, total, *_ = found[0]
        return int(total)
    if step.kind != "get" and not step.previous:
        return None if step.kind == "put" else count
    reader = Lenient(_codec_of(step, codec)) if lenient else _codec_of(step, codec)
    entries = list(entries_of(found, height, step.keys.named, None if step.keys_only else reader))
    if step.keys.stop is not None:  # The step read a range.
        return entries
    return entries[0] if entries else None


def result_of(transaction: op.Operation, data: bytes, codec: Codec, outcome: Outcome) -> Commit:
    """Return the result of a transaction that ran, whose bytes are `data`. Raises CodecError."""
    results = _core.decode_results(data, outcome.value)
    read = partial(decode, transaction, results, codec, outcome.revision, outcome.height)
    try:
        return cast(Commit, read())
    except CodecError as failure:
        error = CodecError(f"the transaction ran at revision {outcome.revision}, but the {failure}")
        error.commit = read(lenient=True)
        raise error from failure


def _codec_of(step: op.Operation, default: Codec) -> Codec:
    return default if step.codec is None else find_codec(step.codec)
