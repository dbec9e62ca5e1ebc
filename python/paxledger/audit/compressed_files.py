"""Reads a compressed block file as the plain one that it was (docs/spec/chain-format.md)."""

from __future__ import annotations

import ctypes
import ctypes.util
import functools
import importlib
import io
import os
import struct
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, BinaryIO

from .block_files import crc32c

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

_HEADER = struct.Struct("<8sQQ32xI")
_MAGIC_AND_VERSION = b"PXLK\x02\0\0\0"
_PIECE_BYTES_MAX = 16 << 20

# Takes a Zstandard frame and the size of its content. Gives fewer bytes if the frame is damaged.
Decompress = Callable[[bytes, int], bytes]


def _of_python() -> Decompress:
    zstd = importlib.import_module("compression.zstd")

    def decompress(frame: bytes, size: int) -> bytes:
        decoder = zstd.ZstdDecompressor()
        try:
            content: bytes = decoder.decompress(frame, size + 1)
        except zstd.ZstdError:
            return b""
        return content if decoder.eof and not decoder.unused_data else b""

    return decompress


def _of_system() -> Decompress:
    name = "libzstd.so.1" if sys.platform == "linux" else ctypes.util.find_library("zstd")
    function = ctypes.CDLL(name or "libzstd").ZSTD_decompress
    function.argtypes = [ctypes.c_char_p, ctypes.c_size_t] * 2
    function.restype = ctypes.c_size_t

    def decompress(frame: bytes, size: int) -> bytes:
        content = ctypes.create_string_buffer(size)
        return content.raw if function(content, size, frame, len(frame)) == size else b""

    return decompress


@functools.cache
def _decompressor() -> Decompress:
    try:
        return _of_python()
    except ImportError:
        pass
    try:
        return _of_system()
    except OSError as error:
        raise OSError(f"compressed block files need Python 3.14 or libzstd: {error}") from None


class _CompressedFile(io.RawIOBase):
    """A damaged piece reads as bytes of 255, so that the checksums of its frames fail."""

    def __init__(self, file: BinaryIO, size: int, piece_bytes: int) -> None:
        self._file = file
        self._stored = file.seek(0, os.SEEK_END)
        self._size = size
        self._piece_bytes = piece_bytes
        self._count = -(-size // piece_bytes)
        self._position = 0
        self._last = (-1, b"")

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        self._position = offset + (0, self._position, self._size)[whence]
        return self._position

    def _end_of(self, index: int) -> int:
        if index < 0:
            return _HEADER.size + 8 * self._count
        self._file.seek(_HEADER.size + 8 * index)
        return int.from_bytes(self._file.read(8), "little")

    def _piece(self, index: int) -> bytes:
        size = min(self._piece_bytes, self._size - index * self._piece_bytes)
        start, end = self._end_of(index - 1), self._end_of(index)
        is_inside = end == self._stored if index + 1 == self._count else end < self._stored
        content = b""
        if is_inside and 0 < end - start <= 2 * _PIECE_BYTES_MAX:
            self._file.seek(start)
            content = _decompressor()(self._file.read(end - start), size)
        return content if len(content) == size else b"\xff" * size

    def readinto(self, buffer: WriteableBuffer) -> int:
        if self._position >= self._size:
            return 0
        index, start = divmod(self._position, self._piece_bytes)
        if self._last[0] != index:
            self._last = (index, self._piece(index))
        target = memoryview(buffer)
        data = self._last[1][start : start + len(target)]
        target[: len(data)] = data
        self._position += len(data)
        return len(data)

    def close(self) -> None:
        self._file.close()
        super().close()


def as_plain(file: BinaryIO) -> BinaryIO:
    """Return the file itself, unless it has the header of a compressed one."""
    header = file.read(_HEADER.size)
    file.seek(0)
    if len(header) < _HEADER.size:
        return file
    start, size, piece_bytes, crc = _HEADER.unpack(header)
    is_valid = crc == crc32c(header[:-4]) and size < 1 << 32 and 0 < piece_bytes <= _PIECE_BYTES_MAX
    if start != _MAGIC_AND_VERSION or not is_valid:
        return file
    return io.BufferedReader(_CompressedFile(file, size, piece_bytes))
