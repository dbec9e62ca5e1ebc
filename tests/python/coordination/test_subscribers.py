"""Replay, prefixes of topics, and named subscribers."""

from __future__ import annotations

import asyncio
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from client_fixtures import finish_script
from coordination_fixtures import (
    SHORT,
    SOON,
    as_user,
    connect,
    program,
    with_async,
)
from reader_fixtures import publish_singly, take, values

import paxledger
from waiting import wait_until


@pytest.mark.quick
def test_a_replay_reaches_beyond_the_retention(db):
    scans = db.topic("replayed", codec="json")
    scans.retain(count=2)
    numbers = [scans.publish(each) for each in range(6)]
    assert scans.count() == 2
    assert values(scans.subscribe(since=numbers[0]), 5) == [1, 2, 3, 4, 5]
    assert values(scans.subscribe(since="1h ago"), 6) == list(range(6))
    assert values(scans.subscribe(), 2) == [4, 5]


def test_kept_messages_come_once_across_pages_although_the_retention_drops_them(db):
    scans = db.topic("paged")
    messages = [b"%05d" % each + bytes(2000) for each in range(2501)]
    for first in range(0, 2500, 250):
        scans.publish_many(messages[first : first + 250])
    with scans.subscribe() as reader:
        assert values(reader, 1) == messages[:1]
        scans.retain(count=1)  # The later pages are now in the history.
        scans.publish(messages[-1])
        assert values(reader, 2500) == messages[1:]
        assert reader.next(0) is None


def test_a_reader_without_a_moment_gets_no_message_that_was_purged_before(db):
    topic = db.topic("holes", codec="json")
    topic.publish_many(range(3))
    with topic.subscribe("g") as member:
        held = member.next(SOON)
        topic.purge()
        topic.publish(3)
        topic.add_subscriber("s")
        assert values(topic.subscribe(), 2) == [held.value, 3]
        assert values(topic.subscribe(subscriber="s"), 2) == [held.value, 3]
        assert values(topic.subscribe(since=0), 4) == [0, 1, 2, 3]


def test_large_messages_come_whole_from_the_topic_and_from_the_history(make_cluster):
    cluster = make_cluster(1).start()
    with connect(cluster) as db:
        topic = db.topic("t")
        messages = [b"first", os.urandom(5 << 20), os.urandom(3 << 20), b"last"]
        for each in messages:
            topic.publish(each)
        assert values(topic.subscribe(), 4) == messages
        topic.purge()
        assert values(db.subscribe("t", since=0), 4) == messages


def test_a_take_brings_recent_messages_without_a_further_request(make_cluster):
    cluster = make_cluster(1).start()
    with connect(cluster) as db, db.topic("t", codec="json").subscribe("g") as member:
        db.topic("t", codec="json").publish(1)
        assert member.next(SOON).value == 1
        assert cluster.node(1).metric("message_reads_total") == 0


def test_a_prefix_gives_all_its_topics_in_one_order(db):
    db.topic("sensors/roof").publish("kept")
    with db.subscribe("sensors/") as everything, db.subscribe(b"sensors/", new=True) as new:
        for name in ("sensors/cellar", "sensorsless", "sensors/roof"):
            db.topic(name).publish(name)
        db.put("sensors/key", "no message")
        names = [each.topic for each in take(everything, 3)]
        assert names == ["sensors/roof", "sensors/cellar", "sensors/roof"]
        assert [each.topic for each in take(new, 2)] == [b"sensors/cellar", b"sensors/roof"]
        assert everything.next(0) is None


@pytest.mark.quick
def test_a_subscriber_continues_after_its_last_acknowledgement(db):
    scans = db.topic("scans", codec="json")
    scans.retain(count=2)
    assert scans.add_subscriber("archive") and not scans.add_subscriber("archive")
    for value in range(6):
        scans.publish(value)
    with scans.subscribe(subscriber="archive") as archive:
        _, second, third = take(archive, 3)
        second.ack()
    with pytest.raises(paxledger.ClosedError):
        third.ack()
    status = db.topics()["scans"].subscribers["archive"]
    assert (status.place, status.lag, status.reader) == (second.revision, 2, "")
    with scans.subscribe(subscriber="archive") as archive:
        rest = take(archive, 4)
        archive.ack(rest)
    assert [each.value for each in rest] == [2, 3, 4, 5]
    assert scans.subscribers()["archive"].lag == 0


@pytest.mark.parametrize("since", [None, "all"])
def test_a_subscriber_gets_what_was_kept_when_it_was_added(db, since):
    topic = db.topic(f"early-{since}", codec="json")
    topic.retain(count=3)
    publish_singly(topic, range(5))
    topic.add_subscriber("s", since=since)
    publish_singly(topic, range(5, 10))
    first = 0 if since else 2
    assert topic.count() == 3 and not topic.subscribers()["s"].lag_is_exact
    with topic.subscribe(subscriber="s") as reader:
        message = reader.next(SOON)
        message.ack()
    with topic.subscribe(subscriber="s") as reader:
        assert [message.value, *values(reader, 9 - first)] == list(range(first, 10))


def test_a_subscriber_that_release_0_6_0_has_added_gets_what_is_kept_and_all_later_ones(db):
    topic = db.topic("added-before", codec="json")
    topic.retain(count=2)
    last = [topic.publish(each) for each in range(3)][-1]
    place = {"after": 0, "kept_through": last, "token": 0, "received": 0}
    fields = ",".join(f'"{name}":"{number:020}"' for name, number in place.items())
    db.put("added-before#subscriber/s", f"{{{fields}}}".encode(), codec="bytes")
    topic.publish(3)
    assert values(topic.subscribe(subscriber="s"), 2) == [2, 3]


def test_a_rewind_wins_over_the_reader_and_a_deletion_ends_it(db):
    topic = db.topic("rewound", codec="json")
    numbers = [topic.publish(each) for each in range(3)]
    with topic.subscribe(subscriber="s") as reader:
        old = take(reader, 3)
        topic.rewind_subscriber("s", numbers[1])
        assert values(reader, 2) == [1, 2]
        old[-1].ack()
        topic.rewind_subscriber("s")
        assert values(reader, 3) == [0, 1, 2]
        topic.rewind_subscriber("s", since=numbers[1])
        assert values(reader, 1) == [2]
        assert topic.delete_subscriber("s") and not topic.delete_subscriber("s")
        with pytest.raises(paxledger.NotFound):
            reader.next(SOON)
    with pytest.raises(paxledger.NotFound):
        topic.rewind_subscriber("s")
    topic.add_subscriber("other")
    topic.delete()
    assert db.count("rewound#") == 0


def test_a_second_reader_gets_the_name_when_the_first_is_dropped(db):
    topic = db.topic("shared", codec="json")
    topic.publish_many([1, 2])
    first = topic.subscribe(subscriber="s")
    message = first.next(SOON)
    with topic.subscribe(subscriber="s") as second:
        wait_until("it waits", lambda: topic.subscribers()["s"].waiting == 1)
        assert second.next(0) is None
        message.ack()
        del first
        assert values(second, 1) == [2]


@pytest.mark.parametrize("ending", ["db.close()", "del reader; db.close()", "pass"])
def test_the_end_of_a_program_stores_the_place(db, tmp_path, ending):
    numbers = [db.topic("ending").publish(each) for each in "ab"]
    source = f"""
reader = db.topic("ending").subscribe(subscriber="s")
reader.next().ack()
if os.fork() == 0:
    try:
        reader.next(0)
    except paxledger.ForkedError:
        print("refused")
    sys.exit()
os.wait()
reader.next().ack()
{ending}
"""
    with program(db, tmp_path, source) as process:
        assert finish_script(process) == "refused\n"
    assert db.topic("ending").subscribers()["s"].place >= numbers[-1]


@pytest.mark.parametrize("style", ["blocking", "asyncio"])
def test_a_client_that_is_dropped_with_its_reader_stores_the_place(db, tmp_path, style):
    source = """
import asyncio

def blocking(name):
    reader = paxledger.Client(db.endpoints).topic(name).subscribe(subscriber="s")
    for _ in range(50):
        reader.next().ack()

async def with_asyncio(name):
    reader = paxledger.AsyncClient(db.endpoints).topic(name).subscribe(subscriber="s")
    for _ in range(50):
        await (await reader.next()).ack()

for name in NAMES:
    blocking(name) if STYLE == "blocking" else asyncio.run(with_asyncio(name))
"""
    names = [f"dropped/{style}/{number}" for number in range(8)]
    for name in names:
        db.topic(name).publish_many(["message"] * 50)
    with program(db, tmp_path, f"NAMES, STYLE = {names}, {style!r}{source}") as process:
        finish_script(process)
    assert [db.topic(name).subscribers()["s"].lag for name in names] == [0] * len(names)


def test_closing_ends_a_loop_in_another_thread(db):
    with ThreadPoolExecutor() as pool:
        for reader in (db.topic("calm").subscribe(subscriber="s"), db.subscribe("calm")):
            loop = pool.submit(list, reader)
            reader.close()
            assert loop.result(SOON) == []


def test_an_inbox_reads_subscribers_and_prefixes(db):
    named = db.topic("in/a").subscribe(subscriber="s")
    with named, db.subscribe("in/") as prefix, db.inbox() as inbox:
        inbox.add(named)
        inbox.add(prefix)
        assert inbox.fetch(timeout=0) == []
        number = db.topic("in/a").publish("one")
        arrived = {}
        while len(arrived) < 2:
            arrived.update(pairs := inbox.fetch(timeout=SOON))
            assert pairs
        arrived[named].ack_nowait()
        assert arrived[prefix].topic == "in/a"
    assert db.topic("in/a").subscribers()["s"].place >= number


@pytest.mark.parametrize(
    ("call", "kind", "message"),
    [
        (lambda t: t.subscribe("g", subscriber="s"), paxledger.BadRequest, "group= or subscriber="),
        (lambda t: t.subscribe("g", since=1), paxledger.BadRequest, "takes no since="),
        (lambda t: t.subscribe(since=1, new=True), paxledger.BadRequest, "only one of them"),
        (lambda t: t.subscribe(subscriber="s", backoff=1), paxledger.BadRequest, "need a group"),
        (lambda t: t.subscribe(subscriber="a#b"), paxledger.BadRequest, "name of a subscriber"),
        (lambda t: t.subscribe(since="soon"), paxledger.BadRequest, "invalid since"),
        (lambda t: t.subscribe(since=1.5), TypeError, "since must be a revision"),
        (lambda t: t.subscribe(since=1 << 40).next(SOON), paxledger.BadRequest, "future"),
        (lambda t: t.rewind_subscriber("s", 5, since=3), paxledger.BadRequest, "only one of them"),
        (lambda t: t.subscribe(subscriber="s").next().release(), paxledger.BadRequest, "a group"),
        (lambda t: t.subscribe().next().reply("no"), paxledger.BadRequest, "group="),
    ],
)
def test_a_contradiction_is_named(db, call, kind, message):
    db.topic("t").publish("one")
    with pytest.raises(kind, match=message):
        call(db.topic("t"))


def test_a_notebook_shows_names_as_text(db):
    topic = db.topic("<i>")
    topic.add_subscriber("<b>")
    topic.add_group("<u>")
    pages = [each._repr_html_() for each in (topic.subscribers(), topic.groups(), db.topics())]
    assert "&lt;b&gt;" in pages[0] and "&lt;u&gt;" in pages[1]
    assert all(f"&lt;{letter}&gt;" in pages[2] for letter in "biu")


@pytest.mark.quick
def test_readers_of_asyncio_count_from_their_call(db):
    async def main(adb):
        topic = adb.topic("early")
        await topic.publish("before")
        readers = [
            topic.subscribe(new=True),
            topic.subscribe("g", new=True),
            topic.subscribe(subscriber="s", new=True),
            adb.subscribe("early", new=True),
        ]
        watch = adb.watch("early/")
        await asyncio.gather(topic.publish("after"), adb.put("early/key", "after"))
        return [(await each.next(SOON)).value for each in (*readers, watch)]

    assert with_async(db, main) == [b"after"] * 5


def test_a_cancelled_read_loses_no_message(db):
    async def main(adb):
        topic = adb.topic("cancelled")
        async with topic.subscribe(subscriber="s") as reader:
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(reader.next(), 0.02)
            number = await topic.publish("one")
            await (await anext(reader)).ack()
        assert (await topic.subscribers())["s"].place >= number

    with_async(db, main)


def test_a_reader_of_asyncio_that_was_made_in_an_outage_begins_later(make_cluster, caplog):
    cluster = make_cluster(1)

    async def main():
        async with paxledger.AsyncClient(cluster.endpoints, timeout=0.3 * SHORT) as adb:
            watch, reader = adb.watch("k", initial=True), adb.topic("t").subscribe()
            with pytest.raises((paxledger.Timeout, paxledger.NoQuorum)):
                await adb.put("k", "lost")
            cluster.start()
            await adb.put("k", "v", timeout=SOON)
            await adb.topic("t").publish("v", timeout=SOON)
            return [(await each.next(SOON)).value for each in (watch, reader)]

    assert asyncio.run(main()) == [b"v", b"v"]
    assert caplog.text.count("counts from its first read") == 2


def test_a_user_reads_as_a_subscriber_only_within_its_prefix(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    with as_user(cluster, "a", "--role", "write", "--prefix", "app/") as db:
        db.topic("app/t").publish("m")
        with db.topic("app/t").subscribe(subscriber="s") as reader:
            reader.next(SOON).ack()
        assert db.topics("app/")["app/t"].subscribers["s"].lag == 0
        assert values(db.subscribe("app/", since=0), 1) == [b"m"]
        with pytest.raises(paxledger.Unauthorized):
            db.topic("t").subscribe(subscriber="s")
        with pytest.raises(paxledger.Unauthorized):
            db.subscribe("ap").next(SOON)


def test_a_user_whose_prefix_is_one_topic_reads_that_alone(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    with connect(cluster) as db:
        db.topic("t").publish("m")
    with as_user(cluster, "a", "--role", "read", "--prefix", "t#topic/") as db:
        assert values(db.topic("t").subscribe(), 1) == [b"m"]
        for other in (lambda: db.topic("tt").subscribe(), lambda: db.subscribe("t")):
            with pytest.raises(paxledger.Unauthorized):
                other().next(SOON)


@pytest.mark.long
def test_a_subscriber_misses_nothing_when_its_program_and_the_leader_die(make_cluster, tmp_path):
    cluster = make_cluster().start()
    source = f"""
for message in db.topic("t").subscribe(subscriber="s", ttl={SHORT}):
    print(int(message.value))
    message.ack()
"""
    with connect(cluster) as db:
        topic = db.topic("t", codec="json")
        topic.retain(count=10)
        topic.add_subscriber("s")
        topic.publish_many(range(100))
        with program(db, tmp_path, source) as process:
            assert [int(process.stdout.readline()) for _ in range(100)] == list(range(100))
            cluster.leader().kill()
            topic.publish_many(range(100, 200))
            seen = set()
            while len(seen) < 100:  # A lost lock may repeat earlier ones.
                seen |= {int(process.stdout.readline())} - set(range(100))
        topic.publish_many(range(200, 300))
        with topic.subscribe(subscriber="s") as reader:
            (first,) = values(reader, 1)
            assert first <= 200 and values(reader, 299 - first) == list(range(first + 1, 300))
