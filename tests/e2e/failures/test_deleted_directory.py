"""A node whose files are deleted while it runs acknowledges nothing, and keeps its state."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from cluster import NO_QUORUM, Cluster, Node
from cluster_fixtures import MakeCluster
from waiting import wait_until


def wait_noticed(node: Node) -> None:
    node.wait_status("it has noticed", lambda status: status["directory_deleted"])


def attention(cluster: Cluster) -> list[tuple[str, int]]:
    return [(each["kind"], each["node"]) for each in cluster.verdict()["attention"]]


@pytest.mark.parametrize(
    "accident",
    [
        pytest.param(lambda root: shutil.rmtree(root / "log"), id="log"),
        pytest.param(
            lambda root: max(root.glob("log/[0-9]*")).unlink(), id="segment", marks=pytest.mark.long
        ),
        pytest.param(
            lambda root: root.rename(root.with_name("moved")), id="moved", marks=pytest.mark.long
        ),
    ],
)
def test_a_leader_without_its_log_hands_over_and_heals_at_a_restart(cluster: Cluster, accident):
    cluster.json("put", "before", "1")
    victim = cluster.leader()
    accident(victim.directory)
    wait_noticed(victim)
    wait_until("another node leads", lambda: cluster.leader() is not victim)
    cluster.json("put", "after", "2")
    wait_until("status names it", lambda: attention(cluster) == [("directory_deleted", victim.id)])
    wait_until("its copy does not count", lambda: cluster.json("status")["history_copies"] == 2)

    assert victim.stop() == 0
    victim.start()
    wait_until("it is whole", lambda: not attention(cluster))
    cluster.wait_same_heads()


@pytest.mark.quick
def test_a_backup_saves_a_cluster_whose_directories_are_all_deleted(
    cluster: Cluster, make_cluster: MakeCluster, tmp_path: Path
) -> None:
    cluster.json("put", "before", "kept")
    cluster.wait_same_heads()
    for node in cluster.nodes:
        node.pause()  # Otherwise it may create a file while its folder is being removed.
        shutil.rmtree(node.directory)
        node.resume()
    for node in cluster.nodes:
        wait_noticed(node)
    assert cluster.command("put", "after", "refused", "--timeout", "500ms").returncode != 0
    status = cluster.command("status")
    assert "NO writes: the files of 3 of 3 voters were deleted" in status.stdout
    assert status.returncode == NO_QUORUM
    for chain in cluster.json("verify", code=7)["chains"]:
        assert "paxledger backup" in chain["problems"][0]["text"]

    # Nodes without logs cannot elect another leader.
    for node in cluster.nodes:
        cluster.isolate(node)
    for node in cluster.nodes:
        node.wait_status("it has no leader", lambda status: not status["leader"])
    cluster.heal()
    cluster.json("backup", tmp_path / "last.backup")
    assert not any(node.directory.exists() for node in cluster.nodes)
    restored = make_cluster(1)
    restored.json("restore", tmp_path / "last.backup")
    assert restored.json("get", "before")["value"] == "kept"


def test_restart_and_down_do_not_end_the_last_copy_of_the_data(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.json("up")
    cluster.json("put", "k", "v")
    shutil.rmtree(cluster.node(1).directory / "log")
    wait_noticed(cluster.node(1))
    for command in ("restart", "down"):
        refused = cluster.command(command)
        assert refused.returncode == 6 and "`paxledger backup" in refused.stderr
        assert "`paxledger down --accept-data-loss`" in refused.stderr
    assert cluster.json("get", "k")["value"] == "v"
