"""`paxledger up` and `down`: what they start and stop, and what they refuse."""

from __future__ import annotations

import contextlib
import re
import socket
from collections.abc import Iterator

import pytest

from cluster import Cluster, Node
from cluster_fixtures import MakeCluster
from waiting import wait_until

REFUSED = 6
OTHER = 8


@contextlib.contextmanager
def taken(port: int) -> Iterator[None]:
    with socket.create_server(("127.0.0.1", port)):
        yield


def wait_serving(cluster: Cluster, node: Node) -> None:
    wait_until(
        f"node {node.id} serves",
        lambda: cluster.command("get", "k", "--node", node.id).stdout == "v\n",
    )


@pytest.mark.quick
def test_a_node_whose_first_start_failed_starts_once_its_port_is_free(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster()
    node = cluster.node(2)
    with taken(node.client_port):
        refused = cluster.command("up")
    assert refused.returncode == OTHER
    assert "node 2 ended with exit code 69" in refused.stderr
    assert str(node.client_port) in refused.stderr, "the end of its log is shown"
    assert "the other nodes are ready" in refused.stderr
    assert cluster.command("put", "k", "v").returncode == 0
    again = cluster.command("up")
    assert again.returncode == 0, again.stderr
    assert "started node 2" in again.stderr and "with an empty history" in again.stderr
    wait_serving(cluster, node)


@pytest.mark.quick
def test_nodes_that_lost_their_disks_fetch_everything(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(5)
    assert cluster.command("up").returncode == 0
    assert cluster.command("put", "k", "v").returncode == 0
    assert cluster.command("down").returncode == 0
    assert not cluster.daemons() and not list(cluster.data_dir.glob("*.pid"))
    for node in (2, 4):
        cluster.node(node).wipe()
    again = cluster.command("up")
    assert again.returncode == 0, again.stderr
    for node in (2, 4):
        assert re.search(f"started node {node} .*fetches the history", again.stderr)
        assert cluster.json("get", "k", "--node", node)["value"] == "v"


def test_restart_replaces_one_process_after_the_other(make_cluster: MakeCluster) -> None:
    cluster = make_cluster()
    assert cluster.command("up").returncode == 0
    before = cluster.daemons()
    done = cluster.command("restart", "--rolling")
    assert done.returncode == 0, done.stderr
    after = cluster.daemons()
    assert set(after) == {1, 2, 3} and not set(after.values()) & set(before.values())
    assert cluster.command("put", "k", "v").returncode == 0


def test_restart_starts_a_stopped_node_first(make_cluster: MakeCluster) -> None:
    cluster = make_cluster()
    cluster.json("up")
    cluster.json("fault", "kill", 3)
    done = cluster.command("restart")
    assert done.returncode == 0 and "writes stop" not in done.stderr, done.stderr
    assert re.findall(r"started node (\d)", done.stderr) == ["3", "1", "2"]


def test_a_node_with_a_detour_is_ready_and_restarts_first(make_cluster: MakeCluster) -> None:
    # After its start, node 3 waits three such timeouts for node 1. So must the command.
    cluster = make_cluster(fault_injection=True, settings="timing: {election_timeout: 1200ms}\n")
    cluster.json("up")
    cluster.json("member", "lead", 1)
    cluster.json("fault", "cut", 1, 3)
    far = cluster.node(3)
    wait_until("node 3 has a detour", lambda: far.status()["detour"] == 2)
    assert far.http("/readyz")[0] == 200
    said = cluster.command("status", "--endpoint", far.endpoint).stdout
    assert "ready, detour through node 2" in said and "The cluster takes writes" in said, said

    done = cluster.command("restart")
    assert done.returncode == 0 and "writes stop while node 2" in done.stderr, done.stderr
    assert re.findall(r"started node (\d)", done.stderr) == ["3", "1", "2"]


def test_restart_finds_distant_nodes_ready(make_cluster: MakeCluster) -> None:
    cluster = make_cluster()
    assert cluster.command("up").returncode == 0
    for pair in ((1, 2), (1, 3), (2, 3)):
        assert cluster.command("fault", "delay", *pair, "150ms").returncode == 0
    done = cluster.command("restart")
    assert done.returncode == 0, done.stderr


def test_a_node_is_added_and_removed_as_the_guide_says(make_cluster: MakeCluster) -> None:
    cluster = make_cluster()

    def run(*arguments: object) -> None:
        done = cluster.command(*arguments)
        assert done.returncode == 0, done.stderr

    run("up")
    cluster.add_node()
    run("up")
    run("restart")
    run("member", "add", 4)
    run("member", "remove", 1)
    run("restart")
    run("fault", "heal")
    members = cluster.json("member", "list")["members"]
    assert [each["node"] for each in members if each["votes"]] == [2, 3, 4]


def test_after_the_loss_of_a_majority_a_new_cluster_has_what_is_left(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster()
    assert cluster.command("up").returncode == 0
    assert cluster.command("put", "k", "v").returncode == 0
    assert cluster.json("get", "k", "--verify")["revision"] == 1
    assert cluster.command("down").returncode == 0
    cluster.node(1).wipe()
    cluster.node(2).wipe()
    refused = cluster.command("up")
    assert refused.returncode == OTHER
    assert "this cluster cannot be repaired" in refused.stderr
    assert "1 of 3 nodes are running, 2 are needed" in refused.stderr
    assert set(cluster.daemons()) == {3}
    # What the message advises.
    unsure = cluster.command("recover")
    assert "the data of node 3" in unsure.stderr
    assert "add --yes" in unsure.stderr
    recovered = cluster.json("recover", "--yes")
    assert recovered["keys"] == 1
    assert cluster.json("get", "k", "--verify")["revision"] > 10**12
    assert cluster.json("get", "k")["value"] == "v"
    assert set(cluster.daemons()) == {1, 2, 3}
    assert cluster.command("verify", "--data-dir", recovered["old"]).returncode == 0
    assert "the cluster serves" in cluster.command("recover", "--yes").stderr


def test_nodes_of_another_cluster_are_neither_used_nor_stopped(make_cluster: MakeCluster) -> None:
    cluster = make_cluster()
    assert cluster.command("up").returncode == 0
    before = cluster.daemons()
    own = cluster.config
    cluster.config = cluster.root / "other.yaml"
    cluster.config.write_text(own.read_text().replace("cluster: e2e\n", "cluster: bank\n"))
    try:
        for command in ("up", "put k v", "scan", "fault kill 1", "fault heal", "down"):
            run = cluster.command(*command.split())
            assert run.returncode == REFUSED, run
            assert '"bank"' in run.stderr and '"e2e"' in run.stderr, run.stderr
    finally:
        cluster.config = own
    assert cluster.daemons() == before
    assert cluster.command("put", "k", "v").returncode == 0


def test_a_cluster_is_stopped_through_another_name_of_its_file(make_cluster: MakeCluster) -> None:
    cluster = make_cluster()
    assert cluster.command("up").returncode == 0
    again = cluster.command("up")
    assert again.returncode == 0 and again.stderr.count("already running") == 3
    cluster.config = cluster.config.rename(cluster.root / "renamed.yaml")
    down = cluster.command("down")
    assert (down.returncode, down.stdout) == (0, "stopped 3 nodes\n")
    assert not cluster.daemons()


def test_up_names_a_running_node_that_is_not_ready(make_cluster: MakeCluster) -> None:
    cluster = make_cluster()
    assert cluster.command("up").returncode == 0
    for other in (1, 2):
        assert cluster.command("fault", "cut", 3, other).returncode == 0
    cluster.node(3).wait_status("hears no majority", lambda status: not status["hears_quorum"])
    again = cluster.command("up")
    assert again.returncode == 0 and "node 3 is not ready" in again.stderr, again
