"""A new cluster at the old addresses refuses what the old one gave out, with any client."""

import dataclasses
import datetime
import shutil

import pytest

import paxledger
from plain_client import GET, LINEARIZABLE, PUT, REPAIRING, SESSION_EXPIRED
from waiting import scaled


def replace(cluster, how):
    """Put a new cluster in the place of this one."""
    if how == "restore":
        cluster.json("backup", cluster.root / "saved.backup")
    cluster.wait_same_heads()
    cluster.stop()
    if how == "recover":
        for node in cluster.nodes[1:]:
            node.wipe()
        cluster.json("recover", "--yes")
        return
    for node in cluster.nodes:
        shutil.rmtree(node.directory)
    cluster.json(
        *(("up", "--new") if how == "wipe" else ("restore", cluster.root / "saved.backup"))
    )


@pytest.mark.parametrize("how", ["restore", "recover", "wipe"])
def test_old_sessions_and_leases_are_unknown(make_cluster, how):
    cluster = make_cluster().start()
    old = [cluster.client() for _ in range(4)]
    assert all(each.put(b"before", b"").ok for each in old)
    lease = cluster.json("lease", "grant", "1h")["lease"]
    replace(cluster, how)

    for _ in old:
        assert cluster.client().put(b"new", b"").ok
        assert cluster.json("lease", "grant", "1h")["lease"] != lease
    for each in old:
        assert each.execute(each.next_command(PUT, b"old")).code == SESSION_EXPIRED
    assert "does not exist" in cluster.command("lease", "revoke", lease).stderr


@pytest.mark.quick
def test_with_keys_the_session_of_a_higher_base_is_not_waited_for(make_cluster):
    client = make_cluster(1, with_keys=True).start().client()
    assert client.put(b"k", b"").ok
    foreign = dataclasses.replace(client.next_command(PUT, b"k"), session=2**53)
    assert client.execute(foreign).code == SESSION_EXPIRED


@pytest.mark.parametrize("how", ["restore", "recover"])
def test_old_revisions_are_pruned_and_new_ones_have_14_digits_at_most(make_cluster, how):
    cluster = make_cluster(2).start()
    old = cluster.client().put(b"k", b"v").revision
    then = datetime.datetime.now(datetime.timezone.utc)
    replace(cluster, how)

    with paxledger.Client(cluster.config) as db:
        for read in (
            lambda: db.watch("k", after=old).next(timeout=5),
            lambda: db.get("k", revision=old),
            lambda: db.get("k", at=then),
            lambda: list(db.scan(revision=old)),
            lambda: list(db.history("k", after=old)),
        ):
            with pytest.raises(paxledger.Pruned, match="before the restore"):
                read()
        with db.watch("k", after=0) as watch:
            change = watch.next(timeout=5)
        assert old + 10**12 < change.revision < 10**14
        assert db.get("k", revision=change.revision) == b"v"
        assert [each.value for each in db.history("k")] == [b"v"]


def test_during_a_restore_nodes_serve_only_clients_that_name_the_cluster(make_cluster):
    cluster = make_cluster(1).start()
    cluster.stop()
    cluster.config = cluster.config.rename(f"{cluster.config}.incomplete")
    cluster.node(1).start().wait_ready()
    cluster.json("put", "k", "v")
    assert cluster.client().connection().ask(GET, LINEARIZABLE, b"k").code == REPAIRING


def test_the_token_of_a_restored_lock_guards_nothing(make_cluster):
    old, new = make_cluster(1).start(), make_cluster(1)
    with paxledger.Client(old.config) as db, db.lock("nightly", ttl=600) as lock:
        put = ("put", "k", "v", "--guard", f"nightly#lock/{lock.token:020}")
        old.json(*put)
        old.json("backup", backup := old.root / "saved.backup")
    new.json("restore", backup)
    assert "the lock 'nightly' is lost" in new.command(*put).stderr


@pytest.mark.parametrize("how", ["restore", "recover"])
def test_held_delayed_and_dead_messages_outlast_it(make_cluster, how):
    cluster = make_cluster(2).start()
    with paxledger.Client(cluster.endpoints, timeout=scaled(20), codec="str") as db:
        jobs = db.topic("jobs")
        jobs.publish_many(["held", "dead", "retried"])
        member = jobs.subscribe("g", ttl=3600)
        held, dead, retried = member.fetch(3, scaled(20))
        dead.reject("no")
        retried.release(delay=3)
        jobs.publish("delayed", delay=3)
        jobs.publish("next year", delay=360 * 86400)
        replace(cluster, how)

        with pytest.raises(paxledger.LockLost):
            held.ack()
        with pytest.raises(paxledger.Pruned):
            member.next(scaled(20))
        again = [member.next(scaled(20)) for _ in range(3)]
        assert [(m.value, m.attempt) for m in again] == [
            ("held", 2),
            ("retried", 2),
            ("delayed", 1),
        ]
        assert [each.error for each in jobs.dead("g")] == ["no"]
        assert db.topics()["jobs"].delayed == 1
