"""Wraps the auditor with the names, format and unsigned checkpoints of the first release."""

from __future__ import annotations

import functools
import re
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from . import block_files, blocks, compat, formats, nodes, program
from .blocks import Head, genesis
from .deprecation import old_keywords, warn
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


def moved(name: str) -> Any:
    """Return a name of `MOVED`, as the `__getattr__` of the package."""
    if name not in MOVED:
        raise AttributeError(f"module {__package__!r} has no attribute {name!r}")
    warn(f"audit.{name}", f"audit.{MOVED[name]}.{name}")
    return getattr(sys.modules[f"{__package__}.{MOVED[name]}"], name)


def member(owner: object, name: str) -> Any:
    """Return `Head.timestamp` or `NodeAudit.octets`, as the `__getattr__` of both."""
    if name == "timestamp" and isinstance(owner, Head):
        warn("Head.timestamp", "Block.timestamp")
        return owner._timestamp
    if name == "octets" and isinstance(owner, NodeAudit):
        warn("NodeAudit.octets", "the sizes of the files")
        return sum(file.stat().st_size for file in owner.path.glob("blocks/*.blocks"))
    return object.__getattribute__(owner, name)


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


def install(package: dict[str, Any]) -> None:
    """Wrap the modules of the auditor, and the names that its package has taken from them."""
    check_signed, check_of_file = nodes.check_checkpoint, program._checkpoint_check

    @functools.wraps(check_signed)
    def check_either(audits: Sequence[NodeAudit], kept: Any) -> str | None:
        if not isinstance(kept, str):
            return check_signed(audits, kept)
        warn("a checkpoint as text", "a signed Checkpoint")
        return check_checkpoint(audits, kept)

    def check_of_either(file: Path) -> Callable[[Sequence[NodeAudit]], str | None]:
        if not str(file).lstrip().startswith("paxledger/checkpoint/1 "):
            return check_of_file(file)
        print("warning: --checkpoint TEXT is deprecated; use --head HEX", file=sys.stderr)
        return lambda audits: check_checkpoint(audits, str(file))

    nodes.check_checkpoint, program._checkpoint_check = check_either, check_of_either
    for module, name, old, new in (
        (blocks, "decode_block", "octets", "data"),
        (blocks, "parse_command", "octets", "data"),
        (block_files, "crc32c", "octets", "data"),
        (block_files, "is_interrupted_write", "octets", "data"),
        (nodes, "check_checkpoint", "text", "kept"),
    ):
        setattr(module, name, old_keywords(**{old: new})(getattr(module, name)))
        if name in package:
            package[name] = getattr(module, name)
    package["__getattr__"] = moved
    Head.__getattr__ = NodeAudit.__getattr__ = member  # type: ignore[attr-defined]
    formats.CHAIN_FORMATS[1] = lambda: formats.ChainFormat(
        1, compat.OldDecoder(), compat.parse_old_command
    )
