"""Measure reads of the past, the undo, `activity`, and the disk.

Each figure is a ratio within a round: to etcd, or to Paxledger itself.
"""

from __future__ import annotations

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

import kubelets
import paxledger
from candidates import build_of_commit
from chain_files import is_compressed, plain_bytes
from clusters import PROGRAMS, Etcd, Paxledger, WithFront, wait_for
from features import VALUE
from kube_apiserver import ApiServer
from option_types import Options
from results import OWN, Figure, Figures, compared
from turns import rounds_of

KEYS, PAGE = 20_000, 500
TRANSACTION_KEYS = 100  # etcd allows 128


def seconds(work: Callable[[], object]) -> float:
    """How long it takes."""
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def later_changes(options: Options) -> int:
    """How many changes follow the state that is read."""
    return KEYS if options.tiny else 200_000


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


def against_etcd(folder: Path, options: Options) -> Figures:
    """A paged list of an old revision."""
    old, changes = b"o" * len(VALUE), later_changes(options)
    with WithFront(folder / "own") as own, Etcd(folder / "etcd") as etcd:
        own.wait_for_transactions()
        lists = []
        for port in (own.client_port(), etcd.client_port()):
            lists.append(partial(list_pods, port, write_pods(port, KEYS, old), old))
            write_pods(port, changes, VALUE)
        for _ in range(options.rounds):
            row = f"list of {KEYS:,} keys, {changes:,} changes ago, ms"
            yield from compared(row, 1000 * seconds(lists[0]), "etcd", 1000 * seconds(lists[1]))


def page_costs(folder: Path, writes: int, options: Options) -> list[dict[str, float]]:
    """Return each round's costs of reading pages from a ledger with `writes` writes."""
    changes = later_changes(options)
    with Paxledger(folder, nodes=1) as system:
        system.wait_for_transactions()
        with paxledger.Client(system.address(), timeout=60) as db:
            marks = []
            for count in (KEYS, writes - KEYS - changes, changes):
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
                    f"page of the past, {changes:,} changes ago, ms": ms(past(marks[1])),
                    "page of the past, at the ledger's beginning, ms": ms(past(marks[0])),
                    "page of a prefix's history, ms": ms(
                        lambda _: db.history(prefix="pod/", revision=marks[1], limit=PAGE)
                    ),
                    "memory of the node, MiB": system.memory_mib(),
                }
                for _ in range(options.rounds)
            ]


def growth(folder: Path, options: Options) -> Figures:
    """How pages depend on the length of the ledger."""
    long = page_costs(folder / "long", 10 * options.writes, options)
    short = page_costs(folder / "short", options.writes, options)
    for one, other in zip(long, short, strict=True):
        for row, value in one.items():
            title = f"{row}, among {10 * options.writes:,} writes"
            yield from compared(title, value, "a tenth", other[row])


def undo(folder: Path, options: Options) -> Figures:
    """Of many keys that were overwritten."""
    count = 1000 if options.tiny else 100_000
    with Paxledger(folder / "own") as system:
        system.wait_for_transactions()
        with paxledger.Client(system.address(), timeout=60) as db:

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
                row = f"undo of {count:,} keys, ms"
                yield from compared(row, 1000 * undoing, "their put_many", 1000 * writing)


def activity_costs(system: Paxledger, changes: int) -> dict[str, float]:
    """Of one run over the whole history. GNU time keeps this process out of the memory."""
    command = [str(system.programs / "paxledger"), "--endpoint", system.address(), "activity"]
    began = time.perf_counter()
    done = subprocess.run(
        ["time", "-f", "%M", *command, "--since", "0", "--json"], capture_output=True, check=True
    )
    elapsed = time.perf_counter() - began
    bursts = json.loads(done.stdout)["bursts"]
    assert sum(each["created"] + each["changed"] for each in bursts) == changes
    return {"ms": 1000 * elapsed, "peak MiB": int(done.stderr.split()[-1]) / 1024}


def activity(folder: Path, options: Options) -> Figures:
    """How `activity` depends on the number of changes, which go to 100 prefixes."""
    costs = []
    for changes in (10 * options.writes, options.writes):
        with Paxledger(folder / str(changes), nodes=1) as system:
            system.wait_for_transactions()
            with paxledger.Client(system.address(), timeout=60) as db:
                db.put_many((f"team-{key[-2:]}/{key}", VALUE) for key in pods(changes))
            costs.append([activity_costs(system, changes) for _ in range(options.rounds)])
    for long, short in zip(*costs, strict=True):
        for unit, value in long.items():
            row = f"activity over {10 * options.writes:,} changes, {unit}"
            yield from compared(row, value, "a tenth", short[unit])


def ledger_of_kubelets(folder: Path, programs: Path, is_tiny: bool) -> tuple[int, int]:
    """Return the bytes of the closed block files and the index: as stored, and uncompressed."""
    size, duration = ("1MiB", 200) if is_tiny else ("4MiB", 900)  # Small files keep the run short.
    settings = f"limits: {{block_file: {size}, checkpoint_bytes: {size}}}"
    with WithFront(folder / "nodes", programs, settings) as own:
        own.wait_for_transactions()
        with ApiServer(own.folder / "api", f"http://127.0.0.1:{own.front_port}") as api:
            kubelets.run(api, seconds=duration)
        node = own.folder / "data/node-1"
        closed = sorted(node.glob("blocks/*.blocks"))[:-1]
        wait_for(partial(is_compressed, closed[-1]), "the compression")
        index = sum(file.stat().st_size for file in node.glob("history/*"))
        stored = index + sum(file.stat().st_size for file in closed)
        plain = index + sum(len(plain_bytes(file)) for file in closed)
        return stored, plain


def disk(folder: Path, options: Options) -> Figures:
    """With `--against`, the nodes and the front of that commit take part too."""
    builds = {OWN: PROGRAMS}
    if options.against:
        builds[options.against] = build_of_commit(options.against).folder
    cases = {
        name: partial(ledger_of_kubelets, programs=programs, is_tiny=options.tiny)
        for name, programs in builds.items()
    }
    row = "disk for a ledger of kube-apiserver, MB"
    for found in rounds_of(cases, folder, options):
        stored, plain = found[OWN]
        yield from compared(row, stored / 1e6, "uncompressed", plain / 1e6)
        if options.against:
            stored, _ = found[options.against]
            yield Figure(row, stored / 1e6, options.against)
