"""Locks and elections: fair, with tokens that grow, and safe if the holder is paused."""

import asyncio
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
from client_fixtures import finish_script
from coordination_fixtures import (
    LONG,
    SHORT,
    SOON,
    connect,
    lease_ids,
    program,
    wait_queue,
    with_async,
)

import paxledger
from paxledger import op
from waiting import wait_until


@pytest.mark.quick
def test_clients_get_a_lock_in_their_order_with_tokens_that_grow(db):
    def work(number):
        with db.lock("fair", LONG, timeout=SOON) as lock:
            turns.append((number, lock.token))

    turns, before = [], lease_ids(db)
    with ThreadPoolExecutor(6) as pool, db.lock("fair", LONG) as first:
        for number in range(6):
            pool.submit(work, number)
            wait_queue(db, "fair", number + 2)
        assert turns == []
    numbers, tokens = zip(*turns, strict=True)
    assert numbers == tuple(range(6))
    assert [first.token, *tokens] == sorted({first.token, *tokens})
    assert db.count() == 0 and lease_ids(db) <= before


@pytest.mark.quick
def test_a_release_wakes_only_the_next_client(make_cluster):
    async def main(adb):
        locks = [adb.lock("herd", LONG) for _ in range(40)]
        waiting = [asyncio.ensure_future(lock.acquire()) for lock in locks]
        await asyncio.to_thread(node.wait_status, "all wait", lambda said: said["watches"] >= 40)
        before = node.metric("watch_requests_total") + node.metric("commands_total")
        await asyncio.to_thread(first.release)
        done, _ = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
        await asyncio.sleep(0.2)
        assert node.metric("watch_requests_total") + node.metric("commands_total") < before + 20
        assert len(done) == sum(lock.held for lock in locks) == 1
        for each in waiting:
            each.cancel()
        await asyncio.wait(waiting)

    cluster = make_cluster(1).start()
    node = cluster.node(1)
    with connect(cluster) as db, db.lock("herd", LONG) as first:
        with_async(db, main)


def test_asyncio_tasks_exclude_each_other(db):
    async def add(adb):
        for _ in range(5):
            async with adb.lock("sum", LONG) as lock:
                await adb.put("sum", await adb.get("sum", 0) + 1, guard=lock)

    with_async(db, lambda adb: asyncio.gather(*(add(adb) for _ in range(8))), codec="json")
    assert [(entry.key, entry.value) for entry in db.scan()] == [("sum", b"40")]


def test_a_waiter_that_gives_up_lets_nobody_pass_the_holder(db):
    with ThreadPoolExecutor(2) as pool, db.lock("l", LONG):
        impatient = pool.submit(db.lock("l", LONG).acquire, 0.5)
        last = db.lock("l", LONG)
        waiting = pool.submit(last.acquire, SOON)
        assert impatient.result() is False
        with pytest.raises(paxledger.Timeout, match="not acquired within 0.1 s"):
            db.lock("l", LONG, timeout=0.1).__enter__()
        wait_queue(db, "l", 2)
        assert not waiting.done() and not last.held
    assert waiting.result()
    with pytest.raises(paxledger.BadRequest, match="already"):
        last.acquire()
    token = last.token
    last.release()
    assert last.acquire(SOON) and last.token > token
    last.release()


def test_every_guarded_write_fails_once_the_lock_is_gone(db):
    with pytest.raises(paxledger.LockLost, match="before its release"), db.lock("l", LONG) as lock:
        writes = (
            lambda: db.put("k", "1", guard=lock),
            lambda: db.put("k", "2", if_revision=db.entry("k").revision, ttl=LONG, guard=lock),
            lambda: db.delete("k", guard=lock),
            lambda: db.commit(then=[op.put("k", "3")], guard=lock).succeeded,
            lambda: db.commit(when=[op.missing("k")], otherwise=[op.put("k", "4")], guard=lock),
            lambda: db.transact(lambda txn: txn.put("k", "5"), guard=lock),
            lambda: db.futures.transact(lambda txn: txn.put("k", "6"), guard=lock).result(),
        )
        for write in writes:
            write()
        with pytest.raises(paxledger.CompareFailed):
            db.put("k", "", if_revision=0, guard=lock)
        assert db.delete("missing", guard=lock) is False
        db.revoke(lock.lease)
        assert lock.wait_lost(SOON)
        with db.lock("l", LONG):
            for write in (*writes, lock.check):
                with pytest.raises(paxledger.LockLost, match="the lock 'l' is lost"):
                    write()
    assert db.get("k") == b"6"


def test_a_lock_is_safe_when_its_holder_is_paused(db, tmp_path):
    """The locks of etcd and PhxPaxos were not."""
    source = f"""
try:
    with db.lock("l", {2 * SHORT}) as lock:
        print(lock.token)
        input()
        print(lock.held)
        db.put("report", "stale")
except paxledger.LockLost:
    print("refused")
"""
    with program(db, tmp_path, source) as holder:
        token = int(holder.stdout.readline())
        holder.send_signal(signal.SIGSTOP)
        with db.lock("l", LONG, timeout=SOON) as lock:
            db.put("report", "fresh", guard=lock)
            print(file=holder.stdin, flush=True)
            holder.send_signal(signal.SIGCONT)
            assert finish_script(holder) == "False\nrefused\n"
            assert lock.token > token and lock.key in db and db.get("report") == b"fresh"


def test_a_holder_that_is_cut_off_learns_of_the_loss_before_another_has_the_lock(make_cluster):
    cluster = make_cluster().start()
    node = cluster.leader()
    with (
        paxledger.Client(node.endpoint) as holder,
        connect(cluster, cluster.others(node)[0]) as db,
    ):
        lock = holder.lock("l", 2 * SHORT)
        assert lock.acquire()
        cluster.isolate(node)
        with db.lock("l", LONG, timeout=SOON):
            assert not lock.held


def test_a_lock_and_its_queue_outlast_a_restart_of_all_nodes(make_cluster):
    cluster = make_cluster().start()
    with connect(cluster) as db, ThreadPoolExecutor(1) as pool:
        with db.lock("l", LONG) as lock:
            waiting = pool.submit(db.lock("l", LONG).acquire, 2 * SOON)
            wait_queue(db, "l", 2)
            cluster.kill()
            cluster.start()
            db.put("k", "", guard=lock)
            assert lock.held and not waiting.done()
        assert waiting.result()


def test_candidates_lead_in_turn_and_observers_see_each(db):
    election = db.election("e", LONG, codec="str")
    observed = election.observe()
    assert election.leader() is next(observed) is None
    second = election.lead("b")
    with ThreadPoolExecutor(1) as pool, election.lead("a"):
        pool.submit(second.acquire, SOON)
        wait_queue(db, "e", 2)
        assert election.leader() == next(observed) == next(election.observe()) == "a"
    assert election.leader() == next(observed) == "b"
    second.release()
    assert next(observed) is None


def test_an_asyncio_election(db):
    async def main(adb):
        election = adb.election("e", LONG, codec="json")
        observed = election.observe()
        seen = [await anext(observed)]
        async with election.lead({"id": 1}):
            seen += [await anext(observed), await election.leader()]
        seen.append(await anext(observed))
        await observed.aclose()
        return seen

    assert with_async(db, main) == [None, {"id": 1}, {"id": 1}, None]


def test_a_bad_name_or_guard_is_refused(db):
    for name in ("", "a#b", "x" * 1025):
        for make in (db.lock, db.election, db.topic, db.topic("t").subscribe):
            with pytest.raises(paxledger.BadRequest, match="invalid name"):
                make(name)
    with pytest.raises(paxledger.BadRequest, match="a lock that was acquired"):
        db.put("k", "", guard=db.lock("l"))
    with pytest.raises(paxledger.BadRequest, match="the lock 'l' is not acquired"):
        _ = db.lock("l").token
    with pytest.raises(paxledger.LockLost):
        db.lock("l").check()
    for guard in ("l", "", 5):
        with pytest.raises(TypeError, match="guard must be a lock"):
            db.commit(then=[op.put("k", "")], guard=guard)
    assert db.count() == 0


def test_ctrl_c_ends_a_wait_and_leaves_nothing_behind(db, tmp_path):
    source = f"""
for wait in db.lock("l", {LONG}).acquire, db.watch("w").next, db.topic("t").subscribe("g").next:
    try:
        print("waiting")
        wait()
    except KeyboardInterrupt:
        print("interrupted")
        input()
"""
    with db.lock("l", LONG), program(db, tmp_path, source) as waiter:
        wait_queue(db, "l", 2)
        for _ in range(3):
            assert waiter.stdout.readline() == "waiting\n"
            waiter.send_signal(signal.SIGINT)
            assert waiter.stdout.readline() == "interrupted\n"
            wait_queue(db, "l", 1)
            print(file=waiter.stdin, flush=True)
        finish_script(waiter)


def test_cancellation_at_any_moment_leaves_no_lock_behind(db):
    async def hold(adb):
        async with adb.lock("l", LONG):
            await asyncio.sleep(LONG)

    async def main(adb):
        for number in range(30):
            tasks = [asyncio.ensure_future(hold(adb)) for _ in range(3)]
            await asyncio.sleep(number / 5000)
            for _ in range(1 + number % 2):  # also while it cleans up
                for task in tasks:
                    task.cancel()
                await asyncio.sleep(0)
            await asyncio.wait(tasks)
            assert all(task.cancelled() for task in tasks)
        async with adb.lock("l", LONG, timeout=SOON):
            pass
        await asyncio.to_thread(wait_until, "all are revoked", lambda: lease_ids(db) <= before)

    before = lease_ids(db)
    with_async(db, main)
    assert db.count() == 0


def test_closing_a_client_ends_its_wait_for_a_lock(db):
    with db.lock("l", LONG), ThreadPoolExecutor(1) as pool:
        with paxledger.Client(db.endpoints) as client:
            waiting = pool.submit(client.lock("l", 3 * SHORT).acquire)
            wait_queue(db, "l", 2)
        assert isinstance(waiting.exception(SOON), paxledger.ClosedError)
        wait_queue(db, "l", 1)


def test_a_fork_neither_has_nor_releases_what_its_parent_holds(db, tmp_path):
    source = f"""
db.topic("t").publish("m")
subscription = db.topic("t").subscribe("g", ttl={LONG})
message = subscription.next()
with db.lock("l", {LONG}) as lock, db.lease({LONG}) as lease, db.watch("k") as watch, subscription:
    if os.fork() == 0:
        assert not (lock.held or lease.held or message.held or db.lock("l").acquire(0))
        db.put("for the parent", "", guard=lock, lease=lease)
        for use in lock.check, lease.revoke, watch.next, message.ack, subscription.next:
            try:
                use()
            except paxledger.ForkedError:
                print("refused")
        sys.exit()
    assert os.wait()[1] == 0
    db.put("k", "", lease=lease, guard=lock)
    message.ack()
    print(watch.next().key)
"""
    before = lease_ids(db)
    with program(db, tmp_path, source) as parent:
        assert finish_script(parent) == "refused\n" * 5 + "k\n"
    assert lease_ids(db) <= before
