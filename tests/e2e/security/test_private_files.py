"""Other users of the machine cannot read the files that hold keys and values."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator
from pathlib import Path

import pytest

import paxledger
from cluster_fixtures import SMALL_FILES, MakeCluster
from typed_input import shell
from waiting import wait_until


@pytest.fixture(autouse=True)
def usual_umask() -> Iterator[None]:
    before = os.umask(0o022)
    yield
    os.umask(before)


def mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def open_paths(folder: Path) -> list[Path]:
    return [path for path in (folder, *folder.rglob("*")) if mode(path) & 0o077]


@pytest.mark.quick
def test_the_data_and_all_that_commands_save_are_private(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.json("up")
    lines = {
        "receipt": "put k v --receipt receipt",
        "piped-receipt": "put k v --receipt - > piped-receipt",
        "proof": "history k --verify --save proof",
        "export": "export export",
        "piped-export": "export - > piped-export",
        "backup": "backup backup",
        "piped-backup": "backup - > piped-backup",
    }
    for line in lines.values():
        shell(cluster.root, f"paxledger {line}")
    shell(cluster.root, "paxledger member keys > cluster.pub")
    with paxledger.Client(cluster.config) as db:
        db.put("k", "v", receipt=cluster.root / "of-python")
    cluster.json("down")

    assert {mode(cluster.root / name) for name in (*lines, "of-python", "data/node-1.log")} == {
        0o600
    }
    assert mode(cluster.data_dir) == 0o700
    assert open_paths(cluster.data_dir / "node-1") == []
    assert mode(cluster.root / "cluster.pub") == 0o644


@pytest.mark.parametrize("is_shared", [False, True])
def test_a_start_closes_what_is_ours(make_cluster: MakeCluster, is_shared: bool) -> None:
    cluster = make_cluster(1)
    cluster.json("up")
    cluster.json("backup", cluster.root / "backup")
    cluster.json("down")
    shell(cluster.root, "chmod -R go+rX data")
    if is_shared:
        (cluster.data_dir / "photos").mkdir()

    cluster.json("up")
    cluster.json("down")

    assert mode(cluster.data_dir / "node-1") == 0o700
    assert mode(cluster.data_dir / "node-1.log") == 0o600
    assert mode(cluster.data_dir) == (0o755 if is_shared else 0o700)
    assert not is_shared or mode(cluster.data_dir / "photos") == 0o755


def test_a_home_keeps_its_mode(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.data_dir.mkdir()
    assert cluster.command("up", environment={"HOME": str(cluster.data_dir)}).returncode == 0
    cluster.json("down")
    assert (mode(cluster.data_dir), mode(cluster.data_dir / "node-1")) == (0o755, 0o700)


def test_an_archive_is_private(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings=SMALL_FILES + "archive_dir: archive\n")
    archive = cluster.root / "archive/node-1"
    archive.mkdir(parents=True)
    with paxledger.Client(cluster.start().config) as db:
        revisions = [db.put("k", bytes(600_000)) for _ in range(8)]
    cluster.json("prune", "--before", revisions[-1], "--yes")
    wait_until("a file is archived", lambda: any(archive.iterdir()))
    cluster.stop()
    assert open_paths(archive) == []
