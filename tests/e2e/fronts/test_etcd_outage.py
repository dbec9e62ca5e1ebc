"""What a server answers without a majority."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from etcd_stores import REAL_ETCD
from waiting import scaled, wait_until


@pytest.mark.quick
def test_without_a_majority_it_answers_what_one_member_knows(make_store):
    store = make_store(*([] if REAL_ETCD else [f"--timeout={scaled(2):g}s"]), fronts=1)
    server = store.servers[0]
    server.call("kv/put", key=b"k", value=b"v")
    if not REAL_ETCD:
        store.cluster.wait_same_heads()
    for node in store.nodes[1:]:
        node.kill()
    wait_until("it knows", lambda: "NO LEADER" in server.http("/health")[1], 30)

    local = {"key": b"k", "serializable": True}
    assert server.call("kv/range", **local)["count"] == 1
    assert server.call("kv/txn", success=[{"request_range": local}])["succeeded"]
    assert server.call("maintenance/status")["errors"] == ["etcdserver: no leader"]
    assert server.call("maintenance/hashkv")["hash_revision"] == 2
    assert server.call("cluster/member/list")["members"]
    assert "\netcd_server_has_leader 0\n" in server.http("/metrics")[1]
    for path in ("/health?serializable=true", "/readyz?exclude=linearizable_read", "/livez"):
        assert server.http(path)[0] == 200
    with server.stream("maintenance/snapshot") as pieces:
        assert sum(len(each["blob"]) for each in pieces) % 512 == 32
    waiting = {
        "kv/range": {"key": b"k"},
        "kv/put": {"key": b"other"},
        "lease/grant": {"TTL": 5},
        "maintenance/alarm": {},
        "auth/status": {},
        "cluster/member/list": {"linearizable": True},
    }
    with ThreadPoolExecutor(len(waiting)) as pool:
        refusals = pool.map(lambda each: server.refusal(each, **waiting[each]), waiting)
        # etcd has a second text, for a write that it could not even propose.
        assert set(refusals) - {REAL_ETCD and "context deadline exceeded"} == {"request timed out"}
    server.headers = {"grpc-metadata-hasleader": "true"}
    assert server.refusal("kv/put", key=b"k") == "no leader"
    server.headers = {}

    with server.watch(key=b"k") as answers:
        assert next(answers)["created"]
        store.nodes[1].start()
        server.wait_healthy()
        server.call("kv/put", key=b"k", value=b"again")
        assert next(answers)["events"][0]["kv"]["value"] == b"again"
