"""Batches of a group, whose messages share their keys and have their bytes in the blocks."""

import asyncio
import os

import pytest
from coordination_fixtures import LONG, SOON, connect, with_async

import paxledger
from waiting import wait_until

BATCH = 4000


@pytest.fixture
def jobs(db):
    topic = db.topic("jobs", codec="json")
    topic.add_group("g")
    return topic


def keys_of_group(db):
    """Returns the kinds of the keys that the group has beside its cursor."""
    names = [each.key.rpartition("#")[2] for each in db.scan("jobs#topic/group/", keys_only=True)]
    return [name.partition("/")[0] for name in names if name != "cursor"]


@pytest.mark.quick
def test_a_full_batch_has_two_keys_and_one_settlement(db, jobs):
    jobs.publish_many(range(BATCH + 1))
    with jobs.subscribe("g") as member:
        batch = member.fetch(2 * BATCH, SOON)
        assert [each.value for each in batch] == list(range(BATCH))
        assert keys_of_group(db) == ["holder", "range"]
        member.ack(batch)
        assert keys_of_group(db) == []
    settled = f"group g: {batch[0].revision} to {batch[-1].revision} done"
    assert settled in repr([block.operations for block in db.chain()])


def test_each_message_of_a_batch_has_its_own_verdict(db, jobs):
    jobs.publish_many(range(10))
    with jobs.subscribe("g") as member:
        batch = member.fetch(10, SOON)
        batch[0].ack_nowait()  # The next ones wait for its answer, and then share a command.
        batch[1].reject_nowait("one")
        batch[2].reject_nowait("two")
        batch[3].release_nowait(LONG)
        batch[4].release_nowait(0)
        batch[5].give_back_nowait()
        db.transact(lambda txn: [txn.ack(batch[index]) for index in (9, 6, 7, 6)])
        batch[8].reply("eight")
        again = member.fetch(10, SOON)
        assert [(each.value, each.attempt) for each in again] == [(4, 2), (5, 1)]
        member.ack(again)
    assert [(each.value, each.error) for each in jobs.dead("g")] == [(1, "one"), (2, "two")]
    assert keys_of_group(db) == ["dead", "dead", "delayed"]
    assert jobs.reply_to(batch[8].revision) == "eight"


def test_a_fetch_without_a_wait_gets_the_batch_of_a_crashed_member(db, jobs):
    jobs.publish_many(range(10))
    with jobs.subscribe("g") as crashed, jobs.subscribe("g", ordered=False) as member:
        batch = crashed.fetch(10, SOON)
        db.revoke(batch[0]._claim.lease)
        assert keys_of_group(db) == ["range"]
        assert [(each.value, each.attempt) for each in member.fetch(10, 0)] == [(0, 2)]


def test_a_settled_message_guards_nothing_although_its_holder_stays(db, jobs):
    jobs.publish_many(range(4))
    with jobs.subscribe("g") as member:
        done, failed, during, held = member.fetch(4, SOON)
        done.ack()
        failed.release(LONG)
        failed._hold = None  # as for a write that is on its way, so only the cluster can refuse it

        def settle_meanwhile(txn):
            txn.put("k", "stale")
            during.ack()

        for write in (
            lambda: db.put("k", "stale", guard=done),
            lambda: db.put("k", "stale", guard=failed),
            lambda: db.transact(settle_meanwhile, guard=during),
            lambda: db.transact(lambda txn: (txn.put("k", "stale"), txn.ack(held), txn.ack(done))),
        ):
            with pytest.raises(paxledger.LockLost, match="the message of 'jobs' is no longer"):
                write()
        assert "k" not in db and held.held
        db.put("k", "fresh", guard=held)


def test_a_request_in_a_batch_counts_as_taken(db, jobs):
    jobs.publish_many(range(4))
    later = jobs.publish(4)
    with jobs.subscribe("g") as member:
        batch = member.fetch(4, SOON)
        batch[1].ack()
        for number, text in (
            (batch[0].revision, "a worker has taken it"),
            (batch[2].revision, "a worker has taken it"),
            (batch[1].revision, "acknowledged it without a reply"),
            (later, "no worker has taken it"),
        ):
            with pytest.raises(paxledger.ReplyTimeout, match=text):
                jobs.reply_to(number, timeout=0)


def test_a_member_reads_what_its_node_no_longer_has_in_memory(make_cluster):
    cluster = make_cluster(1).start()
    values = [os.urandom(100_000) for _ in range(500)]
    with connect(cluster) as db:
        jobs, got = db.topic("jobs"), []
        jobs.publish_many(values)
        with jobs.subscribe("g") as member:
            while batch := member.fetch(BATCH, SOON if len(got) < len(values) else 0):
                got += [each.value for each in batch]
                member.ack(batch)
    assert got == values


def test_a_transaction_publishes_a_large_message_in_its_place(db):
    large, runs = os.urandom(5 << 20), []

    def forward(txn):
        runs.append(txn.get("k"))
        if len(runs) == 1:
            db.put("k", "changed")  # so that it runs again
        for value in b"before", large, b"after":
            txn.publish("out", value)

    db.transact(forward)
    assert db.count("out#topic/upload/") == 0  # The second run has used the parts of the first.
    with db.topic("out").subscribe("g") as member:
        assert [member.next(SOON).value for _ in range(3)] == [b"before", large, b"after"]
    for text, function in (
        ("at most 67108864", lambda txn: txn.publish("out", bytes((64 << 20) + 1))),
        ("with a delay", lambda txn: txn.publish("out", large, delay=1)),
        ("more than 4000", lambda txn: [txn.publish("out", "") for _ in range(BATCH + 1)]),
    ):
        with pytest.raises(paxledger.TooLarge, match=text):
            db.transact(function)
    assert len(runs) == 2 and db.topic("out").count() == 3


def test_a_hundred_groups_acknowledge_at_the_same_time(db):
    async def main(adb):
        news = adb.topic("news")
        members = [await news.subscribe(f"group-{number}", ttl=LONG) for number in range(100)]
        await news.retain(until_acked=True)
        await news.publish_many(["message"] * 300)
        batches = [await member.fetch(300, SOON) for member in members]
        # Every other message first, so that no settlements can be joined.
        for part in slice(0, None, 2), slice(1, None, 2):
            await asyncio.gather(
                *(each.ack(batch[part]) for each, batch in zip(members, batches, strict=True))
            )

    with_async(db, main)
    wait_until("all are deleted", lambda: db.topic("news").count() == 0)
