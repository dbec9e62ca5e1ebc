"""The auditor on the files of a real node that has snapshots, and has pruned its history."""

from __future__ import annotations

import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from cluster_fixtures import MakeCluster
from paxledger import audit
from paxledger.audit.reader import Reader
from paxledger.audit.snapshots import SNAPSHOT_FRAME
from recovery.test_snapshots import PRUNING, fill, snapshots, wait_pruned


def forge_snapshot(file: Path, old: bytes, new: bytes) -> None:
    """Replaces bytes, and corrects all checksums."""
    reader, frames = Reader(file.read_bytes().replace(old, new)), b""
    while reader.left:
        *fields, length, _, _ = SNAPSHOT_FRAME.unpack(reader.take(SNAPSHOT_FRAME.size))
        piece = reader.take(length)
        header = SNAPSHOT_FRAME.pack(*fields, length, audit.crc32c(piece), 0)[:-4]
        frames += header + audit.crc32c(header).to_bytes(4, "little") + piece
    file.write_bytes(frames)


def test_what_is_pruned_is_verified_with_and_without_its_archive(
    make_cluster: MakeCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = make_cluster(1, settings=PRUNING + "archive_dir: old\n").start()
    node, archive = cluster.node(1), cluster.root / "old"
    keys, receipt, early = (cluster.root / name for name in ("cluster.pub", "receipt", "early"))
    keys.write_text(cluster.command("member", "keys").stdout)
    cluster.json("put", "alice", "555-0100", "--receipt", receipt)
    shutil.copy(cluster.data_dir / "client.trust", early)
    fill(cluster)
    wait_pruned(node)
    cluster.stop()

    def said(code: int, *arguments: object) -> str:
        result, text = audit.main([*map(str, arguments), "--keys", str(keys)]), capsys.readouterr()
        assert result == code, text
        return text.out

    assert "555-0100" in said(0, receipt)
    assert "were pruned" in said(0, cluster.data_dir)
    assert "--archive adds" in said(1, cluster.data_dir, "--checkpoint", early)
    assert "were pruned" not in said(0, node.directory, "--checkpoint", early, "--archive", archive)
    assert "signed by node-1" in said(0, archive, "--checkpoint", early)

    found = audit.audit_node(node.directory)
    *_, newest = found.checkpoints
    assert found.chain_roots([newest.height]) == {newest.height: newest.chain}
    assert audit.check_checkpoint([found], newest) is None
    assert audit.check_checkpoint([found], replace(newest, state=bytes(32))) is not None

    max(archive.glob("node-1/*.blocks")).write_bytes(b"")
    assert "not even a whole header" in said(1, archive)
    for file in snapshots(node):
        forge_snapshot(file, b"555-0100", b"555-0666")
    (marker,) = node.files("blocks/*.first")
    missing = found.first - 1
    marker.rename(marker.with_stem(f"{missing:020}"))
    problems = said(1, node.directory)
    for text in ("do not match its checkpoint", "no snapshot covers", f"expected {missing}"):
        assert text in problems
