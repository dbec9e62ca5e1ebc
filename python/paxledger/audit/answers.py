"""Answers about the past that a majority has signed (docs/spec/proof-format.md)."""

from __future__ import annotations

import base64
from dataclasses import dataclass

from .blocks import tagged_sha256
from .checkpoints import ClusterKeys, read_signatures, signers_of
from .reader import Damage, Reader

ANSWER_MAGIC = b"paxledger/answer/1\n"
_DOMAIN = "paxledger/answer/1"


@dataclass(frozen=True)
class Row:
    """A change, or the difference of a key. None is an absent key, and `before` in a history."""

    key: bytes
    revision: int
    timestamp: int
    user: bytes
    before: bytes | None
    after: bytes | None


@dataclass(frozen=True)
class Answer:
    """The question, its rows, and who signed both."""

    is_history: bool  # Otherwise the rows are differences.
    start: bytes
    stop: bytes  # empty if the range has no end
    user: bytes | None
    limit: int | None
    since: int
    until: int
    rows: list[Row]
    signers: list[str]


def _read_side(reader: Reader) -> bytes | None:
    if not reader.integer(1):
        return None
    reader.take(32)
    return reader.string()


def _read_row(reader: Reader) -> Row:
    fields = reader.string(), reader.integer(8), reader.integer(8), reader.string()
    reader.take(1)
    return Row(*fields, _read_side(reader), _read_side(reader))


def verify_answer(data: bytes, keys: ClusterKeys) -> Answer:
    """Check a file of `history --save` or `diff --save`. Raises Damage."""
    reader = Reader(data)
    if reader.take(len(ANSWER_MAGIC)) != ANSWER_MAGIC:
        raise Damage("not the proof of an answer")
    text, _, lines = reader.string().decode(errors="surrogateescape").partition("\n\n")
    question, revisions = reader.string(), reader.take(16)
    digest = tagged_sha256(_DOMAIN, bytes(32) + question + revisions)
    rows = []
    while reader.left:
        start = reader.offset
        rows.append(_read_row(reader))
        digest = tagged_sha256(_DOMAIN, digest + data[start : reader.offset])
    if text != f"paxledger/{keys.cluster:016x}\nanswer {base64.b64encode(digest).decode()}":
        raise Damage(
            "the answer is not the one that was signed, or the keys are of another cluster"
        )
    signers = signers_of(f"{text}\n", read_signatures(lines), keys, "the answer")

    asked = Reader(question)
    flags, first, stop = asked.integer(1), asked.string(), asked.string()
    asked.take(34)  # Skip the two moments.
    user, limit = asked.string(), asked.integer(8)
    asked.finish()
    since, until = (int.from_bytes(revisions[at : at + 8], "little") for at in (0, 8))
    terms = user if flags & 2 else None, None if limit == 2**64 - 1 else limit
    return Answer(bool(flags & 1), first, stop, *terms, since, until, rows, signers)
