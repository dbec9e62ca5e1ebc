"""Nodes write their log over the files of trimmed segments."""

from __future__ import annotations

import secrets

import pytest

from chain_files import SECTOR
from cluster import Cluster, Node
from cluster_fixtures import MakeCluster
from recovery.test_prune import files_with
from recovery.test_snapshots import LIMITS
from waiting import wait_until

FIRST_MARK = 0xA5


def writes_to_a_reused_file(node: Node) -> bool:
    with node.files("log/*.log")[-1].open("rb") as head:
        return head.read(SECTOR)[-1] != FIRST_MARK


def put_until_files_are_reused(cluster: Cluster, value: bytes) -> None:
    client = cluster.client()

    def is_reached() -> bool:
        assert client.put(b"large", value).ok
        return all(map(writes_to_a_reused_file, cluster.nodes))

    wait_until("all nodes reuse a file", is_reached, 60, 0.1)


@pytest.mark.quick
def test_killed_nodes_find_all_in_reused_files_and_no_damage(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=LIMITS).start()
    put_until_files_are_reused(cluster, b"old" * 100_000)
    cluster.json("put", "last", "1")
    cluster.kill()
    assert cluster.json("verify", "--data-dir", cluster.data_dir)["ok"]
    cluster.start()
    assert cluster.json("get", "last")["value"] == "1"
    for node in cluster.nodes:
        assert "unused space" not in node.log_text()
        assert node.files("quarantine/*") == []


def test_a_pruned_secret_is_in_no_reused_file(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings=LIMITS).start()
    secret = secrets.token_hex(20)
    put_until_files_are_reused(cluster, secret.encode() * 8000)
    cluster.json("delete", "large")
    assert any(path.startswith("log/") for path in files_with(cluster.node(1), secret))
    cluster.json("prune", "--before", "now", "--yes")
    assert files_with(cluster.node(1), secret) == []
