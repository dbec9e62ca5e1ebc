"""`paxledger activity`."""

from __future__ import annotations

import json
import re

import pytest

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from stored_objects import SYSTEM, application, stored, under

DATE = r"\d{4}-\d\d-\d\d "  # A time has it after midnight.


def bursts(cluster: Cluster, *options: object) -> list[tuple[object, ...]]:
    names = ("user", "prefix", "created", "changed", "deleted")
    found = cluster.json("activity", "--gap", "1h", *options)["bursts"]
    return [tuple(each[name] for name in names) for each in found]


@pytest.mark.quick
def test_a_burst_gives_the_revision_to_undo_from(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, with_keys=True).start()
    credentials = cluster.root / "deploy.yaml"
    added = cluster.command("user", "add", "deploy", "--role", "write", "--prefix", "config/")
    credentials.write_text(added.stdout)
    credentials.chmod(0o600)
    with paxledger.Client(cluster.config) as db, paxledger.Client(credentials) as deploy:
        db.put_many({f"config/app/{number}": "good" for number in range(1200)})
        db.put("/registry/secrets/shop/db", "")
        db.put("/registry/secrets/\x1b[2J/db", "")
        deploy.put("config/app/0", "better")
        deploy.delete_prefix("config/app/1")

        # The deletion has a row of its own, although a write came within the same second.
        incident = ("deploy", "config/app/", 0, 0, 311)
        write = ("deploy", "config/app/", 0, 1, 0)
        assert bursts(cluster) == [
            incident,
            write,
            ("node 1", "/registry/secrets/\x1b[2J/", 1, 0, 0),
            ("node 1", "/registry/secrets/shop/", 1, 0, 0),
            ("node 1", "config/app/", 1200, 0, 0),
        ]
        assert bursts(cluster, "--user", "deploy") == [incident, write]
        assert bursts(cluster, "--limit", 1) == [incident]
        for command in ("activity", "diff", "undo"):
            for user in ("depoly", "deploy", "node 1"):
                since_now = ("--prefix", "config/", "--since", "now")
                empty = cluster.command(command, *since_now, "--user", user)
                assert empty.returncode == (1 if command == "undo" else 0), empty
                assert ("has no user" in empty.stderr) == (user == "depoly"), empty
        assert bursts(cluster, "/", "--depth", 1) == [("node 1", "/registry/secrets/", 2, 0, 0)]
        assert len(bursts(cluster, "--min", 2)) == 2
        assert json.loads(cluster.command("activity", "--json").stdout)["complete"]
        table = cluster.command("activity", "--gap", "1h").stdout
        assert "\x1b" not in table
        deploy.undo(prefix="config/app/", since=table.splitlines()[1].split()[-1])
        assert [entry.value for entry in db.scan("config/")] == [b"better"] + [b"good"] * 1199


@pytest.mark.parametrize("prefix", ["/registry/", "/clusters/a/"])
def test_an_incident_of_kubernetes_is_one_row(make_cluster: MakeCluster, prefix: str) -> None:
    cluster = make_cluster(1).start()
    shop = under(prefix, application("shop"))
    with paxledger.Client(cluster.config, codec="bytes") as db:
        db.put_many(shop | under(prefix, SYSTEM))
        since = db.put("config/a", b"")
        for key in shop:
            db.delete(key)
            db.put_many(under(prefix, stored("Lease", "kube-node-lease", "node")))
        db.put("config/b", b"")
        db.put_many(under(prefix, stored("Secret", "\x1b[2J", "db")))

    table = cluster.command("activity", "--since", since).stdout
    heading, *rows = [line.split(None, 10)[3:] for line in re.sub(DATE, "", table).splitlines()]
    assert heading[4:] == ["SINCE", "NAMESPACE", "TOOL", "OBJECTS"]
    assert [row[5] for row in rows] == ["\\x1b[2J", "-", "shop"]
    objects = "namespace/shop, deployment.apps/web, configmap/routes, …"
    assert rows[2] == [prefix, "0", "0", "5", str(since), "shop", "-", objects]
    found = cluster.json("activity", "-n", "shop")["bursts"]
    assert [(each["kubernetes"], len(each["objects"])) for each in found] == [
        ("undelete", 5),
        ("undo", 5),
    ]
    assert cluster.command("activity", "-n", "shpo").stdout == "no changes in namespace 'shpo'\n"

    by_prefix = cluster.json("activity", "--since", since)["bursts"]
    assert sum(each["created"] + each["changed"] + each["deleted"] for each in by_prefix) == 12
    assert not any("namespace" in each for each in by_prefix)
    assert "NAMESPACE" not in cluster.command("activity", "--by", "prefix").stdout
    assert cluster.command("activity", "--by", "prefix", "-n", "shop").returncode == 2


def test_more_groups_than_a_page_holds_are_all_counted(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    with paxledger.Client(cluster.config, timeout=60) as db:
        db.put_many((f"u/{number:0300}/name", "") for number in range(4000))
        db.delete_prefix("u/")
    found = cluster.json("activity", "u/")["bursts"]
    assert sum(each["created"] for each in found) == sum(each["deleted"] for each in found) == 4000
