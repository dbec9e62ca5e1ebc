"""Reads files from a path or a pipe, and text as editors save it."""

from __future__ import annotations

import codecs
import sys
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import BinaryIO

from .reader import OtherFormat

STANDARD_INPUT = Path("/dev/stdin")


def open_input(path: Path) -> AbstractContextManager[BinaryIO]:
    """Open a file for reading. Raises OSError."""
    if path != STANDARD_INPUT:
        return path.open("rb")
    if sys.stdin is None:
        raise OSError("cannot read standard input: it is closed")
    return nullcontext(sys.stdin.buffer)


def read_lines(path: Path) -> list[str]:
    """Return the lines that are neither blank nor a comment, each stripped and with its LF."""
    with open_input(path) as file:
        data = file.read()
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        data = data.decode("utf-16", errors="replace").encode()
    lines = data.removeprefix(codecs.BOM_UTF8).splitlines()
    texts = (line.decode(errors="surrogateescape").strip(" \t\xa0") for line in lines)
    return [f"{text}\n" for text in texts if text and not text.startswith("#")]


def read_note(path: Path) -> str:
    """Return a signed note, which may follow the keys, as in the trust file of a client."""
    lines = read_lines(path)
    if lines and lines[0].startswith("paxledger/trust/"):
        version = lines.pop(0).strip().removeprefix("paxledger/trust/")
        if version != "1":
            raise OtherFormat.of(f"{path}: the trust file", version, 1)
    if len(lines) > 1 and lines[1].startswith("node-"):
        origins = [at for at, line in enumerate(lines) if line.startswith("paxledger/")]
        lines = lines[origins[1] :] if len(origins) > 1 else []
    body = next((at for at, line in enumerate(lines) if line.startswith("—")), len(lines))
    return "".join([*lines[:body], "\n", *lines[body:]])
