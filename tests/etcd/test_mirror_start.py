"""A new mirror also copies the revisions that etcd still has."""

import random

import pytest

import paxledger
from lossy_link import lossy_link
from mirror_fixtures import etcd, mirror
from mirrors import ALL_KEYS
from waiting import wait_until

__all__ = ["etcd", "mirror"]

USAGE, REFUSED = 2, 6


def write_randomly(etcd, revisions, seed=1):
    draw = random.Random(seed)
    for _ in range(revisions):
        first, second, third = (b"k/%02d" % number for number in draw.sample(range(30), 3))
        steps = [
            {"request_put": {"key": key, "value": draw.randbytes(9)}} for key in (first, second)
        ]
        steps.append({"request_delete_range": {"key": third}})
        etcd.call("kv/txn", success=draw.sample(steps, draw.randint(1, 3)))
    return etcd.revision()


def states_in_etcd(etcd, first):
    states = {}
    for revision in range(first, etcd.revision() + 1):
        found = etcd.call("kv/range", key=b"k/", range_end=b"k0", revision=revision).get("kvs", [])
        states[revision] = [(each["key"], each["value"], each["mod_revision"]) for each in found]
    return states


def assert_begins_with(mirror, states):
    mirror.wait_for(max(states))
    assert mirror.status()["first_revision"] == min(states) and not mirror.status()["gaps"]
    with paxledger.Client(mirror.config) as db:
        for revision, state in states.items():
            found = db.scan(b"k/", revision=revision)
            assert [(each.key, each.value, each.revision) for each in found] == state, revision
    assert mirror.json("mirror", "verify")["equal"]


def test_a_mistake_before_the_start_can_be_undone(etcd, mirror):
    good = etcd.put(b"routes/a", b"route")
    etcd.call("kv/deleterange", key=b"routes/a")
    said = mirror.run("mirror", "start", "--from", etcd.urls)
    assert "the 2 revisions after 1" in said and "deleted Secrets" in said
    mirror.run("undo", "--prefix", "routes/", "--since", good, "--into-etcd", "--yes")
    assert etcd.call("kv/range", key=b"routes/a")["kvs"][0]["value"] == b"route"
    mirror.run("mirror", "start", "--since", good)


@pytest.mark.parametrize("etcd", ["bin", "3.6/bin", "3.5/bin"], indirect=True)
@pytest.mark.parametrize("is_large", [False, True])
def test_each_state_since_the_compaction_equals_that_of_etcd(etcd, mirror, is_large):
    for number in range(40 if is_large else 0):
        etcd.put(b"large/%d" % number, bytes(1_000_000))
    compacted = write_randomly(etcd, 50)
    etcd.call("kv/compaction", revision=compacted)
    newest = write_randomly(etcd, 300, seed=2)
    started = mirror.json("mirror", "start", "--from", etcd.urls)
    assert (started["first_revision"], started["recent_revisions"]) == (
        compacted,
        newest - compacted,
    )
    assert_begins_with(mirror, states_in_etcd(etcd, compacted))


@pytest.mark.parametrize("since", ["now", "revision"])
def test_the_option_names_the_first_state_also_for_a_service(etcd, mirror, since):
    middle = write_randomly(etcd, 20)
    newest = write_randomly(etcd, 20, seed=2)
    mirror.prepare(etcd.urls, "--since", "now" if since == "now" else middle)
    mirror.start()
    assert_begins_with(mirror, states_in_etcd(etcd, newest if since == "now" else middle))


def test_a_revision_that_etcd_lacks_is_refused_and_leaves_no_file(etcd, mirror):
    for _ in range(9):
        etcd.put(b"k", b"v")
    etcd.call("kv/compaction", revision=5)
    start = ["mirror", "start", "--from", etcd.urls, "--since"]
    assert "compacted revision 4. --since takes one from 5 to 10" in mirror.run(
        *start, 4, code=REFUSED
    )
    assert "not reached revision 11" in mirror.run(*start, 11, code=USAGE)
    assert "etcd keeps no times" in mirror.run(*start, "10m", code=USAGE)
    assert not list(mirror.folder.iterdir())


def test_a_compaction_during_the_listing_loses_nothing(etcd, mirror):
    etcd.put(b"a/unchanged", b"")
    for number in range(40):
        etcd.put(b"b/%02d" % number, b"")
    first = write_randomly(etcd, 30)
    etcd.call("kv/compaction", revision=first)
    newest = write_randomly(etcd, 30, seed=2)
    states = states_in_etcd(etcd, first)

    def compact():
        etcd.call("kv/compaction", revision=newest, physical=True)

    # The second page of the listing begins after its sixteenth key.
    with lossy_link(etcd.servers[0].port, b"b/14\0", True, compact, breaks=False) as url:
        mirror.prepare(url)
        mirror.start()
        assert_begins_with(mirror, states)
        mirror.follower.kill()


@pytest.mark.parametrize("is_compacted", [False, True])
def test_it_begins_after_a_key_that_a_mirror_cannot_hold(etcd, mirror, is_compacted):
    write_randomly(etcd, 10)
    etcd.put(b"x" * 5000, b"")
    if is_compacted:
        etcd.call("kv/compaction", revision=write_randomly(etcd, 5))
    first = etcd.call("kv/deleterange", key=b"x" * 5000)["header"]["revision"]
    write_randomly(etcd, 10, seed=2)
    mirror.run("mirror", "start", "--from", etcd.urls)
    assert_begins_with(mirror, states_in_etcd(etcd, first))


def test_a_past_that_exceeds_the_data_limit_is_left_out_unless_it_was_named(etcd, mirror):
    for number in range(5):
        etcd.put(b"%d" % number, bytes(1_000_000))
    newest = etcd.call("kv/deleterange", **ALL_KEYS)["header"]["revision"]
    mirror.prepare(etcd.urls, settings="limits: {data_bytes: 2MiB}\n")
    said = mirror.run("mirror", "start", "--since", 3, code=REFUSED)
    assert "need 5 MiB of memory" in said and "begin later with --since" in said
    assert "etcd also has the revisions" in mirror.run("mirror", "start", code=None)
    assert mirror.status()["first_revision"] == newest


def test_an_interrupted_first_copy_still_goes_back(etcd, mirror):
    for first in range(0, 60_000, 100):
        puts = [{"request_put": {"key": b"a/%06d" % n}} for n in range(first, first + 100)]
        etcd.call("kv/txn", success=puts)
    first = write_randomly(etcd, 10)
    etcd.call("kv/compaction", revision=first)
    write_randomly(etcd, 10, seed=2)
    mirror.prepare(etcd.urls)
    mirror.start()
    wait_until("the copy has begun", lambda: mirror.status()["revision"] > 0, 60, 0.001)
    mirror.follower.kill()
    print("interrupted:", mirror.status())
    mirror.start()
    assert_begins_with(mirror, states_in_etcd(etcd, first))
