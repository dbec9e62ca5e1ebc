"""Likely mistakes are refused, and each has a form that insists."""

from decimal import Decimal

import pytest
from coordination_fixtures import LONG

from paxledger import BadRequest, op


@pytest.mark.parametrize(
    "delete",
    [
        lambda db: db.delete_prefix(""),
        lambda db: db.delete_prefix("", topics_and_locks=True),
        lambda db: db.futures.delete_prefix(b"").result(),
        lambda db: db.transact(lambda txn: txn.delete_prefix("")),
        lambda db: db.commit(then=[op.delete(prefix="")]),
        lambda db: db.commit(then=[op.delete(prefix="", stop="z")]),
        lambda db: db.commit(then=[op.delete(start="")]),
    ],
)
@pytest.mark.quick
def test_an_empty_prefix_deletes_nothing(db, delete):
    db.put("k", "v")
    with pytest.raises(BadRequest, match="delete_all"):
        delete(db)
    assert db.count() == 1


def test_deleting_all_keys_explicitly(db):
    db.put_many({"\0": "", "z": ""})
    db.transact(lambda txn: (txn.delete_all(), txn.put("k", "v")))
    assert [entry.key for entry in db.scan()] == ["k"]
    assert db.commit(then=[op.delete(all=True)]).results == [1]
    db.topic("t").publish("m")
    db.transact(lambda txn: txn.delete_all())
    assert db.count() == 0
    with pytest.raises(TypeError, match="all=True"):
        op.delete(prefix="k", all=True)


@pytest.mark.parametrize(
    "delete",
    [
        lambda db, **told: db.delete_prefix("app/", **told),
        lambda db, **told: db.transact(lambda txn: txn.delete_prefix("app/", **told)),
        lambda db, **told: db.commit(then=[op.commit(then=[op.delete(start="a", **told)])]),
    ],
)
@pytest.mark.quick
def test_a_range_takes_topics_and_locks_along_only_if_told(db, delete):
    db.put_many({"app/a": "", "app/issue#17": ""})
    with db.lock("app/nightly", LONG), pytest.raises(BadRequest, match="the lock 'app/nightly'"):
        delete(db)
    db.topic("app/orders").publish("17")
    with pytest.raises(BadRequest, match="the topic 'app/orders'.*topics_and_locks=True"):
        delete(db)
    assert "app/a" in db and db.topic("app/orders").count() == 1
    delete(db, topics_and_locks=True)
    assert db.count() == 0


def test_a_topic_is_found_behind_many_keys(db):
    db.put_many((f"app/{number}", "") for number in range(20_000))
    topic = db.topic("app/orders")
    topic.publish("17")
    with pytest.raises(BadRequest, match="the topic 'app/orders'"):
        db.delete_prefix("app/")
    topic.delete()
    assert db.delete_prefix("app/") == 20_000


@pytest.mark.parametrize("number", [9, 9.5, Decimal(9), [1, 9], "9", b"-9.5", "0"])
def test_ordering_a_value_against_a_number_is_refused(number):
    value = op.value("k")
    for order in (value.__lt__, value.__le__, value.__gt__, value.__ge__):
        with pytest.raises(BadRequest, match="as_bytes=True"):
            order(number)
    op.commit(when=[value == number, value != number, op.value("k", as_bytes=True) < number])


@pytest.mark.parametrize("text", ["m", "", "2027-01-08", "0009", "inf", b"\xff", "\udc80"])
def test_a_value_is_ordered_against_other_text(text):
    assert (op.value("k") < text).operand == text
