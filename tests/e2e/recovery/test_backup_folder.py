"""`backup --keep`, the service that runs it, and the copy off the machine."""

from __future__ import annotations

import fcntl
import os
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest

from cluster import BIN_DIR, ROOT, Cluster
from cluster_fixtures import MakeCluster

USAGE, OTHER = 2, 8


def rotate(cluster: Cluster, folder: Path, *options: object, keep: int = 2, code: int = 0) -> Any:
    return cluster.json("backup", folder, "--history", "--keep", keep, *options, code=code)


def age(saved: Any, year: int = 2001) -> Path:
    """Renames the file as if it had been begun in that year."""
    file = Path(saved["file"])
    return file.rename(file.with_name(re.sub(r"-\d{8}T", f"-{year}0101T", file.name)))


@pytest.mark.quick
def test_a_folder_keeps_the_last_files_of_its_cluster(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    cluster, folder = make_cluster(1).start(), tmp_path / "backups"
    foreign = age(rotate(make_cluster(1, name="other").start(), folder))
    by_hand = folder / "monday.backup"
    cluster.json("backup", by_hand)
    saved = rotate(cluster, folder)
    cluster.json("put", "key", "1")
    assert rotate(cluster, folder)["file"] == saved["file"]

    first = age(saved, 2999)  # A wrong clock does not make it the newest.
    revision = cluster.json("put", "key", "2")["revision"]
    second = age(rotate(cluster, folder))
    assert cluster.json("verify", first)["revision"] == revision, "it was continued once more"
    interrupted = second.with_suffix(".incomplete.backup.partial-a1b2c3")
    interrupted.write_bytes(b"half")
    third = rotate(cluster, folder)
    assert third["removed"] == [first.name]
    assert set(folder.glob("*.backup*")) == {foreign, by_hand, second, Path(third["file"])}
    assert folder.stat().st_mode & 0o777 == 0o700

    cluster.json("put", "key", "3")
    cluster.json("prune", "--before", "now", "--yes")
    assert rotate(cluster, folder)["removed"] == [second.name], "a gap begins a new file"


@pytest.mark.quick
def test_no_file_goes_before_a_newer_one_is_complete(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    cluster, folder = make_cluster(1).start(), tmp_path / "backups"
    first = age(rotate(cluster, folder))
    second = Path(rotate(cluster, folder)["file"])
    second.write_bytes(second.read_bytes()[:-1])
    third = rotate(cluster, folder, keep=1, code=OTHER)
    assert not third["ok"] and "truncated" in third["lacks"][0]
    assert first.exists() and second.with_suffix(".backup.damaged").exists()
    assert rotate(cluster, folder)["removed"] == [], "the damaged file does not count"

    with (folder / "backup.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert "another process" in str(rotate(cluster, folder, keep=1, code=OTHER))
    for wrong in (
        [folder, "--history", "--keep", 0],
        [folder, "--keep", 1],
        [folder, "--history", "--new-after", "1d"],
        [first, "--history", "--keep", 1],
        ["-", "--history", "--keep", 1],
    ):
        assert cluster.command("backup", *wrong).returncode == USAGE, wrong
    assert first.exists()


def test_the_service_and_rclone_save_what_a_lost_machine_had(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    """It runs the commands of the unit and of the guide, without systemd, on a local remote."""
    old, new = make_cluster(1, with_keys=True).start(), make_cluster(1)
    unit = (ROOT / "deploy/systemd/paxledger-backup.service").read_text(encoding="utf-8")
    guide = (ROOT / "docs/guide/backup.md").read_text(encoding="utf-8")
    (tmp_path / "remote").mkdir()
    (old.root / "rclone.conf").write_text(f"[offsite]\ntype = alias\nremote = {tmp_path}/remote\n")

    def run(lines: list[str]) -> None:
        script = "\n".join(lines).replace("/usr/bin/", "").replace("/mnt", f"{tmp_path}/mnt")
        script = script.replace("/var/lib/paxledger", str(old.root))
        script = script.replace("/var/backups/paxledger", f"{tmp_path}/backups")
        path = f"{BIN_DIR}:{os.environ['PATH']}"
        environment = {**os.environ, "PATH": path, "RCLONE_CONFIG": f"{old.root}/rclone.conf"}
        subprocess.run(["sh", "-ec", script], env=environment, check=True)

    for value in ("first", "second"):
        old.json("put", "key", value)
        run(re.findall(r"^(?:Environment|ExecStart|ExecStopPost)=(.+)$", unit + guide, re.M))
    keys = tmp_path / "cluster.pub"
    keys.write_text(old.command("member", "keys").stdout)
    old.stop()

    run(re.findall(r"^m1# (rclone copy .+)$", guide, re.M))
    (file,) = (tmp_path / "mnt/backups").iterdir()
    new.json("restore", file, "--keys", keys)
    assert new.json("get", "key")["value"] == "second"
