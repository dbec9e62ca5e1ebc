"""A watch gives every change once and in order, whatever happens to the nodes."""

import asyncio
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import SNAPSHOTS, SOON, as_user, connect, with_async, write_until

import paxledger
from limits.test_garbage import resident_bytes
from paxledger import op
from waiting import wait_until


def take(watch, count):
    """The next changes, as (revision, key, value)."""
    found = []
    while len(found) < count:
        change = watch.next(SOON)
        assert change is not None, f"only {len(found)} of {count} changes came"
        found.append((change.revision, change.key, change.value))
    return found


def put(db, key, value=b""):
    """Returns the change, as `take` does."""
    return db.put(key, value), key, value


@pytest.mark.quick
def test_a_watch_of_a_key_a_prefix_or_a_range_has_only_its_changes(db):
    db.put("a/1", "before")
    watches = db.watch(key="a/1"), db.watch("a/"), db.watch(start="a/2", stop="c"), db.watch(b"b")
    one, longer, two, b, _, last = (put(db, key) for key in ("a/1", "a/10", "a/2", "b", "c", "a/1"))
    expected = [one, last], [one, longer, two, last], [two, b], [(b[0], b"b", b"")]
    for watch, changes in zip(watches, expected, strict=True):
        assert take(watch, len(changes)) == changes
        assert watch.next(timeout=0.05) is None


def test_the_changes_of_a_transaction_come_together_with_what_they_replace(db):
    first = db.put("t/a", "1")
    with db.watch("t/", previous=True, codec="str") as watch:
        revision = db.commit(then=[op.put("t/b", "new"), op.put("t/a", "2")]).revision
        with pytest.raises(paxledger.CompareFailed):
            db.put("t/a", "refused", if_revision=first)
        db.delete_prefix("t/")
        a, b = watch.next_batch(SOON)
        assert (a.key, a.value, a.revision, a.created, a.version) == (
            "t/a",
            "2",
            revision,
            first,
            2,
        )
        assert (a.previous[:3], b.key, b.previous) == (("t/a", "1", first), "t/b", None)
        gone = [(c.key, c.deleted, c.expired, c.previous.value) for c in watch.next_batch(SOON)]
        assert gone == [("t/a", True, False, "2"), ("t/b", True, False, "new")]


def test_a_revision_and_present_keys_of_many_pages_are_one_batch_each(db):
    keys = [f"big/{number:03}" for number in range(300)]
    db.put_many((key, bytes(30_000)) for key in keys)
    with db.watch("big/", initial=True, previous=True) as watch:
        db.delete_prefix("big/")
        last = put(db, "big/last")
        assert watch.revision is None
        for deleted in (False, True):
            assert [(c.key, c.deleted) for c in watch.next_batch(SOON)] == [
                (key, deleted) for key in keys
            ]
        assert take(watch, 1) == [last]


def test_the_present_keys_and_later_changes_have_no_gap_and_no_duplicate(db):
    with ThreadPoolExecutor(1) as pool:
        writing = pool.submit(lambda: [put(db, f"n/{number:03}") for number in range(200)])
        watches = [db.watch("n/", initial=True) for _ in range(20)]
    for watch in watches:
        assert take(watch, 200) == writing.result()
        assert watch.next(timeout=0) is None


def test_a_watch_resumes_from_the_revision_of_another(db):
    with db.watch("r/") as watch:
        one = put(db, "r/1")
        both = db.commit(then=[op.put("r/2", ""), op.put("r/3", "")]).revision
        assert take(watch, 2) == [one, (both, "r/2", b"")]
        within = watch.revision
        take(watch, 1)
        after = watch.revision
    last = put(db, "r/4")
    assert [key for _, key, _ in take(db.watch("r/", after=within), 3)] == ["r/2", "r/3", "r/4"]
    assert take(db.watch("r/", after=after), 1) == [last]


def test_a_value_that_cannot_be_decoded_does_not_end_a_watch(db):
    with db.watch("j/", codec="json") as watch:
        db.put_many({"j/1": "{", "j/2": "2"})
        with pytest.raises(paxledger.CodecError, match="j/1"):
            watch.next(SOON)
        assert watch.next(SOON).value == 2


def test_closing_a_watch_ends_its_loop_and_closing_its_client_raises(db):
    client = paxledger.Client(db.endpoints)
    closed, orphaned = client.watch("x"), client.watch("x")
    with ThreadPoolExecutor(2) as pool, client:
        loops = pool.submit(list, closed), pool.submit(list, orphaned)
        db.put("other", "")
        closed.close()
        assert loops[0].result(SOON) == []
    assert isinstance(loops[1].exception(), paxledger.ClosedError)


def test_cancelling_an_asyncio_watch_loses_nothing_and_waits_take_no_turn(db):
    async def main(adb):
        async with adb.watch("a/") as watch, adb.watch("quiet") as quiet:
            idle = asyncio.ensure_future(quiet.next())
            seen = []
            for number in range(50):
                waiting = asyncio.ensure_future(watch.next())
                await adb.put("a/k", number)
                waiting.cancel()
                await asyncio.wait([waiting])
                seen += [] if waiting.cancelled() else [waiting.result().value]
            await adb.put("a/k", "end")
            async for change in watch:
                if change.value == "end":
                    break
                seen.append(change.value)
            idle.cancel()
            return seen

    assert with_async(db, main, codec="json", pending_max=1) == list(range(50))


def test_a_watch_with_bad_arguments_is_refused(db):
    now = db.put("k", "")
    for after in (now + 1000, 2**64 - 1):
        with pytest.raises(paxledger.BadRequest, match=f"revision {after} is in the future"):
            db.watch("k", after=after)
    with pytest.raises(paxledger.BadRequest, match="in the future"):
        with_async(db, lambda adb: adb.watch("k", after=now + 1000).next())
    with pytest.raises(paxledger.BadRequest, match="not both"):
        db.watch("k", after=now, initial=True)
    with pytest.raises(paxledger.BadRequest, match="must not be empty"):
        db.watch(key="")
    with pytest.raises(TypeError, match="either key="):
        db.watch("k", key="k")


@pytest.mark.quick
def test_a_user_watches_only_its_prefix_and_only_until_it_is_removed(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    with connect(cluster) as admin, as_user(cluster, "app", "--prefix", "app/") as app:
        for outside in ({"prefix": ""}, {"key": "b"}, {"prefix": "ap", "initial": True}):
            with pytest.raises(paxledger.Unauthorized):
                app.watch(**outside)
        watch, quiet = app.watch("app/k"), app.watch("app/quiet")
        assert [put(admin, "app/k")] == take(watch, 1)
        cluster.json("user", "remove", "app")
        admin.put("app/k", "secret")
        for each in (watch, quiet):
            with pytest.raises(paxledger.Unauthorized):
                each.next(SOON)


def test_no_event_is_lost_doubled_or_reordered_under_faults(make_cluster):
    """Each of these was seen in etcd, also in a race with compaction."""
    cluster = make_cluster(settings=SNAPSHOTS).start()
    stop, written = threading.Event(), []

    def write(db):
        while not stop.is_set():
            value = os.urandom(1000)
            revision = db.commit(then=[op.put("k/a", value), op.put("k/b", value)]).revision
            written.extend((revision, key, value) for key in ("k/a", "k/b"))

    def progress():
        before = len(written)
        wait_until("writes succeed", lambda: len(written) > before + 100, 30)

    clients = [connect(cluster, node) for node in cluster.nodes]
    with clients[0] as db, clients[1], clients[2], ThreadPoolExecutor(1) as pool:
        watches = [client.watch("k/") for client in clients]
        writing = pool.submit(write, db)
        try:
            for fail, recover in [
                (lambda node: node.kill(), lambda node: node.start().wait_ready()),
                (lambda node: node.pause(), lambda node: node.resume()),
                (cluster.isolate, lambda node: cluster.heal()),
                (lambda node: (cluster.kill(), cluster.start()), lambda node: None),
            ]:
                progress()
                fail(leader := cluster.leader())
                progress()
                recover(leader)
        finally:
            stop.set()
        writing.result()
        for watch in watches:
            assert take(watch, len(written)) == written
            assert watch.next(timeout=0) is None


@pytest.mark.parametrize(
    "fault",
    ["isolated follower", "paused", pytest.param("isolated leader", marks=pytest.mark.long)],
)
def test_a_watch_on_a_node_that_is_cut_off_does_not_stay_silent(make_cluster, fault):
    """etcd #7593 and #8980."""
    cluster = make_cluster().start()
    node = cluster.leader() if fault == "isolated leader" else cluster.others(cluster.leader())[0]
    with connect(cluster, node) as watcher, connect(cluster, cluster.others(node)[0]) as db:
        watch = watcher.watch("k")
        node.wait_status("has the watch", lambda status: status["watches"] == 1)
        node.pause() if fault == "paused" else cluster.isolate(node)
        changes = [put(db, "k", value) for value in (b"1", b"2")]
        assert take(watch, 2) == changes


def test_a_watch_begins_at_a_revision_that_only_the_history_on_disk_has(make_cluster):
    cluster = make_cluster(1, settings=SNAPSHOTS).start()
    node = cluster.node(1)
    with connect(cluster) as db:
        start = db.put("old/a", "0")
        expected = [put(db, "old/a", b"1"), put(db, "old/b", b"2")]
        expected.append((db.put("old/c", "3", ttl=0.1), "old/c", b"3"))
        wait_until("it expires", lambda: "old/c" not in db)
        expected.append((expected[-1][0] + 1, "old/c", None))
        gone = db.commit(then=[op.delete(prefix="old/")]).revision
        expected += [(gone, "old/a", None), (gone, "old/b", None)]
        height = node.status()["height"]
        write_until(db, "a snapshot is written", lambda: node.status()["snapshot"] > height)
        cluster.stop()
        cluster.start()  # from the snapshot, so without these changes in memory

        watch = db.watch("old/", after=start)
        expected.append(put(db, "old/now"))
        assert take(watch, len(expected)) == expected
        watch = db.watch("old/", after=start, previous=True)
        changes = [watch.next(SOON) for _ in expected]
        previous = [change.previous and change.previous.value for change in changes]
        assert previous == [b"0", None, None, b"3", b"1", b"2", None]
        assert [change.expired for change in changes] == [False] * 3 + [True] + [False] * 3
        assert changes[2].lease == changes[3].previous.lease is not None


def test_a_quiet_watch_is_not_told_pruned(make_cluster):
    """etcd #20262 and #15220."""
    cluster = make_cluster(1, settings=SNAPSHOTS + "history: 1MiB\n").start()
    node = cluster.node(1)
    with connect(cluster) as db:
        start = db.put("other", "")
        quiet = db.watch("quiet/")
        db.put("other", "")
        height = node.status()["height"]
        write_until(db, "blocks are pruned", lambda: node.status()["first_block"] > height)
        now = db.put("other", "")
        wait_until("it hears of the progress", lambda: quiet.revision >= now)
        node.kill()
        cluster.start()
        change = put(db, "quiet/k")
        db.put("other", "")
        assert quiet.revision < change[0], "progress has overtaken a change"
        assert take(quiet, 1) == [change]
        with pytest.raises(paxledger.Pruned):
            db.watch("other", after=start)


def test_a_watch_that_has_missed_pruned_changes_says_so(make_cluster):
    cluster = make_cluster(1, settings=SNAPSHOTS + "history: 1MiB\n").start()
    node = cluster.node(1)
    with paxledger.Client(cluster.config, timeout=1) as reader, connect(cluster) as db:
        watch = reader.watch("filler", timeout=SOON)
        first = db.put("filler", "")
        write_until(db, "it has stopped asking", lambda: node.status()["revision"] > first + 50)
        height = node.status()["height"]
        write_until(db, "blocks are pruned", lambda: node.status()["first_block"] > height)
        cluster.stop()
        cluster.start()
        revisions = []
        with pytest.raises(paxledger.Pruned):
            revisions.extend(change.revision for change in watch)
        assert revisions == list(range(first, first + len(revisions))) != []
        with pytest.raises(paxledger.Pruned):
            watch.next(0)


def test_slow_watchers_neither_stall_writes_nor_use_up_memory(make_cluster):
    """etcd #18109 and #16839."""
    cluster = make_cluster(1).start()
    node, value = cluster.node(1), bytes(200_000)
    with connect(cluster) as db, connect(cluster) as reader:
        watches = [reader.watch("k") for _ in range(50)]
        revisions = [db.put("k", value) for _ in range(25)]
        wait_until("none asks for more", lambda: node.status()["watches"] == 0)
        before, asked = resident_bytes(node), node.metric("watch_requests_total")
        revisions += [db.put("k", value) for _ in range(200)]  # more than the memory has
        assert node.metric("watch_requests_total") - asked < 10 * len(watches)
        assert resident_bytes(node) - before < len(watches) * 200 * len(value) / 4
        assert [revision for revision, _, _ in take(watches[0], 225)] == revisions
