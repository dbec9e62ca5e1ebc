#!/usr/bin/env python3
"""Measure what encryption and maintenance cost, on three nodes.

    scripts/bench --operations keys | hand-over | replace

keys       writes per second with keys, as a multiple of those without
hand-over  the slowest write of a lone client while the leader stops
replace    the latency of 1,000 writes per second while a machine with 1 GB of data is replaced

It uses the clusters and machines of tests/e2e.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import statistics
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import COMMAND, ROOT, Cluster
from machines import Machines, joins

ROUNDS = 9


def print_median(name: str, values: list[float]) -> None:
    """Print the median of some rounds, and their range."""
    print(f"{name}: {statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})")


def measure_keys(folder: Path) -> None:
    """Load two clusters in turn, with 64 outstanding writes."""

    def per_second(cluster: Cluster) -> float:
        found = cluster.json("bench", "--outstanding=64", "--duration=2s", "--warm-up=500ms")
        return float(found["per_second"])

    with (
        contextlib.closing(Cluster(folder / "plain").start()) as plain,
        contextlib.closing(Cluster(folder / "keyed", with_keys=True).start()) as keyed,
    ):
        print_median("with keys", [per_second(keyed) / per_second(plain) for _ in range(ROUNDS)])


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


def measure_hand_over(folder: Path) -> None:
    """Send SIGTERM to the leader in every second run."""
    with contextlib.closing(Cluster(folder, with_keys=True).start()) as cluster:
        runs = [slowest_write_ms(cluster, stops) for stops in (True, False) * ROUNDS]
    print_median("slowest write while the leader stops, ms", runs[::2])
    print_median("slowest write otherwise, ms", runs[1::2])


def replace_leader(machines: Machines) -> None:
    """Kill the leader, and replace its machine. Print the latency for every five seconds."""
    members = json.loads(machines.run("m1", "paxledger member list -o json"))["members"]
    (leader,) = (member["node"] for member in members if member["state"] == "leads")

    def load(when: str) -> None:
        options = "--rate 1000 --value-size 1000 --keys 1000000 --duration 5s --warm-up 0s"
        command = f"paxledger bench -o json -f alice.credentials {options} 2>log || true"
        found: dict[str, Any] = json.loads(machines.run("laptop", command))
        latency, failed = found["latency_ms"], found["failed"] + found["unfinished"]
        print(f"{when} | {failed} | {latency['p99']:g} | {latency['max']:g}", flush=True)

    def replace() -> None:
        invitation = machines.run(f"m{leader % 3 + 1}", f"paxledger member replace {leader}")
        print(machines.run("new", *joins(invitation)), end="")

    print("when | failed | p99, ms | slowest, ms")
    load("before")
    with ThreadPoolExecutor() as pool:
        killed = pool.submit(machines.run, f"m{leader}", f"sleep 2; paxledger fault kill {leader}")
        load("the leader dies")
        killed.result()
        replaced = pool.submit(replace)
        while not replaced.done():
            load("replacing")
        replaced.result()
    load("after")


def measure_replace(folder: Path) -> None:
    """Write a million values of 1,000 bytes, and replace the machine of the leader."""
    with contextlib.closing(Machines(folder, ["m1", "m2", "m3", "new", "laptop"])) as machines:
        second, third = joins(machines.run("m1", "paxledger init --listen 10.0.0.1"))
        machines.run("m2", second)
        machines.run("m3", third)
        machines.run("m1", "paxledger user add alice --role write > ../laptop/alice.credentials")
        # Before a load of gets, the generator writes every key.
        fill = "--workload get --value-size 1000 --keys 1000000 --duration 1ms --warm-up 0s"
        machines.start("m1", f"paxledger bench {fill}").communicate()
        print(machines.run("m1", "paxledger status"))
        replace_leader(machines)


def main() -> None:
    """Run the program."""
    measures = {"keys": measure_keys, "hand-over": measure_hand_over, "replace": measure_replace}
    parser = argparse.ArgumentParser(description="Measure what encryption and maintenance cost.")
    parser.add_argument("what", choices=measures)
    what = parser.parse_args().what
    with tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder:
        measures[what](Path(folder))


if __name__ == "__main__":
    main()
