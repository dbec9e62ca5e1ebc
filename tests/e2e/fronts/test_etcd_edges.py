"""The etcd front where users, restores, failures and other clients get in its way."""

from __future__ import annotations

import re
import shutil

import grpc
import pytest
from aetcd.rpc import rpc_pb2

from etcd_grpc import error_text
from fronts.test_etcd_database import credentials_of
from fronts.test_etcd_limits import Rude
from recovery.test_backup import back_up
from waiting import scaled, wait_until

COMPACTED = "OUT_OF_RANGE: etcdserver: mvcc: required revision has been compacted"
NO_LEADER = "UNAVAILABLE: etcdserver: no leader"


@pytest.fixture
def keyed(make_cluster):
    return make_cluster(1, with_keys=True).start()


@pytest.fixture
def connect_as(keyed, make_front, connect):
    """Connects to a front of a new writer, whose prefix is its name and a slash."""

    def make(name):
        user = credentials_of(keyed, name, "--role", "write", "--prefix", f"{name}/")
        return connect(make_front(keyed, credentials=user))

    return make


def wait_until_taken(etcd):
    """The front answers this without the cluster, after the earlier calls of the connection."""
    etcd.call("Cluster/MemberList")


@pytest.mark.quick
def test_a_removed_user_loses_its_watch(keyed, connect_as):
    alice = connect_as("alice")
    watch = alice.watch(key=b"alice/a")
    assert keyed.command("user", "remove", "alice").returncode == 0
    assert keyed.command("put", "alice/a", "secret").returncode == 0
    last = next(watch)
    assert last.canceled and not last.events and "permission denied" in last.cancel_reason
    assert "PERMISSION_DENIED" in alice.refusal("KV/Range", key=b"alice/a")


def test_a_user_with_a_prefix_compacts_only_for_itself(keyed, connect_as, make_front, connect):
    alice, bob, admin = connect_as("alice"), connect_as("bob"), connect(make_front(keyed))
    old = bob.call("KV/Put", key=b"bob/a", value=b"1").header.revision
    new = bob.call("KV/Put", key=b"bob/a", value=b"2").header.revision
    alice.call("KV/Compact", revision=new)
    assert alice.refusal("KV/Range", key=b"alice/a", revision=old) == COMPACTED
    assert next(alice.watch(key=b"alice/a", start_revision=old)).compact_revision == new
    for other in (bob, admin):
        assert other.call("KV/Range", key=b"bob/a", revision=old).kvs[0].value == b"1"

    admin.call("KV/Compact", revision=new)
    assert bob.refusal("KV/Range", key=b"bob/a", revision=old) == COMPACTED
    assert bob.refusal("KV/Compact", revision=new) == COMPACTED


def test_a_restore_counts_as_a_compaction(make_cluster, make_front, connect):
    old = make_cluster(1).start()
    revision = old.json("put", "a", "1")["revision"]
    new = make_cluster(1)
    new.json("restore", back_up(old))
    etcd = connect(make_front(new))
    assert etcd.call("KV/Range", key=b"a").kvs[0].value == b"1"
    assert etcd.refusal("KV/Range", key=b"a", revision=revision) == COMPACTED
    last = next(etcd.watch(key=b"a", start_revision=revision + 1))
    assert last.canceled and last.compact_revision > revision and not last.events
    assert next(etcd.watch(key=b"a", start_revision=last.compact_revision - 1)).canceled
    etcd.call("KV/Put", key=b"a", value=b"2")
    assert not next(etcd.watch(key=b"a", start_revision=last.compact_revision)).canceled


def test_a_pruned_watch_is_told_the_oldest_revision_that_is_kept(make_cluster, make_front, connect):
    cluster = make_cluster(1).start()
    etcd = connect(make_front(cluster))

    def put(count):
        return [etcd.call("KV/Put", key=b"k").header.revision for _ in range(count)]

    for _ in range(2):
        pruned = put(5)
        cluster.json("prune", "--before", "now", "--yes")
        kept = put(20)
        for start in (1, pruned[0], pruned[-1]):
            last = next(etcd.watch(key=b"k", start_revision=start))
            assert last.canceled and last.compact_revision == kept[0]
        events = etcd.watch(key=b"k", start_revision=kept[0], prev_kv=True).events(len(kept))
        assert [event.kv.mod_revision for event in events] == kept


def test_without_a_majority_only_local_reads_are_answered(cluster, make_front, connect):
    etcd = connect(make_front(cluster, "--timeout", f"{scaled(1):g}s"))
    etcd.call("KV/Put", key=b"a", value=b"1")
    strict = etcd.open("Watch/Watch", hasleader="true")
    strict.send(create_request={"key": b"a"})
    assert next(strict).created
    cluster.wait_same_heads()
    cluster.kill(cluster.nodes[1:])
    with pytest.raises(grpc.RpcError) as raised:
        next(strict)
    assert error_text(raised.value) == NO_LEADER
    assert etcd.call("KV/Range", key=b"a", serializable=True).kvs[0].value == b"1"
    assert etcd.call("Maintenance/Status").leader == 0
    assert etcd.refusal("KV/Range", key=b"a").startswith("UNAVAILABLE")


def test_a_new_watch_ends_no_other_while_the_cluster_is_away(make_cluster, make_front, connect):
    cluster = make_cluster(1).start()
    etcd = connect(make_front(cluster, "--timeout", f"{scaled(1):g}s"))
    stream = etcd.watch(key=b"a", prev_kv=True)
    etcd.call("KV/Put", key=b"a", value=b"1")
    stream.events(1)
    cluster.kill()
    stream.send(create_request={"key": b"b"})
    for _ in range(2):
        assert etcd.refusal("KV/Range", key=b"a").startswith("UNAVAILABLE")
    cluster.start()
    assert next(stream).created
    cluster.json("put", "a", "2")
    assert stream.events(1)[0].prev_kv.value == b"1"


def test_a_front_keeps_no_revision_of_a_wiped_cluster(make_cluster, make_front, connect):
    cluster = make_cluster(1).start()
    front = make_front(cluster)
    etcd = connect(front)
    etcd.call("KV/Put", key=b"a")
    cluster.kill()
    shutil.rmtree(cluster.data_dir)
    cluster.start()
    front.wait_healthy()
    assert etcd.call("KV/Range", key=b"a").header.revision == 1


def test_a_renewal_tells_the_time_of_the_lease_that_has_the_id_now(front, connect):
    etcd = connect(front)
    renewals = etcd.open("Lease/LeaseKeepAlive")
    for ttl in (600, 60):
        etcd.call("Lease/LeaseGrant", ID=77, TTL=ttl)
        renewals.send(ID=77)
        assert ttl == next(renewals).TTL
        etcd.call("Lease/LeaseRevoke", ID=77)


def test_streams_that_renew_at_once_share_a_command(make_cluster, make_front):
    cluster = make_cluster(1).start()
    front = make_front(cluster)
    ids = [int(front.call("lease/grant", TTL=600)["ID"]) for _ in range(20)]
    rude = Rude(front)
    requests = (rpc_pb2.LeaseKeepAliveRequest(ID=lease) for lease in ids)
    with rude.socket:
        rude.socket.sendall(b"".join(rude.call("Lease/LeaseKeepAlive", each) for each in requests))
        (command,) = wait_until(
            "they are renewed", lambda: re.findall("renew lease.*", cluster.command("log").stdout)
        )
    assert command.startswith(f"renew leases {ids[0]} {ids[1]} ")


def test_renewals_of_scattered_leases_get_their_own_answers(front, connect):
    etcd = connect(front)
    ids = [etcd.call("Lease/LeaseGrant", TTL=600 + number).ID for number in range(150)]
    ttls = {lease: 600 + number for number, lease in enumerate(ids) if number % 3 == 0}
    etcd.call("Lease/LeaseRevoke", ID=ids[3])
    ttls[ids[3]] = 0
    streams = dict(
        zip(ttls, [etcd.open("Lease/LeaseKeepAlive") for _ in range(5)] * 10, strict=True)
    )
    for lease, stream in streams.items():
        stream.send(ID=lease)
    assert {lease: next(stream).TTL for lease, stream in streams.items()} == ttls


def test_a_user_who_takes_the_id_of_an_ended_lease_stops_no_renewals(connect_as):
    alice, bob = connect_as("alice"), connect_as("bob")
    ended, kept = (alice.call("Lease/LeaseGrant", TTL=600).ID for _ in range(2))
    alice.call("Lease/LeaseRevoke", ID=ended)
    try:
        bob.call("Lease/LeaseGrant", ID=ended, TTL=600)
    except grpc.RpcError as error:
        assert "lease already exists" in error_text(error)
    renewals = alice.open("Lease/LeaseKeepAlive")
    renewals.send(ID=ended)
    renewals.send(ID=kept)
    assert [next(renewals).TTL for _ in range(2)] == [0, 600]


def test_a_client_with_all_the_watches_it_gets_leaves_room_for_others(front, connect):
    greedy, other = connect(front), connect(front)
    other.call("KV/Put", key=b"a", value=b"v" * 30_000)
    streams = [greedy.open("Watch/Watch") for _ in range(8)] * 25
    answers = []
    while not any(answer.canceled for answer in answers):
        for stream in streams:
            stream.send(create_request={"key": b"w" * 4096})
        answers = [next(stream) for stream in streams]
    assert other.call("KV/Range", key=b"a").count == 1
    other.watch(key=b"w" * 4096)


def test_many_waiting_calls_fail_no_call_of_another_client(make_cluster, make_front, connect):
    cluster = make_cluster(1).start()
    front = make_front(cluster, "--timeout", "60s")
    other = connect(front)
    watches = other.watch(key=b"a")
    cluster.node(1).pause()
    waiting = []
    for _ in range(5):
        busy = connect(front)
        waiting += [busy.begin("KV/Range", key=b"a") for _ in range(1700)]
        wait_until_taken(busy)
    put = other.begin("KV/Put", key=b"b")
    watches.send(create_request={"key": b"c"})
    wait_until_taken(other)
    cluster.node(1).resume()
    for call in waiting:
        call.exception()
    assert put.result().header.revision == 2
    assert next(watches).created


def test_no_watch_continues_in_a_wiped_cluster_with_higher_revisions(
    make_cluster, make_front, connect
):
    cluster = make_cluster(1).start()
    front = make_front(cluster)
    watch = connect(front).watch(key=b"a")
    front.call("kv/put", key=b"a", value=b"old")
    watch.events(1)
    front.pause()
    cluster.kill()
    shutil.rmtree(cluster.data_dir)
    cluster.start()
    for _ in range(5):
        cluster.json("put", "a", "new")
    front.resume()
    last = next(watch)
    assert last.canceled and last.compact_revision and not last.events
    front.wait_healthy()
