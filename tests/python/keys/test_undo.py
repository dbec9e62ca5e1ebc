"""Looking back and taking back: `as_of`, `diff` and `undo`."""

import asyncio
import json
import re
import warnings
from datetime import datetime, timedelta

import pytest

import paxledger
from paxledger import op
from security.test_keys import add_user
from waiting import scaled, wait_until

PRUNING = "limits: {block_file: 1MiB, checkpoint_bytes: 256KiB}\nhistory: 2MiB\n"


def rows(differences):
    return [(each.key, each.before, each.after) for each in differences]


def state(view, prefix=""):
    return {entry.key: entry.value for entry in view.scan(prefix)}


def forget_recent_changes(db):
    """A node keeps 32 MiB of replaced entries in memory."""
    for number in range(19):
        db.put("~filler", bytes([number]) * 2_000_000)
    db.delete("~filler")


@pytest.mark.quick
def test_any_range_is_read_as_it_was_long_ago(make_cluster):
    cluster = make_cluster(1).start()
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        then = {f"pod/{number:05}": b"old" for number in range(10_000)}
        db.put_many(then)
        good = db.put("marker", "")
        when = next(db.history("marker")).time
        db.put_many((f"pod/{number:05}", "new") for number in range(5000, 15_000, 2))
        db.delete_prefix("pod/01")
        forget_recent_changes(db)

        for moment in (good, str(good), when, when.isoformat()):
            assert db.as_of(moment).revision == good
        past = db.as_of(good)
        assert state(past, "pod/") == then
        assert [e.key for e in past.scan("pod/", reverse=True)] == list(reversed(then))
        assert [e.key for e in past.scan(start="pod/01999", limit=2)] == ["pod/01999", "pod/02000"]
        assert (past.count("pod/"), db.count("pod/")) == (10_000, 11_500)
        assert past.get_many(["pod/01000", "pod/05000", "pod/12000"]) == [b"old", b"old", None]
        assert (past.get("pod/01000"), past.entry("pod/05000").version) == (b"old", 1)
        assert db.as_of(0).count() == 0
        assert cluster.json("scan", "pod/", "--count", "--at", when.isoformat())["count"] == 10_000


def test_diff_compares_two_views(db):
    since = db.commit(then=[op.put(f"c/{name}", "1") for name in "abcd"]).revision
    db.put("c/a", "2")
    middle = db.put("c/b", "2")
    db.commit(then=[op.put("c/a", "3"), op.put("c/b", "1"), op.delete("c/c"), op.put("c/e", "")])
    db.put("c/brief", "")
    db.delete("c/brief")
    found = list(db.diff("c/", since=since))
    assert rows(found) == [("c/a", b"1", b"3"), ("c/c", b"1", None), ("c/e", None, b"")]
    assert [(each.change, each.revision) for each in found] == [
        (change, middle + 1) for change in ("changed", "deleted", "created")
    ]
    assert rows(db.diff(b"c/", since=since, until=middle, limit=1)) == [(b"c/a", b"1", b"2")]
    assert rows(db.diff(key="c/c", since=since, codec="json")) == [("c/c", 1, None)]
    assert not list(db.diff(since="now"))


def test_an_undo_is_a_write_that_can_be_undone(db):
    db.put_many({"timeout": "30", "retries": "3"})
    good = state(db)
    bad = db.commit(then=[op.put("timeout", "5"), op.delete("retries"), op.put("new", "")]).revision
    broken = state(db)
    undone = db.undo(bad)
    assert (undone, state(db)) == (bad + 1, good)
    db.undo(undone)
    assert state(db) == broken
    db.undo(key="timeout")
    assert state(db) == {**broken, "timeout": b"30"}
    assert db.undo(prefix="t", since=bad - 1) is None


def test_an_undo_overwrites_nothing_that_its_plan_did_not_show(db):
    bad = db.commit(then=[op.put("c/a", "1"), op.put("c/b", "1")]).revision
    plans = [db.plan_undo(prefix="c/", since=bad - 1), db.plan_undo(key="c/b")]
    later = db.put("c/b", "2")
    for what in (*plans, bad):
        with pytest.raises(paxledger.CompareFailed, match=f"'c/b' .* at revision {later}"):
            db.undo(what)
    assert state(db) == {"c/a": b"1", "c/b": b"2"}


def test_only_and_exclude_choose_what_goes_back(db):
    since = db.commit(then=[op.put(f"c/{name}", "1") for name in ("a", "tmp/x", "y", "z")]).revision
    db.delete_prefix("c/")
    bad = db.commit(then=[op.put("c/a", "2"), op.put("c/b", "2")]).revision
    choice = {"since": since, "until": bad, "only": "deleted", "exclude": ["c/tmp/*"]}
    for verify in (False, True):
        assert rows(db.diff("c/", **choice, limit=1, verify=verify)) == [("c/y", b"1", None)]
    both = db.diff("c/", since=since, only=("created", "changed"))
    assert [each.key for each in both] == ["c/a", "c/b"]
    with pytest.raises(paxledger.BadRequest, match="'c/tmp/' excludes nothing"):
        db.undo(prefix="c/", since=since, exclude="c/tmp/")
    db.put("c/tmp/x", "later")  # An excluded key is no conflict.
    db.undo(prefix="c/", **choice)
    assert state(db) == {"c/a": b"2", "c/b": b"2", "c/tmp/x": b"later", "c/y": b"1", "c/z": b"1"}


def test_an_undo_refuses_a_second_within_which_its_keys_have_changed(db):
    bad = db.put("same-second", "bad")
    shown = next(db.history("same-second")).time.strftime("%Y-%m-%d %H:%M:%SZ")
    assert db.undo(prefix="same-", since=shown, only="deleted") is None
    with pytest.raises(paxledger.BadRequest, match="'same-second' changed within") as refusal:
        db.undo(prefix="same-", since=shown)
    before, after = map(int, re.findall(r"since revision (\d+)", str(refusal.value)))
    assert before < bad == after
    db.undo(prefix="same-", since=before)
    assert "same-second" not in db


def kubernetes_object(name, *owners, **metadata):
    metadata |= {"uid": name, "ownerReferences": [{"uid": owner} for owner in owners]}
    return json.dumps({"apiVersion": "v1", "kind": name.title(), "metadata": metadata}).encode()


def protobuf_object(name, owner):
    def field(number, content):
        return bytes([number << 3 | 2, len(content)]) + content

    metadata = field(5, name.encode()) + b"\x38\x01" + field(13, field(4, owner.encode()))
    return b"k8s\0" + field(1, field(2, b"ReplicaSet")) + field(2, field(1, metadata))


def test_objects_of_kubernetes_return_after_their_owners(db):
    objects = {
        "namespace": kubernetes_object("namespace"),
        "deployment": kubernetes_object("deployment", "elsewhere"),
        "replicas": protobuf_object("replicas", "deployment"),
        "pod": kubernetes_object("pod", "replicas", "deployment"),
        "circle": kubernetes_object("circle", "circle"),
        "secret": b"k8s:enc:aescbc:v1:key:\xff",
    }
    for name in reversed(objects):
        since = db.put(f"/other/{name}", objects[name])
    db.delete_prefix("/other/")
    plan = db.plan_undo(prefix="/other/", since=since)
    assert [each.before for each in plan.changes] == list(objects.values())
    with pytest.raises(paxledger.BadRequest, match=r"paxledger kube undelete.*as_plain_keys"):
        db.undo(plan)
    assert db.count("/other/") == 0
    circle, encrypted = plan.warnings
    assert circle.startswith("'/other/circle'") and encrypted.startswith("'/other/secret'")


def test_the_writes_that_delete_an_object_count_as_its_last_change(db):
    key, live = "/registry/namespaces/shop", kubernetes_object("namespace")
    db.put(key, live)
    for finalizers in (["kubernetes"], []):
        ending = kubernetes_object("namespace", deletionTimestamp="now", finalizers=finalizers)
        last = db.put(key, ending)
    db.delete(key)
    assert "as being deleted" in db.plan_undo(last + 1).warnings[0]
    db.undo(key=key, as_plain_keys=True)
    assert db[key] == live


def test_a_key_that_got_a_lease_by_mistake_becomes_permanent_again(db):
    db.put_many({"c/timed": "good", "c/leased": "good"})
    since = db.entry("c/timed").revision
    lease = db.grant(600)
    db.put("c/timed", "bad", ttl=600)
    db.put("c/leased", "good", lease=lease)
    db.undo(prefix="c/", since=since)
    db.revoke(lease)
    assert [(each.value, bool(each.lease)) for each in db.scan("c/")] == [(b"good", False)] * 2


def test_keys_of_leases_locks_and_topics_are_left_alone_only_if_that_is_allowed(db):
    since = db.put("c/expiring", "", ttl=600)
    db.delete("c/expiring")
    db.put("c/leased", "", lease=db.grant(600))
    db.put("c/plain", "")
    db.topic("c/jobs").publish("job")
    with db.lock("c/deploy") as lock:
        plan = db.plan_undo(prefix="c/", since=since)
        reasons = sorted(why.split()[-1] for why in plan.left_alone.values())
        assert reasons == ["lease", "lease", "lock", "topic"]
        assert "nor can 3 more" in plan.refusal
        for refused in (lambda: db.undo(plan), lambda: db.undo(key="c/leased")):
            with pytest.raises(paxledger.BadRequest, match=r"cannot go back.*allow_partial"):
                refused()
        assert "c/plain" in db
        with pytest.warns(UserWarning, match="leaves 'c/.*' alone") as caught:
            db.undo(prefix="c/", since=since, allow_partial=True)
        assert (len(caught), caught[0].filename) == (4, __file__)
        assert lock.held and "c/plain" not in db and db.count("c/") == 3


def test_a_large_undo_works_in_steps_and_can_be_run_again(make_cluster):
    cluster = make_cluster(1).start()
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        db.put("k/z-owner", bytes(2 << 20))  # the oldest comes back first, and needs a whole step
        db.put_many((f"k/{number:05}", "v") for number in range(20_000))
        good = state(db)
        bad = db.commit(then=[op.delete(prefix="k/")]).revision
        plan = db.plan_undo(bad)
        assert (plan.steps, plan.changes[0].key) == (4, "k/z-owner")
        db.put("k/19999", "theirs")
        with pytest.raises(paxledger.CompareFailed, match="step 4 of 4") as failure:
            db.undo(plan)
        assert failure.value.written == db.count() - 1 == 1 + 2 * 8192
        db.delete("k/19999")
        assert db.undo(bad) is not None
        assert state(db) == good
        with pytest.warns(UserWarning, match="not atomic"):
            db.undo(db.commit(then=[op.delete(prefix="k/")]).revision)


def test_the_changes_of_one_user_are_undone_with_the_right_to_write_them(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()

    def client(name, *options):
        return paxledger.Client(add_user(cluster, name, *options)[0], codec="str")

    with (
        client("alice", "--role", "write") as alice,
        client("deploy", "--role", "write", "--prefix", "c/") as deploy,
        client("guest", "--role", "read") as guest,
    ):
        since = alice.commit(then=[op.put(f"c/{key}", "0") for key in "abcd"]).revision
        for key, writers in (("a", "dd"), ("b", "dad"), ("c", "da"), ("d", "a")):
            for number, writer in enumerate(writers, 1):
                bad = (deploy if writer == "d" else alice).put(f"c/{key}", str(number))
        plan = guest.plan_undo(since=since, user="deploy", allow_partial=True)
        assert rows(plan.changes) == [("c/a", "0", "2"), ("c/b", "2", "3")]
        assert plan.left_alone == {"c/c": "another user changed it later"}
        for refused in (
            lambda: guest.undo(plan),
            lambda: deploy.undo(bad),
            lambda: deploy.undo(prefix="other/", since=since),
        ):
            with pytest.raises(paxledger.Unauthorized):
                refused()
        assert deploy.as_of(since).get("c/a") == "0"
        for user in ("depoly", "guest"):
            with pytest.raises(paxledger.NotFound, match=f"no change by .{user}"):
                alice.undo(since=since, user=user)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            alice.undo(since=since, user="deploy", allow_partial=True)
        assert state(alice) == {"c/a": "0", "c/b": "2", "c/c": "2", "c/d": "1"}
        assert next(alice.history("c/a")).user == "alice"
        assert deploy.undo(bad, prefix="c/")
    cluster.json("put", "by-node", "")
    (change,) = cluster.json("diff", "--since", since, "--user", "node 1")["changes"]
    assert (change["key"], change["user"]) == ("by-node", "node 1")


def test_an_old_value_outlives_its_block_until_its_replacement_is_pruned(make_cluster):
    cluster = make_cluster(1, settings=PRUNING.replace("2MiB", "8MiB")).start()
    node = cluster.node(1)

    def fill_until(field):
        height = node.status()["height"]

        def has_passed():
            db.put("filler", bytes(100_000))
            return node.status()[field] > height

        wait_until(f"{field} rises", has_passed, 90)

    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        first = db.put("config", "good")
        fill_until("first_block")
        bad = db.put("config", "bad")
        fill_until("snapshot")
        cluster.kill()
        cluster.start()
        assert db.get("config", revision=bad - 1) == b"good"
        assert state(db.as_of(bad - 1), "config") == {"config": b"good"}
        with db.watch("config", after=bad - 1, previous=True) as watch:
            assert watch.next().previous.value == b"good"
        db.undo(bad)
        assert db["config"] == b"good"
        for refused in (lambda: db.as_of(first), lambda: db.undo(prefix="c", since="1w ago")):
            with pytest.raises(paxledger.Pruned):
                refused()
    assert cluster.json("verify")["ok"]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({}, "name what to undo"),
        ({"prefix": "", "since": 0}, "prefix is empty"),
        ({"since": 0}, "name what to undo"),
        ({"prefix": "a"}, "undo needs `since`"),
        ({"revision": 0}, "first revision is 1"),
        ({"revision": 2**60}, f"revision {2**60} is in the future"),
        ({"revision": 1, "since": 0}, "either `revision`, or `since`"),
        ({"prefix": "a", "since": "tuesday week"}, "invalid since"),
        ({"prefix": "a", "since": 1, "until": 0}, "is after the second"),
        ({"prefix": b"\xffpaxledger/user/", "since": 0}, "system keys"),
        ({"prefix": "a", "since": "2126-01-01 UTC"}, "2126-01-01T00:00:00Z is in the future"),
        ({"revision": 1, "only": "removed"}, "expected deleted, changed or created"),
        ({"revision": 1, "only": []}, "only: must not be empty"),
        ({"revision": 1, "exclude": ["a[b"]}, "is not closed"),
    ],
)
def test_a_bad_undo_writes_nothing(db, arguments, message):
    revision = db.put("a", "")
    with pytest.raises(paxledger.BadRequest, match=message):
        db.undo(**arguments)
    with pytest.warns(UserWarning, match="in the future"):
        assert db.as_of(datetime.now() + timedelta(days=1)).revision == revision


def test_asyncio_has_the_same(db):
    async def main():
        async with paxledger.AsyncClient(db.endpoints, codec="json") as adb:
            good = await adb.put("k", 1)
            fixed, lazy = await adb.as_of("now"), adb.as_of(good)
            bad = await adb.put("k", 2)
            assert (fixed.revision, await lazy.get("k"), await fixed.count()) == (good, 1, 1)
            assert [entry.value async for entry in adb.as_of(good).scan()] == [1]
            assert rows([each async for each in adb.diff(since=good)]) == [("k", 1, 2)]
            assert not [each async for each in adb.diff(since=good, only="deleted")]
            assert await adb.undo(bad, exclude="k") is None
            assert await adb.undo(await adb.plan_undo(bad)) == bad + 1

    asyncio.run(main())
    assert db["k"] == b"1"
