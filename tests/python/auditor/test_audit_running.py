"""The auditor on the files of a node that goes on writing and pruning."""

import os
from pathlib import Path

import pytest

from paxledger import audit
from paxledger.audit.node_files import NodeFiles
from recovery.test_snapshots import PRUNING, fill, snapshots, wait_pruned
from waiting import wait_until

# Snapshots of 2 MB, which a node frees in steps.
KEYS = 20


def audit_while(directory: Path, happen) -> audit.NodeAudit:
    """Calls `happen` when the auditor has read the first block."""

    class Interrupted(audit.NodeAudit):
        def show(self, block):
            if self.blocks == 1:
                happen()

    return audit.audit_node(directory, audit=Interrupted(directory))


@pytest.fixture
def pruning(make_cluster):
    cluster = make_cluster(1, settings=PRUNING).start()
    fill(cluster, KEYS)
    wait_pruned(cluster.node(1))
    return cluster


@pytest.mark.quick
def test_a_node_that_prunes_every_file_during_the_audit_is_intact(pruning):
    node = pruning.node(1)
    height = node.status()["height"]
    wait_until(
        "its blocks are written", lambda: audit.audit_node(node.directory).head.height >= height
    )
    old = [*snapshots(node), *node.files("blocks/*.blocks")]

    def prune_all():
        with snapshots(node)[-1].open("rb") as reader:
            whole = os.fstat(reader.fileno()).st_size
            fill(pruning, KEYS)
            wait_until("all are gone", lambda: not any(file.exists() for file in old))
            assert len(reader.read()) == whole > 2**20

    found = audit_while(node.directory, prune_all)
    assert found.problems == []
    assert found.head.height >= height


def test_what_a_running_node_leaves_for_a_moment_is_no_damage(pruning):
    node = pruning.node(1)
    pruning.json("put", "k", "x" * 20_000)
    pruning.json("put", "k", "y")
    pruning.stop()

    # A write that is under way when the audit begins.
    last = node.files("blocks/*.blocks")[-1]
    whole = last.read_bytes()
    cut = max(whole.find(b"x" * 20_000), 60) + 10
    os.truncate(last, cut)
    found = audit_while(node.directory, lambda: last.write_bytes(whole))
    assert found.problems == []
    assert "the last write was interrupted" in found.notes[-1]

    # A snapshot from a peer, for which the node has just given up its blocks.
    *older, newest = snapshots(node)
    for file in older:
        file.unlink()
    newest.rename(newest.with_suffix(".received"))
    assert "no snapshot covers" in audit.audit_node(node.directory).problems[0].text
    (marker,) = node.files("blocks/*.first")
    marker.rename(marker.with_stem(f"{int(newest.stem) + 1:020}"))
    for file in node.files("blocks/*.blocks"):
        file.unlink()
    assert audit.audit_node(node.directory).problems == []


@pytest.mark.quick
def test_a_file_that_goes_between_listing_and_opening_is_not_missed(tmp_path, monkeypatch):
    (tmp_path / "blocks").mkdir()
    first, second = (tmp_path / f"blocks/{height:020}.blocks" for height in (1, 9))
    first.touch()
    second.touch()
    take = NodeFiles.take

    def prune_and_take(files, path):
        first.unlink(missing_ok=True)
        return take(files, path)

    monkeypatch.setattr(NodeFiles, "take", prune_and_take)
    files = NodeFiles(tmp_path, None)
    files.close()
    assert files.blocks == [second]


def test_a_file_that_an_old_node_truncates_is_an_error_rather_than_damage(tmp_path):
    (tmp_path / "blocks").mkdir()
    path = tmp_path / f"blocks/{1:020}.blocks"
    path.write_bytes(bytes(100))
    with NodeFiles(tmp_path, None).take(path) as file:
        os.truncate(path, 50)
        path.unlink()
        with pytest.raises(OSError, match="was pruned while it was read"):
            file.read()
