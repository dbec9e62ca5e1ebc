"""The command line, as people and scripts use it, with a cluster that it starts itself."""

from __future__ import annotations

import json
import os
import re
import signal
import socket
from pathlib import Path
from typing import Any

import pytest

from cluster import Cluster
from cluster_fixtures import MakeCluster
from waiting import wait_until

NOT_FOUND = 1
COMPARE_FAILED = 3
NO_QUORUM = 4
REFUSED = 6
CORRUPT = 7
OTHER = 8


@pytest.fixture
def lab(make_cluster: MakeCluster) -> Cluster:
    """Five nodes that `paxledger up` has started."""
    cluster = make_cluster(5)
    run = cluster.command("up")
    assert run.returncode == 0, run.stdout + run.stderr
    return cluster


def status(cluster: Cluster) -> dict[int, dict[str, Any]]:
    """What `status` says of each node."""
    run = cluster.command("status", "-o", "json")
    assert run.returncode in (0, NO_QUORUM), run
    return {node["node"]: node for node in json.loads(run.stdout)["nodes"]}


@pytest.mark.quick
def test_a_tour(lab: Cluster, tmp_path: Path) -> None:
    # A write through one node, reads through another.
    assert lab.json("put", "alice", "555-0100", "--endpoint", lab.node(2).endpoint)["revision"] == 1
    run = lab.command("get", "alice", "--endpoint", lab.node(5).endpoint)
    assert (run.returncode, run.stdout) == (0, "555-0100\n")
    for consistency in ("linearizable", "ledger"):
        assert lab.json("get", "alice", "--consistency", consistency)["value"] == "555-0100"
    assert lab.json("get", "alice", "--consistency", "local")["height"] >= 1

    # Exit codes tell the outcomes apart.
    assert lab.json("get", "nobody", code=NOT_FOUND)["error"] == "not found"
    assert lab.json("delete", "nobody", code=NOT_FOUND)["error"] == "not found"
    failed = lab.json("put", "alice", "x", "--if-revision", 0, code=COMPARE_FAILED)
    assert failed["error"] == "compare failed"
    assert lab.json("put", "alice", "555-0199", "--if-revision", 1)["revision"] == 2
    assert lab.json("delete", "alice", "--if-revision", 1, code=COMPARE_FAILED)["message"]
    empty = lab.command("put", "", "x")
    assert (empty.returncode, empty.stderr) == (
        REFUSED,
        "paxledger: invalid key: must not be empty\n",
    )
    assert lab.command("put", "piped", "-", input_text="from a pipe\n").returncode == 0
    assert lab.command("get", "piped", "--raw").stdout == "from a pipe\n"
    assert [item["key"] for item in lab.json("scan", "p")["items"]] == ["piped"]

    nodes = status(lab)
    assert all(node["reachable"] and node["process"] == "running" for node in nodes.values())
    table = lab.command("status").stdout
    assert table.count("follower") == 4 and table.count("leader") == 1

    # The chain.
    shown = lab.json("log")
    assert shown["blocks"][-1]["height"] == shown["head"]
    for before, after in zip(shown["blocks"], shown["blocks"][1:], strict=False):
        assert after["previous"] == before["hash"]
    assert "put alice" in lab.command("log", "--last", 50).stdout
    verified = lab.json("verify")
    assert verified["ok"] and len(verified["chains"]) == 5
    history = tmp_path / "history"
    assert lab.json("export", history)["height"] >= shown["head"]
    assert lab.json("verify", "--history", history)["ok"]
    text = history.read_text()
    last = text.rindex('"bytes":"') + 100
    history.write_text(text[:last] + ("1" if text[last] == "0" else "0") + text[last + 1 :])
    assert not lab.json("verify", "--history", history, code=CORRUPT)["ok"]

    def keys_are_the_same() -> bool:
        scans = [lab.json("scan", "--node", node, "--consistency", "local") for node in nodes]
        return all(
            {item["key"]: item["value"] for item in scan["items"]}
            == {"alice": "555-0199", "piped": "from a pipe\n"}
            for scan in scans
        )

    wait_until("all nodes have the same keys", keys_are_the_same)
    assert [node["items"] for node in lab.json("queue")["nodes"]] == [[]] * 5


def test_heal_brings_back_every_node_and_link(lab: Cluster) -> None:
    before = lab.daemons()
    lab.json("fault", "kill", 3)
    os.kill(before[4], signal.SIGSTOP)  # heal() resumes externally paused nodes too
    wait_until("node 4 is paused", lambda: status(lab)[4]["process"] == "paused")
    lab.json("fault", "delay", 1, 2, "5ms")
    faults = lab.json("fault", "list")
    assert (faults["killed"], faults["paused"]) == ([3], [4])
    assert {(link["from"], link["to"]) for link in faults["links"]} == {(1, 2), (2, 1)}
    nodes = status(lab)
    assert (nodes[3]["process"], nodes[4]["process"]) == ("stopped", "paused")
    assert lab.json("put", "bob", "555-0199")["revision"], "a majority serves"

    # A node that cannot start stays recorded for the next heal.
    with socket.create_server(("127.0.0.1", lab.node(3).client_port)):
        refused = lab.command("fault", "heal")
    assert refused.returncode == OTHER and "node 3 ended" in refused.stderr, refused
    assert lab.json("fault", "list")["killed"] == [3]

    lab.json("fault", "heal")
    assert {node.get("ready") for node in status(lab).values()} == {True}
    assert lab.json("fault", "list") == {"links": [], "killed": [], "paused": []}
    after = lab.daemons()
    assert after[3] != before[3] and after[4] == before[4]

    # A node that ended without a fault is not started, but named.
    os.kill(after[5], signal.SIGTERM)
    wait_until("node 5 has ended", lambda: status(lab)[5]["process"] == "stopped")
    refused = lab.command("fault", "heal")
    assert refused.returncode == OTHER and "node 5 stopped without" in refused.stderr, refused


def test_heal_waits_until_a_node_that_was_cut_off_has_caught_up(lab: Cluster) -> None:
    assert lab.command("fault", "isolate", 3).returncode == 0
    lab.node(3).wait_status("hears no majority", lambda status: not status["hears_quorum"])
    load = lab.command("bench", "--duration", "1s")
    assert load.returncode == 0, load
    written = max(node.get("height", 0) for node in status(lab).values())
    assert lab.command("fault", "heal").returncode == 0
    assert lab.node(3).status()["height"] >= written


def test_faults_of_a_link_add_up_and_are_cleared_one_by_one(lab: Cluster) -> None:
    def fault(*arguments: object) -> list[str]:
        run = lab.command("fault", *arguments)
        assert run.returncode == 0, run
        return [re.sub(" {2,}", ": ", line) for line in run.stdout.splitlines()[1:]]

    assert fault("delay", 1, 2, "5ms") == ["1 → 2: delay 5 ms", "2 → 1: delay 5 ms"]
    assert fault("drop", 1, 2, 0.5, "--one-way") == ["1 → 2: drop 50 %, delay 5 ms"]
    assert fault("delay", 1, 2, "0ms") == ["1 → 2: drop 50 %", "2 → 1: clear"]
    large = fault("drop", 1, 2, "100%", "--above", "1400B", "--one-way")
    assert large == ["1 → 2: drop 50 %, drop 100 % above 1400 B"]
    assert lab.json("status")["faults"] == ["drop 50 %, drop 100 % above 1400 B on 1→2"]
    for size in ("0", "large"):
        assert "--above: " in lab.command("fault", "drop", 1, "100%", "--above", size).stderr
    assert fault("reconnect", 1, 2) == ["1 → 2: clear", "2 → 1: clear"]
    assert lab.command("down").returncode == 0
    refused = lab.command("fault", "cut", 1, 2)
    assert refused.returncode == REFUSED and "paxledger up" in refused.stderr, refused


def test_without_a_majority_a_write_says_who_answered_what(lab: Cluster) -> None:
    assert lab.json("put", "k", "v")["revision"] == 1
    (leader,) = [number for number, node in status(lab).items() if node["role"] == "leader"]
    assert lab.json("fault", "kill", "leader")["node"] == leader
    first, second, *left = [node for node in lab.nodes if node.id != leader]
    for node in (first, second):
        lab.json("fault", "kill", node.id)
    for node in left:
        node.wait_status("hears no majority", lambda status: not status["hears_quorum"])
    put = lab.command("put", "k", "w", "--timeout", "1s")
    assert put.returncode == NO_QUORUM, put
    assert "cannot connect to " in put.stderr and "no quorum" in put.stderr
    assert "nothing was written\n`paxledger status` shows" in put.stderr, put.stderr
    assert lab.json("get", "k", "--timeout", "1s", code=NO_QUORUM)["error"] == "no quorum"
    shown = lab.command("status")
    assert shown.returncode == NO_QUORUM
    assert "`paxledger up`" in shown.stderr and "`paxledger status`" not in shown.stderr
    lab.json("fault", "heal")
    assert lab.json("get", "k")["value"] == "v"


def test_no_key_or_value_can_control_the_terminal(cluster: Cluster) -> None:
    cluster.client().put("häuser".encode(), "日本語 → ok".encode())
    cluster.client().put(b"\xff", b"\x1b[31m\x00")
    cluster.client().put(b"long", b"v" * 5000)
    for arguments in (["scan"], ["log", "--last", 50]):
        short = cluster.command(*arguments).stdout
        for text in ("häuser", "日本語 → ok", "\\xff", "\\x1b[31m", "… (4.9 KiB)"):
            assert text in short, (arguments, text, short)
        full = cluster.command(*arguments, "--full").stdout
        assert "v" * 5000 in full and "…" not in full
        assert not re.search(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]", short + full)
