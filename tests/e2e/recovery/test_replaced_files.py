"""A command replaces only a file of its own kind and cluster."""

from __future__ import annotations

import shutil

import pytest

import paxledger
from cluster_fixtures import MakeCluster
from typed_input import shell
from waiting import wait_until

USAGE = 2
WRITERS = {
    "backup": ["backup"],
    "export": ["export"],
    "receipt": ["put", "k", "v", "--receipt"],
    "proof": ["history", "k", "--verify", "--save"],
}
EMPTY_ZSTD_FILE = bytes.fromhex("28b52ffd240001000099e9d851")


@pytest.mark.quick
def test_only_a_file_of_the_same_kind_and_cluster_is_replaced(make_cluster: MakeCluster) -> None:
    own, other = make_cluster(1).start(), make_cluster(1, name="other").start()
    for cluster in (own, other):
        cluster.json("put", "k", "v")
        for kind, words in WRITERS.items():
            (cluster.root / kind).touch()
            cluster.json(*words, cluster.root / kind)
    (own.root / "notes").write_text("mine\n")
    (own.root / "notes.zst").write_bytes(EMPTY_ZSTD_FILE)

    for kind, words in WRITERS.items():
        revision = own.json("put", "k", kind)["revision"]
        for name in (*WRITERS, "notes", "notes.zst"):
            file = (other if name == kind else own).root / name
            before = file.read_bytes()
            refused = own.command(*words, file)
            assert refused.returncode == USAGE, (kind, name, refused)
            assert "name another file" in refused.stderr and file.read_bytes() == before
        assert own.json("get", "k")["revision"] == revision

        before = (own.root / kind).read_bytes()
        own.json(*words, own.root / kind)
        assert (own.root / kind).read_bytes() != before


def test_python_refuses_the_same_files(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    notes = cluster.root / "notes"
    notes.write_text("mine\n")
    with paxledger.Client(cluster.config) as db:
        with pytest.raises(paxledger.ConfigurationError, match="is not replaced"):
            db.backup(notes)
        with pytest.raises(paxledger.ConfigurationError, match="nothing was written"):
            db.put("k", "v", receipt=notes)
        assert "k" not in db
    assert notes.read_text() == "mine\n"


def test_an_empty_cluster_of_the_same_name_keeps_the_old_backup(make_cluster: MakeCluster) -> None:
    lost, empty = make_cluster(1).start(), make_cluster(1).start()
    lost.json("put", "k", "v")
    file = lost.root / "nightly.backup"
    lost.json("backup", file)
    copy = shutil.copy(file, empty.root)
    assert "ledger does not continue" in empty.command("backup", copy).stderr
    assert empty.json("verify", copy)["keys"] == 1


@pytest.mark.parametrize("writes", [1, 30])
@pytest.mark.parametrize("keeps_keys", [False, True])
def test_a_cluster_that_began_again_keeps_the_files_of_the_lost_one(
    make_cluster: MakeCluster, keeps_keys: bool, writes: int
) -> None:
    cluster = make_cluster(1, with_keys=keeps_keys)
    cluster.json("up", "--new")
    saved = cluster.root / "saved"
    saved.mkdir()
    lines = (
        "backup saved/plain",
        "export saved/export",
        "backup saved/history --history --timeout 2s",
        "backup saved/folder --history --keep 1 --timeout 2s",
    )
    cluster.json("put", "precious", "1")
    for line in lines:
        shell(cluster.root, f"paxledger {line}")
    before = {file: file.read_bytes() for file in saved.rglob("*") if file.is_file()}

    cluster.json("down")
    shell(cluster.root, "find data -mindepth 1 -maxdepth 1 ! -name '*.key' -exec rm -r {} +")
    cluster.json("up", "--new")
    for number in range(writes):
        cluster.json("put", "hello", number)
    for line in lines:
        said = shell(cluster.root, f"! paxledger {line}").stderr
        assert "does not continue" in said or "name a new file" in said, line
    assert {file: file.read_bytes() for file in saved.rglob("*") if file.is_file()} == before


@pytest.mark.parametrize("damage", ["end", "all", "set aside"])
def test_a_damaged_newest_file_does_not_hide_that_a_folder_is_of_a_lost_cluster(
    make_cluster: MakeCluster, damage: str
) -> None:
    cluster = make_cluster(1)
    cluster.json("up", "--new")
    folder = cluster.root / "saved"
    line = "paxledger backup saved --history --keep 2 --timeout 2s"
    shell(cluster.root, line)
    (first,) = folder.glob("*.backup")
    first.rename(f"{str(first).rpartition('-')[0]}-20200101T000000Z.backup")  # A new file is due.
    for number in range(2):
        cluster.json("put", "precious", number)
        shell(cluster.root, f"{line} --new-after 1d")
    _, newest = sorted(folder.glob("*.backup"))
    newest.write_bytes(newest.read_bytes()[: -1 if damage == "end" else 40])
    if damage == "set aside":
        newest.rename(f"{newest}.damaged")
    before = {file: file.read_bytes() for file in folder.iterdir()}

    cluster.json("down")
    shell(cluster.root, "find data -mindepth 1 -maxdepth 1 ! -name '*.key' -exec rm -r {} +")
    cluster.json("up", "--new")
    assert "name another folder" in shell(cluster.root, line, USAGE).stderr
    assert {file: file.read_bytes() for file in folder.iterdir()} == before


def test_the_signers_decide_once_the_last_block_of_a_backup_is_pruned(
    make_cluster: MakeCluster,
) -> None:
    own, other = make_cluster(1).start(), make_cluster(1).start()
    file = own.root / "nightly.backup"
    height = own.json("backup", file)["height"]
    own.json("export", own.root / "export")
    for cluster in (own, other):
        for number in range(height + 10):
            cluster.json("put", "k", number)
        cluster.json("prune", "--before", "now", "--yes")
    nodes = own.node(1), other.node(1)
    wait_until("the prune", lambda: all(node.status()["pruned"] > height for node in nodes))
    assert "ledger does not continue" in other.command("backup", file).stderr
    assert own.json("backup", file)["keys"] == 1
    assert own.json("export", own.root / "export")["first_block"] > height


def test_a_failed_export_keeps_the_earlier_one(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    file = cluster.root / "export"
    cluster.json("export", file)
    before = file.read_bytes()
    cluster.json("put", "k", "v" * 100_000)
    shell(cluster.root, "trap '' XFSZ; ulimit -f 64; paxledger export export", 8)
    assert file.read_bytes() == before
    assert list(cluster.root.glob("export.*")) == []
