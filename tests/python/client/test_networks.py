"""Clients and nodes through outages, slow links and changing names, in a network of their own."""

from __future__ import annotations

import contextlib
import json
import subprocess
import sys

import pytest

from machines import Machines
from namespaces import SYSTEM_PATH
from waiting import scaled

# Time is counted in tries of this length. If the machine stands still, that costs only one.
TRY_S = 0.25

PRELUDE = f"""
import asyncio, json, subprocess, time
import paxledger

NODES = {{1: "127.0.0.1:7101", 2: "[::1]:7102", 3: "localhost:7103"}}

def shell(command):
    subprocess.run(command, shell=True, check=True, env={{"PATH": {SYSTEM_PATH!r}}})

TRY_S = {TRY_S}

def failures_until(call):
    for failures in range(80):
        next_try = time.monotonic() + TRY_S
        try:
            call()
            break
        except (paxledger.Error, OSError):
            time.sleep(max(0, next_try - time.monotonic()))
    return failures
"""


@pytest.fixture
def machine(tmp_path):
    """Three nodes on the loopback interface of the machine m1."""
    with contextlib.closing(Machines(tmp_path, ["m1"])) as machines:
        nodes = "".join(
            f"  - {{id: {i}, peer: 'localhost:720{i}', client: '{host}:710{i}', "
            f"http: '127.0.0.1:730{i}'}}\n"
            for i, host in enumerate(["127.0.0.1", "[::1]", "localhost"], 1)
        )
        (tmp_path / "m1/cluster.yaml").write_text(f"cluster: test\nnodes:\n{nodes}")
        machines.run("m1", "ip link set lo mtu 1500; paxledger up")
        yield machines


def run(machine, script):
    """Returns the JSON that the script prints."""
    command = [*machine.inside("m1"), sys.executable, "-c", PRELUDE + script]
    done = subprocess.run(command, capture_output=True, text=True, timeout=scaled(60), check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


OUTAGE = """
db = paxledger.Client(NODES)
db.put("k", "before")

def read_at_every_node():
    for node in 1, 2, 3:
        db.get("k", consistency="local", node=node, timeout=TRY_S)

read_at_every_node()
shell("tc qdisc add dev lo ingress; tc filter add dev lo ingress bpf da bytecode '1,6 0 0 2'")
lost = db.futures.put("k", "lost")  # one connection has data under way, the others are idle
time.sleep(SECONDS)
shell("tc qdisc del dev lo ingress")
read = failures_until(read_at_every_node)
print(json.dumps([read, read + failures_until(lambda: db.put("k", "after", timeout=TRY_S))]))
lost.exception()  # It may have failed, which the exit would report.
"""


# Each just misses a retransmission, the worst case for TCP alone.
@pytest.mark.parametrize("seconds", [1.5, 7, pytest.param(30, marks=pytest.mark.long)])
def test_connections_work_again_within_two_seconds_after_an_outage(machine, seconds):
    read, written = run(machine, OUTAGE.replace("SECONDS", str(seconds)))
    assert read < scaled(2) / TRY_S
    assert written < scaled(3) / TRY_S, "the connections of the nodes, and an election"


@pytest.mark.quick
def test_a_large_reply_on_a_slow_link_is_neither_cut_nor_asked_for_twice(machine):
    sent = run(
        machine,
        """
def sent_bytes():
    return next(int(line.split()[1]) for line in open("/proc/net/dev") if "lo:" in line)

# The window fits the queue of the link. Else TCP, used to loopback, loses most packets and stalls.
shell("ip route change local 127.0.0.1 dev lo table local proto kernel scope host window 32768")
shell("ip route del local ::1 table local")
shell("ip route add local ::1 dev lo table local window 32768")
db = paxledger.Client(NODES, timeout=20)
db.put("k", bytes(1_000_000))
for node in 1, 2, 3:
    db.get("k", node=node)
shell("tc qdisc add dev lo root tbf rate 2500kbit burst 32kbit latency 400ms")
before = sent_bytes()
assert len(db.get("k")) == 1_000_000
print(sent_bytes() - before)
""",
    )
    assert sent < 1_600_000


@pytest.mark.quick
def test_clients_follow_a_name_and_say_when_it_is_unknown(machine):
    unknown, found = run(
        machine,
        """
def set_host(addresses):
    with open("/etc/hosts", "a") as hosts:
        hosts.writelines(f"{each} db.test\\n" for each in addresses)

async def read():
    async with paxledger.AsyncClient("db.test:7102") as other:
        return await other.get("k")

db = paxledger.Client("db.test:7102")
try:
    db.get("k", timeout=1)
except paxledger.Error as error:
    unknown = str(error)
set_host(["127.0.0.9"])  # nothing listens there
time.sleep(0.6)
set_host(["::1"])
db.put("k", "v")
print(json.dumps([unknown, asyncio.run(read()).decode()]))
""",
    )
    assert "cannot resolve db.test" in unknown
    assert found == "v"
