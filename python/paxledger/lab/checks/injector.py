"""Decides which fault strikes which worker, and knows which faults have not struck.

A *request* is a name or an action in the argument `faults`. A check is only ok if each request has
struck, so those that are missing after the duration are tried again. Without that argument, the
faults of `OPTIONAL_KINDS` are tried too, but need not strike.

Stalls are not planned. They follow the writes of keys with a short time to live, one at a time.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Collection, Sequence
from random import Random
from typing import NamedTuple

from paxledger import _core
from paxledger.check_runner.strikes import LOSE_REQUEST, LOSSES, SHORT_TTL_S, STALL
from paxledger.cluster.local import Cluster
from paxledger.lab import client_faults
from paxledger.lab.checks.node_faults import NodeFaults
from paxledger.lab.checks.setup import Setup
from paxledger.lab.checks.workers import Worker
from paxledger.lab.client_faults import (
    CLUSTER_FAULTS,
    FRONT_FAULTS,
    KINDS,
    NODE_FAULTS,
    OPTIONAL_KINDS,
    ClientFault,
)
from paxledger.lab.schedule import CLIENT_FAULTS, can_disturb_links

_DRAWN = (*CLIENT_FAULTS, LOSE_REQUEST)  # A request with such a name may strike any worker.
_OVERDUE_S = 1.0
_STALE_S = 1.0  # A fault is dropped if no worker is free for it within this time.
# The number of calls from the write to a stall, used in turn. The first lets the program read once.
_STALL_CALLS = (2, 3, 1, 5)
_NOT_FOR_COMMANDS = "a command has its own client, which sends the request again"
_STALL_AFTER_S = 0.5  # Other workers get this much time after the key has expired.


class _Due(NamedTuple):
    """A fault that waits for a free worker."""

    fault: ClientFault
    request: str
    since: float
    is_aimed: bool


def _impossible_kinds(cluster: Cluster) -> dict[str, str]:
    """Return the faults that a cluster cannot have, each with the reason."""
    reasons = {}
    if _core.has_keys(cluster.file):
        reasons["cut_client"] = "the cluster is secured"
    if not can_disturb_links(cluster):
        reasons.update(dict.fromkeys(["partition", *CLUSTER_FAULTS], "fault_injection is off"))
    if len(cluster.ids) < 3:
        reasons.update(dict.fromkeys([*NODE_FAULTS, *CLUSTER_FAULTS], "fewer than three nodes"))
    return reasons


def _targets_of(fault: ClientFault, workers: Sequence[Worker]) -> list[Worker]:
    """Return the workers that a fault may strike."""
    named = [each for each in workers if fault.who in ("", each.name, each.role_name)]
    return [each for each in named if fault.kind != LOSE_REQUEST or not each.role.is_command]


class Injector:
    """The faults of one trial. Times are seconds since the workers began."""

    def __init__(
        self, setup: Setup, cluster: Cluster, workers: Sequence[Worker], now: Callable[[], float]
    ) -> None:
        self._setup = setup
        self._workers = workers
        self._now = now
        self._random = Random(f"{setup.seed}/workers")
        self._impossible = _impossible_kinds(cluster)
        possible = [kind for kind in (*KINDS, *OPTIONAL_KINDS) if kind not in self._impossible]
        possible += FRONT_FAULTS if cluster.zeromq else ()
        names, actions = client_faults.split(setup.faults, possible)
        targets = [each.name for each in workers]
        faults = [ClientFault.of(each, {*targets, *setup.roles}) for each in actions]
        needs_gates = any(each and each.kind == "cut_client" for each in faults)
        needs_gates |= any(each.role.is_command for each in workers)
        if needs_gates and "cut_client" in self._impossible:
            raise ValueError(
                "commands and cut_client do not work on a secured cluster; "
                "leave out cluster= to get a temporary one"
            )
        if setup.faults is None and not _targets_of(ClientFault(LOSE_REQUEST), workers):
            self._impossible[LOSE_REQUEST] = _NOT_FOR_COMMANDS
            names.remove(LOSE_REQUEST)
        for fault in filter(None, [*faults, *map(ClientFault, names)]):
            if fault.kind == LOSE_REQUEST and not _targets_of(fault, workers):
                raise ValueError(f"{LOSE_REQUEST} needs a function: {_NOT_FOR_COMMANDS}")
        self._requests = list(dict.fromkeys([*names, *map(str, actions)]))
        # A ZeroMQ program need not write with a client, and then has no reply to lose.
        optional = (*OPTIONAL_KINDS, "lose_reply") if cluster.zeromq else OPTIONAL_KINDS
        self._optional = optional if setup.faults is None else ()
        planned = client_faults.plan(names, actions, targets, setup.duration, setup.seed)
        of_nodes = [each for each in planned if not ClientFault.of(each.action)]
        self.nodes = NodeFaults(cluster, of_nodes, setup.seed, now)
        self._planned = deque(each for each in planned if ClientFault.of(each.action))
        self._due: list[_Due] = []
        self._retries = {each.request: ClientFault.of(each.action) for each in self._planned}
        self._retries.update({name: ClientFault(name) for name in names if name in _DRAWN})
        self._stalls_armed = 0
        self._next_stall = 0.0

    def missing(self) -> list[str]:
        """Return the requests that must strike, and have not."""
        return [each for each in self._not_struck() if each not in self._optional]

    def untried(self) -> dict[str, str]:
        """Return the default faults that need not strike and have not, each with the reason."""
        if self._setup.faults is not None:
            return {}
        reasons = {each: "no chance arose" for each in self._not_struck() if each in self._optional}
        if STALL in reasons and not any(each.ttl for each in self._workers):
            reasons[STALL] = f"no write has a time to live of at most {SHORT_TTL_S:g} s"
        return {**reasons, **self._impossible}

    def _not_struck(self) -> list[str]:
        """A kind of fault does not count while it has only struck programs that were starting."""
        strikes = [each for worker in self._workers for each in worker.strikes]
        kinds = {kind for worker in self._workers for kind in worker.kinds_tried}
        struck = {each.request for each in strikes if each.kind in kinds}
        struck.update(each.request for each in self.nodes.performed())
        return [request for request in self._requests if request not in struck]

    @property
    def deadline(self) -> float:
        """When to give up. The slow faults do not use up the patience for the others."""
        is_stalling = self._stalls_armed > 0
        extra = self.nodes.extra_seconds + (SHORT_TTL_S if is_stalling else 0)
        return self._setup.duration + self._setup.patience + extra

    def poll(self, spared: Collection[str]) -> bool:
        """Arm the faults that are due, but not for `spared` workers. Return whether it is done."""
        for worker in self._workers:
            if worker.name in spared:
                worker.disarm()
        has_started = any(each.last_call_at or each.may_use_front for each in self._workers)
        self.nodes.may_draw = has_started or self._now() > self._setup.duration
        # No lease can be revoked in an outage, so a worker that is struck would miss all of it.
        is_outage = self.nodes.conditions.is_outage and self.nodes.is_busy
        targets = [] if is_outage else [w for w in self._workers if w.name not in spared]
        if STALL in self._requests:
            self._arm_stall(targets)
        self._arm_due_faults(targets)
        if self._now() < self._setup.duration:
            return False
        missing = self._not_struck()
        retries = {each: fault for each in missing if (fault := self._retries.get(each))}
        if self._now() > self._setup.duration + _OVERDUE_S:
            for kind in set(LOSSES).intersection(self._optional):
                retries.pop(kind, None)  # A program that only waits has no such request.
        self._retry(retries, targets)
        nodes_are_due = self.nodes.is_busy or any(p.request in missing for p in self.nodes.planned)
        return not retries and not nodes_are_due and not self._awaits_stall(STALL in missing)

    def _arm_due_faults(self, targets: Sequence[Worker]) -> None:
        now = self._now()
        while self._planned and self._planned[0].action.time <= now:
            action, request = self._planned.popleft()
            if fault := ClientFault.of(action):
                self._due.append(_Due(fault, request, now, is_aimed=request in _DRAWN))
        for due in list(self._due):
            if free := [each for each in _targets_of(due.fault, targets) if each.is_healthy]:
                self._random.choice(free).arm(due.fault, due.request, is_aimed=due.is_aimed)
            if free or now > due.since + _STALE_S:
                self._due.remove(due)

    def _retry(self, retries: dict[str, ClientFault], targets: Sequence[Worker]) -> None:
        is_overdue = self._now() > self._setup.duration + _OVERDUE_S
        self._due = [each for each in self._due if each.request in retries]
        pending = {each.request for each in self._due}
        for armed in filter(None, (each.armed for each in self._workers)):
            # A name may strike any worker, so it does not wait long for one that makes no calls.
            if armed.request not in _DRAWN or time.monotonic() < armed.at + _STALE_S:
                pending.add(armed.request)
        for request, fault in retries.items():
            if request not in pending:
                self._due.append(_Due(fault, request, self._now(), is_aimed=True))
        # Some programs write only when they start.
        if is_overdue and list(retries) == ["lose_reply"] and "kill_client" in self._requests:
            free = [each for each in targets if each.is_healthy]
            if free and "lose_reply" not in pending:
                self._random.choice(free).lose_first_reply()

    # --- stalls

    def _arm_stall(self, targets: Sequence[Worker]) -> None:
        now = self._now()
        for worker in self._workers:
            if worker.is_stalled:  # The fewer the workers, the more time the other faults need.
                self._next_stall = now + worker.ttl / len(self._workers)
        if now < self._next_stall or self._is_stall_armed():
            return
        writer = max(targets, key=lambda each: each.ttl_at, default=None)
        if writer is None or not writer.is_healthy or time.monotonic() > writer.ttl_at + writer.ttl:
            return
        struck = sum(each.kind == STALL for worker in self._workers for each in worker.strikes)
        if struck and now + writer.ttl + _STALL_AFTER_S > self._setup.duration:
            return
        if self._stalls_armed and now > self._setup.duration and STALL in self._optional:
            return
        turn = struck + (self._stalls_armed - struck) // 2  # Two misses count as a turn.
        call = _STALL_CALLS[turn % len(_STALL_CALLS)]
        writer.arm(ClientFault(STALL, duration=_STALL_AFTER_S, call=call), STALL)
        self._stalls_armed += 1

    def _is_stall_armed(self) -> bool:
        return any(each.armed and each.armed.fault.kind == STALL for each in self._workers)

    def _awaits_stall(self, is_missing: bool) -> bool:
        if is_missing and (STALL not in self._optional or self._is_stall_armed()):
            return True
        return any(each.is_stalled for each in self._workers)
