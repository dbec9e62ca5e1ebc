"""The mirror and its undo need no root, also where only root may list the members."""

import pytest

from mirror_faults import SecureEtcd
from mirror_fixtures import etcd, mirror
from mirrors import ALL_KEYS, Mirror

__all__ = ["etcd", "mirror"]


@pytest.mark.parametrize("etcd", ["bin", "3.6.9/bin"], indirect=True)
def test_a_reader_mirrors_and_a_writer_undoes(
    etcd: SecureEtcd, mirror: Mirror, monkeypatch: pytest.MonkeyPatch
) -> None:
    (member,) = etcd.servers
    member.add_user("app", b"app/")
    member.add_user("reader")
    member.call("auth/role/grant", name="reader", perm={"permType": "READ", **ALL_KEYS})
    root = member.enable_auth()
    good = root.call("kv/put", key=b"app/k", value=b"good")["header"]["revision"]
    assert "--etcd-user" in mirror.run("mirror", "start", "--from", etcd.urls, code=6)

    monkeypatch.setenv("ETCDCTL_USER", "reader:secret")
    mirror.prepare(etcd.urls)
    mirror.run("up")
    mirror.wait_for(good)
    mirror.wait_for(root.call("kv/deleterange", key=b"app/k")["header"]["revision"])
    assert mirror.json("mirror", "verify")["equal"]

    said = mirror.run("undo", "--prefix", "app/", "--since", good, "--into-etcd", "--yes", code=6)
    assert "the user 'reader' lacks a right" in said

    writer = ("--etcd-user", "app", "--etcd-password-file", "etcd-password")
    mirror.run("undo", "--prefix", "app/", "--since", good, "--into-etcd", "--yes", *writer)
    assert root.call("kv/range", key=b"app/k")["kvs"][0]["value"] == b"good"
