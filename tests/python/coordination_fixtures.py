"""What the tests of watches, leases, locks and topics share."""

from __future__ import annotations

import asyncio
import contextlib
import os
import subprocess
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

from client_fixtures import start_script

import paxledger
from cluster import Cluster, Node
from waiting import scaled, wait_until

SOON = scaled(20)  # for what must happen
LONG = scaled(600)  # a time to live that no test outlasts
SHORT = scaled(1)  # one that a test waits for
SNAPSHOTS = "limits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 256KiB}\n"


def connect(cluster: Cluster, first: Node | None = None, **options: Any) -> paxledger.Client:
    """A patient client, which asks `first` first."""
    if first is None:
        return paxledger.Client(cluster.config, timeout=SOON, **options)
    nodes = {node.id: node.endpoint for node in [first, *cluster.others(first)]}
    return paxledger.Client(nodes, timeout=SOON, balance=False, **options)


def as_user(cluster: Cluster, name: str, *rights: str) -> paxledger.Client:
    """Adds a user, and returns its client."""
    credentials = cluster.root / f"{name}.credentials"
    credentials.touch(0o600)
    credentials.write_text(cluster.command("user", "add", name, *rights).stdout)
    return paxledger.Client(credentials, timeout=SOON)


def with_async(
    db: paxledger.Client, main: Callable[[paxledger.AsyncClient], Awaitable[Any]], **options: Any
) -> Any:
    """Runs `main` with an asyncio client of the same cluster."""

    async def run() -> Any:
        async with paxledger.AsyncClient(db.endpoints, timeout=SOON, **options) as adb:
            return await asyncio.wait_for(main(adb), 3 * SOON)

    return asyncio.run(run())


def lease_ids(db: paxledger.Client) -> set[int]:
    return {lease.id for lease in db.leases()}


def wait_queue(db: paxledger.Client, lock: str, length: int) -> None:
    """Waits until so many clients hold or await the lock."""
    wait_until(f"{length} are in the queue", lambda: db.count(f"{lock}#lock/") == length)


def write_until(db: paxledger.Client, promise: str, condition: Callable[[], object]) -> None:
    """Fills the ledger with puts of one key."""
    wait_until(promise, lambda: db.put("filler", os.urandom(100_000)) and condition(), 60, 0.005)


@contextlib.contextmanager
def program(db: paxledger.Client, folder: Path, source: str) -> Iterator[subprocess.Popen[str]]:
    """Runs Python that has a client `db`, and kills it at the end."""
    head = (
        "import os, sys, time, paxledger\n"
        "sys.stdout.reconfigure(line_buffering=True)\n"
        f"db = paxledger.Client({db.endpoints}, timeout={SOON})\n"
    )
    flags = ("-W", "error", "-W", "ignore:This process:DeprecationWarning")  # of os.fork
    with start_script(folder, head + source, flags=flags) as process:
        try:
            yield process
        finally:
            process.kill()
