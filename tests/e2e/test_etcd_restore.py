"""Fronts serve the cluster that replaces theirs, and keep nothing of the old one."""

from __future__ import annotations

import re

import pytest

from etcd_front import Gateway
from test_backup import back_up
from test_etcd_up import USAGE, add_fronts  # noqa: F401
from typed_input import shell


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


def test_a_restore_renews_the_credentials_of_its_fronts(start_keyed):
    cluster, front = start_keyed()
    cluster.json("restore", lose(cluster))
    assert front.call("kv/range", key=b"a")["kvs"][0]["value"] == b"saved"
    assert (cluster.data_dir / "etcd.credentials").stat().st_mode & 0o777 == 0o600


def test_credentials_elsewhere_are_left_alone(start_keyed, tmp_path_factory):
    file = tmp_path_factory.mktemp("elsewhere") / "credentials"
    cluster, _ = start_keyed(settings=f"etcd: {{credentials: {file}}}\n")
    before = file.read_text()
    assert "Keep its line `secret:`" in cluster.command("restore", lose(cluster)).stderr
    assert file.read_text() == before


def test_up_asks_for_the_user_that_a_wiped_cluster_lacks(start_keyed):
    cluster, front = start_keyed()
    lose(cluster)
    follow_the_advice(cluster, "paxledger up --new")
    assert "kvs" not in front.call("kv/range", key=b"a")
