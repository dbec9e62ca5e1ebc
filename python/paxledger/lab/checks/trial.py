"""One run of a check: start, break, heal, stop.

1. Start the cluster, store the initial data, and start the workers.
2. Inject the planned faults. After `duration`, retry each requested kind that has not struck yet.
3. Heal the cluster, and wait for the retries of jobs that have failed.
4. Stop the workers. Roles that drain stop last, when nothing is written any more.
5. Judge the remaining revisions.

Throughout, the calling thread polls the workers, arms their faults and feeds the oracle. Faults of
nodes can block for seconds, so they have a thread of their own. Another one samples the leader.

A correct program may see errors such as Timeout during a fault. So such an exception is *excused*
if a fault was in effect shortly before. Any other one ends the trial as a failure; in a job, only
if the job dies of it.
"""

from __future__ import annotations

import contextlib
import math
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import wait

from paxledger import _core
from paxledger.check_runner.failures import Excuse
from paxledger.cluster.local import Cluster
from paxledger.errors import Error, ProcessError
from paxledger.lab.checks.deadlocks import Deadlocks, cycle_of_commands
from paxledger.lab.checks.findings import Span, Trouble, plural
from paxledger.lab.checks.forks import ForkServer
from paxledger.lab.checks.fronts import rotated, start_fronts
from paxledger.lab.checks.injector import Injector
from paxledger.lab.checks.oracle import Oracle
from paxledger.lab.checks.setup import Setup
from paxledger.lab.checks.workers import Worker
from paxledger.lab.checks.zeromq import check_addresses
from paxledger.lab.threads import in_thread

_TICK_S = 0.005
_START_S = 60.0
_AFTERMATH_S = 2.0  # A fault still excuses errors for this long after its end.
_QUIET_S = 2.0  # longer than a member of a group may take to fetch a waiting message
_QUIET_WITH_FRONT_S = 4.5  # The locks of a killed front last 3 s, and a backlog begins 1 s later.
_DRAIN_S = 30.0
_SETTLE_S = 1.0  # Commands get this much time without faults to run into a deadlock.
_LOCKS_MAX = 256
_SAMPLE_S = 0.1


class Trial:
    """Runs once, on the thread that made it. What it starts ends with `stack`.

    Attributes:
        zero: The `time.monotonic()` at which the workers began.
        ended_at: The seconds after which they stopped, or something had failed.
        trouble: The first exception or exit that no fault explains.
        undecided: An unexplained exception of a job that neither succeeded nor died afterwards.
        excused: The exceptions that faults explain, by their names.
        doubts: Why the run proves nothing.
    """

    def __init__(self, setup: Setup, stack: contextlib.ExitStack) -> None:
        self.setup = setup
        self._stack = stack
        self._fork_server = stack.enter_context(contextlib.closing(ForkServer(setup.programs)))
        self.cluster = setup.cluster or self._new_cluster()
        self.db = stack.enter_context(self.cluster.client(timeout=max(setup.timeout, 10.0)))
        check_addresses(setup.roles.values(), self.cluster)
        has_front = bool(self.cluster.zeromq)
        self.workers = [
            stack.enter_context(
                contextlib.closing(
                    Worker(f"{name}-{number}", name, role, self._fork_server, self.db, has_front)
                )
            )
            for name, role in setup.roles.items()
            for number in range(1, (role.workers or 0) + 1)
        ]
        # A secured cluster ties the key of each node to its address, so no relay can be in between.
        self._has_gates = not _core.has_keys(self.cluster.file)
        self.injector = Injector(setup, self.cluster, self.workers, self.now)
        self.deadlocks = Deadlocks(self.workers, self.db, setup.patience)
        self.trouble: Trouble | None = None
        self.undecided: Trouble | None = None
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
            self._poll_until(self._has_struck_all, math.inf)
        except BaseException:
            self._healing.set()
            if self.setup.cluster is not None:
                self._heal()
            raise
        self.ended_at = self.now()
        for worker in self.workers:
            worker.disarm()
        healing = in_thread(self._heal)
        self._poll_until(healing.done, 2 * _START_S)
        healing.result()
        self._poll()
        if not self.has_failed:
            self._await_retries()
            self._find_deadlock_of_commands()
            self._stop_workers()
            self.ended_at = self.now()
        self._ended.set()
        wait(self._threads)
        try:
            self.oracle.catch_up()
        except Error as error:
            self.doubts.append(f"the last revisions could not be read: {error}")
        self._judge_troubles()

    def now(self) -> float:
        """Return the seconds since the workers began."""
        return time.monotonic() - self.zero

    @property
    def has_failed(self) -> bool:
        """Whether the verdict is certain."""
        return bool(self.trouble or self.deadlocks.confirmed) or self.oracle.complaint is not None

    # --- before the run

    def _new_cluster(self) -> Cluster:
        directory = self._fork_server.folder / "cluster"
        cluster = Cluster(nodes=self.setup.nodes, directory=directory, zeromq=self.setup.zeromq)
        self._stack.callback(cluster._close, kill=True)
        return cluster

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
            addresses = list(routes.values())
            if worker in commands:
                addresses = rotated(addresses, commands.index(worker))
            names = {"PAXLEDGER_ENDPOINT": ",".join(addresses), "PAXLEDGER_WORKER": worker.name}
            names.update(self.cluster.zeromq.environment())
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
            worker.inform(self.injector.nodes.conditions)
            worker.poll()
            if worker.name in ended:
                worker.on_ended(ended[worker.name])
        self._judge_troubles()
        self.deadlocks.poll()

    def _judge_troubles(self) -> None:
        unexplained = []
        for worker in self.workers:
            unexplained += [each for each in worker.troubles if not self._excuse(worker, each)]
            worker.troubles.clear()
            for attempt in worker.attempts:
                if attempt.trouble is None or not self._excuse(worker, attempt.trouble):
                    self.oracle.jobs.note(attempt)
            worker.attempts.clear()
        unexplained += self.oracle.jobs.killed()
        if unexplained and self.trouble is None:
            self.trouble = unexplained[0]

    def _excuse(self, worker: Worker, trouble: Trouble) -> bool:
        """Return whether a fault explains an exception, and count it if so."""
        # An exit code does not tell what went wrong, so the faults of others do not excuse it.
        others = [worker] if worker.role.is_command else self.workers
        ends = [strike.end for each in others for strike in each.strikes[-2:]]
        ends += [each.end or trouble.time for each in self.cluster._fault_history[-8:]]
        ends.append(self.injector.nodes.conditions.outage_until)
        since = max(trouble.since - _AFTERMATH_S, self.zero)
        is_explained = trouble.excuse != Excuse.NONE and (worker.gate.is_cut or max(ends) >= since)
        if is_explained:
            self.excused[trouble.name] += 1
        return is_explained

    def _has_struck_all(self) -> bool:
        """Past the duration, it still waits for each requested fault and for a first write."""
        # A cycle that the program may end itself must not keep the last faults from striking.
        spares = self.deadlocks.is_final or self.now() < self.setup.duration
        is_done = self.injector.poll({each.worker for each in self.deadlocks.suspected if spares})
        return (is_done and self.oracle.count > 0) or self.now() > self.injector.deadline

    def _break_nodes(self) -> None:
        self.injector.nodes.run(self._healing)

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

    def _await_retries(self) -> None:
        """Let the jobs that have failed so far succeed or die."""
        jobs = self.oracle.jobs
        failed = jobs.undecided()
        limit = _DRAIN_S + self.setup.patience
        if self._poll_until(lambda: not any(map(jobs.is_open, failed)), limit):
            self._poll_until(lambda: not jobs.groups_without_success(), self.setup.patience)
        elif left := [trouble for job, trouble in failed.items() if jobs.is_open(job)]:
            self.undecided = left[0]
            self.doubts.append(
                f"{plural(len(left), 'job')} raised an error that no fault explains, "
                f"and no retry succeeded within {limit:g} s"
            )

    def _find_deadlock_of_commands(self) -> None:
        """Look at their locks once nothing is written, before the end of one frees the others."""
        commands = [each for each in self.workers if each.role.is_command]
        if len(commands) < 2 or not self.oracle.locks:
            return
        self._poll_until(lambda: all(each.is_healthy for each in commands), self.setup.patience)
        self._poll_until(lambda: not self.oracle.locks, _SETTLE_S)
        count = self.oracle.count
        try:
            cycle = cycle_of_commands(self.db, commands, sorted(self.oracle.locks)[:_LOCKS_MAX])
        except Error as error:
            self.doubts.append(f"the locks of the commands could not be read: {error}")
            return
        if not cycle or self._poll_until(lambda: self.oracle.count > count, self.setup.patience):
            return
        names = {each.worker for each in cycle}
        if any(each.counts.done for each in commands if each.name in names):
            self.deadlocks.confirmed = cycle
        else:  # A command that never exits may lead in one election, and wait in another.
            self.doubts.append(f"possible deadlock: {'; '.join(map(str, cycle))}")

    def _stop_workers(self) -> None:
        self._stop([each for each in self.workers if not each.role.drain])
        if draining := [each for each in self.workers if each.role.drain]:
            self._drain(draining)
            self._stop(draining)

    def _drain(self, draining: list[Worker]) -> None:
        """Wait until nothing is written, and no delayed message will be due within the limit."""
        limit = max(_DRAIN_S, self.setup.duration) + self.setup.patience
        end = time.monotonic() + limit
        is_quiet = self._await_quiet(draining, limit)
        while is_quiet and self.oracle.delayed and time.monotonic() + self._next_due() < end:
            is_quiet = self._await_quiet(draining, limit)
        if not is_quiet:
            self.doubts.append(
                f"the roles that drain still wrote or held messages after {limit:g} s"
            )

    def _next_due(self) -> float:
        """Return the seconds until the timer of a topic runs out; 0 if that is unknown."""
        try:
            leases = self.db.leases()
        except Error:
            return 0.0
        timers = [each for each in leases if each.keys and each.keys[0].endswith("#topic/timer")]
        return min((each.remaining for each in timers), default=0.0)

    def _await_quiet(self, draining: list[Worker], limit: float) -> bool:
        quiet_ticks = 0
        count = 0
        seconds = _QUIET_WITH_FRONT_S if self.cluster.zeromq else _QUIET_S

        def is_quiet() -> bool:  # counts ticks, which get longer on a busy machine
            nonlocal quiet_ticks, count
            is_idle = count == self.oracle.count and not self.oracle.held
            is_idle &= all(each.is_healthy for each in draining)
            quiet_ticks = quiet_ticks + 1 if is_idle else 0
            count = self.oracle.count
            return quiet_ticks * _TICK_S >= seconds

        return self._poll_until(is_quiet, limit)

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
