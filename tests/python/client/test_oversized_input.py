"""Input far above its limit is refused before it is copied."""

from __future__ import annotations

import asyncio

import pytest
from client_fixtures import finish_script
from coordination_fixtures import program, with_async

import paxledger

CALLS = """
import resource
from paxledger import op

whole, pieces = bytes(100 << 20), [bytes(1 << 20)] * 100
buffer, text = memoryview(whole), "ä" * (100 << 20)
topic = db.topic("t")
topic.publish("one")
members = topic.subscribe("g")
message, cache = members.next(), db.cache("t")
puts = [op.put(str(number), piece) for number, piece in enumerate(pieces)]
calls = [
    lambda: db.commit(then=puts),
    lambda: db.commit(then=[op.commit(then=[each]) for each in puts]),
    lambda: db.transact(lambda txn: [txn.put(str(n), p) for n, p in enumerate(pieces)]),
    lambda: db.transact(lambda txn: [txn.publish("t", piece) for piece in pieces]),
    lambda: topic.publish(text, id=text),
    lambda: db.topic("t", codec="frames").publish(pieces),
    lambda: db.put("k", text, codec="json"),
    lambda: db.admin("status", text, node=0),
]
takers = [
    lambda data: db.put("k", data),
    lambda data: db.put(data, "v"),
    lambda data: db.put_many([("k", data)]),
    lambda data: db.commit(when=[op.value("k") == data]),
    lambda data: db.get_many([data]),
    lambda data: list(db.scan(start=data)),
    lambda data: list(db.history(data)),
    lambda data: list(db.diff(data, since=1)),
    lambda data: db.election("e").lead(data).acquire(),
    lambda data: topic.publish_many([data]),
    lambda data: topic.subscribe(subscriber=data),
    lambda data: topic.publish("", id=text),
    *(db.get, db.delete, db.delete_prefix, db.count, db.increment, db.watch, db.cache, db.lock),
    *(db.topic, db.topics, db.subscribe, topic.publish, topic.request, topic.subscribe),
    message.reply,
]
calls += [lambda t=taker, d=data: t(d) for taker in takers for data in (whole, buffer, text)]

with open("/proc/self/statm") as file:
    used = int(file.read().split()[0]) * resource.getpagesize()
resource.setrlimit(resource.RLIMIT_AS, (used + (80 << 20), resource.RLIM_INFINITY))
for number, call in enumerate(calls):
    try:
        call()
        print(number, "succeeds")
    except (paxledger.TooLarge, paxledger.BadRequest):
        pass
assert whole not in cache
message.reject(text)
"""


def test_no_call_copies_it(db, tmp_path):
    with program(db, tmp_path, CALLS) as process:
        assert finish_script(process) == ""


def test_a_future_and_a_coroutine_raise_the_error_themselves(db):
    value = bytes(5 << 20)
    with pytest.raises(paxledger.TooLarge, match="at least 5242880 bytes; at most 2097152"):
        raise db.futures.put("k", value).exception()

    async def main(adb):
        return await asyncio.gather(adb.put("a", value), adb.put("b", ""), return_exceptions=True)

    assert list(map(type, with_async(db, main))) == [paxledger.TooLarge, int]


def test_a_codec_that_compresses_and_a_key_that_is_written_often_are_not_refused(db):
    class Length:
        def encode(self, value):
            return b"%d" % len(value)

        def decode(self, data):
            return bytes(int(data))

    db.put("zeros", bytes(5 << 20), codec=Length())
    db.transact(lambda txn: [txn.put("k", bytes(1 << 20)) for _ in range(8)])
    assert (db.get("zeros"), len(db.get("k"))) == (b"5242880", 1 << 20)
