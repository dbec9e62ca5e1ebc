"""Snapshots and pruning: starts, transfers, archives, and damage."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from chain_files import flip, forge, forge_snapshot, is_compressed
from cluster import Cluster, Node, wait_log
from cluster_fixtures import MakeCluster
from load import Load, Promise, check_kept
from waiting import wait_until

LIMITS = "limits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 256KiB}\n"
PRUNING = LIMITS + "history: 1MB\n"
PRUNED = 12
REFUSED = 65


def fill(cluster: Cluster, keys: int = 5) -> Promise:
    """Write 100 kB at a time until the running nodes have two snapshots after 4 MB."""
    promise = Promise()
    nodes = [node for node in cluster.nodes if node.running]
    client = cluster.client(nodes[0])

    def put() -> None:
        key, value = b"large/%d" % (promise.changes % keys), b"%10d" % promise.changes * 10_000
        assert client.put(key, value).ok
        promise.values[key] = value
        promise.changes += 1

    for _ in range(40):
        put()
    height = nodes[0].status()["height"]

    def has_snapshots() -> bool:
        put()
        return all(sum(int(file.stem) > height for file in snapshots(node)) > 1 for node in nodes)

    wait_until("all have two new snapshots", has_snapshots, 60)
    cluster.wait_same_heads(nodes)
    return promise


def snapshots(node: Node) -> list[Path]:
    return node.files("snapshots/*.snapshot")


def wait_pruned(*nodes: Node) -> None:
    def is_pruned(node: Node) -> bool:
        first = node.status()["first_block"]
        return bool(1 < first == int(node.files("blocks/*.blocks")[0].stem))

    wait_until("old files are gone", lambda: all(map(is_pruned, nodes)))


def wait_compressed(node: Node) -> None:
    wait_until(
        "all closed files are compressed",
        lambda: all(map(is_compressed, node.files("blocks/*.blocks")[:-1])),
        60,
    )


@pytest.mark.quick
def test_a_start_uses_the_snapshot_and_keep_keeps_every_block(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=LIMITS).start()
    promise = fill(cluster)
    cluster.kill()
    newest = int(snapshots(cluster.node(1))[-1].stem)
    cluster.node(3).wipe()
    for node in cluster.nodes:
        node.start()
    cluster.wait_serving()
    wait_log(cluster.node(1), f"loaded the snapshot of height {newest}")
    check_kept(cluster, promise)
    for node in cluster.nodes:
        node.wait_status("has every block", lambda status: status["first_block"] == 1)


def test_what_remains_after_pruning_can_be_read_and_verified(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=PRUNING).start()
    promise = fill(cluster)
    wait_pruned(*cluster.nodes)

    def begin_alike() -> bool:
        """With `keep`, a node copies the blocks that a slower peer has not pruned."""
        firsts = {node.status()["first_block"] for node in cluster.nodes}
        bases = [file for node in cluster.nodes for file in node.files("history/*.base")]
        return len(firsts | {int(file.stem) + 1 for file in bases}) == 1

    cluster.stop()
    assert cluster.json("verify", "--data-dir", cluster.data_dir)["ok"]
    for node in cluster.nodes:
        node.remove_pruned_files()
    cluster.config.write_text(cluster.yaml(True, LIMITS))  # nothing more is pruned
    cluster.start()
    wait_until("the nodes keep the same", begin_alike, 40)
    check_kept(cluster, promise)
    first = cluster.node(1).status()["first_block"]
    refusal = cluster.node(1).client().chain(first - 1)
    assert refusal.code == PRUNED and refusal.message.endswith(f" {first}")
    assert cluster.json("verify")["chains"][0]["first_block"] == first
    assert cluster.json("log", "--node", 1, "--last", 10_000)["blocks"][0]["height"] == first
    export = cluster.root / "history.jsonl"
    assert cluster.json("export", export, "--node", 1)["first_block"] == first
    assert cluster.json("verify", "--history", export)["ok"]
    header, _, *rest = export.read_text().splitlines(keepends=True)
    export.write_text("".join([header, *rest]))
    assert "damaged" in cluster.command("verify", "--history", export).stdout


def test_an_idle_node_archives_old_files_once_it_can(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings=LIMITS + "history: 2s\narchive_dir: old\n").start()
    node, archive = cluster.node(1), cluster.root / "old"
    archive.touch()
    fill(cluster)
    wait_until("it reports the failure", lambda: node.metric("pruning_failures_total") > 0)
    assert node.stop() == 0
    archive.unlink()
    cluster.start()
    wait_pruned(node)
    assert node.stop() == 0
    for file in archive.glob("node-1/*.blocks"):
        file.rename(node.directory / "blocks" / file.name)
    node.files("blocks/*.first")[0].unlink()
    (chain,) = cluster.json("verify", "--data-dir", node.directory)["chains"]
    assert chain["blocks"] == chain["height"]


def test_unknown_signatures_count_only_if_no_third_node_is_heard(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=PRUNING).start()
    fill(cluster)
    behind = cluster.node(3)

    def knows_all_keys() -> bool:
        cluster.json("put", "a", "1", "--receipt", cluster.root / "receipt")
        checkpoint = behind.status()["checkpoint"]
        return bool(checkpoint and {1, 2} <= set(checkpoint["signers"]))

    wait_until("the log has the keys of the others", knows_all_keys)
    height = behind.status()["height"]
    cluster.stop()
    others = cluster.others(behind)
    for node in others:
        node.directory.with_suffix(".signing-key").unlink()
        node.start()
    cluster.wait_serving(others)
    fill(cluster)
    wait_until("pruned", lambda: all(node.status()["first_block"] > height + 9 for node in others))
    behind.start()
    wait_log(behind, "refused the snapshot")
    cluster.node(2).kill()
    cluster.wait_serving([cluster.node(1), behind])
    assert behind.metric("snapshots_received_total") > 0


@pytest.mark.parametrize("wiped", [True, False])
def test_a_node_far_behind_gets_a_snapshot_under_load(
    make_cluster: MakeCluster, wiped: bool
) -> None:
    cluster = make_cluster(settings=PRUNING).start()
    node = cluster.node(3)
    node.kill()
    if wiped:
        node.wipe()
    promise = fill(cluster)
    wait_pruned(*cluster.others(node))
    with Load(cluster, writers=2) as load:
        load.wait_progress()
        node.start().wait_ready()
        node.wait_status("votes", lambda status: status["snapshot"] and not status["non_voting"])
        cluster.node(1).kill()
        load.wait_progress()
    assert node.metric("snapshots_received_total") >= 1
    # Nodes prune at different heights, so the copy may need blocks that only this one still has.
    cluster.node(1).start().wait_ready()
    load.promise.values |= promise.values
    check_kept(cluster, load.promise)


def test_a_transfer_continues_after_a_kill(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=PRUNING).start()
    peer, other, node = cluster.nodes
    node.kill()
    promise = fill(cluster, keys=60)
    wait_pruned(peer)
    other.kill()  # its newest snapshot may be another one
    # A newer snapshot would start the transfer again. `verify` waits for one that is being written,
    # after which one more may be due.
    for _ in range(2):
        cluster.json("verify", "--node", peer.id)
    node.start(f"--fault={json.dumps({'peer': peer.id, 'delay_ms': 100})}")
    partial = wait_until("it fetches", lambda: node.files("snapshots/*.partial"))[0]
    wait_until("it has a part", lambda: partial.stat().st_size > 2_000_000)
    node.kill()
    assert partial.exists()
    before = peer.metric("snapshot_sent_bytes_total")
    node.start()
    wait_until("it installs the snapshot", partial.with_suffix(".snapshot").exists)
    sent = peer.metric("snapshot_sent_bytes_total") - before
    assert sent < partial.with_suffix(".snapshot").stat().st_size
    other.start()
    check_kept(cluster, promise)


@pytest.mark.parametrize("all_of_them", [False, True])
def test_a_start_replaces_damaged_snapshots(make_cluster: MakeCluster, all_of_them: bool) -> None:
    cluster = make_cluster(settings=PRUNING).start()
    promise = fill(cluster)
    wait_pruned(*cluster.nodes)
    node = cluster.node(2)
    assert node.stop() == 0
    for file in snapshots(node)[0 if all_of_them else -1 :]:
        flip(file, 5000)
    assert file.name in cluster.command("verify", "--data-dir", node.directory).stdout
    node.start()
    wait_log(node, f"cannot use .*{file.name}")
    check_kept(cluster, promise)
    assert (node.metric("snapshots_received_total") > 0) == all_of_them


@pytest.mark.quick
def test_an_idle_node_replaces_lost_snapshots_after_it_has_dropped_their_tree(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(1, settings=LIMITS).start()
    node, client = cluster.node(1), cluster.client()
    assert client.put(b"a", bytes(300_000)).ok
    (lost,) = wait_until("it has a snapshot", lambda: snapshots(node))
    assert client.put(b"b", bytes(100_000)).ok
    lost.unlink()
    assert wait_until("it has another one", lambda: snapshots(node))[0].stat().st_size > 400_000


def test_peers_replace_damaged_snapshots_instead_of_sending_them(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=PRUNING).start()
    node = cluster.node(3)
    node.kill()
    promise = fill(cluster)
    wait_pruned(*cluster.others(node))
    for peer in cluster.others(node):
        flip(snapshots(peer)[-1], 5000)
    node.start()
    cluster.wait_same_heads()
    cluster.command("verify")  # finds the one that was not asked for
    check_kept(cluster, promise)


@pytest.mark.parametrize("history", ["keep", "1GB"])
def test_damage_below_the_snapshot_is_repaired(make_cluster: MakeCluster, history: str) -> None:
    cluster = make_cluster(settings=f"{LIMITS}history: {history}\n").start()
    promise = fill(cluster)
    node = cluster.node(2)
    wait_compressed(node)  # or the node could replace the damaged file
    files = node.files("blocks/*.blocks")
    flip(files[1], files[1].stat().st_size // 2, is_stored=True)
    assert files[1].name in cluster.command("verify", "--node", 2).stdout
    node.wait_status("has repaired", lambda status: status["counters"]["repairs"])
    check_kept(cluster, promise)
    assert node.status()["first_block"] == 1


def test_forged_blocks_below_the_snapshot_are_replaced(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=LIMITS).start()
    promise = fill(cluster)
    node = cluster.node(2)
    assert node.stop() == 0
    forge(node.directory, lambda command: command.replace(b"large/4", b"large/9"))
    node.start()
    wait_log(node, "the snapshot was made after another block")
    check_kept(cluster, promise)
    assert b"large/9" not in node.client().scan()


def test_the_only_node_refuses_to_start_without_a_snapshot(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings=PRUNING).start()
    node = cluster.node(1)
    fill(cluster)
    wait_pruned(node)
    assert node.stop() == 0
    for file in snapshots(node):
        flip(file, 5000)
    assert node.start().wait_exit() == REFUSED
    wait_log(node, "no usable snapshot")
    assert not node.files("quarantine/*")


def test_a_wrong_state_is_rebuilt_without_losing_blocks(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings=LIMITS).start()
    node = cluster.node(1)
    fill(cluster)
    assert node.stop() == 0
    for file in snapshots(node):
        file.unlink()
    forge(node.directory, lambda command: command.replace(b"large/4", b"large/9"))
    node.start()
    wait_log(node, r"(?s)rebuilding the state.*restored height")
    assert not node.status()["ready"], "the blocks still contradict their checkpoints"
    assert not node.files("quarantine/*")


def test_a_forged_snapshot_is_replaced_by_the_true_state(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=LIMITS).start()
    assert cluster.client().put(b"alice", b"555-0100").ok
    promise = fill(cluster)
    promise.values[b"alice"] = b"555-0100"
    promise.changes += 1
    node = cluster.node(2)
    assert node.stop() == 0
    forged = snapshots(node)[-1]
    forge_snapshot(forged, b"555-0100", b"555-0666")
    node.start()
    wait_log(node, rf"(?s)loaded the snapshot of height {int(forged.stem)}.*rebuilding the state")
    node.wait_status("serves again", lambda status: status["ready"])
    check_kept(cluster, promise)
