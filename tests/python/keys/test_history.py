"""Outcomes and the history of keys, also after everything that can happen to a node."""

import contextlib
import os
import random
import re
import shutil
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest

import paxledger
from cluster import strace
from paxledger import op
from waiting import scaled, wait_until

SNAPSHOTS = "limits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 256KiB}\n"


@pytest.mark.quick
def test_history_has_only_what_took_effect(db):
    start = db.put("other", "")
    first, second = db.put("acct", "10"), db.put("acct", "20")
    with pytest.raises(paxledger.CompareFailed):
        db.put("acct", "666", if_revision=first)
    db.commit(when=[op.missing("acct")], then=[op.put("acct", "667")])
    deleted = db.commit(then=[op.delete(prefix="ac"), op.put("ad", "")]).revision
    third = db.put("acct", "30")

    changes = list(db.history("acct", after=start))
    assert [(c.revision, c.value, c.deleted, c.created, c.version) for c in changes] == [
        (third, b"30", False, third, 1),
        (deleted, None, True, 0, 0),
        (second, b"20", False, first, 2),
        (first, b"10", False, first, 1),
    ]
    assert [c.key for c in db.history(prefix=b"a", revision=deleted, limit=3)] == [
        b"acct",
        b"ad",
        b"acct",
    ]
    values = [db.get("acct", "-", revision=each) for each in (start, first, second, deleted, third)]
    assert values == ["-", b"10", b"20", "-", b"30"]
    assert db.entry("acct", revision=second).version == 2
    assert db.get("acct", at=changes[2].time) == b"20"
    assert db.get("acct", at=changes[2].time - timedelta(microseconds=1)) == b"10"
    with pytest.raises(paxledger.BadRequest, match="is in the future"):
        db.get("acct", revision=third + 1)

    operations = [each for block in db.chain(changes[3].height) for each in block.operations]
    outcomes = [
        each.outcome.text
        for each in operations
        if each.key == b"acct" or each.kind == "transaction"
    ]
    assert outcomes[2:5] == [
        "refused: compare failed",
        "conditions failed",
        f"revision {deleted}, 2 keys",
    ]
    assert "put(b'acct', b'666') [refused: compare failed]" in repr(operations)


def test_the_chain_of_a_follower_has_ones_own_last_write(db, serving):
    follower = serving.others(serving.leader())[0]
    with paxledger.Client(serving.endpoints[serving.nodes.index(follower)]) as client:
        first = db.entry("k").height if db.put("k", "") else 0
        for number in range(20):
            revision = client.put("k", str(number))
            outcomes = [each.outcome for block in client.chain(first) for each in block.operations]
            assert revision in [outcome.revision for outcome in outcomes]


class Writer:
    """Makes random writes, and knows the history that they must leave."""

    def __init__(self, cluster):
        self.db = paxledger.Client(cluster.config, timeout=scaled(20))
        self.random = random.Random(1)
        self.state = {}
        self.changes = []

    def write(self, count):
        for _ in range(count):
            names = sorted(self.random.sample([f"{a}/{b}" for a in "abc" for b in range(4)], 2))
            puts = {name: self.random.randbytes(self.random.choice([3, 20_000])) for name in names}
            gone = (
                [] if self.random.random() < 0.8 else [k for k in self.state if k[0] == names[0][0]]
            )
            steps = (
                [op.delete(prefix=names[0][0])]
                if gone
                else [op.put(*item) for item in puts.items()]
            )
            revision = self.db.commit(then=steps).revision
            for key, value in sorted((dict.fromkeys(gone) or puts).items(), reverse=True):
                self.changes.insert(0, (revision, key, value))
                self.state[key] = value
            self.state = {key: value for key, value in self.state.items() if value is not None}

    def history(self, node=None, **which):
        """The changes that there are, and whether they are all."""
        found = []
        try:
            for change in self.db.history(node=node, **(which or {"prefix": ""})):
                found.append((change.revision, change.key, change.value))  # noqa: PERF401
        except paxledger.Pruned:
            return found, False
        return found, True

    def check(self, node):
        """A node that derives its history may refuse for a while, but gives no wrong answer."""

        def answer():
            with contextlib.suppress(paxledger.Repairing):
                return self.history(node)
            return None

        assert wait_until("the node tells its history", answer) == (self.changes, True)
        assert self.history(node, key="b/2") == ([c for c in self.changes if c[1] == "b/2"], True)


def wait_snapshot(writer, node):
    before = node.status()["snapshot"]

    def has_one():
        writer.write(20)
        return node.status()["snapshot"] > before

    wait_until("a snapshot is written", has_one)


def test_history_survives_crashes_and_is_derived_again_after_damage(make_cluster):
    cluster = make_cluster(settings=SNAPSHOTS).start()
    writer, node = Writer(cluster), cluster.node(2)
    with writer.db:
        wait_snapshot(writer, node)
        cluster.kill()
        cluster.start()
        wait_snapshot(writer, node)
        for each in (1, 2, 3):
            writer.check(each)

        def flip():
            file = node.files("history/*.history")[0]
            data = bytearray(file.read_bytes())
            data[len(data) // 2] ^= 1
            file.write_bytes(data)

        for damage in (flip, lambda: shutil.rmtree(node.directory / "history"), node.wipe):
            node.kill()
            damage()
            node.start().wait_ready()
            writer.check(2)
            wait_snapshot(writer, node)
    assert cluster.json("verify", "--outcomes")["ok"]


def test_other_nodes_answer_while_one_derives_its_history(make_cluster, tmp_path):
    cluster = make_cluster(settings=SNAPSHOTS).start()
    writer, node = Writer(cluster), cluster.node(1)
    with writer.db as db:
        wait_snapshot(writer, node)
        node.kill()
        shutil.rmtree(node.directory / "history")
        first = f"history/{1:020}.history.new"
        node.start(wrapper=strace(node, "openat:error=ENOSPC", tmp_path / "strace.log", first))
        node.wait_ready()
        process = Path(f"/proc/{node.process.pid}/status").read_text()
        tracer = int(re.search(r"TracerPid:\s*([1-9]\d*)", process)[1])
        try:
            node.wait_status("derives its history", lambda status: status["derives_history"])
            assert node.metric("derives_history") == 1
            writer.write(3)
            with pytest.raises(paxledger.Repairing):
                writer.history(1)
            assert next(db.history(prefix="", node=1, after=writer.changes[0][0] - 1))
            with paxledger.Client(cluster.endpoints, balance=False) as other:
                assert len(list(other.history(prefix=""))) == len(writer.changes)
        finally:
            os.kill(tracer, signal.SIGKILL)  # which lets it store the index
        node.wait_status("has its history", lambda status: not status["derives_history"])
        assert writer.history(1) == (writer.changes, True)


@pytest.mark.quick
def test_what_is_pruned_is_never_left_out_silently(make_cluster):
    cluster = make_cluster(settings=SNAPSHOTS + "history: 2MiB\n").start()
    writer = Writer(cluster)
    with writer.db as db:
        old = db.commit(then=[op.put("z/kept", "1"), op.put("z/changed", "1")]).revision

        def is_pruned():
            writer.write(20)
            return all(node.status()["first_block"] > 1 for node in cluster.nodes)

        wait_until("all nodes have pruned", is_pruned)
        cluster.node(1).kill()
        cluster.node(1).wipe()
        cluster.node(1).start().wait_ready()
        writer.write(7)  # the snapshot may be of the newest block
        cluster.node(1).wait_status("has copied the history", lambda status: not status["holes"])
        (own, is_whole), (all_kept, is_all_whole) = writer.history(1), writer.history()
        assert not is_whole and not is_all_whole and own
        assert all(len(all_kept) >= len(writer.history(node)[0]) for node in (1, 2, 3))
        assert own == writer.changes[: len(own)] and all_kept == writer.changes[: len(all_kept)]
        assert writer.history(prefix="", after=own[6][0])[1]

        db.put("z/changed", "2")
        assert db.get("z/kept", revision=old) == b"1"
        with pytest.raises(paxledger.Pruned):
            db.get("z/changed", revision=old)
        assert db.get("z/changed", revision=writer.changes[0][0]) == b"1"
        shown = cluster.command("history", "z/changed")
        assert (
            len(shown.stdout.splitlines()) == 2
            and "pruned" in shown.stderr
            and shown.returncode != 0
        )


def test_every_scan_has_the_same_total_under_faults(make_cluster):
    cluster = make_cluster().start()
    stop, totals, moves = threading.Event(), [], []

    def transfer(txn):
        source, target = (f"bank/{each}" for each in random.sample(range(8), 2))
        amount = txn.get(source, 0)
        txn.delete(source)
        txn.put(target, txn.get(target, 0) + amount // 2)
        txn.put(f"bank/{source[5:]}.rest", txn.get(f"{source}.rest", 0) + amount - amount // 2)

    def repeat(work, results):
        with paxledger.Client(cluster.config, codec="json", timeout=scaled(20)) as db:
            while not stop.is_set():
                results.append(work(db))

    def progress():
        before = len(totals), len(moves)
        wait_until(
            "both go on", lambda: len(totals) > before[0] + 20 and len(moves) > before[1] + 20
        )

    with paxledger.Client(cluster.config, codec="json") as db, ThreadPoolExecutor(4) as pool:
        db.commit(then=[op.put(f"bank/{each}", 1 << 40) for each in range(8)])
        running = [pool.submit(repeat, lambda db: db.transact(transfer), moves) for _ in range(3)]
        running.append(
            pool.submit(repeat, lambda db: sum(e.value for e in db.scan("bank/")), totals)
        )
        try:
            faults = [
                (lambda node: node.kill(), lambda node: node.start().wait_ready()),
                (lambda node: node.pause(), lambda node: node.resume()),
                (cluster.isolate, lambda node: cluster.heal()),
            ]
            for fail, recover in faults:
                progress()
                fail(leader := cluster.leader())
                progress()
                recover(leader)
        finally:
            stop.set()
        for each in running:
            each.result()
        assert set(totals) == {8 << 40}
        # Each transfer took one revision: none was lost, and none ran twice.
        assert db.put("end", 0) == len(moves) + 2


def test_a_time_may_be_a_text(db):
    db.put("as text", "v")
    assert db.get("as text", at="1w ago") is None
    with pytest.warns(UserWarning, match="in the future"):
        assert db.get("as text", at="2126-02-01 12:00Z") == b"v"
    with pytest.raises(paxledger.BadRequest, match="invalid at"):
        db.get("as text", at="01/02/2026")


@pytest.mark.quick
def test_a_write_has_a_time_within_its_call_through_any_node(serving):
    for node in serving.nodes:
        with paxledger.Client([node.endpoint], timeout=scaled(20)) as db:
            for _ in range(5):
                sent = datetime.now(timezone.utc)
                db.put("timed", "value")
                answered = datetime.now(timezone.utc)
                assert sent <= next(db.history("timed")).time <= answered
