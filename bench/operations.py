"""Measure what encryption and maintenance cost, on three nodes."""

from __future__ import annotations

import contextlib
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import COMMAND, Cluster
from machines import Machines, joins
from option_types import Options
from results import Figure, Figures, compared


def keys(folder: Path, options: Options) -> Figures:
    """Load two clusters in turn, with 64 outstanding writes."""

    def per_second(cluster: Cluster) -> float:
        found = cluster.json("bench", "--outstanding=64", "--duration=2s", "--warm-up=500ms")
        return float(found["per_second"])

    with (
        contextlib.closing(Cluster(folder / "plain").start()) as plain,
        contextlib.closing(Cluster(folder / "keyed", with_keys=True).start()) as keyed,
    ):
        for _ in range(options.rounds):
            row = "writes per second with keys"
            yield from compared(row, per_second(keyed), "without", per_second(plain))


def slowest_write_ms(cluster: Cluster, stops_leader: bool) -> float:
    """Write for two seconds, one write at a time."""
    leader = cluster.leader()
    load = ["--outstanding=1", "--connections=1", "--duration=2s", "--warm-up=0s"]
    command = [str(COMMAND), "bench", "-o", "json", "-f", str(cluster.config), *load]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as generator:
        assert generator.stderr
        generator.stderr.readline()  # its report after one second
        if stops_leader:
            leader.stop()
        found = json.loads(generator.communicate()[0])
    assert found["ok"], found
    if stops_leader:
        leader.start()
        cluster.wait_serving()
    return float(found["latency_ms"]["max"])


def hand_over(folder: Path, options: Options) -> Figures:
    """Send SIGTERM to the leader in every second run."""
    with contextlib.closing(Cluster(folder, with_keys=True).start()) as cluster:
        for _ in range(options.rounds):
            stopping = slowest_write_ms(cluster, stops_leader=True)
            steady = slowest_write_ms(cluster, stops_leader=False)
            row = "slowest write while the leader stops, ms"
            yield from compared(row, stopping, "otherwise", steady)


def replace_leader(machines: Machines, keys: int) -> Figures:
    """Kill the leader, and replace its machine. Yield the latency for every five seconds."""
    members = json.loads(machines.run("m1", "paxledger member list -o json"))["members"]
    (leader,) = (member["node"] for member in members if member["state"] == "leads")

    def load(when: str) -> Figures:
        options = f"--rate 1000 --value-size 1000 --keys {keys} --duration 5s --warm-up 0s"
        command = f"paxledger bench -o json -f alice.credentials {options} --overwrite"
        found: dict[str, Any] = json.loads(machines.run("laptop", f"{command} 2>log || true"))
        yield Figure(f"{when}: failed writes", found["failed"] + found["unfinished"])
        yield Figure(f"{when}: 99th percentile, ms", found["latency_ms"]["p99"])
        yield Figure(f"{when}: slowest write, ms", found["latency_ms"]["max"])

    def replace_machine() -> None:
        invitation = machines.run(f"m{leader % 3 + 1}", f"paxledger member replace {leader}")
        print(machines.run("new", *joins(invitation)), end="")

    yield from load("before")
    with ThreadPoolExecutor() as pool:
        killed = pool.submit(machines.run, f"m{leader}", f"sleep 2; paxledger fault kill {leader}")
        yield from load("the leader dies")
        killed.result()
        replaced = pool.submit(replace_machine)
        while not replaced.done():
            yield from load("replacing")
        replaced.result()
    yield from load("after")


def replace(folder: Path, options: Options) -> Figures:
    """Write a million values of 1,000 bytes, and replace the machine of the leader."""
    count = 1000 if options.tiny else 1_000_000
    with contextlib.closing(Machines(folder, ["m1", "m2", "m3", "new", "laptop"])) as machines:
        second, third = joins(machines.run("m1", "paxledger init --listen 10.0.0.1"))
        machines.run("m2", second)
        machines.run("m3", third)
        machines.run("m1", "paxledger user add alice --role write > ../laptop/alice.credentials")
        # Before a load of gets, the generator writes every key.
        fill = f"--workload get --value-size 1000 --keys {count} --duration 1ms --warm-up 0s"
        machines.start("m1", f"paxledger bench --overwrite {fill}").communicate()
        print(machines.run("m1", "paxledger status"))
        yield from replace_leader(machines, count)
