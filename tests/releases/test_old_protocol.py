"""Nodes serve the client protocol, the HTTP names and the flags of 6ae62e5."""

import contextlib
import itertools
import json
import os
import random
import re
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import msgpack
import pytest

import plain_client as wire
from cluster import DAEMON, ROOT
from plain_client import BAD_REQUEST, CLOSE_SESSION, OK, OPEN_SESSION, PUT, SESSION_EXPIRED
from waiting import scaled, wait_until

BINDINGS = b"\xffpaxledger/v1/"


def old_page(name):
    command = ["git", "-C", ROOT, "show", f"6ae62e5:docs/reference/{name}"]
    shown = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    assert shown.returncode == 0, f"{shown.stderr}This clone may need: git fetch --unshallow"
    return shown.stdout


class OldConnection(wire.Connection):
    def post(self, *requests, cluster=0):
        self.post_bytes(msgpack.packb([1, cluster, requests]))

    def receive(self, timeout):
        if not self.socket.poll(int(timeout * 1000)):
            return []
        version, *rest = msgpack.unpackb(self.socket.recv())
        assert version == 1
        return wire.unpack(msgpack.packb([wire.VERSION, *rest]))


class OldClient(wire.PlainClient):
    def connection(self):
        endpoint = self._endpoints[self._current]
        if endpoint not in self._connections:
            self._connections[endpoint] = OldConnection(endpoint, self._keys)
        return self._connections[endpoint]

    def run(self, command):
        return self.call(wire.EXECUTE, command)


def old_client(cluster, *nodes):
    endpoints = [node.endpoint for node in nodes] or cluster.endpoints
    return cluster.adopt(OldClient(endpoints, scaled(30), scaled(0.5), cluster.keys))


def command(kind, session, sequence=0, key=b"", value=b"", argument=0):
    fields = (session, sequence, max(0, sequence - 1), argument)
    return struct.pack("<BBHIQQQQ", 1, kind, len(key), len(value), *fields) + key + value


def opening(session, ttl_ms=600_000):
    return command(OPEN_SESSION, session, argument=ttl_ms)


def run_documented_client(endpoints):
    (program,) = re.findall(r"```python\n(.*?)```", old_page("client-protocol.md"), re.S)
    done = subprocess.run(
        [sys.executable, "-c", program],
        env=os.environ | {"PAXLEDGER_ENDPOINT": ",".join(endpoints)},
        capture_output=True,
        text=True,
        timeout=scaled(60),
        check=False,
    )
    assert "a plain client wrote and read" in done.stdout, done.stderr


@pytest.mark.quick
def test_the_documented_client_runs_unchanged_and_is_logged_once(make_cluster):
    cluster = make_cluster().start()
    for node in cluster.nodes:
        assert "protocol 1" not in node.log_text()
    for node in cluster.nodes:
        run_documented_client([node.endpoint])
        assert node.log_text().count("a client uses protocol 1") == 1
        assert node.metric("malformed_messages_total") == 0
    assert cluster.client().scan() == {}, "scans leave out the bindings"
    assert len(cluster.client().scan(BINDINGS)) == 3


def test_the_documented_fields_and_metrics_are_there(make_cluster):
    cluster = make_cluster().start()
    node, client = cluster.node(1), old_client(cluster, cluster.node(1))
    assert client.run(opening(5)).ok
    assert client.run(command(PUT, 5, 1, b"k", b"v")).ok
    assert client.get(b"k").ok
    page = old_page("http.md")
    documented = json.loads(re.search(r"```json\n(.*?)```", page, re.S)[1])
    old = json.loads(client.admin("status").value)
    for status in (old, node.status()):
        assert documented.keys() <= status.keys()
        assert status["decided"] == status["chosen"] > 0
        assert status["abstaining"] is False
        for peer in status["peers"]:
            assert documented["peers"][0].keys() <= peer.keys()
        counters = status["counters"]
        assert counters["blocks_decided"] == counters["blocks_applied"] > 0
        assert counters["commands_decided"] == counters["commands_applied"] > 0
    assert re.fullmatch(r"\d+\.\d+", old["ballot"])
    assert old["keys"] == 1
    assert json.loads(client.admin("verify").value)["ok"]
    assert json.loads(client.admin("queue").value) == {"items": []}

    rows = re.findall(r"^\| (`[^|]*)\|", page.split("## /metrics")[1], re.M)
    metrics = node.http("/metrics")[1]
    for name in re.findall(r"`(\w+)`", "".join(rows)):
        assert metrics.count(f"# TYPE paxledger_{name} ") == 1, name
    assert "# TYPE paxledger_blocks_decided_total counter" in metrics
    decided = re.findall(r"^paxledger_(?:decided|chosen)_slot (\d+)$", metrics, re.M)
    assert decided[0] == decided[1] != "0"


def test_packets_are_paged_checked_and_answered_in_their_version(make_cluster):
    cluster = make_cluster(1).start()
    client = old_client(cluster)
    for key in (b"a", b"b", b"c"):
        assert cluster.client().put(key, b"v").ok
    first = client.call(wire.SCAN, wire.LINEARIZABLE, b"", b"", 2)
    last = client.call(wire.SCAN, wire.LOCAL, b"", b"b", 2)
    assert [item.key for item in first.items + last.items] == [b"a", b"b", b"c"]
    assert (first.more, last.more) == (True, False)

    connection = client.connection()
    get = [wire.GET, 100, 0, wire.LINEARIZABLE, b"a"]
    bad = [
        [wire.SCAN, 101, 0, 0, b"", b"", 2, 0],
        [wire.SCAN, 102, 0, 0, b"", b""],
        [9, 103, 0, 1, 0],  # a kind of today
        [wire.EXECUTE, 104, 0, b"\x01short"],
        [wire.EXECUTE, 105, 0, command(PUT, 5, 1, b"\xffpaxledger/nodes", b"")],
    ]
    connection.post(*bad, get)
    codes = [connection.wait(request, scaled(5)).code for request in range(100, 106)]
    assert codes == [OK] + [BAD_REQUEST] * 5
    connection.post(get, cluster=4711)
    assert "wrong cluster" in connection.wait(100, scaled(5)).message

    connection.post_bytes(msgpack.packb([wire.VERSION, 0, [get]]))
    assert connection.socket.poll(int(scaled(5000)))
    assert wire.unpack(connection.socket.recv())[0].value == b"v"

    packet = msgpack.packb([1, 0, [get, [wire.SCAN, 101, 0, 0, b"", b"", 2], bad[4]]])
    for length in range(2, len(packet)):
        connection.post_bytes(packet[:length])
        if length > 3:  # shorter ones are no array of three
            assert {reply.code for reply in connection.receive(scaled(5))} == {BAD_REQUEST}
    chance = random.Random(1)
    for _ in range(2000):
        changed = bytearray(packet)
        changed[chance.randrange(2, len(packet))] = chance.randrange(256)
        connection.post_bytes(changed)
    assert old_client(cluster).get(b"a").ok


def test_a_cluster_with_keys_refuses_in_version_1(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    client = old_client(cluster)
    for reply in (client.get(b"k"), client.run(opening(5)), client.admin("status")):
        assert reply.code == wire.UNAUTHORIZED
        assert "does not serve protocol 1" in reply.message


def test_late_copies_do_not_undo_a_newer_write(make_cluster):
    cluster = make_cluster().start()
    client, current = old_client(cluster), cluster.client()
    for session in itertools.count(5):  # on a busy machine, so short a session may expire
        late = [opening(session, 1000), command(PUT, session, 1, b"k", b"old")]
        if all(client.run(each).ok for each in late):
            break
    # 6ae62e5 forgot a session after twice its time to live.
    forgotten = cluster.leader().status()["cluster_time_us"] + 2_500_000
    wait_until(
        "the session would be forgotten",
        lambda: (
            current.put(b"k", b"new").ok
            and cluster.leader().status()["cluster_time_us"] > forgotten
        ),
    )
    cluster.kill()
    for node in cluster.nodes:
        node.start()
    cluster.wait_serving()
    for node in cluster.nodes:
        assert [old_client(cluster, node).run(each).code for each in late] == [SESSION_EXPIRED] * 2
    assert cluster.client().get(b"k").value == b"new"


class Writer:
    """Writes one key in short sessions. Copies of new and old commands go to random nodes."""

    def __init__(self, cluster, number, nodes):
        self.key = b"key %d" % number
        self.chance = random.Random(number)
        # Twice, because a client with one endpoint does not retry.
        self.client = old_client(cluster, *2 * self.chance.sample(nodes, len(nodes)))
        self.copiers = [old_client(cluster, node) for node in nodes]
        self.sent = []
        self.written = {}  # revision -> value
        self.sessions = 0
        self.stops = False

    def send(self, data):
        self.sent.append(data)
        for copy in (data, data, self.chance.choice(self.sent)):
            connection = self.chance.choice(self.copiers).connection()
            connection.post([wire.EXECUTE, 1, 1000, copy])
            while connection.receive(0):
                pass
        reply = self.client.run(data)
        assert reply.ok, reply
        return reply.revision

    def run(self):
        while not self.stops:
            session = self.chance.getrandbits(64)
            self.send(opening(session))
            self.sessions += 1
            for sequence in (1, 2, 3):
                value = b"%d" % len(self.written)
                self.written[self.send(command(PUT, session, sequence, self.key, value))] = value
                assert self.client.get(self.key).value == value
            self.send(command(CLOSE_SESSION, session, 4))


@contextlib.contextmanager
def old_load(cluster, nodes):
    """Gives a function that waits for further writes. Afterwards, checks every write."""
    writers = [Writer(cluster, number, nodes) for number in range(3)]
    with ThreadPoolExecutor() as pool:
        runs = [pool.submit(writer.run) for writer in writers]

        def wait_progress():
            goals = [writer.sessions + 3 for writer in writers]
            until = time.monotonic() + scaled(60)
            while any(w.sessions < goal for w, goal in zip(writers, goals, strict=True)):
                for run in runs:
                    assert not run.done(), run.result()
                assert time.monotonic() < until, "the writers make progress"
                time.sleep(0.01)

        try:
            yield wait_progress
        finally:
            for writer in writers:
                writer.stops = True
        for run in runs:
            run.result()
    for writer in writers:
        for data in writer.sent:
            assert writer.client.run(data).code == (
                OK if data[1] == CLOSE_SESSION else SESSION_EXPIRED
            )
        changes = cluster.json("history", writer.key.decode(), "--limit", 100_000)["changes"]
        assert {each["revision"]: each["value"].encode() for each in changes} == writer.written
    cluster.wait_same_heads()
    for node in cluster.nodes:
        assert node.status()["revision"] == sum(w.sessions + len(w.written) for w in writers)


def test_each_write_happens_once_through_kills_and_bad_links(make_cluster):
    cluster = make_cluster().start()
    with old_load(cluster, cluster.nodes) as wait_progress:
        wait_progress()
        for wipes in (False, True):
            node = cluster.leader()
            node.kill()
            wait_progress()
            if wipes:
                node.wipe()
            node.start("--rejoin").wait_ready()
            node.wait_status("votes", lambda status: not status["abstaining"])
            wait_progress()
        cluster.isolate(cluster.leader())
        wait_progress()
        cluster.heal()
        for node, peer in itertools.permutations(cluster.nodes, 2):
            assert cluster.fault(node, peer=peer.id, duplicate=0.3, reorder=0.2, drop=0.01).ok
        wait_progress()
        cluster.kill()
        for node in cluster.nodes:
            node.start()
        wait_progress()


@pytest.mark.long
@pytest.mark.timeout(1800)
def test_old_clients_work_during_a_rolling_upgrade(make_cluster):
    built = subprocess.check_output([ROOT / "scripts/build-release", "a7a69db"], text=True)
    cluster = make_cluster()
    *old, new = cluster.nodes
    for node in old:
        node.daemon = Path(built.strip()) / "paxledgerd"
    cluster.start()
    with old_load(cluster, [new]) as wait_progress:
        wait_progress()
        new.kill()
        cluster.leader(old)
        new.start()
        wait_progress()
        for node in old:
            node.kill()
            node.daemon = DAEMON
            node.start().wait_ready()
            wait_progress()
        new.wait_status("has version 2", lambda status: status["versions"]["cluster"] >= 2)
        wait_progress()


@pytest.mark.long
def test_the_limit_refuses_new_sessions_until_bindings_are_deleted(make_cluster):
    cluster = make_cluster().start()
    client = old_client(cluster)
    connection = client.connection()
    for first in range(1, 100_001, 500):
        sessions = range(first, first + 500)
        connection.post(*([wire.EXECUTE, 10**6 + n, 60_000, opening(n)] for n in sessions))
        assert all(connection.wait(10**6 + n, scaled(60)).ok for n in sessions)
    for node in cluster.nodes:
        refusal = old_client(cluster, node).run(opening(100_001))
        assert refusal.code == wire.TOO_LARGE
        assert "limit of 100000 sessions" in refusal.message
    assert client.run(command(PUT, 100_000, 1, b"k", b"v")).ok
    assert cluster.client().remove(BINDINGS + b"%016x" % 1).ok
    assert client.run(opening(100_001)).ok


def test_rejoin_warns_and_is_hidden(make_cluster):
    cluster = make_cluster(1)
    node = cluster.node(1)
    assert node.start("--rejoin", "--initialise").wait_exit() == 64
    assert not node.directory.exists()
    assert "deprecated" not in node.log_text()
    cluster.start()
    node.stop()
    node.start("--rejoin").wait_ready()
    assert node.log_text().count("--rejoin is deprecated") == 1
    assert "--rejoin" not in subprocess.check_output([DAEMON, "--help"], text=True)
