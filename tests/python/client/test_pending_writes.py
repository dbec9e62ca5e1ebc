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
