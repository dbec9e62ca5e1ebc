"""A value that cannot be decoded does not take its neighbours with it."""

import pickle

import pytest
from coordination_fixtures import SOON, with_async

from paxledger import CodecError, Lenient, Undecodable, op

MIXED = {"u/a": "1", "u/b": "{", "u/c": "3", "u/d": "["}


def values(items):
    return [
        each.value.data if isinstance(each.value, Undecodable) else each.value for each in items
    ]


@pytest.mark.parametrize("initial", [False, True])
@pytest.mark.quick
def test_the_rest_of_a_batch_follows_the_error(db, initial):
    before = db.put("other", "")
    db.put_many(MIXED)
    with db.watch("u/", codec="json", initial=initial, after=None if initial else before) as watch:
        db.put("u/later", "5")
        with pytest.raises(CodecError, match="u/b") as caught:
            watch.next_batch(SOON)
        assert values(caught.value.changes) == [b"{", b"["]
        assert watch.revision == (None if initial else before)
        assert values(watch.next_batch(SOON)) == [1, 3]
        assert values(watch.next_batch(SOON)) == [5]


def test_an_undecodable_previous_value_does_not_hide_its_repair(db):
    db.put_many(MIXED)

    async def main(adb):
        async with adb.watch("u/", previous=True) as watch:
            await adb.commit(then=[op.put("u/b", 2), op.delete("u/d")])
            for expected in ([2, b"{"], [None, b"["]):
                with pytest.raises(CodecError):
                    await watch.next(SOON)
                change = await watch.next(SOON)
                assert values([change, change.previous]) == expected

    with_async(db, main, codec="json")


def test_a_scan_and_a_history_raise_at_the_value_unless_they_are_lenient(db):
    before = db.put("other", "")
    for key, value in reversed(MIXED.items()):
        db.put(key, value)
    for read, options in ((db.scan, {}), (db.history, {"after": before})):
        strict = read(prefix="u/", codec="json", **options)
        assert next(strict).value == 1
        with pytest.raises(CodecError, match="u/b"):
            next(strict)
        assert values(read(prefix="u/", codec=Lenient("json"), **options)) == [1, b"{", 3, b"["]
    db.transact(lambda txn: txn.put("copy", txn.get("u/b")), codec=Lenient("json"))
    assert db.get("copy") == b"{"


def test_the_error_of_a_transaction_that_ran_has_its_results(db):
    db.put_many(MIXED)
    with db.lock("l") as lock, pytest.raises(CodecError, match="ran at revision") as caught:
        db.commit(then=[op.delete(prefix="u/", previous=True, codec="json")], guard=lock)
    (deleted,) = pickle.loads(pickle.dumps(caught.value)).commit.results
    assert values(deleted) == [1, b"{", 3, b"["] and db.count("u/") == 0


@pytest.mark.parametrize("group", [None, "g"])
def test_a_subscription_gives_the_messages_around_it(db, group):
    for value in MIXED.values():
        db.topic("t").publish(value)
    with db.topic("t", codec="json").subscribe(group) as subscription:
        messages = [subscription.next(SOON) for _ in MIXED]
    assert values(messages[::2]) == [1, 3]
