"""The commands and Python give the runs of a backup that precede its damage."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

import pytest

import paxledger
from chain_files import flip
from cluster import COMMAND, Cluster
from cluster_fixtures import MakeCluster

CORRUPT = 7
# Each read of the file BAD_FILE ends before its byte BAD_BYTE, and fails there.
BAD_BYTE = r"""
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t read(int file, void* into, size_t count) {
  struct stat opened, bad;
  if (stat(getenv("BAD_FILE"), &bad) == 0 && fstat(file, &opened) == 0 &&
      opened.st_ino == bad.st_ino) {
    off_t left = atol(getenv("BAD_BYTE")) - lseek(file, 0, SEEK_CUR);
    if (left <= 0) return errno = EIO, -1;
    if (left < count) count = left;
  }
  return syscall(SYS_read, file, into, count);
}
"""


def save_three_runs(cluster: Cluster, folder: Path) -> tuple[Path, int]:
    """Returns the file, and the revision of its second run. Each run has about 100 kB."""
    revisions = []
    with paxledger.Client(cluster.config) as db:
        for run in range(3):
            db.put("filler", os.urandom(100_000))
            revisions.append(db.put("run", str(run)))
            file = db.backup(folder, history=True, keep=1).file
    return file, revisions[1]


@pytest.mark.quick
def test_every_reader_needs_a_moment_before_the_damage(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    old, new = make_cluster(1).start(), make_cluster(1)
    file, good = save_three_runs(old, tmp_path / "backups")
    flip(file, file.stat().st_size - 50_000)
    found = old.json("verify", file, code=CORRUPT)
    assert found["last_good_revision"] == good
    time = found["last_good_time"]

    for cluster, option, *command in (
        (old, "--until", "diff", "run", "--since", 0, "--backup", file),
        (old, "--until", "history", "run", "--backup", file),
        (old, "--since", "undo", "--key", "run", "--yes", "--backup", file),
        (new, "--at", "restore", file),
    ):
        for unusable in ([], [option, good + 1], [option, "now"]):
            run = cluster.command(*command, *unusable)
            assert run.returncode == CORRUPT and f"revision {good} ({time})" in run.stderr
        run = cluster.command(*command, option, time)
        assert run.returncode == 0 and "warning: invalid backup" in run.stderr, run.stderr
    assert old.json("get", "run")["value"] == new.json("get", "run")["value"] == "1"

    piped = [COMMAND, "history", "run", "--until", str(good), "--backup", "-", "-o", "json"]
    changes = json.loads(subprocess.check_output(piped, input=file.read_bytes()))["changes"]
    assert [each["value"] for each in changes] == ["1", "0"]

    with paxledger.Client(old.config) as db:
        with pytest.raises(paxledger.VerificationError, match=f"moment is revision {good} "):
            db.backup(file, history=True)
        with pytest.raises(paxledger.IncompleteBackup, match=f"moment is revision {good} "):
            db.backup(file.parent, history=True, keep=1)
        assert db.backup(file.parent, history=True, keep=1).file != file
    assert file.with_suffix(".backup.damaged").exists()


@pytest.mark.skipif("PAXLEDGER_TIME_SCALE" in os.environ, reason="sanitizers must be loaded first")
def test_a_bad_sector_is_damage(
    make_cluster: MakeCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster, library = make_cluster(1).start(), tmp_path / "sector.so"
    file, good = save_three_runs(cluster, tmp_path / "backups")
    compiler = ["cc", "-shared", "-fPIC", "-o", library, "-xc", "-"]
    subprocess.run(compiler, input=BAD_BYTE, text=True, check=True)
    monkeypatch.setenv("LD_PRELOAD", str(library))
    monkeypatch.setenv("BAD_FILE", str(file))
    monkeypatch.setenv("BAD_BYTE", str(file.stat().st_size - 50_000))
    changes = cluster.json("history", "run", "--until", good, "--backup", file)["changes"]
    assert [each["value"] for each in changes] == ["1", "0"]
    saved = cluster.json("backup", file.parent, "--history", "--keep=1", code=8)
    assert "Input/output error" in saved["lacks"][0] and saved["revision"] > good
