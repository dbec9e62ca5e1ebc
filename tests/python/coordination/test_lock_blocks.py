"""A lock guards the writes of its holder, and its block does not end quietly once it is lost."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import LONG, with_async

import paxledger
from paxledger import LockLost, op
from paxledger.transport.lock_scopes import current_scopes

WRITES = {
    "put": lambda db, **guard: db.put("k", "2", **guard),
    "put_many": lambda db, **guard: db.put_many({"k": "2"}, **guard),
    "delete": lambda db, **guard: db.delete("k", **guard),
    "delete_prefix": lambda db, **guard: db.delete_prefix("k", **guard),
    "increment": lambda db, **guard: db.increment("k", **guard),
    "commit": lambda db, **guard: db.commit(then=[op.put("k", "2")], **guard),
    "transact": lambda db, **guard: db.transact(lambda txn: txn.put("k", "2"), **guard),
    "future": lambda db, **guard: db.futures.put("k", "2", **guard).result(),
    "thread": lambda db, **guard: db.futures.transact(
        lambda txn: txn.delete("k"), **guard
    ).result(),
    "publish": lambda db, **guard: db.topic("t").publish("m", **guard),
    "publish_many": lambda db, **guard: db.topic("t").publish_many(["m", "n"], **guard),
}


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
@pytest.mark.quick
def test_a_write_in_the_block_needs_the_lock_unless_it_is_exempt(db, write):
    def has_effect(**guard):
        db.put("k", "1", guard=None)
        messages = db.topic("t").count()
        write(db, **guard)
        return (db.get("k"), db.topic("t").count()) != (b"1", messages)

    with pytest.raises(LockLost, match="before its release"), db.lock("l", LONG) as lock:
        assert has_effect()
        db.revoke(lock.lease)
        messages = db.topic("t").count()
        with pytest.raises(LockLost, match="the lock 'l' is lost.*guard=None"):
            has_effect()
        assert (db["k"], db.topic("t").count()) == (b"1", messages)
        assert has_effect(guard=None)
    assert has_effect()


def test_guarded_writes_return_what_others_do(db):
    topic = db.topic("t")
    with db.lock("l", LONG):
        assert (db.increment("n", 5), db.increment("n", -7)) == (5, -2)
        first, second = topic.publish("a", id="once"), topic.publish("b")
        assert topic.publish("a", id="once") == first
    messages = topic.subscribe()
    assert [messages.next().revision for _ in range(2)] == [first, second] and topic.count() == 2


@pytest.mark.parametrize("lost", ["outer", "inner"])
def test_each_nested_lock_and_leadership_guards(db, lost):
    with (
        pytest.raises(LockLost, match=f"'{lost}' was lost before its release"),
        db.election("outer", LONG).lead("me") as outer,
        db.lock("inner", LONG) as inner,
    ):
        db.revoke({"outer": outer, "inner": inner}[lost].lease)
        for guard in ({}, {"guard": outer}, {"guard": inner}):
            with pytest.raises(LockLost, match=f"'{lost}' is lost"):
                db.put("k", "v", **guard)


def test_other_threads_and_clients_are_not_guarded(db):
    with pytest.raises(LockLost, match="before its release"), db.lock("l", LONG) as lock:
        db.revoke(lock.lease)
        with ThreadPoolExecutor(1) as pool, paxledger.Client(db.endpoints) as other:
            pool.submit(db.put, "thread", "v").result()
            other.put("client", "v")
    assert db.count() == 2


def test_the_end_of_the_block_waits_for_its_writes(db):
    with db.lock("l", LONG):
        futures = [db.futures.put(f"k{number}", "v") for number in range(200)]
        futures.append(db.futures.put_many((f"many/{number}", "v") for number in range(5000)))
    assert all(future.done() and future.exception() is None for future in futures)


def test_a_loss_does_not_replace_the_exception_of_the_block(db):
    with pytest.raises(ZeroDivisionError), db.lock("l", LONG) as lock:
        db.revoke(lock.lease)
        raise ZeroDivisionError


def test_release_ends_the_guard_and_reports_a_loss_once(db):
    with db.lock("l", LONG) as lock:
        lock.release()
        db.put("k", "v")
    assert lock.acquire()
    db.revoke(lock.lease)
    with pytest.raises(LockLost, match="before its release"):
        lock.release()
    lock.release()


def test_a_lock_that_its_block_acquires_again_guards_again(db):
    with pytest.raises(LockLost, match="before its release"), db.lock("l", LONG) as lock:
        db.revoke(lock.lease)
        assert lock.wait_lost(LONG) and lock.acquire()
        db.put("k", "held")
        db.revoke(lock.lease)
        with pytest.raises(LockLost):
            db.put("k", "lost")
    assert db["k"] == b"held"


def test_a_task_is_guarded_by_the_blocks_around_its_start_until_they_end(db):
    async def put_when(adb, event, key):
        await event.wait()
        await adb.put(key, "v")

    async def main(adb):
        lost, ended = asyncio.Event(), asyncio.Event()
        outside = asyncio.create_task(put_when(adb, lost, "outside"))
        async with adb.lock("l", LONG):
            pending = asyncio.create_task(adb.topic("t").publish("m"))
        assert pending.result() > 0

        with pytest.raises(LockLost, match="before its release"):
            async with adb.lock("l", LONG) as lock:
                inside = asyncio.create_task(put_when(adb, lost, "inside"))
                later = asyncio.create_task(put_when(adb, ended, "later"))
                await adb.revoke(lock.lease)
                lost.set()
                await asyncio.wait([outside, inside])
        ended.set()
        await later
        assert isinstance(inside.exception(), LockLost)

    with_async(db, main)
    assert db.get_many(["outside", "inside", "later"]) == [b"v", None, b"v"]


def test_a_bare_acquire_guards_its_thread_until_the_release(db):
    lock = db.lock("l", LONG)
    assert lock.acquire()
    db.put("k", "held")
    db.revoke(lock.lease)
    with pytest.raises(LockLost):
        db.put("k", "lost")
    db.put("exempt", "v", guard=None)
    with ThreadPoolExecutor(1) as pool:
        pool.submit(db.put, "other thread", "v").result()
    with pytest.raises(LockLost, match="before its release"):
        lock.release()
    db.put("released", "v")
    assert db["k"] == b"held"


def test_a_new_acquire_replaces_a_lost_lock_of_its_name_but_not_that_of_a_block(db):
    lost, again = db.lock("l", LONG), db.lock("l", LONG)
    assert lost.acquire() and not again.acquire(timeout=0)
    db.revoke(lost.lease)
    assert again.acquire()
    db.put("k", "held")
    again.release()
    db.put("k", "released")

    with pytest.raises(LockLost, match="before its release"), db.lock("l", LONG) as lock:
        db.revoke(lock.lease)
        assert again.acquire()
        again.release()
        with pytest.raises(LockLost):
            db.put("k", "lost")
    assert db["k"] == b"released"


@pytest.mark.parametrize("run", [lambda acquiring: acquiring, asyncio.gather])
def test_a_bare_acquire_guards_the_calling_task_even_if_another_task_runs_it(db, run):
    async def main(adb):
        lock = adb.lock("l", LONG)
        assert await run(lock.acquire())
        await adb.revoke(lock.lease)
        with pytest.raises(LockLost):
            await adb.put("k", "lost")
        with pytest.raises(LockLost, match="before its release"):
            await lock.release()
        await adb.put("released", "v")

    with_async(db, main)
    assert db.get_many(["k", "released"]) == [None, b"v"]


def test_locks_that_are_never_released_do_not_pile_up_in_their_thread(db):
    for number in range(3):
        with paxledger.Client(db.endpoints) as other:
            assert other.lock(f"l{number}", LONG).acquire()
    with db.lock("l", LONG):
        assert len(current_scopes()) == 1
