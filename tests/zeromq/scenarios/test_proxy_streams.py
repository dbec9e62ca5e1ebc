"""What programs expect of a proxy with XSUB and XPUB, and of one with PULL and PUSH."""

from __future__ import annotations

import pytest

from stage import await_subscribed, receive, receive_until, subscribe
from waiting import wait_until


@pytest.mark.parametrize("kind", ["sub", "xsub"])
def test_a_reader_gets_what_matches_one_of_its_prefixes_once(stage, kind):
    stage.open("pub", kind)
    publisher, reader = stage.sender(), stage.reader()
    for prefix in b"roof", b"roof/north", b"\x00\xff":
        subscribe(reader, prefix)
    await_subscribed(publisher, reader, prefix=b"end")

    matching = [(b"roof",), (b"roof/north", b"21.5"), (b"\x00\xff\x00",)]
    others = [(b"roo", b"f"), (b"cellar", b"roof"), (b"",)]
    for message in *others, *matching, *others, (b"end",):
        publisher.send_multipart(message)
    assert receive_until(reader, (b"end",)) == matching


def test_a_prefix_ends_when_the_reader_takes_it_back(stage):
    stage.open("pub", "xsub")  # Unlike SUB, it passes on whatever arrives.
    publisher, reader = stage.sender(), stage.reader()
    await_subscribed(publisher, reader, prefix=b"old")
    reader.send(b"\x00old")
    await_subscribed(publisher, reader, prefix=b"new")

    publisher.send(b"old")
    publisher.send(b"new")
    assert receive_until(reader, (b"new",)) == []


def test_xpub_hears_when_the_first_reader_of_a_prefix_comes_and_the_last_goes(stage):
    stage.open("xpub", "sub")
    publisher, first, second = stage.sender(), stage.reader(), stage.reader()
    first.subscribe(b"weather")
    receive_until(publisher, (b"\x01weather",))
    publisher.send(b"weather: rain")
    assert receive(first) == (b"weather: rain",)

    await_subscribed(publisher, second, prefix=b"weather")
    first.unsubscribe(b"weather")
    first.subscribe(b"mark")
    assert (b"\x00weather",) not in receive_until(publisher, (b"\x01mark",))
    second.close()
    receive_until(publisher, (b"\x00weather",))


def test_xpub_hears_the_prefixes_of_readers_that_came_before_it(stage):
    stage.open("xpub", "sub")
    await_subscribed(stage.sender(), stage.reader(), prefix=b"weather")
    receive_until(stage.sender(), (b"\x01weather",))


def test_each_reader_gets_the_messages_of_each_publisher_in_their_order(stage):
    stage.open("pub", "sub")
    publishers = {b"one": stage.sender(), b"two": stage.sender()}
    readers = [stage.reader() for _ in range(3)]
    for name, publisher in publishers.items():
        await_subscribed(publisher, *readers, prefix=name)

    numbers = [b"%d" % number for number in range(200)]
    for number in numbers:
        for name, publisher in publishers.items():
            publisher.send_multipart([name, number])
    for reader in readers:
        got = [receive(reader) for _ in range(2 * len(numbers))]
        for name in publishers:
            assert [number for sender, number in got if sender == name] == numbers


@pytest.mark.parametrize(("near", "far"), [("pub", "sub"), ("push", "pull")])
def test_a_reader_with_conflate_ends_with_the_newest_message(stage, near, far):
    stage.open(near, far)
    sender, reader = stage.sender(), stage.reader(conflate=1)
    if far == "sub":
        await_subscribed(sender, reader)

    for number in range(500):
        sender.send(b"%d" % number)
    got = [int(frame) for (frame,) in receive_until(reader, (b"499",))]
    assert got == sorted(set(got))


def test_jobs_wait_for_the_first_worker(stage):
    stage.open("push", "pull")
    sender, jobs = stage.sender(), [(b"%d" % number,) for number in range(100)]
    for job in jobs:
        sender.send_multipart(job)
    worker = stage.reader()
    assert [receive(worker) for _ in jobs] == jobs


def test_each_job_goes_to_one_worker_and_each_worker_gets_some(stage):
    stage.open("push", "pull")
    sender, workers = stage.sender(), [stage.reader() for _ in range(3)]
    sent, got = [], []

    def all_have_one() -> bool:
        sent.append(b"%d" % len(sent))
        sender.send(sent[-1])
        return all(worker.poll(0) for worker in workers)

    def all_have_arrived() -> bool:
        for worker in workers:
            while worker.poll(0):
                got.append(worker.recv())
        return len(got) >= len(sent)

    wait_until("each worker has a job", all_have_one)
    wait_until("all jobs arrive", all_have_arrived)
    assert sorted(got) == sorted(sent)


def test_a_sender_that_closes_at_once_loses_nothing_while_it_lingers(stage):
    stage.open("push", "pull")
    jobs = [(b"%d" % number, bytes(5000)) for number in range(500)]
    with stage.sender(linger=20_000) as sender:
        for job in jobs:
            sender.send_multipart(job)
    worker = stage.reader()
    assert [receive(worker) for _ in jobs] == jobs
