"""The files of a stopped node as bytes: where things stand in them, damaging and forging them.

Written after docs/spec/chain-format.md and log-format.md; nothing of Paxledger is used.
"""

from __future__ import annotations

import dataclasses
import hashlib
import io
import os
import struct
import subprocess
from collections.abc import Callable
from pathlib import Path

SECTOR = 512
FILE_HEADER = 60
FRAME_HEADER = 24
BLOCK_HEADER = 116
COMMAND_HEADER = 40
SNAPSHOT_FRAME_HEADER = 36


@dataclasses.dataclass(frozen=True)
class Frame:
    """One block in a block file."""

    file: Path
    offset: int
    height: int
    block: bytes

    @property
    def end(self) -> int:
        return self.offset + FRAME_HEADER + len(self.block)


def is_compressed(file: Path) -> bool:
    with file.open("rb") as stream:
        return stream.read(6) == b"PXLK\2\0"


def plain_bytes(file: Path) -> bytes:
    """The content of any file, and of a compressed block file what it was before."""
    data = file.read_bytes()
    if not data.startswith(b"PXLK\2\0"):
        return data
    size, piece = struct.unpack_from("<QQ", data, 8)
    pieces = data[FILE_HEADER + 8 * -(-size // piece) :]
    return subprocess.run(["zstd", "-d"], input=pieces, capture_output=True, check=True).stdout


def _decompress(file: Path) -> None:
    if is_compressed(file):
        file.write_bytes(plain_bytes(file))


def frames(directory: Path) -> list[Frame]:
    """All blocks of a node, in height order."""
    found = []
    for file in sorted((directory / "blocks").glob("*.blocks")):
        data = plain_bytes(file)
        offset = FILE_HEADER
        while offset < len(data):
            magic, length, height = struct.unpack_from("<4sIQ", data, offset)
            assert magic == b"PXLF", (file, offset)
            start = offset + FRAME_HEADER
            found.append(Frame(file, offset, height, data[start : start + length]))
            offset = start + length
    return found


@dataclasses.dataclass(frozen=True)
class LogFrame:
    """One frame of the log."""

    file: Path
    offset: int
    kind: int
    sequence: int
    payload_bytes: int


def log_frames(file: Path) -> list[LogFrame]:
    """The frames of one log segment, up to the sectors that it has not written."""
    found = []
    data = file.read_bytes()
    offset = 0
    while data[offset : offset + 4] == b"PXLB" and data[offset + SECTOR - 1] == data[SECTOR - 1]:
        kind, length, sequence = struct.unpack_from("<4xB3xIQ", data, offset)
        found.append(LogFrame(file, offset, kind, sequence, length))
        offset += -(-(28 + length) // (SECTOR - 1)) * SECTOR
    return found


def synced_height(directory: Path) -> int:
    """The height up to which the log says that the block files were synced."""
    height = 0
    for file in sorted((directory / "log").glob("*.log")):
        data = file.read_bytes()
        for frame in log_frames(file):
            # What stands within the first sector is in one piece.
            payload = data[frame.offset + 28 : frame.offset + SECTOR - 1]
            if frame.kind == 1:
                height = max(height, struct.unpack_from("<Q", payload, 40)[0])
            elif frame.kind == 3:
                height = max(height, struct.unpack_from("<Q", payload, 16)[0])
    return height


def lose_unsynced_blocks(directory: Path) -> int:
    """What a power loss may do to the block files of a killed node. Gives the blocks lost."""
    synced = synced_height(directory)
    lost = [frame for frame in frames(directory) if frame.height > synced]
    for frame in reversed(lost):
        _decompress(frame.file)
        os.truncate(frame.file, frame.offset)
        if frame.offset == FILE_HEADER:
            frame.file.unlink()
    return len(lost)


def flip(file: Path, offset: int, is_stored: bool = False) -> None:
    """Changes one byte; of the plain ones, unless the offset is one of the file as it is stored."""
    if not is_stored:
        _decompress(file)
    with file.open("r+b") as stream:
        stream.seek(offset)
        (byte,) = stream.read(1)
        stream.seek(offset)
        stream.write(bytes([byte ^ 0x41]))


# --- forging


def _crc32c_table() -> list[int]:
    table = []
    for byte in range(256):
        for _ in range(8):
            byte = (byte >> 1) ^ (0x82F63B78 if byte & 1 else 0)
        table.append(byte)
    return table


_TABLE = _crc32c_table()


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = (crc >> 8) ^ _TABLE[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


def merkle_root(entries: list[bytes]) -> bytes:
    if not entries:
        return hashlib.sha256(b"").digest()
    if len(entries) == 1:
        return hashlib.sha256(b"\x00" + entries[0]).digest()
    split = 1 << ((len(entries) - 1).bit_length() - 1)
    halves = merkle_root(entries[:split]) + merkle_root(entries[split:])
    return hashlib.sha256(b"\x01" + halves).digest()


def block_hash(block: bytes) -> bytes:
    return hashlib.sha256(b"paxledger/block/2\x00" + block[:BLOCK_HEADER]).digest()


def commands(block: bytes) -> list[bytes]:
    found = []
    offset = BLOCK_HEADER
    while offset < len(block):
        (length,) = struct.unpack_from("<I", block, offset)
        found.append(block[offset + 4 : offset + 4 + length])
        offset += 4 + length
    return found


def rebuild(block: bytes, previous: bytes, entries: list[bytes]) -> bytes:
    """The block with other commands and another block before it, consistent in itself."""
    head = block[:4] + struct.pack("<I", len(entries)) + block[8:52] + previous
    ops = b"".join(struct.pack("<I", len(entry)) + entry for entry in entries)
    return head + merkle_root(entries) + ops


def forge(directory: Path, change: Callable[[bytes], bytes]) -> int:
    """Rewrites the history of a stopped node: each command becomes what `change` makes of it.

    All hashes, links and checksums are made right again. Gives the height of the first block that
    is different now. `change` must keep the length of the command.
    """
    first_changed = 0
    previous: bytes | None = None
    for file in (directory / "blocks").glob("*.blocks"):
        _decompress(file)
    for frame in frames(directory):
        entries = commands(frame.block)
        changed = [change(entry) for entry in entries]
        assert [len(entry) for entry in changed] == [len(entry) for entry in entries]
        if previous is None:
            previous = frame.block[52:84]
        block = rebuild(frame.block, previous, changed)
        previous = block_hash(block)
        if block == frame.block:
            continue
        first_changed = first_changed or frame.height
        head = struct.pack("<4sIQI", b"PXLF", len(block), frame.height, crc32c(block))
        with frame.file.open("r+b") as stream:
            stream.seek(frame.offset)
            stream.write(head + struct.pack("<I", crc32c(head)) + block)
    _renew_file_headers(directory)
    return first_changed


def _renew_file_headers(directory: Path) -> None:
    hashes = {frame.height: block_hash(frame.block) for frame in frames(directory)}
    for file in sorted((directory / "blocks").glob("*.blocks")):
        head = bytearray(file.read_bytes()[: FILE_HEADER - 4])
        (first,) = struct.unpack_from("<Q", head, 16)
        if first > 1:
            head[24:56] = hashes[first - 1]
        with file.open("r+b") as stream:
            stream.write(bytes(head) + struct.pack("<I", crc32c(bytes(head))))


def _tree_digest(leaves: list[tuple[str, bytes]]) -> bytes:
    """The digest of sorted leaves, each with the bits of its key (proof-format.md)."""
    if len(leaves) == 1:
        return leaves[0][1]
    position = len(os.path.commonprefix([leaves[0][0], leaves[-1][0]]))
    left, right = ([leaf for leaf in leaves if leaf[0][position] == bit] for bit in "01")
    head = struct.pack("<BH", 3, position)
    return hashlib.sha256(head + _tree_digest(left) + _tree_digest(right)).digest()


def forge_snapshot(file: Path, old: bytes, new: bytes) -> None:
    """Replaces bytes by as many others, and makes the state digest and checksums right again."""
    data = bytearray(file.read_bytes().replace(old, new))
    pieces, offset = [], 0
    while offset < len(data):
        start = offset + SNAPSHOT_FRAME_HEADER
        offset = start + struct.unpack_from("<I", data, offset + 24)[0]
        pieces.append((start, offset))
    entries, leaves = io.BytesIO(b"".join(data[start:end] for start, end in pieces[1:])), []
    while length := entries.read(4):
        key, numbers = entries.read(*struct.unpack("<I", length)), entries.read(24)
        value = hashlib.sha256(entries.read(*struct.unpack("<I", entries.read(4)))).digest()
        bits = "".join(f"1{byte:08b}" for byte in key) + "0"
        leaves.append((bits, hashlib.sha256(b"\2" + length + key + numbers + value).digest()))
    struct.pack_into("32s", data, SNAPSHOT_FRAME_HEADER + 48, _tree_digest(leaves))
    for start, end in pieces:
        struct.pack_into("<I", data, start - 8, crc32c(bytes(data[start:end])))
        head = bytes(data[start - SNAPSHOT_FRAME_HEADER : start - 4])
        struct.pack_into("<I", data, start - 4, crc32c(head))
    file.write_bytes(data)
