"""`recover` and `restore` work with whatever is left, or leave the folder as it was."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest

from cluster import Cluster
from cluster_fixtures import SMALL_FILES, MakeCluster
from waiting import wait_until

USAGE, OTHER = 2, 8
RAISE_REVISION = 10


def content(cluster: Cluster) -> dict[Path, bytes | None]:
    return {path: path.read_bytes() if path.is_file() else None for path in cluster.root.rglob("*")}


def only_the_last_node_is_left(cluster: Cluster) -> None:
    wait_until("all have all blocks", lambda: len({n.status()["head"] for n in cluster.nodes}) == 1)
    cluster.stop()
    for node in cluster.nodes[:-1]:
        node.wipe()


@pytest.mark.parametrize("state", ["removed", "removed and running", "damaged log", "pruned"])
def test_recover_takes_the_data_of_any_node(make_cluster: MakeCluster, state: str) -> None:
    pruning = (
        "history: 1MiB\nlimits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 1MiB}\n"
    )
    settings = pruning if state == "pruned" else SMALL_FILES
    cluster = make_cluster(name="n" * 64, settings=settings).start()
    last, client = cluster.node(3), cluster.client()
    if state.startswith("removed"):
        cluster.json("member", "remove", 3)
    if state == "pruned":
        wait_until(
            "blocks are pruned",
            lambda: client.put(b"x", b"v" * 500_000).ok and last.status()["first_block"] > 1,
            timeout=30,
        )
    assert client.put(b"x", b"kept").ok
    only_the_last_node_is_left(cluster)
    if state == "damaged log":
        for segment in last.files("log/*"):
            segment.unlink()
    if state == "removed and running":
        cluster.json("fault", "restart", 3)
    recovered = cluster.json("recover", "--yes")
    assert (recovered["keys"], len(recovered["cluster"])) == (1, 64)
    assert cluster.json("get", "x")["value"] == "kept"


def test_recover_starts_a_majority_instead_of_giving_it_up(cluster: Cluster) -> None:
    cluster.wait_same_heads()
    cluster.stop()
    lines = [line for line in cluster.config.read_text().splitlines() if "timing:" not in line]
    # They wait for node 1 longer than `recover` waits for them.
    cluster.config.write_text("\n".join([*lines, "timing: {election_timeout: 2s}"]))
    cluster.node(1).wipe()
    refused = cluster.command("recover", "--yes")
    assert (
        "the cluster serves" in refused.stderr or "a majority of the nodes runs" in refused.stderr
    )
    assert set(cluster.daemons()) == {2, 3}


def test_a_recovery_that_is_refused_or_fails_changes_nothing(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(2, with_keys=True).start()
    cluster.json("put", "x", "kept")
    cluster.json("get", "x", "--verify")
    only_the_last_node_is_left(cluster)
    before = content(cluster)
    assert "add --yes" in cluster.command("recover").stderr
    assert content(cluster) == before
    with socket.create_server(("127.0.0.1", cluster.node(1).peer_port)):
        failed = cluster.command("recover", "--yes")
    assert failed.returncode == OTHER and "the files are as before" in failed.stderr
    assert content(cluster) == before


@pytest.mark.quick
def test_a_restore_that_fails_changes_nothing(make_cluster: MakeCluster) -> None:
    old, new = make_cluster(1).start(), make_cluster(1, name="n" * 64)
    old.json("put", "x", "kept")
    backup = old.root / "backup"
    old.json("backup", backup)
    new.data_dir.mkdir()
    (new.data_dir / "client.trust").write_bytes((old.data_dir / "client.trust").read_bytes())
    before = content(new)
    with socket.create_server(("127.0.0.1", new.node(1).peer_port)):
        assert "the files are as before" in new.command("restore", backup).stderr
    assert content(new) == before
    new.json("restore", backup)
    assert new.json("get", "x", "--verify")["value"] == "kept"


def test_revisions_that_cannot_be_exceeded_need_consent(make_cluster: MakeCluster) -> None:
    old, new = make_cluster(2).start(), make_cluster(1)
    client = old.client()
    assert client.open().ok
    assert client.execute(client.next_command(RAISE_REVISION, b"", argument=2**56)).ok
    old.json("put", "x", "kept")
    backup = old.root / "backup"
    old.json("backup", backup)
    only_the_last_node_is_left(old)
    for cluster, command in ((old, ("recover", "--yes")), (new, ("restore", backup))):
        before = content(cluster)
        refused = cluster.command(*command)
        assert refused.returncode == USAGE and "--lower-revisions" in refused.stderr
        assert content(cluster) == before
        cluster.json(*command, "--lower-revisions")
        assert 10**12 < cluster.json("get", "x")["revision"] < 10**14
