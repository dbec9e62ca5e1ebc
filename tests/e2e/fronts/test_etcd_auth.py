"""Users of etcd at several fronts. tests/etcd/test_random_rights.py compares them with etcd."""

import os
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import pytest
from aetcd.rpc import rpc_pb2

import paxledger
from etcd_front import EtcdError
from fronts.test_etcd_database import credentials_of
from fronts.test_etcd_tls import Authority
from recovery.test_backup import back_up
from waiting import scaled, wait_until

QUICK = "--bcrypt-cost=4"
SHOP = {"key": b"shop/", "range_end": b"shop0"}


@pytest.fixture
def keyed(make_cluster):
    return make_cluster(1, with_keys=True).start()


@pytest.fixture
def pair(keyed, make_front):
    user = credentials_of(keyed, "front-1", "--role", "write")
    return [make_front(keyed, QUICK, credentials=user) for _ in range(2)]


@pytest.mark.quick
def test_each_call_sees_what_another_front_has_just_changed(pair):
    one, other = pair
    one.add_user("alice", b"shop/")
    root = one.enable_auth()
    assert other.refusal("kv/put", key=b"shop/a") == "user name is empty"
    alice = other.with_token(one.log_in("alice").headers["authorization"])
    lease = alice.call("lease/grant", TTL=600)["ID"]
    revision = alice.call("kv/put", key=b"shop/a", lease=lease)["header"]["revision"]
    for method, request in [
        ("kv/put", {"key": b"shop/b"}),
        ("kv/put", {"key": b"shop/b", "prev_kv": True}),
        ("kv/put", {"key": b"shop/b", "ignore_value": True}),
        ("kv/deleterange", {"key": b"shop/b"}),
        ("kv/range", SHOP),
        ("kv/range", {**SHOP, "serializable": True}),
        ("kv/range", {**SHOP, "revision": revision}),
        ("kv/txn", {"success": [{"request_txn": {"failure": [{"request_range": SHOP}]}}]}),
        ("lock/lock", {"name": b"shop/lock", "lease": lease}),
        ("lease/keepalive", {"ID": lease}),
        ("lease/timetolive", {"ID": lease, "keys": True}),
        ("lease/revoke", {"ID": lease}),
    ]:
        before = root.call("auth/user/revoke", name="alice", role="alice")["header"]["revision"]
        assert alice.refusal(method, **request) == "permission denied", method
        assert (
            root.call("auth/user/grant", user="alice", role="alice")["header"]["revision"] == before
        )
        alice.call(method, **request)
    root.call("auth/user/revoke", name="alice", role="alice")
    with alice.watch(**SHOP) as answers:
        assert next(answers)["cancel_reason"].endswith("permission denied")


def test_changes_of_accounts_and_writes_lose_nothing_beside_each_other(store):
    pair = store.servers
    pair[1].stop()
    pair[1].arguments[2:4] = ["--endpoint", store.cluster.others(store.leader())[0].endpoint]
    pair[1].start()

    def add(number):
        pair[number % 2].call("auth/user/add", name=f"u{number}", options={"no_password": True})
        pair[number % 2].call("kv/put", key=b"k", prev_kv=number % 3 == 0)

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(add, range(40)))
    assert len(pair[0].call("auth/user/list")["users"]) == 40
    assert pair[1].call("kv/range", key=b"k")["kvs"][0]["version"] == 40


def test_parallel_changes_of_accounts_take_one_command_each(keyed, make_front, connect):
    link = connect(make_front(keyed))
    calls = [link.begin("Auth/RoleAdd", name=f"role-{number % 40}") for number in range(50)]
    refusals = [each.exception().details() for each in calls if each.exception()]
    assert refusals == ["etcdserver: role name already exists"] * 10
    with paxledger.Client(keyed.config) as db:
        kinds = [each.kind for block in db.chain() for each in block.operations]
    assert kinds.count("configure_fronts") == 40


def test_all_keys_of_a_large_lease_are_checked(keyed, make_front):
    front = make_front(keyed, QUICK)
    front.add_user("alice", b"shop/")
    front.call("auth/role/grant", name="alice", perm={"permType": "READWRITE", "key": b"till"})
    root, alice = front.enable_auth(), front.log_in("alice")
    lease = alice.call("lease/grant", TTL=600)["ID"]
    keys = [*(b"shop/%04000d" % number for number in range(599)), b"till"]
    for first in range(0, len(keys), 100):
        puts = [{"request_put": {"key": key, "lease": lease}} for key in keys[first : first + 100]]
        alice.call("kv/txn", success=puts)
    assert alice.call("lease/keepalive", ID=lease)["result"]["TTL"] == 600
    assert alice.call("lease/timetolive", ID=lease, keys=True)["keys"] == keys
    assert alice.call("lease/leases")["leases"] == [{"ID": lease}]
    for foreign in (b"shop0", b"vault"):
        root.call("kv/put", key=foreign, lease=lease)
        for method in ("lease/keepalive", "lease/revoke"):
            assert alice.refusal(method, ID=lease) == "permission denied"
        root.call("kv/deleterange", key=foreign)
    alice.call("lease/revoke", ID=lease)


def test_only_a_flood_of_wrong_passwords_is_checked_at_a_low_priority(keyed, make_front, connect):
    if os.nice(0) >= 10:
        pytest.skip("the tests have a low priority themselves")
    front = make_front(keyed, "--bcrypt-cost=8")

    def ticks_at_low_priority():
        files = Path(f"/proc/{front.pid}/task").glob("*/stat")
        threads = [file.read_text().rpartition(")")[2].split() for file in files]
        return sum(int(each[11]) for each in threads if int(each[16]) > os.nice(0))

    front.enable_auth()
    for _ in range(5):
        front.refusal("auth/authenticate", name="root", password="typo")
        front.log_in("root")
    assert ticks_at_low_priority() == 0
    link = connect(front)
    wrong = [link.begin("Auth/Authenticate", name="root", password="no") for _ in range(14)]
    assert all(each.exception() for each in wrong)
    assert ticks_at_low_priority() > 0


def test_a_token_outlasts_its_front_but_no_password_and_no_disabling(pair):
    front = pair[0]
    front.add_user("anna", b"shop/")
    root, anna = front.enable_auth(), front.log_in("anna")
    front.stop()
    front.start()
    token = anna.headers["authorization"]
    front.with_token(f"Bearer {token}").call("kv/range", **SHOP)
    for forged in (
        token.replace(b"anna".hex(), b"root".hex()),
        token + "0",
        token[1:],
        ".",
        "x" * 5000,
    ):
        assert front.with_token(forged).refusal("kv/range", **SHOP) == "invalid auth token"
    for wrong in ("", "secret\0", "secret" * 1000):
        assert "failed" in front.refusal("auth/authenticate", name="anna", password=wrong)
    root.call("auth/user/changepw", name="anna", password="secret")
    assert anna.refusal("kv/range", **SHOP) == "invalid auth token"
    root.call("auth/disable")
    root.call("auth/enable")
    assert root.refusal("kv/range", **SHOP) == "invalid auth token"


def test_a_token_lasts_while_it_is_used(keyed, make_front):
    ttl = scaled(2)
    front = make_front(keyed, QUICK, f"--auth-token-ttl={ttl:g}")
    front.add_user("alice")
    used, unused = front.enable_auth(), front.log_in("alice")
    until = time.monotonic() + ttl + 1.1
    wait_until("its time is over", lambda: used.call("auth/status") and time.monotonic() > until)
    assert unused.refusal("auth/status") == "invalid auth token"
    used.call("kv/put", key=b"a")


def test_the_history_names_the_client_and_the_undo_finds_it(keyed, pair):
    for name in ("alice", "bob"):
        pair[0].add_user(name, b"shop/")
    since = pair[0].enable_auth().call("auth/status")["header"]["revision"]
    for name in ("alice", "bob"):
        pair[1].log_in(name).call("kv/put", key=f"shop/{name}".encode(), value=b"1")
    changes = keyed.json("history", "--prefix", "shop/")["changes"]
    assert [each["user"] for each in changes] == ["bob via front-1", "alice via front-1"]
    keyed.json("undo", "--user", "alice", "--since", since, "--yes")
    for user in ("alcie", "root"):
        refused = keyed.command("undo", "--user", user, "--since", since, "--yes")
        assert refused.returncode == 1 and "found no change by" in refused.stderr, refused
    assert keyed.json("scan", "--count")["count"] == 1
    keyed.json("undo", "--user", "front-1", "--since", since, "--yes")
    assert keyed.json("scan", "--count")["count"] == 0
    assert "$2a$" not in keyed.command("log").stdout
    keyed.verify()
    with paxledger.Client(keyed.config) as db:
        clients = [each.client for block in db.chain() for each in block.operations]
    assert list(filter(None, clients)) == [b"alice", b"bob"]


def test_any_name_stays_text(keyed, pair):
    name = "\x1b[2J\n" + "é" * 120
    pair[0].add_user(name, b"shop/")
    pair[0].enable_auth()
    pair[1].log_in(name).call("kv/put", key=b"shop/a")
    with paxledger.Client(keyed.config) as db:
        assert [each.user for each in db.history("shop/a")] == [f"{name[:66]} via front-1"]
    for command in ("history shop/a", "history shop/a --verify", "diff --since 0", "log"):
        run = keyed.command(*command.split())
        assert "via front-1" in run.stdout and "\x1b" not in run.stdout, run.stderr


def test_a_certificate_names_its_client(keyed, make_front, tmp_path):
    authority = Authority(tmp_path, "authority")
    certificate, key = authority.issue("front")
    own = authority.issue("kube-apiserver")
    front = make_front(
        keyed,
        *(QUICK, "--cert-file", certificate, "--key-file", key, "--client-cert-auth"),
        *("--trusted-ca-file", authority.certificate),
        tls=authority.context(own),
    )
    front.call("kv/put", key=b"shop/a")
    assert keyed.json("history", "shop/a")["changes"][0]["user"] == "kube-apiserver via node 1"
    front.add_user("kube-apiserver", b"shop/")
    front.enable_auth()
    assert front.refusal("kv/put", key=b"shop/a") == "user name is empty"
    files = (each.read_bytes() for each in (authority.certificate, own[1], own[0]))
    options = [("grpc.enable_http_proxy", 0)]
    with grpc.secure_channel(front.address, grpc.ssl_channel_credentials(*files), options) as link:
        put = link.unary_unary("/etcdserverpb.KV/Put", rpc_pb2.PutRequest.SerializeToString)
        put(rpc_pb2.PutRequest(key=b"shop/b"))
        with pytest.raises(grpc.RpcError, match="permission denied"):
            put(rpc_pb2.PutRequest(key=b"other"))


def test_wrong_passwords_wait_behind_everybody_else(front, connect):
    front.add_user("alice", b"shop/")
    root, guesser = front.enable_auth(), connect(front)
    wrong = [guesser.begin("Auth/Authenticate", name="root", password="no") for _ in range(1000)]
    assert "authentication failed" in wrong[0].exception().details()
    root.call("kv/put", key=b"a")
    front.log_in("alice").call("kv/put", key=b"shop/a")
    front.log_in("root")
    assert sum(each.done() for each in wrong) < 500


@pytest.mark.parametrize("event", ["restore", "recover"])
def test_a_new_cluster_keeps_users_and_roles_but_no_alarms(make_cluster, make_front, event):
    cluster = make_cluster(3).start()
    front = make_front(cluster, QUICK)
    front.add_user("alice", b"shop/")
    front.enable_auth().call("maintenance/alarm", action="ACTIVATE", alarm="CORRUPT")
    backup = back_up(cluster)
    front.stop()
    cluster.wait_same_heads()
    cluster.stop()
    if event == "recover":
        for node in cluster.nodes[1:]:
            node.wipe()
        cluster.json("recover", "--yes")
    else:
        shutil.rmtree(cluster.data_dir)
        cluster.json("restore", backup)
    front.start()
    assert front.refusal("kv/range", **SHOP) == "user name is empty"
    front.log_in("alice").call("kv/put", key=b"shop/a")


def test_a_front_with_a_prefix_has_users_of_its_own(keyed, pair, make_front):
    tenant, reader = (
        make_front(keyed, QUICK, credentials=credentials_of(keyed, *user))
        for user in (("shop", "--role", "write", "--prefix", "shop/"), ("look", "--role", "read"))
    )
    keyed.json("user", "accounts", "look", "--open", "--yes")
    own_root = tenant.enable_auth()
    assert "users" not in pair[0].call("auth/user/list")
    assert reader.refusal("auth/role/add", name="r") == "permission denied"
    pair[0].enable_auth()
    own_root.call("kv/put", key=b"shop/a")
    assert own_root.refusal("kv/put", key=b"other") == "permission denied"
    for token in (each.headers["authorization"] for each in (own_root, reader.log_in("root"))):
        assert pair[0].with_token(token).refusal("kv/put", key=b"k") == "invalid auth token"
    with (
        paxledger.Client(keyed.root / "shop.credentials") as db,
        pytest.raises(paxledger.Unauthorized),
    ):
        db.get_many([b"\xffpaxledger/state/fronts/"])
    with pytest.raises(EtcdError, match="name is empty"), pair[1].stream("maintenance/snapshot"):
        pass
