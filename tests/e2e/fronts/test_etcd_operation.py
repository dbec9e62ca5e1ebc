"""The front runs as etcd is run: options, probes, metrics, members and alarms."""

import contextlib
import re

import grpc
import pytest
from aetcd.rpc import rpc_pb2

from etcd_front import Gateway
from fronts.test_etcd_up import USAGE, add_fronts  # noqa: F401
from ports import PortBlock
from waiting import scaled, wait_until


@pytest.fixture
def spare():
    with contextlib.closing(PortBlock()) as ports:
        yield lambda: Gateway(ports.take())


def restart(front, *options):
    front.stop()
    front.arguments[4:] = options
    front.start()


def channel(front, authority=None):
    options = {"grpc.enable_http_proxy": 0, "grpc.default_authority": authority or front.address}
    return grpc.insecure_channel(front.address, tuple(options.items()))


@pytest.mark.quick
def test_it_takes_the_options_and_variables_of_etcd(front, spare, monkeypatch):
    second, metrics = spare(), spare()
    monkeypatch.setenv("ETCD_LISTEN_CLIENT_URLS", f"{front.url},{second.url}")
    monkeypatch.setenv("ETCD_MAX_TXN_OPS", "3")
    monkeypatch.setenv("ETCD_MAX_REQUEST_BYTES", "2097152")
    monkeypatch.setenv("ETCD_CLIENT_CERT_AUTH", "false")
    monkeypatch.setenv("ETCD_DISCOVERY_PASSWORD", "hunter2")
    others = ("--data-dir", "/x", "--peer-client-cert-auth=true", "--peer-auto-tls", "--name=a")
    restart(front, "--max-txn-ops=1000", f"--listen-metrics-urls={metrics.url}", *others)
    puts = [{"request_put": {"key": b"%d" % number}} for number in range(1001)]
    second.call("kv/txn", success=puts[1:])
    assert "too many operations" in second.refusal("kv/txn", success=puts)
    front.call("kv/put", key=b"k", value=bytes(2**21 - 100))
    assert front.refusal("kv/put", key=b"k", value=bytes(2**21)) == "request is too large"
    paths = ("/metrics", "/health", "/livez", "/readyz", "/version", "/v3/kv/range", "/readyz/x")
    assert [metrics.http(path, "{}")[0] for path in paths] == [200] * 4 + [404] * 3
    with channel(metrics) as link, pytest.raises(grpc.RpcError, match="only metrics"):
        link.unary_unary("/etcdserverpb.KV/Range")(b"\n\1k")
    log = front.log_text()
    assert "ignores --data-dir" in log and "hunter2" not in log


@pytest.mark.parametrize(
    ("variable", "value", "said"),
    [
        ("LISTEN_CLIENT_URLS", "http://0.0.0.0:1", "--insecure"),
        ("LISTEN_CLIENT_URLS", "https://127.0.0.1:1", "needs --cert-file"),
        ("LISTEN_METRICS_URLS", "unix://x", "expected a URL"),
        ("MAX_TXN_OPS", "many", "whole number"),
        ("MAX_REQUEST_BYTES", "10485760", "from 1 to 2097152"),
        ("TLS_MIN_VERSION", "TLS1.4", "TLS1.2 or TLS1.3"),
        ("ROOT_PASSWORD", "hunter2", "--require-auth"),
    ],
)
def test_it_does_not_start_with_a_bad_setting(make_cluster, make_front, variable, value, said):
    run = make_cluster(1).command("etcd", environment={f"ETCD_{variable}": value})
    assert run.returncode == USAGE and said in run.stderr


def test_up_passes_options_but_no_variables(make_cluster, add_fronts, monkeypatch):  # noqa: F811
    monkeypatch.setenv("ETCD_MAX_TXN_OPS", "many")
    cluster = make_cluster(1)
    front = Gateway(*add_fronts(cluster, 1, settings="etcd: {options: [--max-request-bytes=99]}\n"))
    cluster.json("up")
    assert front.refusal("kv/put", key=bytes(100)) == "request is too large"


def test_metrics_and_the_health_service_follow_the_cluster(make_cluster, make_front):
    cluster = make_cluster(3).start()
    front = make_front(cluster, f"--timeout={scaled(2):g}s")

    def metric(pattern):
        return sum(map(float, re.findall(rf"^{pattern}\S* (.+)", front.http("/metrics")[1], re.M)))

    front.call("kv/put", key=b"a")
    front.refusal("kv/put")
    assert metric('grpc_server_handled_total{grpc_code="InvalidArgument",grpc_method="Put"') == 1
    assert metric('grpc_server_handling_seconds_count{grpc_method="Put"') == 2
    wait_until("it counts keys", lambda: metric("etcd_debugging_mvcc_keys_total") == 1)
    for path, method in ("lock/lock", "Lock"), ("election/campaign", "Campaign"):
        front.call(path, name=method.encode())
        assert metric(f'grpc_server_handled_total{{grpc_code="OK",grpc_method="{method}"') == 1
        assert metric(f'grpc_server_handling_seconds_count{{grpc_method="{method}"') == 0
    wait_until("it has syncs", lambda: metric('etcd_disk_wal_fsync_duration_seconds_sum{\\w+="3"'))
    assert 0 < metric("etcd_mvcc_db_total_size_in_bytes") < metric("etcd_server_quota_backend")
    changes = metric("etcd_server_leader_changes_seen_total")
    with channel(front) as link:
        check = link.unary_unary("/grpc.health.v1.Health/Check")
        watch = link.unary_stream("/grpc.health.v1.Health/Watch")(b"", timeout=scaled(90))
        assert check(b"") == next(watch) == b"\x08\x01"
        with pytest.raises(grpc.RpcError, match="unknown service"):
            check(b"\n\1x")
        leader = cluster.leader()
        leader.kill()
        wait_until("it sees that", lambda: metric("etcd_server_leader_changes_seen") > changes)
        cluster.others(leader)[0].kill()
        assert next(watch) == check(b"") == b"\x08\x02"
        front.refusal("kv/put", key=b"a")
        assert metric("etcd_server_proposals_failed_total") == 1
        leader.start()
        assert next(watch) == b"\x08\x01"


def test_fronts_agree_on_members_hashes_and_alarms(make_store):
    one, other = fronts = make_store(nodes=1).servers
    urls = ",".join(f"http://localhost:{each.port}" for each in fronts)
    for front in fronts:
        restart(front, "--listen", front.address, "--advertise-client-urls", urls)
    ids = [each.call("maintenance/status")["header"]["member_id"] for each in fronts]
    assert [each["ID"] for each in other.call("cluster/member/list")["members"]] == ids

    one.call("kv/put", key=b"a")
    first = one.call("maintenance/hash")["hash"]
    one.call("kv/put", key=b"a")
    assert other.call("maintenance/hashkv", revision=2)["hash"] == first
    assert other.call("maintenance/hashkv")["hash"] != first

    for name, refusal, ready in (("NOSPACE", "space exceeded", 200), ("CORRUPT", "corrupt", 503)):
        alarm = {"memberID": 7, "alarm": name}
        one.call("maintenance/alarm", action="ACTIVATE", **alarm)
        assert refusal in other.refusal("kv/put", key=b"a")
        assert other.call("maintenance/status")["errors"] == [f"memberID:7 alarm:{name}"]
        paths = ("/health", f"/health?exclude={name}", "/readyz")
        assert [other.http(path)[0] for path in paths] == [503, 200, ready]
        assert one.call("maintenance/alarm", action="DEACTIVATE", **alarm)["alarms"] == [alarm]
        other.call("kv/put", key=b"a")
    assert "[+]serializable_read ok" in other.http("/livez?verbose")[1]


def test_any_authority_gets_a_usable_member(front):
    for authority in (f"#initially=[{front.url}]", front.url, "127.0.0.1"):
        with channel(front, authority) as link:
            listed = link.unary_unary("/etcdserverpb.Cluster/MemberList")(b"")
        assert rpc_pb2.MemberListResponse.FromString(listed).members[0].clientURLs == [front.url]
