"""Eight classic mistakes, and the repaired twin of each, for bench/checks.py and the tests."""

from __future__ import annotations

import time
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import paxledger
from paxledger import Change, Client, Transaction, lab

State = Mapping[str, Any]


@dataclass(frozen=True)
class Pair:
    """Two programs that differ in one mistake, and what both are checked for."""

    mistake: Any
    twin: Any
    settings: dict[str, Any] = field(default_factory=dict)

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
        _following(from_the_read=False), _following(from_the_read=True), {"data": {"version": 0}}
    ),
    "leader-after-lease": Pair(
        {"lead": partial(_lead, guarded=False)},
        {"lead": partial(_lead, guarded=True)},
        {"always": _never_falls},
    ),
}
