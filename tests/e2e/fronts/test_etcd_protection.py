"""A front never opens by accident: see "When rights can change" in docs/reference/security.md.

Other files test its rows on settings (test_etcd_options.py), releases (test_last_release.py), the
keys of nodes (test_keys.py, test_machines.py) and tokens for `join` (test_backup.py).
"""

import shutil
from datetime import datetime, timezone
from types import SimpleNamespace

import pytest

import paxledger
from cluster import ROOT
from fronts.test_etcd_auth import QUICK, keyed  # noqa: F401
from fronts.test_etcd_database import credentials_of
from recovery.test_backup import back_up
from waiting import wait_until

USAGE, REFUSED = 2, 6
KEY = b"shop/secret"


class Site:
    """A cluster with keys, and its administrator."""

    def __init__(self, cluster, make_front):
        self.cluster, self._make_front = cluster, make_front

    def add_front(self, name, prefix="shop/", role="write"):
        credentials_of(self.cluster, name, "--role", role, f"--prefix={prefix}" if prefix else "--")
        return self.start_front(name)

    def start_front(self, name):
        """With credentials that name the present cluster."""
        file, nodes = (
            self.cluster.root / f"{name}.credentials",
            self.cluster.data_dir / "nodes.yaml",
        )
        if nodes.exists():
            secret = next(line for line in file.read_text().splitlines() if line[:7] == "secret:")
            file.write_text(f"{secret}\n{nodes.read_text()}")
        return listening(self._make_front(self.cluster, QUICK, credentials=file, wait=False))

    def accounts(self, *words, code=0):
        return self.cluster.json("user", "accounts", *words, code=code)

    def removed(self):
        return [each for each in self.accounts()["accounts"] if each["removed"]]

    def await_records(self, count):
        with paxledger.Client(self.cluster.config) as db:
            prefix = b"\xffpaxledger/state/owner/"
            wait_until("the fronts have registered", lambda: len(list(db.scan(prefix))) == count)


@pytest.fixture
def site(keyed, make_front):  # noqa: F811
    return Site(keyed, make_front)


def listening(front):
    wait_until("the front listens", lambda: front.http("/livez"))
    return front


def protect(front):
    front.call("kv/put", key=KEY, value=b"s")
    front.add_user("alice", b"shop/")
    return front.enable_auth()


def states(result):
    return {each["name"]: each["authentication"] for each in result["etcd"] if not each["removed"]}


def assert_protected(front):
    assert front.refusal("kv/range", key=KEY) == "user name is empty"
    assert front.log_in("alice").call("kv/range", key=KEY)["kvs"]


def assert_locked(front, advice="paxledger user accounts"):
    for method, request in [
        ("kv/range", {"key": KEY}),
        ("kv/range", {"key": KEY, "serializable": True}),
        ("kv/put", {"key": KEY}),
        ("lease/leases", {}),
        ("lease/keepalive", {"ID": 1}),
        ("election/leader", {"name": b"shop"}),
        ("auth/user/add", {"name": "root", "password": "mine"}),
    ]:
        assert advice in front.refusal(method, **request), method
    assert not front.healthy()
    wait_until("the front logs the advice", lambda: advice in front.log_text())


def restore(cluster, backup, *options):
    cluster.stop()
    cluster.command("down")
    cluster.node(1).wipe()
    return cluster.json("restore", backup, *options)


def back_up_history(cluster):
    file = cluster.root / "all.backup"
    cluster.json("backup", file, "--history")
    return file


@pytest.mark.parametrize(
    ("name", "prefix"), [("shop", "shop/"), ("beside", "shop/"), ("wider", "")]
)
@pytest.mark.quick
def test_new_credentials_are_locked_until_they_adopt_the_accounts(site, connect, name, prefix):
    old = site.add_front("shop")
    root = protect(old)
    lease = root.call("lease/grant", TTL=600)["ID"]
    if name == "shop":
        old.stop()
        assert "alice, root" in site.cluster.command("user", "remove", "shop").stdout
    new = site.add_front(name, prefix)
    assert_locked(new)
    assert "FAILED_PRECONDITION" in connect(new).refusal("Watch/Watch", create_request={"key": KEY})

    shown = site.cluster.command("user", "accounts", name, "--adopt", "shop")
    assert shown.returncode == USAGE and "read and write [shop/, shop0)" in shown.stderr
    assert not new.healthy()
    assert states(site.accounts(name, "--adopt", "shop", "--yes"))[name] == "on"
    assert_protected(new)
    assert new.log_in("alice").call("lease/keepalive", ID=lease)["result"]["TTL"] == 600
    with_old_token = new.with_token(root.headers["authorization"])
    assert with_old_token.refusal("kv/range", key=KEY) == "invalid auth token"
    assert not site.removed()
    if old.running:
        assert_protected(old)


@pytest.mark.quick
def test_a_user_without_a_prefix_that_is_added_again_has_its_accounts_and_leases(site):
    old = site.add_front("fronts", "")
    root = protect(old)
    lease = root.call("lease/grant", TTL=600)["ID"]
    lock = root.call("lock/lock", name=b"job", lease=lease)["key"]
    old.stop()
    site.cluster.json("user", "remove", "fronts")
    for name, *options in [("other",), ("fronts", "--prefix", "shop/")]:
        added = site.cluster.json("user", "add", name, "--role", "write", *options)
        assert "leases" not in added and states(added) == {name: "locked" if options else "on"}
        site.cluster.json("user", "remove", name)
    new = site.add_front("fronts", "")
    assert_protected(new)
    root = new.log_in("root")
    assert root.call("kv/range", key=lock)["kvs"]
    root.call("lease/revoke", ID=lease)
    assert "kvs" not in root.call("kv/range", key=lock)


def test_only_new_users_with_protected_keys_are_locked(site, make_front):
    early = site.add_front("early", "")
    site.await_records(1)
    reader = site.add_front("reader", role="read")
    reader.wait_healthy()
    root = protect(site.add_front("shop"))
    lease = root.call("lease/grant", TTL=600)["ID"]
    early.call("kv/put", key=b"a")
    site.add_front("blog", "blog/").call("kv/put", key=b"blog/a")
    assert "is locked" in reader.refusal("kv/range", key=KEY)
    site.accounts("reader", "--adopt", "blog", "--yes", code=REFUSED)
    site.accounts("reader", "--adopt", "shop", "--yes")
    assert_protected(reader)
    root.call("lease/revoke", ID=lease)

    with_node_key = listening(make_front(site.cluster, wait=False))
    assert_locked(with_node_key)
    site.accounts("node 1", "--open", code=USAGE)
    assert states(site.accounts("node 1", "--open", "--yes")) == {"node 1": "off"}
    with_node_key.call("kv/put", key=b"a")


def test_no_command_takes_the_accounts_of_a_present_user_away(site):
    shop = site.add_front("shop")
    protect(shop)
    site.add_front("blog", "blog/").enable_auth()
    for change in ("--drop", "--open", "--adopt=blog", "--adopt=shop", "--adopt=nobody"):
        site.accounts("shop", change, "--yes", code=REFUSED)
    for words in (["--drop"], ["shop", "--drop", "--open"], ["shop"]):
        site.accounts(*words, "--yes", code=USAGE)
    assert site.accounts("shop")["roles"] == {"alice": ["alice"], "root": ["root"]}
    assert_protected(shop)


def test_accounts_of_an_unknown_owner_lock_all_new_fronts(make_cluster, make_front):
    site = Site(make_cluster(1, with_keys=True).start(), make_front)
    # A user who was removed in cluster version 3 has left its accounts, and no record.
    client = site.cluster.client()
    assert client.open().ok
    configure_fronts, authentication_on = 27, b"\x08\x01\x10\x01"
    assert client.execute(client.next_command(configure_fronts, b"k" * 40, authentication_on)).ok
    blog, wiki = site.add_front("blog", "blog/"), site.add_front("wiki", "")
    assert_locked(wiki)
    site.accounts("wiki", "--open", "--yes")
    assert wiki.healthy() and not blog.healthy()
    (old,) = site.removed()
    assert old["prefix"] is None
    site.accounts(old["id"], "--drop", code=USAGE)
    assert states(site.accounts(old["id"], "--drop", "--yes"))["blog"] == "off"
    assert blog.healthy() and not site.removed()


@pytest.mark.parametrize("event", ["restore", "recover"])
def test_a_new_cluster_keeps_accounts_and_their_owners_but_no_token(
    make_cluster, make_front, event
):
    cluster = make_cluster(3 if event == "recover" else 1, with_keys=True).start()
    site = Site(cluster, make_front)
    shop, blog = site.add_front("shop"), site.add_front("blog", "blog/")
    token = protect(shop).headers["authorization"]
    blog.enable_auth()
    shop.stop()
    blog.stop()
    cluster.json("user", "remove", "blog")
    if event == "restore":
        result = restore(cluster, back_up(cluster))
    else:
        cluster.wait_same_heads()
        cluster.stop()
        for node in cluster.nodes[1:]:
            node.wipe()
        result = cluster.json("recover", "--yes")
    assert states(result) == {"shop": "on", "node 1": "locked"}
    assert [(each["name"], each["prefix"]) for each in site.removed()] == [("blog", "blog/")]
    shop = site.start_front("shop")
    assert_protected(shop)
    assert shop.with_token(token).refusal("kv/range", key=KEY) == "invalid auth token"
    assert_locked(site.add_front("blog", "blog/"))


def test_a_restore_without_keys_locks_the_front(site, make_cluster, make_front):
    protect(site.add_front("shop"))
    plain = make_cluster(1)
    said = plain.command("restore", back_up(site.cluster), "--insecure")
    assert "is LOCKED" in said.stdout
    front = listening(make_front(plain, wait=False))
    assert_locked(front)
    plain.json("user", "accounts", "anybody", "--adopt", "shop", "--yes")
    assert_protected(front)


def test_restore_at_takes_the_last_accounts_of_a_revision_that_protect(make_cluster, make_front):
    cluster = make_cluster(1).start()
    front = make_front(cluster, QUICK)
    before = front.call("kv/put", key=KEY)["header"]["revision"]
    root = protect(front)
    time = datetime.now(timezone.utc).isoformat()
    root.add_user("bob")
    root.call("kv/put", key=b"bad")
    root.add_user("carol")
    root.call("auth/disable")
    front.call("kv/put", key=b"open")
    front.add_user("dave")
    front.call("auth/enable")
    front.stop()
    backup = back_up_history(cluster)
    for moment, later_users in [
        (time, []),
        (before + 1, ["bob"]),
        (before + 2, ["bob", "carol"]),
        (before, ["bob", "carol", "dave"]),
    ]:
        (said,) = restore(cluster, backup, "--at", moment)["etcd"]
        assert (said["authentication"], said["users"]) == ("on", ["alice", *later_users, "root"])
    front.start()
    assert_protected(front)


@pytest.mark.parametrize("by_time", [False, True])
def test_restore_at_keeps_later_authentication_and_deletions(make_cluster, make_front, by_time):
    cluster = make_cluster(1).start()
    front = make_front(cluster, QUICK)
    front.add_user("leaked")
    front.add_user("kept")
    revision = front.call("kv/put", key=KEY)["header"]["revision"]
    moment = datetime.now(timezone.utc).isoformat() if by_time else revision
    protect(front).call("auth/user/delete", name="leaked")
    front.stop()
    (said,) = restore(cluster, back_up_history(cluster), "--at", moment)["etcd"]
    assert (said["authentication"], said["users"]) == ("on", ["alice", "kept", "root"])


def test_restore_at_leaves_out_an_account_that_a_successor_has_deleted(site):
    old = site.add_front("shop")
    revision = protect(old).call("kv/put", key=KEY)["header"]["revision"]
    old.log_in("root").call("kv/put", key=KEY)
    old.stop()
    site.cluster.json("user", "remove", "shop")
    new = site.add_front("next")
    site.accounts("next", "--adopt", "shop", "--yes")
    assert_protected(new)
    new.log_in("root").call("auth/user/delete", name="alice")
    new.stop()
    restore(site.cluster, back_up_history(site.cluster), "--at", revision)
    assert [(each["name"], each["users"]) for each in site.removed()] == [("shop", ["root"])]


def test_restore_at_keeps_the_accounts_of_a_removed_users_successor(site):
    old = site.add_front("shop")
    site.await_records(1)
    revision = old.call("kv/put", key=KEY)["header"]["revision"]
    old.stop()
    site.cluster.json("user", "remove", "shop")
    protect(site.add_front("next"))
    assert states(restore(site.cluster, back_up_history(site.cluster), "--at", revision)) == {
        "node 1": "locked"
    }
    front = site.add_front("shop")
    assert_locked(front)
    site.accounts("shop", "--adopt", "next", "--yes")
    assert_protected(front)


def test_a_move_by_snapshot_keeps_the_accounts(make_cluster, make_front, tmp_path):
    root = protect(make_front(make_cluster(1).start(), QUICK))
    with root.stream("maintenance/snapshot") as parts:
        (tmp_path / "db").write_bytes(b"".join(each["blob"] for each in parts))
    site = Site(make_cluster(1, with_keys=True), make_front)
    assert states(site.cluster.json("restore", tmp_path / "db")) == {"node 1": "on"}
    assert_protected(site.add_front("fronts", ""))
    assert_locked(site.add_front("shop"))


def test_require_auth_serves_only_while_authentication_is_on(make_cluster, make_front):
    cluster = make_cluster(1).start()
    plain = make_front(cluster, QUICK)
    strict = listening(make_front(cluster, "--require-auth", wait=False))
    assert_locked(strict, "--require-auth")
    unprotected = back_up(cluster)
    root = protect(plain)
    assert_protected(strict)
    assert strict.healthy()
    assert "--require-auth" in strict.log_in("root").refusal("auth/disable")
    root.call("auth/disable")
    assert_locked(strict, "--require-auth")
    with strict.watch(key=KEY) as answers:
        assert "--require-auth" in next(answers)["cancel_reason"]

    plain.call("auth/enable")
    plain.stop()
    strict.stop()
    protected = cluster.root / "protected.backup"
    cluster.json("backup", protected)
    cluster.stop()
    shutil.rmtree(cluster.data_dir)
    assert "has authentication on" in cluster.command("restore", protected).stdout
    cluster.json("down")
    shutil.rmtree(cluster.data_dir)
    assert "has authentication off" in cluster.command("restore", unprotected).stdout
    strict.start(wait=False)
    assert_locked(listening(strict), "--require-auth")


def test_a_front_follows_auth_disable_also_if_it_was_stopped_meanwhile(make_cluster, make_front):
    cluster = make_cluster(1).start()
    first = make_front(cluster, QUICK)
    second = make_front(cluster, "--auth-record", cluster.root / "second")
    root = protect(first)
    assert_protected(second)
    second.stop()
    assert (cluster.root / "second").exists()
    root.call("auth/disable")
    second.start()
    for front in (first, second):
        assert front.call("kv/range", key=KEY)["kvs"]
    assert not (cluster.root / "second").exists()


@pytest.mark.parametrize("record", ["record", "no/such/folder"])
def test_a_running_front_keeps_demanding_authentication_of_a_restored_cluster(
    make_cluster, make_front, record
):
    cluster = make_cluster(1).start()
    front = make_front(cluster, QUICK, "--auth-record", cluster.root / record)
    front.call("kv/put", key=KEY)
    unprotected = back_up(cluster)
    other = make_front(cluster, QUICK)
    other.enable_auth()
    other.stop()
    assert front.refusal("kv/range", key=KEY)  # So it has seen the authentication.
    restore(cluster, unprotected)
    wait_until("it has restarted itself", lambda: front.log_text().count("serves http") == 2, 60)
    assert_locked(front, "this etcd front is locked")


@pytest.mark.parametrize("problem", ["cannot write", "has no file"])
def test_a_front_that_cannot_record_authentication_serves_nobody(make_cluster, make_front, problem):
    cluster = make_cluster(1).start()
    first = make_front(cluster, QUICK)
    front = make_front(cluster, QUICK)
    front.stop()
    if problem == "has no file":
        front.arguments[2:4] = ["--endpoint", cluster.node(1).endpoint]
    else:
        front.arguments += ["--auth-record", str(cluster.root / "no/such/folder")]
    front.start()
    protect(first)
    wait_until("it has tried to record it", lambda: problem in front.refusal("kv/range", key=KEY))
    assert_locked(front, problem)
    front.stop()
    front.start(wait=False)
    assert_locked(listening(front), problem)
    front.stop()
    front.arguments.append("--require-auth")
    front.start()
    assert_protected(front)


def test_the_auditor_and_python_read_the_commands_for_owners(site):
    front = site.add_front("shop")
    site.await_records(1)
    front.stop()
    site.cluster.json("user", "remove", "shop")
    site.cluster.json("user", "add", "shop", "--role", "write", "--prefix", "shop/")
    with paxledger.Client(site.cluster.config) as db:
        texts = {each.kind: repr(each) for block in db.chain() for each in block.operations}
    assert {"register_front", "record_owner", "move_leases"} <= texts.keys()
    assert "refused" not in texts and "the leases of" in texts["move_leases"]
    site.cluster.json("export", site.cluster.root / "chain.jsonl")
    site.cluster.json("verify", site.cluster.root / "chain.jsonl")


def test_the_sample_with_owners_is_restored(make_cluster, make_front):
    site = Site(make_cluster(1, with_keys=True), make_front)
    result = site.cluster.json("restore", ROOT / "tests/releases/format-6/owners.backup")
    assert states(result) == {"early": "off", "node 1": "locked", "shop": "on"}
    assert [(each["name"], each["users"]) for each in site.removed()] == [("blog", ["root"])]


def test_the_console_has_only_the_rights_of_its_user(site, open_console):
    for key in (KEY, b"other"):
        site.cluster.json("put", key.decode(), "s")
    file = credentials_of(site.cluster, "viewer", "--prefix", "shop/")
    console = open_console(SimpleNamespace(config=file))
    assert console.order("history", key=KEY.hex())["changes"]
    assert "may not" in str(console.order("history", key=b"other".hex()))
    site.cluster.json("user", "remove", "viewer")
    assert "no user" in str(console.order("history", key=KEY.hex()))
