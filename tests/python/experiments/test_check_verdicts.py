"""`lab.check`: the failures that no invariant sees, and correct programs that look like them."""

from __future__ import annotations

import asyncio
import concurrent.futures
import threading
import time
from typing import Any

import pytest
from small_checks import PAIRS, check, count, line_of

import paxledger
from paxledger import lab
from paxledger.check_runner.failures import Excuse, excuse_of
from paxledger.lab.checks import trial

SEEN: set[int] = set()


def publish(db: paxledger.Client) -> None:
    db.topic("jobs").publish(1)
    time.sleep(0.05)


def queue(handler: Any, **options: Any) -> dict[str, Any]:
    return {"p": publish, "c": lambda db: db.topic("jobs").work(handler, "g", **options)}


@pytest.mark.parametrize("victim", ["thread", pytest.param("task", marks=pytest.mark.long)])
def test_an_error_that_kills_a_thread_or_a_task_fails(victim: str) -> None:
    report = check(PAIRS[f"error-in-{victim}"].mistake)
    assert report.cause == "TypeError" and f"killed a {victim}" in report.reason
    assert "errors per hour" in report.traceback


@pytest.mark.long
def test_a_fault_excuses_the_end_of_a_thread() -> None:
    def count_in_thread(db: paxledger.Client) -> None:
        thread = threading.Thread(target=db.increment, args=["n"])
        thread.start()
        thread.join()

    report = check(count_in_thread, faults="lose_reply", duration=0.1)
    assert report.ok and report.excused["Timeout"] > 0, str(report)


@pytest.mark.parametrize("module", [asyncio, concurrent.futures])
@pytest.mark.quick
def test_a_fault_can_explain_each_timeout_of_python(module: Any) -> None:
    assert excuse_of(module.TimeoutError()) == Excuse.RECENT
    assert excuse_of(module.InvalidStateError()) == Excuse.NONE


@pytest.mark.quick
def test_a_job_that_dies_after_the_duration_fails() -> None:
    def work(db: paxledger.Client) -> None:
        db.topic("jobs").publish(0)
        db.topic("jobs").work(lambda job: 1 / job.value, "g", max_attempts=2, backoff=1)

    report = check(work, duration=0.1)
    assert report.cause == "ZeroDivisionError" and "killed job 1 of 'jobs'" in report.reason


def test_a_job_that_dies_in_a_batch_fails() -> None:
    def fetch(db: paxledger.Client) -> None:
        db.topic("jobs").publish_many([1, 1, 0, 1, 1])
        with db.topic("jobs").subscribe("g", max_attempts=1) as member:
            batch = member.fetch(5)
            batch.pop(2).release(error=ZeroDivisionError())
            member.ack(batch)

    report = check(fetch, duration=0.1)
    assert report.cause == "ZeroDivisionError" and "killed job 3 of 'jobs'" in report.reason


def test_a_rejection_and_a_retry_that_succeeds_are_ok() -> None:
    def work(db: paxledger.Client) -> None:
        def handle(job: paxledger.Message) -> None:
            if job.attempt == 1:
                raise ValueError("not yet")
            if job.value == "bad":
                job.reject(ValueError("never"))
                raise ValueError("this comes too late to count")

        db.topic("jobs").publish_many(["good", "bad"])
        db.topic("jobs").work(handle, "g", max_attempts=2, backoff=0.1)

    report = check(lab.Role(work, drain=True), duration=0.1)
    assert report.ok and report.dead_jobs == 1, str(report)


@pytest.mark.long
def test_a_handler_that_makes_no_calls_makes_progress() -> None:
    roles = queue(lambda job: None)
    report = check({**roles, "c": lab.Role(roles["c"], drain=True)}, duration=0.1)
    assert report.ok, str(report)


@pytest.mark.long
def test_jobs_that_never_succeed_are_inconclusive(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trial, "_DRAIN_S", 0.0)
    late = check(queue(lambda job: 1 / 0, backoff=3600), duration=3, patience=3)
    assert late.verdict == "inconclusive" and "ZeroDivisionError" in late.traceback
    silent = check(queue(lambda job: job.release(), max_attempts=1), duration=3, patience=3)
    assert silent.verdict == "inconclusive" and "every job of 'jobs' failed" in silent.reason


@pytest.mark.parametrize(("delay", "verdict"), [(6, "ok"), (3600, "inconclusive")])
@pytest.mark.long
def test_a_job_that_is_not_due_is_not_lost(delay: int, verdict: str) -> None:
    def remind(db: paxledger.Client) -> None:
        db.topic("jobs").publish(1, delay=delay)
        db.topic("jobs").work(lambda job: db.put("sent", 1), "g")

    report = check(lab.Role(remind, drain=True), duration=0.1, at_end=lambda s, _: "sent" in s)
    assert report.verdict == verdict, str(report)


@pytest.mark.long
def test_faults_do_not_hide_a_deadlock() -> None:
    report = check(PAIRS["locks-in-any-order"].mistake, workers=2, faults=None)
    assert (report.cause, report.reason) == ("deadlock", "deadlock of worker-1 and worker-2")
    assert "holds 'alice', and waits for 'bob' at mistakes.py:" in str(report)


@pytest.mark.long
def test_a_task_that_waits_for_its_own_lock_is_a_deadlock() -> None:
    async def twice(db: paxledger.AsyncClient) -> None:
        async with db.lock("a"):
            await db.lock("a").acquire()

    report = check(twice, patience=0.5)
    assert report.cause == "deadlock" and report.source.endswith(f":{line_of(twice, 'acquire')}")


@pytest.mark.long
def test_waits_that_the_program_ends_are_no_deadlock() -> None:
    def give_up(db: paxledger.Client) -> None:
        if db.increment("rounds") == 2:
            lock = db.lock("a")
            lock.acquire()
            assert not db.lock("a").acquire(timeout=1)
            threading.Timer(1, lock.release).start()
            with db.lock("a"):
                db.put("through", 1)

    assert check(give_up, always=lambda state: "through" not in state).cause == "always"


@pytest.mark.long
def test_a_lock_that_a_fault_ended_long_ago_explains_lock_lost() -> None:
    def slow(db: paxledger.Client) -> None:
        with db.lock("a") as lock:
            if db.increment("n") == 3:
                db.get("n")
                time.sleep(3)
            db.put("k", 1, guard=lock)
        time.sleep(0.2)

    pause = lab.at(0, f"pause_client --line={line_of(slow, 'db.get')}")
    report = check(slow, faults=pause, duration=0.1)
    assert report.ok and report.excused == {"LockLost": 1}, str(report)


@pytest.mark.long
def test_shrinking_gives_each_run_an_invariant_without_memory() -> None:
    def draw(db: paxledger.Client) -> None:
        db.put("ticket", db.get("ticket", 0) + 1)
        time.sleep(0.002)

    def never_twice(state: Any, changes: list[paxledger.Change]) -> None:
        for change in changes:
            assert change.value not in SEEN
            SEEN.add(change.value)

    SEEN.clear()
    report = check(draw, always=never_twice, workers=2)
    assert report.shrink().workers == {"draw": 2}


@pytest.mark.long
def test_shrinking_refuses_a_memory_that_it_cannot_copy() -> None:
    class Highest:
        value = 0

    def rises_up_to_three(state: Any) -> None:
        assert Highest.value <= state.get("n", 0) <= 3
        Highest.value = state.get("n", 0)

    with pytest.raises(ValueError, match="cannot shrink: `always` now refuses"):
        check(count, always=rises_up_to_three).shrink()
