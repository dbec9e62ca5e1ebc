"""What frees space works when the data has reached its limit, and so does a restore."""

import contextlib
import itertools
import json
import threading

import pytest

import paxledger
from paxledger import op
from waiting import wait_until

LIMIT = 1 << 20
SETTINGS = "limits: {data_bytes: 1MiB, message_bytes: 4MiB, checkpoint_bytes: 256KiB}\n"


@pytest.fixture
def small(make_cluster):
    return make_cluster(1, settings=SETTINGS).start()


@pytest.fixture
def db(small):
    with paxledger.Client(small.config) as client:
        yield client


def fill(db, ttl=None):
    numbers = itertools.count()
    for count in (200, 15, 1):
        with contextlib.suppress(paxledger.TooLarge):
            for _ in range(100):
                db.commit(
                    then=[op.put(f"k/{next(numbers)}", bytes(100), ttl=ttl) for _ in range(count)]
                )
            pytest.fail("the limit was not reached")


@pytest.mark.quick
def test_a_full_queue_can_be_emptied(db):
    jobs = db.topic("jobs")
    for _ in range(20):
        jobs.publish(bytes(1000))
    fill(db)
    with db.lock("cleaner"), jobs.subscribe(group="workers") as subscription:
        for _ in range(20):
            subscription.next(timeout=5).ack()
        jobs.retain(count=1)
    jobs.publish(bytes(1000))
    with pytest.raises(paxledger.DataLimit, match="the data has reached its limit"):
        db.topic("new").publish(bytes(1000))


def test_a_transaction_may_add_what_it_deletes(db):
    db.put("from", bytes(1000))
    fill(db)
    with pytest.raises(paxledger.TooLarge):
        db.commit(then=[op.delete("from"), op.put("to", bytes(2000))])
    db.commit(then=[op.delete("from"), op.put("to", bytes(1000))])
    db.commit(then=[op.delete(prefix="k/"), op.put("summary", bytes(2000))])
    assert db.count() == 2


@pytest.mark.parametrize("ttl", [None, 86400])
def test_the_reserve_ends_and_a_backup_with_all_of_it_restores(db, small, make_cluster, ttl):
    fill(db, ttl)
    with contextlib.suppress(paxledger.TooLarge):
        for number in range(200):
            db.put(f"a#lock/{number}", bytes(1000))
    assert LIMIT * 1.05 < small.node(1).status()["data_bytes"] < LIMIT * 1.07
    small.json("backup", small.root / "full.backup")

    new = make_cluster(1, settings=SETTINGS)
    new.json("restore", small.root / "full.backup")
    assert len(new.client().scan()) == db.count()
    assert new.node(1).status()["data_bytes_max"] == LIMIT


def test_deleting_a_prefix_ends_its_times_to_live_in_an_idle_cluster(db, small):
    fill(db, ttl=86400)
    assert db.delete_prefix("k/") > 1024
    wait_until("the leases have ended", lambda: not db.leases())
    assert small.node(1).status()["data_bytes"] < LIMIT / 100


def test_the_leader_fits_the_kept_results_to_the_limit(small):
    assert f"keep {8 << 20} bytes of results" in small.command("log").stdout
    small.stop()
    small.config.write_text(small.yaml(False, "limits: {data_bytes: 96MiB}\n"))
    small.start()
    wait_until("more are kept", lambda: f"keep {16 << 20} bytes" in small.command("log").stdout)


def test_batches_retries_and_dead_messages_work_at_the_limit(db):
    jobs = db.topic("jobs")
    jobs.publish_many([bytes(1000)] * 300)
    fill(db)
    jobs.retain(until_acked=True)
    with jobs.subscribe(group="workers") as subscription:
        subscription.next(timeout=20).reject("x" * 1000)
        subscription.next(timeout=20).release(delay=0.2)
        assert jobs.retry_dead("workers") == 1
        while jobs.count():
            subscription.ack(subscription.fetch(1000, timeout=20))
    jobs.publish(bytes(1000))


def fill_queue(db, size):
    jobs = db.topic("jobs")
    with pytest.raises(paxledger.DataLimit, match='topic "jobs" has used up its share'):
        for _ in range(500):
            jobs.publish_many([bytes(size)] * 20)
    return jobs


def problems(cluster):
    status = json.loads(cluster.command("status", "-o", "json").stdout)
    return {each["kind"]: each["text"] for each in status["attention"]}


def test_status_names_a_topic_at_its_budget_and_a_purge_frees_it(db, small):
    jobs = fill_queue(db, 1000)
    db.topic("other").publish(bytes(1000))
    status = small.node(1).status()
    assert status["message_bytes_max"] == 4 * LIMIT
    assert 2 * LIMIT <= status["message_bytes"] < 2.1 * LIMIT
    assert list(problems(small)) == ["topic_at_budget"]
    assert "topic jobs takes no more messages" in problems(small)["topic_at_budget"]
    assert "2 MiB of the budget of 4 MiB" in small.command("status").stdout
    fill(db)
    assert jobs.count() == jobs.purge() > 2000
    jobs.publish(bytes(100))


def test_the_default_budget_does_not_shrink_as_the_nodes_fill_their_disk(make_cluster):
    cluster = make_cluster(1).start()
    before = cluster.node(1).status()["message_bytes_max"]
    cluster.stop()
    # The file takes no space, so a node that counts its own files now finds more.
    with (cluster.node(1).directory / "sparse").open("wb") as file:
        file.truncate(1 << 40)
    cluster.start()
    added = cluster.node(1).status()["message_bytes_max"] - before
    assert added == pytest.approx((1 << 40) / 4, rel=0.05)


def test_finished_jobs_never_stop_a_publish(db):
    jobs = db.topic("jobs")
    with jobs.subscribe(group="workers") as subscription:
        for _ in range(10):
            jobs.publish(bytes(1_500_000))
            subscription.next(timeout=20).ack()


@pytest.mark.parametrize(("max_attempts", "state"), [(1, "dead"), (2, "delayed")])
def test_jobs_that_publish_get_past_failed_ones_in_a_full_cluster(db, max_attempts, state):
    jobs = fill_queue(db, 1500)
    count = jobs.count()
    fill(db)
    numbers, stop = itertools.count(1), threading.Event()

    def handle(message):
        def forward(txn):
            txn.publish("next", bytes(1200))
            txn.ack(message)

        number = next(numbers)
        if number == count:
            stop.set()
        if number <= 100:
            raise OSError("down " * 100)
        db.transact(forward)

    options = {"max_attempts": max_attempts, "backoff": 3600, "stop": stop, "idle": 30}
    jobs.work(handle, "workers", concurrency=16, **options)
    assert getattr(jobs.groups()["workers"], state) == 100
    assert db.topic("next").count() == count - 100


def test_status_names_a_group_that_failures_block_until_they_are_dropped(db, small):
    jobs = db.topic("jobs")
    jobs.publish_many([b"job"] * 1000)
    with jobs.subscribe(group="workers") as subscription:
        for message in subscription.fetch(400, timeout=20):
            message.reject("down " * 100)
        assert subscription.fetch(1, timeout=0.2) == []
        assert "group workers of topic jobs gets no new" in problems(small)["group_blocked"]
        assert jobs.drop_dead("workers") == 400
        assert subscription.fetch(1, timeout=20)
