"""Classic mistakes, and the repaired twin of each, for bench/checks.py and the tests."""

from __future__ import annotations

import asyncio
import contextlib
import random
import shlex
import threading
import time
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import paxledger
from paxledger import Change, Client, Transaction, lab, op
from paxledger.programs import find_program

State = Mapping[str, Any]


@dataclass(frozen=True)
class Pair:
    """Two programs that differ in one mistake, and what both are checked for.

    Attributes:
        cause: The `Report.cause` of the mistake, unless that is its one invariant.
    """

    mistake: Any
    twin: Any
    settings: dict[str, Any] = field(default_factory=dict)
    cause: str = ""

    def is_found_by(self, report: lab.Report) -> bool:
        """Return whether a check of the mistake has failed for the right reason."""
        return report.cause == self.cause if self.cause else report.cause in self.settings

    def check(self, *, repaired: bool, **options: Any) -> lab.Report:
        """Check one of the two."""
        program = self.twin if repaired else self.mistake
        return lab.check(program, codec="json", **self.settings, **options)


def _count(db: Client) -> None:
    db.put("visits", db.get("visits") + 1)


def _count_in_transaction(db: Client) -> None:
    db.transact(lambda txn: txn.put("visits", txn.get("visits") + 1))


def _all_counted(state: State, calls: lab.Calls) -> None:
    assert calls.done <= state["visits"] <= calls.done + calls.unknown


def _transfer(db: Client) -> None:
    db.increment("alice", -1)
    db.increment("bob", 1)


def _transfer_in_transaction(db: Client) -> None:
    def move(txn: Transaction) -> None:
        txn.put("alice", txn.get("alice") - 1)
        txn.put("bob", txn.get("bob") + 1)

    db.transact(move)


def _pay_in(db: Client, *, guarded: bool) -> None:
    with db.lock("account") as lock:
        balance = db.get("balance")
        db.put("balance", balance + 1, guard=lock if guarded else None)


def _rises_by_one(state: State, changes: list[Change]) -> None:
    for change in changes:
        assert change.previous is None or change.value == change.previous.value + 1


def _consume(db: Client, *, handle: Callable[[Client, paxledger.Message], object]) -> None:
    for job in db.topic("jobs").subscribe(group="workers"):
        handle(db, job)


def _ack_then_work(db: Client, job: paxledger.Message) -> None:
    job.ack()
    db.put(f"done/{job.value}", 1)


def _work_then_ack(db: Client, job: paxledger.Message) -> None:
    db.put(f"done/{job.value}", 1)
    job.ack()


def _order(db: Client) -> None:
    name = uuid.uuid4().hex
    db.topic("jobs").publish(name)
    db.put(f"ordered/{name}", 1)
    time.sleep(0.005)  # so that the consumers keep up


def _queue(handle: Callable[[Client, paxledger.Message], object]) -> dict[str, lab.Role]:
    consumer = lab.Role(partial(_consume, handle=handle), drain=True)
    return {"producer": lab.Role(_order, workers=1), "consumer": consumer}


def _all_done(state: State, calls: lab.Calls) -> None:
    ordered = [key.removeprefix("ordered/") for key in state if key.startswith("ordered/")]
    assert [name for name in ordered if f"done/{name}" not in state] == []


def _charge_then_ack(db: Client, job: paxledger.Message) -> None:
    db.increment(f"charged/{job.value}")
    job.ack()


def _charge_with_ack(db: Client, job: paxledger.Message) -> None:
    def charge(txn: Transaction) -> None:
        txn.put(f"charged/{job.value}", txn.get(f"charged/{job.value}", 0) + 1)
        txn.ack(job)

    db.transact(charge)


def _charged_once(state: State, changes: list[Change]) -> None:
    assert all(change.value == 1 for change in changes)


def _retry(db: Client) -> None:
    order = f"charged/{uuid.uuid4().hex}"
    try:
        db.increment(order)
    except paxledger.Timeout:
        db.increment(order)


def _retry_if_missing(db: Client) -> None:
    order = f"charged/{uuid.uuid4().hex}"

    def charge() -> None:
        db.commit(when=[paxledger.op.missing(order)], then=[paxledger.op.put(order, 1)])

    try:
        charge()
    except paxledger.Timeout:
        charge()


def _release(db: Client) -> None:
    db.increment("version")


def _follow(db: Client, *, from_the_read: bool) -> None:
    seen = db.entry("version")
    with db.watch(key="version", after=seen.revision if from_the_read else None) as watch:
        if change := watch.next(timeout=0.2):
            assert change.value == seen.value + 1, "a change was missed"


def _following(*, from_the_read: bool) -> dict[str, Any]:
    follower = partial(_follow, from_the_read=from_the_read)
    return {"writer": lab.Role(_release, workers=1), "follower": follower}


def _lead(db: Client, *, guarded: bool) -> None:
    with db.election("scheduler").lead("me") as term:
        for _ in range(3):
            if term.held:
                db.put("term", term.token, guard=term if guarded else None)


def _never_falls(state: State, changes: list[Change]) -> None:
    for change in changes:
        assert change.previous is None or change.value >= change.previous.value


def _pay_in_with_own_lock(db: Client, *, fenced: bool) -> None:
    taken = db.commit(when=[op.missing("busy")], then=[op.put("busy", True, ttl=0.5)])
    if taken:
        is_mine = [op.revision("busy") == taken.revision] if fenced else []
        balance = db.get("balance")
        db.commit(when=is_mine, then=[op.put("balance", balance + 1), op.delete("busy")])
    time.sleep(0.01)


def _balance_rises(state: State, changes: list[Change]) -> None:
    _rises_by_one(state, [each for each in changes if each.key == "balance"])


def _admit(db: Client, *, fails_closed: bool) -> None:
    try:
        is_banned = db.get("banned")
    except paxledger.NoQuorum:
        is_banned = fails_closed
    if is_banned:
        db.increment("refused")
        return
    while True:
        with contextlib.suppress(paxledger.NoQuorum, paxledger.Timeout):
            db.put("admitted", True)
            return


def _read_back(db: Client, *, linearizable: bool) -> None:
    mine = db.increment("tickets")
    seen = db.get("tickets", consistency="linearizable" if linearizable else "local")
    assert seen >= mine, "the ticket is missing"


def _slow_script(*counters: str) -> list[str]:
    program = shlex.quote(str(find_program("paxledger")))
    steps = [f"{program} increment {each} --endpoints $PAXLEDGER_ENDPOINT" for each in counters]
    return ["sh", "-c", " && ".join(["sleep 1", *steps])]


def _lock_both(db: Client, *, in_order: bool) -> None:
    names = random.sample(["alice", "bob"], 2)
    first, second = sorted(names) if in_order else names
    with db.lock(first), db.lock(second):
        db.increment("transfers")


def _report_in_thread(db: Client, *, has_default: bool) -> None:
    def report() -> None:
        db.put("errors per hour", db.get("errors", 0 if has_default else None) / 24)

    thread = threading.Thread(target=report)
    thread.start()
    db.increment("requests")
    thread.join()


async def _report_in_task(db: paxledger.AsyncClient, *, has_default: bool) -> None:
    async def report() -> None:
        await db.put("errors per hour", await db.get("errors", 0 if has_default else None) / 24)

    await db.increment("requests")
    await asyncio.wait([asyncio.create_task(report())])


def _send_mail(db: Client) -> None:
    db.topic("mail").publish({"to": "alice"} if db.increment("mails") % 4 else {})
    time.sleep(0.05)


def _deliver(db: Client, *, validates: bool) -> None:
    def handle(job: paxledger.Message) -> None:
        if validates and "to" not in job.value:
            job.reject("no recipient")
        else:
            db.put("last", job.value["to"])

    db.topic("mail").work(handle, "senders", max_attempts=3, backoff=0.2)


def _deliver_to_busy_server(db: Client, *, retries: bool) -> None:
    def handle(job: paxledger.Message) -> None:
        if job.attempt == 1:
            raise ConnectionRefusedError("try again later")

    db.topic("mail").work(handle, "senders", max_attempts=5 if retries else 1, backoff=0.2)


def _file_orders(db: Client, *, lets_timeout_pass: bool) -> None:
    def handle(job: paxledger.Message) -> None:
        try:
            db.put(f"done/{job.value}", 1)
        except paxledger.Timeout:
            if lets_timeout_pass:
                raise

    db.topic("jobs").work(handle, "workers", max_attempts=20, backoff=0.05)


def _filing(*, lets_timeout_pass: bool) -> dict[str, lab.Role]:
    consumer = lab.Role(partial(_file_orders, lets_timeout_pass=lets_timeout_pass), drain=True)
    return {"producer": lab.Role(_order, workers=1), "consumer": consumer}


def _order_for_later(db: Client) -> None:
    name = uuid.uuid4().hex
    db.topic("jobs").publish(name, delay=random.choice([0, 0, 0, 4]))
    db.put(f"ordered/{name}", 1)
    time.sleep(0.01)


def _with_delays(handle: Callable[[Client, paxledger.Message], object]) -> dict[str, lab.Role]:
    return {**_queue(handle), "producer": lab.Role(_order_for_later, workers=1)}


def _both(function: Callable[..., Any], repair: str, **others: lab.Role) -> tuple[Any, Any]:
    """Return the roles with the argument `repair` of a function false, and with it true."""
    wrong, right = (partial(function, **{repair: value}) for value in (False, True))
    return {"worker": wrong, **others}, {"worker": right, **others}


_MAILER = lab.Role(_send_mail, workers=1)

PAIRS = {
    "lost-update": Pair(
        _count, _count_in_transaction, {"data": {"visits": 0}, "at_end": _all_counted}
    ),
    "transfer-in-two-writes": Pair(
        _transfer,
        _transfer_in_transaction,
        {"data": {"alice": 100, "bob": 100}, "always": lambda state: sum(state.values()) == 200},
    ),
    "lock-without-guard": Pair(
        {"pay": partial(_pay_in, guarded=False)},
        {"pay": partial(_pay_in, guarded=True)},
        {"data": {"balance": 0}, "always": _rises_by_one},
    ),
    "ack-before-work": Pair(_queue(_ack_then_work), _queue(_work_then_ack), {"at_end": _all_done}),
    "work-not-idempotent": Pair(
        _queue(_charge_then_ack), _queue(_charge_with_ack), {"always": _charged_once}
    ),
    "retry-after-unknown": Pair(_retry, _retry_if_missing, {"always": _charged_once}),
    "read-then-watch": Pair(
        _following(from_the_read=False),
        _following(from_the_read=True),
        {"data": {"version": 0}},
        "AssertionError",
    ),
    "leader-after-lease": Pair(
        {"lead": partial(_lead, guarded=False)},
        {"lead": partial(_lead, guarded=True)},
        {"always": _never_falls},
    ),
    "own-lock-with-ttl": Pair(
        *_both(_pay_in_with_own_lock, "fenced"), {"data": {"balance": 0}, "always": _balance_rises}
    ),
    "fail-open-in-outage": Pair(
        *_both(_admit, "fails_closed"),
        {"data": {"banned": True}, "always": lambda state: "admitted" not in state},
    ),
    "local-read-of-own-write": Pair(
        *_both(_read_back, "linearizable"), {"data": {"tickets": 0}}, "AssertionError"
    ),
    "slow-script-in-wrong-order": Pair(
        _slow_script("shipped", "billed"),
        _slow_script("billed", "shipped"),
        {
            "data": {"shipped": 0, "billed": 0},
            "at_end": lambda state, calls: state["shipped"] <= state["billed"],
        },
    ),
    "locks-in-any-order": Pair(*_both(_lock_both, "in_order"), cause="deadlock"),
    "error-in-thread": Pair(*_both(_report_in_thread, "has_default"), cause="TypeError"),
    "error-in-task": Pair(*_both(_report_in_task, "has_default"), cause="TypeError"),
    "job-not-validated": Pair(*_both(_deliver, "validates", producer=_MAILER), cause="KeyError"),
    "job-without-retry": Pair(
        *_both(_deliver_to_busy_server, "retries", producer=_MAILER), cause="ConnectionRefusedError"
    ),
    "handler-swallows-timeout": Pair(
        _filing(lets_timeout_pass=False), _filing(lets_timeout_pass=True), {"at_end": _all_done}
    ),
    "ack-before-delayed-work": Pair(
        _with_delays(_ack_then_work), _with_delays(_work_then_ack), {"at_end": _all_done}
    ),
}
