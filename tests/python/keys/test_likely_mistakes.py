"""Likely mistakes work with a warning. Their explicit forms give none, or pytest would raise it."""

from decimal import Decimal

import pytest

from paxledger import op


@pytest.mark.parametrize(
    "delete",
    [
        lambda db: db.delete_prefix(""),
        lambda db: db.futures.delete_prefix(b"").result(),
        lambda db: db.transact(lambda txn: txn.delete_prefix("")),
        lambda db: db.commit(then=[op.delete(prefix="")]),
        lambda db: db.commit(then=[op.delete(prefix="", stop="z")]),
        lambda db: db.commit(then=[op.delete(start="")]),
    ],
)
@pytest.mark.quick
def test_an_empty_prefix_warns_before_it_deletes(db, delete):
    db.put("k", "v")
    with pytest.raises(UserWarning):
        delete(db)
    assert db.count() == 1
    with pytest.warns(UserWarning, match="delete_all") as warned:
        delete(db)
    assert [each.filename for each in warned] == [__file__] and db.count() == 0


def test_deleting_all_keys_explicitly(db):
    db.put_many({"\0": "", "z": ""})
    db.transact(lambda txn: (txn.delete_all(), txn.put("k", "v")))
    assert [entry.key for entry in db.scan()] == ["k"]
    assert db.commit(then=[op.delete(all=True)]).results == [1]
    db.transact(lambda txn: txn.delete_all())
    with pytest.raises(TypeError, match="all=True"):
        op.delete(prefix="k", all=True)


@pytest.mark.parametrize("number", [9, 9.5, Decimal(9), [1, 9]])
def test_ordering_a_value_against_a_number_warns(number):
    value = op.value("k")
    with pytest.warns(UserWarning, match="as_bytes") as warned:
        conditions = [value < number, value <= number, number < value, value >= number]
    assert [each.filename for each in warned] == [__file__] * 4
    assert conditions[0] == (op.value("k", as_bytes=True) < number)
    op.commit(when=[value == number, value != number, value < "9", value < b"9"])
