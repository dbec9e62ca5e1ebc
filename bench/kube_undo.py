"""Measure `kube undelete` against `kubectl apply`, and how it depends on changes elsewhere.

The other namespaces are written directly into the store, as JSON. No controllers run, so the
pauses for them are set to a millisecond.
"""

from __future__ import annotations

import itertools
import json
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any, NamedTuple

import paxledger
from cluster import COMMAND
from clusters import Etcd, Paxledger, WithFront, wait_for
from front import send
from kube_apiserver import PROGRAMS, ApiServer
from kube_objects import bound_claim, stored, terminating
from mirror import mirror_of, revision_of
from mirrors import Mirror
from move import call
from option_types import Options
from results import Figure, Figures, compared

SHOP = "/registry/configmaps/shop/"
DATA = {"text": "x" * 256}


class Run(NamedTuple):
    """What a command printed, and what it cost."""

    result: Any
    milliseconds: float
    peak_mib: float


def kube(system: Paxledger | Mirror, line: str) -> Run:
    """Run a command for the namespace shop. GNU time keeps this process out of the memory."""
    command = [str(COMMAND), "kube", *line.split(), "-n", "shop", "-o", "json"]
    began = time.perf_counter()
    done = subprocess.run(
        ["time", "-f", "%M", *command], cwd=system.folder, capture_output=True, check=True
    )
    elapsed = time.perf_counter() - began
    return Run(json.loads(done.stdout), 1000 * elapsed, int(done.stderr.split()[-1]) / 1024)


def elsewhere(objects: int, changes: int) -> Iterator[tuple[str, str]]:
    """Writes of ConfigMaps in 100 namespaces, which sort before and after shop."""
    for change in range(changes):
        number = change % objects
        namespace = f"{'team' if number % 2 else 'app'}-{number % 100}"
        yield stored("ConfigMap", f"map-{number}", namespace, data={**DATA, "change": str(change)})


def rounds_against_apply(
    folder: Path,
    store_url: str,
    undelete: Callable[[int], Run],
    delete_shop: Callable[[], int],
    options: Options,
) -> Iterator[tuple[float, float]]:
    """Yield the milliseconds of both. The undelete counts until kube-apiserver lists all objects.

    `delete_shop` returns the revision before its deletion, which `undelete` gets.
    """
    count = options.deleted
    items = [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"map-{n}"}, "data": DATA}
        for n in range(count)
    ]
    file = folder / "shop.json"
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    with ApiServer(folder / "api", store_url) as api:
        kubectl = [
            str(PROGRAMS / "kubectl"),
            f"--kubeconfig={api.kubeconfig}",
            f"--cache-dir={folder}/cache",
        ]
        subprocess.run([*kubectl, "create", "namespace", "shop"], check=True, capture_output=True)

        def listed() -> int:
            with closing(api.connect()) as connection:
                path = "/api/v1/namespaces/shop/configmaps"
                return len(send(api, connection, "GET", path, None)["items"])

        def delete_all() -> int:
            since = delete_shop()
            wait_for(lambda: listed() == 0, "an empty namespace")
            return since

        for _ in range(options.rounds):
            began = time.perf_counter()
            subprocess.run(
                [*kubectl, "apply", "-n", "shop", "-f", file], check=True, capture_output=True
            )
            applying = time.perf_counter() - began
            since = delete_all()
            began = time.perf_counter()
            assert undelete(since).result["back"] == count
            wait_for(lambda: listed() == count, "the objects")
            undeleting = time.perf_counter() - began
            delete_all()
            yield 1000 * undeleting, 1000 * applying


def against_apply(folder: Path, options: Options) -> Figures:
    """Undelete on three nodes of Paxledger."""
    others = options.objects - options.deleted
    row = f"undelete of {options.deleted:,} objects among {options.objects:,}, ms"
    with (
        WithFront(folder / "own") as system,
        paxledger.Client(system.address(), timeout=60) as db,
    ):
        system.wait_for_transactions()
        db.put_many(elsewhere(others, others))

        def delete_shop() -> int:
            since = db.put("mark", "")
            db.delete_prefix(SHOP)
            return since

        def undelete(since: int) -> Run:
            return kube(system, f"undelete --since {since} --settle 1ms --yes")

        url = f"http://127.0.0.1:{system.front_port}"
        for own, other in rounds_against_apply(folder, url, undelete, delete_shop, options):
            yield from compared(row, own, "kubectl apply", other)


def into_etcd(folder: Path, options: Options) -> Figures:
    """Undelete from a mirror into three members of etcd."""
    others = options.objects - options.deleted
    row = f"undelete of {options.deleted:,} objects among {options.objects:,} into etcd, ms"
    with Etcd(folder / "etcd") as etcd:
        port, objects = etcd.client_port(), elsewhere(others, others)
        while some := list(itertools.islice(objects, 128)):
            puts = [{"request_put": {"key": k.encode(), "value": v.encode()}} for k, v in some]
            call(port, "kv/txn", success=puts)

        def delete_shop() -> int:
            since = revision_of(etcd)
            call(port, "kv/deleterange", key=SHOP.encode(), range_end=f"{SHOP[:-1]}0".encode())
            return since

        with mirror_of(etcd) as mirror:

            def undelete(since: int) -> Run:
                return kube(mirror, f"undelete --since {since} --settle 1ms --yes --into-etcd")

            url = f"http://127.0.0.1:{port}"
            for own, other in rounds_against_apply(folder, url, undelete, delete_shop, options):
                yield from compared(row, own, "kubectl apply", other)


def reading_costs(folder: Path, changes: int, options: Options) -> Iterator[tuple[str, float]]:
    """All changes elsewhere are within the time that the commands ask about."""
    with Paxledger(folder, nodes=1) as system:
        system.wait_for_transactions()
        with paxledger.Client(system.address(), timeout=60) as db:
            db.put_many(
                stored("ConfigMap", f"map-{n}", "shop", data=DATA) for n in range(options.deleted)
            )
            since = db.put(*stored("Namespace", "shop"))
            db.delete_prefix(SHOP)
            db.put_many(elsewhere(options.objects - options.deleted, changes))
        for _ in range(options.rounds):
            for line, rows in (("undelete --dry-run --no-wait", "objects"), ("changes", "changes")):
                run = kube(system, f"{line} --since {since}")
                assert len(run.result[rows]) == options.deleted
                yield f"kube {line}, ms", run.milliseconds
                yield f"kube {line}, peak MiB", run.peak_mib


def disk_warning(folder: Path, options: Options) -> Figures:
    """Time the first line of an undelete. A tenth of all objects are claims and their volumes."""
    disks = options.objects // 20
    with Paxledger(folder, nodes=1) as system:
        system.wait_for_transactions()
        with paxledger.Client(system.address(), timeout=60) as db:
            others = options.objects - 2 * disks
            db.put_many(elsewhere(others, others))
            db.put_many(stored("Namespace", f"team-{number}") for number in range(100))
            for number in range(disks):
                db.put_many(bound_claim(f"data-{number}", f"team-{number % 100}"))
            db.put_many([terminating(stored("Namespace", "shop")), *bound_claim("data", "shop")])
        for _ in range(options.rounds):
            for selection in ("-n shop", "-A"):
                line = f"kube undelete {selection} --since 1h --dry-run".split()
                command = [str(system.programs / "paxledger"), *line]
                began = time.perf_counter()
                with subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE) as process:
                    assert process.stderr is not None
                    said = process.stderr.readline()
                    elapsed = time.perf_counter() - began
                    process.kill()
                assert b"will erase 1 disk" in said, said
                row = f"warning of a disk among {options.objects:,} objects with {selection}, ms"
                yield Figure(row, 1000 * elapsed)


def growth(folder: Path, options: Options) -> Figures:
    """How the plan and the list of changes depend on other namespaces."""
    many = list(reading_costs(folder / "many", options.writes, options))
    few = list(reading_costs(folder / "few", options.writes // 10, options))
    for (row, value), (_, other) in zip(many, few, strict=True):
        title = f"{row}, with {options.writes:,} changes elsewhere"
        yield from compared(title, value, "a tenth", other)
