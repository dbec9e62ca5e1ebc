"""Damage to old files heals in place, and a new node copies the history, with real processes."""

import json
import os
import shutil
import subprocess

import pytest

from chain_files import flip, frames, is_compressed
from waiting import wait_until

SMALL = "limits: {checkpoint_bytes: 1MiB, block_file: 1MiB, log_segment: 4MiB}\n"

# One byte of the file that BAD_FILE names cannot be read, as long as that file exists.
BAD_SECTOR = r"""
#include <cerrno>
#include <cstdlib>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

extern "C" ssize_t pread(int file, void* into, size_t count, off_t at) {
  struct stat opened, bad;
  if (stat(getenv("BAD_FILE"), &bad) == 0 && fstat(file, &opened) == 0 &&
      opened.st_ino == bad.st_ino && at <= bad.st_size / 2 && bad.st_size / 2 < at + count) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pread64, file, into, count, at);
}
"""


def fill(cluster, megabytes):
    """Writes until the nodes have that many closed and compressed block files."""
    client = cluster.client()
    for _ in range(5 * megabytes + 1):
        assert client.put(b"filler", os.urandom(170_000) + bytes(50_000)).ok
    cluster.wait_same_heads()
    for node in cluster.nodes:
        wait_until("the files are compressed", lambda node=node: is_settled(node, megabytes), 60)


def is_settled(node, count):
    closed = node.files("blocks/*.blocks")[:-1]
    return len(closed) >= count and all(is_compressed(file) for file in closed)


def rot(file):
    flip(file, file.stat().st_size // 2, is_stored=True)


def wait_whole(cluster):
    for node in cluster.nodes:
        node.wait_status(
            "it has three copies",
            lambda status: (
                status["ready"] and not status["holes"] and status["history_copies"] == 3
            ),
            40,
        )


def pruned_cluster(cluster):
    """Returns the revision at which `config` had a value that only the base has now."""
    revision = cluster.client().put(b"config", b"good").revision
    assert cluster.command("prune", "--before", "now", "--yes").returncode == 0
    assert cluster.client().put(b"config", b"bad").ok
    fill(cluster, 3)
    return revision


def expect_undo(cluster, revision):
    undone = cluster.command("undo", "--prefix", "config", "--since", revision, "--yes")
    assert undone.returncode == 0, undone.stderr
    assert cluster.client().get(b"config").value == b"good"


@pytest.mark.quick
def test_the_scrub_heals_rot_on_all_nodes_while_they_serve(make_cluster):
    cluster = make_cluster(settings=SMALL + "scrub: 1s\n").start()
    fill(cluster, 4)
    for node in cluster.nodes:
        rot(node.files("blocks/*.blocks")[node.id - 1])
    for node in cluster.nodes:
        status = node.wait_status(
            "it repairs", lambda status: status["counters"]["files_repaired"], 40
        )
        assert status["counters"]["repair_bytes_fetched"] < 2 * 2**20
        assert "serves no reads" not in node.log_text()
        assert cluster.client(node).put(b"after", b"the repair").ok
    wait_whole(cluster)
    assert cluster.command("verify").returncode == 0


@pytest.mark.quick
def test_nodes_that_all_start_with_damage_above_their_snapshots_lose_nothing(cluster):
    client = cluster.client()
    for number in range(40):
        assert client.put(b"key/%d" % number, b"%d" % number * 200_000).ok
    cluster.wait_same_heads()
    cluster.stop()
    for node in cluster.nodes:
        frame = frames(node.directory)[5 * node.id]
        flip(frame.file, frame.end - 1)
    for node in cluster.nodes:
        node.start()
    cluster.wait_serving()
    for number in range(40):
        assert cluster.client().get(b"key/%d" % number).value == b"%d" % number * 200_000
    for node in cluster.nodes:
        wait_until("no detached file is left", lambda node=node: not node.files("detached/*"))
    assert cluster.command("verify").returncode == 0


def test_the_undo_outlasts_all_disks_of_a_pruned_cluster(make_cluster):
    cluster = make_cluster(settings=SMALL + "history: 30d\n").start()
    revision = pruned_cluster(cluster)
    for node in cluster.nodes:
        node.kill()
        node.wipe()
        node.start()
        wait_whole(cluster)
    assert cluster.command("verify").returncode == 0
    expect_undo(cluster, revision)


@pytest.mark.long
@pytest.mark.parametrize("folder", ["detached", "blocks"])
def test_lost_history_is_put_back_from_an_old_directory(make_cluster, tmp_path, folder):
    cluster = make_cluster(settings=SMALL).start()
    revision = pruned_cluster(cluster)
    cluster.stop()
    old = shutil.copytree(cluster.node(3).directory, tmp_path / "old")
    # All nodes are left as if the last holder had gone while they copied.
    for node in cluster.nodes:
        oldest, second, *_ = node.files("blocks/*.blocks")
        (mark,) = node.files("blocks/*.first")
        mark.rename(second.with_suffix(".first"))
        (node.directory / f"{oldest.stem}.vanished").touch()
        for file in oldest, *node.files("history/*"):
            file.unlink()
        node.start()
    node = cluster.node(1)
    node.wait_status("it knows the loss", lambda status: "lost" in str(status["holes"]))

    def put_back(files, into):
        node.kill()
        (node.directory / into).mkdir(exist_ok=True)
        for file in files:
            shutil.copy(file, node.directory / into)
        node.start()
        cluster.wait_serving()

    blocks = sorted(old.glob("blocks/*.blocks"))
    put_back(blocks if folder == "detached" else blocks[:1], folder)
    for each in cluster.nodes:
        each.wait_status("has the blocks", lambda status: status["first_block"] == int(mark.stem))
    wait_until("the copies are removed", lambda: not node.files("detached/*"))
    put_back([*old.glob("history/*.history"), *old.glob("history/*.base")], "history")
    wait_until("nothing is lost", lambda: cluster.json("status")["history_copies"] == 3, 40)
    expect_undo(cluster, revision)


def test_prune_does_not_overtake_a_repair(make_cluster):
    cluster = make_cluster(settings=SMALL).start()
    assert cluster.client().put(b"config", b"good").ok
    fill(cluster, 4)
    revision = cluster.client().put(b"other", b"").revision
    assert cluster.client().put(b"config", b"bad").ok
    *damaged, absent = cluster.nodes
    cluster.stop()
    for node in damaged:
        node.files("blocks/*.blocks")[0].unlink()
        node.start()
    cluster.wait_serving(damaged)
    for node in damaged:
        node.wait_status("it is stuck", lambda status: "waiting" in str(status["holes"]))
    assert cluster.json("log", "--limit", 1)["blocks"]
    early = cluster.command("prune", "--before", revision, "--yes", "--timeout", "3s")
    assert early.returncode != 0, "no node that runs has the old value, so none may prune yet"

    absent.start()
    cluster.wait_serving()
    assert cluster.command("prune", "--before", revision, "--yes").returncode == 0
    expect_undo(cluster, revision)


@pytest.mark.skipif("PAXLEDGER_TIME_SCALE" in os.environ, reason="sanitizers must be loaded first")
def test_a_bad_sector_in_any_file_is_a_hole(make_cluster, tmp_path, monkeypatch):
    library, bad = tmp_path / "sector.so", tmp_path / "bad"
    compiler = ["c++", "-shared", "-fPIC", "-o", library, "-xc++", "-"]
    subprocess.run(compiler, input=BAD_SECTOR, text=True, check=True)
    monkeypatch.setenv("LD_PRELOAD", str(library))
    monkeypatch.setenv("BAD_FILE", str(bad))
    cluster = make_cluster(settings=SMALL).start()
    revision = pruned_cluster(cluster)
    node = cluster.node(1)

    def problems():
        return json.loads(node.client().admin("verify").value)["problems"]

    for pattern in "blocks/*.blocks", "history/*.base", "history/*.history", "snapshots/*.snapshot":
        file = node.files(pattern)[-1 if "snapshot" in pattern else 0]
        os.link(file, bad)
        found = problems()
        assert found[0]["file"] == str(file) and "Input/output error" in found[0]["text"]
        wait_until("it has healed", lambda: not problems())
        bad.unlink()
    wait_whole(cluster)
    expect_undo(cluster, revision)
