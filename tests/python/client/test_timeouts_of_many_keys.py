"""Transactions, watches and topics keep their `timeout` when no node answers."""

import asyncio

import pytest
from coordination_fixtures import SOON, connect, with_async

import paxledger
from paxledger import op

BRIEF = 0.1


@pytest.mark.quick
def test_calls_end_long_before_the_timeout_of_their_client(make_cluster):
    cluster = make_cluster(1).start()
    patient = paxledger.Client(cluster.config, timeout=5 * SOON)
    with patient as db, db.watch("k") as watch, db.topic("t").subscribe() as alone:
        db.put("other", "")
        cluster.node(1).pause()
        earlier = db.futures.get("other")  # It ends before any call with the client's timeout.
        for call in (
            lambda: db.commit(then=[op.put("k", "v")], timeout=BRIEF),
            lambda: db.delete_prefix("k", timeout=BRIEF),
            lambda: db.delete_all(timeout=BRIEF),
            lambda: db.put_many({"a": "1", "b": "2"}, timeout=BRIEF),
            lambda: db.get_many(["k"], timeout=BRIEF),
            lambda: db.get_many(["k"], node=1, revision=1, timeout=BRIEF),
            lambda: db.count(timeout=BRIEF),
            lambda: next(db.scan(timeout=BRIEF)),
            lambda: next(db.scan(verify=True, timeout=BRIEF)),
            lambda: next(db.history("k", timeout=BRIEF)),
            lambda: db.transact(lambda txn: txn.get("k"), timeout=BRIEF),
            lambda: db.transact(lambda txn: txn.scan("k"), timeout=BRIEF),
            lambda: db.transact(lambda txn: txn.delete("k"), timeout=BRIEF),
            lambda: db.watch("k", timeout=BRIEF),
            lambda: db.watch("k", initial=True, timeout=BRIEF),
            lambda: db.topic("t").publish("m", timeout=BRIEF),
        ):
            with pytest.raises((paxledger.Timeout, paxledger.NoQuorum)):
                call()
        assert (watch.next(BRIEF), watch.next_batch(BRIEF), alone.next(BRIEF)) == (None, [], None)
        assert not earlier.done()
        cluster.node(1).resume()
        assert earlier.result(SOON) == b""


def test_a_start_outlasts_the_timeout_of_the_read_that_began_it(make_cluster):
    cluster = make_cluster(1).start()

    async def main(adb):
        topic = adb.topic("t")
        await topic.publish("m")
        await adb.put("m", "m")
        cluster.node(1).pause()
        readers = adb.watch("m", initial=True), topic.subscribe(), topic.subscribe("g")
        reads = [adb.watch("k").next_batch(BRIEF), *(each.next(BRIEF) for each in readers)]
        assert await asyncio.gather(*reads) == [[], None, None, None]
        assert readers[0].revision is None
        cluster.node(1).resume()
        assert [(await each.next(SOON)).value for each in readers] == [b"m"] * 3

    with connect(cluster) as db:
        with_async(db, main)
