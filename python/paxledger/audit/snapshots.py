"""Snapshot files (docs/spec/chain-format.md)."""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import BinaryIO

from .block_files import crc32c
from .checkpoints import Checkpoint
from .merkle import Frontier
from .reader import Damage, Reader
from .tree import STATE_PREFIX, Entry, tree_digest

SNAPSHOT_FRAME = struct.Struct("<4sIQQIII")


@dataclass
class Snapshot:
    """What a snapshot says about the history."""

    checkpoint: Checkpoint
    head: bytes = b""  # the hash of the block at its height
    summaries: dict[int, bytes] = field(default_factory=dict)  # its `chain/` entries, by height

    def frontier(self, height: int) -> Frontier:
        """Return the Merkle tree over the blocks up to a height of `summaries`."""
        hashes = self.summaries.get(height, b"")
        return Frontier(height, [hashes[32 * n : 32 * n + 32] for n in range(height.bit_count())])


def _pieces(file: BinaryIO, height: int) -> Iterator[bytes]:
    start, size = file.tell(), file.seek(0, os.SEEK_END)
    file.seek(start)
    while True:
        offset, header = file.tell(), file.read(SNAPSHOT_FRAME.size)
        if len(header) < SNAPSHOT_FRAME.size:
            raise Damage("the snapshot is truncated", offset)
        *place, length, piece_crc, header_crc = SNAPSHOT_FRAME.unpack(header)
        if place != [b"PXLS", 1, height, offset] or header_crc != crc32c(header[:-4]):
            raise Damage("the header of a frame is wrong", offset)
        piece = file.read(min(length, size))  # read() allocates all that it is asked for
        if len(piece) < length or piece_crc != crc32c(piece):
            raise Damage("the checksum of a piece is wrong", offset)
        if not piece:
            break
        yield piece
    if file.read(1):
        raise Damage("bytes follow the last frame", offset + SNAPSHOT_FRAME.size)


def _entries(pieces: Iterator[bytes], snapshot: Snapshot) -> Iterator[Entry]:
    """Yield all entries, and copy those about the history to `snapshot`."""
    for reader in map(Reader, pieces):
        while reader.left:
            entry = Entry.read(reader)
            if entry.key == STATE_PREFIX + b"engine":
                snapshot.head = entry.value[:32]
            elif entry.key[:-8] == STATE_PREFIX + b"chain/":
                snapshot.summaries[int.from_bytes(entry.key[-8:], "big")] = entry.value
            yield entry


def read_snapshot(file: BinaryIO, height: int) -> Snapshot:
    """Verify a snapshot file against the checkpoint in it. Raises Damage."""
    pieces = _pieces(file, height)
    snapshot = Snapshot(Checkpoint.decode(next(pieces, b"")))
    state = tree_digest(_entries(pieces, snapshot))
    chain = snapshot.frontier(height).root()
    if snapshot.checkpoint != Checkpoint(snapshot.checkpoint.cluster, height, chain, state):
        raise Damage("the entries of the snapshot do not match its checkpoint")
    return snapshot
