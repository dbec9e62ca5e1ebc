"""The version of a new cluster, large values, and restored directories."""

import json
import random
import re
import shutil
import subprocess

import pytest

import paxledger
from cluster import COMMAND, wait_log
from load import Load, check_kept
from paxledger import audit
from plain_client import LOCAL, NOT_FOUND, OK, TOO_LARGE
from waiting import scaled, wait_until

LARGE = random.Random(1).randbytes(2 << 20)
NEWEST, NEWEST_FORMAT = 6, "8"


def wait_version(cluster, version):
    for node in cluster.nodes:
        node.wait_status("has the version", lambda said: said["versions"]["cluster"] == version)


def identity(node):
    lines = (node.directory / "identity").read_text(encoding="utf-8").splitlines()
    return dict(line.split(" ", 1) for line in lines)


@pytest.mark.quick
def test_two_of_three_new_nodes_have_all_features_from_their_first_answer(make_cluster):
    cluster = make_cluster()
    one, two, three = cluster.nodes
    one.start("--initialise")
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        two.start("--initialise")
        db.put_many({"a": "1", "b": "2"})
        with db.lock("job"), db.topic("t").subscribe("group") as subscription:
            assert db.topic("t").publish("m") == subscription.next(scaled(20)).revision
        first = next(db.chain())
    assert [each.kind for each in first.operations] == [
        "change_members",
        "raise_version",
        "raise_ids",
    ]
    three.start("--initialise")
    wait_version(cluster, NEWEST)
    assert {identity(node)["paxledger-data-directory"] for node in cluster.nodes} == {NEWEST_FORMAT}
    assert cluster.json("status")["cluster_version"] == one.metric("cluster_version") == NEWEST


def test_a_node_without_a_majority_has_the_lowest_directory_that_serves(make_cluster):
    node = make_cluster().node(1).start("--initialise")
    status = node.wait_status("answers", lambda status: True)
    assert (status["versions"]["directory"], status["peer_protocol"]) == (5, 9)
    assert node.client().get(b"k", consistency=LOCAL, deadline=0.3).code not in (OK, NOT_FOUND)


@pytest.mark.quick
def test_a_cluster_version_below_5_is_refused(make_cluster):
    cluster = make_cluster(1, settings="cluster_version: 4\n")
    node = cluster.node(1).start("--initialise")
    assert node.wait_exit() != 0 and not node.directory.exists()
    for text in (node.log_text(), cluster.command("up").stderr):
        assert re.search(r"cluster_version.* 5 ", text), text


def test_topics_wait_while_a_node_holds_the_version(make_cluster):
    cluster = make_cluster(1, settings="cluster_version: 5\n").start()
    assert "node 1 holds it back with cluster_version" in cluster.command("status").stdout
    refused = cluster.command("publish", "t", "m", "--timeout", "1s")
    assert refused.returncode != 0 and "needs cluster version 6" in refused.stderr
    cluster.stop()
    cluster.config.write_text(cluster.config.read_text().replace("cluster_version: 5\n", ""))
    cluster.start().json("publish", "t", "m")


@pytest.mark.quick
def test_no_client_puts_or_reads_a_message_as_a_key(make_cluster):
    cluster = make_cluster(1).start()
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        message = f"t#topic/message/{db.topic('t').publish('m'):020}"
        for key in (message, "t#topic/published"):
            with pytest.raises(paxledger.BadRequest, match="reserved for the messages"):
                db.put(key, "forged")
        with pytest.raises(paxledger.BadRequest, match="no longer keys"):
            db.get(message)


def test_the_request_of_an_old_backup_gets_no_proof_of_runs(make_cluster):
    cluster = make_cluster(1).start()
    client, prove, prove_with_runs, all_keys = cluster.client(), 6, 19, (b"", b"", 0, 0)
    assert client.call(prove, *all_keys).ok
    cluster.json("publish", "t", "m")
    assert "upgrade this client" in client.call(prove, *all_keys).message
    assert client.call(prove, b"a", b"z", 0, 0).ok and client.call(prove_with_runs, *all_keys).ok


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
