"""Nodes and clients of 0.2.0 to 0.6.0, built from the history, work with those of today."""

import json
import os

import pytest

import paxledger
from cluster import DAEMON
from fronts.test_etcd_database import credentials_of
from fronts.test_etcd_protection import KEY, Site, assert_protected, listening, protect
from load import Load, check_kept
from paxledger import op
from rolling import (
    directory_format,
    newest_version,
    old_cluster,
    old_command,
    programs_of,
    restart,
    wait_newest_version,
)
from waiting import scaled, wait_until

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

CLUSTER_VERSIONS = {"327ff43": 2, "85e0529": 3, "88e8cea": 4, "ed69d5f": 5, "7fa5887": 5}
LAST_RELEASE = "7fa5887"


@pytest.fixture(params=CLUSTER_VERSIONS)
def release(request):
    return request.param


@pytest.fixture
def old(release):
    return programs_of(release)


def check_refusal(old, cluster):
    """A refusal is kept in the signed state, and the released client can still read it."""
    file = cluster.root / "twice.json"
    file.write_text(json.dumps({"then": [{"op": "put", "key": "twice", "value": "v"}] * 2}))
    done = old_command(old, cluster, "txn", file, "--timeout", f"{scaled(20):.0f}s")
    assert b"the transaction writes the key" in done.stderr, done


@pytest.mark.parametrize("with_keys", [False, True], ids=["plain", "keys"])
def test_upgrade_go_back_and_upgrade_under_load(make_cluster, release, old, with_keys):
    cluster = old_cluster(make_cluster, old, with_keys=with_keys)
    wait_newest_version(cluster)
    one, two, three = cluster.nodes
    with Load(cluster) as load:
        restart(one, DAEMON, load)
        restart(two, DAEMON, load, kill=True, wipe=True)
        assert cluster.json("status")["cluster_version"] == CLUSTER_VERSIONS[release]
        assert three.metric("malformed_messages_total") == 0

        restart(two, old / "paxledgerd", load, kill=True)
        restart(three, DAEMON, load, kill=True)
        restart(two, old / "paxledgerd", load, wipe=True)
        restart(two, DAEMON, load)
        wait_newest_version(cluster)
        restart(cluster.leader(), DAEMON, load, kill=True, wipe=True)
        if newest_version(one) == CLUSTER_VERSIONS[release]:  # Then the way back stays open.
            restart(cluster.leader(), old / "paxledgerd", load)
    check_kept(cluster, load.promise)
    assert not any("another state" in node.log_text() for node in cluster.nodes)


def test_sessions_watches_locks_and_groups_outlast_a_rolling_upgrade(make_cluster, release):
    part = ["node"] if release == LAST_RELEASE else []  # CI builds no more than this node.
    cluster = old_cluster(make_cluster, programs_of(release, *part))
    wait_newest_version(cluster)
    with (
        paxledger.Client(cluster.config, timeout=scaled(20)) as db,
        db.watch("k", after=0) as watch,
        db.lock("l", ttl=scaled(60)) as lock,
        db.topic("t").subscribe("group", ttl=scaled(60)) as subscription,
    ):

        def use_all():
            assert db.put("k", "v", guard=lock) == watch.next(scaled(20)).revision
            published = db.topic("t").publish("m")
            message = subscription.next(scaled(20))
            assert message.revision == published
            assert db.topics()["t"].groups["group"].held == 1
            message.ack()
            with pytest.raises(paxledger.Error, match="writes the key"):  # in the signed state
                db.commit(then=[op.put("twice", "v")] * 2)
            assert cluster.json("get", "k", "--verify")["value"] == "v"

        for node in cluster.nodes:
            use_all()
            assert node.stop() == 0
            node.daemon = DAEMON
            node.start().wait_ready()
        wait_newest_version(cluster)
        use_all()
    cluster.verify()
    assert not any("another state" in node.log_text() for node in cluster.nodes)


def test_a_replay_finds_where_the_history_of_a_released_node_starts(make_cluster):
    cluster = old_cluster(make_cluster, programs_of(LAST_RELEASE, "node"))
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        topic = db.topic("t", codec="json")
        topic.retain(count=1)
        topic.publish_many(["pruned", "pruned too"])
        height = cluster.leader().status()["height"]

        def write_and_look():
            db.put("filler", os.urandom(100_000))
            return all(node.status()["first_block"] > height for node in cluster.nodes)

        wait_until("blocks are pruned", write_and_look, 60, 0.005)
        cluster.stop()  # The memory of the nodes would still have the changes.
        cluster.start()
        topic.publish_many(["only in the history", "kept"])
        with topic.subscribe(since="all") as replay:
            found = [replay.next(scaled(20)).value for _ in range(2)]
        assert found == ["only in the history", "kept"]


def test_the_released_node_comes_back_only_to_a_version_that_it_knows(make_cluster, release, old):
    cluster = make_cluster().start()
    wait_newest_version(cluster)
    node = cluster.node(3)
    has_risen = newest_version(node) > CLUSTER_VERSIONS[release]
    assert node.stop() == 0
    node.daemon = old / "paxledgerd"
    if has_risen:
        assert node.start().wait_exit() == 65
        assert f"format {directory_format(node)}" in node.log_text()
        node.daemon = DAEMON
    node.start().wait_ready()
    cluster.wait_same_heads()


def test_the_released_command_line_works_with_a_new_cluster(make_cluster, old):
    cluster = make_cluster().start()
    wait_newest_version(cluster)
    check_refusal(old, cluster)
    for command in (
        "put k v --ttl 1h", "scan --verify", "history k", "watch k --after 0 --limit 1",
        "lease list", "lock l -- true", "publish t m", "subscribe t --group g --limit 1",
        "status", "log", "verify",
    ):  # fmt: skip
        done = old_command(old, cluster, *command.split())
        assert done.returncode == 0, done
    assert old_command(old, cluster, "backup", cluster.root / "backup").returncode == 0


def test_a_released_member_shares_a_group_with_new_ones(make_cluster, old):
    cluster = make_cluster().start()
    wait_newest_version(cluster)
    with paxledger.Client(cluster.config, timeout=scaled(20), codec="str") as db:
        jobs = db.topic("t")
        with jobs.subscribe("g") as member:
            jobs.retain(until_acked=True)
            jobs.publish_many(["held", "dead", "delayed", "returned", "new"])
            held, dead, delayed, returned = member.fetch(4, scaled(20))
            dead.reject("no")
            delayed.release(delay=3600)
            returned.release()
            assert old_command(old, cluster, "publish", "t", "old").returncode == 0
            jobs.publish("late", delay=0.5)
            done = old_command(old, cluster, "subscribe", "t", "--group", "g", "--limit", "4")
            assert done.stdout.split() == [b"returned", b"new", b"old", b"late"], done
            held.ack()
            assert member.next(timeout=0) is None and jobs.count() == 2
    for command in ("topic t", "log", "verify"):
        assert old_command(old, cluster, *command.split()).returncode == 0


def test_a_front_serves_released_nodes_and_gets_users_with_their_upgrade(make_cluster, make_front):
    cluster = old_cluster(make_cluster, programs_of("327ff43"), with_keys=True)
    wait_newest_version(cluster)
    front = make_front(cluster, credentials=credentials_of(cluster, "etcd", "--role", "write"))
    for node in cluster.nodes:
        front.call("lock/unlock", key=front.call("lock/lock", name=b"n")["key"])
        assert "cluster version 3" in front.refusal("auth/role/add", name="r")
        assert node.stop() == 0
        node.daemon = DAEMON
        node.start().wait_ready()
    wait_newest_version(cluster)
    front.enable_auth().call("kv/put", key=b"k")
    assert front.refusal("kv/put", key=b"k") == "user name is empty"


def downgrade(front, release):
    front.stop()
    front.arguments[:2] = [programs_of(release, "front") / "paxledger-etcd"]
    front.arguments.remove("--bcrypt-cost=4")
    front.start(wait=False)
    return listening(front)


def test_an_upgrade_keeps_accounts_and_locks_a_front_of_0_3_0(make_cluster, make_front):
    cluster = old_cluster(make_cluster, programs_of("85e0529"), with_keys=True)
    wait_newest_version(cluster)
    site = Site(cluster, make_front)
    shop, meant = site.add_front("shop"), site.add_front("meant", "")
    token = protect(shop).headers["authorization"]
    downgrade(shop, "85e0529").with_token(token).call("kv/range", key=KEY)
    accident = downgrade(site.add_front("accident"), "85e0529")
    assert accident.call("kv/range", key=KEY)["kvs"]
    site.accounts("meant", "--open", "--yes")
    for node in cluster.nodes:
        assert node.stop() == 0
        node.daemon = DAEMON
        node.start().wait_ready()
    wait_newest_version(cluster)
    assert_protected(shop)
    meant.call("kv/put", key=b"a")
    site.await_records(1)
    for method in ("kv/range", "kv/put"):
        assert accident.refusal(method, key=KEY) == "permission denied"


def test_only_the_removal_of_its_user_stops_a_front_of_0_2_0(make_cluster, make_front):
    site = Site(make_cluster(1, with_keys=True).start(), make_front)
    front = site.add_front("shop")
    protect(front)
    assert downgrade(front, "327ff43").call("kv/range", key=KEY)["kvs"]
    site.cluster.json("user", "remove", "shop")
    assert front.refusal("kv/range", key=KEY) == "permission denied"
