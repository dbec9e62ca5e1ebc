"""Large values on links of 5 Mbit/s are slow, and disturb nothing else."""

from __future__ import annotations

import json
import re
import shlex
import sys

import pytest

from machines import Machines, finish
from waiting import TIME_SCALE, scaled, wait_until

NAMES = ("m1", "m2", "m3")
VALUE_BYTES = 1_000_000
SETTINGS = "history: 1MiB\nlimits: {block_file: 1MiB, checkpoint_bytes: 4KiB}\n"

# The command sends again after 500 ms of silence, which a sanitizer can cause, and has no flag
# to wait longer.
PATIENT_PUT = f"""
import functools, paxledger, sys
paxledger._core.Client = functools.partial(paxledger._core.Client, attempt_timeout={scaled(0.5)})
with paxledger.Client("leader.yaml", timeout=60, balance=False) as db:
    db.put("small", "opens the session")
    db.put(sys.argv[1], sys.stdin.read())
"""


class SlowCluster:
    """A node on each machine."""

    def __init__(self, machines, root, settings=""):
        self.machines = machines
        if TIME_SCALE > 1:
            settings += "timing: {election_timeout: 1s}\n"  # still less than a value takes
        text = f"cluster: slow\n{settings}nodes:\n"
        for number, name in enumerate(NAMES, 1):
            key = machines.run(name, f"mkdir data; paxledger keygen data/node-{number}.key").strip()
            text += (
                f"  - {{id: {number}, peer: 10.0.0.{number}:7201, client: 10.0.0.{number}:7101, "
                f'http: 127.0.0.1:7301, key: "{key}"}}\n'
            )
        for name in NAMES:
            (root / name / "cluster.yaml").write_text(text)
            (root / name / "value").write_bytes(b"x" * VALUE_BYTES)
        for started in [machines.start(name, "paxledger up --new") for name in NAMES]:
            finish(started)
        machines.run("m1", "paxledger put small before")
        self.leader = NAMES[self.status("m1")["leader"] - 1]
        self.follower, self.last = (name for name in NAMES if name != self.leader)
        # A client of all nodes may begin at a follower, whose link a value then crosses twice.
        (entry,) = re.findall(rf"  - {{id: {NAMES.index(self.leader) + 1},.*\n", text)
        (root / self.leader / "leader.yaml").write_text(f"cluster: slow\nnodes:\n{entry}")

    def page(self, name, path):
        get = f"exec 3<>/dev/tcp/127.0.0.1/7301; printf 'GET {path} HTTP/1.0\\r\\n\\r\\n' >&3"
        return self.machines.run(name, f"{get}; cat <&3").partition("\n\n")[2]

    def status(self, name):
        return json.loads(self.page(name, "/status"))

    def received(self, name):
        """Bytes from peers and clients."""
        return self.metric(name, 'bytes_total{direction="received"}')

    def metric(self, name, metric):
        line = rf"^paxledger_{re.escape(metric)} (\S+)$"
        return float(re.search(line, self.page(name, "/metrics"), re.M)[1])

    def slow_down(self):
        for name in NAMES:
            self.machines.limit_rate(name, "5mbit")

    def put_large(self, key):
        leader = f"10.0.0.{NAMES.index(self.leader) + 1}:7101"
        put = f"paxledger put {key} - -f cluster.yaml --endpoint {leader} --timeout 60s"
        if TIME_SCALE > 1:
            put = shlex.join([sys.executable, "-c", PATIENT_PUT, key])
        self.machines.run(self.leader, f"{put} <value")

    def wait_in_sync(self):
        height = self.status(self.leader)["height"]
        wait_until(
            "all nodes have all blocks",
            lambda: all(self.status(name)["height"] >= height for name in NAMES),
            timeout=60,
        )


@pytest.fixture
def machines(tmp_path):
    made = Machines(tmp_path, NAMES)
    yield made
    made.close()


def test_a_large_value_crosses_each_link_once_and_causes_no_election(machines, tmp_path):
    cluster = SlowCluster(machines, tmp_path)
    ballot = cluster.status(cluster.leader)["ballot"]
    cluster.slow_down()
    cluster.put_large("first")
    cluster.wait_in_sync()
    # Behind any copy that might still be queued.
    machines.run(cluster.follower, "paxledger put small after --timeout 30s")
    cluster.wait_in_sync()
    for name in cluster.follower, cluster.last:
        assert cluster.received(name) < 1.5 * VALUE_BYTES, name
        assert cluster.metric(name, 'bytes_total{direction="sent"}') < 0.5 * VALUE_BYTES, name
    assert cluster.received(cluster.leader) < 1.5 * VALUE_BYTES

    machines.run(cluster.last, "paxledger down")
    cluster.put_large("second")
    machines.run(cluster.last, "paxledger up --wait 60s")
    cluster.wait_in_sync()
    assert VALUE_BYTES < cluster.received(cluster.last) < 1.5 * VALUE_BYTES
    assert cluster.status(cluster.leader)["ballot"] == ballot


@pytest.mark.quick
def test_a_snapshot_crosses_once_and_causes_no_election(machines, tmp_path):
    cluster = SlowCluster(machines, tmp_path, SETTINGS)
    height = cluster.status(cluster.last)["height"]
    machines.run(cluster.last, "paxledger down")

    def has_pruned():
        cluster.put_large("large")
        firsts = [
            cluster.status(name)["first_block"] for name in (cluster.leader, cluster.follower)
        ]
        return min(firsts) > height + 2

    wait_until("the others have pruned", has_pruned, timeout=60)
    wait_until(
        "both have a snapshot of the last value",
        lambda: all(
            (status := cluster.status(name))["snapshot"] + 2 >= status["height"]
            for name in (cluster.leader, cluster.follower)
        ),
    )
    ballot = cluster.status(cluster.leader)["ballot"]
    cluster.slow_down()
    machines.run(cluster.last, "paxledger up --wait 60s")
    cluster.wait_in_sync()
    assert cluster.metric(cluster.last, "snapshots_received_total") == 1
    assert cluster.received(cluster.last) < 1.5 * VALUE_BYTES
    assert cluster.status(cluster.leader)["ballot"] == ballot
