"""A lease ends soon after its time to live, and never before."""

import asyncio
import subprocess
import time
from datetime import timedelta

import pytest
from coordination_fixtures import (
    LONG,
    SHORT,
    SNAPSHOTS,
    SOON,
    as_user,
    connect,
    lease_ids,
    with_async,
    write_until,
)

import paxledger
from paxledger import audit, op
from recovery.test_recover import only_the_last_node_is_left
from waiting import scaled, wait_until


@pytest.mark.quick
def test_the_keys_of_a_lease_expire_in_one_revision_on_an_idle_cluster(db):
    with db.watch("s/") as watch:
        lease = db.grant(2 * SHORT)
        db.commit(then=[op.put(f"s/{name}", "", lease=lease) for name in "abc"])
        db.put("s/c", "without a lease")
        assert [change.lease for change in watch.next_batch(SOON)] == [lease] * 3
        assert watch.next(SOON).lease is None
        time.sleep(SHORT / 2)
        sent = time.monotonic()
        db.renew(lease)
        gone = watch.next_batch(SOON)
    assert time.monotonic() - sent >= 2 * SHORT
    assert [(c.key, c.deleted, c.expired) for c in gone] == [
        (k, True, True) for k in ("s/a", "s/b")
    ]
    assert [(c.revision, c.expired) for c in db.history("s/a", limit=1)] == [
        (gone[0].revision, True)
    ]
    assert [entry.key for entry in db.scan("s/")] == ["s/c"]


def test_a_later_put_replaces_the_time_to_live_of_a_key(db):
    before = lease_ids(db)
    db.commit(then=[op.put(key, "", ttl=SHORT) for key in ("kept", "longer", "deleted")])
    db.put("kept", "")
    db.put("longer", "", ttl=timedelta(seconds=LONG))
    db.delete("deleted")
    db.transact(lambda txn: txn.put("gone", "", ttl=SHORT))
    wait_until("it expires", lambda: "gone" not in db)
    kept, longer = db.scan()
    assert (kept.lease, lease_ids(db) - before) == (None, {longer.lease})
    assert db.commit(when=[op.lease("longer") == longer.lease, op.lease("kept") == 0]).succeeded


def test_a_lease_is_renewed_in_the_background_and_revoked_at_the_end(db):
    with db.lease(ttl=3 * SHORT) as lease:
        db.put("k", "", lease=lease)
        assert not lease.wait_lost(timeout=3.3 * SHORT)
        assert 0 < lease.remaining <= 3 * SHORT
        (listed,) = (each for each in db.leases() if each.id == lease.id)
        assert (listed.ttl, listed.keys, db.entry("k").lease) == (3 * SHORT, ["k"], lease.id)
    assert not lease.held and "k" not in db
    assert [(c.deleted, c.expired) for c in db.history("k", limit=1)] == [(True, False)]


def test_closing_a_client_ends_its_leases(db):
    with paxledger.Client(db.endpoints) as client:
        lease = client.lease(3 * SHORT)
        client.put("k", "", lease=lease)
    assert not lease.held
    wait_until("the key is gone", lambda: "k" not in db)


def test_an_asyncio_lease_tells_that_it_was_revoked(db):
    async def main(adb):
        async with adb.lease(3 * SHORT) as lease:
            await adb.put("k", "", lease=lease)
            assert lease.held and await adb.revoke(lease.id)
            assert await lease.wait_lost(SOON) and lease.remaining == 0
            assert await adb.get("k") is None

    with pytest.raises(paxledger.LockLost, match=r"the lease \d+ was lost before its release"):
        with_async(db, main)


def test_the_block_of_a_lease_raises_its_loss_unless_another_exception_ends_it(db):
    with pytest.raises(paxledger.LockLost, match="was lost"), db.lease(LONG) as lease:
        db.revoke(lease.id)
    with pytest.raises(ZeroDivisionError), db.lease(LONG) as lease:
        db.revoke(lease.id)
        raise ZeroDivisionError


def test_revoke_reports_the_loss_of_a_lease_once(db):
    with db.lease(LONG) as lease:
        lease.revoke()
    with db.lease(LONG) as lease:
        db.revoke(lease.id)
        with pytest.raises(paxledger.LockLost, match="was lost"):
            lease.revoke()


def test_a_cancelled_grant_leaves_no_lease(db):
    async def main(adb):
        granting = asyncio.ensure_future(adb.lease(LONG))
        await asyncio.sleep(0)
        granting.cancel()
        await asyncio.wait([granting])
        await adb.put("after the grant", "")
        await asyncio.to_thread(wait_until, "it is revoked", lambda: lease_ids(db) <= before)

    before = lease_ids(db)
    with_async(db, main)


@pytest.mark.parametrize("ttl", [0, -1, 0.05, float("nan"), 1e12, timedelta(days=3650)])
def test_a_time_to_live_of_zero_or_of_years_is_refused(db, ttl):
    before = lease_ids(db)
    for call in (
        lambda: db.put("k", "", ttl=ttl),
        lambda: db.grant(ttl),
        lambda: db.lease(ttl),
        lambda: db.lock("k", ttl),
        lambda: db.election("k", ttl),
        lambda: db.topic("k").subscribe("group", ttl=ttl),
        lambda: db.topic("k").retain(age=ttl),
        lambda: db.transact(lambda txn: txn.put("k", "", ttl=ttl)),
    ):
        with pytest.raises(paxledger.BadRequest, match=r"must be 0\.1 seconds to 365 days"):
            call()
    assert db.count() == 0 and lease_ids(db) <= before


def test_an_unknown_lease_is_refused_and_nothing_is_written(db):
    lease = db.grant(LONG)
    assert (db.revoke(lease), db.revoke(lease)) == (True, False)
    for call in (
        lambda: db.put("k", "", lease=lease),
        lambda: db.commit(then=[op.put("first", ""), op.put("k", "", lease=lease)]),
        lambda: db.renew(lease),
    ):
        with pytest.raises(paxledger.NotFound, match=f"lease {lease} does not exist"):
            call()
    with pytest.raises(paxledger.BadRequest, match="not both"):
        db.put("k", "", lease=lease, ttl=1)
    with pytest.raises(TypeError, match="number of seconds"):
        db.put("k", "", ttl="60s")
    assert db.count() == 0


def test_only_its_owner_or_an_administrator_uses_a_lease(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    with (
        as_user(cluster, "alice", "--role", "write") as alice,
        as_user(cluster, "bob", "--role", "write") as bob,
        as_user(cluster, "root", "--role", "admin") as root,
        as_user(cluster, "reader") as reader,
    ):
        lease = alice.grant(LONG)
        alice.put("k", "", lease=lease)
        for call in (bob.renew, bob.revoke, lambda lease: bob.put("b", "", lease=lease)):
            with pytest.raises(paxledger.Unauthorized, match="belongs to another user"):
                call(lease)
        with pytest.raises(paxledger.Unauthorized):
            reader.lease()
        assert bob.leases() == []
        for client in (alice, root):
            client.renew(lease)
            assert [(each.owner, each.keys) for each in client.leases()] == [("alice", ["k"])]
        assert root.revoke(lease) and alice.count() == 0


def test_leases_survive_restarts_and_snapshots(make_cluster):
    cluster = make_cluster(settings=SNAPSHOTS + "history: 1MiB\n").start()
    with connect(cluster) as db, db.lease(LONG) as lease:
        db.commit(then=[op.put(key, "", lease=lease) for key in ("a", "b")])
        write_until(
            db, "all prune", lambda: all(n.status()["first_block"] > 9 for n in cluster.nodes)
        )
        db.put("short", "", ttl=2 * SHORT)
        cluster.kill()
        cluster.start()
        wait_until("it expires", lambda: "short" not in db)
        cluster.node(1).kill()
        cluster.node(1).wipe()
        cluster.node(1).start().wait_ready()
        cluster.wait_same_heads()
        for node in cluster.nodes:
            with paxledger.Client(node.endpoint, timeout=SOON) as one:
                assert [(each.id, each.keys) for each in one.leases()] == [(lease.id, ["a", "b"])]
        lease.revoke()
        assert [db.get("a", node=node.id) for node in cluster.nodes] == [None] * 3
        assert db.grant(LONG) > lease.id
    cluster.verify()


def test_proofs_exports_the_auditor_and_backups_cover_leases(make_cluster):
    cluster = make_cluster(1).start()
    names = "pub", "receipt", "export", "backup", "unpacked"
    keys, receipt, export, backup, unpacked = (cluster.root / name for name in names)
    keys.write_text(cluster.command("member", "keys").stdout)
    with connect(cluster) as db, db.lock("lock", LONG) as lock:
        lease = db.grant(LONG)
        db.put("plain", "0")
        db.put("leased", "1", lease=lease, guard=lock, receipt=receipt)
        db.renew(lease)
        db.revoke(db.grant(LONG))
        db.put("short", "2", ttl=0.1)
        wait_until("it expires", lambda: "short" not in db)
        assert db.entry("leased", verify=True).lease == lease
        assert [e.lease for e in db.scan(verify=True)] == [lease, lock.lease, None]
        shown = repr([each for block in db.chain() for each in block.operations])
        for kind in ("grant_lease(", f"renew_leases({lease})", "revoke_lease(", "expire_leases("):
            assert kind in shown
        cluster.json("backup", backup)
    log = cluster.command("log").stdout
    assert all(text in log for text in ("grant a lease", "revoke lease", "expire lease")), log
    cluster.json("export", export)
    assert "notes" not in cluster.json("verify", export)["chains"][0]
    assert cluster.json("verify", "--outcomes")["ok"]
    subprocess.run(["zstd", "-dq", backup, "-o", unpacked], check=True)
    for file in (receipt, unpacked):
        cluster.json("verify", backup if file is unpacked else file, "--keys", keys)
        assert audit.main([str(file), "--keys", str(keys)]) == 0
    cluster.stop()
    assert audit.main([str(cluster.data_dir)]) == 0

    restored = make_cluster(1)
    assert restored.json("restore", backup, "--keys", keys)["leased_keys_left_out"] == 1
    with connect(restored) as db:
        assert [entry.key for entry in db.scan()] == [lock.key, "plain"]
        (kept,) = db.leases()  # the old holder may still run
        assert (kept.ttl, kept.keys) == (LONG, [lock.key])
        assert not db.lock("lock").acquire(timeout=0)
        with pytest.raises(paxledger.NotFound):
            db.renew(lease)
        db.revoke(kept.id)
        with db.lock("lock", LONG, timeout=SOON) as later:
            assert later.token > lock.token and later.lease not in (lease, lock.lease)


@pytest.mark.long
def test_recover_ends_leases_and_keeps_a_time_to_live(make_cluster):
    cluster = make_cluster().start()
    with connect(cluster) as db:
        db.put("leased", "", lease=db.grant(LONG))
        db.put("ttl", "", ttl=LONG)
    only_the_last_node_is_left(cluster)
    assert cluster.json("recover", "--yes")["leased_keys_left_out"] == 1
    with connect(cluster) as db:
        assert [(each.ttl, each.keys) for each in db.leases()] == [(LONG, ["ttl"])]
        assert db.count() == 1


def test_elections_do_not_refill_a_lease(make_cluster):
    """etcd #9888. Each leader lasts a fraction of the time to live."""
    cluster = make_cluster().start()
    with connect(cluster) as db:
        sent = time.monotonic()
        db.put("k", "", ttl=2 * SHORT)
        for _ in range(20):
            time.sleep(SHORT / 2)
            leader = cluster.leader()
            leader.kill()
            leader.start()
            if "k" not in db:
                break
        else:
            pytest.fail("the lease has outlived 20 leaders")
        assert time.monotonic() - sent >= 2 * SHORT
    cluster.wait_serving()


def test_a_stalled_leader_does_not_revoke_a_renewed_lease(make_cluster):
    """etcd #15247."""
    cluster = make_cluster().start()
    leader, ttl = cluster.leader(), 6 * SHORT
    with connect(cluster, leader) as db, db.lease(ttl) as lease:
        db.put("k", "", lease=lease)
        leader.pause()
        assert not lease.wait_lost(timeout=1.1 * ttl)
        leader.resume()
        cluster.wait_serving()
        cluster.wait_same_heads()
        assert db.get("k", node=leader.id) == b"" and lease.held


@pytest.mark.parametrize("count", [20_000, pytest.param(100_000, marks=pytest.mark.long)])
def test_mass_expiry_does_not_stall_the_cluster(make_cluster, count):
    """etcd #9360. No block ends them all, so writes get in between."""
    cluster = make_cluster().start()
    leader = cluster.leader()
    with connect(cluster) as db:
        puts = [op.put(f"many/{number}", "", ttl=scaled(count / 10_000)) for number in range(count)]
        for each in [db.futures.commit(then=puts[at : at + 500]) for at in range(0, count, 500)]:
            each.result()
        wait_until("all expire", lambda: db.put("k", "") and db.count("many/") == 0, 60, 0)
        assert db.leases() == []
        ended = [
            sum(len(each.value) // 8 for each in block.operations if each.kind == "expire_leases")
            for block in db.chain(node=leader.id)
        ]
        assert sum(ended) == count and max(ended) <= 4096
