"""Paths as people type them."""

from __future__ import annotations

import os
from pathlib import Path

from paxledger.errors import BadRequest


def typed_path(path: str | os.PathLike[str], what: str) -> Path:
    """Return a path with `~` expanded, unless a folder has that name. Raises BadRequest."""
    text = os.fsdecode(path)
    if not text:
        raise BadRequest(f"{what} must not be empty")
    first = text.partition("/")[0]
    if first.startswith("~") and not os.path.lexists(first):
        try:
            return Path(text).expanduser()
        except RuntimeError:
            pass  # No user has that name, so it is an ordinary path.
    return Path(text)


def names_file(address: str) -> bool:
    """Return whether a text is the path of a configuration, and not a list of addresses."""
    if address.endswith((".yaml", ".yml", ".credentials")):
        return True
    if "://" in address:
        return False
    return "/" in address or (":" not in address and os.path.lexists(address))
