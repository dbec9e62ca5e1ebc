"""`paxledger history --diff`."""

from __future__ import annotations

import json
import re

import pytest

from cluster import Cluster
from cluster_fixtures import MakeCluster
from waiting import wait_until


def shown(cluster: Cluster, *arguments: object) -> str:
    """What it prints, without revisions and times."""
    run = cluster.command("history", "--diff", *arguments)
    assert run.returncode == 0, run.stderr
    return re.sub(r"(?m)^revision \d+  [\d-]+ [\d:]+Z  ", "", run.stdout)


@pytest.mark.quick
def test_each_change_is_shown_against_the_value_before(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    client = cluster.client()
    assert client.put(b"app/a", b'{"port":80}').ok
    assert client.put(b"app/\x1b", b"\x1b[2J").ok
    assert client.put(b"app/a", b'{"port":81}').ok
    change = 'changed app/a\n  {\n-   "port": 80\n+   "port": 81\n  }\n'
    assert shown(cluster, "app/a", "--limit", 1) == change
    assert client.remove(b"app/a").ok
    assert shown(cluster, "--prefix", "app/") == "\n".join(
        [
            'deleted app/a\n- {\n-   "port": 81\n- }\n',
            change,
            "created app/\\x1b\n+ \\x1b[2J\n",
            'created app/a\n+ {\n+   "port": 80\n+ }\n',
        ]
    )


def test_secrets_need_a_flag_in_every_form_of_output(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    secret = json.dumps({"kind": "Secret", "stringData": {"password": "hunter2"}})
    assert cluster.client().put(b"db", secret.encode()).ok
    for output in ("table", "json", "jsonl"):
        hidden = shown(cluster, "db", "-o", output)
        assert "(hidden)" in hidden and "hunter2" not in hidden
        assert "hunter2" in shown(cluster, "db", "-o", output, "--show-secrets")
    assert cluster.command("history", "db", "--show-secrets").returncode == 2


def test_it_says_when_the_value_before_is_pruned(make_cluster: MakeCluster) -> None:
    limits = "limits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 256KiB}\n"
    cluster = make_cluster(1, settings=f"{limits}history: 1MB\n").start()
    client = cluster.client()
    assert client.put(b"k", b"old").ok

    def has_pruned() -> bool:
        assert client.put(b"filler", bytes(100_000)).ok
        return bool(cluster.node(1).status()["first_block"] > 10)

    wait_until("the first value is pruned", has_pruned, 60)
    assert client.put(b"k", b"new").ok
    assert cluster.json("history", "k", "--diff", "--limit", 1)["changes"][0]["diff"] == [
        "- old",
        "+ new",
    ]
    cluster.stop()
    for base in cluster.node(1).files("history/*.base"):
        base.unlink()
    cluster.start()
    (change,) = cluster.json("history", "k", "--diff", "--limit", 1)["changes"]
    assert change["previous_pruned"]
    assert change["diff"] == ["@ the value before is pruned; this is the whole new value", "+ new"]
