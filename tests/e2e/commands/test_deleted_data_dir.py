"""After `rm -r data` beside running nodes, no command ends or hides the last copy of the data."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

import paxledger
from cluster import COMMAND, NO_QUORUM
from waiting import scaled, wait_until

REFUSED = 6


def run(folder: Path, words: str, code: int | None = 0) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(
        [COMMAND, *words.split()], cwd=folder, capture_output=True, text=True, timeout=scaled(90)
    )
    assert code is None or done.returncode == code, done
    return done


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))  # for trust files
    yield tmp_path
    run(tmp_path, "down --accept-data-loss")


def delete_data(folder: Path) -> None:
    # In place, a node could create a file while its folder is being removed.
    shutil.rmtree((folder / "data").rename(folder / "deleted"))


def assert_all_refuse(folder: Path) -> None:
    for words in ("down", "up", "up --new", "restart"):
        said = run(folder, words, REFUSED).stderr
        assert "`paxledger backup FILE`" in said and "`paxledger down --accept-data-loss`" in said


@pytest.mark.quick
def test_a_backup_rescues_the_cluster_of_a_one_line_file(folder: Path) -> None:
    (folder / "cluster.yaml").write_text("nodes: 3\n")
    run(folder, "up")
    run(folder, "put z 1")
    delete_data(folder)
    wait_until("they notice", lambda: "3 of 3 voters were" in run(folder, "status", None).stdout)
    assert_all_refuse(folder)

    run(folder, "backup r.backup")
    assert run(folder, "down --accept-data-loss").stdout == "stopped 3 nodes\n"
    run(folder, "restore r.backup")
    assert run(folder, "get z").stdout.strip() == "1"


def test_nodes_whose_ports_are_forgotten_do_not_count_as_stopped(folder: Path) -> None:
    (folder / "cluster.yaml").write_text("nodes: 1\n")
    run(folder, "up")
    (folder / "cluster.yaml.has-run").unlink()
    delete_data(folder)
    status = json.loads(run(folder, "status -o json", NO_QUORUM).stdout)
    assert [node["process"] for node in status["nodes"]] == ["running"]
    assert_all_refuse(folder)


def test_the_rescue_of_a_secured_cluster_needs_a_key(folder: Path) -> None:
    run(folder, "up --nodes 1 --secure")
    run(folder, "put z 1")
    (folder / "admin.yaml").touch(0o600)
    (folder / "admin.yaml").write_text(run(folder, "user add rescuer --role admin").stdout)
    key = Path(shutil.copy(folder / "data/node-1.key", folder))
    delete_data(folder)
    for words in ("status", "backup r.backup"):
        assert "it still runs" in run(folder, words, 2).stderr
    assert_all_refuse(folder)

    run(folder, "backup by-user.backup -f admin.yaml")
    (folder / "data").mkdir(exist_ok=True)
    shutil.copy(key, folder / "data")
    run(folder, "backup r.backup")
    run(folder, "down --accept-data-loss")
    run(folder, "restore r.backup")
    assert run(folder, "get z").stdout.strip() == "1"


def test_down_stops_a_cluster_whose_majority_has_its_files(folder: Path) -> None:
    run(folder, "up --nodes 3")
    shutil.rmtree((folder / "data/node-3").rename(folder / "deleted"))
    assert "stopped 3 nodes" in run(folder, "down").stdout


def test_no_fault_ends_a_node_that_has_the_last_copy(folder: Path) -> None:
    run(folder, "up --nodes 1")
    run(folder, "put z 1")
    shutil.rmtree((folder / "data/node-1").rename(folder / "deleted"))
    for fault in ("kill", "stop", "restart"):
        assert "`paxledger backup FILE`" in run(folder, f"fault {fault} 1", REFUSED).stderr
    run(folder, "backup r.backup")


def test_python_ends_the_last_copy_only_if_it_is_told_to(folder: Path) -> None:
    cluster = paxledger.Cluster(nodes=1, directory=folder).start()
    cluster.client().put("z", "1")
    delete_data(folder)
    for call in (cluster.stop, cluster.close, cluster.start):
        with pytest.raises(paxledger.BadRequest, match="accept_data_loss=True"):
            call()
    assert not cluster.closed
    run(folder, "backup r.backup")
    cluster.close(accept_data_loss=True)
    assert run(folder, "down").stdout == "stopped 0 nodes\n"


def test_a_temporary_cluster_closes_without_its_files() -> None:
    with paxledger.Cluster(nodes=1) as cluster:
        folder = Path(cluster.file).parent
        pid = (folder / "data/node-1.pid").read_text().split()[0]
        delete_data(folder)
        with pytest.raises(paxledger.BadRequest, match="last copy"):
            cluster.stop()
    assert not folder.exists() and not Path("/proc", pid).exists()
