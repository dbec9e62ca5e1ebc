"""The blocking client against a real cluster."""

from __future__ import annotations

import copy
import gc
import pickle
import signal
from concurrent import futures
from concurrent.futures import wait
from pathlib import Path
from typing import Any

import pytest

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from paxledger import audit
from paxledger.keys.block_reader import BlockReader, ChainPage
from waiting import scaled, wait_until

# ---- reads and writes


@pytest.mark.quick
def test_a_value_that_was_put_is_read(db: paxledger.Client) -> None:
    first = db.put("5714580_netid", {"phone_number": "(730) 131-7993"}, codec="json")
    assert db.get("5714580_netid", codec="json") == {"phone_number": "(730) 131-7993"}
    assert db.entry("5714580_netid").revision == first
    assert db.put("b", "1") == first + 1, "revisions count changes"


def test_str_and_bytes_are_the_same_keys(db: paxledger.Client) -> None:
    db.put("schlüssel", "1")
    mutable: Any = bytearray("schlüssel".encode())
    assert db.get(mutable) == db.get(bytes(mutable)) == b"1"


def test_a_missing_key_gives_the_default_and_has_no_entry(db: paxledger.Client) -> None:
    assert db.get("nothing") is None
    assert db.get("nothing", "default") == "default"
    with pytest.raises(paxledger.NotFound, match="'nothing' does not exist") as caught:
        db.entry("nothing")
    assert isinstance(caught.value, KeyError)
    assert not caught.value.outcome_unknown


def test_delete_says_whether_the_key_existed(db: paxledger.Client) -> None:
    db.put("k", "v")
    assert (db.delete("k"), db.delete("k")) == (True, False)


def test_a_put_with_an_old_revision_says_the_current_one(db: paxledger.Client) -> None:
    first = db.put("k", "1", if_revision=0)
    second = db.put("k", "2", if_revision=first)
    with pytest.raises(paxledger.CompareFailed, match=f"revision {second}") as caught:
        db.put("k", "3", if_revision=first)
    assert caught.value.revision == second
    assert caught.value.leader in (1, 2, 3), "a failure names the leader"
    with pytest.raises(paxledger.CompareFailed, match="does not exist") as caught:
        db.put("new", "3", if_revision=first)
    assert caught.value.revision == 0
    assert db.get("k") == b"2"


def test_a_delete_with_an_old_revision_keeps_the_key(db: paxledger.Client) -> None:
    first = db.put("k", "1")
    second = db.put("k", "2")
    with pytest.raises(
        paxledger.CompareFailed, match=f"revision {second}, expected revision {first}"
    ):
        db.delete("k", if_revision=first)
    assert db.futures.delete("k", if_revision=second).result()
    assert not db.delete("k", if_revision=second)


@pytest.mark.parametrize("consistency", ["linearizable", "local", "ledger"])
def test_every_consistency_reads(db: paxledger.Client, consistency: str) -> None:
    db.put("k", "v")
    status = [db.admin("status", node=each) for each in range(len(db.endpoints))]
    leader = next(at for at, each in enumerate(status) if each["role"] == "leader")
    assert db.get("k", consistency=consistency, node=leader) == b"v"


def test_only_a_ledger_read_leaves_a_block(db: paxledger.Client) -> None:
    db.put("k", "v")
    before = db.entry("k").height
    db.get("k")
    assert db.entry("k").height == before
    db.get("k", consistency="ledger")
    assert db.entry("k").height > before


def test_it_works_like_a_dictionary(db: paxledger.Client) -> None:
    db["k"] = ""
    assert db["k"] == b""
    assert "k" in db
    del db["k"]
    assert "k" not in db
    with pytest.raises(KeyError):
        db["k"]
    with pytest.raises(KeyError):
        del db["k"]
    unsized: Any = db
    with pytest.raises(TypeError, match="not iterable"):
        iter(unsized)


# ---- many keys


def test_a_scan_streams_all_keys_of_a_prefix_in_order(db: paxledger.Client) -> None:
    futures = [db.futures.put(f"n/{number:05}", str(number)) for number in range(2500)]
    futures += [db.futures.put(key, "before or after") for key in ("m", "o")]
    assert len({future.result() for future in futures}) == 2502
    entries = db.scan("n/", codec="json")
    assert next(entries).key == "n/00000"
    db.put("n/99999", "2500")
    rest = list(entries)
    assert [entry.key for entry in rest] == [f"n/{number:05}" for number in range(1, 2500)]
    assert [entry.value for entry in rest] == list(range(1, 2500)), "all pages are of one state"
    assert len(list(db.scan())) == 2503


def test_keys_have_the_type_of_the_prefix_and_survive_a_round_trip(db: paxledger.Client) -> None:
    wild = b"wild/\xff\x00\xfe"
    db.put(wild, "1")
    assert [entry.key for entry in db.scan(b"wild/")] == [wild]
    (entry,) = db.scan("wild/")
    assert isinstance(entry.key, str)
    assert db.get(entry.key) == b"1"


# ---- the chain


def test_the_chain_is_read_and_verified(db: paxledger.Client, serving: Cluster) -> None:
    for number in range(5):
        db.put("k", str(number))
    blocks = list(db.chain())
    assert [block.height for block in blocks] == list(range(1, len(blocks) + 1))
    assert blocks[0].previous == audit.genesis(audit.cluster_id(serving.name))
    assert [block.height for block in db.chain(2, 4)] == [2, 3, 4]
    assert [block.height for block in db.chain(3, 3, node=1)] == [3]
    assert list(db.chain(4, 2)) == []
    assert next(db.chain(len(blocks), 10**6)).height == len(blocks)
    assert list(db.chain(len(blocks) + 1000)) == []


@pytest.mark.parametrize(
    ("first", "damage", "complaint"),
    [
        (1, lambda all: [all[0], all[2]], "block 2: height 3, expected 2"),
        (1, lambda all: [all[0], bytes(len(all[1])), all[2]], "block 2: block format version 0"),
        (1, lambda all: [all[0], all[1][:-1] + b"!", all[2]], "block 2: ops root"),
        (1, lambda all: [all[0], all[1][:32] + all[0][32:64] + all[1][64:]], "block 2: links to"),
        (1, lambda all: [all[1]], "block 1: height 2, expected 1"),
        (1, lambda all: [b""], "block 1: a block of 0 bytes"),
        (2, lambda all: [all[0]], "block 2: height 1, expected 2"),
    ],
)
def test_a_damaged_chain_is_refused(
    db: paxledger.Client, first: int, damage: Any, complaint: str
) -> None:
    for number in range(3):
        db.put("k", str(number))
    blocks = damage(db._core.chain(1, False, (None, -1, -1, False)).result()[1][1])
    genesis = audit.genesis(audit.cluster_id("e2e"))
    with pytest.raises(paxledger.CorruptionError, match=complaint):
        BlockReader(first, None, genesis).take(ChainPage(first + len(blocks), blocks))


# ---- futures


def test_more_futures_than_may_be_pending_wait_for_their_turn(db: paxledger.Client) -> None:
    with paxledger.Client(db.endpoints, pending_max=8) as narrow:
        futures = [narrow.futures.put(f"k{number:03}", "v") for number in range(300)]
        done, pending = wait(futures, timeout=60)
        assert (len(done), len(pending)) == (300, 0)
    assert len(list(db.scan("k"))) == 300


@pytest.mark.parametrize("is_done", [False, True])
@pytest.mark.parametrize("ttl", [None, 3600])
def test_a_future_behaves_alike_whenever_it_is_first_looked_at(db, ttl, is_done) -> None:
    puts = [db.futures.put(f"k{number}", "v", ttl=ttl) for number in range(500)]
    refused = db.futures.put("k", "v", if_revision=1 << 40)
    if is_done:
        wait_until("all are done", lambda: all(each.done() for each in (*puts, refused)))
        assert not any(put.watched for put in puts), "a condition variable was made for nobody"
    called = []
    for put in puts[::2]:
        put.add_done_callback(called.append)
    assert sorted(map(id, futures.as_completed(puts, timeout=60))) == sorted(map(id, puts))
    wait_until("all are called", lambda: len(called) >= 250)
    assert sorted(map(id, called)) == sorted(map(id, puts[::2]))
    assert len({put.result() for put in puts}) == 500
    assert "finished returned int" in repr(puts[1]) and puts[3].exception() is None
    with pytest.raises(paxledger.CompareFailed):
        refused.result()


def test_ctrl_c_while_futures_begin_leaves_the_client_usable(db: paxledger.Client) -> None:
    gc.disable()  # an exception in one of its callbacks is ignored
    previous = signal.signal(signal.SIGALRM, signal.default_int_handler)
    try:
        for round_ in range(40):
            with pytest.raises(KeyboardInterrupt):
                signal.setitimer(signal.ITIMER_REAL, 0.002 + round_ * 1e-4)
                while True:
                    db.futures.put("a", "1")
    finally:
        signal.signal(signal.SIGALRM, previous)
        gc.enable()
    assert db.futures.put("b", "1").result(timeout=scaled(20)) > 0


def test_a_future_that_is_not_done_times_out_and_goes_on(silent: str) -> None:
    with paxledger.Client(silent, timeout=0.5) as lonely:
        future = lonely.futures.put("k", "v")
        with pytest.raises(futures.TimeoutError):
            future.result(timeout=0.05)
        assert not future.cancel() and not future.done()
        assert isinstance(future.exception(), paxledger.Error)


# ---- sharing and copying


def test_a_client_cannot_be_copied_and_errors_can(db: paxledger.Client) -> None:
    with pytest.raises(TypeError, match="cannot be pickled"):
        copy.deepcopy(db)
    for fails in (
        lambda: db.entry("nothing"),
        lambda: db.put("k", "v", if_revision=1000),
        lambda: db.put("k", "v", timeout=0),
    ):
        with pytest.raises(paxledger.Error) as caught:
            fails()
        copied = pickle.loads(pickle.dumps(caught.value))
        assert type(copied) is type(caught.value)
        assert (str(copied), vars(copied)) == (str(caught.value), vars(caught.value))


def test_use_after_close_says_so(db: paxledger.Client) -> None:
    future = db.futures.put("k", "w")
    db.close()
    db.close()
    assert db.closed and "closed" in repr(db)
    for use in (
        lambda: db.put("k", "v"),
        lambda: db.futures.put("k", "v"),
        lambda: list(db.chain()),
        db.__enter__,
    ):
        with pytest.raises(paxledger.ClosedError, match="closed"):
            use()
    assert future.result(timeout=0) > 0


# ---- failures


@pytest.mark.quick
def test_a_cluster_that_does_not_answer_changes_nothing(silent: str) -> None:
    with paxledger.Client(silent, timeout=0.3) as lonely:
        for failing in (
            lambda: lonely.put("k", "v"),
            lambda: lonely.get("k", node=0),
            lambda: list(lonely.scan()),
        ):
            with pytest.raises(paxledger.Error, match="tcp://|node") as caught:
                failing()
            assert not caught.value.outcome_unknown


def test_a_write_that_was_sent_and_not_answered_is_unknown_and_a_read_is_not(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(1).start()
    with paxledger.Client(cluster.endpoints) as db:
        db.put("k", "v")
        cluster.node(1).pause()
        try:
            with pytest.raises(paxledger.Timeout, match="put 'k'") as caught:
                db.put("k", "w", timeout=0.3)
            assert caught.value.outcome_unknown
            assert isinstance(caught.value, TimeoutError)
            with pytest.raises(paxledger.Timeout, match="get 'k'") as caught:
                db.get("k", timeout=0.3)
            assert not caught.value.outcome_unknown
            with paxledger.Client(cluster.endpoints, timeout=0.3) as fresh:
                with pytest.raises(paxledger.Timeout, match="a session was opened") as caught:
                    fresh.put("k", "x")
                assert not caught.value.outcome_unknown, "it was never sent"
        finally:
            cluster.node(1).resume()
        assert db.get("k") in (b"v", b"w")


# ---- addresses


def test_every_form_of_address_reaches_the_nodes(serving: Cluster) -> None:
    plain = [endpoint.removeprefix("tcp://") for endpoint in serving.endpoints]
    for address, second in (
        (plain[1], 0),
        (", ".join(plain), 1),
        (serving.endpoints, 1),
        ({30: plain[2], 20: plain[1]}, 20),
        (serving.config, 2),
        (str(serving.config), 2),
    ):
        with paxledger.Client(address) as db:
            assert db.admin("status", node=second)["node"] == 2
            with pytest.raises(paxledger.BadRequest, match="unknown node: 9; this client knows"):
                db.get("k", node=9)


@pytest.mark.parametrize(
    ("call", "kind", "message"),
    [
        (lambda db: db.put(5, "v"), TypeError, "a key must be str or bytes, not int"),
        (lambda db: db.put("", "v"), paxledger.BadRequest, "invalid key: must not be empty"),
        (lambda db: db.put("k" * 4097, "v"), paxledger.TooLarge, "4097 bytes"),
        (lambda db: db.get("k" * 10**7), paxledger.TooLarge, "kkk'… \\(10000000 long"),
        (lambda db: db.get("\ud800"), paxledger.BadRequest, "not valid UTF-8"),
        (lambda db: db.put("k", b"v" * (2097152 + 1)), paxledger.TooLarge, "2097153"),
        (lambda db: db.get("k", consistency="strong"), paxledger.BadRequest, "'linearizable'"),
        (lambda db: db.get("k", node="1"), TypeError, "not str"),
        (lambda db: db.get("k", timeout=-1), paxledger.BadRequest, "not -1"),
        (lambda db: db.get("k", timeout=0), paxledger.Timeout, "get 'k'"),
        (lambda db: db.put("k", "v", if_revision=-1), paxledger.BadRequest, "not -1"),
        (lambda db: list(db.chain(0)), paxledger.BadRequest, "at least 1, not 0"),
        (lambda db: db.admin("dance", node=0), paxledger.BadRequest, "dance"),
    ],
)
def test_an_invalid_argument_is_named(
    db: paxledger.Client, call: Any, kind: type[Exception], message: str
) -> None:
    with pytest.raises(kind, match=message) as caught:
        call(db)
    assert len(str(caught.value)) < 400


@pytest.mark.parametrize(
    ("address", "options", "kind", "complaint"),
    [
        ("", {}, paxledger.BadRequest, "names no port"),
        ("127.0.0.1", {}, paxledger.BadRequest, "names no port"),
        ("127.0.0.1:99999", {}, paxledger.BadRequest, "from 1 to 65535"),
        ("schön:7101", {}, paxledger.BadRequest, "expected one like 127.0.0.1:7101"),
        ([], {}, paxledger.BadRequest, "at least one endpoint"),
        (b"127.0.0.1:7101", {}, TypeError, "not bytes"),
        (Path("missing.yaml"), {}, paxledger.Error, "missing.yaml"),
        ("h:1", {"timeout": 0}, paxledger.BadRequest, "positive"),
        ("h:1", {"pending_max": 0}, paxledger.BadRequest, "pending_max must be at least 1"),
        ("h:1", {"cluster": "a b"}, paxledger.BadRequest, "invalid cluster name: 'a b'"),
    ],
)
def test_bad_addresses_and_options_are_refused_and_named(
    address: Any, options: dict[str, Any], kind: type[Exception], complaint: str
) -> None:
    with pytest.raises(kind) as caught:
        paxledger.Client(address, **options)
    assert complaint in str(caught.value)
