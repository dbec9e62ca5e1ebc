"""What the front puts together from several pages, or from the history on disk."""

import random

import pytest

from etcd_front import EtcdError

ALL = {"key": b"k/", "range_end": b"k0"}
LARGE = b"x" * 1_400_000


def push_out_of_memory(front):
    """Nodes keep 32 MiB of replaced entries for scans of the past."""
    for _ in range(27):
        front.call("kv/put", key=b"other", value=LARGE)


def put(key, value=b"v"):
    return {"request_put": {"key": key, "value": value}}


def take_events(answers, count):
    responses = []
    while sum(map(len, responses)) < count:
        responses.append(next(answers)["events"])
    return responses


@pytest.mark.quick
def test_old_ranges_and_watches_do_not_depend_on_the_memory_of_the_nodes(front):
    draw = random.Random(1)
    keys = [b"k/%02d" % number for number in range(30)]
    states = {}
    for step in range(40):
        removed, *written = draw.sample(keys, 5)
        # Some values are so large that a range has several pages.
        writes = [put(key, b"%d" % step * draw.choice([1, 60_000])) for key in written]
        writes.insert(2, {"request_delete_range": {"key": removed}})
        revision = front.call("kv/txn", success=writes)["header"]["revision"]
        if step % 13 == 0:
            states[revision] = front.call("kv/range", **ALL)["kvs"]
    newest = front.call("kv/deleterange", key=b"k/1", range_end=b"k/2")["header"]["revision"]

    def replay():
        with front.watch(**ALL, start_revision=2, prev_kv=True) as answers:
            events = next(answers).get("events", [])
            while not events or events[-1]["kv"]["mod_revision"] < newest:
                events += next(answers)["events"]
            return events

    from_memory = replay()
    push_out_of_memory(front)
    assert replay() == from_memory
    for revision, entries in states.items():
        old = {**ALL, "revision": revision}
        assert front.call("kv/range", **old)["kvs"] == entries
        assert front.call("kv/range", **old, count_only=True)["count"] == len(entries)
        last = front.call("kv/range", **old, limit=3, sort_order="DESCEND")
        assert (last["kvs"], last["count"], last["more"]) == (entries[:-4:-1], len(entries), True)
        for key in keys[::4]:
            found = front.call("kv/range", key=key, revision=revision)
            assert found.get("kvs", []) == [each for each in entries if each["key"] == key]
            assert found.get("count", 0) == len(found.get("kvs", []))


@pytest.mark.quick
def test_a_transaction_that_only_reads_may_read_much(front):
    for number in range(4):
        front.call("kv/put", key=b"k/%d" % number, value=LARGE)
    read = {"request_range": ALL}
    [response] = front.call("kv/txn", success=[read])["responses"]
    assert [entry["value"] for entry in response["response_range"]["kvs"]] == [LARGE] * 4

    with pytest.raises(EtcdError, match="reads more than 4 MiB"):
        front.call("kv/txn", success=[read, put(b"a")])
    assert "kvs" not in front.call("kv/range", key=b"a")


def test_a_revision_of_many_pages_is_one_response(front):
    keys = [b"k/%03d" % number for number in reversed(range(100))]
    with front.watch(**ALL) as live:
        next(live)
        front.call("kv/txn", success=[put(key, b"v" * 10_000) for key in keys])
        front.call("kv/put", key=b"k/last")
        with front.watch(**ALL, start_revision=2) as replayed:
            next(replayed)
            for answers in (live, replayed):
                first = take_events(answers, 101)[0]
                assert [event["kv"]["key"] for event in first[:100]] == keys


def test_a_watch_that_does_not_read_misses_nothing(front):
    with front.watch(**ALL) as slow, front.watch(key=b"k/end") as quick:
        next(slow), next(quick)
        for number in range(60):
            front.call("kv/put", key=b"k/%d" % number, value=b"v" * 300_000)
        end = front.call("kv/put", key=b"k/end")["header"]["revision"]
        assert next(quick)["events"][0]["kv"]["mod_revision"] == end
        events = [event for response in take_events(slow, 61) for event in response]
        assert [event["kv"]["mod_revision"] for event in events] == list(range(2, end + 1))
        front.call("kv/put", key=b"k/later")
        assert next(slow)["events"][0]["kv"]["key"] == b"k/later"
