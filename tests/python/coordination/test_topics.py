"""Topics are ordered and durable, and a group gets each message until it acknowledges it."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import (
    LONG,
    SHORT,
    SOON,
    as_user,
    connect,
    lease_ids,
    program,
    with_async,
)

import paxledger
from waiting import wait_until


def values(subscription, count):
    """Takes and acknowledges exactly so many messages."""
    found = []
    for _ in range(count):
        message = subscription.next(SOON)
        found.append(message.value)
        message.ack()
    assert subscription.next(timeout=0) is None
    return found


@pytest.fixture
def topic(db):
    return db.topic("t", codec="json")


def publish(topic, numbers):
    return [topic.publish(number) for number in numbers]


@pytest.mark.quick
def test_every_subscriber_and_group_gets_all_messages_in_order(topic):
    revisions = publish(topic, range(3))
    old = [topic.subscribe(), topic.subscribe("a"), topic.subscribe("b")]
    new = [topic.subscribe(new=True), topic.subscribe("c", new=True)]
    publish(topic, range(3, 6))
    assert [values(each, 6) for each in old] == [[0, 1, 2, 3, 4, 5]] * 3
    assert [values(each, 3) for each in new] == [[3, 4, 5]] * 2
    assert topic.subscribe().next(SOON).revision == revisions[0] and topic.count() == 6


def test_a_group_resumes_after_the_last_acknowledged_message(db, topic):
    before = lease_ids(db)
    publish(topic, range(4))
    with topic.subscribe("g", ttl=LONG) as subscription:
        subscription.next(SOON).ack()
        left = subscription.next(SOON)
    for _ in topic.subscribe("g", ttl=LONG):
        break
    with topic.subscribe("g", ttl=LONG) as subscription:
        wait_until("the dropped one has given it back", lambda: lease_ids(db) <= before)
        again = subscription.next(SOON)
        assert (again.value, again.attempt) == (1, 3)
        with pytest.raises(paxledger.LockLost, match="no longer this member's"):
            left.ack()
        again.release()
        assert values(subscription, 3) == [1, 2, 3]
    assert lease_ids(db) <= before
    topic.delete()
    assert db.count() == 0


def test_a_member_gets_what_is_published_after_its_topic_was_deleted(topic):
    with topic.subscribe("g", new=True) as subscription:
        topic.delete()
        publish(topic, [1])
        assert values(subscription, 1) == [1]


def test_members_share_the_messages_and_a_transaction_applies_each_once(db, topic):
    def work(subscription):
        got = []
        for message in subscription:

            def add(txn, message=message):
                txn.put("sum", txn.get("sum", 0) + message.value)
                txn.ack(message)

            db.transact(add, codec="json")
            got.append(message.value)
            with pytest.raises(paxledger.LockLost):
                db.transact(add, codec="json")
        return got

    members = [topic.subscribe("g", ttl=LONG) for _ in range(3)]
    with ThreadPoolExecutor(3) as pool, members[0], members[1], members[2]:
        working = [pool.submit(work, member) for member in members]
        publish(topic, range(1, 41))
        wait_until("all are added", lambda: db.get("sum", codec="json") == 820)
    shares = [each.result() for each in working]
    assert sorted(value for share in shares for value in share) == list(range(1, 41))
    assert all(share == sorted(share) for share in shares)


@pytest.mark.quick
def test_the_message_of_a_killed_consumer_goes_to_another_before_later_ones(db, topic, tmp_path):
    source = f"""
for message in db.topic("t").subscribe("g", ttl={2 * SHORT}):
    if message.value == b"1":
        print("working")
        input()
    message.ack()
"""
    publish(topic, range(3))
    with program(db, tmp_path, source) as consumer:
        assert consumer.stdout.readline() == "working\n"
    with topic.subscribe("g") as subscription:
        message = subscription.next(SOON)
        assert (message.value, message.attempt) == (1, 2)
        message.ack()
        assert values(subscription, 1) == [2]


def test_a_slow_member_keeps_its_message_and_holds_up_no_other(topic):
    publish(topic, range(2))
    with topic.subscribe("g", ttl=LONG) as slow, topic.subscribe("g") as other:
        message = slow.next(SOON)
        assert values(other, 1) == [1]
        message.ack()


def test_a_message_that_cannot_be_decoded_can_be_acknowledged(db, topic):
    db.topic("t").publish("{")
    with topic.subscribe("g") as subscription:
        message = subscription.next(SOON)
        with pytest.raises(paxledger.CodecError):
            _ = message.value
        message.ack()
    assert topic.subscribe("g").next(timeout=0) is None


def test_a_transaction_acknowledges_only_a_message_of_a_group(db, topic):
    topic.publish(1)
    message = topic.subscribe().next(SOON)
    with pytest.raises(paxledger.BadRequest, match="subscribe with group="):
        db.transact(lambda txn: txn.ack(message))
    with pytest.raises(TypeError, match="takes a message, not int"):
        db.transact(lambda txn: txn.ack(message.value))


def test_retention_by_count_keeps_the_newest_for_every_publisher(db, topic):
    publish(topic, range(5))
    with topic.subscribe("g", ttl=LONG) as subscription:
        subscription.next(SOON).release()
        db.topic("t").retain(count=3)
        assert topic.count() == 3
        publish(topic, range(5, 7))
        assert values(subscription, 3) == values(topic.subscribe(), 3) == [4, 5, 6]
    topic.retain()
    publish(topic, [7])
    assert topic.count() == 4


def test_retention_by_age(topic):
    topic.retain(age=SHORT / 4)
    with topic.subscribe() as subscription:
        publish(topic, range(2))
        wait_until("they expire", lambda: topic.count() == 0)
        assert values(subscription, 2) == [0, 1]
    assert topic.subscribe("late").next(timeout=0) is None


def test_asyncio_members_lose_nothing_to_cancellation(db):
    async def main(adb):
        topic, got = adb.topic("t"), []
        await topic.retain(count=1000)
        async with topic.subscribe("g", ttl=LONG) as subscription:
            for number in range(20):
                waiting = asyncio.ensure_future(subscription.next())
                await topic.publish(number)
                await asyncio.sleep(number / 5000)
                waiting.cancel()
                await asyncio.wait([waiting])
                message = await subscription.next(SOON) if waiting.cancelled() else waiting.result()

                async def record(txn, message=message):
                    txn.put("last", message.value)
                    txn.ack(message)

                await (message.ack() if number % 2 else adb.transact(record))
                got.append(message.value)
        return got, await topic.count(), (await anext(topic.subscribe())).value

    before = lease_ids(db)
    assert with_async(db, main, codec="json") == (list(range(20)), 20, 0)
    assert lease_ids(db) <= before


def test_users_with_a_prefix_share_its_topics_and_locks_and_no_others(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    rights = "--role", "write", "--prefix", "app/"
    with as_user(cluster, "a", *rights) as a, as_user(cluster, "b", *rights) as b:
        publish(a.topic("app/t"), "12")
        with a.topic("app/t").subscribe("g", ttl=LONG) as first, a.lock("app/l", LONG):
            assert first.next(SOON).value == b"1"
            assert values(b.topic("app/t").subscribe("g"), 1) == [b"2"]
            assert not b.lock("app/l").acquire(timeout=0)
        for call in (a.lock("l").acquire, a.topic("t").subscribe, lambda: a.topic("t").publish("")):
            with pytest.raises(paxledger.Unauthorized):
                call()
        assert a.leases() == b.leases() == []


def test_each_publish_takes_effect_once_and_is_consumed_once_under_faults(make_cluster):
    cluster = make_cluster().start()
    stop, published = threading.Event(), []

    def produce(topic):
        while not stop.is_set():
            published.append(topic.publish(len(published)))
            stop.wait(0.005)

    def consume(subscription):
        for message in subscription:
            db.transact(lambda txn, m=message: (txn.put("last", m.value), txn.ack(m)))

    def progress():
        before = db.get("last", 0)
        wait_until("messages are consumed", lambda: db.get("last", 0) > before + 10, 30)

    with connect(cluster, codec="json") as db, ThreadPoolExecutor(2) as pool:
        topic = db.topic("t")
        with topic.subscribe("g", ttl=LONG) as subscription:
            producing, consuming = pool.submit(produce, topic), pool.submit(consume, subscription)
            try:
                for victims in (lambda: [cluster.leader()], lambda: cluster.nodes):
                    progress()
                    cluster.kill(killed := victims())
                    for node in killed:
                        node.start()
                progress()
            finally:
                stop.set()
            producing.result()
            wait_until("all are consumed", lambda: db.get("last") == len(published) - 1, 30)
        consuming.result()
        numbers = list(range(len(published)))
        assert values(topic.subscribe(), len(numbers)) == numbers
        assert [change.value for change in db.history("last")] == numbers[::-1]
