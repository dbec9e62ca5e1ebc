"""Tells which format a directory has, and how to read its blocks."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from . import blocks, format_1
from .block_files import FILE_NAME, crc32c, read_file_header, read_frames
from .blocks import FORMAT_VERSION, Block, Command
from .compressed_files import as_plain
from .reader import Damage, OtherFormat

DIRECTORY_VERSIONS = (3, 4, 5, 6, 7, 8)  # they have the same chain


@dataclass(frozen=True)
class ChainFormat:
    """The readers for one chain."""

    version: int = FORMAT_VERSION
    decode_block: Callable[[bytes], Block] = blocks.decode_block
    parse_command: Callable[[bytes], Command] = blocks.parse_command


CHAIN_FORMATS: dict[int, Callable[[], ChainFormat]] = {
    1: lambda: ChainFormat(1, format_1.BlockDecoder(), format_1.parse_command),
    FORMAT_VERSION: ChainFormat,
}


def _directory_version(root: Path) -> int | None:
    """Return what an intact identity says."""
    path = root / "identity"
    data = path.read_bytes() if path.exists() else b""
    found = re.fullmatch(rb"(paxledger-data-directory (\d+)\n.*)crc32c (\w{8})\n", data, re.DOTALL)
    if not found or found[3] != b"%08x" % crc32c(found[1]):
        return None
    if b"\nstate upgrading\n" in data:
        raise OtherFormat(f"{root}: its upgrade was interrupted; `paxledger upgrade` completes it")
    if len(found[2]) > 20:  # int() refuses thousands of digits
        version = f"{found[2][:20].decode()}..."
        raise OtherFormat.of(f"{root}: the directory", version, DIRECTORY_VERSIONS[-1])
    return int(found[2])


def _first_block_version(root: Path) -> int | None:
    """Return the version of the first block, if its checksum is right."""
    folder = root / "blocks" if (root / "blocks").is_dir() else root
    paths = sorted(path for path in folder.iterdir() if FILE_NAME.fullmatch(path.name))
    if not paths:
        return None
    with contextlib.suppress(Damage, FileNotFoundError), as_plain(paths[0].open("rb")) as file:
        size = file.seek(0, os.SEEK_END)
        file.seek(0)
        read_file_header(file)
        for _, _, block in read_frames(file, size):
            return int.from_bytes(block[:2], "little")
    return None


def find_format(root: Path) -> ChainFormat:
    """Return the format of a data directory or an archive. Raises OtherFormat or OSError."""
    directory = _directory_version(root)
    if directory in DIRECTORY_VERSIONS:
        return ChainFormat()
    if directory not in (None, 1):
        raise OtherFormat.of(f"{root}: the directory", directory, DIRECTORY_VERSIONS[-1])
    version = _first_block_version(root) or directory or FORMAT_VERSION
    if version not in CHAIN_FORMATS:
        raise OtherFormat.of(f"{root}: the chain", version, FORMAT_VERSION)
    return CHAIN_FORMATS[version]()
