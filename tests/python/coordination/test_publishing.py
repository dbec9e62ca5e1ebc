"""Publishes share commands, keep their order, stop without a hole, and may be large."""

import asyncio
import contextlib
import random

import pytest
from coordination_fixtures import SOON, connect, with_async

import paxledger
from waiting import wait_until

MIB = 1 << 20
SMALL_BUDGET = "limits: {message_bytes: 8MiB}\n"


def kept(topic):
    """Return all messages of the topic."""
    count, messages = topic.count(), []
    with topic.subscribe() as subscription:
        while len(messages) < count:
            batch = subscription.fetch(4000, timeout=SOON)
            assert batch, f"only {len(messages)} of {count} messages can be read"
            messages += batch
    return messages


def values_of(topic):
    return [message.value for message in kept(topic)]


def commands_of(db, name):
    return len(list(db.history(f"{name}#topic/published")))


def numbered(count, size=256):
    return [b"%0*d" % (size, number) for number in range(count)]


def test_concurrent_publishes_share_commands_and_keep_their_numbers_and_order(db):
    values = numbered(500)

    async def publish_all(client):
        topic = client.topic("joined")
        calls = [topic.publish(value) for value in values]
        twice = [topic.publish(b"once", id="x") for _ in range(2)]
        return await asyncio.gather(*calls, *twice)

    *numbers, first, second = with_async(db, publish_all)
    found = [(message.revision, message.value) for message in kept(db.topic("joined"))]
    assert found == [*zip(numbers, values, strict=True), (first, b"once")] and first == second
    assert commands_of(db, "joined") < 100


def test_a_joined_publish_keeps_its_own_deadline(silent):
    async def main():
        async with paxledger.AsyncClient([silent]) as client:
            topic = client.topic("t")
            patient = [asyncio.ensure_future(topic.publish("x", timeout=4)) for _ in range(10)]
            await asyncio.sleep(0)
            with pytest.raises(paxledger.Error):
                await topic.publish("hurried", timeout=0.1)
            assert not any(call.done() for call in patient)
            await asyncio.gather(*patient, return_exceptions=True)

    asyncio.run(main())


def test_a_refused_publish_does_not_fail_those_that_it_has_joined(make_cluster):
    cluster = make_cluster(1, settings="limits: {data_bytes: 1MiB, checkpoint_bytes: 256KiB}\n")
    with connect(cluster.start()) as db:
        db.put("filler", bytes(600_000))

        async def publish_all(client):
            topic = client.topic("t")
            calls = [topic.publish(value) for value in numbered(20)]
            calls.insert(10, topic.publish(bytes(700_000), delay=60))  # It would be a key.
            return await asyncio.gather(*calls, return_exceptions=True)

        results = with_async(db, publish_all)
        assert isinstance(results.pop(10), paxledger.DataLimit)
        assert all(isinstance(each, int) for each in results), results
        assert sorted(values_of(db.topic("t"))) == numbered(20)


def test_publish_many_fills_its_commands_and_keeps_a_large_message_in_its_place(db):
    values = numbered(20_000)
    values.insert(9000, random.Random(1).randbytes(5 * MIB))
    topic = db.topic("many")
    assert topic.publish_many(values) == len(values)
    assert values_of(topic) == values
    assert commands_of(db, "many") == 3 + 1 + 3


@pytest.mark.parametrize("bad", [object(), bytes(64 * MIB + 1)], ids=["type", "size"])
def test_publish_many_stops_at_a_bad_value_and_says_where(db, bad):
    topic = db.topic("t")
    with pytest.raises(paxledger.Error) as raised:
        topic.publish_many([*numbered(9000), bad, b"later"])
    assert raised.value.written == 9000 and values_of(topic) == numbered(9000)


def test_publish_many_leaves_no_hole_at_the_budget(make_cluster):
    with connect(make_cluster(1, settings=SMALL_BUDGET).start()) as db:
        topic = db.topic("t")
        values = [bytes(size) for _ in range(20) for size in (MIB, 10)]  # The small ones would fit.
        with pytest.raises(paxledger.DataLimit, match="message_bytes") as raised:
            topic.publish_many(values)
        assert 0 < raised.value.written < len(values)
        assert values_of(topic) == values[: raised.value.written]


@pytest.mark.long
def test_publish_many_keeps_its_order_while_leaders_die(make_cluster):
    cluster = make_cluster().start()
    values = numbered(200_000, size=50)

    def with_kills():
        for number, value in enumerate(values):
            if number % 50_000 == 30_000:
                leader = cluster.leader()
                cluster.kill([leader])
                leader.start()
            yield value

    with connect(cluster) as db:
        topic = db.topic("t")
        assert topic.publish_many(with_kills(), timeout=60) == len(values)
        assert values_of(topic) == values


def test_a_large_message_works_with_an_id_a_group_and_as_a_dead_letter(db):
    topic, value = db.topic("large"), random.Random(2).randbytes(3 * MIB + 1)
    number = topic.publish(value, id="x")
    assert topic.publish(value, id="x") == number
    wait_until("the second parts are freed", lambda: db.topics()["large"].bytes < 4 * MIB)
    topic.publish(b"small")
    with topic.subscribe("g") as member:
        for _ in range(2):
            member.next(SOON).reject("no")
    assert [each.value for each in topic.dead("g")] == [value, b"small"]
    with pytest.raises(paxledger.TooLarge, match="without a delay"):
        topic.publish(value, delay=1)


@pytest.mark.long
def test_a_message_may_have_64_mib(make_cluster):
    with connect(make_cluster(1).start()) as db:
        topic, value = db.topic("t"), random.Random(3).randbytes(64 * MIB)
        topic.publish(value, timeout=60)
        assert values_of(topic) == [value]
        with pytest.raises(paxledger.TooLarge, match="at most 67108864"):
            topic.publish(value + b"x")


def test_a_large_message_that_does_not_fit_gives_its_room_back(make_cluster):
    with connect(make_cluster(1, settings=SMALL_BUDGET).start()) as db:
        topic = db.topic("t")
        with pytest.raises(paxledger.DataLimit):
            topic.publish(bytes(20 * MIB))

        def fits():
            with contextlib.suppress(paxledger.DataLimit):
                return topic.publish(bytes(MIB))

        wait_until("the parts are freed", fits)
        assert topic.count() == 1


def test_a_topic_returns_to_the_default_retention_and_counts_what_it_has_lost(db):
    topic = db.topic("t")
    topic.add_group("g")
    topic.publish_many(numbered(10))
    status = db.topics()["t"]
    assert status.is_default and status.bytes >= 2560 and not status.groups["g"].is_blocked
    topic.retain()
    assert not db.topics()["t"].is_default
    topic.retain(count=4)
    with pytest.raises(paxledger.BadRequest, match="excludes"):
        topic.retain(count=4, default=True)
    topic.retain(default=True)
    status = db.topics()["t"]
    assert (status.is_default, status.messages, status.lost) == (True, 4, 6)
