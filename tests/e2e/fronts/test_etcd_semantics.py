"""What clients of etcd rely on in watches, leases and large ranges, also across servers."""

from __future__ import annotations

import grpc
import pytest

from etcd_front import EtcdError
from etcd_grpc import error_text
from waiting import wait_until

COMPACTED = "etcdserver: mvcc: required revision has been compacted"


@pytest.mark.quick
def test_filters_and_previous_values(server, connect):
    etcd = connect(server)
    puts = etcd.watch(key=b"a", filters=["NODELETE"], prev_kv=True)
    deletes = etcd.watch(key=b"a", range_end=b"\0", filters=["NOPUT"])
    etcd.call("KV/Put", key=b"a", value=b"1")
    etcd.call("KV/Put", key=b"a", value=b"2")
    etcd.call("KV/Put", key=b"ab")
    etcd.call("KV/DeleteRange", key=b"a", range_end=b"b")
    etcd.call("KV/Put", key=b"a", value=b"3")
    assert [
        (event.kv.value, event.kv.version, event.HasField("prev_kv") and event.prev_kv.value)
        for event in puts.events(3)
    ] == [(b"1", 1, False), (b"2", 2, b"1"), (b"3", 1, False)]
    assert [
        (event.type, event.kv.key, event.kv.mod_revision, event.HasField("prev_kv"))
        for event in next(deletes).events
    ] == [(1, b"a", 5, False), (1, b"ab", 5, False)]


def test_a_watch_starts_in_the_past_or_in_the_future(server, connect):
    etcd = connect(server)
    future = etcd.watch(key=b"a", start_revision=30)
    for _ in range(20):
        etcd.call("KV/Put", key=b"a")
    past = etcd.watch(key=b"a", start_revision=10, prev_kv=True)
    for _ in range(20):
        etcd.call("KV/Put", key=b"a")
    assert [(event.prev_kv.mod_revision, event.kv.mod_revision) for event in past.events(32)] == [
        (revision - 1, revision) for revision in range(10, 42)
    ]
    assert [event.kv.mod_revision for event in future.events(12)] == list(range(30, 42))


def test_watches_of_a_stream_are_confirmed_in_the_order_of_their_requests(server, connect):
    etcd = connect(server)
    etcd.call("KV/Put", key=b"other")
    stream = etcd.open("Watch/Watch", hasleader="true")
    for number in range(60):
        stream.send(create_request={"key": b"%d" % number, "start_revision": number % 3})
    assert [next(stream).watch_id for _ in range(60)] == list(range(60))
    etcd.call("KV/Put", key=b"41")
    response = next(stream)
    assert (response.watch_id, response.events[0].kv.key) == (41, b"41")


def test_progress_follows_writes_to_other_keys(make_store, connect):
    store = make_store("--watch-progress-notify-interval", "200ms", nodes=1, fronts=1)
    etcd = connect(store.servers[0])
    periodic = etcd.watch(key=b"quiet", progress_notify=True, watch_id=5)
    asked = etcd.watch(key=b"quiet")
    revision = etcd.call("KV/Put", key=b"other").header.revision
    response = next(one for one in periodic if one.header.revision == revision)
    assert (response.watch_id, len(response.events)) == (5, 0)
    asked.send(progress_request={})
    response = next(asked)
    assert (response.watch_id, response.header.revision) == (-1, revision)


def test_a_large_revision_comes_in_fragments_only_on_request(server, connect):
    etcd = connect(server)
    keys = [b"big0", b"big1", b"big2"]
    for key in keys:
        etcd.call("KV/Put", key=key, value=bytes(1_200_000))
    whole = etcd.watch(key=b"big", range_end=b"bih", prev_kv=True)
    cut = etcd.watch(key=b"big", range_end=b"bih", prev_kv=True, fragment=True)
    etcd.call("KV/DeleteRange", key=b"big", range_end=b"bih")
    response = next(whole)
    assert ([event.kv.key for event in response.events], response.fragment) == (keys, False)
    for key in keys:
        response = next(cut)
        (event,) = response.events
        assert (event.kv.key, len(event.prev_kv.value)) == (key, 1_200_000)
        assert response.fragment == (key != keys[-1])


def test_large_ranges_are_whole_paged_or_streamed(server, connect):
    etcd = connect(server)
    keys = [b"k/%05d" % number for number in range(12_000)]
    for first in range(0, len(keys), 120):
        puts = [{"request_put": {"key": key, "value": bytes(400)}} for key in keys[first:][:120]]
        revision = etcd.call("KV/Txn", success=puts).header.revision
    everything = {"key": b"k/", "range_end": b"k0"}
    whole = etcd.call("KV/Range", **everything)
    assert ([entry.key for entry in whole.kvs], whole.more) == (keys, False)

    stream = etcd.open("KV/RangeStream")
    stream.send(**everything)
    stream.end_requests()
    *chunks, last = (response.response_range for response in stream)
    assert [entry for chunk in (*chunks, last) for entry in chunk.kvs] == list(whole.kvs)
    assert (last.header.revision, last.count, last.more) == (revision, len(keys), False)
    assert chunks and not any(chunk.count or chunk.HasField("header") for chunk in chunks)

    newest = etcd.call("KV/Range", **everything, sort_target="MOD", sort_order="DESCEND", limit=1)
    assert (newest.kvs[0].mod_revision, newest.count) == (revision, len(keys))

    assert etcd.call("KV/DeleteRange", key=keys[100], range_end=keys[200]).deleted == 100
    start = b"k/"
    for first in range(0, len(keys), 5000):
        page = etcd.call("KV/Range", key=start, range_end=b"k0", limit=5000, revision=revision)
        assert [entry.key for entry in page.kvs] == keys[first:][:5000]
        assert (page.count, page.more) == (len(keys) - first, first + 5000 < len(keys))
        assert page.header.revision == revision + 1
        start = page.kvs[-1].key + b"\0"


def test_a_lease_expires_with_all_its_keys_in_one_revision(server, connect):
    etcd = connect(server)
    watch = etcd.watch(key=b"k", range_end=b"l", filters=["NOPUT"])
    lease = etcd.call("Lease/LeaseGrant", TTL=3).ID
    keys = [b"k%03d" % number for number in range(100)]
    etcd.call("KV/Txn", success=[{"request_put": {"key": key, "lease": lease}} for key in keys])
    etcd.call("KV/Put", key=keys[0], value=b"new", ignore_lease=True)
    assert sorted(etcd.call("Lease/LeaseTimeToLive", ID=lease, keys=True).keys) == keys
    events = next(watch).events
    assert [(event.kv.key, event.kv.mod_revision) for event in events] == [(key, 4) for key in keys]
    assert etcd.call("Lease/LeaseTimeToLive", ID=lease).TTL == -1
    assert not etcd.call("Lease/LeaseLeases").leases


def test_servers_share_keys_leases_and_compactions(store):
    one, other = store.servers[:2]
    lease = one.call("lease/grant", TTL=600)["ID"]
    other.call("kv/put", key=b"a", value=b"1", lease=lease)
    one.call("kv/put", key=b"b")
    assert one.call("kv/range", key=b"a")["kvs"][0]["lease"] == lease
    assert other.call("lease/keepalive", ID=lease)["result"]["TTL"] == 600
    assert other.call("lease/timetolive", ID=lease, keys=True)["keys"] == [b"a"]
    with pytest.raises(EtcdError, match="lease already exists"):
        other.call("lease/grant", ID=lease, TTL=5)
    assert other.call("lease/revoke", ID=lease)["header"]["revision"] == 4
    assert "kvs" not in one.call("kv/range", key=b"a")

    assert other.call("kv/range", key=b"a", revision=2)["count"] == 1
    assert one.call("kv/compaction", revision=3)["header"]["revision"] == 4
    for again in (False, True):
        with pytest.raises(EtcdError, match=COMPACTED):
            other.call("kv/range", key=b"a", revision=2)
        with pytest.raises(EtcdError, match=COMPACTED):
            other.call("kv/compaction", revision=3)
        with other.watch(key=b"a", start_revision=2) as answers:
            assert next(answers)["created"]
            assert next(answers)["compact_revision"] == 3
        if not again:
            other.kill()
            other.start()

    headers = [server.call("kv/range", key=b"a")["header"] for server in (one, other)]
    assert headers[0]["cluster_id"] == headers[1]["cluster_id"]
    assert headers[0]["revision"] == headers[1]["revision"] == 4


def test_without_a_leader_only_streams_that_ask_for_one_end(store, connect):
    server = store.servers[0]
    etcd = connect(server)
    patient = etcd.watch(key=b"a")
    strict = etcd.open("Watch/Watch", hasleader="true")
    strict.send(create_request={"key": b"a"})
    assert next(strict).created
    for node in store.nodes[1:]:
        node.kill()
    with pytest.raises(grpc.RpcError) as raised:
        next(strict)
    assert error_text(raised.value) == "UNAVAILABLE: etcdserver: no leader"
    assert server.http("/health")[0] == 503

    store.nodes[1].start()
    wait_until("the store serves again", server.healthy, 30)
    etcd.call("KV/Put", key=b"a", value=b"1")
    assert patient.events(1)[0].kv.value == b"1"
