"""Breaks the clients of the workloads of an experiment.

These clients run in the experiment's process, so a kill or a pause is imitated: the gate holds back
the client's bytes, its leases are revoked, and the workload sends nothing. After a kill, the
workload gets a new client.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from paxledger import _core
from paxledger.aio import AsyncClient
from paxledger.cluster.local import Cluster
from paxledger.lab import authors
from paxledger.lab.client_faults import ClientFault
from paxledger.lab.experiments.workload import Workload
from paxledger.lab.gate import Gate
from paxledger.lab.schedule import CLIENT_FAULTS, Action
from paxledger.lab.threads import in_thread

_POLL_S = 0.005


class _Target:
    """The client of one workload, and the kinds of the faults that are in effect."""

    def __init__(self, workload: Workload) -> None:
        self.workload = workload
        self.gate = Gate()
        self.nodes: dict[int, str] = {}
        self.db: AsyncClient | None = None
        self.faults: list[str] = []


class LoadFaults:
    """The `Clients` of a schedule. With such actions, each workload connects through a `Gate`.

    Attributes:
        rows: A row for each fault, as in `Result.faults`.
    """

    def __init__(
        self, cluster: Cluster, workloads: Sequence[Workload], seed: int, now: Callable[[], float]
    ) -> None:
        self._cluster = cluster
        self._now = now
        self._random = Random(f"{seed}/clients")
        self._targets = {id(each): _Target(each) for each in workloads}
        self.is_used = False
        self.rows: list[list[Any]] = []

    def takes(self, action: Action) -> bool:
        """Return whether it is a fault of a client. Raises ValueError."""
        fault = ClientFault.of(action, {each.workload.name for each in self._targets.values()})
        if fault is None or fault.kind not in CLIENT_FAULTS:
            return False
        if not self.is_used:
            if _core.has_keys(self._cluster.file):
                raise ValueError(
                    f"{action}: faults of workloads do not work on a secured cluster; "
                    "use a temporary paxledger.Cluster()"
                )
            self.is_used = True
        return True

    def strike(self, action: Action) -> tuple[float, Callable[[], None]]:
        """Inject a fault. Return its duration, and what undoes it."""
        fault = ClientFault.of(action)
        assert fault is not None
        named = [each for each in self._targets.values() if fault.who in ("", each.workload.name)]
        target = self._random.choice(named)
        now = self._now()
        row = [now, None, fault.kind, "", f"{fault.kind} {target.workload.name}"]
        self.rows.append(row)
        if fault.kind == "lose_reply":
            target.gate.replies_to_pass = fault.call - 1
            row[1] = now
            return math.inf, lambda: None
        target.faults.append(fault.kind)
        target.gate.cut()
        if fault.kind == "kill_client" and target.db is not None:
            target.db._connection.abandon()

        def end_leases() -> None:
            with self._cluster.client() as db:
                authors.end_leases(db, target.gate, None, searches=True)

        def undo() -> None:
            target.faults.remove(fault.kind)
            row[1] = self._now()
            if not target.faults:
                target.gate.mend()

        in_thread(end_leases)
        return fault.duration, undo

    async def client_of(
        self, workload: Workload, pending_max: int, is_over: Callable[[], bool]
    ) -> AsyncClient:
        """Wait while a workload is paused or dead. After a kill, it gets a new client."""
        target = self._targets[id(workload)]
        while {"kill_client", "pause_client"} & set(target.faults) and not is_over():
            await asyncio.sleep(_POLL_S)
        if not target.nodes:
            endpoints = {node: each["client"] for node, each in self._cluster._nodes.items()}
            ids = self._cluster._group(workload.nodes or "all")
            target.nodes = {node: target.gate.route(endpoints[node]) for node in ids}
        if target.db is None or target.db.closed:
            options: dict[str, Any] = {"timeout": workload.timeout, "pending_max": pending_max}
            target.db = AsyncClient(
                target.nodes, cluster=self._cluster.name, balance=False, **options
            )
        return target.db

    def mend(self) -> None:
        """Let the last requests through."""
        for target in self._targets.values():
            target.gate.mend()

    async def close(self) -> None:
        """Close the clients and their gates."""
        for target in self._targets.values():
            if target.db is not None:
                await target.db.close()
            target.gate.close()
