"""The frames and checksums of block files (docs/spec/chain-format.md)."""

from __future__ import annotations

import array
import re
import struct
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from typing import BinaryIO

from .reader import Damage

FILE_HEADER = struct.Struct("<4sHHQQ32sI")
FRAME_HEADER = struct.Struct("<4sIQII")
FILE_NAME = re.compile(r"[0-9]{20}\.blocks")
SECTOR_BYTES = 512
BLOCK_BYTES_MAX = 1 << 28


# ---- CRC-32C (Castagnoli), reflected, two bytes at a step


def _shifted(crc: int) -> int:
    """Return the CRC register after its lowest byte was shifted out."""
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


_CRC_OF_ONE = [_shifted(byte) for byte in range(256)]
# What two bytes do to a register that held nothing else: the lower one passes twice.
_CRC_OF_TWO = [
    _CRC_OF_ONE[(low ^ high) & 0xFF] ^ (low >> 8) for high in range(256) for low in _CRC_OF_ONE
]


def crc32c(data: bytes) -> int:
    """Return the checksum that frames have on disk (RFC 3720).

    >>> hex(crc32c(b"123456789"))
    '0xe3069283'
    """
    table = _CRC_OF_TWO
    even = len(data) & ~1
    pairs = array.array("H", data[:even])
    if sys.byteorder == "big":
        pairs.byteswap()
    crc = 0xFFFFFFFF
    for pair in pairs:
        crc = table[(crc ^ pair) & 0xFFFF] ^ (crc >> 16)
    for byte in data[even:]:
        crc = _shifted(crc ^ byte)
    return crc ^ 0xFFFFFFFF


# ---- block files


class BrokenFrame(Damage):
    """A frame or file header that is not whole, or whose checksums are wrong."""

    def __init__(self, text: str, offset: int, frame: int, height: int = 0) -> None:
        super().__init__(text, offset, height)
        self.frame = frame  # where the frame starts in the file


@dataclass(frozen=True)
class FileHeader:
    """What a block file says about itself."""

    cluster: int
    first_height: int
    previous: bytes  # hash of the block before the first one, or genesis


def read_file_header(file: BinaryIO) -> FileHeader:
    """Read the header that a block file starts with. Raises BrokenFrame, or Damage."""
    data = file.read(FILE_HEADER.size)
    if len(data) < FILE_HEADER.size:
        raise BrokenFrame(f"a file of {len(data)} bytes, not even a whole header", 0, 0)
    magic, version, reserved, cluster, first, previous, crc = FILE_HEADER.unpack(data)
    if magic != b"PXLK":
        raise BrokenFrame(f"begins with {magic!r}, expected b'PXLK'", 0, 0)
    if crc != crc32c(data[:-4]):
        raise BrokenFrame("the checksum of the file header is wrong", FILE_HEADER.size - 4, 0)
    if version != 1 or reserved != 0:
        raise Damage(f"block file format version {version}.{reserved}, expected 1.0", 4)
    return FileHeader(cluster, first, previous)


def read_frames(file: BinaryIO, size: int) -> Iterator[tuple[int, int, bytes]]:
    """Yield the offset, the height and the block of each frame from here to `size`.

    Raises BrokenFrame, its offset counted in the file.
    """
    offset = file.tell()
    while offset < size:
        data = file.read(FRAME_HEADER.size)
        if len(data) < FRAME_HEADER.size:
            raise BrokenFrame("the file ends within the header of a frame", offset, offset)
        magic, length, height, block_crc, header_crc = FRAME_HEADER.unpack(data)
        if magic != b"PXLF":
            raise BrokenFrame(f"a frame begins with {magic!r}, expected b'PXLF'", offset, offset)
        if header_crc != crc32c(data[:-4]):
            raise BrokenFrame("the checksum of a frame's header is wrong", offset + 20, offset)
        if length > BLOCK_BYTES_MAX:
            text = f"a block of {length} bytes, at most {BLOCK_BYTES_MAX}"
            raise BrokenFrame(text, offset + 4, offset, height)
        block = file.read(length)
        if len(block) < length:
            raise BrokenFrame("the file ends within a frame", offset, offset, height)
        if block_crc != crc32c(block):
            at = offset + FRAME_HEADER.size
            raise BrokenFrame("the checksum of a block is wrong", at, offset, height)
        yield offset, height, block
        offset += FRAME_HEADER.size + length


def is_interrupted_write(data: bytes, offset: int) -> bool:
    """Whether a broken frame may be a write that never completed.

    `data` is everything from the frame to the end of the last file, `offset` is where they start in
    it. Such a write leaves the file too short, or a disk sector zero; and nothing whole follows.
    An attacker gains nothing by imitating one, since truncating the file has the same effect.
    """
    for found in re.finditer(b"PXLF", data[1:]):
        header = data[found.start() + 1 :][: FRAME_HEADER.size]
        if len(header) == FRAME_HEADER.size:
            (crc,) = struct.unpack("<I", header[-4:])
            if crc == crc32c(header[:-4]):
                return False
    header = data[: FRAME_HEADER.size]
    if len(header) < FRAME_HEADER.size:
        return True
    magic, length, _, _, crc = FRAME_HEADER.unpack(header)
    if crc == crc32c(header[:-4]) and magic == b"PXLF" and FRAME_HEADER.size + length > len(data):
        return True
    at = 0
    while at < len(data):
        until = at + SECTOR_BYTES - (offset + at) % SECTOR_BYTES
        if not any(data[at:until]):
            return True
        at = until
    return False
