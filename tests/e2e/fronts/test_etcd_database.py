"""The front and Paxledger's own interfaces show one database, under the same users."""

from __future__ import annotations

import re

import pytest

import paxledger
from etcd_front import EtcdError


@pytest.mark.quick
def test_keys_revisions_and_leases_are_the_same(make_cluster, make_front, connect):
    cluster = make_cluster(1).start()
    etcd = connect(make_front(cluster))
    watch = etcd.watch(key=b"k/", range_end=b"k0")
    with paxledger.Client(cluster.config, codec="bytes") as db, db.watch("k/") as changes:
        first = etcd.call("KV/Put", key=b"k/a", value=b"1").header.revision
        assert (db.entry("k/a").value, db.entry("k/a").revision) == (b"1", first)
        assert changes.next(timeout=20).revision == first

        db.put("k/a", b"2")
        (found,) = etcd.call("KV/Range", key=b"k/a").kvs
        assert (found.value, found.create_revision, found.version) == (b"2", first, 2)
        assert found.mod_revision == db.entry("k/a").revision
        assert watch.events(2)[1].kv == found

        ours, theirs = db.grant(600), etcd.call("Lease/LeaseGrant", TTL=300).ID
        etcd.call("KV/Put", key=b"k/ours", lease=ours)
        db.put("k/theirs", b"", lease=theirs)
        assert {lease.id: lease.ttl for lease in db.leases()} == {ours: 600, theirs: 300}
        assert {lease.ID for lease in etcd.call("Lease/LeaseLeases").leases} == {ours, theirs}
        assert db.revoke(theirs)
        etcd.call("Lease/LeaseRevoke", ID=ours)
        assert db.count("k/") == etcd.call("KV/Range", key=b"\0", range_end=b"\0").count == 1

        # A compaction limits the clients of etcd alone.
        etcd.call("KV/Compact", revision=first + 2)
        assert "compacted" in etcd.refusal("KV/Range", key=b"k/a", revision=first)
        assert db.get("k/a", revision=first) == b"1"
        assert [change.value for change in db.history("k/a")] == [b"2", b"1"]


@pytest.fixture
def keyed(make_cluster):
    return make_cluster(1, with_keys=True).start()


def credentials_of(cluster, name, *options):
    run = cluster.command("user", "add", name, *options)
    assert run.returncode == 0, run.stderr
    file = cluster.root / f"{name}.credentials"
    file.touch(0o600)
    file.write_text(run.stdout)
    return file


def assert_denied(front, method, **request):
    with pytest.raises(EtcdError) as raised:
        front.call(method, **request)
    assert (raised.value.code, raised.value.message) == (7, "etcdserver: permission denied")


def test_a_front_has_the_prefix_of_its_user_and_writes_under_that_name(keyed, make_front):
    user = credentials_of(keyed, "kube", "--role", "write", "--prefix", "app/")
    front = make_front(keyed, credentials=user)
    assert keyed.command("put", "secret", "1").returncode == 0
    lease = front.call("lease/grant", TTL=600)["ID"]
    revision = front.call("kv/put", key=b"app/a", value=b"1", lease=lease)["header"]["revision"]
    assert front.call("kv/range", key=b"app/", range_end=b"app0")["count"] == 1
    assert front.call("maintenance/status")["header"]["revision"] == revision
    with front.watch(key=b"app/", range_end=b"app0", start_revision=revision) as answers:
        assert next(answers)["created"]
        assert next(answers)["events"][0]["kv"]["value"] == b"1"
    (change,) = keyed.json("history", "app/a")["changes"]
    assert (change["user"], change["revision"]) == ("kube", revision)

    assert_denied(front, "kv/put", key=b"secret")
    assert_denied(front, "kv/range", key=b"secret")
    assert_denied(front, "kv/range", key=b"secret", revision=revision)
    assert_denied(front, "kv/range", key=b"app/", range_end=b"\0", count_only=True)
    assert_denied(front, "kv/deleterange", key=b"a", range_end=b"z")
    assert_denied(front, "kv/txn", compare=[{"key": b"secret", "version": 1}])
    nested = {"request_txn": {"success": [{"request_range": {"key": b"secret"}}]}}
    assert_denied(front, "kv/txn", failure=[nested])
    with front.watch(key=b"secret", start_revision=1) as answers:
        refusal = next(answers)
        assert refusal["canceled"] and "permission denied" in refusal["cancel_reason"]
    assert keyed.command("get", "secret").stdout.strip() == "1"


def test_a_front_of_a_reader_changes_nothing(keyed, make_front):
    front = make_front(keyed, credentials=credentials_of(keyed, "viewer", "--role", "read"))
    assert keyed.command("put", "a", "1").returncode == 0
    found = front.call("kv/range", key=b"a")
    assert found["kvs"][0]["value"] == b"1"
    assert front.call("kv/txn", success=[{"request_range": {"key": b"a"}}])["succeeded"]
    assert_denied(front, "kv/put", key=b"a")
    assert_denied(front, "kv/deleterange", key=b"a")
    assert_denied(front, "lease/grant", TTL=5)
    assert_denied(front, "kv/compaction", revision=found["header"]["revision"])


def test_what_is_not_implemented_names_the_command_for_it(front, connect):
    etcd = connect(front)
    for method, command in {
        "Cluster/MemberAdd": "member|join",
        "Cluster/MemberRemove": "member",
        "Cluster/MemberUpdate": "member",
    }.items():
        assert re.match(f"UNIMPLEMENTED: .*paxledger ({command})", etcd.refusal(method)), method
    with pytest.raises(EtcdError, match="paxledger member") as raised:
        front.call("cluster/member/add")
    assert (raised.value.code, raised.value.status) == (12, 501)
