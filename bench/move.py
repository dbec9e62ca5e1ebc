#!/usr/bin/env python3
"""Measure a move from etcd, and what authentication costs at the front.

    scripts/bench --etcd-move [OPTION…] [restore] [authentication]

Ratios are taken within a round, and the order changes from round to round.
"""

from __future__ import annotations

import argparse
import base64
import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import psutil  # type: ignore[import-untyped]

import results
from clusters import ROOT, Etcd, Load, Paxledger, http_answer
from front import WithFront

TOOLS = ROOT / "build/etcd/bin"
VALUE_BYTES = 4096
Figures = dict[str, float]


def call(port: int, method: str, **request: Any) -> None:
    """Make a call of etcd's API, which must succeed."""
    body = json.dumps(request, default=lambda data: base64.b64encode(data).decode())
    if not http_answer(port, f"/v3/{method}", body):
        raise RuntimeError(f"{method} has failed")


def make_snapshot(folder: Path, data_bytes: int) -> Path:
    """Fill an etcd with random values, each under a revision of its own."""
    with Etcd(folder / "source", 1) as etcd:
        fill = ["--workload=fill", f"--keys={data_bytes // VALUE_BYTES}", "--outstanding=256"]
        subprocess.run([*etcd.generator([1]), *fill, f"--value-bytes={VALUE_BYTES}"], check=True)
        save = [f"--endpoints=127.0.0.1:{etcd.ports[1]}", "snapshot", "save", f"{folder}/etcd.db"]
        subprocess.run([TOOLS / "etcdctl", *save], check=True, capture_output=True)
    return folder / "etcd.db"


def restore_etcd(folder: Path, snapshot: Path, nodes: int) -> Figures:
    """Restore all members side by side, and start them."""
    etcd, begin = Etcd(folder, nodes), time.perf_counter()
    shared = ("--name", "--data-dir", "--initial-")
    restore = [str(TOOLS / "etcdutl"), "snapshot", "restore", str(snapshot)]
    commands = [
        [*restore, *(each for each in etcd.command(node) if each.startswith(shared))]
        for node in etcd.ports
    ]
    running = [subprocess.Popen(each, stderr=subprocess.DEVNULL) for each in commands]
    if max(abs(each.wait()) for each in running):
        raise RuntimeError("etcdutl has failed")
    with etcd:
        return {"etcd": time.perf_counter() - begin}


def restore_paxledger(folder: Path, snapshot: Path, nodes: int) -> Figures:
    """The time until the nodes serve, and the peak memory of the command and of a node."""
    program = Paxledger(folder, nodes).programs / "paxledger"
    peaks, begin = {"paxledger": 0.0, "paxledgerd": 0.0}, time.perf_counter()
    command = psutil.Popen([program, "restore", snapshot], cwd=folder, stdout=subprocess.DEVNULL)
    try:
        while command.poll() is None:
            with contextlib.suppress(psutil.Error, OSError, IndexError):
                pids = [int(each.read_text().split()[0]) for each in folder.glob("data/node-*.pid")]
                for each in map(psutil.Process, [command.pid, *pids]):
                    peaks[each.name()] = max(peaks.get(each.name(), 0), each.memory_info().rss)
            time.sleep(0.05)
        if command.returncode != 0:
            raise RuntimeError("the restore has failed")
        return {"Paxledger": time.perf_counter() - begin, **peaks}
    finally:
        subprocess.run([program, "down"], cwd=folder, capture_output=True, check=False)


def measure_restore(snapshot: Path, options: argparse.Namespace, number: int) -> Figures:
    """One round."""
    found: Figures = {}
    for restore in [restore_etcd, restore_paxledger][:: -1 if number % 2 else 1]:
        os.sync()
        with tempfile.TemporaryDirectory(dir=snapshot.parent) as folder:
            found |= restore(Path(folder, "new"), snapshot, options.nodes)
    return {
        "etcdutl snapshot restore and etcd's start, s": found["etcd"],
        "paxledger restore, to that time": found["Paxledger"] / found["etcd"],
        "peak memory of the command, to the data": found["paxledger"] / options.bytes,
        "peak memory of a node, to the data": found["paxledgerd"] / options.bytes,
    }


class WithUser(WithFront):
    """The load comes from a user who may write its keys, and is not root."""

    def __enter__(self) -> WithUser:
        """Start the nodes and the front, and enable authentication."""
        super().__enter__()
        rights = {"permType": "READWRITE", "key": b"bench/", "range_end": b"bench0"}
        for name in ("root", "app"):
            call(self.front_port, "auth/user/add", name=name, password="secret")
            call(self.front_port, "auth/role/add", name=name)
            call(self.front_port, "auth/role/grant", name=name, perm=rights)
            call(self.front_port, "auth/user/grant", user=name, role=name)
        call(self.front_port, "auth/enable")
        return self

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, which logs in."""
        return [*super().generator(nodes), "--user=app"]


def measure_authentication(folder: Path, number: int) -> Figures:
    """One round."""
    rates = {}
    for kind in [WithFront, WithUser][:: -1 if number % 2 else 1]:
        with kind(folder / f"{kind.__name__}-{number}", ROOT / "build/bin") as system:
            rates[kind] = system.run(Load())["per_second"]
    return {
        "puts per second without authentication": rates[WithFront],
        "puts with authentication, to that rate": rates[WithUser] / rates[WithFront],
    }


def main() -> None:
    """Run the program."""
    parser = argparse.ArgumentParser(description="Measure a move from etcd, and authentication.")
    parser.add_argument("parts", nargs="*", default=["restore", "authentication"])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--nodes", type=int, default=3, help="of both restored clusters")
    parser.add_argument("--bytes", type=int, default=10**9, help="of all values")
    parser.add_argument(
        "--snapshot", type=Path, help="one with so many bytes, instead of a new one"
    )
    options = parser.parse_args()
    if options.rounds < 1 or set(options.parts) - {"restore", "authentication"}:
        parser.error("expected at least one round, and the parts restore and authentication")
    rounds: list[Figures] = [{} for _ in range(options.rounds)]
    with tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder:
        for number, figures in enumerate(rounds):
            if "authentication" in options.parts:
                os.sync()
                figures |= measure_authentication(Path(folder), number)
            if "restore" in options.parts:
                options.snapshot = options.snapshot or make_snapshot(Path(folder), options.bytes)
                figures |= measure_restore(options.snapshot.resolve(), options, number)
            print(f"round {number + 1}: {figures}", file=sys.stderr)
    for name in rounds[0]:
        print(f"| {name} | {results.spread([each[name] for each in rounds])} |")


if __name__ == "__main__":
    main()
