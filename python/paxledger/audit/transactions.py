"""The bytes of transactions (docs/spec/chain-format.md)."""

from __future__ import annotations

import contextlib
import re
from dataclasses import dataclass

from .reader import Damage, Reader
from .tree import STATE_PREFIX, SYSTEM_PREFIX

KEY_BYTES_MAX = 4096
PARTS_MAX = 16_384
RANGES_MAX = 512
DEPTH_MAX = 128
PUT, DELETE, GET, NESTED = 1, 2, 3, 4
LEASE, TTL, NUMBERED, INCREMENTS = 16, 32, 64, 128
AMOUNT = re.compile(rb"0|-?[1-9][0-9]{0,18}")
TTL_MS = range(100, 365 * 86_400_000 + 1)
# Each kind of step may have only these flags.
FLAGS = {
    PUT: 1 | LEASE | TTL | NUMBERED | INCREMENTS,
    DELETE: 1,
    GET: 2 | 4 | 8,
    NESTED: 0,
}


@dataclass(frozen=True)
class Step:
    """A step; with the kind 0, a condition.

    Attributes:
        stop: The end of a range that begins at `key`; None for one key.
        value: The value of a put, or a nested transaction.
        numbered: Whether a put appends its revision to the key.
        increments: Whether a put adds its value to the number in the key.
        ttl_ms: The time to live of a put; 0 without one.
    """

    kind: int
    key: bytes = b""
    stop: bytes | None = None
    value: bytes = b""
    numbered: bool = False
    increments: bool = False
    ttl_ms: int = 0


def _read_keys(reader: Reader) -> tuple[bytes, bytes | None]:
    is_range = reader.integer(1)
    if is_range > 1:
        raise Damage("neither a key nor a range")
    return reader.string(), reader.string() if is_range else None


def _is_amount(value: bytes) -> bool:
    return bool(AMOUNT.fullmatch(value)) and -(2**63) <= int(value) < 2**63


def read_steps(data: bytes) -> list[Step]:
    """Read a list of steps. Raises Damage."""
    reader, steps = Reader(data), []
    while reader.left:
        kind, flags = reader.integer(1), reader.integer(1)
        if kind not in FLAGS or flags & ~FLAGS[kind]:
            raise Damage("an unknown step")
        if kind == PUT:
            key, value = reader.string(), reader.string()
            increments = bool(flags & INCREMENTS)
            if increments and (flags & ~(INCREMENTS | TTL) or not _is_amount(value)):
                raise Damage("an invalid increment")
            number = reader.integer(8) if flags & (LEASE | TTL) else 1
            if number == 0 or (flags & TTL and (flags & LEASE or number not in TTL_MS)):
                raise Damage("an invalid lease or time to live")
            ttl_ms = number if flags & TTL else 0
            steps.append(Step(kind, key, None, value, bool(flags & NUMBERED), increments, ttl_ms))
        elif kind == NESTED:
            steps.append(Step(kind, value=reader.string()))
        else:
            steps.append(Step(kind, *_read_keys(reader)))
            reader.take(4 if kind == GET else 0)
    return steps


def _read_parts(data: bytes, depth: int) -> list[Step]:
    """The conditions and steps of all branches."""
    if depth > DEPTH_MAX:
        raise ValueError("too large")
    reader, lists = Reader(data), [b""] * 3
    with contextlib.suppress(Damage):  # nodes take a list that ends too late as empty
        for index in range(3):
            lists[index] = reader.string()
    when = Reader(lists[0])
    steps = read_steps(lists[1]) + read_steps(lists[2])
    parts = list(steps)
    while when.left:
        target, relation = when.integer(1), when.integer(1)
        parts.append(Step(0, *_read_keys(when)))
        when.take(when.integer(4) if target == 1 else 8)
        if not (1 <= target <= 6 and 1 <= relation <= 6):
            raise Damage("an unknown condition")
    if len(data) != 12 + sum(map(len, lists)):
        raise Damage("bytes follow the transaction")
    for step in steps:
        if step.kind == NESTED:
            parts += _read_parts(step.value, depth + 1)
    return parts


def check_transaction(data: bytes) -> None:
    """Raise ValueError: "bad request" or "too large", as the database says."""
    try:
        parts = _read_parts(data, 1)
    except Damage:
        raise ValueError("bad request") from None
    ranges = [part for part in parts if part.stop is not None]
    keys = [part.key for part in parts if part.stop is None and part.kind != NESTED]
    if (
        len(parts) > PARTS_MAX
        or len(ranges) > RANGES_MAX
        or any(len(key) > KEY_BYTES_MAX for key in keys)
        or any(len(each.key) > KEY_BYTES_MAX - 20 for each in parts if each.numbered)
        or any(max(len(each.key), len(each.stop or b"")) > KEY_BYTES_MAX + 1 for each in ranges)
    ):
        raise ValueError("too large")
    if any(not key or key.startswith(STATE_PREFIX) for key in keys) or any(
        each.key.startswith(SYSTEM_PREFIX)
        for each in parts
        if each.stop is not None or each.numbered
    ):
        raise ValueError("bad request")
