"""Nodes and clients of 0.6.0, built from the history, work with those of today."""

import json
import os

import pytest

import paxledger
from cluster import DAEMON
from load import Load, check_kept
from paxledger import op
from rolling import (
    old_cluster,
    old_command,
    publish_as_released,
    released_daemon,
    released_programs,
    restart,
    wait_newest_version,
)
from sample_messages import work_off
from waiting import scaled, wait_until

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]
HELD = "cluster_version: 5\n"


@pytest.fixture
def old():
    return released_programs()


def check_refusal(old, cluster):
    """A refusal is kept in the signed state, and the released client can still read it."""
    file = cluster.root / "twice.json"
    file.write_text(json.dumps({"then": [{"op": "put", "key": "twice", "value": "v"}] * 2}))
    done = old_command(old, cluster, "txn", file, "--timeout", f"{scaled(20):.0f}s")
    assert b"the transaction writes the key" in done.stderr, done


@pytest.mark.parametrize("with_keys", [False, True], ids=["plain", "keys"])
def test_upgrade_go_back_and_upgrade_under_load(make_cluster, with_keys):
    """`cluster_version` keeps the way back open."""
    cluster, released = old_cluster(make_cluster, HELD, with_keys=with_keys), released_daemon()
    one, two, three = cluster.nodes
    with Load(cluster) as load:
        restart(one, DAEMON, load)
        restart(two, DAEMON, load, kill=True, wipe=True)
        assert three.metric("malformed_messages_total") == 0

        restart(two, released, load, kill=True)
        restart(three, DAEMON, load, kill=True)
        restart(two, released, load, wipe=True)
        restart(two, DAEMON, load)
        restart(cluster.leader(), DAEMON, load, kill=True, wipe=True)
        restart(cluster.leader(), released, load)
    check_kept(cluster, load.promise)
    assert not any("another state" in node.log_text() for node in cluster.nodes)


def test_sessions_watches_locks_and_groups_outlast_a_rolling_upgrade(make_cluster):
    cluster = old_cluster(make_cluster)
    old_publisher, published = cluster.client(deadline=scaled(20)), []
    with (
        paxledger.Client(cluster.config, timeout=scaled(20)) as db,
        db.watch("k", after=0) as watch,
        db.lock("l", ttl=scaled(60)) as lock,
    ):

        def use_all():
            assert db.put("k", "v", guard=lock) == watch.next(scaled(20)).revision
            published.append(publish_as_released(old_publisher, b"t", b"m"))
            with pytest.raises(paxledger.Error, match="writes the key"):  # in the signed state
                db.commit(then=[op.put("twice", "v")] * 2)
            assert cluster.json("get", "k", "--verify")["value"] == "v"

        db.topic("t").add_group("group")
        for node in cluster.nodes:
            use_all()
            assert node.stop() == 0
            node.daemon = DAEMON
            node.start().wait_ready()
        use_all()
        assert cluster.json("status")["cluster_version"] == 5
        assert cluster.json("upgrade", "--now") == {"cluster_version": 6}
        use_all()
        published.append(db.topic("t").publish("m"))
        with db.topic("t").subscribe("group") as member:
            assert [each.revision for each in work_off(member, len(published))] == published
    cluster.verify()
    assert not any("another state" in node.log_text() for node in cluster.nodes)


def test_a_replay_finds_where_the_history_of_a_released_node_starts(make_cluster):
    cluster = old_cluster(make_cluster)
    old_publisher = cluster.client(deadline=scaled(20))
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        topic = db.topic("t", codec="str")
        db.put("t#topic/retention", b'{"keep":1,"keep_for_ms":0}')
        for value in (b"pruned", b"pruned too"):
            publish_as_released(old_publisher, b"t", value)
        height = cluster.leader().status()["height"]

        def write_and_look():
            db.put("filler", os.urandom(100_000))
            return all(node.status()["first_block"] > height for node in cluster.nodes)

        wait_until("blocks are pruned", write_and_look, 60, 0.005)
        for value in (b"only in the history", b"kept"):
            publish_as_released(old_publisher, b"t", value)
        cluster.stop()
        for node in cluster.nodes:
            node.daemon = DAEMON
        cluster.start()
        with topic.subscribe(since="all") as replay:
            found = [replay.next(scaled(20)).value for _ in range(2)]
        assert found == ["only in the history", "kept"]


def test_a_released_node_joins_a_new_cluster(make_cluster):
    """While it is empty, it writes peer protocol 5."""
    cluster = make_cluster(settings=HELD)
    one, two, three = cluster.nodes
    three.daemon = released_daemon()
    for node in (one, two):
        node.start("--initialise")
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        db.put_many({"a": "1", "b": "2"})
        three.start("--initialise").wait_ready()
        assert one.stop() == 0
        db.put_many({"a": "3", "b": "4"})  # needs the vote of node 3
    one.start().wait_ready()
    cluster.verify()
    assert not any(node.metric("malformed_messages_total") for node in cluster.nodes)


def test_a_released_node_stops_in_a_cluster_of_version_6(make_cluster):
    cluster = make_cluster()
    one, two, three = cluster.nodes
    three.daemon = released_daemon()
    for node in (one, two):
        node.start("--initialise")
    cluster.wait_serving([one, two])
    assert three.start("--initialise").wait_exit() != 0
    assert "the cluster has version 6" in three.log_text()
    three.daemon = DAEMON
    three.start().wait_ready()
    wait_newest_version(cluster)


def test_the_released_command_line_works_with_a_new_cluster(make_cluster, old):
    cluster = make_cluster().start()
    check_refusal(old, cluster)
    for command in (
        "put k v --ttl 1h", "scan --verify", "history k", "watch k --after 0 --limit 1",
        "lease list", "lock l -- true", "publish t m", "topic t", "status", "log", "verify",
    ):  # fmt: skip
        done = old_command(old, cluster, *command.split())
        assert done.returncode == 0, done
    for options in ([], ["--history"]):  # Either would lack the message.
        assert (
            old_command(old, cluster, "backup", cluster.root / "backup", *options).returncode != 0
        )
    refused = old_command(old, cluster, "backup", cluster.root / "backup")
    assert b"upgrade this client" in refused.stderr and not (cluster.root / "backup").exists()
