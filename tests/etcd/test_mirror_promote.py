"""A mirror takes the place of its etcd."""

import contextlib
import re
import shlex
import threading

import pytest

from etcd_front import Gateway
from kube_apiserver import ApiServer
from machines import Machines
from mirror_fixtures import etcd, mirror
from mirrors import ALL_KEYS
from outside import installed
from test_kubernetes import MAPS, Kubectl, config_map
from test_move import GUIDE, content_of
from waiting import wait_until

__all__ = ["etcd", "mirror"]

MOVED, REFUSED, UNVERIFIED, OTHER = 3, 6, 7, 8


def start_front(mirror):
    front = Gateway(mirror.ports.take())
    credentials = mirror.folder / "data/etcd.credentials"
    credentials.touch(0o600)
    credentials.write_text(mirror.run("user", "add", "etcd", "--role", "write"))
    text = mirror.config.read_text()
    mirror.config.write_text(text.replace("{id: 1,", f'{{id: 1, etcd: "{front.address}",'))
    mirror.run("up")
    return front


def protect(etcd):
    """Returns the calls of root, and the options for its password and that of all others."""
    (member,) = etcd.servers
    member.add_user("app", b"app/")
    member.add_user("reader")
    member.call("auth/role/grant", name="reader", perm={"permType": "READ", **ALL_KEYS})
    (etcd.folder / "password").write_bytes(b"secret\r\n")
    return member.enable_auth(), ["--etcd-password-file", etcd.folder / "password", "--etcd-user"]


@pytest.mark.parametrize("etcd", ["bin", "3.6/bin", "3.5/bin"], indirect=True)
def test_the_history_the_leases_and_the_accounts_move(etcd, mirror):
    root, login = protect(etcd)
    start = ["mirror", "start", "--from", etcd.urls]
    assert "--etcd-user" in mirror.run(*start, code=REFUSED)
    assert "read all keys" in mirror.run(*start, *login, "app", code=REFUSED)
    assert mirror.run(*start, *login, "nobody", code=REFUSED).endswith("user ID or password\n")
    mirror.prepare(etcd.urls, *login, "reader")
    mirror.run("up")
    front = start_front(mirror)
    assert "mirror promote" in front.refusal("kv/range", key=b"app/k")
    leases = [root.call("lease/grant", TTL=600 + number)["ID"] for number in range(100)]
    for value in (b"old", b"new"):
        root.call("kv/put", key=b"app/k", value=value, lease=leases[0])

    verdict = mirror.json("mirror", "verify")
    assert not verdict["accounts_copied"] and "role root" in verdict["promotion_obstacles"][0]
    assert "role root" in mirror.run("mirror", "promote", "--yes", code=UNVERIFIED)
    assert mirror.json("mirror", "verify", *login, "root")["accounts_copied"]
    root.call("auth/user/changepw", name="app", password="changed")
    promote = ["mirror", "promote", *login, "root"]
    assert "users and roles" in mirror.run(*promote, "--yes", "--force", code=UNVERIFIED)
    mirror.run("mirror", "verify", *login, "root")
    assert "Are all writers" in mirror.run(*promote, answer="n\n", code=REFUSED)
    assert "Stop etcd now" in mirror.run(*promote, answer="y\n")

    assert content_of(front.log_in("root")) == content_of(root)
    assert front.refusal("kv/range", key=b"app/k") == "user name is empty"
    app = front.log_in("app", "changed")
    assert app.refusal("kv/put", key=b"other") == "permission denied"
    assert app.call("kv/range", key=b"app/k", revision=2)["kvs"][0]["value"] == b"old"
    assert app.call("lease/revoke", ID=leases[0])["header"]["revision"] == 4
    assert [each["revision"] for each in mirror.json("history", "app/k")["changes"]] == [4, 3, 2]
    assert "was promoted" in mirror.run("restart", code=None)
    for file in (mirror.folder / "data").glob("**/*"):
        assert file.is_dir() or file.suffix == ".credentials" or b"secret" not in file.read_bytes()
    mirror.run("user", "remove", "etcd")
    mirror.run("verify")


def test_verify_names_a_lease_that_promote_refuses(etcd, mirror):
    lease = etcd.call("lease/grant", TTL=10 * 365 * 86400)["ID"]
    etcd.put(b"k", b"v", lease=lease)
    mirror.run("mirror", "start", "--from", etcd.urls)
    (obstacle,) = mirror.json("mirror", "verify")["promotion_obstacles"]
    assert f"lease {lease:x} has a time to live of more than 365 days" in obstacle
    assert obstacle in mirror.run("mirror", "verify", code=None)
    assert obstacle in mirror.run("mirror", "promote", answer="y\n", code=REFUSED)

    etcd.put(b"k", b"v")
    etcd.call("lease/revoke", ID=lease)
    assert mirror.json("mirror", "verify")["promotion_obstacles"] == []
    mirror.run("mirror", "promote", "--yes")


def test_it_refuses_while_etcd_moves_and_applies_the_rest_without_a_follower(etcd, mirror):
    mirror.prepare(etcd.urls)
    mirror.start()
    wait_until("it has compared by itself", lambda: mirror.status()["comparison"])
    mirror.follower.kill()
    stopping = threading.Event()

    def write():
        while not stopping.wait(0.02):
            etcd.put(b"k", b"busy")

    writer = threading.Thread(target=write)
    writer.start()
    try:
        said = mirror.run("mirror", "promote", "--yes", "--force", "--still", "3s", code=MOVED)
    finally:
        stopping.set()
        writer.join()
    assert "a writer still runs" in said
    last = etcd.put(b"k", b"last")
    assert mirror.json("mirror", "promote", "--yes")["revision"] == last
    assert mirror.run("get", "k") == "last\n"


def test_without_etcd_it_needs_force_and_lets_nobody_in(etcd, mirror):
    root, login = protect(etcd)
    lease = root.call("lease/grant", TTL=600)["ID"]
    root.call("kv/put", key=b"k", value=b"v", lease=lease)
    mirror.prepare(etcd.urls, *login, "reader")
    mirror.run("up")
    mirror.run("mirror", "verify")
    etcd.kill_all()
    assert "--force" in mirror.run("mirror", "promote", "--yes", code=OTHER)
    warnings = mirror.json("mirror", "promote", "--yes", "--force")["warnings"]
    assert str(lease) in mirror.run("lease", "list")
    front = start_front(mirror)
    assert front.refusal("kv/range", key=b"k") == "user name is empty"
    (reset,) = re.findall(r"`paxledger (user accounts.*)`", warnings[-1])
    mirror.run(*shlex.split(reset.replace("USER", "etcd")), "--yes")
    assert front.call("kv/range", key=b"k")["kvs"][0]["value"] == b"v"


def test_machines_join_a_mirror_without_taking_a_revision(tmp_path):
    with contextlib.closing(Machines(tmp_path, ["m1", "m2", "m3"])) as machines:
        programs = installed("bin")
        machines.start("m1", f"exec {programs}/etcd --data-dir ../etcd 2>../etcd.log")
        put = f"{programs}/etcdctl --command-timeout 60s put k v"
        machines.run("m1", f"{put} && paxledger mirror start --from http://127.0.0.1:2379")
        commands = GUIDE.split("## Mirror, watch, promote")[1].split("```")[1].removeprefix("text")
        for name, invite in (("m2", commands), ("m3", "paxledger member add")):
            (join,) = re.findall(r"paxledger join .*", machines.run("m1", invite))
            machines.run(name, join)
            machines.run("m1", put)
        assert "survives 1 more failure" in machines.run("m3", "paxledger status")
        machines.run("m1", "paxledger mirror verify && paxledger mirror promote --yes")
        assert "revision 5" in machines.run("m3", "paxledger put k own")
        machines.run("m1", "paxledger member remove 3 && paxledger verify")


def test_kubernetes_moves_with_its_undo(etcd, mirror, tmp_path):
    with ApiServer(tmp_path / "api", etcd.urls) as api:
        kubectl = Kubectl(api)
        kubectl.write("create", config_map("copied", "1"))
        mirror.prepare(etcd.urls)
        mirror.run("up")
        front = start_front(mirror)
        kubectl.write("create", config_map("followed", "2"))
        uid, since = kubectl.raw(f"{MAPS}/copied")["metadata"]["uid"], etcd.revision()
        kubectl("delete", "configmap", "copied")
        objects = kubectl.raw(MAPS)["items"]
        mirror.run("mirror", "verify")
        api.stop()
        # The lease of the API server may end just now, which counts as a write.
        wait_until("it is promoted", lambda: mirror.run("mirror", "promote", "--yes"))
        etcd.kill_all()
        api.start(front.url)
        assert kubectl.raw(MAPS)["items"] == objects
        mirror.run("kube", "undelete", "configmap/copied", "--since", since, "--yes")
        assert kubectl.raw(f"{MAPS}/copied")["metadata"]["uid"] == uid
