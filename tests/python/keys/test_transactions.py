"""Transactions, ranges and many keys, through every kind of client."""

import asyncio
import pickle
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import paxledger
from paxledger import op


@pytest.fixture
def js(db):
    with paxledger.Client(db.endpoints, codec="json") as client:
        yield client


def keys(entries):
    return [entry.key for entry in entries]


@pytest.mark.quick
def test_a_commit_takes_one_branch_at_one_revision(js):
    js.put("state", "free")
    claim = {
        "when": [op.revision("owner") == 0, op.value("state") == "free"],
        "then": [op.put("owner", "web-1"), op.delete("state"), op.put("since", 1)],
        "otherwise": [op.get("owner"), op.get("state")],
    }
    won = js.commit(**claim)
    assert won and won.results == [None, 1, None]
    assert {entry.revision for entry in js.scan()} == {won.revision}
    lost = js.commit(**claim)
    assert not lost and lost.revision == won.revision
    assert lost.results[0].value == "web-1" and lost.results[1] is None


def test_reads_see_earlier_writes_and_nested_conditions_do_not(js):
    js.put_many({"a/1": 1, "a/2": 2})
    inner = op.commit(when=[op.exists("new")], otherwise=[op.get("new"), op.count()])
    steps = [
        op.put("new", 3),
        inner,
        op.delete(prefix="a/", previous=True),
        op.scan(keys_only=True),
    ]
    _, nested, deleted, left = js.commit(then=steps).results
    assert not nested.succeeded and (nested.results[0].value, nested.results[1]) == (3, 3)
    assert [entry.value for entry in deleted] == [1, 2]
    assert [(entry.key, entry.value) for entry in left] == [("new", None)]


@pytest.mark.parametrize(
    ("then", "error", "words"),
    [
        ([op.put("k", "1"), op.put("k", "2")], paxledger.BadRequest, 'writes the key "k" twice'),
        ([op.put("k", "1"), op.delete(all=True)], paxledger.BadRequest, "twice"),
        ([op.put("k", "1"), op.put("", "2")], paxledger.BadRequest, "must not be empty"),
        ([op.put(f"k{i}", "") for i in range(16_385)], paxledger.TooLarge, "more than 16384"),
        ([op.put(k, bytes(1 << 20)) for k in "ab"], paxledger.TooLarge, "at most 2097152"),
        ([op.put("k", bytes(1 << 20)), *[op.get("k")] * 5], paxledger.TooLarge, "more than 4 MiB"),
    ],
)
@pytest.mark.quick
def test_a_bad_transaction_says_why_and_writes_nothing(db, then, error, words):
    for endpoint in db.endpoints:  # followers get the reason from the leader
        with paxledger.Client(endpoint) as client, pytest.raises(error) as raised:
            client.commit(then=then)
        assert words in str(raised.value) and str(raised.value).endswith("nothing was written")
    assert db.count() == 0


def test_mistakes_with_conditions_are_type_errors(db):
    with pytest.raises(TypeError, match="without 'and'"):
        db.commit(when=[op.exists("a") and op.exists("b")])
    with pytest.raises(TypeError, match="must be a list"):
        db.commit(when=op.exists("a"))
    with pytest.raises(TypeError, match="not Subject"):
        db.commit(when=[op.value("a")])
    deep = op.put("k", "v")
    for _ in range(2000):
        deep = op.commit(then=[deep])
    with pytest.raises(paxledger.TooLarge, match="128 levels"):
        db.commit(then=[deep])


def test_transact_loses_no_update_under_contention(js):
    def increment(txn):
        txn.put("n", txn.get("n", 0) + 1)

    async def increment_async(txn):
        txn.put("n", await txn.get("n", 0) + 1)

    async def others():
        async with paxledger.AsyncClient(js.endpoints, codec="json") as adb:
            await asyncio.gather(*(adb.transact(increment_async) for _ in range(10)))

    futures = [js.futures.transact(increment) for _ in range(10)]
    with ThreadPoolExecutor(4) as pool:
        futures += [pool.submit(js.transact, increment) for _ in range(40)]
        asyncio.run(others())
    assert [future.result() for future in futures] == [None] * 50
    assert js.get("n") == 60


@pytest.mark.parametrize(
    ("change", "runs"),
    [
        (op.put("seat/2", 0), 2),
        (op.delete("seat/1"), 2),
        (op.commit(then=[op.delete("seat/1"), op.put("seat/0", 0)]), 2),
        (op.put("seat/9", 0), 1),  # beyond the limit of the scan
        (op.put("other", 0), 1),
    ],
)
def test_transact_runs_again_if_a_scanned_range_changes(js, change, runs):
    js.put_many({"seat/1": 0, "seat/3": 0, "seat/5": 0})
    seen = []

    def book(txn):
        seen.append(keys(txn.scan("seat/", limit=2)))
        if len(seen) == 1:
            js.commit(then=[change])
        txn.put("taken", seen[-1])

    js.transact(book)
    assert len(seen) == runs and js.get("taken") == keys(js.scan("seat/", limit=2))


def test_transact_reads_one_state_and_its_own_writes(js):
    js.put_many({"a": 1, "b": 1, "d/1": 1, "d/2": 2})

    def read(txn):
        first = txn.get("a")
        js.put_many({"a": 2, "b": 2})
        return first, txn.get("b"), [entry.value for entry in txn.scan(stop="c")]

    assert js.transact(read) == (1, 1, [1, 1])

    def replace(txn):
        txn.delete_prefix("d/")
        txn.put("d/15", 15)
        txn.delete("a")
        assert txn.get_many(["a", "d/1", "d/15"], "-") == ["-", "-", 15]
        return keys(txn.scan(reverse=True, limit=2))

    assert js.transact(replace) == ["d/15", "b"]
    assert keys(js.scan()) == ["b", "d/15"]


def test_transact_writes_nothing_if_it_raises_or_gives_up(js):
    def fail(txn):
        txn.put("k", 1)
        raise ZeroDivisionError

    def lose(txn):
        js.put("hot", txn.get("hot", 0) + 1)
        txn.put("k", 1)

    with pytest.raises(ZeroDivisionError):
        js.transact(fail)
    with pytest.raises(paxledger.Conflict, match="nothing was written"):
        js.transact(lose, retry_for=0.2)
    assert "k" not in js


def test_ranges(db):
    names = [f"k/{i:05}" for i in range(6000)]
    assert db.put_many((name, name) for name in names) == 6000
    db.put(b"\xff\xff", "last")
    assert keys(db.scan("k/")) == names and keys(db.scan("k/", reverse=True)) == names[::-1]
    assert keys(db.scan(start="k/00010", stop="k/00013")) == names[10:13]
    assert keys(db.scan("k/001", start="k/00198", reverse=True, limit=5)) == names[199:197:-1]
    assert keys(db.scan(b"", reverse=True, limit=2)) == [b"\xff\xff", b"k/05999"]
    assert keys(db.scan(start="z", stop="a")) == keys(db.scan(stop="")) == []
    assert keys(db.scan(start="k/00010", stop="k/00012", verify=True)) == names[10:12]
    assert (db.count(), db.count("k/001"), db.count(start="k/05990", stop="l")) == (6001, 100, 10)
    assert db.delete_prefix("k/00") == 1000 and db.delete_prefix("k/00") == 0
    assert db.delete_all() == 5001 and db.count() == 0


def test_an_entry_has_created_and_version_and_is_still_a_tuple_of_four(db):
    created, revision = db.put("k", "1"), db.put("k", "2")
    found = [db.entry("k"), db.entry("k", verify=True), *db.scan(), *db.scan(verify=True)]
    for entry in [*found, pickle.loads(pickle.dumps(found[0]))]:
        assert entry == ("k", b"2", revision, entry.height)
        assert (entry.created, entry.version) == (created, 2)


def test_a_scan_is_of_one_state_and_outlives_its_client(db):
    db.put_many((f"k/{i:05}", bytes(1000)) for i in range(20_000))
    with paxledger.Client(db.endpoints) as client:
        entries = client.scan("k/")
        first = next(entries)
        assert db.delete_prefix("k/") == 20_000
    assert first.key == "k/00000" and sum(1 for _ in entries) == 19_999


def test_scans_at_recent_revisions(db):
    before = db.put("a", "1")
    db.put_many((f"k/{i}", "") for i in range(12_000))
    full = db.put("a", "2")
    db.delete_all()
    assert [(entry.key, entry.value) for entry in db.scan(revision=before)] == [("a", b"1")]
    assert db.count(revision=full) == len(list(db.scan(revision=full))) == 12_001
    assert db.get_many(["a", "k/1"], revision=before) == [b"1", None]
    with pytest.raises(paxledger.BadRequest, match="is in the future"):
        list(db.scan(revision=full + 100))


def test_many_keys_keep_their_order_and_any_size(db):
    large = bytes(2 << 20)
    items = [("a", b"1"), ("a", b"2"), ("large", large), (b"\xff\0", b"\xfe"), ["a", "3"]]
    assert (db.put_many(items), db.put_many({}), db.get_many([])) == (5, 0, [])
    assert db.futures.put_many({f"k{i}": "v" for i in range(5000)}).result() == 5000
    names = ["large", "a", "large", "large", b"\xff\0", *(f"k{i}" for i in range(20_000))]
    assert (
        db.get_many(names) == [large, b"3", large, large, b"\xfe"] + [b"v"] * 5000 + [None] * 15_000
    )


def test_get_many_is_of_one_state(db):
    names = [f"k{i}" for i in range(8)]
    stop = threading.Event()

    def write():
        for number in range(1, 10**6):
            db.commit(then=[op.put(name, str(number).ljust(200_000)) for name in names])
            if stop.is_set():
                return

    with ThreadPoolExecutor(1) as pool:
        writing = pool.submit(write)
        try:
            assert all(len(set(db.get_many(names))) == 1 for _ in range(20))
        finally:
            stop.set()
        writing.result()


def test_put_many_says_how_far_it_got(db):
    items = [*((f"k{i:04}", "v") for i in range(3000)), ("", "v")]
    with pytest.raises(
        paxledger.BadRequest, match=r"must not be empty.*first 2048 items"
    ) as raised:
        db.put_many(items)
    assert raised.value.written == db.count() == 2048
    with pytest.raises(TypeError, match="must be a"):
        db.put_many(["ab"])


def test_asyncio_has_the_same_operations(db):
    async def main():
        async with paxledger.AsyncClient(db.endpoints, codec="json") as adb:
            assert await adb.put_many((f"k{i:04}", i) for i in range(5000)) == 5000
            assert await adb.get_many(["k0001", "x"]) == [1, None]
            assert [entry.value async for entry in adb.scan(reverse=True)] == [*range(5000)][::-1]
            assert await adb.commit(when=[op.count() == 5000], then=[op.put("k0001", -1)])
            assert [change.value async for change in adb.history("k0001", limit=2)] == [-1, 1]
            assert await adb.delete_prefix("k0") == 1000 and await adb.count() == 4000

    asyncio.run(main())


def test_a_receipt_covers_the_writes_that_ran(db, serving, tmp_path, capsys):
    file, public = tmp_path / "receipt", tmp_path / "cluster.pub"
    writes = [op.put("a", "1"), op.get("a"), op.delete(prefix="tmp/")]
    result = db.commit(
        when=[op.exists("x")], then=[op.put("x", "0")], otherwise=writes, receipt=file
    )
    public.write_text(db.member_keys())
    report = serving.json("verify", file, "--keys", public)
    assert report["revision"] == result.revision
    assert report["writes"] == [
        {"op": "put", "key": "a", "value": "1"},
        {"op": "delete", "prefix": "tmp/"},
    ]
    assert paxledger.audit.main([str(file), "--keys", str(public)]) == 0
    assert "b'a' was set to b'1', the keys from b'tmp/'" in capsys.readouterr().out

    data = file.read_bytes()
    for forged in (data.replace(b"tmp/", b"tmq/", 1), data.replace(b"receipt/2", b"receipt/1")):
        file.write_bytes(forged)
        assert serving.command("verify", file, "--keys", public).returncode == 7
        assert paxledger.audit.main([str(file), "--keys", str(public)]) != 0


def test_tasks_of_one_transaction_see_the_writes_of_each_other(db):
    async def add(txn):
        txn.put("n", await txn.get("n", 0) + 1)

    async def append(txn):
        txn.put(f"row/{len(await txn.scan('row/'))}", 0)

    async def reset(txn):
        txn.put("n", 10)

    async def main():
        async with paxledger.AsyncClient(db.endpoints, codec="json") as adb:
            tasks = add, reset, add, append, append
            await adb.transact(lambda txn: asyncio.gather(*(each(txn) for each in tasks)))

    asyncio.run(main())
    assert (db["n"], db.count("row/")) == (b"12", 2)
