"""`Topic.work` with jobs that fail, hang and kill their worker."""

import asyncio
import contextlib
import itertools
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import SHORT, SOON, connect, program, with_async

import paxledger
from waiting import wait_until


def left(jobs):
    group = jobs.groups()["g"]
    return group.waiting + group.held + group.delayed


@pytest.mark.parametrize("style", ["threads", "tasks"])
@pytest.mark.quick
def test_bad_jobs_end_dead_and_block_no_other(db, style):
    jobs, done, stop = db.topic("jobs", codec="json"), [], threading.Event()
    jobs.add_group("g")
    db.topic("jobs").publish(b"{")
    # Only a task can be stopped. The next test has a thread that hangs.
    jobs.publish_many([0, 1, 2] if style == "threads" else [0, "hangs", 1, 2])
    options = {"max_attempts": 2, "backoff": 0.1, "ack_within": SHORT, "stop": stop}

    def handle(message):
        done.append(2 // message.value)

    async def handle_async(message):
        await asyncio.sleep(SOON) if message.value == "hangs" else handle(message)

    def in_tasks(adb):
        return adb.topic("jobs", codec="json").work(handle_async, "g", **options)

    with ThreadPoolExecutor(1) as pool:
        if style == "threads":
            working = pool.submit(jobs.work, handle, "g", **options)
        else:
            working = pool.submit(with_async, db, in_tasks)
        try:
            wait_until("all have ended", lambda: working.done() or left(jobs) == 0, 30)
        finally:
            stop.set()
        working.result()
    dead = list(jobs.dead("g"))
    assert done == [2, 1] and isinstance(dead[0].value, paxledger.Undecodable)
    errors = ["CodecError", "ZeroDivisionError"]
    if style == "tasks":
        errors.append("it was not acknowledged in time")
    assert [(each.error.partition(":")[0], each.attempt) for each in dead] == [
        (error, 2) for error in errors
    ]


@pytest.mark.parametrize("style", ["threads", "tasks"])
def test_an_overdue_job_does_not_run_again_before_its_handler_has_ended(db, style):
    jobs, begun, stop = db.topic("jobs"), [], threading.Event()
    jobs.publish_many(["slow", "next", "last"])
    options = {"ack_within": SHORT, "backoff": None, "stop": stop}

    def handle(message):
        begun.append(message.value)
        if message.value == b"slow":
            stop.wait(SOON)
        elif message.value == b"last":
            stop.set()

    async def handle_async(message):
        thread = asyncio.create_task(asyncio.to_thread(handle, message))
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.shield(thread)
        await thread

    if style == "threads":
        jobs.work(handle, "g", **options)
    else:
        with_async(db, lambda adb: adb.topic("jobs").work(handle_async, "g", **options))
    assert begun == [b"slow", b"next", b"last"] and left(jobs) == 0


@pytest.mark.parametrize("style", ["threads", "tasks"])
def test_a_handler_that_hangs_after_its_ack_is_replaced_and_may_finish(db, style):
    db.topic("jobs").publish_many(["slow", "next"])
    done, stop = [], threading.Event()
    options = {"ack_within": SHORT, "stop": stop}

    def finish(message):
        if message.value == b"slow":
            stop.wait(SOON)
        done.append(message.value)
        stop.set()

    def handle(message):
        message.ack()
        finish(message)

    async def handle_async(message):
        await message.ack()
        await asyncio.to_thread(finish, message)
        await asyncio.sleep(0.2)
        done.append("not cancelled")

    if style == "threads":
        db.topic("jobs").work(handle, "g", **options)
    else:
        with_async(db, lambda adb: adb.topic("jobs").work(handle_async, "g", **options))
        assert done.count("not cancelled") == 2
    assert done[0] == b"next" and b"slow" in done


@pytest.mark.quick
def test_sigterm_finishes_what_has_begun_and_leaves_the_rest(db, tmp_path):
    source = """
import signal, threading
told = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: told.set())
db.topic("jobs").work(lambda m: (os.write(1, b"begun\\n"), told.wait()), "g", concurrency=2)
"""
    jobs = db.topic("jobs", codec="json")
    jobs.publish_many(range(5))
    with program(db, tmp_path, source) as worker:
        assert [worker.stdout.readline() for _ in range(2)] == ["begun\n"] * 2
        worker.terminate()
        assert worker.wait(SOON) == 0
    with jobs.subscribe("g") as member:
        assert [(m.value, m.attempt) for m in member.fetch(5, SOON)] == [(2, 1), (3, 1), (4, 1)]


@pytest.mark.parametrize("signals", [1, 2])
def test_in_asyncio_only_a_second_ctrl_c_cancels_jobs(db, tmp_path, signals):
    source = """
import asyncio, signal
signal.signal(signal.SIGINT, signal.default_int_handler)
async def handle(message):
    before = signal.getsignal(signal.SIGINT)
    print("begun")
    while signal.getsignal(signal.SIGINT) == before:
        await asyncio.sleep(0.01)
    print("caught")
    while "go" not in db:
        await asyncio.sleep(0.01)
async def main():
    async with paxledger.AsyncClient(db.endpoints, timeout=60) as adb:
        await asyncio.gather(*(adb.topic(name).work(handle, "g") for name in ("jobs", "empty")))
try:
    asyncio.run(main())
except KeyboardInterrupt:
    print("interrupted")
"""
    jobs = db.topic("jobs")
    jobs.publish_many(["a", "b"])
    with program(db, tmp_path, source) as worker:
        assert worker.stdout.readline() == "begun\n"
        worker.send_signal(signal.SIGINT)
        assert worker.stdout.readline() == "caught\n"
        worker.send_signal(signal.SIGINT) if signals == 2 else db.put("go", "")
        assert worker.stdout.read() == "interrupted\n"
    assert left(jobs) == signals


def test_sigterm_ends_what_a_handler_has_forked(db, tmp_path):
    source = """
import multiprocessing
def handle(message):
    child = multiprocessing.get_context("fork").Process(target=time.sleep, args=[20])
    child.start()
    child.terminate()
    child.join()
    print(child.exitcode)
db.topic("jobs").work(handle, "g")
"""
    db.topic("jobs").publish("job")
    with program(db, tmp_path, source) as worker:
        assert worker.stdout.readline() == "-15\n"


def test_process_1_has_a_handler_for_the_second_sigterm(db, tmp_path):
    source = """
import signal
os.getpid = lambda: 1
def handle(message):
    for _ in range(2):
        before = signal.getsignal(signal.SIGTERM)
        print("ready")
        while signal.getsignal(signal.SIGTERM) == before:
            time.sleep(0.01)
db.topic("jobs").work(handle, "g")
"""
    db.topic("jobs").publish("job")
    with program(db, tmp_path, source) as worker:
        for _ in range(2):
            assert worker.stdout.readline() == "ready\n"
            worker.terminate()
        assert worker.wait(SOON) == 143


@pytest.mark.parametrize("style", ["threads", "tasks"])
def test_sys_exit_in_a_handler_fails_its_job_and_is_logged(db, caplog, style):
    def work(client):
        return client.topic("jobs").work(lambda _: sys.exit(3), "g", max_attempts=1)

    async def work_in_tasks(adb):
        with pytest.raises(SystemExit, match="3"):
            await work(adb)

    jobs = db.topic("jobs")
    jobs.publish_many(["a", "b"])
    if style == "tasks":
        with_async(db, work_in_tasks)
    else:
        with pytest.raises(SystemExit, match="3"):
            work(db)
    assert [each.error for each in jobs.dead("g")] == ["SystemExit: 3"] and left(jobs) == 1
    assert "the worker stops, because the handler" in caplog.text
    assert "becomes a dead letter" in caplog.text


def test_a_job_that_kills_its_worker_takes_no_neighbour_with_it(db, tmp_path):
    source = f"""
def handle(message):
    time.sleep(0.2) if message.value != b"2" else os._exit(9)
db.topic("jobs").work(handle, "g", concurrency=4, max_attempts=2, ttl={SHORT})
"""
    jobs = db.topic("jobs", codec="json")
    jobs.publish_many(range(4))
    for _ in range(2):
        with program(db, tmp_path, source) as worker:
            assert worker.wait(SOON) == 9
    with program(db, tmp_path, source):
        wait_until("all have ended", lambda: left(jobs) == 0, 30)
    assert [(each.value, each.attempt) for each in jobs.dead("g")] == [(2, 2)]


COUNTER = """
import threading
def count(message):
    key = f"count/{os.getpid()}/{threading.get_ident()}"
    def add(txn):
        jobs, total = txn.get(key, [0, 0])
        txn.put(key, [jobs + 1, total + int(message.value)])
        txn.ack(message)
    db.transact(add, codec="json")
db.topic("jobs").work(count, "g", concurrency=16, max_attempts=None, ttl=2)
"""


@pytest.mark.parametrize(
    "count", [3000, pytest.param(100_000, marks=[pytest.mark.long, pytest.mark.timeout(1800)])]
)
def test_a_counter_is_exact_while_workers_and_leaders_are_killed(make_cluster, tmp_path, count):
    cluster = make_cluster().start()
    with connect(cluster, codec="json") as db, contextlib.ExitStack() as stack:
        jobs, workers = db.topic("jobs"), []
        jobs.add_group("g")
        jobs.retain(until_acked=True)
        jobs.publish_many(range(count))
        for turn in itertools.count():
            while len(workers) < 3:
                (folder := tmp_path / f"{turn}-{len(workers)}").mkdir()
                workers.append(stack.enter_context(program(db, folder, COUNTER)))
            goal = max(0, jobs.count() - min(count // 5, 2000))
            wait_until("jobs get done", lambda goal=goal: jobs.count() <= goal, 60)
            if goal == 0:
                break
            workers.pop(0).kill()
            if turn % 2 == 0:
                # The node that was killed last may still replay tens of thousands of blocks.
                (leader := cluster.leader(timeout=90)).kill()
                leader.start()
        sums = [sum(each) for each in zip(*(e.value for e in db.scan("count/")), strict=True)]
        assert sums == [count, sum(range(count))] and left(jobs) == 0
    cluster.wait_same_heads()
    cluster.verify()
