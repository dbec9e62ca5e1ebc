"""The cluster version, and what needs the second one: large values, and restored directories."""

import json
import random
import shutil
import subprocess

import pytest

import paxledger
from cluster import COMMAND, wait_log
from cluster_fixtures import SMALL_FILES
from load import Load, check_kept
from paxledger import audit
from plain_client import LOCAL, NOT_FOUND, TOO_LARGE
from waiting import scaled, wait_until

LARGE = random.Random(1).randbytes(2 << 20)
NEWEST, NEWEST_FORMAT = 5, "7"


def wait_version(cluster, version):
    for node in cluster.nodes:
        node.wait_status("has the version", lambda said: said["versions"]["cluster"] == version)


def identity(node):
    lines = (node.directory / "identity").read_text(encoding="utf-8").splitlines()
    return dict(line.split(" ", 1) for line in lines)


def put_large_once_peers_are_heard(client):
    """Right after nodes 1 and 2 restart, a node may know no versions of its peers, or old ones."""
    early = ("has not reached yet", "node 1 holds it back", "node 2 holds it back")

    def attempt():
        reply = client.put(b"large", LARGE)
        return [reply] if reply.ok or not any(text in reply.message for text in early) else []

    return wait_until("the node has heard its peers", attempt)[0]


@pytest.mark.quick
def test_a_setting_holds_the_version_back_and_the_refusal_names_the_nodes(make_cluster):
    cluster = make_cluster(settings=SMALL_FILES + "cluster_version: 1\n").start()
    one, two, three = cluster.nodes
    cluster.config.write_text(cluster.yaml(True, SMALL_FILES), encoding="utf-8")
    for node in (one, two):
        node.stop()
        node.start().wait_ready()
    for node in cluster.nodes:
        refused = put_large_once_peers_are_heard(node.client())
        assert (refused.code, refused.message) == (
            TOO_LARGE,
            "a value of more than 1 MiB needs cluster version 2, and the cluster has 1: "
            "node 3 holds it back with cluster_version",
        )
    assert cluster.client().put(b"k", LARGE[: 1 << 20]).ok
    assert (
        f"Cluster version 1 of {NEWEST}: node 3 holds it back" in cluster.command("status").stdout
    )
    assert {identity(node)["paxledger-data-directory"] for node in cluster.nodes} == {"3"}

    three.stop()
    wait_until("node 3 is missed", lambda: "3 is down" in one.client().put(b"x", LARGE).message)
    three.start()
    wait_version(cluster, NEWEST)
    assert {identity(node)["paxledger-data-directory"] for node in cluster.nodes} == {NEWEST_FORMAT}
    assert cluster.json("status")["cluster_version"] == one.metric("cluster_version") == NEWEST
    assert f"raise the cluster version to {NEWEST}" in cluster.command("log").stdout
    assert three.client().put(b"large", LARGE).ok


@pytest.mark.quick
def test_leases_wait_for_the_version_and_watches_do_not(make_cluster):
    cluster = make_cluster(1, settings=SMALL_FILES + "cluster_version: 1\n").start()
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db, db.watch("k") as watch:
        calls = (
            db.lease,
            db.lock("l").acquire,
            lambda: db.put("ttl", "", ttl=60),
            lambda: db.topic("t").publish(""),
            lambda: db.topic("t").subscribe("group"),
        )
        for call in calls:
            with pytest.raises(paxledger.Error, match="needs cluster version 2.*node 1 holds it"):
                call()
        assert "needs cluster version 2" in cluster.command("lock", "l").stderr
        assert db.put("k", "") == watch.next(scaled(20)).revision == 1
        cluster.stop()
        cluster.config.write_text(cluster.yaml(True, SMALL_FILES), encoding="utf-8")
        cluster.start()
        assert all(call() for call in calls)
        assert db.put("k", "") == watch.next(scaled(20)).revision


def test_up_returns_only_once_a_new_cluster_has_its_version(make_cluster):
    cluster = make_cluster()
    cluster.json("up")
    assert [node.version("cluster") for node in cluster.nodes] == [NEWEST] * 3


def test_values_of_2_mib_pass_through_blocks_snapshots_proofs_and_backups(make_cluster):
    limits = "limits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 1MiB}\n"
    cluster = make_cluster(settings="history: 1MiB\n" + limits).start()
    leader = cluster.leader()
    follower, wiped = cluster.others(leader)
    client = follower.client()
    longest = b"k" * 4096
    assert client.put(longest, LARGE).ok
    assert client.put(b"k", LARGE + b"x").code == TOO_LARGE
    assert client.ledger_read(longest).value == LARGE

    def all_have_pruned():
        assert client.put(b"large", LARGE).ok
        return all(node.status()["first_block"] > 1 for node in cluster.nodes)

    wait_until("blocks are pruned", all_have_pruned, timeout=30, interval=0.3)
    wiped.kill()
    wiped.wipe()
    wiped.start()
    wait_log(wiped, "received the snapshot")
    cluster.wait_same_heads()
    assert wiped.client().get(longest, consistency=LOCAL).value == LARGE
    assert identity(wiped)["paxledger-data-directory"] == NEWEST_FORMAT

    keys, receipt, backup = (cluster.root / name for name in ("pub", "receipt", "backup"))
    text = "x" * (2 << 20)
    assert cluster.command("put", "t", "-", "--receipt", receipt, input_text=text).returncode == 0
    assert cluster.json("get", "t", "--verify")["value"] == text
    keys.write_text(cluster.command("member", "keys").stdout, encoding="utf-8")
    cluster.json("backup", backup)
    unpacked = cluster.root / "unpacked"
    subprocess.run(["zstd", "-dq", backup, "-o", unpacked], check=True)
    for file in (receipt, unpacked):
        assert audit.main([str(file), "--keys", str(keys)]) == 0
    cluster.stop()
    assert audit.main([str(cluster.data_dir)]) == 0

    restored = make_cluster(1)
    restored.json("restore", backup, "--keys", keys)
    assert restored.client().get(longest).value == LARGE
    scan = [COMMAND, "scan", "--verify", "-o", "json", "-f", restored.config]
    items = json.loads(subprocess.run(scan, capture_output=True, check=True).stdout)["items"]
    assert len(items) == 3


def copy_of(node):
    assert not node.running
    return shutil.copytree(node.directory, node.directory.with_suffix(".copy"))


def put_back(node, copy):
    shutil.rmtree(node.directory)
    shutil.copytree(copy, node.directory)


@pytest.mark.parametrize("all_restart", [False, True], ids=["one restarts", "all restart"])
def test_a_restored_directory_cannot_outvote_an_acknowledged_write(cluster, all_restart):
    wait_version(cluster, NEWEST)
    witness, lagging, restored = cluster.nodes
    restored.stop()
    copy = copy_of(restored)
    restored.start()
    cluster.wait_same_heads()
    lagging.stop()
    assert cluster.client(witness).put(b"k", b"acknowledged").ok
    restored.kill()
    before = identity(restored)["incarnation"]
    put_back(restored, copy)
    if all_restart:
        witness.stop()
    for node in cluster.nodes:
        if not node.running:
            node.start()
    # A leader that stops hands over, and sees the restored node vote in that election.
    wait_log(restored, "older than what node [12] has seen of it")
    cluster.wait_serving()
    cluster.wait_same_heads()
    assert identity(restored)["incarnation"] != before
    assert [node.client().get(b"k").value for node in cluster.nodes] == [b"acknowledged"] * 3
    assert not any(node.status()["lost_writes"] for node in cluster.nodes)


def test_a_copy_from_when_a_node_was_the_only_voter_founds_no_second_cluster(cluster):
    wait_version(cluster, NEWEST)
    one = cluster.node(1)
    for node in (2, 3):
        cluster.json("member", "remove", node)
    one.stop()
    copy = copy_of(one)
    one.start().wait_ready()
    for node in (2, 3):
        cluster.json("member", "add", node)
    assert cluster.client().put(b"k", b"v").ok
    one.kill()
    put_back(one, copy)
    one.start()
    assert one.client().get(b"k", deadline=1).code != NOT_FOUND
    wait_log(one, "comes back as a new incarnation")
    cluster.wait_same_heads()
    assert one.client().get(b"k").value == b"v"


def test_all_directories_move_to_new_disks_and_keep_their_votes(cluster):
    wait_version(cluster, NEWEST)
    with Load(cluster) as load:
        load.wait_progress(300)
        cluster.kill()
        for node in cluster.nodes:
            put_back(node, copy_of(node))
            node.start()
        load.wait_progress(300)
    check_kept(cluster, load.promise)
    assert {int(identity(node)["incarnation"], 16) for node in cluster.nodes} == {1}
