"""Counters on real nodes."""

import pytest
from coordination_fixtures import LONG, SOON, as_user, connect, with_async

import paxledger
from paxledger import op
from waiting import wait_until


@pytest.mark.quick
def test_each_increment_counts_once_while_the_leader_dies(make_cluster):
    cluster = make_cluster().start()
    leader = cluster.leader()
    with connect(cluster, leader) as db:
        sums = []
        for number in range(3000):
            sums.append(db.futures.increment("n"))
            if number == 1500:
                leader.kill()
        assert sorted(each.result() for each in sums) == list(range(1, 3001))


def test_all_interfaces_add_and_watches_and_the_history_show_the_sums(db, serving):
    first = db.put("n", "10", ttl=LONG)
    lease = db.entry("n").lease
    assert db.increment("n") == 11
    assert with_async(db, lambda adb: adb.increment("n", 4)) == 15
    assert serving.command("increment", "n", "-20").stdout == "-5\n"
    assert serving.json("increment", "n", "010")["value"] == "5"
    assert serving.command("increment", "n", str(1 << 63)).returncode == 2
    assert "must not be empty" in serving.command("increment", "").stderr
    watch = db.watch(key="n", after=first, codec="json")
    assert [watch.next(SOON).value for _ in range(4)] == [11, 15, -5, 5]
    assert [each.value for each in db.history("n", after=first, codec="json")] == [5, -5, 15, 11]
    assert db.entry("n", verify=True).lease == lease


@pytest.mark.parametrize("value", [b"", b"1.5", b"ten", str((1 << 63) - 1).encode()])
def test_a_value_that_takes_no_increment_stays(db, value):
    db.put("n", value)
    with pytest.raises(paxledger.BadRequest, match="increment 'n'"):
        db.increment("n")
    assert db.get("n") == value


def test_a_codec_that_would_misread_the_digits_is_refused(db):
    with pytest.raises(paxledger.BadRequest, match="decimal digits"):
        with_async(db, lambda adb: adb.increment("n"), codec="msgpack")


def test_it_needs_the_right_to_write_the_key(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    with as_user(cluster, "app", "--role", "write", "--prefix", "app/") as db:
        assert db.increment("app/n") == 1
        with pytest.raises(paxledger.Unauthorized):
            db.increment("n")


def test_a_time_to_live_begins_with_the_increment_that_creates_the_key(db, serving):
    assert serving.command("increment", "n", 2, "--ttl", "1h").stdout == "2\n"
    assert with_async(db, lambda adb: adb.increment("n", ttl=0.1)) == 3
    assert db.futures.increment("brief", ttl=0.2).result() == 1
    wait_until("it has expired", lambda: db.get("brief") is None)
    assert db.get("n") == b"3" and db.entry("n").lease
    with pytest.raises(paxledger.BadRequest, match="ttl"):
        db.increment("n", ttl=0)


def test_a_transaction_returns_its_sums_or_has_no_effect(db):
    steps = [op.increment("n", 5), op.put("word", "ten"), op.commit(then=[op.increment("m", -1)])]
    total, _, nested = db.commit(then=steps).results
    assert (total, nested.results) == (5, [-1])
    for wrong in op.increment("word"), op.increment("m", -(1 << 63)), op.increment("n"):
        with pytest.raises(paxledger.BadRequest):
            db.commit(then=[op.increment("n"), wrong])
    assert db.get("n") == b"5"


@pytest.mark.parametrize(("reads", "total"), [(False, 11), (True, 21)])
def test_an_increment_conflicts_only_if_its_function_reads_the_key(db, reads, total):
    interruptions = [10, 10]

    def count(txn):
        txn.increment("n")
        txn.get("n" if reads else "other")
        if interruptions:
            db.increment("n", interruptions.pop())

    db.transact(count)
    assert int(db.get("n")) == total


def test_a_function_sees_its_own_increments(db):
    db.put_many({"stored": "10", "deleted": "10", "gone/1": "10"})
    expected = {"deleted": b"3", "new": b"3", "put": b"23", "replaced": b"x", "stored": b"13"}

    def count(txn):
        txn.delete("deleted")
        txn.put("put", "20")
        for key in [*expected, "gone/1"]:
            txn.increment(key, ttl=LONG)
            txn.increment(key, 2)
        txn.put("replaced", "x")
        txn.delete_prefix("gone/")
        with pytest.raises(paxledger.BadRequest, match="not a 64-bit integer"):
            txn.increment("replaced")
        assert txn.get_many(expected) == list(expected.values())
        assert {each.key: each.value for each in txn.scan()} == expected
        assert [each.key for each in txn.scan(keys_only=True, limit=2)] == ["deleted", "new"]

    db.transact(count)
    assert {each.key: each.value for each in db.scan()} == expected
    assert [each.key for each in db.scan() if each.lease] == ["deleted", "new"]
