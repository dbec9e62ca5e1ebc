"""Checks the other programs of this folder, while nodes and clients fail.

    python check_examples.py                  # all, for 10 seconds each
    python check_examples.py job_queue --duration 3

Each function is a pattern for a check of your own. It needs the extra `lab`.
"""

from __future__ import annotations

import argparse
import os
import random
import re
import sys
import time
import uuid
from collections.abc import Mapping
from typing import Any

import async_pipeline
import chain_audit
import feature_flags
import job_queue
import phonebook
import service_registry

import paxledger
from paxledger import audit, lab

State = Mapping[str, Any]


def check_job_queue(**options: Any) -> lab.Report:
    """The total is the sum of the jobs that are done, and no published job is lost."""

    def produce(db: paxledger.Client) -> None:
        number = db.increment("last")
        db.topic("jobs").publish(number)
        db.put(f"published/{number:02}", True)
        time.sleep(0.02)

    def work(db: paxledger.Client) -> None:
        job_queue.work(os.environ["PAXLEDGER_ENDPOINT"], "", None)  # it opens its own client

    def numbers(state: State, prefix: str) -> set[int]:
        return {int(key.removeprefix(prefix)) for key in state if key.startswith(prefix)}

    return lab.check(
        [lab.Role(produce, workers=1), lab.Role(work, drain=True)],
        always=lambda state: state.get("total", 0) == sum(numbers(state, "done/")),
        at_end=lambda state, calls: numbers(state, "published/") <= numbers(state, "done/"),
        codec="json",
        **options,
    )


def check_feature_flags(**options: Any) -> lab.Report:
    """A service sees every revision, once and in order."""

    def operate(db: paxledger.Client) -> None:
        db.put("flags/rollout", random.choice([25, 50, 75, 100]))

    def serve(db: paxledger.Client) -> None:
        seen: list[int] = []
        with db.watch(feature_flags.PREFIX, initial=True) as watch:
            feature_flags.follow(watch, {}, seen)
        assert seen == list(range(seen[0], seen[0] + len(seen)))

    return lab.check([lab.Role(operate, workers=1), serve], codec="json", **options)


def check_service_registry(**options: Any) -> lab.Report:
    """A load balancer can follow the servers, and no key outlives its server."""

    def serve(db: paxledger.Client) -> None:
        name = os.environ["PAXLEDGER_WORKER"]
        service_registry.serve(os.environ["PAXLEDGER_ENDPOINT"], name, f"{name}:80")

    def balance(db: paxledger.Client) -> None:
        watch = db.watch(service_registry.PREFIX, initial=True)
        service_registry.follow(watch, {}, until=lambda: False)

    return lab.check(
        [serve, lab.Role(balance, workers=1)],
        always=lambda state, changes: all(each.deleted or each.lease for each in changes),
        at_end=lambda state, calls: not state,
        codec="str",
        **options,
    )


def check_phonebook(**options: Any) -> lab.Report:
    """The program exits if a read misses a write. Each call has people of its own."""

    def look_up(db: paxledger.Client) -> None:
        sys.argv = ["phonebook", "--people=3", "--operations=20", f"--seed={uuid.uuid4().int}"]
        sys.argv += [f"--endpoint={each}" for each in db.endpoints]
        phonebook.main()

    def are_numbers(state: State, changes: list[paxledger.Change]) -> None:
        for change in changes:
            assert re.fullmatch(r"\(\d{3}\) \d{3}-\d{4}", change.value["phone_number"])

    return lab.check(look_up, always=are_numbers, codec="json", **options)


def check_async_pipeline(**options: Any) -> lab.Report:
    """Puts that overtake each other still store each number under its own key."""

    async def put(db: paxledger.AsyncClient) -> None:
        await async_pipeline.measure(db, operations=32, outstanding=8)

    return lab.check(
        put,
        always=lambda state, changes: all(int(c.key[5:]) == int(c.value) for c in changes),
        at_end=lambda state, calls: len(state) == 32,
        **options,
    )


def check_chain_audit(**options: Any) -> lab.Report:
    """Faults leave a chain that clients and the auditor accept."""

    def write_and_read(db: paxledger.Client) -> None:
        db.put("alice", "555-0100")
        height = db.entry("alice").height
        for block in db.chain(max(1, height - 2), height):
            chain_audit.show(block)

    with paxledger.Cluster(nodes=3) as cluster:
        report = lab.check(write_and_read, cluster=cluster, **options)
        directories = [str(node.directory) for node in cluster.status()]
        cluster.stop()
        if any(audit.main([each, "--cluster", cluster.name]) for each in directories):
            raise SystemExit("the audit found something in an honest chain")
    return report


def main() -> None:
    """Runs the checks, and exits with 1 unless all are ok."""
    checks = {name[6:]: each for name, each in globals().items() if name.startswith("check_")}
    parser = argparse.ArgumentParser(description="Check the example programs under faults.")
    parser.add_argument("programs", nargs="*", metavar="PROGRAM", help=", ".join(checks))
    parser.add_argument("--duration", type=float, default=10.0)
    options = parser.parse_args()
    if unknown := set(options.programs) - checks.keys():
        parser.error(f"unknown program: {', '.join(unknown)}")
    reports = []
    for name in options.programs or checks:
        reports.append(checks[name](duration=options.duration))
        print(f"{name}: {reports[-1]}\n", flush=True)
    sys.exit(0 if all(reports) else 1)


if __name__ == "__main__":
    main()
