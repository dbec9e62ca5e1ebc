"""Finds workers that wait for each other's locks.

A fault ends the leases of a worker, and so would hide a deadlock. Therefore a cycle of waits is
first *suspected*, which keeps faults away from its workers. It is *confirmed* when it has lasted,
and one read of the cluster shows that all its locks are still held.

A function reports its waits (check_runner/lock_waits.py). Those of a command are read from the
cluster at the end of the run. They do not tell which of its threads holds a lock, and which waits.
"""

from __future__ import annotations

import contextlib
import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from graphlib import CycleError, TopologicalSorter

from paxledger.client.blocking import Client
from paxledger.errors import Error
from paxledger.lab.authors import command_of
from paxledger.lab.checks.findings import LockWait
from paxledger.lab.checks.workers import Worker
from paxledger.transport.arguments import key_bytes

_CONFIRM_S = 0.5  # A cycle lasts this long before the cluster is asked.


def cycle_of(waits: Sequence[LockWait]) -> list[LockWait]:
    """Return waits of which each needs a lock of another one; empty if there are none."""
    holders = defaultdict(list)
    for wait in waits:
        for name in wait.held:
            holders[name].append(wait)
    try:
        TopologicalSorter({wait: holders[wait.name] for wait in waits}).prepare()
    except CycleError as error:
        return sorted(error.args[1][1:], key=lambda wait: wait.start)
    return []


class Deadlocks:
    """Follows the waits of the workers that run functions.

    Attributes:
        suspected: The present cycle, in the order in which its waits began.
        confirmed: The cycle that fails the check.
    """

    def __init__(self, workers: Sequence[Worker], db: Client, patience: float) -> None:
        self._workers = workers
        self._db = db
        self._patience = patience
        self.suspected: list[LockWait] = []
        self.confirmed: list[LockWait] = []

    @property
    def is_final(self) -> bool:
        """Whether the program has no means to end the suspected cycle."""
        return all(wait.is_final for wait in self.suspected)

    def poll(self) -> None:
        """Look for a cycle, and confirm one that has lasted."""
        if self.confirmed:
            return
        hung = {worker.name for worker in self._workers if worker.stack is not None}
        if any(wait.worker in hung for wait in self.suspected):
            self.confirmed = self.suspected
            return
        self.suspected = cycle_of([w for each in self._workers for w in each.lock_waits.values()])
        grace = _CONFIRM_S if self.is_final else self._patience
        if self.suspected and time.monotonic() > self.suspected[-1].start + grace:
            with contextlib.suppress(Error):  # The next poll asks again.
                self._confirm()

    def _confirm(self) -> None:
        keys = [key for wait in self.suspected for key in wait.held.values()]
        values = self._db.get_many(keys)
        lost = {key for key, value in zip(keys, values, strict=True) if value is None}
        for wait in self.suspected:
            wait.held = {name: key for name, key in wait.held.items() if key not in lost}
        if not lost:
            self.confirmed = self.suspected


def cycle_of_commands(
    db: Client, commands: Sequence[Worker], keys: Iterable[str]
) -> list[LockWait]:
    """Return a cycle among the workers that have made these keys of locks. Raises Error."""
    held: dict[str, dict[bytes, bytes]] = defaultdict(dict)
    taken = set()
    waits = []
    for key in sorted(map(key_bytes, keys)):
        name, _, token = key.rpartition(b"#lock/")
        if not token.isdigit():
            continue
        command = command_of(db, int(token))
        for worker in (each.name for each in commands if command.has_passed(each.gate)):
            if name in taken:
                waits.append(LockWait(time.monotonic(), worker, name, held[worker]))
            else:
                held[worker][name] = key
        taken.add(name)
    # Threads of one command may compete for a lock.
    return cycle_of([wait for wait in waits if wait.name not in wait.held])
