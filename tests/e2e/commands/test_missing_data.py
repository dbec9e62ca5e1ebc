"""A cluster that has run begins empty only if the user says so."""

from __future__ import annotations

import shutil
import subprocess

import pytest

import paxledger
from cluster import COMMAND, Cluster
from cluster_fixtures import MakeCluster
from namespaces import require_namespaces

NOT_FOUND = 1
USAGE = 2


@pytest.fixture
def stopped(make_cluster: MakeCluster) -> Cluster:
    cluster = make_cluster(1)
    cluster.json("up")
    cluster.json("put", "k", "v")
    cluster.json("down")
    return cluster


def assert_refused(cluster: Cluster, command: str, reason: str) -> None:
    run = cluster.command(*command.split())
    assert run.returncode == USAGE and not cluster.daemons(), run
    assert reason in run.stderr and "`paxledger up --new`" in run.stderr


@pytest.mark.quick
def test_no_command_starts_a_cluster_whose_disk_is_not_mounted(stopped: Cluster) -> None:
    disk = stopped.data_dir.rename(stopped.root / "unmounted")
    for command in ("up", "restart", "fault start 1"):
        assert_refused(stopped, command, "it has run before")
    with pytest.raises(paxledger.ConfigurationError, match="new=True"):
        paxledger.Cluster(stopped.config).start()

    shutil.rmtree(stopped.data_dir)
    disk.rename(stopped.data_dir)
    stopped.json("up", "--new")  # It deletes nothing.
    assert stopped.json("get", "k")["value"] == "v"


def test_new_begins_an_empty_cluster_once(stopped: Cluster) -> None:
    shutil.rmtree(stopped.data_dir)
    stopped.json("up", "--new")
    stopped.json("get", "k", code=NOT_FOUND)
    stopped.json("down")

    shutil.rmtree(stopped.data_dir)
    with paxledger.Cluster(stopped.config, new=True) as cluster:
        cluster.stop()
        shutil.rmtree(stopped.data_dir)
        with pytest.raises(paxledger.ConfigurationError, match="it has run before"):
            cluster.start()


def test_a_changed_data_dir_is_refused_with_the_earlier_one(stopped: Cluster) -> None:
    text = stopped.config.read_text()
    stopped.config.write_text(text.replace("data_dir: data", "data_dir: far/away/data"))
    assert_refused(stopped, "up", f"it has run in {stopped.data_dir}.")


def test_a_node_that_a_service_has_started_counts_as_a_run(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    cluster.stop()
    shutil.rmtree(cluster.data_dir)
    assert_refused(cluster, "up", "it has run before")


def test_a_cluster_without_a_record_gets_one_when_it_stops(stopped: Cluster) -> None:
    stopped.json("up")
    (stopped.root / "cluster.yaml.has-run").unlink()  # as if an earlier release had started it
    stopped.json("down")
    shutil.rmtree(stopped.data_dir)
    assert_refused(stopped, "up", "it has run before")


def test_in_a_read_only_folder_each_empty_start_needs_new(make_cluster: MakeCluster) -> None:
    require_namespaces()
    cluster = make_cluster(1)
    (folder := cluster.root / "etc").mkdir()
    text = cluster.config.read_text().replace("data_dir: data", "data_dir: ../data")
    (folder / "cluster.yaml").write_text(text)

    def run(*words: str) -> subprocess.CompletedProcess[str]:
        script = 'mount --bind -o ro "$0" "$0" && exec "$@" -f "$0/cluster.yaml"'
        inside = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, folder]
        return subprocess.run([*inside, COMMAND, *words], capture_output=True, text=True)

    refused = run("up")
    assert refused.returncode == USAGE and f"{folder} is read-only" in refused.stderr
    assert run("up", "--new").returncode == 0
    cluster.json("down")
    assert run("up").returncode == 0


def test_a_wipe_and_a_temporary_cluster_need_no_word(stopped: Cluster) -> None:
    with paxledger.Cluster(stopped.config) as cluster:
        cluster.stop()
        cluster.wipe(1)
        assert cluster.start().client().get("k") is None
    with paxledger.Cluster(nodes=1) as temporary:
        temporary.stop()
        shutil.rmtree(temporary.file.removesuffix("cluster.yaml") + "data")
        assert temporary.start().client().put("k", "v") == 1


def test_a_new_file_makes_a_new_cluster_that_keeps_its_history(stopped: Cluster) -> None:
    shutil.rmtree(stopped.data_dir)
    stopped.config.unlink()
    stopped.json("up", "--nodes", 1)
    assert "\nhistory: keep " in stopped.config.read_text()
