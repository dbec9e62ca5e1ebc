"""`Cluster` runs the ZeroMQ front, and Python's topics meet plain ZeroMQ programs there."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path

import pytest
import zmq
from coordination_fixtures import SOON

import paxledger
from paxledger import lab, sim
from waiting import wait_until

ENTRIES = [
    {"topic": "scans"},
    {"topic": "scans", "subscriber": "archive", "bind": "tcp://127.0.0.1:*"},
    {"topic": "resize", "group": "workers"},
    {"topic": "shout", "group": "workers"},
]


@pytest.fixture(scope="module")
def bus():
    with paxledger.Cluster(nodes=1, zeromq=ENTRIES) as cluster:
        yield cluster


@pytest.fixture
def connect(bus):
    def socket(kind, topic, **names):
        opened.append(context.socket(kind))
        opened[-1].rcvtimeo = int(SOON * 1000)
        opened[-1].connect(bus.zeromq.address(topic, **names))
        return opened[-1]

    context, opened = zmq.Context(), []
    yield socket
    context.destroy(linger=0)


@pytest.mark.quick
def test_a_zeromq_requester_has_a_python_worker(bus, connect):
    def handle(message):
        assert message.value != [b"bad"], "no image"
        return message.value[::-1]

    stop = threading.Event()
    with bus.client(codec="frames") as db, ThreadPoolExecutor() as pool:
        worker = pool.submit(db.topic("resize").serve, handle, "workers", max_attempts=1, stop=stop)
        try:
            requester = connect(zmq.REQ, "resize")
            requester.send_multipart([b"cat", b"", b"png"])
            assert requester.recv_multipart() == [b"png", b"", b"cat"]
            requester.send(b"bad")
            assert requester.recv().startswith(b"error: AssertionError: no image")
        finally:
            stop.set()
        worker.result(SOON)


def test_a_python_requester_has_a_zeromq_worker(bus, connect):
    with bus.client(codec="frames") as db:
        number = db.topic("shout").publish(["a", "b"])
        worker = connect(zmq.REP, "shout")
        worker.send_multipart([frame.upper() for frame in worker.recv_multipart()])
        assert db.topic("shout").reply_to(number, timeout=SOON) == [b"A", b"B"]


def test_the_status_has_the_front(bus, connect):
    publisher = connect(zmq.REQ, "scans")
    publisher.send(b"one")
    publisher.recv()
    wait_until("it is counted", lambda: bus.status().zeromq.entries[0]["stored"] == 1)
    status = bus.status()
    assert (status.zeromq.state, status.attention) == ("running", ())
    assert [each["address"] for each in status.zeromq.entries] == [e.address for e in bus.zeromq]
    for text in (repr(status), status.to_html(), bus.zeromq._repr_html_()):
        assert bus.zeromq[1].address in text and "archive" in text


def test_faults_of_the_front_undo_themselves(bus):
    with bus.pause("zeromq") as fault:
        assert (bus.status().zeromq.state, bus.faults()) == ("paused", [fault])
    pid = bus.status().zeromq.pid
    with bus.kill("zeromq") as fault, paxledger.Cluster(bus.file) as other:
        assert not fault.active, "a start of all nodes starts the front too"
        other.kill("zeromq")
        assert [each.text for each in bus.faults()] == ["kill zeromq"]
        assert bus.status().attention
        bus.heal()
    bus.restart("front")  # as in `paxledger fault`
    assert bus.faults() == [] and bus.status().zeromq.pid not in (pid, None)
    assert bus.logs("zeromq")


def test_an_experiment_records_the_faults_of_the_front(bus):
    schedule = [lab.at(0, "pause zeromq", duration=0.05), lab.at(0.1, "kill zeromq", duration=0.1)]
    with lab.start(bus, lab.Workload(rate=50), schedule) as run:
        wait_until("both have ended", lambda: run.result().faults["end"].count() == 2)
    result = run.result()
    assert result.faults["text"].tolist() == ["pause zeromq", "kill zeromq"]
    assert result.metadata["notes"] == [] and bus.status().zeromq.state == "running"
    assert " kill zeromq" in [text.get_text() for ax in result.plot().axes for text in ax.texts]
    with pytest.raises(ValueError, match="the front takes only kill, pause"):
        lab.start(bus, lab.Workload(), lab.at(1, "isolate zeromq"))
    with pytest.raises(ValueError, match="has no ZeroMQ front"):
        sim.World(nodes=3).kill("zeromq")


def test_the_arguments_become_the_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    entries = [{"topic": f"t{number}"} for number in range(40)]
    entries += [{"topic": 'ü: "😀"', "bind": "ipc://bus", "since": timedelta(minutes=1)}]
    for history, line in (None, '"keep"'), ("7d", '"7d"'):
        cluster = paxledger.Cluster(zeromq=entries, history=history)
        assert f"history: {line}" in Path(cluster.file).read_text()
        assert len({each.address for each in cluster.zeromq}) == 41
        assert cluster.zeromq.address('ü: "😀"') == f"ipc://{tmp_path}/bus"
        cluster.close()


@pytest.mark.parametrize(
    ("options", "kind", "message"),
    [
        ({"zeromq": {"topic": "t"}}, TypeError, "must be a list"),
        ({"zeromq": ["t"]}, TypeError, "must be a dict"),
        ({"zeromq": [{"topic": "t", "grop": "g"}]}, paxledger.ConfigurationError, "grop"),
        ({"zeromq": [{"topic": "a#b"}]}, paxledger.ConfigurationError, "#"),
        ({"history": "forever"}, paxledger.ConfigurationError, "expected keep"),
        ({"history": 7}, TypeError, '"7d"'),
        ({"file": "cluster.yaml", "history": "7d"}, paxledger.BadRequest, "for new clusters"),
    ],
)
def test_a_wrong_argument_is_named(options, kind, message):
    with pytest.raises(kind, match=message):
        paxledger.Cluster(**options)


def test_an_unknown_entry_is_named(bus):
    with pytest.raises(paxledger.BadRequest, match="topic='scans', group='g'; there are topic="):
        bus.zeromq.address("scans", group="g")
