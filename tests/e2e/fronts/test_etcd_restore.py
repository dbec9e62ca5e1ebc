"""Fronts serve the cluster that replaces theirs, and keep nothing of the old one."""

from __future__ import annotations

import re
import shutil

import pytest

from etcd_front import Gateway
from fronts.test_etcd_database import credentials_of
from fronts.test_etcd_up import USAGE, add_fronts  # noqa: F401
from recovery.test_backup import back_up
from typed_input import shell
from waiting import scaled, wait_until


def follow_the_advice(cluster, command):
    advice = shell(cluster.root, command, USAGE).stderr
    shell(cluster.root, re.search(r"`(paxledger user add .*?)`", advice)[1])
    cluster.json("up")


@pytest.fixture
def start_keyed(make_cluster, add_fronts):  # noqa: F811
    def start(nodes=1, settings=""):
        cluster = make_cluster(nodes, with_keys=True)
        front = Gateway(*add_fronts(cluster, 1, settings=settings))
        follow_the_advice(cluster, "paxledger up --new")
        front.call("kv/put", key=b"a", value=b"saved")
        return cluster, front

    return start


def lose(cluster):
    """Returns a backup."""
    backup = back_up(cluster)
    cluster.json("down")
    cluster.node(1).wipe()
    return backup


@pytest.mark.quick
def test_a_restore_renews_the_credentials_of_its_fronts(start_keyed):
    cluster, front = start_keyed()
    cluster.json("restore", lose(cluster))
    assert front.call("kv/range", key=b"a")["kvs"][0]["value"] == b"saved"
    assert (cluster.data_dir / "etcd.credentials").stat().st_mode & 0o777 == 0o600


def test_credentials_elsewhere_are_left_alone(start_keyed, tmp_path_factory):
    file = tmp_path_factory.mktemp("elsewhere") / "credentials"
    cluster, _ = start_keyed(settings=f"etcd: {{credentials: {file}}}\n")
    before = file.read_text()
    assert "paxledger user update" in cluster.command("restore", lose(cluster)).stderr
    assert file.read_text() == before


def test_up_asks_for_the_user_that_a_wiped_cluster_lacks(start_keyed):
    cluster, front = start_keyed()
    lose(cluster)
    follow_the_advice(cluster, "paxledger up --new")
    assert "kvs" not in front.call("kv/range", key=b"a")


@pytest.mark.parametrize("source", ["file", "addresses"])
@pytest.mark.parametrize("event", ["restore", "recover", "wipe"])
def test_a_running_front_ends_its_watches_and_serves_the_new_cluster(
    make_cluster, make_front, connect, source, event
):
    cluster = make_cluster(3 if event == "recover" else 1).start()
    front = make_front(cluster)
    if source == "addresses":
        assert front.stop() == 0
        front.arguments[2:4] = ["--endpoint", cluster.node(1).endpoint]
        front.start()
    front.call("kv/put", key=b"a", value=b"saved")
    backup = back_up(cluster)
    lease = front.call("lease/grant", TTL=600)["ID"]
    old = front.call("kv/put", key=b"b", lease=lease)["header"]
    watch = connect(front).watch(key=b"a", range_end=b"z")
    cluster.wait_same_heads()
    cluster.stop()
    front.pause()  # it meets the new cluster only when that is complete
    if event == "recover":
        for node in cluster.nodes[1:]:
            node.wipe()
        cluster.json("recover", "--yes")
    else:
        shutil.rmtree(cluster.data_dir)
        cluster.json(*(["restore", backup] if event == "restore" else ["up", "--new"]))
    front.resume()

    last = next(watch)
    assert last.canceled and last.compact_revision and not last.events
    front.wait_healthy()
    new = front.call("kv/put", key=b"c")["header"]
    assert (new["cluster_id"] == old["cluster_id"]) == (event == "wipe")
    assert last.compact_revision <= new["revision"] == cluster.json("get", "c")["revision"]
    keys = [kv["key"] for kv in front.call("kv/range", key=b"a", range_end=b"z")["kvs"]]
    assert keys == ([b"c"] if event == "wipe" else [b"a", b"c"])
    assert front.call("lease/timetolive", ID=lease)["TTL"] == -1


@pytest.mark.quick
def test_a_running_front_waits_for_new_credentials(make_cluster, make_front):
    cluster = make_cluster(1, with_keys=True).start()
    file = credentials_of(cluster, "etcd", "--role", "write")
    front = make_front(cluster, "--timeout", f"{scaled(1):g}s", credentials=file)
    cluster.stop()
    cluster.node(1).wipe()
    cluster.start()
    wait_until("it says that it fails", lambda: not front.healthy())
    credentials_of(cluster, "etcd", "--role", "write")
    front.wait_healthy()
    front.call("kv/put", key=b"a")


def test_recover_keeps_the_user_of_its_fronts(start_keyed):
    cluster, front = start_keyed(3)
    cluster.json("down")
    for node in cluster.nodes[1:]:
        node.wipe()
    cluster.json("recover", "--yes")
    front.call("kv/put", key=b"b")
