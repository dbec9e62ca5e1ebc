"""`lab.check` tests plain ZeroMQ programs, and breaks the front."""

from __future__ import annotations

import os
import sys
import time
import uuid

import pytest
import zmq
import zmq.asyncio
from small_checks import check, count

from paxledger import lab

ENTRIES = [{"topic": "orders", "group": "workers"}]
PUSH = """
import sys, time, zmq
socket = zmq.Context().socket(zmq.PUSH)
socket.connect(sys.argv[1])
while True:
    socket.send(b"x")
    time.sleep(0.01)
"""


def ask(db):
    order = uuid.uuid4().hex
    with zmq.Context.instance().socket(zmq.REQ) as socket:
        socket.rcvtimeo, socket.linger = 1000, 0
        socket.connect(os.environ["PAXLEDGER_ZEROMQ_ORDERS"])
        socket.send_string(order)
        assert socket.recv_string() == order
    db.put(f"answered/{order}", True)


def work(db):
    with zmq.Context.instance().socket(zmq.REP) as socket:
        socket.connect(os.environ["PAXLEDGER_ZEROMQ_ORDERS_WORKERS"])
        while True:
            order = socket.recv_string()
            db.increment(f"done/{order}")
            time.sleep(0.02)
            socket.send_string(order)


def orders(state, prefix):
    return {key.removeprefix(prefix) for key in state if key.startswith(prefix)}


@pytest.mark.long
def test_correct_programs_survive_all_faults():
    report = lab.check(
        [ask, lab.Role(work, drain=True)],
        zeromq=ENTRIES,
        always=lambda state: orders(state, "answered/") <= orders(state, "done/"),
        at_end=lambda state, calls: calls.done > 0 and not any("#" in key for key in state),
        codec="json",
        workers=2,
        patience=60,
    )
    assert report.ok, str(report)
    assert {"kill_zeromq", "pause_zeromq", "kill_client"} <= {each.kind for each in report.faults}
    assert {span.kind for span in report.lanes["zeromq front"]} == {"kill_node", "pause_node"}


@pytest.mark.long
def test_a_killed_front_shows_that_a_worker_may_run_twice():
    report = check(
        [ask, work],
        zeromq=ENTRIES,
        faults="kill_zeromq",
        always=lambda state: all(state[f"done/{each}"] == 1 for each in orders(state, "done/")),
    )
    assert report.verdict == "failed", report
    assert "kill zeromq" in str(report) and "socket.recv_string()" in str(report)
    assert "zeromq front" in str(report)


@pytest.mark.long
def test_a_command_that_only_speaks_zeromq_gets_its_address_and_its_faults():
    report = check(
        [sys.executable, "-c", PUSH, "$PAXLEDGER_ZEROMQ_ORDERS"],
        zeromq=ENTRIES,
        faults=None,
        duration=3,
    )
    assert report.ok, str(report)
    assert {"kill_client", "kill_zeromq"} <= {each.kind for each in report.faults}


@pytest.mark.long
def test_a_subscriber_of_asyncio_drains_after_the_front_was_killed_at_the_end():
    async def archive(db):
        with zmq.asyncio.Context.instance().socket(zmq.SUB) as socket:
            socket.connect(os.environ["PAXLEDGER_ZEROMQ_SCANS_ARCHIVE"])
            socket.subscribe("")
            while True:
                await db.put(f"got/{await socket.recv_string()}", True)

    def publish(db):
        db.topic("scans", codec="str").publish(uuid.uuid4().hex)
        time.sleep(0.01)

    report = check(
        [publish, lab.Role(archive, drain=True)],
        zeromq=[{"topic": "scans", "subscriber": "archive", "resend": 1000}],
        faults=lab.at(1.8, "kill zeromq", duration=0.1),
        at_end=lambda state, calls: len(state) >= calls["publish"].done,
        duration=2,
    )
    assert report.ok, str(report)


def test_a_fault_of_the_front_needs_one_and_a_command_a_known_address():
    with pytest.raises(ValueError, match="only PAXLEDGER_ZEROMQ_ORDERS_WORKERS"):
        check(["true", "$PAXLEDGER_ZEROMQ_ODERS"], zeromq=ENTRIES)
    with pytest.raises(ValueError, match="cannot have 'kill_zeromq'"):
        check(count, faults="kill_zeromq")
