"""Inboxes, verdicts that do not wait, and watches of a set of keys."""

import select
from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import SOON, with_async

import paxledger
from waiting import wait_until


def held(db):
    return sum(topic.groups["g"].held for topic in db.topics().values())


def fetch_exactly(inbox, count):
    items = []
    while len(items) < count:
        arrived = inbox.fetch(SOON, count=count - len(items))
        assert arrived
        items += [item for _, item in arrived]
    return items


def add_topic(db, inbox, name, count, priority=0):
    db.topic(name).publish_many([name] * count)
    subscription = db.topic(name).subscribe("g", ordered=False)
    if count:  # Now it knows that there are messages, so no poll decides the order.
        subscription.give_back([subscription.next(SOON)])
    inbox.add(subscription, priority=priority)
    return subscription


@pytest.mark.quick
def test_all_groups_share_one_exact_limit(db):
    with db.inbox(prefetch=3) as inbox:
        for name, count in [("empty", 0), ("a", 10), ("b", 10)]:
            add_topic(db, inbox, name, count)
        messages = fetch_exactly(inbox, 3)
        for turn in range(6):
            assert inbox.fetch(0.02) == [] and held(db) == 3
            oldest = messages.pop(0)
            if turn % 2:
                oldest.ack_nowait()
            else:
                db.transact(lambda txn, oldest=oldest: txn.ack(oldest))
            messages += fetch_exactly(inbox, 1)
        inbox.prefetch = 5
        fetch_exactly(inbox, 2)
        assert inbox.fetch(0.02) == [] and held(db) == 5


def test_a_higher_priority_comes_first_and_equals_take_turns(db):
    with db.inbox(prefetch=0) as inbox:
        for name, priority in [("a", 0), ("b", 0), ("!", 1)]:
            add_topic(db, inbox, name, 3, priority)
        inbox.prefetch = 1
        order = b""
        for _ in range(9):
            (message,) = fetch_exactly(inbox, 1)
            order += message.value
            message.ack_nowait()
    assert order == b"!!!ababab"


def test_removing_a_source_gives_back_only_what_was_not_fetched(db):
    with db.inbox() as inbox:
        source = add_topic(db, inbox, "a", 3)
        (fetched,) = fetch_exactly(inbox, 1)
        with pytest.raises(paxledger.BadRequest, match="in an inbox"):
            source.next(0)
        inbox.remove(source)
        wait_until("the others are back", lambda: held(db) == 1)
        fetched.ack()
        assert [message.attempt for message in source.fetch(5, SOON)] == [1, 1]


def test_the_descriptor_is_readable_until_all_is_fetched(db):
    with db.inbox() as inbox:
        sources = [db.watch("k"), db.topic("a").subscribe(), db.topic("a").subscribe("g")]
        for source in sources:
            inbox.add(source)
        db.put_many({"k1": "1", "k2": "2"})
        db.topic("a").publish("3")
        found = []
        while len(found) < 4:
            assert select.select([inbox], [], [], SOON)[0]
            found += [(sources.index(of), item.value) for of, item in inbox.fetch(0, count=1)]
        assert sorted(found) == [(0, b"1"), (0, b"2"), (1, b"3"), (2, b"3")]
        wait_until(
            "it is quiet", lambda: not inbox.fetch(0) and not select.select([inbox], [], [], 0)[0]
        )


def test_an_error_names_its_source_and_spares_the_others(db):
    with db.inbox(prefetch=0) as inbox:
        deleted = add_topic(db, inbox, "a", 2)
        add_topic(db, inbox, "closed", 0).close()
        inbox.add(watch := db.watch("k", codec="json"))
        db.topic("a").delete_group("g")
        inbox.prefetch = 1
        with pytest.raises(paxledger.NotFound) as raised:
            inbox.fetch(SOON)
        assert raised.value.source is deleted
        db.put_many({"k1": "{", "k2": "2"})
        with pytest.raises(paxledger.CodecError) as raised:
            inbox.fetch(SOON)
        assert raised.value.source is watch and fetch_exactly(inbox, 1)[0].value == 2


def test_an_inbox_refuses_what_it_cannot_read_and_closes_from_any_thread(db):
    inbox = db.inbox()
    inbox.add(watch := db.watch("k"))
    with pytest.raises(paxledger.BadRequest, match="already"):
        db.inbox().add(watch)
    with paxledger.Client(db.endpoints) as other, pytest.raises(ValueError, match="another client"):
        other.inbox().add(watch)
    with pytest.raises(TypeError, match="subscriptions and watches"):
        inbox.add(db.topic("a"))
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(inbox.fetch, SOON)
        inbox.close()
        assert isinstance(waiting.exception(), paxledger.ClosedError)


def test_an_inbox_works_in_asyncio(db):
    async def main(adb):
        async with adb.inbox(prefetch=1) as inbox:
            await inbox.add(adb.topic("a").subscribe("g"))
            await adb.topic("a").publish("job")
            ((_, message),) = await inbox.fetch()
            await message.ack()
            return message.value

    assert with_async(db, main) == b"job"


def test_closing_waits_for_the_verdicts_that_did_not(db):
    jobs = db.topic("jobs")
    jobs.publish_many(["job"] * 200)
    with jobs.subscribe("g") as member:
        *done, released, rejected, unread = member.fetch(200, SOON)
        for message in done * 2:
            message.ack_nowait()
        released.release_nowait(600)
        rejected.reject_nowait("bad")
        unread.give_back_nowait()
    group = jobs.groups()["g"]
    assert (group.held, group.delayed, group.dead, group.waiting) == (0, 1, 1, 1)


def test_a_watch_of_some_keys_gives_no_others(db):
    db.put_many({"a": "0", "b": "0", "z": "0"})
    with db.watch(keys=["z", "m", "a", "a"], initial=True, previous=True) as watch:
        assert [change.key for change in watch.next_batch(SOON)] == ["a", "z"]
        db.put("b", "1")
        # This revision takes several pages, and only the first has a key of the set.
        db.commit(then=[paxledger.op.put(key, bytes(200_000)) for key in "abcd"])
        assert [(each.key, each.previous.value) for each in watch.next_batch(SOON)] == [("a", b"0")]
        db.put("m", "2")
        db.delete("z")
        assert [watch.next(SOON).key for _ in range(2)] == ["m", "z"]
    assert db.watch(keys=["absent"], initial=True).next(0) is None
    for wrong in [{"keys": []}, {"keys": [""]}, {"keys": "ab"}, {"keys": ["a"], "prefix": "a"}]:
        with pytest.raises((TypeError, paxledger.BadRequest), match="key"):
            db.watch(**wrong)
