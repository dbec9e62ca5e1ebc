"""Batches, delays, retries, dead messages, retention and the counts of groups."""

import asyncio
import contextlib
import itertools
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import LONG, SHORT, SOON, as_user, connect, lease_ids, with_async

import paxledger
from paxledger import _core, audit
from waiting import wait_until


@pytest.fixture
def jobs(db):
    topic = db.topic("jobs", codec="json")
    topic.add_group("g")
    return topic


def seen(messages):
    return [(each.value, each.attempt) for each in messages]


def counts(topic):
    group = topic.groups()["g"]
    return group.waiting, group.held, group.delayed, group.dead


@pytest.mark.quick
def test_batches_keep_the_order_and_acknowledged_messages_go(db, jobs):
    jobs.retain(until_acked=True)
    before, got = lease_ids(db), []
    with jobs.subscribe("g") as member, jobs.subscribe() as reader:
        assert jobs.publish_many(n for n in range(2500)) == 2500
        while batch := member.fetch(2000, timeout=0):
            got += batch
        assert counts(jobs) == (0, 2500, 0, 0)
        member.ack(got)
        assert [each.value for each in got] == list(range(2500))
        assert [m.revision for m in reader.fetch(3, SOON)] == [m.revision for m in got[:3]]
    assert jobs.count() == 0 and lease_ids(db) <= before


def test_only_messages_that_were_seen_use_up_an_attempt(jobs):
    jobs.publish_many("abcd"[n] for n in range(4))
    with jobs.subscribe("g") as member:
        member.give_back(member.fetch(4, SOON))
        batch = member.fetch(4, SOON)
        assert seen(batch[:2]) == [("a", 1), ("b", 1)]
        batch[0].ack()
    with jobs.subscribe("g") as member:
        assert seen(member.fetch(4, SOON)) == [("b", 2)]
        assert seen(member.fetch(4, SOON)) == [("c", 1), ("d", 1)]


def test_a_cancelled_read_is_no_attempt(db, jobs):
    async def main(adb):
        async with adb.topic("jobs").subscribe("g", max_attempts=1) as member:
            for number in range(20):
                jobs.publish(number)
                read = asyncio.ensure_future(member.next())
                await asyncio.sleep(0)
                time.sleep(number / 2000)
                read.cancel()
                await asyncio.wait([read])
                assert seen(batch := await member.fetch(5, SOON)) == [(number, 1)]
                await member.ack(batch)
        return [each async for each in adb.topic("jobs").dead("g")]

    assert with_async(db, main, codec="json") == []


@pytest.mark.quick
def test_delays_grow_until_the_message_is_dead_and_it_can_be_sent_again(jobs):
    jobs.retain(until_acked=True)
    number = jobs.publish("bad")
    with jobs.subscribe("g", max_attempts=4, backoff=(0.2, 0.5)) as member:
        message = member.next(SOON)
        for delay in 0.2, 0.4, 0.5:
            start = time.monotonic()
            message.release()
            message = member.next(SOON)
            assert time.monotonic() - start >= delay
        message.release(error=KeyError("é\n" * 500))
        (dead,) = jobs.dead("g")
        assert (dead.revision, dead.value, dead.attempt) == (number, "bad", 4)
        assert dead.error.startswith("KeyError: 'é") and counts(jobs) == (0, 0, 0, 1)
        assert jobs.retry_dead("g", number + 1) == 0 and jobs.retry_dead("g") == 1
        assert seen([message := member.next(SOON)]) == [("bad", 1)]
        message.release(delay=LONG)
        jobs.publish("good")
        assert member.next(SOON).value == "good" and counts(jobs) == (0, 1, 1, 0)


def test_many_dead_messages_are_listed_and_dropped(jobs):
    jobs.retain(until_acked=True)
    jobs.publish_many(range(1100))
    with jobs.subscribe("g") as member, ThreadPoolExecutor(32) as pool:
        while batch := member.fetch(1000, 0):
            list(pool.map(lambda message: message.reject("no"), batch))
    assert [each.value for each in jobs.dead("g")] == list(range(1100))
    assert (jobs.count(), jobs.drop_dead("g"), jobs.count()) == (1100, 1100, 0)


def test_a_time_limit_fails_the_attempt_unless_it_is_extended(jobs):
    jobs.publish_many(["slow", "hangs"])
    with jobs.subscribe("g", ack_within=SHORT, max_attempts=1) as member:
        slow = member.next(SOON)
        slow.extend(LONG)
        hangs = member.next(SOON)
        assert hangs.wait_lost(SOON) and slow.held
        for late in hangs.ack, hangs.extend:
            with pytest.raises(paxledger.LockLost):
                late()
        with pytest.raises(paxledger.LockLost, match="1 of 2 messages"):
            member.ack([slow, hangs])
    assert [each.error for each in jobs.dead("g")] == ["it was not acknowledged in time"]
    assert counts(jobs) == (0, 0, 0, 1)


def test_a_delayed_message_reaches_every_reader_when_it_is_due(db, jobs):
    with jobs.subscribe() as reader:
        start = time.monotonic()
        jobs.publish("never", delay=LONG)
        jobs.publish("later", delay=0.5)
        message = reader.next(SOON)
        assert message.value == "later" and time.monotonic() - start >= 0.5
    assert (db.topics()["jobs"].delayed, jobs.groups()["g"].backlog) == (1, 1)


def test_a_transaction_acknowledges_writes_and_publishes_all_or_nothing(db, jobs):
    jobs.retain(until_acked=True)
    assert jobs.publish("order", id="17") == jobs.publish("order", id="17")
    with jobs.subscribe("g") as member:
        (message,) = member.fetch(5, SOON)

        def ship(txn):
            if txn.get("shipped") is None:
                db.put("shipped", "0")  # so that it runs again
            txn.put("shipped", 1)
            txn.ack(message)
            for topic, value in ("jobs", "a"), ("mail", "b"), ("jobs", "c"):
                txn.publish(topic, value)

        db.transact(ship, codec="json")
        with pytest.raises(paxledger.LockLost):
            db.transact(ship, codec="json")
        assert seen(member.fetch(5, SOON)) == [("a", 1), ("c", 1)]
    assert {name: each.messages for name, each in db.topics().items()} == {"jobs": 2, "mail": 1}


def test_a_rewind_to_the_future_is_refused(jobs):
    jobs.add_group("g")
    jobs.retain(until_acked=True)
    last = jobs.publish(0)
    with pytest.raises(paxledger.BadRequest, match="is in the future"):
        jobs.rewind("g", to=1_800_000_000)
    assert jobs.groups()["g"].waiting == 1
    jobs.rewind("g", to=last + 1)
    assert jobs.groups()["g"].waiting == 0


def test_a_limit_does_not_end_until_acked_unasked(jobs):
    jobs.retain(until_acked=True)
    for limit in ({"count": 5}, {"age": LONG}):
        with pytest.raises(paxledger.BadRequest, match="--keep-all"):
            jobs.retain(**limit)
        jobs.retain(**limit, until_acked=True)
    jobs.retain()
    jobs.retain(count=5)


def test_a_group_is_rewound_and_deleted_under_its_members(jobs):
    numbers = [jobs.publish(n) for n in range(3)]
    with jobs.subscribe("g") as member, ThreadPoolExecutor(1) as pool:
        *done, last = member.fetch(3, SOON)
        member.ack(done)
        jobs.rewind("g", to=numbers[1])
        assert last.wait_lost(SOON)
        assert seen(member.fetch(3, SOON)) == [(1, 1), (2, 1)]
        waiting = pool.submit(member.next, SOON)
        assert jobs.delete_group("g") and not jobs.delete_group("g")
        assert isinstance(waiting.exception(), paxledger.NotFound)
    assert jobs.groups() == {} and jobs.add_group("g", new=True) and counts(jobs) == (0, 0, 0, 0)


def test_bad_arguments_write_nothing(db, jobs):
    revision = db.commit().revision
    for error, text, call in [
        (paxledger.BadRequest, "delay must be 0 seconds", lambda: jobs.publish(1, delay=-1)),
        (paxledger.BadRequest, "id may have 300", lambda: jobs.publish(1, id="x" * 301)),
        (paxledger.TooLarge, "at most", lambda: jobs.publish("x" * (64 << 20))),
        (TypeError, "list of messages", lambda: jobs.publish_many("text")),
        (paxledger.CodecError, "first 0 messages", lambda: jobs.publish_many([object()])),
        (paxledger.BadRequest, "need a group", lambda: jobs.subscribe(max_attempts=2)),
        (paxledger.BadRequest, "backoff must", lambda: jobs.subscribe("g", backoff=(5, 1))),
        (ValueError, "count", lambda: jobs.subscribe("g").fetch(0)),
        (paxledger.NotFound, "does not exist", lambda: jobs.retry_dead("other")),
        (paxledger.NotFound, "does not exist", lambda: list(jobs.dead("other"))),
        (TypeError, "AsyncClient", lambda: jobs.work(asyncio.sleep, "g")),
    ]:
        with pytest.raises(error, match=text):
            call()
    assert db.commit().revision == revision


def test_idle_members_take_turns_and_the_metrics_count(make_cluster):
    cluster = make_cluster(1).start()
    node = cluster.node(1)
    with connect(cluster) as db, ThreadPoolExecutor(4) as pool:
        jobs, turns = db.topic('a"b'), []
        members = [jobs.subscribe("g") for _ in range(4)]
        for member in members:
            turns.append(pool.submit(member.next, SOON))
            wait_until("it waits", lambda: node.metric("watches") == len(turns))
        members[0].close()  # its turn stays at the node
        jobs.publish_many([b"1", b"2", b"3", b"4"])
        assert sorted(turn.result().value for turn in turns[1:]) == [b"1", b"2", b"3"]
        assert r'group_messages{topic="a\"b",group="g",state="held"} 3' in node.http("/metrics")[1]
        assert 0 <= jobs.groups()["g"].oldest_age < 3 * SOON


def test_a_user_reaches_only_the_topics_of_its_prefix(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    with as_user(cluster, "a", "--role", "write", "--prefix", "app/") as db:
        db.topic("app/t").publish_many([b"m"])
        assert list(db.topics("app/")) == ["app/t"]
        other = db.topic("t")
        for call in (
            db.topics,
            lambda: other.add_group("g"),
            lambda: other.publish("", delay=1),
            lambda: db.transact(lambda txn: txn.publish("t", "")),
        ):
            with pytest.raises(paxledger.Unauthorized):
                call()


def test_the_auditor_and_the_nodes_read_the_same_commands(make_cluster):
    cluster = make_cluster(1).start()
    with connect(cluster) as db, db.topic("t").subscribe("g") as member:
        db.topic("t").retain(age=LONG)
        db.transact(lambda txn: (txn.put("k", ""), txn.publish("t", "m", delay=0.1, id="i")))
        member.next(SOON).release(delay=0.1)
        member.next(SOON).reject("no")
        blocks = list(db.chain())
    assert "settle(t, group g: " in repr([block.operations for block in blocks])
    commands = [each for block in blocks for each in block.commands if each[1] >= 22]
    assert {each[1] for each in commands} >= {24, 25, 26, 38, 39}

    def of_leader(kind, value):
        return audit.blocks.COMMAND.pack(2, kind, 8, len(value), 1, 0, 0, 0) + b"t#topic/" + value

    carried = bytes([5, 4, 0, 0, 1, 0, 0, 4]) + b"\1a\1b"
    commands += [of_leader(40, carried), of_leader(41, bytes(16)), of_leader(42, carried)]
    assert all(audit.parse_command(command) for command in commands)

    def accepts(parse, command):
        with contextlib.suppress(ValueError):
            return bool(parse(command))

    for command in commands:
        for at, byte in itertools.product(range(32, len(command)), b"\0\1\2\6\x09#\xff"):
            changed = command[:at] + bytes([byte]) + command[at + 1 :]
            assert accepts(audit.parse_command, changed) == accepts(_core.command_text, changed)
