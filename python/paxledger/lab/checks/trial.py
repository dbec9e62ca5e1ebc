"""One run of a check: start, break, heal, stop.

1. Start the cluster, store the initial data, and start the workers.
2. Inject the planned faults. After `duration`, retry each requested kind that has not struck yet.
3. Heal the cluster.
4. Stop the workers. Roles that drain stop last, when nothing is written any more.
5. Judge the remaining revisions.

Throughout, the calling thread polls the workers, arms their faults and feeds the oracle. Faults of
nodes can block for seconds, so they have a thread of their own. Another one samples the leader.

A correct program may see errors such as Timeout during a fault. So such an exception is *excused*
if a fault was in effect shortly before. Any other one ends the trial as a failure.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections import Counter, deque
from collections.abc import Callable, Mapping
from concurrent.futures import wait
from dataclasses import dataclass
from random import Random
from typing import Any

from paxledger import _core
from paxledger.cluster.local import Cluster
from paxledger.codecs import Codec
from paxledger.errors import Error, ProcessError
from paxledger.lab import client_faults
from paxledger.lab.checks.findings import Span
from paxledger.lab.checks.fronts import start_fronts
from paxledger.lab.checks.oracle import Oracle
from paxledger.lab.checks.roles import Role
from paxledger.lab.checks.workers import ForkServer, Trouble, Worker
from paxledger.lab.client_faults import KINDS, NODE_FAULTS, ClientFault, Planned
from paxledger.lab.schedule import CLIENT_FAULTS, Player
from paxledger.lab.threads import in_thread

_TICK_S = 0.005
_START_S = 60.0
_AFTERMATH_S = 2.0  # A fault still excuses errors for this long after its end.
_OVERDUE_S = 1.0
_STALE_S = 1.0  # A fault is dropped if no worker is free for it within this time.
_QUIET_S = 2.0  # This is longer than a member of a group may take to fetch a waiting message.
_DRAIN_S = 30.0
_SAMPLE_S = 0.1


@dataclass(frozen=True)
class Setup:
    """The arguments of `check`, validated."""

    roles: Mapping[str, Role]
    programs: bytes
    data: Mapping[Any, bytes]
    always: Callable[..., Any] | None
    at_end: Callable[..., Any] | None
    codec: str | Codec
    duration: float
    seed: int
    faults: Any
    cluster: Cluster | None
    nodes: int
    timeout: float
    patience: float


class Trial:
    """Runs once, on the thread that made it. What it starts ends with `stack`.

    Attributes:
        zero: The `time.monotonic()` at which the workers began.
        ended_at: The seconds after which they stopped, or something had failed.
        requests: The names and actions of the faults that were asked for.
        trouble: The first exception or exit that no fault explains, with its worker.
        excused: The exceptions that faults explain, by their names.
        doubts: Why the run proves nothing.
    """

    def __init__(self, setup: Setup, stack: contextlib.ExitStack) -> None:
        self.setup = setup
        self._stack = stack
        self._fork_server = stack.enter_context(contextlib.closing(ForkServer(setup.programs)))
        self.cluster = setup.cluster or self._new_cluster()
        self.db = stack.enter_context(self.cluster.client(timeout=max(setup.timeout, 10.0)))
        self.workers = [
            stack.enter_context(
                contextlib.closing(
                    Worker(f"{name}-{number}", name, role, self._fork_server, self.db)
                )
            )
            for name, role in setup.roles.items()
            for number in range(1, (role.workers or 0) + 1)
        ]
        # A secured cluster ties the key of each node to its address, so no relay can be in between.
        self._has_gates = not _core.has_keys(self.cluster.file)
        self._random = Random(f"{setup.seed}/workers")
        self._plan()
        self.trouble: tuple[Worker, Trouble] | None = None
        self.excused: Counter[str] = Counter()
        self.doubts: list[str] = []
        self.leaders: list[tuple[int, Span]] = []
        self.zero = time.monotonic()
        self.ended_at = 0.0
        self._healing = threading.Event()
        self._ended = threading.Event()

    def run(self) -> None:
        """Run until the workers have stopped, or something has failed."""
        self.cluster.start()
        self.db.put_many(self.setup.data, codec="bytes")
        self.oracle = Oracle(self.db, self.setup.codec, self.setup.always)
        if self.oracle.complaint is not None:
            raise ValueError(
                "`always` is false before any worker has run; give it the keys that it needs with "
                f"data=, and their codec with codec=\n{self.oracle.complaint}"
            )
        self._start_workers()
        self._stack.callback(self._ended.set)
        self._threads = [in_thread(self._break_nodes), in_thread(self._follow_leader)]
        try:
            self._poll_until(self._has_struck_all, self.setup.duration + self.setup.patience)
        except BaseException:
            self._healing.set()
            if self.setup.cluster is not None:
                self._heal()
            raise
        self.ended_at = self.now()
        healing = in_thread(self._heal)
        self._poll_until(healing.done, 2 * _START_S)
        healing.result()
        self._poll()
        if not self.has_failed:
            self._stop_workers()
            self.ended_at = self.now()
        self._ended.set()
        wait(self._threads)
        try:
            self.oracle.catch_up()
        except Error as error:
            self.doubts.append(f"the last revisions could not be read: {error}")

    def now(self) -> float:
        """Return the seconds since the workers began."""
        return time.monotonic() - self.zero

    @property
    def has_failed(self) -> bool:
        """Whether the verdict is certain."""
        return self.trouble is not None or self.oracle.complaint is not None

    def performed(self) -> list[Planned]:
        """Return the faults of nodes that struck."""
        return [each for each in self._node_faults if id(each.action) in self.player.performed]

    def missing(self) -> list[str]:
        """Return the requested faults that have not struck."""
        struck = {each.request for each in self.performed()}
        struck.update(each.request for worker in self.workers for each in worker.strikes)
        return [request for request in self.requests if request not in struck]

    # --- before the run

    def _new_cluster(self) -> Cluster:
        cluster = Cluster(nodes=self.setup.nodes, directory=self._fork_server.folder / "cluster")
        self._stack.callback(cluster._close, kill=True)
        return cluster

    def _plan(self) -> None:
        impossible = set() if self._has_gates else {"cut_client"}
        if len(self.cluster.ids) < 3:
            impossible.update(NODE_FAULTS)
        if not _core.read_configuration(self.cluster.file)["fault_injection"]:
            impossible.add("partition")
        possible = [kind for kind in KINDS if kind not in impossible]
        names, actions = client_faults.split(self.setup.faults, possible)
        workers = [each.name for each in self.workers]
        faults = [ClientFault.of(each, {*workers, *self.setup.roles}) for each in actions]
        needs_gates = any(each and each.kind == "cut_client" for each in faults)
        if not self._has_gates and (needs_gates or any(w.role.is_command for w in self.workers)):
            raise ValueError(
                "commands and cut_client do not work on a secured cluster; "
                "leave out cluster= to get a temporary one"
            )
        self.requests = list(dict.fromkeys([*names, *map(str, actions)]))
        planned = client_faults.plan(names, actions, workers, self.setup.duration, self.setup.seed)
        self._node_faults = [each for each in planned if not ClientFault.of(each.action)]
        self._client_faults = deque(each for each in planned if ClientFault.of(each.action))
        # These faults are due, and wait for a free worker.
        self._due_faults: list[tuple[ClientFault, str, float]] = []
        # These faults are tried again after the duration, if they have not struck by then.
        self._retries = {each.request: ClientFault.of(each.action) for each in self._client_faults}
        self._retries.update({name: ClientFault(name) for name in names if name in CLIENT_FAULTS})
        self.player = Player(self.cluster, Random(f"{self.setup.seed}/schedule"), self.now)
        self.player.add(
            each.action for each in self._node_faults if each.request not in NODE_FAULTS
        )

    def _start_workers(self) -> None:
        endpoints = self.db.endpoints
        commands = [each for each in self.workers if each.role.is_command]
        urls = start_fronts([w.gate for w in commands], endpoints, self._stack) if commands else []
        fronts = dict(zip(commands, urls, strict=False))
        end = time.monotonic() + _START_S
        while not (news := self._fork_server.news()):
            if time.monotonic() > end:
                raise ProcessError(
                    f"the program's modules did not load within {_START_S:g} s; "
                    "move slow work from their top level into the function"
                )
            time.sleep(_TICK_S)
        event, *details = news[0]
        if event == "unloadable":
            raise ProcessError(f"worker processes cannot load the program: {details[0]}")
        for worker in self.workers:
            routes = {e: worker.gate.route(e) if self._has_gates else e for e in endpoints}
            names = {
                "PAXLEDGER_ENDPOINT": ",".join(routes.values()),
                "PAXLEDGER_WORKER": worker.name,
            }
            if worker in fronts:
                names.update(ETCD_ENDPOINTS=fronts[worker], ETCDCTL_ENDPOINTS=fronts[worker])
            limits = {"timeout": self.setup.timeout, "patience": self.setup.patience}
            worker.settings.update(limits, routes=routes, environment=names, file=self.cluster.file)
        self.zero = time.monotonic()
        for worker in self.workers:
            worker.start()

    # --- during the run

    def _poll_until(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Serve the workers and judge revisions. Return whether the condition came true in time."""
        end = time.monotonic() + seconds
        while not self.has_failed:
            self._poll()
            if condition():
                return True
            if time.monotonic() >= end:
                break
            time.sleep(_TICK_S)
        self._poll()
        return False

    def _poll(self) -> None:
        self.oracle.judge(_TICK_S)
        ended = {name: code for _, name, code in self._fork_server.news()}
        for worker in self.workers:
            worker.poll()
            if worker.name in ended:
                worker.on_ended(ended[worker.name])
        for worker in self.workers:
            for trouble in worker.troubles:
                if self._is_explained(worker, trouble):
                    self.excused[trouble.name] += 1
                elif self.trouble is None:
                    self.trouble = worker, trouble
            worker.troubles.clear()

    def _is_explained(self, worker: Worker, trouble: Trouble) -> bool:
        # An exit code does not tell what went wrong, so the faults of others do not excuse it.
        others = [worker] if worker.role.is_command else self.workers
        ends = [strike.end for each in others for strike in each.strikes[-2:]]
        ends += [each.end or trouble.time for each in self.cluster._fault_history[-8:]]
        is_losing = worker.role.is_command and not worker.is_healthy
        since = max(trouble.since - _AFTERMATH_S, self.zero)
        return trouble.is_excusable and (is_losing or any(end >= since for end in ends))

    def _arm_due_faults(self) -> bool:
        """Arm the faults of clients that are due. Return whether none is left."""
        now = self.now()
        while self._client_faults and self._client_faults[0].action.time <= now:
            action, request = self._client_faults.popleft()
            if fault := ClientFault.of(action):
                self._due_faults.append((fault, request, now))
        for entry in list(self._due_faults):
            fault, request, since = entry
            named = [w for w in self.workers if fault.who in ("", w.name, w.role_name)]
            if free := [each for each in named if each.is_healthy]:
                self._random.choice(free).arm(fault, request)
            if free or now > since + _STALE_S:
                self._due_faults.remove(entry)
        return not self._due_faults and all(each.is_healthy for each in self.workers)

    def _has_struck_all(self) -> bool:
        """Past the duration, it still waits for each requested fault and for a first write."""
        is_calm = self._arm_due_faults()
        if self.now() < self.setup.duration:
            return False
        missing = self.missing()
        retries = [(fault, each) for each in missing if (fault := self._retries.get(each))]
        if is_calm:
            self._due_faults += [(fault, request, self.now()) for fault, request in retries]
            # Some programs write only when they start.
            is_overdue = self.now() > self.setup.duration + _OVERDUE_S
            if is_overdue and "lose_reply" in missing and "kill_client" in self.requests:
                self._random.choice(self.workers).lose_first_reply()
        nodes_are_due = any(each.request in missing for each in self._node_faults)
        return not retries and not nodes_are_due and self.oracle.count > 0

    def _break_nodes(self) -> None:
        """However late it gets, a drawn fault waits until the one before is undone."""
        drawn = deque(each.action for each in self._node_faults if each.request in NODE_FAULTS)
        calm_from = 0.0
        while not self._healing.wait(_TICK_S):
            now = self.now()
            if self.player.due() <= now:
                self.player.perform_next()
            elif drawn and max(drawn[0].time, calm_from) <= now:
                self.player.add(drawn[0])
                self.player.perform_next()
                calm_from = self.now() + (drawn[0].duration or 0)
                if id(drawn[0]) in self.player.performed:
                    drawn.popleft()

    def _follow_leader(self) -> None:
        last = None
        seen = self.zero
        while True:
            leader = self.cluster.leader()
            now = time.monotonic()
            if leader is not None and leader == last:
                self.leaders[-1][1].end = now
            elif leader is not None:
                self.leaders.append((leader, Span(seen, now, "leader")))
            last = leader
            seen = now
            if self._ended.wait(_SAMPLE_S):
                return

    # --- after the run

    def _heal(self) -> None:
        self._healing.set()
        wait(self._threads[:1])
        try:
            self.cluster.heal()
        except Error as error:
            self.doubts.append(f"the cluster did not heal: {error}")

    def _stop_workers(self) -> None:
        self._stop([each for each in self.workers if not each.role.drain])
        draining = [each for each in self.workers if each.role.drain]
        quiet_ticks = 0
        count = 0

        def is_quiet() -> bool:  # It counts ticks, which get longer on a busy machine.
            nonlocal quiet_ticks, count
            is_idle = count == self.oracle.count and not self.oracle.held
            is_idle &= all(each.is_healthy for each in draining)
            quiet_ticks = quiet_ticks + 1 if is_idle else 0
            count = self.oracle.count
            return quiet_ticks * _TICK_S >= _QUIET_S

        limit = max(_DRAIN_S, self.setup.duration) + self.setup.patience
        if draining and not self._poll_until(is_quiet, limit):
            self.doubts.append(
                f"the roles that drain still wrote or held messages after {limit:g} s"
            )
        self._stop(draining)

    def _stop(self, workers: list[Worker]) -> None:
        def have_ended() -> bool:
            for worker in workers:
                if worker.is_healthy and not worker.is_stopping:
                    worker.stop()
            return all(each.has_ended for each in workers)

        # Workers report a hang themselves, unless it keeps their other thread from running.
        if not self._poll_until(have_ended, 2 * self.setup.patience + 5) and not self.has_failed:
            for worker in workers:
                if not worker.has_finished:
                    worker.abort()
            self._poll_until(have_ended, _START_S)
