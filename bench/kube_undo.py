#!/usr/bin/env python3
"""Measure `kube undelete` against `kubectl apply`, and how it depends on changes elsewhere.

    scripts/bench --kube [OPTION…] [PART…]

The other namespaces are written directly into the store, as JSON. No controllers run, so the
pauses for them are set to a millisecond.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any, NamedTuple

import features
import paxledger
from clusters import ROOT, Paxledger, wait_for
from features import Figures, address, wait_for_transactions
from front import WithFront, send
from kube_apiserver import PROGRAMS, ApiServer
from kube_objects import stored

SHOP = "/registry/configmaps/shop/"
DATA = {"text": "x" * 256}


class Run(NamedTuple):
    """What a command printed, and what it cost."""

    result: Any
    milliseconds: float
    peak_mib: float


def kube(system: Paxledger, line: str) -> Run:
    """Run a command for the namespace shop. GNU time keeps this process out of the memory."""
    command = [
        str(system.programs / "paxledger"),
        "kube",
        *line.split(),
        "-n",
        "shop",
        "-o",
        "json",
    ]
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


def against_apply(folder: Path, options: argparse.Namespace) -> Figures:
    """The undelete counts until kube-apiserver lists all objects."""
    count, others = options.deleted, options.objects - options.deleted
    items = [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"map-{n}"}, "data": DATA}
        for n in range(count)
    ]
    file = folder / "shop.json"
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    with (
        WithFront(folder / "own", ROOT / "build/bin") as system,
        paxledger.Client(address(system), timeout=60) as db,
    ):
        wait_for_transactions(system)
        db.put_many(elsewhere(others, others))
        with ApiServer(folder / "api", f"http://127.0.0.1:{system.front_port}") as api:
            kubectl = [
                str(PROGRAMS / "kubectl"),
                f"--kubeconfig={api.kubeconfig}",
                f"--cache-dir={folder}/cache",
            ]
            subprocess.run(
                [*kubectl, "create", "namespace", "shop"], check=True, capture_output=True
            )

            def listed() -> int:
                with closing(api.connect()) as connection:
                    return len(
                        send(api, connection, "GET", "/api/v1/namespaces/shop/configmaps", None)[
                            "items"
                        ]
                    )

            def delete_all() -> None:
                db.delete_prefix(SHOP)
                wait_for(lambda: listed() == 0, "an empty namespace")

            for _ in range(options.rounds):
                began = time.perf_counter()
                subprocess.run(
                    [*kubectl, "apply", "-n", "shop", "-f", file], check=True, capture_output=True
                )
                applying = time.perf_counter() - began
                since = db.put("mark", "")
                delete_all()
                began = time.perf_counter()
                assert (
                    kube(system, f"undelete --since {since} --settle 1ms --yes").result["back"]
                    == count
                )
                wait_for(lambda: listed() == count, "the objects")
                undeleting = time.perf_counter() - began
                delete_all()
                yield (
                    f"undelete of {count:,} objects among {options.objects:,}, ms; kubectl apply",
                    1000 * undeleting,
                    1000 * applying,
                )


def reading_costs(
    folder: Path, changes: int, options: argparse.Namespace
) -> Iterator[tuple[str, float]]:
    """All changes elsewhere are within the time that the commands ask about."""
    with Paxledger(folder, nodes=1) as system:
        wait_for_transactions(system)
        with paxledger.Client(address(system), timeout=60) as db:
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


def growth(folder: Path, options: argparse.Namespace) -> Figures:
    """How the plan and the list of changes depend on other namespaces."""
    many = list(reading_costs(folder / "many", options.writes, options))
    few = list(reading_costs(folder / "few", options.writes // 10, options))
    for (row, value), (_, other) in zip(many, few, strict=True):
        yield f"{row}, with {options.writes:,} changes elsewhere; a tenth", value, other


def main() -> None:
    """Measure the parts that the command line names."""
    parts: features.Parts = {"apply": against_apply, "growth": growth}
    parser = argparse.ArgumentParser(description="Measure the undo for Kubernetes.")
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(parts))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--objects", type=int, default=100_000, help="in all namespaces")
    parser.add_argument("--deleted", type=int, default=1000, help="objects that return")
    parser.add_argument("--writes", type=int, default=1_000_000, help="changes elsewhere")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(parts):
        parser.error(f"unknown part: {unknown.pop()}")
    if not 0 < options.deleted < options.objects:
        parser.error("--deleted must be above 0, and below --objects")
    features.measure_parts(parts, options)


if __name__ == "__main__":
    main()
