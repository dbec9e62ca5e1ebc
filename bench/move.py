"""Measure a move from etcd, and what authentication costs at the front.

Ratios are taken within a round, and the order changes from round to round.
"""

from __future__ import annotations

import base64
import contextlib
import json
import os
import subprocess
import time
from pathlib import Path
from typing import Any

import psutil  # type: ignore[import-untyped]

from clusters import Etcd, Load, Paxledger, WithFront, http_answer, new_folder
from option_types import Options
from results import ROOT, Figure, Figures, compared
from turns import in_turn

TOOLS = ROOT / "build/etcd/bin"
VALUE_BYTES = 4096


def call(port: int, method: str, **request: Any) -> None:
    """Make a call of etcd's API, which must succeed."""
    body = json.dumps(request, default=lambda data: base64.b64encode(data).decode())
    if not http_answer(port, f"/v3/{method}", body):
        raise RuntimeError(f"{method} has failed")


def fill(etcd: Etcd, data_bytes: int) -> None:
    """Write random values, each under a revision of its own."""
    load = ["--workload=fill", f"--keys={data_bytes // VALUE_BYTES}", "--outstanding=256"]
    subprocess.run([*etcd.generator([1]), *load, f"--value-bytes={VALUE_BYTES}"], check=True)


def make_snapshot(folder: Path, data_bytes: int) -> Path:
    """Fill an etcd, and return its snapshot."""
    with Etcd(folder / "source", 1) as etcd:
        fill(etcd, data_bytes)
        save = [f"--endpoints=127.0.0.1:{etcd.ports[1]}", "snapshot", "save", f"{folder}/etcd.db"]
        subprocess.run([TOOLS / "etcdctl", *save], check=True, capture_output=True)
    return folder / "etcd.db"


def restore_etcd(folder: Path, snapshot: Path, nodes: int) -> dict[str, float]:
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


def restore_paxledger(folder: Path, snapshot: Path, nodes: int) -> dict[str, float]:
    """The time until the nodes serve, and the peak memory of the command and of a node."""
    system = Paxledger(folder, nodes)  # The restore starts its nodes.
    program = system.programs / "paxledger"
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
        system.close()


def restore(folder: Path, options: Options) -> Figures:
    """Restore the same snapshot into both systems."""
    snapshot = (options.snapshot or make_snapshot(folder, options.bytes)).resolve()
    for number in range(options.rounds):
        found: dict[str, float] = {}
        for restore_one in in_turn([restore_etcd, restore_paxledger], number):
            os.sync()
            with new_folder(snapshot.parent) as target:
                found |= restore_one(target / "new", snapshot, options.nodes)
        yield from compared("restore and start, s", found["Paxledger"], "etcd", found["etcd"])
        yield Figure("peak memory of the command, × the data", found["paxledger"] / options.bytes)
        yield Figure("peak memory of a node, × the data", found["paxledgerd"] / options.bytes)


class WithUser(WithFront):
    """The load comes from a user who may write its keys, and is not root."""

    def start_first(self) -> None:
        """Start the nodes and the front, and enable authentication."""
        super().start_first()
        rights = {"permType": "READWRITE", "key": b"bench/", "range_end": b"bench0"}
        for name in ("root", "app"):
            call(self.front_port, "auth/user/add", name=name, password="secret")
            call(self.front_port, "auth/role/add", name=name)
            call(self.front_port, "auth/role/grant", name=name, perm=rights)
            call(self.front_port, "auth/user/grant", user=name, role=name)
        call(self.front_port, "auth/enable")

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, which logs in."""
        return [*super().generator(nodes), "--user=app"]


def authentication(folder: Path, options: Options) -> Figures:
    """Put through a front that asks for a user, and through one that does not."""
    load = Load(seconds=0.5) if options.tiny else Load()
    for number in range(options.rounds):
        os.sync()
        rates = {}
        for kind in in_turn([WithFront, WithUser], number):
            with kind(folder / f"{kind.__name__}-{number}") as system:
                rates[kind] = system.run(load)["per_second"]
        row = "puts per second with authentication"
        yield from compared(row, rates[WithUser], "without", rates[WithFront])
