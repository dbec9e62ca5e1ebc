"""Requests and their replies."""

from __future__ import annotations

import asyncio
import contextlib
import pickle
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from client_fixtures import finish_script
from coordination_fixtures import SHORT, SOON, as_user, connect, program, with_async

import paxledger
from waiting import wait_until


@contextlib.contextmanager
def served(topic, handler, **options):
    stop = threading.Event()
    with ThreadPoolExecutor() as pool:
        worker = pool.submit(topic.serve, handler, "workers", stop=stop, **options)
        try:
            yield
        finally:
            stop.set()
        worker.result(SOON)


@pytest.mark.quick
def test_a_reply_is_found_also_after_its_key_is_gone(db):
    resize = db.topic("resize")
    with served(resize, lambda message: message.value.upper()):
        assert resize.request(b"cat.png", timeout=SOON) == b"CAT.PNG"
        number = resize.publish(b"dog.png")
        wait_until("it is done", lambda: resize.groups()["workers"].oldest_age is None)
    wait_until("no reply is left", lambda: db.count("resize#reply/") == 0)
    with paxledger.Client(db.endpoints) as other:
        assert other.topic("resize").reply_to(number, timeout=SOON) == b"DOG.PNG"


def test_the_requester_gets_the_last_error_of_the_handler(db):
    def handle(message):
        if message.value == b"reject":
            message.reject("no such image")
        if message.value == b"raise":
            raise ValueError(f"attempt {message.attempt}")
        return {b"list": [], b"large": bytes(2 << 20), b"huge": bytes(5 << 20)}.get(message.value)

    topic = db.topic("failing")
    errors = {"raise": "ValueError: attempt 2", "reject": "no such image", "list": "cannot encode"}
    with served(topic, handle, max_attempts=2, backoff=None):
        for value, text in {**errors, "large": "bytes", "huge": "bytes"}.items():
            with pytest.raises(paxledger.RequestFailed, match=text) as failure:
                topic.request(value, timeout=SOON)
            copy = pickle.loads(pickle.dumps(failure.value))
            assert text in copy.error
            assert copy.request == list(topic.dead("workers"))[-1].revision
        assert topic.request("none", timeout=SOON) == b""


def test_a_timeout_has_the_number_and_says_whether_a_worker_has_it(db):
    topic = db.topic("slow", codec="json")
    number = topic.publish(20)
    with pytest.raises(paxledger.ReplyTimeout) as late:
        topic.reply_to(number, timeout=0)
    assert (late.value.request, late.value.taken) == (number, False)
    with topic.subscribe("workers") as worker:
        message = worker.next(SOON)
        with pytest.raises(TimeoutError) as late:
            topic.reply_to(number, timeout=0.01)
        assert late.value.taken is True
        message.reply({"sum": message.value + 1})
        with pytest.raises(paxledger.LockLost):
            message.reply("again")
    assert topic.reply_to(late.value.request) == {"sum": 21}
    with pytest.raises(paxledger.ReplyTimeout) as unsent:
        topic.request(1, timeout=0)
    assert (unsent.value.request, unsent.value.taken) == (None, False)


def test_a_request_that_ends_without_a_reply_says_so(db):
    topic = db.topic("dropped")
    with topic.subscribe("workers") as worker:
        acknowledged = topic.publish("a")
        worker.next(SOON).ack()
    purged = topic.publish("b")
    topic.purge()
    for number in (acknowledged, purged):
        with pytest.raises(paxledger.RequestDropped, match=str(number)):
            topic.reply_to(number, timeout=SOON)


def test_many_tasks_get_their_own_replies_and_a_cancelled_one_keeps_its_request(db):
    async def double(message):
        await asyncio.sleep(0)
        return 2 * message.value

    async def main(adb):
        topic = adb.topic("double")
        number = await topic.publish(7)
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(topic.reply_to(number), 0.02)
        stop = asyncio.Event()
        worker = asyncio.create_task(topic.serve(double, "workers", concurrency=8, stop=stop))
        replies = await asyncio.gather(*(adb.topic("double").request(n) for n in range(100)))
        assert replies == list(range(0, 200, 2)) and await topic.reply_to(number) == 14
        stop.set()
        await worker

    with_async(db, main, codec="json", pending_max=16)


def test_a_wait_finds_a_reply_that_the_watch_of_other_waits_has_passed(db):
    topic = db.topic("passed")
    first, answered, last = (topic.publish(value) for value in "abc")
    with topic.subscribe("workers") as worker, ThreadPoolExecutor() as pool:
        messages = [worker.next(SOON) for _ in range(3)]
        messages[1].reply("B")
        marker = topic.publish("d")
        waits = [pool.submit(topic.reply_to, number, timeout=SOON) for number in (first, last)]
        wait_until("both wait", lambda: all(wait.running() for wait in waits))
        worker.next(SOON).reply("D")
        assert topic.reply_to(marker, timeout=SOON) == b"D"  # The watch is now past the reply "B".
        assert topic.reply_to(answered, timeout=SOON) == b"B"
        messages[0].reply("A")
        messages[2].reply("C")
        assert [wait.result() for wait in waits] == [b"A", b"C"]


def test_closing_the_client_ends_a_wait(db):
    other = paxledger.Client(db.endpoints)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(other.topic("nobody").reply_to, db.topic("nobody").publish("x"))
        wait_until("it waits", lambda: len(other._connection.replies) == 1)
        other.close()
        with pytest.raises(paxledger.ClosedError):
            waiting.result(SOON)


def test_a_fork_requests_by_itself_and_ctrl_c_ends_a_wait(db, tmp_path):
    source = """
topic = db.topic("forked")
assert topic.request("parent") == b"PARENT"
if os.fork() == 0:
    sys.exit(topic.request("child") != b"CHILD")
assert os.wait()[1] == 0
try:
    db.topic("unserved").request("x")
except KeyboardInterrupt:
    print(topic.request("again").decode())
"""
    worker = served(db.topic("forked"), lambda message: message.value.upper())
    with worker, program(db, tmp_path, source) as process:
        wait_until("it waits", db.topic("unserved").count)
        process.send_signal(signal.SIGINT)
        assert finish_script(process) == "AGAIN\n"


@pytest.mark.long
def test_each_request_has_one_reply_when_a_worker_and_the_leader_die(make_cluster, tmp_path):
    cluster = make_cluster(with_keys=True).start()
    source = f"""
def handle(message):
    if message.value == b"5":
        print("hanging")
        time.sleep(600)
    return b"first " + message.value
paxledger.Client({str(cluster.root / "a.credentials")!r}).topic("app/t").serve(
    handle, "workers", ttl={SHORT}
)
"""
    with (
        as_user(cluster, "a", "--role", "write", "--prefix", "app/") as db,
        connect(cluster) as root,
    ):
        topic = db.topic("app/t", codec="str")
        numbers = [topic.publish(str(each)) for each in range(10)]
        with program(db, tmp_path, source) as process:
            assert process.stdout.readline() == "hanging\n"
            assert topic.reply_to(numbers[4], timeout=SOON) == "first 4"
        cluster.leader().kill()
        with served(topic, lambda message: f"second {message.value}"):
            replies = [topic.reply_to(each, timeout=SOON) for each in numbers]
        assert replies == [f"{'first' if each < 5 else 'second'} {each}" for each in range(10)]
        wait_until("no reply is left", lambda: root.count("app/t#reply/") == 0)
        assert sum(not each.deleted for each in root.history(prefix="app/t#reply/")) == 10
        with pytest.raises(paxledger.Unauthorized):
            db.topic("other").reply_to(numbers[0], timeout=SOON)
