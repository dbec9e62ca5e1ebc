"""Clients that outlive their cluster: a new one answers at the same addresses."""

from __future__ import annotations

import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import LONG, SOON, as_user, wait_queue

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from waiting import scaled


def replace(cluster: Cluster, how: str) -> None:
    if how == "restore":
        cluster.json("backup", cluster.root / "saved.backup")
    cluster.stop()
    if how == "recover":
        for node in cluster.nodes[1:]:
            node.wipe()
        cluster.json("recover", "--yes")
        return
    for node in cluster.nodes:
        shutil.rmtree(node.directory)
    if how == "restore":
        cluster.json("restore", cluster.root / "saved.backup")
    else:
        cluster.start()


@pytest.mark.parametrize("how", ["restore", "recover", "wipe"])
def test_plain_calls_work_and_all_else_ends(make_cluster: MakeCluster, how: str) -> None:
    cluster = make_cluster().start()
    keys = {f"k/{number}": "v" for number in range(1500)}
    with ThreadPoolExecutor() as pool, paxledger.Client(cluster.endpoints, timeout=scaled(2)) as db:
        lock = db.lock("job", LONG)
        assert lock.acquire()
        waiter = pool.submit(db.lock("job", LONG).acquire)
        wait_queue(db, "job", 2)
        db.put_many(keys)
        history, watch = db.history(prefix="k/"), db.watch("k/")
        next(history)
        replace(cluster, how)

        for _ in range(5):  # beyond the revisions of the old cluster
            db.put_many(keys, guard=None, timeout=SOON)
        assert db.get("k/0") == b"v"
        for go_on in (lambda: watch.next(SOON), lambda: list(history), lambda: waiter.result(SOON)):
            with pytest.raises(paxledger.Pruned, match="another cluster"):
                go_on()
        assert lock.wait_lost(SOON)
        with pytest.raises(paxledger.LockLost):
            lock.release()
        assert db.watch("k/", initial=True).next(SOON)


@pytest.mark.quick
def test_a_guard_fails_though_a_wipe_repeats_its_key_and_token(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    with paxledger.Client(cluster.endpoints, timeout=SOON) as db:
        old = db.lock("job", LONG)
        assert old.acquire()
        replace(cluster, "wipe")
        with db.lock("job", LONG) as new:
            assert (new.key, new.token) == (old.key, old.token)
            with pytest.raises(paxledger.LockLost):
                db.put("k", "v", guard=old)
            with pytest.raises(paxledger.LockLost):
                db.delete("k", guard=old)
            with pytest.raises(paxledger.LockLost):
                db.commit(then=[paxledger.op.put("k", "v")], guard=old)
            with pytest.raises(paxledger.LockLost):
                old.release()
            db.put("k", "v", guard=new)


def test_every_user_may_read_what_shows_a_wipe(make_cluster: MakeCluster) -> None:
    with as_user(make_cluster(1, with_keys=True).start(), "app", "--prefix", "app/") as db:
        assert db.get(b"\xffpaxledger/state/id_base")
