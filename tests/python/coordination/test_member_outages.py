"""Members and workers while no node answers, or the cluster is full."""

import asyncio
import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import SHORT, SOON, connect, with_async

import paxledger
from paxledger.lab.gate import Gate
from waiting import scaled, wait_until

TTL = scaled(3)  # It leaves time to connect again.


@pytest.fixture
def one(make_cluster):
    return make_cluster(1).start()


@contextlib.contextmanager
def working(db, handler, style="threads", **options):
    """Runs `work` for the topic "jobs" in the background, and yields its future."""
    stop = threading.Event()

    def work(client):
        return client.topic("jobs").work(handler, "g", stop=stop, **options)

    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(work, db) if style == "threads" else pool.submit(with_async, db, work)
        try:
            yield future
        finally:
            stop.set()
        future.result()


@pytest.mark.quick
def test_only_who_asks_keeps_messages_through_an_outage(one):
    with connect(one) as db, db.inbox() as inbox:
        jobs = db.topic("jobs")
        jobs.publish_many(["running", "finished", "prefetched"])
        plain = jobs.subscribe("plain", ttl=TTL)
        given_up = plain.next(SOON)
        lock = db.lock("lock", ttl=TTL)
        lock.acquire()
        keeper = jobs.subscribe("g", ttl=TTL, keep_in_outage=True)
        inbox.add(keeper)
        running, finished = (message for _, message in inbox.fetch(SOON, count=2))

        one.kill()
        assert given_up.wait_lost(SOON) and lock.wait_lost(SOON)
        wait_until("it is in doubt", lambda: running.in_doubt)
        assert not running.held and running.remaining == 0 and not running.wait_lost(0)
        assert inbox.fetch(0) == []
        finished.ack_nowait()

        one.start()
        assert running.wait_held(SOON) and not given_up.held and not lock.held
        ((_, prefetched),) = inbox.fetch(SOON)
        assert (prefetched.value, prefetched.attempt) == (b"prefetched", 1)
        keeper.ack([running, prefetched])
        keeper.close()
        group = jobs.groups()["g"]
        assert (group.waiting, group.held) == (0, 0)


@pytest.mark.quick
def test_a_message_in_doubt_is_lost_if_only_its_member_was_cut_off(db):
    db.topic("jobs").publish("job")
    with (
        contextlib.closing(Gate()) as gate,
        paxledger.Client(map(gate.route, db.endpoints), timeout=SOON) as far,
        far.topic("jobs").subscribe("g", ttl=SHORT, keep_in_outage=True) as keeper,
        db.topic("jobs").subscribe("g") as other,
    ):
        first = keeper.next(SOON)
        gate.cut()
        second = other.next(SOON)
        assert first.in_doubt and not first.held
        gate.mend()
        assert not first.wait_held(SOON) and first.wait_lost(0)
        with pytest.raises(paxledger.LockLost):
            first.ack()
        second.ack()


def test_a_handler_that_hangs_is_replaced_although_its_message_was_lost(db, caplog):
    again = threading.Event()

    def handle(message):
        if message.attempt == 1:
            db.delete(message._claim.key)
            again.wait(2 * SOON)
        again.set()

    db.topic("jobs").publish("job")
    with working(db, handle, ack_within=SHORT):
        assert again.wait(SOON)
    assert "has exceeded ack_within" in caplog.text and "again.wait(2 * SOON)" in caplog.text


def test_a_worker_whose_threads_all_hang_says_so(db, caplog, monkeypatch):
    monkeypatch.setattr("paxledger.coordination.working._OVERDUE_MAX", 1)
    released = threading.Event()
    db.topic("jobs").publish_many(["a", "b"])
    with working(db, lambda _: released.wait(2 * SOON), ack_within=0.1):
        wait_until("it warns", lambda: "2 handlers hang, and 0 are left" in caplog.text)
        released.set()
        wait_until("it continues", lambda: "continues" in caplog.text)


@pytest.mark.parametrize("style", ["threads", "tasks"])
def test_a_busy_worker_names_the_jobs_that_may_run_again(one, caplog, style):
    begun, released = threading.Event(), threading.Event()

    def handle(message):
        if message.value == b"runs on":
            begun.set()
            released.wait(2 * SOON)
        elif not released.is_set():
            begun.wait(SOON)
            one.kill()

    handler = handle if style == "threads" else lambda message: asyncio.to_thread(handle, message)
    with connect(one) as db:
        db.topic("jobs").publish_many(["runs on", "ends"])
        with working(db, handler, style, concurrency=2, ttl=TTL, keep_in_outage=False):
            for text in ("was lost while its job ran", "the end of its job is not confirmed"):
                wait_until(text, lambda text=text: text in caplog.text)
            released.set()
            one.start()


def test_an_outage_does_not_start_a_running_job_again(one, caplog):
    attempts, released = [], threading.Event()

    def handle(message):
        attempts.append(message.attempt)
        released.wait(2 * SOON)

    with connect(one) as db:
        db.topic("jobs").publish("job")
        with working(db, handle, concurrency=2, ttl=TTL):
            wait_until("it runs", lambda: attempts)
            one.kill()
            wait_until("the lease is in doubt", lambda: "is in doubt" in caplog.text)
            one.start()
            released.set()
        group = db.topic("jobs").groups()["g"]
    assert (attempts, group.waiting, group.held) == ([1], 0, 0)


def test_an_outage_is_logged_and_is_not_idleness(one, caplog):
    done = []

    def handle(message):
        if not done:
            one.kill()
        done.append(message.value)

    with paxledger.Client(one.config, timeout=scaled(2)) as db:
        db.topic("jobs").publish_many(["a", "b"])
        with working(db, handle, idle=0.1, ttl=TTL) as future:
            wait_until("it warns", lambda: "is held up" in caplog.text)
            assert not future.done()
            one.start()
            future.result(SOON)
    assert done == [b"a", b"b"]


@pytest.mark.parametrize("style", ["threads", "tasks"])
def test_the_data_limit_uses_up_no_attempt_and_blocks_no_other_job(make_cluster, caplog, style):
    cluster = make_cluster(1, settings="limits: {data_bytes: 1MiB}\n").start()
    with connect(cluster) as db:

        def handle(message):
            if message.value == b"make room":
                db.delete_prefix("filler/")
            else:
                db.put(f"written in attempt {message.attempt}", bytes(300_000))

        db.topic("jobs").publish_many(["write", "make room"])
        with pytest.raises(paxledger.DataLimit):
            for number in itertools.count():
                db.put(f"filler/{number}", bytes(300_000))
        with working(db, handle, style, max_attempts=1, idle=0.1) as future:
            future.result(SOON)
        assert "written in attempt 1" in db and "the data is at its limit" in caplog.text


def test_a_full_topic_uses_up_no_attempt_of_the_job_that_publishes_to_it(make_cluster, caplog):
    cluster = make_cluster(1, settings="limits: {message_bytes: 2MiB}\n").start()
    with connect(cluster) as db:
        out = db.topic("out")

        db.topic("jobs").publish("job")
        with pytest.raises(paxledger.DataLimit):
            while True:
                out.publish(bytes(300_000))
        with working(db, lambda _: out.publish(bytes(300_000)), max_attempts=1, idle=0.1) as future:
            wait_until("it warns", lambda: "is held up" in caplog.text)
            out.purge()
            future.result(SOON)
        assert out.count() == 1
