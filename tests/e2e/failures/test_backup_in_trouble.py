"""`backup` and `prune` with nodes that cannot write, or cannot read."""

from __future__ import annotations

import json
import os
import re
import shutil
import time
from pathlib import Path

import pytest

from chain_files import flip
from cluster import Cluster, Node
from cluster_fixtures import MakeCluster
from failures.test_disk_failures import (
    FIRST_BLOCK_FILE,
    NO_RESERVE,
    SmallDisk,
    small_disk,  # noqa: F401
)
from plain_client import BAD_REQUEST, COMPARE_FAILED, OK, REPAIRING
from recovery.test_backup_folder import age, rotate
from recovery.test_history_backup import contents
from recovery.test_snapshots import LIMITS, fill, wait_compressed
from waiting import scaled, wait_until

REFUSED, OTHER = 6, 8


def save_keys(cluster: Cluster) -> Path:
    keys = cluster.root / "cluster.pub"
    keys.write_text(cluster.command("member", "keys").stdout)
    return keys


def test_nodes_with_full_disks_sign_a_backup_of_all_writes(
    make_cluster: MakeCluster,
    small_disk: SmallDisk,  # noqa: F811
    tmp_path: Path,
) -> None:
    cluster = make_cluster(settings=NO_RESERVE)
    for node in cluster.nodes:
        small_disk.hold(node)
        node.start("--initialise", wrapper=small_disk.inside)
    cluster.wait_serving()
    client, history, plain = cluster.client(), tmp_path / "history", tmp_path / "plain"
    for number in range(3):  # The state has several pages.
        assert client.put(b"large/%d" % number, b"v" * 600_000).ok
    wait_until("the version is final", lambda: all(n.version("cluster") > 2 for n in cluster.nodes))
    cluster.json("backup", history, "--history")
    keys = save_keys(cluster)
    cluster.json("publish", "jobs", "in a file")
    small_disk.fill_nearly()
    waiting = os.urandom(25_000).hex()
    cluster.json("publish", "jobs", waiting)  # The log has its space, but the block must wait.
    for node in cluster.nodes:
        node.wait_status("has no room", lambda status: status["disk_full"])
    data, trust = contents(cluster), cluster.data_dir / "client.trust"

    remembered = trust.read_bytes()
    assert cluster.json("backup", history, "--history")["history_checked"]
    assert trust.read_bytes() == remembered
    trust.unlink()
    assert "without logging" in cluster.command("backup", plain).stderr
    trust.write_bytes(remembered)
    for file in (plain, history):
        new = make_cluster(1)
        new.json("restore", file, "--keys", keys)
        assert contents(new).keys() == data.keys()
        assert contents(new, "large/") == {key: data[key] for key in data if "large/" in key}
        assert new.command("subscribe", "jobs", "--limit", 2).stdout == f"in a file\n{waiting}\n"

    assert cluster.json("prune", "--before", "1", "--dry-run")["first_block"] > 1
    run = cluster.command("prune", "--before", "now", "--yes")
    assert run.returncode == OTHER and "cannot make room" in run.stderr, run.stderr
    # The command knows this reason at its first look. It gives any other only after a wait.
    assert run.stderr.count("it has no snapshot") == len(cluster.nodes), run.stderr

    for node in cluster.nodes[1:]:
        node.pause()
    run = cluster.command("backup", tmp_path / "unsigned", "--timeout", "300ms")
    assert run.returncode == OTHER and "lacks the signatures" in run.stderr, run.stderr
    assert not list(tmp_path.glob("unsigned*"))
    small_disk.grow()
    for node in cluster.nodes[1:]:
        node.resume()
    wait_until("writes succeed", lambda: client.put(b"later", b"").ok)
    cluster.json("backup", history, "--history")
    assert len(cluster.json("history", "later", "--backup", history, "--keys", keys)["changes"]) > 0
    run = cluster.command("backup", plain, "--history")
    assert run.returncode == REFUSED and "name a new file" in run.stderr
    cluster.json("verify", plain, "--keys", keys)
    cluster.stop()


@pytest.mark.long
def test_a_pruned_cluster_with_a_full_disk_saves_its_data_and_names_the_rest(
    make_cluster: MakeCluster,
    small_disk: SmallDisk,  # noqa: F811
    tmp_path: Path,
) -> None:
    cluster, folder = make_cluster(1, settings=NO_RESERVE), tmp_path / "backups"
    node = cluster.node(1)
    small_disk.hold(node)
    node.start("--initialise", wrapper=small_disk.inside)
    floor = cluster.json("put", "key", "old", "--timeout=20s")["revision"]
    cluster.json("prune", "--before", "now", "--yes")
    small_disk.fill_nearly()
    cluster.json("put", "key", os.urandom(25_000).hex())
    node.wait_status("has no room", lambda status: status["disk_full"])
    saved = rotate(cluster, folder, "--timeout=1s", code=OTHER)
    assert "wait for room" in saved["lacks"][0]
    new = make_cluster(1)
    new.json("restore", saved["file"])
    assert contents(new) == contents(cluster)
    run = cluster.command("prune", "--before", "now", "--yes", timeout=15)
    assert run.returncode == OTHER and "cannot make room" in run.stderr

    small_disk.grow()
    cluster.json("put", "key", "new", "--timeout=20s")
    later = rotate(cluster, folder, keep=1)
    assert later["history_revision"] == floor and later["removed"] == [Path(saved["file"]).name]
    cluster.stop()


@pytest.mark.quick
def test_a_node_with_room_signs_no_unlogged_state(make_cluster: MakeCluster) -> None:
    client = make_cluster(1).start().client()
    good = {"from": "61", "to": "", "known": 0, "at": 0}
    assert client.admin("prove", json.dumps(good)).code == COMPARE_FAILED
    for change in ({"from": "6"}, {"from": "-1"}, {"to": "60"}, {"at": -1}, {"known": []}):
        assert client.admin("prove", json.dumps(good | change)).code == BAD_REQUEST, change
    for wrong in ("", "{}", "[]"):
        assert client.admin("prove", wrong).code == BAD_REQUEST


@pytest.mark.parametrize("is_slow", [False, True])
def test_the_state_is_saved_after_all_directories_were_deleted(
    make_cluster: MakeCluster, tmp_path: Path, is_slow: bool
) -> None:
    cluster, folder = make_cluster(with_keys=True).start(), tmp_path / "backups"
    old = Path(rotate(cluster, folder)["file"])
    keys = save_keys(cluster)
    cluster.json("put", "key", "only in memory")
    for node in cluster.nodes:
        if is_slow:
            time.sleep(1)
        node.pause()  # Otherwise it may create a file while its folder is being removed.
        shutil.rmtree(node.directory)
        node.resume()
    for node in cluster.nodes:
        node.wait_status("cannot write", lambda status: status["disk_full"])
    cluster.json("backup", tmp_path / "plain")
    if is_slow:
        time.sleep(5)  # Meanwhile the block threads usually meet the deletion, and end.
    for node in cluster.nodes:
        assert node.client().chain(1).code in (OK, REPAIRING), "silence would stop the backup"
    # The newest blocks may still be readable through open files.
    timeout = f"--timeout={scaled(1):g}s"
    run = cluster.command("backup", folder, "--history", "--keep=1", timeout, "-o", "json")
    saved = json.loads(run.stdout)
    assert "lacks" in saved, run
    assert run.returncode == (OTHER if saved["lacks"] else 0) and old.exists()
    cluster.kill()
    for file in (tmp_path / "plain", saved["file"]):
        new = make_cluster(1)
        new.json("restore", file, "--keys", keys)
        assert contents(new) == {"key": "only in memory"}


def test_a_backup_asks_other_nodes_and_names_what_none_can_read(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    cluster, folder = make_cluster(settings=LIMITS).start(), tmp_path / "backups"
    fill(cluster)
    for node in cluster.nodes:
        wait_compressed(node)

    def damage(node: Node) -> None:
        file = node.directory / FIRST_BLOCK_FILE
        flip(file, file.stat().st_size // 2)

    # Only a node that is cut off has the block, so the others cannot repair themselves.
    cluster.wait_same_heads()
    cluster.isolate(cluster.node(3))
    cluster.wait_serving(cluster.nodes[:2])
    for node in cluster.nodes[:2]:
        damage(node)
    whole = rotate(cluster, folder)
    assert whole["first_block"] == 1
    for node in cluster.nodes:
        node.wait_status("knows of it", lambda status: status["last_backup"])
    told = max(node.status()["last_backup"] for node in cluster.nodes)

    old = age(whole)
    damage(cluster.node(3))
    cluster.heal()
    cluster.wait_serving()
    partial = rotate(cluster, folder, "--timeout=1s", keep=1, code=OTHER)
    assert "no node can read" in partial["lacks"][-1]
    assert partial["file"].endswith(".incomplete.backup")
    assert partial["history_revision"] < partial["first_revision"], "it has the later changes"
    assert rotate(cluster, folder, "--timeout=1s", keep=1, code=OTHER)["file"] == partial["file"]
    assert len(list(folder.glob("*.incomplete.backup"))) == 1
    assert max(node.status()["last_backup"] for node in cluster.nodes) == told
    assert old.exists(), "an incomplete file does not count"
    new = make_cluster(1)
    assert new.json("restore", partial["file"])["keys"] == len(cluster.json("scan")["items"])

    # The command that `status` names ends the loss.
    advice = wait_until(
        "status names a prune",
        lambda: re.search(r"`paxledger (prune --before \S+)`", cluster.command("status").stdout),
    )
    assert cluster.json(*advice[1].split(), "--yes")["ok"]
    for node in cluster.nodes:
        node.wait_status("lacks no block", lambda status: "blocks" not in str(status["holes"]))


@pytest.mark.long
def test_prune_ends_with_the_error_that_a_node_keeps_having(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings="archive_dir: old\n" + LIMITS).start()
    fill(cluster)
    shutil.rmtree(cluster.root / "old", ignore_errors=True)
    (cluster.root / "old").write_text("not a folder")
    run = cluster.command("prune", "--before", "now", "--yes", "-o", "json", timeout=120)
    assert run.returncode == OTHER
    (node,) = json.loads(run.stdout)["not_pruned"]
    assert "it cannot prune" in node["reason"] and str(cluster.root / "old") in node["reason"]
