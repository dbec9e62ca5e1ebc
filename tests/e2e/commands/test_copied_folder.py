"""Commands in the copy of a cluster's folder leave the original alone."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

import paxledger
from cluster import COMMAND, Cluster
from cluster_fixtures import MakeCluster
from namespaces import require_namespaces

REFUSED = 6


def run(folder: Path, words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([COMMAND, *words.split()], cwd=folder, capture_output=True, text=True)


@pytest.fixture
def original(make_cluster: MakeCluster) -> Cluster:
    cluster = make_cluster(1, settings="history: keep\nzeromq: [{topic: t, bind: ipc://bus}]\n")
    cluster.json("up")
    cluster.json("put", "mode", "live")
    return cluster


@pytest.fixture
def copy(original: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    folder = tmp_path_factory.mktemp("copy")
    original.json("fault", "pause", 1)  # Otherwise its files may change meanwhile.
    subprocess.run(["cp", "-a", f"{original.root}/.", folder], check=True)
    original.json("fault", "resume", 1)
    yield folder
    run(folder, "down")


@pytest.mark.quick
def test_down_and_faults_in_a_copy_stop_nothing(original: Cluster, copy: Path) -> None:
    for words in ("fault kill 1", "fault kill zeromq", "restart"):
        assert run(copy, words).returncode == REFUSED, words
    assert run(copy, "down").stdout == "stopped 0 nodes\n"
    assert original.json("status")["zeromq"][0]["state"] == "running"


def test_clients_of_a_copy_are_refused_also_after_a_restart(original: Cluster, copy: Path) -> None:
    original.json("restart")
    for words in ("put mode trial", "status", "up"):
        done = run(copy, words)
        assert done.returncode == REFUSED, done
        assert f"runs on another folder: on {original.data_dir}," in done.stderr
    with pytest.raises(paxledger.BadRequest, match="runs on another folder"):
        paxledger.Client(copy / "cluster.yaml")
    assert original.json("get", "mode")["value"] == "live"


def test_a_copy_with_other_addresses_runs_beside_it(original: Cluster, copy: Path) -> None:
    file = copy / "cluster.yaml"
    file.write_text(file.read_text().replace("127.0.0.1", "127.0.0.2"))
    for words in ("up", "put mode trial", "down"):
        assert run(copy, words).returncode == 0, words
    assert original.json("get", "mode")["value"] == "live"


@pytest.fixture
def lone_copy(original: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return Path(shutil.copy(original.config, tmp_path_factory.mktemp("lone")))


def test_a_copy_of_the_file_alone_is_refused(original: Cluster, lone_copy: Path) -> None:
    for words in ("put mode trial", "status", "up", "up --new"):
        done = run(lone_copy.parent, words)
        assert done.returncode == REFUSED, done
        assert f"runs on another folder: on {original.data_dir}," in done.stderr
    with pytest.raises(paxledger.BadRequest, match="runs on another folder"):
        paxledger.Client(lone_copy)
    assert original.json("get", "mode")["value"] == "live"


def test_a_copy_that_names_the_folder_of_the_original_is_its_client(
    original: Cluster, lone_copy: Path
) -> None:
    text = lone_copy.read_text().replace("data_dir: data", f"data_dir: {original.data_dir}")
    lone_copy.write_text(text)
    assert run(lone_copy.parent, "get mode").stdout.strip() == "live"


def test_a_copy_is_that_of_a_client_where_the_nodes_are_out_of_sight(lone_copy: Path) -> None:
    require_namespaces()
    container = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc"]
    command = [*container, COMMAND, "-f", lone_copy, "get", "mode"]
    assert subprocess.run(command, capture_output=True, text=True).stdout.strip() == "live"


def test_down_stops_the_nodes_of_a_folder_that_was_moved(tmp_path: Path) -> None:
    (before := tmp_path / "before").mkdir()
    (before / "cluster.yaml").write_text("nodes: 1\n")
    assert run(before, "up").returncode == 0
    assert run(before.rename(tmp_path / "after"), "down").stdout == "stopped 1 node\n"
