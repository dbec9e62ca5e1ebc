"""Makes the report of a trial: the verdict, and what explains it."""

from __future__ import annotations

import contextlib
import time
from dataclasses import replace
from typing import Any, TypeVar

from paxledger.check_runner.tracing import short
from paxledger.cluster.zeromq import FRONT
from paxledger.errors import Error
from paxledger.keys.entries import Change
from paxledger.lab.authors import command_of
from paxledger.lab.checks import sources
from paxledger.lab.checks.findings import Call, Calls, LockWait, Span, Strike, Trouble, plural
from paxledger.lab.checks.oracle import complaint_of
from paxledger.lab.checks.report import Report
from paxledger.lab.checks.trial import Trial
from paxledger.lab.checks.workers import Worker
from paxledger.lab.client_faults import FRONT_FAULTS, NODE_FAULTS
from paxledger.lab.schedule import at
from paxledger.lab.words import Words, parse

_RECENT_CALLS_PER_WORKER = 6
_FRONT_LANE = "zeromq front"
_CHANGES_SHOWN = 10

S = TypeVar("S", Span, Strike, Call)


def report_of(trial: Trial, begun: float) -> Report:
    """Judge a trial that has run. `begun` is the `time.monotonic()` at which the check began."""
    workers = trial.workers
    zero = trial.zero
    calls = Calls.sum((each.role_name, each.counts) for each in workers)
    report = Report(
        seed=trial.setup.seed,
        workers={name: role.workers or 0 for name, role in trial.setup.roles.items()},
        calls=calls,
        revisions=trial.oracle.count,
        excused=dict(trial.excused),
        output={w.name: w.output.decode(errors="replace") for w in workers if w.output},
        duration=trial.ended_at,
        started_in=zero - begun,
        dead_jobs=trial.oracle.jobs.dead,
    )
    _judge(trial, report)
    if report.verdict != "failed":
        report.untried = trial.injector.untried()
    report.judged_in = trial.oracle.seconds
    moment = zero + (report.duration if report.time is None else report.time)
    for worker in workers:
        before = [call for call in worker.calls if call.start <= moment][-_RECENT_CALLS_PER_WORKER:]
        report.recent[worker.name] = [_shifted(call, zero) for call in before]
        report.lanes[worker.name] = [_shifted(s, zero) for s in (*worker.activity, *worker.strikes)]
        for strike in (_shifted(each, zero) for each in worker.strikes if each.start <= moment):
            strike.action = at(
                round(strike.start, 3), strike.action.action, duration=strike.action.duration
            )
            report.faults.append(strike)
    _add_nodes(trial, report, moment)
    report.faults.sort(key=lambda strike: strike.start)
    return report


def _judge(trial: Trial, report: Report) -> None:
    oracle = trial.oracle
    at_end = trial.setup.at_end
    if oracle.complaint is not None:
        report.verdict = "failed"
        report.cause = "always"
        report.traceback = oracle.complaint
        report.revision = oracle.revision
        report.changes = oracle.changes
        report.reason = f"revision {oracle.revision} breaks `always`"
        report.details = [_described(each) for each in oracle.changes[:_CHANGES_SHOWN]]
        if len(oracle.changes) > _CHANGES_SHOWN:
            report.details.append("…")
        _find_writer(trial, report)
    elif trial.trouble is not None:
        _blame_trouble(trial.trouble, trial.zero, report)
    elif trial.deadlocks.confirmed:
        _blame_deadlock(trial.deadlocks.confirmed, trial.zero, report)
    elif unfinished := _unfinished(trial, report):
        report.verdict = "inconclusive"
        report.reason = "; ".join(unfinished)
    elif at_end is not None and (complaint := _timed(trial, at_end, report.calls)):
        report.traceback = complaint
        report.reason = f"`at_end` is false after healing, at revision {oracle.revision}"
        report.details = [f"state: {short(dict(oracle.state))}", f"calls: {report.calls}"]
        if oracle.delayed and any(role.drain for role in trial.setup.roles.values()):
            report.verdict = "inconclusive"
            report.reason += f", with {plural(len(oracle.delayed), 'message')} not due yet"
        else:
            report.verdict = "failed"
            report.cause = "at_end"
    elif untried := [*_groups_without_success(trial), *_faults_that_never_struck(trial)]:
        report.verdict = "inconclusive"
        report.reason = "; ".join(untried)
    else:
        asked = {"`always` held": trial.setup.always, "`at_end` held": at_end}
        held = [text for text, invariant in asked.items() if invariant is not None]
        report.reason = ", ".join([*held, "no exception without a fault"])


def _blame_trouble(trouble: Trouble, zero: float, report: Report) -> None:
    report.verdict = "failed"
    report.cause = trouble.name
    report.traceback = trouble.text
    report.writer = trouble.worker
    report.time = trouble.time - zero
    if trouble.victim:
        what = f"raised {trouble.name}, which killed {trouble.victim}"
    elif trouble.name in ("exit", "SystemExit", "CommandFailed"):
        what = "exited"
    else:
        what = f"raised {trouble.name}"
    report.reason = f"{trouble.worker} {what}, and no fault explains that"


def _blame_deadlock(cycle: list[LockWait], zero: float, report: Report) -> None:
    last = cycle[-1]
    report.verdict = "failed"
    report.cause = "deadlock"
    report.reason = f"deadlock of {' and '.join(sorted({each.worker for each in cycle}))}"
    report.details = [str(each) for each in cycle]
    report.writer = last.worker
    report.time = last.start - zero
    if last.file:
        report.source = sources.place(last.file, last.line)
        report.code = sources.code(last.file, last.line)


def _timed(trial: Trial, at_end: Any, calls: Calls) -> str | None:
    start = time.monotonic()
    complaint = complaint_of(at_end, trial.oracle.state, calls)
    trial.oracle.seconds += time.monotonic() - start
    return complaint


def _unfinished(trial: Trial, report: Report) -> list[str]:
    """Return why the last state is not one that `at_end` may be asked about."""
    reasons = list(trial.doubts)
    if trial.undecided is not None:
        report.traceback = trial.undecided.text
    if stuck := [each for each in trial.workers if each.stack is not None]:
        names = ", ".join(each.name for each in stuck)
        report.traceback = stuck[0].stack or ""
        reasons.append(f"{names} hung: no return within {trial.setup.patience:g} s after healing")
    if trial.oracle.count == 0:
        reasons.append("no progress: nothing was written")
    for role in trial.setup.roles:
        if not any(_has_worked(each) for each in trial.workers if each.role_name == role):
            reasons.append(f"no progress: no call of {role} returned")
    return reasons


def _has_worked(worker: Worker) -> bool:
    has_asked = bool(worker.gate.is_used if worker.role.is_command else worker.activity)
    has_asked = has_asked or worker.may_use_front
    return worker.counts.done > 0 or (worker.was_cut_short and has_asked and worker.stack is None)


def _groups_without_success(trial: Trial) -> list[str]:
    return [
        f"no progress: every job of {topic!r} failed in the group {group!r}"
        for topic, group in trial.oracle.jobs.groups_without_success()
    ]


def _faults_that_never_struck(trial: Trial) -> list[str]:
    missing = [f"{each} never struck" for each in trial.injector.missing()]
    if not missing:
        return []
    return missing + trial.injector.nodes.player.failures[:1]


def _described(change: Change) -> str:
    before = "absent" if change.previous is None else short(change.previous.value)
    return f"{short(change.key)}: {before} → {'deleted' if change.deleted else short(change.value)}"


def _find_writer(trial: Trial, report: Report) -> None:
    """Name the worker and the source line that wrote the revision which broke the invariant.

    The gates tell which worker sent the command. The call is the one that returned the revision, or
    else the one that was open when the command was logged.
    """
    senders: list[Worker] = []
    moment = trial.zero + trial.ended_at
    with contextlib.suppress(Error):
        command = command_of(trial.db, trial.oracle.revision)
        moment = min(moment, time.monotonic() - (time.time() - command.time.timestamp()))
        senders = [each for each in trial.workers if command.has_passed(each.gate)]
        if not senders and command.kind in ("revoke_lease", "expire_leases"):
            report.writer = "the end of a lease"
    report.time = max(0.0, moment - trial.zero)
    if senders:
        report.writer = senders[0].name
    # A transaction that writes nothing also reports a revision, so the first answer counts.
    told = [
        (w, c) for w in senders or trial.workers for c in w.calls if c.revision == report.revision
    ]
    unanswered = [
        (worker, call)
        for worker in senders
        for call in worker.calls
        if call.start <= moment <= (call.end or moment) and not call.method.startswith("txn.")
    ]
    if found := sorted(told, key=lambda each: each[1].end or moment)[:1] or unanswered[-1:]:
        worker, call = found[0]
        report.writer = worker.name
        report.source = call.place
        report.code = sources.code(call.file, call.line)
        report.time = max(report.time, call.start - trial.zero)


def _add_nodes(trial: Trial, report: Report, moment: float) -> None:
    for node in trial.cluster.ids:
        led = [_shifted(span, trial.zero) for leader, span in trial.leaders if leader == node]
        report.lanes[f"node {node}"] = led
    if trial.cluster.zeromq:
        report.lanes[_FRONT_LANE] = []
    for fault in list(trial.cluster._fault_history):
        if fault.start >= trial.zero:
            end = (fault.end or time.monotonic()) - trial.zero
            nodes = list(fault.nodes)
            if fault.kind == "isolate":  # Its `nodes` have the other ends of the links too.
                nodes = trial.cluster._group(parse(fault.text).arguments)
            kind = {"kill": "kill_node", "stop": "kill_node", "pause": "pause_node"}.get(fault.kind)
            if follower := trial.injector.nodes.lagging.get(fault):
                nodes = [follower]
                kind = "lag_follower"
            lanes = [_FRONT_LANE] if fault._is_of_front else [f"node {node}" for node in nodes]
            for lane in lanes:
                report.lanes[lane].append(Span(fault.start - trial.zero, end, kind or "partition"))
    for action, request in trial.injector.nodes.performed():
        if (start := trial.injector.nodes.player.performed[id(action)]) <= moment - trial.zero:
            text = action.model_dump()["action"]
            words = parse(text) if isinstance(action.action, str) else Words(text, [], {})
            end = start + (action.duration or 0)
            kind = request if request in (*NODE_FAULTS, *FRONT_FAULTS) else words.name
            names_front = trial.cluster._names_front
            is_of_front = trial.cluster.zeromq and any(map(names_front, words.arguments))
            target = FRONT if is_of_front else "nodes"
            report.faults.append(Strike(start, end, kind, target, text, action, request))


def _shifted(each: S, zero: float) -> S:
    end: Any = None if each.end is None else each.end - zero
    return replace(each, start=max(0.0, each.start - zero), end=end)
