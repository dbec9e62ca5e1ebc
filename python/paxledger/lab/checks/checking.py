"""`check`: does a program survive faults?"""

from __future__ import annotations

import contextlib
import secrets
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from paxledger.cluster.local import Cluster
from paxledger.codecs import Codec, find_codec
from paxledger.lab.checks.findings import Calls
from paxledger.lab.checks.invariants import SavedInvariants
from paxledger.lab.checks.oracle import check_invariant
from paxledger.lab.checks.report import Report
from paxledger.lab.checks.roles import pickled, roles_of
from paxledger.lab.checks.setup import Setup
from paxledger.lab.checks.shrinking import shrink
from paxledger.lab.checks.trial import Trial
from paxledger.lab.checks.verdict import report_of
from paxledger.lab.checks.zeromq import entries_like
from paxledger.lab.schedule import Action
from paxledger.transport.arguments import encode_value
from paxledger.transport.connection import seconds


def check(
    program: Any,
    *,
    data: Mapping[Any, Any] | None = None,
    always: Callable[..., Any] | None = None,
    at_end: Callable[[Mapping[str, Any], Calls], Any] | None = None,
    codec: str | Codec = "bytes",
    workers: int = 3,
    duration: float = 10.0,
    seed: int | None = None,
    faults: str | Action | Iterable[str | Action] | None = None,
    cluster: Cluster | None = None,
    nodes: int = 3,
    zeromq: Sequence[Mapping[str, Any]] = (),
    timeout: float = 5.0,
    patience: float = 10.0,
) -> Report:
    """Run a program in several processes, break nodes and clients, and judge every revision.

    It returns as soon as something has failed. See docs/guide/testing.md.

    Args:
        program: A function or a coroutine function that takes a client, or a command. Each worker
            calls it again and again. For several roles, a list or a dict of these, or of `Role`.
        data: Keys and values to store first.
        always: Asked after every revision, with a mapping of all keys. It fails if it raises, or
            returns something false other than None. With a second parameter, it also gets the
            list of `Change` of that revision.
        at_end: Asked once after healing, with the mapping and the `Calls`.
        codec: The codec of `data`, of the mapping and of the clients.
        workers: Processes for each role.
        duration: Seconds of faults.
        seed: Determines the faults, but not the timing; None for a random one.
        faults: Names, or actions of `at` and `every`; by default all kinds. The names are
            "kill_client", "pause_client", "stall_client", "cut_client", "lose_request",
            "lose_reply", "kill_node", "pause_node", "partition", "lose_majority" and
            "lag_follower"; with a ZeroMQ front also "kill_zeromq" and "pause_zeromq".
        cluster: Use this one, and heal it at the end. By default a temporary one.
        nodes: The number of nodes of the temporary cluster.
        zeromq: The entries of its ZeroMQ front; see `Cluster`. Programs find the addresses in
            the variables of `ZeromqEntries.environment`, such as PAXLEDGER_ZEROMQ_SCANS. A word of
            a command that is "$PAXLEDGER_ZEROMQ_SCANS" is replaced by that address.
        timeout: The timeout of the clients, in seconds.
        patience: Seconds that it waits beyond `duration` for a first write and for each fault to
            strike, and then for the last calls to return.

    Raises:
        TypeError: The program cannot be called or pickled.
        ValueError: An argument is invalid, or `always` is false from the start.
        FileNotFoundError: A command does not exist.
        ProcessError: Other processes cannot load the program.

    Example:
        >>> def transfer(db):
        ...     db.put("alice", db.get("alice") - 1)
        ...     db.put("bob", db.get("bob") + 1)
        >>> accounts = {"alice": 100, "bob": 100}
        >>> report = check(transfer, data=accounts, always=lambda state: sum(state.values()) == 200,
        ...                codec="json")
        >>> report.ok, report.revision
        (False, 2)
    """
    check_invariant(always, "always", (1, 2), "(state) or (state, changes)")
    check_invariant(at_end, "at_end", (2,), "(state, calls)")
    if cluster is not None and not isinstance(cluster, Cluster):
        raise TypeError(f"cluster must be a paxledger.Cluster, not {type(cluster).__name__}")
    if cluster is not None and zeromq:
        raise ValueError("zeromq= is for the temporary cluster; pass it to your Cluster instead")
    if data is not None and not isinstance(data, Mapping):
        raise TypeError(f"data must be a mapping of keys to values, not {type(data).__name__}")
    for name, value in ("duration", duration), ("timeout", timeout), ("patience", patience):
        if seconds(value, name) == 0:
            raise ValueError(f"{name} must be more than 0 seconds")
    roles = roles_of(program, workers)
    writer = find_codec(codec)
    stored = {key: encode_value(writer, key, value) for key, value in (data or {}).items()}
    seed = secrets.randbits(32) if seed is None else seed
    setup = Setup(
        roles=roles,
        programs=pickled(roles, codec),
        data=stored,
        always=always,
        at_end=at_end,
        codec=codec,
        duration=duration,
        seed=seed,
        faults=faults,
        cluster=cluster,
        nodes=nodes,
        zeromq=zeromq,
        timeout=timeout,
        patience=patience,
    )
    return _run(setup, SavedInvariants(setup))


def _run(setup: Setup, invariants: SavedInvariants) -> Report:
    begun = time.monotonic()
    try:
        with contextlib.ExitStack() as stack:
            trial = Trial(setup, stack)
            trial.run()
            report = report_of(trial, begun)
            # A given cluster has changed by now, so further runs take new ones.
            again = replace(
                setup,
                data=trial.oracle.initial,
                cluster=None,
                nodes=len(trial.cluster.ids),
                zeromq=setup.zeromq or entries_like(trial.cluster),
            )
    except KeyboardInterrupt:
        raise KeyboardInterrupt("the check was interrupted; its processes have ended") from None
    opening = trial.oracle.opening

    def run_again(smaller: Setup) -> Report:
        return _run(invariants.restored(smaller), invariants)

    def shrink_report(timeout: float) -> Report:
        invariants.require_no_memory(opening)
        return shrink(report, again, run_again, timeout)

    report._shrink = shrink_report
    return report
