#!/usr/bin/env python3
"""Measure reads of the past, the undo, `activity`, and the disk.

    scripts/bench --past [OPTION…] [PART…]

Each figure is a ratio within a round: to etcd, or to Paxledger itself.
"""

from __future__ import annotations

import argparse
import base64
import http.client
import json
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

import features
import kubelets
import paxledger
from chain_files import is_compressed, plain_bytes
from clusters import ROOT, Etcd, Paxledger, wait_for
from features import VALUE, Figures, address, wait_for_transactions
from front import WithFront
from kube_apiserver import ApiServer

KEYS, PAGE, CHANGES = 20_000, 500, 200_000
TRANSACTION_KEYS = 100  # etcd allows 128


def seconds(work: Callable[[], object]) -> float:
    """How long it takes."""
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def pods(count: int) -> Iterator[str]:
    """Keys to write, in an order that has nothing to do with theirs."""
    return (f"pod/{number * 7919 % KEYS:05}" for number in range(count))


def post(connection: http.client.HTTPConnection, call: str, request: object) -> Any:
    """One call of etcd's JSON gateway."""
    connection.request("POST", f"/v3/kv/{call}", json.dumps(request))
    return json.load(connection.getresponse())


def encoded(data: bytes) -> str:
    """As the gateway takes bytes."""
    return base64.b64encode(data).decode()


def write_pods(port: int, count: int, value: bytes) -> int:
    """Return the last revision."""
    puts = [
        {"request_put": {"key": encoded(key.encode()), "value": encoded(value)}}
        for key in pods(count)
    ]
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        for first in range(0, count, TRANSACTION_KEYS):
            answer = post(connection, "txn", {"success": puts[first : first + TRANSACTION_KEYS]})
    return int(answer["header"]["revision"])


def list_pods(port: int, revision: int, value: bytes) -> None:
    """In pages, as kube-apiserver does."""
    found: list[Any] = []
    request = {"key": encoded(b"pod/"), "range_end": encoded(b"pod0"), "limit": PAGE}
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        while len(found) < KEYS:
            found += post(connection, "range", {**request, "revision": revision})["kvs"]
            request["key"] = encoded(base64.b64decode(found[-1]["key"]) + b"\0")
    assert [each["value"] for each in found] == [encoded(value)] * KEYS


def against_etcd(folder: Path, options: argparse.Namespace) -> Figures:
    """A paged list of an old revision."""
    old = b"o" * len(VALUE)
    with WithFront(folder / "own", ROOT / "build/bin") as own, Etcd(folder / "etcd") as etcd:
        wait_for_transactions(own)
        lists = []
        for port in (own.front_port, etcd.ports[etcd.leader()]):
            lists.append(partial(list_pods, port, write_pods(port, KEYS, old), old))
            write_pods(port, CHANGES, VALUE)
        for _ in range(options.rounds):
            row = f"list of {KEYS:,} keys, {CHANGES:,} changes ago, ms; etcd"
            yield row, 1000 * seconds(lists[0]), 1000 * seconds(lists[1])


def page_costs(folder: Path, writes: int, rounds: int) -> list[dict[str, float]]:
    """Of a ledger with so many writes, in each round."""
    with Paxledger(folder, nodes=1) as system:
        wait_for_transactions(system)
        with paxledger.Client(address(system), timeout=60) as db:
            marks = []
            for count in (KEYS, writes - KEYS - CHANGES, CHANGES):
                db.put_many((key, VALUE) for key in pods(count))
                marks.append(db.put("mark", ""))

            def ms(read: Callable[[str], Iterator[Any]]) -> float:
                def read_pages() -> None:
                    for first in range(0, KEYS, 1000):
                        assert len(list(read(f"pod/{first:05}"))) == PAGE

                return 1000 * seconds(read_pages) / (KEYS // 1000)

            def past(revision: int) -> Callable[[str], Iterator[Any]]:
                return lambda start: db.scan("pod/", start=start, limit=PAGE, revision=revision)

            return [
                {
                    f"page of the past, {CHANGES:,} changes ago, ms": ms(past(marks[1])),
                    "page of the past, at the ledger's beginning, ms": ms(past(marks[0])),
                    "page of a prefix's history, ms": ms(
                        lambda _: db.history(prefix="pod/", revision=marks[1], limit=PAGE)
                    ),
                    "memory of the node, MiB": system.memory_mib(),
                }
                for _ in range(rounds)
            ]


def growth(folder: Path, options: argparse.Namespace) -> Figures:
    """How pages depend on the length of the ledger."""
    long = page_costs(folder / "long", 10 * options.writes, options.rounds)
    short = page_costs(folder / "short", options.writes, options.rounds)
    for one, other in zip(long, short, strict=True):
        for row, value in one.items():
            yield f"{row}, among {10 * options.writes:,} writes; a tenth", value, other[row]


def undo(folder: Path, options: argparse.Namespace) -> Figures:
    """Of many keys that were overwritten."""
    count = 100_000
    with Paxledger(folder / "own") as system:
        wait_for_transactions(system)
        with paxledger.Client(address(system), timeout=60) as db:

            def write(value: bytes) -> None:
                db.put_many((f"config/{number:06}", value) for number in range(count))

            def take_back(since: int) -> None:
                db.undo(db.plan_undo(prefix="config/", since=since))

            write(VALUE)
            for _ in range(options.rounds):
                since = db.put("mark", "")
                writing = seconds(partial(write, b"b" * len(VALUE)))
                undoing = seconds(partial(take_back, since))
                assert not list(db.diff("config/", since=since))
                yield f"undo of {count:,} keys, ms; their put_many", 1000 * undoing, 1000 * writing


def activity_costs(system: Paxledger, changes: int) -> dict[str, float]:
    """Of one run over the whole history. GNU time keeps this process out of the memory."""
    command = [str(ROOT / "build/bin/paxledger"), "--endpoint", address(system), "activity"]
    began = time.perf_counter()
    done = subprocess.run(
        ["time", "-f", "%M", *command, "--since", "0", "--json"], capture_output=True, check=True
    )
    elapsed = time.perf_counter() - began
    bursts = json.loads(done.stdout)["bursts"]
    assert sum(each["created"] + each["changed"] for each in bursts) == changes
    return {"ms": 1000 * elapsed, "peak MiB": int(done.stderr.split()[-1]) / 1024}


def activity(folder: Path, options: argparse.Namespace) -> Figures:
    """How `activity` depends on the number of changes, which go to 100 prefixes."""
    costs = []
    for changes in (10 * options.writes, options.writes):
        with Paxledger(folder / str(changes), nodes=1) as system:
            wait_for_transactions(system)
            with paxledger.Client(address(system), timeout=60) as db:
                db.put_many((f"team-{key[-2:]}/{key}", VALUE) for key in pods(changes))
            costs.append([activity_costs(system, changes) for _ in range(options.rounds)])
    for long, short in zip(*costs, strict=True):
        for unit, value in long.items():
            yield (
                f"activity over {10 * options.writes:,} changes, {unit}; a tenth",
                value,
                short[unit],
            )


def disk(folder: Path, options: argparse.Namespace) -> Figures:
    """Of the closed block files and the index. Small files keep the run short."""
    settings = "limits: {block_file: 4MiB, checkpoint_bytes: 4MiB}"
    for number in range(options.rounds):
        with WithFront(folder / str(number), ROOT / "build/bin", settings) as own:
            wait_for_transactions(own)
            with ApiServer(own.folder / "api", f"http://127.0.0.1:{own.front_port}") as api:
                kubelets.run(api, seconds=900)
            node = own.folder / "data/node-1"
            closed = sorted(node.glob("blocks/*.blocks"))[:-1]
            wait_for(partial(is_compressed, closed[-1]), "the compression")
            index = sum(file.stat().st_size for file in node.glob("history/*"))
            stored = index + sum(file.stat().st_size for file in closed)
            plain = index + sum(len(plain_bytes(file)) for file in closed)
            yield "disk for a ledger of kube-apiserver, MB; uncompressed", stored / 1e6, plain / 1e6


if __name__ == "__main__":
    PARTS: features.Parts = {
        "etcd": against_etcd,
        "growth": growth,
        "undo": undo,
        "activity": activity,
        "disk": disk,
    }
    features.main(PARTS, "Measure the past.")
