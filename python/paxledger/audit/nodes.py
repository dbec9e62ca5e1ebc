"""Verifies the data directories of nodes, and compares them.

`audit_node` reads the block files in order, and checks each frame, each block and its link to the
one before. It records the first problem of a file, and continues with the next file. Then it
compares the checkpoints of blocks and snapshots with the chain that it has computed.
`compare_nodes` finds the first height at which two nodes have different blocks.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import BinaryIO

from .block_files import (
    FILE_HEADER,
    FILE_NAME,
    FRAME_HEADER,
    BrokenFrame,
    crc32c,
    is_interrupted_write,
    read_file_header,
    read_frames,
)
from .blocks import FORMAT_VERSION, KINDS, Block, Head, genesis, parse_command
from .checkpoints import Checkpoint
from .compressed_files import as_plain
from .formats import ChainFormat, find_format
from .merkle import Frontier
from .node_files import NodeFiles
from .reader import Damage
from .snapshots import Snapshot, read_snapshot

_HEIGHT = "[0-9]" * 20  # in the name of a file
_CHECKPOINT_KIND = bytes([KINDS.index("checkpoint") + 1])


@dataclass(frozen=True)
class Problem:
    """Something that is not what was written."""

    path: Path
    offset: int
    height: int  # 0 where it is not about a block
    text: str

    def __str__(self) -> str:
        at_height = f"height {self.height}: " if self.height else ""
        return f"{self.path}: offset {self.offset}: {at_height}{self.text}"


@dataclass
class NodeAudit:
    """What was found in the data directory of one node."""

    path: Path
    cluster: int | None = None
    first: int = 1  # the blocks below were pruned
    files: int = 0
    blocks: int = 0  # Only intact blocks count.
    head: Head | None = None  # the end of the last file if that is intact, else None
    problems: list[Problem] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    hashes: dict[int, bytes] = field(default_factory=dict)  # by height, of intact blocks
    checkpoints: dict[Checkpoint, int] = field(default_factory=dict)  # with the block that logs it
    snapshots: list[Snapshot] = field(default_factory=list)  # intact ones, the oldest first
    confirmed: Checkpoint | None = None  # the newest one that matches its chain
    format: ChainFormat = field(default_factory=ChainFormat)

    def show(self, block: Block) -> None:
        """Is called with every intact block in order; a subclass may look at it."""

    def chain_roots(self, heights: Iterable[int]) -> dict[int, bytes]:
        """Compute `chain` of a checkpoint for each of these heights that its files reach."""
        wanted, tree, roots = set(heights), Frontier(), {}
        if self.first > 1 and self.snapshots:
            newest = self.snapshots[-1]
            kept = (height for height in newest.summaries if height >= self.first - 1)
            tree = newest.frontier(min(kept, default=0))
        while tree.size + 1 in self.hashes:
            tree.append(self.hashes[tree.size + 1])
            if tree.size in wanted:
                roots[tree.size] = tree.root()
        return roots


def _logged_checkpoints(block: Block) -> Iterator[Checkpoint]:
    for data in block.commands:
        if data[1:2] == _CHECKPOINT_KIND:
            with contextlib.suppress(ValueError, Damage):  # an invalid command has no effect
                yield Checkpoint.decode(parse_command(data).value)


def _audit_frames(
    audit: NodeAudit, path: Path, file: BinaryIO, head: Head, is_last: bool
) -> Head | None:
    """Check the frames of a file on top of `head`. Return the new head; None after a problem."""
    start, size = file.tell(), file.seek(0, os.SEEK_END)
    file.seek(start)
    try:
        for offset, height, data in read_frames(file, size):
            try:
                block = audit.format.decode_block(data)
                head = head.then(block)
            except Damage as damage:
                damage.offset += offset + FRAME_HEADER.size
                raise
            if height != block.height:
                text = f"the frame says height {height}, its block {block.height}"
                raise Damage(text, offset + 8, block.height)
            audit.blocks += 1
            audit.hashes[block.height] = block.hash
            for checkpoint in _logged_checkpoints(block):
                audit.checkpoints.setdefault(checkpoint, block.height)
            audit.show(block)
    except Damage as damage:
        if is_last and isinstance(damage, BrokenFrame):
            file.seek(damage.frame)
            if is_interrupted_write(file.read(), damage.frame):
                audit.notes.append(f"{path}: offset {damage.frame}: the last write was interrupted")
                return head
        # What a broken block says of its own height proves nothing; its place does.
        height = head.height + 1
        audit.problems.append(Problem(path, damage.offset, height, damage.text))
        return None
    return head


def _audit_file(
    audit: NodeAudit, files: NodeFiles, path: Path, head: Head | None, is_last: bool
) -> Head | None:
    """Check one block file that should continue `head`, which is None after a problem."""
    stored = files.take(path)
    with as_plain(stored) as file:
        # A node never appends to a compressed file, so no write to one can be interrupted.
        is_last = is_last and file is stored
        try:
            header = read_file_header(file)
            if audit.cluster is None:
                audit.cluster = header.cluster
            if header.cluster != audit.cluster:
                text = f"of cluster {header.cluster:016x}, expected {audit.cluster:016x}"
                raise Damage(text, 8)
            if path.name != f"{header.first_height:020d}.blocks":
                raise Damage(f"begins with height {header.first_height}, unlike its name", 16)
            before = Head(header.first_height - 1, header.previous)
            if head is None and before.height == 0:
                head = Head(0, genesis(audit.cluster))
            if head is not None and before.height != head.height:
                text = f"begins with height {header.first_height}, expected {head.height + 1}"
                raise Damage(text, 16)
            if head is not None and before.hash != head.hash:
                text = f"links to {before.hash.hex()}, the block before is {head.hash.hex()}"
                raise Damage(text, 24)
        except Damage as damage:
            if is_last and head is not None and isinstance(damage, BrokenFrame):
                file.seek(0)
                data = file.read()
                if len(data) < FILE_HEADER.size or is_interrupted_write(data, 0):
                    audit.notes.append(f"{path}: offset 0: the last write was interrupted")
                    return head
            height = head.height + 1 if head is not None else 0
            audit.problems.append(Problem(path, damage.offset, height, damage.text))
            return None
        if before.height == audit.first - 1 > 0:
            audit.hashes[before.height] = before.hash
        return _audit_frames(audit, path, file, head or before, is_last)


def _audit_identity(audit: NodeAudit) -> None:
    """Read the cluster's id from `identity`, where there is that file."""
    path = audit.path / "identity"
    if not path.exists():
        return
    data = path.read_bytes()
    lines, last = data[: data.rfind(b"\n", 0, -1) + 1], data.split(b"\n")[-2:-1]
    if last != [f"crc32c {crc32c(lines):08x}".encode()] or not data.endswith(b"\n"):
        audit.problems.append(Problem(path, 0, 0, "the checksum of the identity is wrong"))
    elif not (found := re.search(rb"^cluster-id ([0-9a-f]{16})$", lines, re.MULTILINE)):
        audit.problems.append(Problem(path, 0, 0, "the identity names no cluster"))
    elif audit.cluster is None:
        audit.cluster = int(found[1], 16)
    elif audit.cluster != int(found[1], 16):
        text = f"of cluster {found[1].decode()}, expected {audit.cluster:016x}"
        audit.problems.append(Problem(path, found.start(1), 0, text))


def _audit_snapshots(audit: NodeAudit, listed: NodeFiles) -> None:
    for path in listed.snapshots:
        # A snapshot from a peer counts once the node has given up its blocks for it.
        marker = audit.path / f"blocks/{int(path.stem) + 1:020d}.first"
        if path.suffix == ".received" and marker not in listed.blocks:
            continue
        try:
            with listed.take(path) as file:
                audit.snapshots.append(read_snapshot(file, int(path.stem)))
        except Damage as damage:
            audit.problems.append(Problem(path, damage.offset, int(path.stem), damage.text))


def _block_files(audit: NodeAudit, listed: NodeFiles) -> list[Path]:
    """List the block files in order, and set `audit.first`."""
    live = audit.path / "blocks"
    files = {}
    for path in [*listed.archived, *listed.blocks]:
        if FILE_NAME.fullmatch(path.name):
            files[int(path.stem)] = path
        elif path.match(f"{_HEIGHT}.first"):
            audit.first = max(audit.first, int(path.stem))
        elif path.suffix != ".new":  # the node is writing it
            audit.notes.append(f"{path}: not a block file")
    if audit.first > 1 + max((each.checkpoint.height for each in audit.snapshots), default=0):
        audit.problems.append(Problem(live, 0, audit.first, "no snapshot covers the pruned blocks"))
    if listed.archived and files:
        audit.first = min(files) if listed.is_archive else min(audit.first, *files)
    if audit.first > 1:
        audit.notes.append(f"{audit.path}: the blocks below {audit.first} were pruned")
    return [files[height] for height in sorted(files) if height >= audit.first]


def _audit_checkpoints(audit: NodeAudit) -> None:
    """Compare the checkpoints of blocks and snapshots with the chain, and with each other."""
    claims = [(each, None) for each in audit.checkpoints] + [
        (each.checkpoint, each.head) for each in audit.snapshots
    ]
    roots = audit.chain_roots(checkpoint.height for checkpoint, _ in claims)
    seen: dict[int, Checkpoint] = {}
    for checkpoint, head in sorted(claims, key=lambda claim: claim[0].height):
        height = checkpoint.height
        if (
            audit.cluster not in (None, checkpoint.cluster)
            or roots.get(height, checkpoint.chain) != checkpoint.chain
            or seen.setdefault(height, checkpoint) != checkpoint
            or (head is not None and audit.hashes.get(height, head) != head)
        ):
            text = f"the {'checkpoint' if head is None else 'snapshot'} does not match the chain"
            audit.problems.append(Problem(audit.path, 0, height, text))
            return
        if height in roots or (head is not None and height in audit.hashes):
            audit.confirmed = checkpoint
        elif audit.head and height > audit.head.height:
            text = "the chain ends before this checkpoint"
            audit.problems.append(Problem(audit.path, 0, height, text))
            return


def _audit_chain(audit: NodeAudit, listed: NodeFiles) -> Head | None:
    """Check all block files. Return the head, or None after a problem in the last one."""
    files = _block_files(audit, listed)
    head = None
    if audit.first == 1 and audit.cluster is not None:
        head = Head(0, genesis(audit.cluster))
    for snapshot in audit.snapshots:
        if snapshot.checkpoint.height == audit.first - 1 > 0:
            head = Head(audit.first - 1, snapshot.head)
            audit.hashes[head.height] = head.hash
    begins = int(files[0].stem) if files else 1
    if head is None and begins != audit.first:
        found = f"begins with height {begins}" if files else "has no block"
        text = f"the chain {found}, expected {audit.first}"
        audit.problems.append(Problem(files[0] if files else audit.path, 16, 0, text))
    for file in files:
        is_last = file == files[-1] and file.parent == audit.path / "blocks"
        head = _audit_file(audit, listed, file, head, is_last)
        audit.files += 1
    return head


def audit_node(
    path: Path,
    cluster: int | None = None,
    audit: NodeAudit | None = None,
    archive: Path | None = None,
) -> NodeAudit:
    """Check a data directory or an archive (docs/spec/chain-format.md, "How to verify").

    `cluster` is the id that it must have. `archive` has the pruned blocks of a data directory.
    The node may be running. Raises OSError if a file cannot be read, and OtherFormat.
    """
    audit = audit or NodeAudit(path)
    audit.cluster = cluster
    audit.format = find_format(path)
    if audit.format.version != FORMAT_VERSION:
        audit.notes.append(f"{path}: the blocks have format {audit.format.version}")
    _audit_identity(audit)
    with contextlib.closing(NodeFiles(path, archive)) as listed:
        _audit_snapshots(audit, listed)
        audit.head = _audit_chain(audit, listed)
    _audit_checkpoints(audit)
    return audit


def find_nodes(directory: Path) -> list[Path]:
    """Return the directories of nodes: `directory` itself, or each `node-N` in it."""

    def has_blocks(path: Path) -> bool:
        return (path / "blocks").is_dir() or any(path.glob(f"{_HEIGHT}.blocks"))

    nodes = [directory] if has_blocks(directory) else filter(has_blocks, directory.glob("node-*"))
    return sorted(nodes, key=lambda path: (len(path.name), path.name))


def compare_nodes(audits: Sequence[NodeAudit]) -> list[Problem]:
    """Find where the chain of a node first differs from that of the nodes before it."""
    agreed: dict[tuple[int, int], tuple[bytes, Path]] = {}  # each format has its own chain
    problems = []
    for audit in audits:
        for height in sorted(audit.hashes):
            found = audit.hashes[height]
            known, where = agreed.setdefault((audit.format.version, height), (found, audit.path))
            if known != found:
                text = f"hash {found.hex()}, but {where} has {known.hex()}"
                problems.append(Problem(audit.path, 0, height, text))
                break
    return problems


def check_checkpoint(audits: Sequence[NodeAudit], kept: Checkpoint) -> str | None:
    """Return why the chains do not continue a checkpoint that was kept outside, or None."""
    is_covered = False
    for audit in audits:
        if audit.cluster not in (None, kept.cluster):
            return f"the checkpoint is of cluster {kept.cluster:016x}"
        root = audit.chain_roots([kept.height]).get(kept.height)
        saved = [each.checkpoint for each in audit.snapshots]
        same_height = {each for each in (*audit.checkpoints, *saved) if each.height == kept.height}
        if root not in (None, kept.chain) or same_height - {kept}:
            return f"{audit.path} has another history than checkpoint {kept.height}"
        is_covered |= root is not None or (kept in saved and kept.height in audit.hashes)
    if is_covered:
        return None
    hint = "; --archive adds pruned blocks" if any(audit.first > 1 for audit in audits) else ""
    return f"no node has the intact blocks up to checkpoint {kept.height}{hint}"
