"""Nodes and clients of a7a69db, built from this repository's history, work with those of today."""

import base64
import json
import random
import shutil

import pytest

import paxledger
from cluster import DAEMON, wait_log
from load import Load, check_kept
from plain_client import TOO_LARGE
from rolling import (
    directory_format,
    newest_version,
    old_cluster,
    old_command,
    programs_of,
    restart,
    wait_newest_version,
)
from waiting import scaled

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

LARGE = random.Random(1).randbytes(2 << 20)


@pytest.fixture(scope="module")
def old():
    return programs_of("a7a69db")


@pytest.mark.parametrize("with_keys", [False, True], ids=["plain", "keys"])
def test_upgrade_go_back_and_upgrade_under_load(make_cluster, old, with_keys):
    cluster = old_cluster(make_cluster, old, with_keys=with_keys)
    one, two, three = cluster.nodes
    with Load(cluster) as load:
        restart(one, DAEMON, load)
        restart(two, DAEMON, load, kill=True, wipe=True)
        refused = cluster.client(one).put(b"large", LARGE)
        assert refused.code == TOO_LARGE
        assert refused.message.endswith("the cluster has 1: node 3 runs an older program")
        status = cluster.command("status").stdout
        newest = newest_version(one)
        assert f"Cluster version 1 of {newest}: node 3 runs an older program." in status
        assert [line.split()[-2] for line in status.splitlines()[1:4]].count("0.1.0") == 1
        assert three.metric("malformed_messages_total") == 0

        restart(two, old / "paxledgerd", load)
        restart(one, old / "paxledgerd", load, kill=True)
        restart(three, DAEMON, load, kill=True)
        restart(one, old / "paxledgerd", load, wipe=True)
        restart(one, DAEMON, load)
        restart(two, DAEMON, load, kill=True)
        wait_newest_version(cluster)
        restart(cluster.leader(), DAEMON, load, kill=True, wipe=True)
    assert cluster.client().put(b"large", LARGE).ok
    load.promise.values[b"large"] = LARGE
    load.promise.changes += 1
    check_kept(cluster, load.promise)
    assert not any("another state" in node.log_text() for node in cluster.nodes)


def test_the_old_program_cannot_come_back_once_the_version_has_risen(make_cluster, old):
    cluster = make_cluster().start()
    assert cluster.client().put(b"large", LARGE).ok
    wait_newest_version(cluster)
    node = cluster.node(3)
    protocol = f"protocol version {node.status()['peer_protocol']}"
    node.stop()
    node.daemon = old / "paxledgerd"
    assert node.start().wait_exit() == 65
    assert f"format {directory_format(node)}" in node.log_text()

    shutil.rmtree(node.directory)  # with an empty disk it starts, but hears nothing
    node.start()
    wait_log(node, protocol)
    wait_log(node, f"(?s){protocol}.*{protocol}")
    assert node.status()["height"] == 0
    assert "a program that is too old" in cluster.json("status")["summary"]
    node.stop()
    node.daemon = DAEMON
    node.start()
    cluster.wait_same_heads()


def test_a_new_client_works_with_an_old_cluster(make_cluster, old):
    cluster = old_cluster(make_cluster, old)
    assert cluster.json("put", "k", "v")["revision"] == 1
    assert cluster.json("get", "k", "--verify")["value"] == "v"
    assert cluster.verdict()["cluster_version"] == 1
    assert cluster.json("verify")["ok"]
    refused = cluster.command("put", "large", "-", input_text="x" * (2 << 20))
    assert refused.returncode != 0 and "the limit is" in refused.stderr
    assert cluster.json("scan")["items"] == [{"key": "k", "value": "v", "revision": 1}]
    assert "unknown" in cluster.command("log").stdout
    for arguments in (["history", "k"], ["scan", "--count"], ["delete", "--prefix", "k"]):
        assert "needs Paxledger 0.2 or later" in cluster.command(*arguments).stderr

    # One new node serves reads, and says which nodes keep transactions back.
    assert cluster.node(3).stop() == 0
    cluster.node(3).daemon = DAEMON
    cluster.node(3).start().wait_ready()
    assert [change["value"] for change in cluster.json("history", "k")["changes"]] == ["v"]
    assert "a transaction needs" in cluster.command("delete", "--prefix", "k").stderr


def test_watches_leases_locks_and_topics_arrive_by_a_rolling_upgrade(make_cluster, old):
    def upgrade(node):
        assert node.stop() == 0
        node.daemon = DAEMON
        node.start().wait_ready()

    cluster = old_cluster(make_cluster, old)
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        revisions = [db.put("k", "old")]
        for call in (lambda: db.watch("k"), db.lease, db.leases, db.lock("l").acquire):
            with pytest.raises(paxledger.Error, match=r"needs Paxledger 0\.2 or later"):
                call()

        upgrade(cluster.node(3))
        watch = db.watch("k", after=0)
        for call in (db.lease, db.lock("l").acquire, lambda: db.topic("t").publish("")):
            with pytest.raises(paxledger.Error, match="needs cluster version 2.*older program"):
                call()
        for node in cluster.nodes[:2]:
            revisions.append(db.put("k", "mixed"))
            upgrade(node)
        wait_newest_version(cluster)

        with db.lock("l") as lock, db.topic("t").subscribe("group") as subscription:
            revisions.append(db.put("k", "new", ttl=0.1, guard=lock))
            assert db.topic("t").publish("") == subscription.next(scaled(20)).revision
        assert [watch.next(scaled(20)).revision for _ in revisions] == revisions
        assert watch.next(scaled(20)).expired
    cluster.verify()


def test_an_old_client_reads_keys_that_have_leases(make_cluster, old):
    cluster = make_cluster().start()
    cluster.json("put", "k", "v", "--ttl", "1h")
    for arguments in (["get", "k"], ["scan"], ["status"], ["log"], ["verify"]):
        done = old_command(old, cluster, *arguments)
        assert done.returncode == 0, done


def test_an_old_client_works_with_a_new_cluster(make_cluster, old):
    cluster = make_cluster().start()
    assert cluster.client().put(b"large", LARGE).ok
    backup = cluster.root / "backup"
    for arguments in (["put", "k", "v"], ["scan", "--verify"], ["status"], ["log"], ["verify"]):
        done = old_command(old, cluster, *arguments)
        assert done.returncode == 0, done
    large = json.loads(old_command(old, cluster, "get", "large", "--verify", "-o", "json").stdout)
    assert base64.b64decode(large["value_base64"]) == LARGE
    assert json.loads(old_command(old, cluster, "get", "k", "-o", "json").stdout)["value"] == "v"
    assert old_command(old, cluster, "backup", backup).returncode == 0
