"""PULL workers lose no job, and a job that kills them becomes a dead letter."""

from __future__ import annotations

import contextlib
import signal
import time
from collections.abc import Iterator
from typing import Any

import pytest
import zmq

import paxledger
from waiting import scaled, wait_until
from zeromq_front import SETTINGS, Bus, Front, numbered, receive, send_all

WORKERS = {"group": "workers"}


@contextlib.contextmanager
def topic_of(front: Front) -> Iterator[paxledger.Topic]:
    with paxledger.Client(front.cluster.config) as db:
        yield db.topic(front.topic)


def group_of(front: Front) -> dict[str, Any]:
    return front.cluster.json("topic", front.topic)["groups"][0]


def wait_received(front: Front) -> None:
    """Wait until the cluster knows that each job has a receipt."""
    with topic_of(front) as topic:

        def is_done() -> bool:
            group = topic.groups()["workers"]
            return group.waiting + group.held == 0

        wait_until("all jobs have a receipt", is_done)


def end_worker(front: Front, worker: zmq.Socket, left: int = 0) -> None:
    worker.close()
    front.wait_connections(PULL=left)


def test_the_last_jobs_of_a_worker_that_ends_come_again_in_order(bus):
    front = bus.front(WORKERS).start()
    sender, worker = bus.connect(zmq.PUSH, front.address), bus.connect(zmq.PULL, front.address)
    send_all(sender, numbered(3000))
    assert receive(worker, 3000) == numbered(3000)
    wait_received(front)
    assert group_of(front)["oldest_age_s"] is None

    end_worker(front, worker)
    sender.send(b"new")
    again = receive(bus.connect(zmq.PULL, front.address), 1003)
    assert again == [*numbered(1002, start=1998), b"new"]


def test_another_member_gets_the_jobs_once_the_entry_has_no_worker(bus):
    front = bus.front({**WORKERS, "resend": 3}).start()
    worker = bus.connect(zmq.PULL, front.address)
    send_all(bus.connect(zmq.PUSH, front.address), numbered(20))
    receive(worker, 20)
    wait_received(front)
    worker.close()
    with topic_of(front) as topic, topic.subscribe(group="workers") as member:
        assert [member.next(20).value for _ in range(5)] == numbered(5, start=15)


def test_a_worker_with_a_small_queue_advances(bus):
    front = bus.front({**WORKERS, "resend": 1}).start()
    send_all(bus.connect(zmq.PUSH, front.address), numbered(200))
    done = set()
    for _ in range(2):
        worker = bus.connect(zmq.PULL, front.address, rcvhwm=1)
        done.update(receive(worker, 40))
        end_worker(front, worker)
    assert done == set(numbered(len(done)))
    assert len(done) > 40


@pytest.mark.long
def test_after_a_crash_of_the_front_the_jobs_return_in_bulk(bus):
    front = bus.front({**WORKERS, "resend": 1_000_000}).start()
    worker = bus.connect(zmq.PULL, front.address)
    with paxledger.Client(front.cluster.config) as db:
        # That is more than a group may hold.
        db.topic(front.topic).publish_many(numbered(60_000))
        assert receive(worker, 60_000) == numbered(60_000)
        wait_received(front)
        assert db.count(prefix=f"{front.topic}#topic/group/") < 20
        before = db.admin("status", node=1)["height"]
        front.kill()
        front.start()
        assert receive(worker, 60_000) == numbered(60_000)
        assert db.admin("status", node=1)["height"] - before < 2000


def test_a_pause_of_the_front_that_outlasts_its_lease_repeats_nothing(bus):
    front = bus.front(WORKERS).start()
    worker = bus.connect(zmq.PULL, front.address)
    with paxledger.Client(front.cluster.config) as db:
        db.topic(front.topic).publish_many(numbered(10))
        receive(worker, 10)
        wait_received(front)
        holders = f"{front.topic}#topic/group/workers#holder/"
        front.process.send_signal(signal.SIGSTOP)
        try:
            wait_until("the lease has ended", lambda: db.count(prefix=holders) == 0)
        finally:
            front.process.send_signal(signal.SIGCONT)
        db.topic(front.topic).publish(b"new")
        assert worker.recv() == b"new"
    end_worker(front, worker)
    assert receive(bus.connect(zmq.PULL, front.address), 11) == [*numbered(10), b"new"]


@pytest.mark.long
def test_an_outage_of_the_nodes_repeats_nothing(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front(WORKERS, cluster=cluster).start()
    jobs = numbered(30_000)
    with topic_of(front) as topic:
        topic.publish_many(jobs)
    worker = own_bus.connect(zmq.PULL, front.address)
    got = receive(worker, 5000)
    cluster.kill()
    while worker.poll(100):
        got.append(worker.recv())
    front.wait_entry("its requests have failed", lambda entry: entry["warnings"], timeout=60)
    cluster.start()
    assert got + receive(worker, len(jobs) - len(got)) == jobs


def test_a_worker_with_heartbeats_that_hangs_up_with_a_full_queue_keeps_it(bus):
    front = bus.front(WORKERS).start()
    with topic_of(front) as topic:
        worker = bus.raw(front.address).handshake(b"PULL")
        worker.command(b"PING", b"\0\0")
        topic.publish_many(numbered(30))
        assert [worker.receive()[0] for _ in range(30)] == numbered(30)
        worker.answer_ping()
        wait_received(front)
        topic.publish_many(numbered(20, start=30))
    worker.receive()
    worker.close()
    front.wait_connections(PULL=0)

    # As one whose queue is still full, it gives no receipt.
    worker = bus.raw(front.address).handshake(b"PULL")
    assert [worker.receive()[0] for _ in range(20)] == numbered(20, start=30)
    worker.close()
    front.wait_connections(PULL=0)
    assert set(receive(bus.connect(zmq.PULL, front.address), 50)) == set(numbered(50))


def test_a_rewind_and_a_purge_reach_the_jobs_that_may_come_again(bus):
    front = bus.front(WORKERS).start()
    sender, worker = bus.connect(zmq.PUSH, front.address), bus.connect(zmq.PULL, front.address)
    send_all(sender, numbered(10))
    receive(worker, 10)
    with topic_of(front) as topic:
        topic.rewind("workers")
        assert receive(worker, 10) == numbered(10)
        wait_received(front)
        assert topic.purge() == 10
    end_worker(front, worker)
    sender.send(b"new")
    assert bus.connect(zmq.PULL, front.address).recv() == b"new"


def test_jobs_that_may_come_again_do_not_use_up_the_budget(own_bus, make_cluster):
    cluster = make_cluster(1, settings="history: keep\nlimits: {message_bytes: 2MiB}\n").start()
    front = own_bus.front(WORKERS, cluster=cluster).start()
    sender = own_bus.connect(zmq.PUSH, front.address)
    worker = own_bus.connect(zmq.PULL, front.address)
    jobs = numbered(60, size=100_000)
    for job in jobs:
        sender.send(job)
        assert worker.recv() == job
    assert cluster.node(1).status()["message_bytes"] == 0
    end_worker(front, worker)
    assert receive(own_bus.connect(zmq.PULL, front.address), len(jobs)) == jobs


def test_a_requester_hears_that_a_pull_worker_gives_no_reply(bus):
    front = bus.front(WORKERS).start()
    worker, requester = bus.connect(zmq.PULL, front.address), bus.connect(zmq.REQ, front.address)
    requester.send(b"question")
    assert worker.recv() == b"question"
    assert requester.recv().startswith(b"error: ")


def test_a_worker_whose_lives_are_too_short_goes_in_circles(bus):
    front = bus.front(WORKERS).start()
    with topic_of(front) as topic:
        topic.publish_many(numbered(5000))
    for life in range(1, 3):
        worker = bus.raw(front.address).handshake(b"PULL")
        worker.receive()
        worker.close()
        front.wait_entry("it is counted", lambda entry, life=life: entry["circles"] == life)
    receive(bus.connect(zmq.PULL, front.address), 5000)
    front.wait_entry("the circle has ended", lambda entry: entry["circles"] == 0)


def test_restarts_on_a_quiet_topic_bury_no_job(bus):
    front = bus.front(WORKERS).start()
    send_all(bus.connect(zmq.PUSH, front.address), numbered(4))
    for _ in range(7):
        worker = bus.connect(zmq.PULL, front.address)
        assert sorted(receive(worker, 4)) == numbered(4)
        end_worker(front, worker)
    assert group_of(front)["dead"] == 0


def work_until_poison(bus: Bus, front: Front, poison: bytes, done: set[bytes]) -> bool:
    """Run one life of a worker. Return False if it has outlived the poison job's burial."""
    with bus.connect(zmq.PULL, front.address) as worker, topic_of(front) as topic:
        until = time.monotonic() + scaled(60)
        while time.monotonic() < until:
            if not worker.poll(100):
                if topic.groups()["workers"].dead:
                    return False
            elif (job := worker.recv()) == poison:
                return True
            else:
                done.add(job)
    raise TimeoutError(f"the worker has done {len(done)} jobs, and gets no more")


@pytest.mark.long
@pytest.mark.parametrize(("count", "restart_s"), [(3000, 0), (8, 1.3)])
def test_a_job_that_kills_its_workers_becomes_a_dead_letter(bus, count, restart_s):
    front = bus.front(WORKERS).start()
    jobs, done = numbered(count), set()
    with topic_of(front) as topic:
        topic.publish_many(jobs)
        lives = 0
        while work_until_poison(bus, front, jobs[3], done):
            lives += 1
            assert lives < 30
            time.sleep(restart_s)  # A slow restart lets the jobs go back to the group.
        assert [each.value for each in topic.dead("workers")] == [jobs[3]]
    assert done == set(jobs) - {jobs[3]}


@pytest.mark.long
@pytest.mark.parametrize("worker_count", [2, 3])
def test_several_workers_bury_the_poison_job_of_a_batch_and_status_tells_of_it(bus, worker_count):
    front = bus.front(WORKERS).start()
    jobs, done, warnings = numbered(300), set(), set()
    workers = [bus.connect(zmq.PULL, front.address) for _ in range(worker_count)]
    front.wait_connections(PULL=worker_count)
    with topic_of(front) as topic:
        topic.publish_many(jobs)

        def work_and_see_it_dead():
            for index, worker in enumerate(workers):
                while worker.poll(20):
                    if (job := worker.recv()) == jobs[50]:
                        worker.close()
                        workers[index] = bus.connect(zmq.PULL, front.address)
                        break
                    done.add(job)
            warnings.update(front.status()["entries"][0]["warnings"])
            return topic.groups()["workers"].dead

        wait_until("the job is a dead letter", work_and_see_it_dead, 120)
        assert [each.value for each in topic.dead("workers")] == [jobs[50]]
    assert done == set(jobs) - {jobs[50]}
    assert any("with the same jobs" in warning for warning in warnings)


@pytest.mark.long
def test_stalled_workers_with_large_jobs_take_bounded_memory(own_bus, make_cluster):
    front = own_bus.front(WORKERS, cluster=make_cluster(1, settings=SETTINGS).start()).start()
    count = 40  # Their sockets take less than half of a job.
    stalled = [
        own_bus.raw(front.address, receive_buffer=65536).handshake(b"PULL") for _ in range(count)
    ]
    front.wait_connections(PULL=count)
    with topic_of(front) as topic:
        for number in range(count + 1):
            topic.publish(numbered(1, 10_000_000, number)[0])
    front.wait_entry("each has a job", lambda entry: entry["delivered"] == count, timeout=60)
    got = [int(own_bus.connect(zmq.PULL, front.address).recv())]
    front.assert_peak_memory_below(300)
    for worker in stalled:
        (job,) = worker.receive()
        assert job == numbered(1, 10_000_000, int(job))[0]
        got.append(int(job))
    assert sorted(got) == list(range(count + 1))
