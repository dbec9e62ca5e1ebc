"""The server of the web console. tests/python/control/test_console_page.py tests the page."""

from __future__ import annotations

import json
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

import paxledger
from cluster import Cluster
from console import OpenConsole
from waiting import scaled, wait_until


@pytest.mark.quick
def test_it_shows_what_others_do_to_the_cluster(
    make_cluster: Callable[..., Cluster], open_console: OpenConsole
) -> None:
    cluster = make_cluster()
    events = open_console(cluster).events()
    assert events.wait("cluster", bool)["nodes"] == [1, 2, 3]
    events.wait("node", lambda event: event["state"] == "stopped")
    assert cluster.command("up").returncode == 0
    leader = events.wait("node", lambda event: event["role"] == "leader")["node"]
    cluster.command("put", "k", "v")
    block = events.wait("block", lambda event: event["operations"] == 1)
    assert len(block["header"]) == 2 * 116
    cluster.command("put", "k", "w")
    events.wait("messages", lambda event: "Accepted" in str(event["messages"]))
    cluster.command("fault", "cut", 1, 2, "--one-way")
    links = events.wait("links", lambda event: event["links"] != [])["links"]
    assert [(link["from"], link["to"], link["text"]) for link in links] == [(1, 2, "blocked")]
    cluster.command("fault", "kill", leader)
    events.wait("node", lambda event: (event["node"], event["state"]) == (leader, "killed"))
    cluster.command("fault", "heal")
    events.wait("links", lambda event: event["links"] == [])
    assert cluster.command("down").returncode == 0
    events.wait("node", lambda event: event["state"] == "stopped")


def test_each_command_does_what_it_says(
    make_cluster: Callable[..., Cluster], open_console: OpenConsole
) -> None:
    cluster = make_cluster()
    assert cluster.command("up").returncode == 0
    console = open_console(cluster)
    order, events = console.order, console.events()

    def wait_state(state: str) -> None:
        events.wait("node", lambda event: (event["node"], event["state"]) == (2, state))

    key, value = b"a\xff".hex(), b"<b>".hex()
    revision = order("put", key=key, value=value)["revision"]
    assert order("get", key=key) == {"value": value, "revision": revision}
    entry = {"key": key, "value": value, "value_bytes": 3, "revision": revision}
    assert order("scan", prefix="61") == {"entries": [entry], "more": False}
    refused = order("put", key=key, value="", revision=revision + 1)
    assert refused == {"error": "compare failed"}
    assert order("delete", key=key)["found"] and order("get", key=key) == {}
    changes = order("history", key=key)["changes"]
    assert [change["kind"] for change in changes] == ["delete", "put"]
    assert value in order("block", height=changes[1]["height"])["operations"][0]
    assert order("get", key=key, revision=revision)["value"] == value
    outcome = order("block", height=changes[1]["height"] + 1)["outcomes"][0]
    assert (outcome["text"], outcome["is_refused"]) == ("refused: compare failed", True)
    writes = [{"key": "61", "value": "31", "revision": 0}, {"prefix": "62"}]
    assert [order("commit", writes=writes)["succeeded"] for _ in range(2)] == [True, False]
    assert "all keys" in order("commit", writes=[*writes, {"prefix": ""}])["error"]
    assert not order("commit", writes=[*writes, {"prefix": "", "all": True}])["succeeded"]
    cluster.json("publish", "b", "message")
    assert "the topic 'b'" in order("commit", writes=[{"prefix": "62"}])["error"]
    assert order("commit", writes=[{"prefix": "62", "topics_and_locks": True}])["succeeded"]

    for action, state in (("pause", "paused"), ("resume", "running"), ("kill", "killed")):
        assert order(action, node=2) == {}
        wait_state(state)
    assert order("links", links=[[1, 3]], fault={"delay_ms": 5}) == {}
    events.wait("links", lambda event: event["links"] != [])
    assert order("heal") == {}
    events.wait("links", lambda event: event["links"] == [])
    assert "not running" not in str(order("restart", node=2))
    assert order("kill", node=2**32 + 1)["error"] == "unknown node"
    assert order("delete", key="61", revision=1e30)["error"].startswith("invalid revision")
    assert cluster.command("down").returncode == 0
    assert order("heal") == {}, "it starts what was stopped, too"
    assert order("workload", on=True) == {}
    sample = events.wait("sample", lambda event: event["p50_ms"] is not None)
    assert sample["p50_ms"] <= sample["p99_ms"] <= sample["max_ms"]

    wrong_key = {"action": "put", "key": "6"}
    for wrong in ({"action": "x"}, {}, {"action": "kill"}, wrong_key, 7, "text"):
        assert "error" in json.loads(console.request(f"{console.url}/command", wrong)[1])


def test_other_websites_and_strangers_are_refused(
    cluster: Cluster, open_console: OpenConsole
) -> None:
    console = open_console(cluster, "--listen", "127.0.0.1:0")
    command, port = f"{console.url}/command", console.port
    kill = {"action": "kill", "node": 1}
    assert console.request(command, kill, Origin="http://evil.example")[0] == 403
    assert console.request(command, kill, Host=f"evil.example:{port}")[0] == 403
    assert console.request(command, kill, Content_Type="text/plain")[0] == 415
    assert console.request(f"{console.url}/events", Host="evil.example")[0] == 403

    base, token = console.audience_url.split("/?")
    assert console.request(f"{base}/")[0] == 403
    assert console.request(f"{base}/command?token=x", kill)[0] == 403
    assert console.request(f"{base}/?{token}", Host="lecture-room")[0] == 200
    assert console.events(f"{base}/events?{token}").wait("cluster", bool)["read_only"]
    answer = console.request(f"{base}/command?{token}", kill)[1]
    assert "can only watch" in json.loads(answer)["error"]
    assert console.request(f"{base}/command?{token}", {"action": "scan"})[0] == 200
    for action, is_allowed in (("changes", True), ("coordination", True), ("revoke", False)):
        answer = console.request(f"{base}/command?{token}", {"action": action, "lease": 1})[1]
        assert ("can only watch" not in answer) == is_allowed
    assert cluster.node(1).running


def test_keys_are_counted_and_read_in_pages(
    make_cluster: Callable[..., Cluster], open_console: OpenConsole
) -> None:
    cluster = make_cluster(1)
    assert cluster.command("up").returncode == 0
    console, client = open_console(cluster), cluster.client()
    for number in range(7):
        assert client.put(b"a%d" % number, b"v").ok
        assert client.put(b"b%d" % number, bytes(1 << 20)).ok  # the node sends few at once
    console.events().wait("sample", lambda event: event["keys"] == 14)

    def scan(prefix: bytes, after: bytes, limit: int) -> tuple[list[bytes], bool, int, bool]:
        answer = console.order(
            "scan", prefix=prefix.hex(), after=after.hex(), limit=limit, count=True
        )
        keys = [bytes.fromhex(entry["key"]) for entry in answer["entries"]]
        return keys, answer["more"], answer["count"], answer["counted_all"]

    assert scan(b"a", b"", 2) == ([b"a0", b"a1"], True, 7, True)
    assert scan(b"a", b"a4", 2) == ([b"a5", b"a6"], False, 2, True)
    assert scan(b"c", b"", 2) == ([], False, 0, True)
    assert scan(b"b", b"", 7) == ([b"b%d" % number for number in range(7)], False, 7, True)
    keys, more, count, counted_all = scan(b"b", b"", 1)
    assert (keys, more, count, counted_all) == ([b"b0"], True, 7, True)


def test_changes_tell_when_to_read_the_keys_again(
    make_cluster: Callable[..., Cluster], open_console: OpenConsole
) -> None:
    cluster = make_cluster(1)
    assert cluster.command("up").returncode == 0
    order = open_console(cluster).order
    assert order("changes", prefix="61") == {"changed": True, "revision": 0}
    order("put", key="62", value="")
    assert order("changes", prefix="61", after=0) == {"changed": False, "revision": 1}
    order("put", key="6161", value="")
    assert order("changes", prefix="61", after=1) == {"changed": True, "revision": 2}
    assert order("changes", after=99) == {"changed": True, "revision": 2}, "of an earlier cluster"


def test_leases_locks_and_topics_are_listed(
    make_cluster: Callable[..., Cluster], open_console: OpenConsole
) -> None:
    cluster = make_cluster(1)
    assert cluster.command("up").returncode == 0
    order = open_console(cluster).order
    nothing = {"leases": [], "locks": [], "topics": [], "subscribers": []}
    assert order("coordination") == {**nothing, "more": False}
    with ThreadPoolExecutor() as pool, paxledger.Client(cluster.config, codec="str") as db:
        db.topic("t").publish("v")
        db.topic("t").subscribe("g").close()
        first, second = (db.election("l", ttl=600).lead(name) for name in "12")
        assert first.acquire()
        acquired = pool.submit(second.acquire, scaled(60))
        wait_until("the second one waits", lambda: db.count("l#") == 2)

        answer, key = order("coordination"), str(first.key).encode().hex()
        lock = {"name": "6c", "holder": "31", "token": first.token, "lease": first.lease}
        assert answer["locks"] == [{**lock, "waiting": 1, "waiters": ["32"]}]
        group = {"name": "67", "backlog": 1, "open": 0, "waiting": 1, "held": 0}
        group |= {"delayed": 0, "dead": 0, "blocked": False}
        assert 0 <= answer["topics"][0]["groups"][0].pop("oldest_age_s") < 600
        topic = {"name": "74", "messages": 1, "delayed": 0, "bytes": 2, "lost": 0}
        assert answer["topics"] == [{**topic, "groups": [group]}]
        lease = answer["leases"][0]
        assert 0 < lease.pop("left_ms") <= lease.pop("ttl_ms") == 600_000
        assert lease == {"lease": first.lease, "owner": "", "key_count": 1, "keys": [key]}
        assert order("get", key=key)["lease"] == order("scan")["entries"][0]["lease"] == first.lease
        assert order("coordination", prefix="78") == {**nothing, "more": False}

        assert [order("revoke", lease=first.lease)["found"] for _ in range(2)] == [True, False]
        assert acquired.result()
        for _ in range(20):
            db.grant(600)
        answer = order("coordination")
        assert (len(answer["leases"]), answer["more"]) == (20, True)

        db.put("x", "v", ttl=0.1, guard=None)
        wait_until("the key expires", lambda: "x" not in db)
        assert [each["kind"] for each in order("history", key="78")["changes"]] == ["expire", "put"]


def test_a_port_in_use_is_named(cluster: Cluster, open_console: OpenConsole) -> None:
    port = open_console(cluster).port
    refused = cluster.command("console", "--port", port)
    assert refused.returncode != 0 and f"127.0.0.1:{port}" in refused.stderr


def test_a_simulated_cluster_is_played(open_console: OpenConsole) -> None:
    console = open_console(None)
    events = console.events()
    assert events.wait("cluster", lambda event: event["nodes"] == [1, 2, 3])["plan"].startswith(
        '{"seed":1,'
    )
    events.wait("alive", lambda _: True)  # a page that hears nothing for 10 s connects again
    console.order("time", playing=True)
    events.wait("block", lambda event: event["height"] == 3)
    plan = '{"seed": 7, "nodes": 5}'
    assert "error" not in console.order("begin", plan=plan)
    events.wait("cluster", lambda event: len(event["nodes"]) == 5)
    assert events.wait("time", lambda _: True)["now_ms"] == 0
    assert "nodes" in console.order("begin", plan='{"nodes": 99}')["error"]
    later = console.events()  # another page sees the same world
    assert later.wait("cluster", lambda _: True)["plan"].startswith('{"seed":7,')
