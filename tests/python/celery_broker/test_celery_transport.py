"""The broker, without a worker."""

from __future__ import annotations

import asyncio
import functools
import threading

import pytest
from celery import group
from celery_fixtures import SOON, make_shop, shop, url_of
from celery_shop import make_app
from kombu import Exchange, Queue
from kombu.common import Broadcast
from kombu.exceptions import OperationalError

import paxledger
from paxledger.celery import send
from paxledger.celery.bindings import Binding
from waiting import wait_until

__all__ = ["make_shop", "shop"]


@pytest.fixture
def connection(shop):
    with shop.app.connection() as connection:
        yield connection


def take_all(connection, queue="celery"):
    get = connection.default_channel.basic_get
    return [message.payload for message in iter(lambda: get(queue, no_ack=True), None)]


def arguments(connection):
    return [args for args, _, _ in take_all(connection)]


def consume(connection, queues, **options):
    got = []
    connection.Consumer(queues, on_message=got.append, **options).consume()
    return got


@pytest.mark.quick
def test_the_lowest_priority_number_comes_first(shop, connection):
    for priority in (9, 4, 0, 6, 3, 200):
        shop.s("note", priority, priority=priority).delay()
    assert arguments(connection) == [[0], [4], [3], [6], [9], [200]]


def test_the_prefetch_limit_is_exact_across_queues_and_needs_no_thread(shop, connection):
    names = ["a", "a/3", "b#ü"]
    for name in names * 2:
        connection.Producer().publish(name, routing_key=name)
    threads = set(threading.enumerate())
    got = consume(connection, [Queue(name) for name in names], prefetch_count=2)
    for _ in range(2):
        connection.drain_events(timeout=SOON)
    with pytest.raises(TimeoutError):
        connection.drain_events(timeout=0.2)
    topics = shop.db.topics(shop.store.root).values()
    assert sum(topic.groups["workers"].held for topic in topics) == 2
    for number in range(4):
        got[number].ack()
        connection.drain_events(timeout=SOON)
    assert sorted(message.payload for message in got) == sorted(names * 2)
    assert set(threading.enumerate()) <= threads


def test_closing_gives_back_only_what_is_not_acknowledged(shop, connection):
    with shop.app.connection() as first:
        for text in ("done", "open"):
            first.Producer().publish(text, routing_key="q")
        first.default_channel.basic_get("q").ack()
        assert not first.default_channel.basic_get("q").delivery_info["redelivered"]
    again = connection.default_channel.basic_get("q")
    assert (again.payload, again.delivery_info["redelivered"]) == ("open", True)


def test_a_sender_uses_the_bindings_that_another_has_made(shop, connection):
    news = Exchange("news", "topic")
    sport = Queue("sport", news, "sport.#")(connection)
    sport.declare()
    with shop.app.connection() as other:
        publish = functools.partial(other.Producer().publish, exchange="news")
        publish("sport.ball", routing_key="sport.ball")
        with pytest.raises(paxledger.BadRequest, match="exchange 'news' for the key 'weather'"):
            publish("weather", routing_key="weather")
        sport.unbind_from(news, "sport.#")
        with pytest.raises(paxledger.BadRequest, match="no queue is bound"):
            publish("late", routing_key="sport.ball")
    assert take_all(connection, "sport") == ["sport.ball"]


def test_a_task_without_a_binding_is_refused_unless_a_queue_takes_such_tasks(shop, connection):
    task = shop.s("note", "stray", exchange=Exchange("news", "topic"), routing_key="weather")
    with pytest.raises(paxledger.BadRequest, match="the task note: no queue .* deadletter_queue"):
        task.delay()
    with shop.app.connection(transport_options={"deadletter_queue": "strays"}) as lenient:
        task.apply_async(connection=lenient)
    assert [args for args, _, _ in take_all(connection, "strays")] == [["stray"]]


@pytest.mark.parametrize(
    ("settings", "said"),
    [
        ({"broker_transport_options": {"global_keyprefix": "a:"}}, r"\?prefix="),
        ({"result_backend_transport_options": {"global_keyprefix": "a:"}}, r"\?prefix="),
        ({"broker_transport_options": {"visibility_timeout": 60}}, "'visibility_timeout' in"),
        ({"result_backend_transport_options": {"master_name": "a"}}, "'master_name' in"),
        ({"broker_use_ssl": {"ca_certs": "ca.pem"}}, "secured cluster"),
    ],
)
def test_a_setting_without_effect_is_refused(make_shop, serving, settings, said):
    shop = make_shop(url_of(serving.config), **settings)
    with pytest.raises(paxledger.ConfigurationError, match=said):
        shop.s("add", 1, 2).delay()
    assert shop.db.count(shop.store.root) == 0


def test_deleting_a_queue_leaves_no_key(shop, connection):
    shop.s("add", 1, 2).delay()
    connection.default_channel.queue_delete("celery")
    assert shop.db.count(shop.store.root) == 0


@pytest.mark.parametrize(
    ("pattern", "matching"),
    [("a.#", "a a.b a.b.c"), ("a.*", "a.b"), ("#.c", "a.b.c"), ("a.#.b", "a.b"), ("a", "a")],
)
def test_routing_keys_match_as_in_amqp(pattern, matching):
    binding = Binding("x", "q", pattern, "topic")
    assert list(filter(binding.matches, ["a", "ab", "a.b", "a.b.c"])) == matching.split()


def test_a_broadcast_reaches_each_listener_and_makes_no_topic(shop, connection):
    got = consume(connection, [Broadcast("all"), Broadcast("all")])
    shop.db.put(shop.store.key("broadcast", "all", ""), "garbage")
    shop.s("add", 1, 2, queue=Broadcast("all")).delay()
    for _ in range(2):
        connection.drain_events(timeout=SOON)
    assert [message.payload[0] for message in got] == [[1, 2]] * 2
    assert not shop.db.topics(shop.store.root)
    with pytest.raises(paxledger.BadRequest, match="a broadcast cannot be sent in a transaction"):
        shop.db.transact(lambda txn: send(txn, shop.s("add", 1, 2, queue=Broadcast("all"))))


def test_events_on_a_renamed_exchange_make_no_topic(make_shop, serving):
    shop = make_shop(url_of(serving.config), event_exchange="happenings")
    with shop.app.connection() as connection:
        got = consume(connection, [shop.app.events.Receiver(connection, None, "worker.#").queue])
        for kind in ("task-started", "worker-online"):
            shop.app.events.Dispatcher(connection).send(kind)
        connection.drain_events(timeout=SOON)
    assert got[0].payload["type"] == "worker-online"
    assert not shop.db.topics(shop.store.root)


def test_purge_counts_all_priorities_and_the_delayed_tasks(shop, connection):
    for options in ({}, {"priority": 9}, {"countdown": 3600}, {"countdown": 10**8}):
        shop.s("add", 1, 2, **options).delay()
    assert len(list(shop.topic().delayed())) == 2
    assert shop.app.control.purge() == 4
    assert not take_all(connection) and not list(shop.topic().delayed())


def test_a_publish_that_is_repeated_after_a_lost_answer_adds_one_task(shop, monkeypatch):
    publish = paxledger.Topic.publish
    revisions = []

    def lose_two_answers(*args, **options):
        revisions.append(publish(*args, **options))
        if len(revisions) < 3:
            raise paxledger.Timeout("no answer", outcome_unknown=True)

    monkeypatch.setattr(paxledger.Topic, "publish", lose_two_answers)
    shop.s("add", 1, 2).delay()
    assert (len(revisions), shop.topic().count()) == (3, 1)


def test_a_task_is_sent_only_by_the_attempt_that_commits(shop, connection):
    key = shop.store.root + "stock"

    def order(txn):
        stock = txn.get(key, 0)
        send(txn, shop.s("note", stock))
        if not stock:
            shop.db.put(key, "5")  # This is the conflict.

    def fail(txn):
        send(txn, group(shop.s("note", "never"), shop.s("note", "never")))
        raise ZeroDivisionError

    async def in_asyncio():
        async with paxledger.AsyncClient(shop.db.endpoints) as adb:
            await adb.transact(lambda txn: send(txn, shop.s("note", 6) | shop.s("note")))

    shop.db.transact(order, codec="json")
    with pytest.raises(ZeroDivisionError):
        shop.db.transact(fail)
    asyncio.run(in_asyncio())
    assert arguments(connection) == [[5], [6]]


def test_send_refuses_what_would_not_be_atomic(shop, silent):
    apps = {
        "begins with paxledger://": make_app("memory://"),
        "task_always_eager": make_app(shop.url, task_always_eager=True),
        "the same file or addresses": make_app(url_of(silent.removeprefix("tcp://"))),
    }
    for cause, app in apps.items():
        with pytest.raises(paxledger.BadRequest, match=cause):
            shop.db.transact(lambda txn, app=app: send(txn, app.tasks["add"].s(1, 2)))
    with pytest.raises(TypeError, match="takes a signature"):
        shop.db.transact(lambda txn: send(txn, shop.app.tasks["add"]))
    with pytest.raises(TypeError, match="takes the transaction"):
        send(shop.db, shop.s("add", 1, 2))


@pytest.mark.parametrize("countdown", [None, 3600])
def test_a_task_may_have_nearly_64_mebibytes(shop, connection, countdown):
    shop.s("note", "x" * 5_000_000).apply_async(countdown=countdown)
    assert arguments(connection) == [["x" * 5_000_000]]
    with pytest.raises(paxledger.TooLarge, match="cannot send the task note: .*67108864"):
        shop.s("note", "x" * (64 << 20)).apply_async(countdown=countdown)


def test_what_is_not_a_message_becomes_a_dead_letter(shop, connection):
    junk = [b"", b"\xff", b"[]", b'{"headers":{},"properties":3}', b"[" * 100_000]
    shop.topic().publish_many(junk)
    shop.s("note", "good").delay()
    assert arguments(connection) == [["good"]]
    wait_until("all are dead", lambda: [m.value for m in shop.topic().dead("workers")] == junk)
    assert all("not a message of Celery" in m.error for m in shop.topic().dead("workers"))


@pytest.mark.parametrize(
    ("rest", "cause"),
    [
        ("", "expected paxledger:///path"),
        ("127.0.0.1", "host:port"),
        ("127.0.0.1:99999", "99999"),
        ("127.0.0.1:7101/0", r"use \?prefix=0/"),
        ("me:secret@127.0.0.1:7101", "name a file of credentials"),
        ("127.0.0.1:7101?password=secret", "unknown option 'password'"),
        ("127.0.0.1:7101?ttl=nan", "ttl must be 0.1 to"),
        ("127.0.0.1:7101?balance=no", "balance must be true or false"),
        ("127.0.0.1:7101?watch_failover=1", "watch_failover must be 3 to 600"),
        ("127.0.0.1:7101?prefix=a%23", "must not contain #"),
        ("etc/shop/cluster.yaml", "needs three slashes"),
        ("/no/such/cluster.yaml", "/no/such/cluster.yaml"),
    ],
)
def test_a_wrong_url_names_its_fault(rest, cause):
    app = make_app(f"paxledger://{rest}")
    for use in (lambda: app.tasks["add"].delay(1, 2), lambda: app.backend):
        with pytest.raises(paxledger.Error, match=cause) as raised:
            use()
        assert "secret" not in str(raised.value)


def test_a_sender_gives_up_on_a_cluster_that_does_not_answer(make_shop, silent):
    address = silent.removeprefix("tcp://")
    shop = make_shop(url_of(address), broker_connection_timeout=0.1)
    with pytest.raises(OperationalError, match=address):
        shop.s("add", 1, 2).delay()


@pytest.mark.parametrize(
    ("settings", "options"),
    [
        ({"broker_connection_timeout": 0.5}, {}),
        ({"broker_transport_options": {"socket_timeout": 0.5}}, {}),
        ({}, {"timeout": 0.5}),
    ],
)
def test_a_timeout_of_celery_ends_a_send_in_an_outage(make_shop, settings, options):
    with paxledger.Cluster(nodes=1) as cluster:
        # With the URL's timeout, this test would never end.
        shop = make_shop(url_of(cluster.file, "timeout=3600"), **settings)
        shop.s("add", 1, 2).apply_async(retry_policy={"max_retries": 100})
        cluster.kill(1)
        with pytest.raises(OperationalError):
            shop.s("add", 1, 2).apply_async(retry=False, **options)
