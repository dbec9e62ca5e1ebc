"""The names of the first release's auditor, and its unsigned checkpoints."""

from __future__ import annotations

import importlib
import re
import sys
import warnings
from collections.abc import Sequence
from types import FrameType
from typing import Any

from .blocks import Head, genesis
from .nodes import NodeAudit

# The module that each name is in now.
MOVED = {
    name: module
    for module, names in {
        "blocks": "COMMAND KEY_BYTES_MAX KINDS VALUE_BYTES_MAX WORK_BITS_MAX split_ops",
        "block_files": "BLOCK_BYTES_MAX FILE_HEADER FILE_NAME FRAME_HEADER SECTOR_BYTES "
        "BrokenFrame FileHeader is_interrupted_write read_file_header read_frames",
        "merkle": "merkle_node",
        "nodes": "Problem compare_nodes find_nodes",
    }.items()
    for name in names.split()
}
_CHECKPOINT = re.compile(r"paxledger/checkpoint/1 ([0-9a-f]{16}) (0|[1-9]\d{0,19}) ([0-9a-f]{64})")

_warned: set[str] = set()


def warn(old: str, successor: str) -> None:
    """Warn once that a name is deprecated, at the line of the program that used it."""
    if old in _warned:
        return
    level, imports = 1, ("importlib.", "_frozen_importlib")
    frame: FrameType | None = sys._getframe()
    while frame and (name := f"{frame.f_globals.get('__name__')}.").startswith(
        (f"{__package__}.", *imports)
    ):
        level += not name.startswith(imports)  # `warnings` skips the frames of imports itself
        frame = frame.f_back
    warnings.warn(f"{old} is deprecated; use {successor}", DeprecationWarning, stacklevel=level)
    _warned.add(old)


def moved(name: str) -> Any:
    """Return a name of `MOVED`."""
    warn(f"audit.{name}", f"audit.{MOVED[name]}.{name}")
    return getattr(importlib.import_module(f".{MOVED[name]}", __package__), name)


def member(owner: object, name: str) -> int:
    """Return `Head.timestamp` or `NodeAudit.octets`. Raises AttributeError."""
    if name == "timestamp" and isinstance(owner, Head):
        warn("Head.timestamp", "Block.timestamp")
        return owner._timestamp
    if name == "octets" and isinstance(owner, NodeAudit):
        warn("NodeAudit.octets", "the sizes of the files")
        return sum(file.stat().st_size for file in owner.path.glob("blocks/*.blocks"))
    raise AttributeError(f"{type(owner).__name__!r} object has no attribute {name!r}")


def check_checkpoint(audits: Sequence[NodeAudit], text: str) -> str | None:
    """Return why the chains do not have the block that an unsigned checkpoint names, or None."""
    found = _CHECKPOINT.fullmatch(text.strip())
    if found is None:
        return "this is no checkpoint of version 1"
    cluster, height, head = int(found[1], 16), int(found[2]), bytes.fromhex(found[3])
    if any(audit.cluster not in (None, cluster) for audit in audits):
        return f"the checkpoint is of cluster {cluster:016x}"
    if height == 0:
        return None if head == genesis(cluster) else "the checkpoint has a wrong genesis"
    having = [audit for audit in audits if height in audit.hashes]
    for audit in having:
        if (known := audit.hashes[height]) != head:
            return f"{audit.path} has {known.hex()} at height {height}, expected {head.hex()}"
    return None if having else f"no node has an intact block {height}"
