"""Closing a client and the exit of the program wait for writes, and report unseen failures."""

import asyncio

import pytest
from client_fixtures import finish_script, start_script

import paxledger
from waiting import scaled

COUNT = 200
WRONG_REVISION = 1 << 40
PROGRAM = f"""
import multiprocessing, sys, paxledger

def write(**options):
    db = paxledger.Client(sys.argv[1], timeout={scaled(5)})
    for number in range({COUNT}):
        db.futures.put(f"k{{number}}", "v" * 1000, **options)
"""
ASYNC_PROGRAM = f"""
import asyncio, gc, sys, paxledger

db = paxledger.AsyncClient(sys.argv[1], timeout={scaled(5)}, pending_max=16)
tasks = []

async def start(*writes):
    tasks.extend(map(asyncio.create_task, writes))
    await asyncio.sleep(0)

async def wait_for_ever(txn):
    await asyncio.Event().wait()
"""


def run_program(folder, source, db):
    """Returns the exit code, and what the program wrote to standard error."""
    with start_script(folder, source, db.endpoints[0]) as program:
        _, complaints = program.communicate(timeout=scaled(20))
    return program.returncode, complaints


@pytest.fixture
def other(db):
    with paxledger.Client(db.endpoints, timeout=scaled(5)) as client:
        yield client


@pytest.mark.quick
def test_close_waits_for_every_kind_of_write(db, other):
    for number in range(COUNT):
        other.futures.put(f"put/{number}", "v")
    other.futures.put_many((f"many/{number}", "v") for number in range(5000))
    other.futures.transact(lambda txn: txn.put("transact", txn.get("missing", "v")))
    other.close()
    assert db.count() == COUNT + 5000 + 1


@pytest.mark.parametrize(
    ("write", "error"),
    [
        (lambda db: db.futures.put("k", "v", if_revision=WRONG_REVISION), paxledger.CompareFailed),
        (lambda db: db.futures.put("k", bytes(100 << 20)), paxledger.TooLarge),
        (lambda db: db.futures.transact(lambda txn: 1 / 0), ZeroDivisionError),
    ],
)
def test_close_raises_a_failure_once_and_only_if_it_is_unseen(db, other, write, error):
    write(other)
    with pytest.raises(error):
        other.close()
    assert other.closed
    other.close()

    assert isinstance(write(db).exception(), error)
    with pytest.raises(error):
        write(db).result()
    db.close()


def test_close_waits_for_a_write_up_to_its_timeout_and_not_for_a_read(silent):
    db = paxledger.Client(silent, timeout=3600)
    read = db.futures.get("k")
    db.futures.put("k", "v", timeout=0.1)
    with pytest.raises(paxledger.Error, match="put 'k'.*nobody has read"):
        db.close()
    assert isinstance(read.exception(scaled(5)), paxledger.ShuttingDown)


def test_an_unseen_failure_does_not_replace_another_exception(other, caplog):
    with pytest.raises(ZeroDivisionError), other:
        other.futures.put("k", "v", if_revision=WRONG_REVISION)
        raise ZeroDivisionError
    assert "a write has failed" in caplog.text


def test_a_cluster_raises_the_unseen_failure_of_its_client():
    with pytest.raises(paxledger.CompareFailed), paxledger.Cluster(nodes=1) as cluster:
        db = cluster.client()
        db.futures.put("k", "v", if_revision=WRONG_REVISION)
    assert cluster.closed and db.closed


@pytest.mark.parametrize(
    "start", ["write()", "multiprocessing.get_context('fork').Process(target=write).start()"]
)
@pytest.mark.quick
def test_the_exit_waits_for_writes(db, tmp_path, start):
    finish_script(start_script(tmp_path, PROGRAM + start, db.endpoints[0]))
    assert db.count() == COUNT


def test_the_exit_fails_after_an_unseen_failure_and_still_flushes_files(db, tmp_path):
    source = f"{PROGRAM}write(if_revision={WRONG_REVISION})\nprint('the end')"
    with start_script(tmp_path, source, db.endpoints[0]) as program:
        printed, complaints = program.communicate(timeout=scaled(20))
    assert (program.returncode, printed) == (1, "the end\n")
    assert complaints.startswith("paxledger: CompareFailed") and complaints.count("\n") == 1


@pytest.mark.quick
def test_an_asyncio_client_waits_for_the_writes_and_publishes_of_tasks(db):
    async def write(txn):
        txn.put("transact", await txn.get("missing", "v"))

    async def main():
        async with paxledger.AsyncClient(db.endpoints, timeout=scaled(5), pending_max=16) as adb:
            writes = [adb.put(f"put/{number}", "v") for number in range(COUNT)]
            writes += [adb.topic("t").publish("m"), adb.topic("t").publish_many(["m"] * 2500)]
            tasks = [asyncio.create_task(each) for each in (*writes, adb.transact(write))]
        assert all(task.done() for task in tasks)

    asyncio.run(main())
    assert (db.count("put/"), db.topic("t").count(), db["transact"]) == (COUNT, 2501, b"v")


def test_an_asyncio_client_raises_only_the_failure_of_a_task_that_nobody_has_asked(db):
    async def main(is_asked):
        async with paxledger.AsyncClient(db.endpoints, timeout=scaled(5)) as adb:
            with pytest.raises(paxledger.CompareFailed):
                await adb.put("caught", "v", if_revision=WRONG_REVISION)
            task = asyncio.create_task(adb.put("in a task", "v", if_revision=WRONG_REVISION))
            tasks.append(task)
            if is_asked:
                await asyncio.gather(task, return_exceptions=True)

    tasks = []
    asyncio.run(main(is_asked=True))
    with pytest.raises(paxledger.CompareFailed, match="'in a task'") as raised:
        asyncio.run(main(is_asked=False))
    assert tasks[-1].exception() is raised.value


@pytest.mark.quick
def test_the_end_of_asyncio_run_waits_for_the_writes_of_an_open_client(db, tmp_path):
    source = f"""{ASYNC_PROGRAM}
async def in_a_group():
    await asyncio.gather(*(db.put(f"gathered/{{number}}", "v") for number in range(40)))

async def for_ever():
    while True:
        await db.put("again", "v")

many = db.put_many((f"many/{{number}}", "v") for number in range(5000))
puts = [db.put(f"put/{{number}}", "v") for number in range({COUNT})]
asyncio.run(start(*puts, many, db.topic("t").publish("m"), in_a_group(), for_ever()))
assert all(task.cancelled() for task in tasks[-2:])
"""
    finish_script(start_script(tmp_path, source, db.endpoints[0]))
    assert [db.count(each) for each in ("put/", "many/", "gathered/")] == [COUNT, 5000, 40]
    assert (db.topic("t").count(), db["again"]) == (1, b"v")


def test_a_write_that_fails_at_the_end_of_asyncio_run_fails_the_exit(db, tmp_path):
    puts = f"[db.put('k', 'v') for _ in range({COUNT})]"
    source = f"{ASYNC_PROGRAM}asyncio.run(start(*{puts}, db.put('k', 'v', if_revision=1 << 40)))"
    code, complaints = run_program(tmp_path, f"{source}\ndel db, tasks\ngc.collect()", db)
    assert code == 1 and complaints.startswith("paxledger: CompareFailed"), complaints


PUTS = f"*(db.put(f'k{{number}}', 'v') for number in range({COUNT}))"
DROPPING = {
    "transaction": "asyncio.run(start(db.transact(wait_for_ever)))",
    "stopped loop": f"loop = asyncio.new_event_loop()\nloop.run_until_complete(start({PUTS}))",
    "garbage loop": f"loop = asyncio.new_event_loop()\nloop.run_until_complete(start({PUTS}))\n"
    "loop.close()\ndel loop, db, tasks\ngc.collect()",
}


@pytest.mark.parametrize("ending", DROPPING.values(), ids=DROPPING)
def test_a_write_that_its_loop_cannot_finish_fails_the_exit(db, tmp_path, ending):
    code, complaints = run_program(tmp_path, ASYNC_PROGRAM + ending, db)
    assert code == 1 and "the event loop ended during a write" in complaints, complaints


def test_a_write_that_the_program_cancels_is_neither_awaited_nor_reported(silent, tmp_path):
    source = f"""{ASYNC_PROGRAM}
async def main():
    await start(*(db.put("k", "v", timeout=3600) for _ in range(20)), db.transact(wait_for_ever))
    for task in tasks:
        task.cancel()
    await start(db.get("k", timeout=3600))

asyncio.run(main())
"""
    finish_script(start_script(tmp_path, source, silent))


@pytest.mark.parametrize(
    "ending", ["pool.map(write_and_read, [0])", "pool.apply(write); pool.close(); pool.join()"]
)
def test_a_pool_keeps_the_writes_that_its_workers_have_read_or_could_finish(db, tmp_path, ending):
    source = f"""{PROGRAM}
def write_and_read(_):
    db = paxledger.Client(sys.argv[1], timeout={scaled(5)})
    futures = [db.futures.put(f"k{{number}}", "v") for number in range({COUNT})]
    return [each.result() for each in futures]

with multiprocessing.get_context("fork").Pool(1) as pool:
    {ending}
"""
    finish_script(start_script(tmp_path, source, db.endpoints[0]))
    assert db.count() == COUNT
