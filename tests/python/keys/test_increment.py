"""Counters on real nodes."""

import pytest
from coordination_fixtures import LONG, SOON, as_user, connect, with_async

import paxledger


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
