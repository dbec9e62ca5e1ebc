"""Proofs and receipts (docs/spec/proof-format.md)."""

from __future__ import annotations

from dataclasses import dataclass
from hashlib import sha256

from .checkpoints import Checkpoint, ClusterKeys
from .reader import Damage, Reader
from .transactions import read_steps
from .tree import STATE_PREFIX, Entry, KeyRange, verify_range

RECEIPT_MAGIC = b"paxledger/receipt/1\n"
TRANSACTION_RECEIPT_MAGIC = b"paxledger/receipt/2\n"  # its value is the writes, its key empty
INCREMENT_RECEIPT_MAGIC = b"paxledger/receipt/3\n"  # the same, if a write is an increment
RECEIPT_PREFIX = STATE_PREFIX + b"receipt/"


@dataclass(frozen=True)
class Proof:
    """All entries of a range at a checkpoint, whose signatures are not checked yet."""

    checkpoint: Checkpoint
    range: KeyRange
    entries: list[Entry]
    consistency: bytes

    @classmethod
    def decode(cls, data: bytes) -> Proof:
        """Read a proof, and verify its entries against its checkpoint. Raises Damage."""
        reader = Reader(data)
        note, start, end, tree, consistency = (reader.string() for _ in range(5))
        reader.finish()
        checkpoint = Checkpoint.parse(note.decode(errors="surrogateescape"))
        keys = KeyRange(start, end)
        return cls(checkpoint, keys, verify_range(tree, checkpoint.state, keys), consistency)


@dataclass(frozen=True)
class Receipt:
    """A write that a majority of the nodes has signed."""

    key: bytes
    value: bytes
    revision: int
    height: int  # of the block with the write
    timestamp: int  # microseconds since 1970, by the leader's clock
    checkpoint: Checkpoint
    signers: list[str]


def verify_receipt(data: bytes, keys: ClusterKeys) -> Receipt:
    """Return the write that the bytes of a receipt file prove. Raises Damage."""
    if not data.startswith((RECEIPT_MAGIC, TRANSACTION_RECEIPT_MAGIC, INCREMENT_RECEIPT_MAGIC)):
        raise Damage("not a receipt of version 1, 2 or 3")
    reader = Reader(data[len(RECEIPT_MAGIC) :])
    value, proof = reader.string(), Proof.decode(reader.take(reader.left))
    signers = proof.checkpoint.verify(keys)
    name = proof.range.start
    is_receipt = name[:-8] == RECEIPT_PREFIX and proof.range.end == name + b"\0"
    if not is_receipt or not proof.entries or proof.consistency:
        raise Damage("the proof is not that of one receipt entry")
    record = Reader(proof.entries[0].value)
    timestamp, height = record.integer(8), record.integer(8)
    if record.take(32) != sha256(value).digest():
        raise Damage("the value is not the one that was written")
    key, revision = record.take(record.left), int.from_bytes(name[-8:], "big")
    is_transaction = not data.startswith(RECEIPT_MAGIC)
    if key.startswith(STATE_PREFIX + b"transaction/") != is_transaction:
        raise Damage("the receipt is of another kind of write")
    increments = is_transaction and any(step.increments for step in read_steps(value))
    if data.startswith(INCREMENT_RECEIPT_MAGIC) != increments:
        raise Damage("the version of the receipt does not match its writes")
    return Receipt(
        b"" if is_transaction else key,
        value,
        revision,
        height,
        timestamp,
        proof.checkpoint,
        signers,
    )
