"""`lab.check` tests plain ZeroMQ programs, and breaks the front."""

from __future__ import annotations

import os
import sys
import time
import uuid

import pytest
import zmq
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
    assert report.ok, report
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
    assert report.ok, report
    assert {"kill_client", "kill_zeromq"} <= {each.kind for each in report.faults}


def test_a_fault_of_the_front_needs_one():
    with pytest.raises(ValueError, match="cannot have 'kill_zeromq'"):
        check(count, faults="kill_zeromq")
