# Made by scripts/stubs.py from the module; do not edit.
"""
What Python sees of the C++ libraries; paxledger is the face.
"""

from __future__ import annotations

import collections.abc
import enum
import os
import typing

__all__: list[str] = [
    "Client",
    "CompletionQueue",
    "ErrorCode",
    "Hold",
    "KnownRetention",
    "LocalCluster",
    "Member",
    "Operation",
    "PutSource",
    "ReadMode",
    "Simulation",
    "Spool",
    "Watch",
    "assess",
    "await_waiters",
    "check_name",
    "decode_outcomes",
    "decode_results",
    "draw_plan",
    "encode_transaction",
    "own_name",
    "plan_of_case",
    "random_fault_kinds",
    "read_configuration",
    "transaction_text",
]

class ErrorCode(enum.IntEnum):
    """
    The errors of Paxledger.
    """

    ok = 0
    not_found = 1
    compare_failed = 2
    no_quorum = 3
    timeout = 4
    overloaded = 5
    too_large = 6
    session_expired = 7
    unauthorized = 8
    bad_request = 9
    shutting_down = 10
    repairing = 11
    pruned = 12
    io = 64
    damaged = 65
    configuration = 66
    disk_full = 67
    unverified = 68

class ReadMode(enum.IntEnum):
    """
    How fresh a read must be.
    """

    linearizable = 0
    local = 1
    ledger = 2

class Operation:
    """
    A call under way, to be waited for.
    """
    def done(self) -> bool:
        """
        Whether the call has ended.
        """
    def outcome(
        self,
    ) -> int | tuple[int, typing.Any, int, int, str, int, bool, tuple[int, int, int, int]]:
        """
        What the call came to. ValueError before its end.
        """
    def result(
        self,
    ) -> int | tuple[int, typing.Any, int, int, str, int, bool, tuple[int, int, int, int]]:
        """
        Waits, and returns what the call came to.
        """
    def wait(self, seconds: float | None = None) -> bool:
        """
        Waits; returns whether the call has ended.
        """

class CompletionQueue:
    """
    Ends of calls, for an event loop.
    """
    def __init__(self) -> None: ...
    def drain(
        self,
    ) -> list[
        tuple[
            int, int | tuple[int, typing.Any, int, int, str, int, bool, tuple[int, int, int, int]]
        ]
    ]:
        """
        All (token, outcome) that have come in.
        """
    def fileno(self) -> int:
        """
        Readable when drain() would return something.
        """

class Spool:
    """
    The pages of a scan.
    """
    def is_ready(self, until_finished: bool) -> bool:
        """
        Whether pop() may be called; or whether all pages have arrived.
        """
    def pop(self) -> list[tuple[bytes, bytes, int, int, int, int]] | None:
        """
        [(key, value, revision, created, version, lease)]; None after the last page.
        """

class PutSource:
    """
    Batches of puts from an iterator.
    """
    def __init__(
        self,
        items: collections.abc.Iterator[typing.Any],
        convert: collections.abc.Callable[[typing.Any], typing.Any],
        is_raw: bool,
    ) -> None: ...
    def fill(self) -> int:
        """
        The size of the next batch; 0 at the end.
        """

class Client:
    """
    The client of the C++ library.
    """
    class _Tie:
        pass

    def __init__(
        self,
        *,
        endpoints: collections.abc.Sequence[str],
        cluster: int | None,
        timeout: float,
        file: os.PathLike[str] | str | bytes | None = None,
        keys: os.PathLike[str] | str | bytes | None = None,
        trust_file: os.PathLike[str] | str | bytes | None = None,
        session_ttl: float | None = None,
        attempt_timeout: float | None = None,
    ) -> None: ...
    def admin(
        self,
        action: str,
        argument: str,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def await_spool(
        self, spool: Spool, until_finished: bool, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def begin_close(self, abandon_session: bool = False) -> None:
        """
        What close() does, but for its wait. Abandoning the session ends that wait too.
        """
    def chain(
        self,
        first: int,
        fresh: bool,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def check(self) -> None:
        """
        Raises ClosedError or ForkedError.
        """
    def close(self) -> None:
        """
        Ends calls under way; idempotent.
        """
    def commit(
        self,
        transaction: bytes,
        receipt: os.PathLike[str] | str | bytes | None,
        timeout: float = -1.0,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def count(
        self,
        start: bytes,
        stop: bytes,
        mode: int,
        revision: int | None,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def counters(self) -> dict[str, int]: ...
    def entry(
        self,
        key: bytes,
        mode: int,
        revision: int | None,
        time: int | None,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def get(
        self,
        key: bytes,
        mode: int,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def get_many(
        self,
        keys: collections.abc.Sequence[bytes],
        mode: int,
        revision: int | None,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def get_verified(
        self,
        key: bytes,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def grant(
        self, ttl_ms: int, timeout: float = -1.0, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def history(
        self,
        start: bytes,
        stop: bytes,
        place: tuple[typing.Any, ...] | None,
        after: int,
        count_max: int,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def leases(
        self, first: int, timeout: float = -1.0, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def member_keys(
        self, timeout: float = -1.0, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def put(
        self,
        key: bytes,
        value: bytes,
        revision: int | None,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def put_batch(
        self, source: PutSource, timeout: float = -1.0, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def put_with_receipt(
        self,
        key: bytes,
        value: bytes,
        revision: int | None,
        file: os.PathLike[str] | str | bytes,
        timeout: float = -1.0,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def remove(
        self,
        key: bytes,
        revision: int,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def renew(
        self, lease: int, timeout: float = -1.0, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def revoke(
        self, lease: int, timeout: float = -1.0, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def scan(
        self,
        prefix: bytes,
        start: bytes,
        stop: bytes,
        mode: int,
        limit: int,
        verify: bool,
        reverse: bool,
        keys_only: bool,
        revision: int | None,
        streams: bool,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int:
        """
        The pages of one state, as a Spool.
        """
    def trust(self) -> tuple[str, str]:
        """
        The trusted keys and the newest checkpoint, as texts.
        """
    def write_key(
        self,
        key: bytes,
        value: bytes | None,
        revision: int | None,
        lease: int,
        ttl_ms: int,
        guard: tuple[bytes, int, int] | None,
        receipt: os.PathLike[str] | str | bytes | None,
        timeout: float = -1.0,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    @property
    def closed(self) -> bool: ...
    @property
    def forked(self) -> bool: ...

class Watch:
    """
    cpp/client/coordination/watch.hpp.
    """
    def __init__(
        self,
        client: Client,
        start: bytes,
        stop: bytes,
        after: int | None,
        initial: bool,
        previous: bool,
        timeout: float,
        endpoint: int,
    ) -> None: ...
    def close(self) -> None: ...
    def pop(self) -> typing.Any:
        """
        ([(entry, deleted, expired, previous)], is_initial, is_cut), or None.
        """
    def start(self, queue: CompletionQueue | None = None) -> Operation | int: ...
    def through(self) -> int | None: ...
    def when_ready(self, queue: CompletionQueue | None = None) -> Operation | int: ...

class KnownRetention:
    def __init__(self) -> None: ...

class Member:
    def __init__(self, topic: bytes, group: bytes, ttl_ms: int, skips_old: bool) -> None: ...

class Hold:
    """
    cpp/client/coordination/hold.hpp.
    """
    def __init__(self, client: Client) -> None: ...
    def claim(self) -> tuple[bytes, int, int, bytes, int, bytes, int]:
        """
        The fields of recipes::Claim.
        """
    def consume(
        self,
        member: Member,
        only_joins: bool,
        patience: float | None,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def ending(self) -> str | None: ...
    def forget(self) -> None: ...
    def grant(
        self, ttl_ms: int, timeout: float, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def left(self) -> float: ...
    def lock(
        self,
        name: bytes,
        value: bytes,
        ttl_ms: int,
        patience: float | None,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def publish(
        self,
        topic: bytes,
        value: bytes,
        known: KnownRetention,
        timeout: float,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def release(self, queue: CompletionQueue | None = None) -> Operation | int: ...
    def retain(
        self, topic: bytes, keep: int, keep_for_ms: int, queue: CompletionQueue | None = None
    ) -> Operation | int: ...
    def when_ended(self, queue: CompletionQueue | None = None) -> Operation | int: ...
    @property
    def forked(self) -> bool: ...

class LocalCluster:
    """
    The nodes of a cluster.yaml as processes.
    """
    def __init__(
        self,
        file: os.PathLike[str] | str | bytes,
        daemon: os.PathLike[str] | str | bytes,
        progress: collections.abc.Callable[[str], None],
    ) -> None: ...
    def down(self) -> int: ...
    def end(self, kill: bool) -> None:
        """
        Ends every call, and the nodes if they are owned.
        """
    def faults(self) -> dict[str, typing.Any]: ...
    def fronts(self) -> list[typing.Any]: ...
    def heal(self, patience: float) -> None: ...
    def inject(
        self,
        links: collections.abc.Sequence[tuple[int, int, bool, float, float, float, float, float]],
    ) -> None:
        """
        All at once: [(from, to, block, drop, delay_ms, jitter_ms, duplicate, reorder)…]
        """
    def kill(self, node: int) -> None: ...
    def pause(self, node: int) -> None: ...
    def processes(self) -> list[typing.Any]:
        """
        [(node, "stopped" | "running" | "paused", pid)…]
        """
    def restart(self, node: int) -> None: ...
    def resume(self, node: int) -> None: ...
    def set_vote(self, node: int, votes: bool, patience: float) -> None: ...
    def start(self, node: int) -> None: ...
    def stop(self, node: int) -> None: ...
    def up(self, patience: float) -> None: ...
    def wipe(self, node: int) -> None: ...
    @property
    def owned(self) -> bool:
        """
        Whether the nodes die with this interpreter.
        """

class Simulation:
    """
    A simulated cluster; its plan is JSON, its times are seconds.
    """
    def __init__(self, plan: str, events: bool) -> None: ...
    def advance_view(self, passed: float, until: float, interval: float) -> None: ...
    def apply(self, at: float | None, fault: str) -> None: ...
    def blocks(self) -> list[typing.Any]: ...
    def failure(self) -> str: ...
    def faults(self) -> list[typing.Any]: ...
    def finish(self) -> str: ...
    def heights(self) -> dict[str, typing.Any]: ...
    def keys_of(self, node: int) -> dict[str, typing.Any]: ...
    def now(self) -> float: ...
    def operations(self) -> dict[str, typing.Any]: ...
    def outcome_of(self, place: int) -> tuple[typing.Any, ...]: ...
    def plan(self) -> str: ...
    def request(self, node: int, kind: str, key: bytes, value: bytes, timeout: float) -> int: ...
    def run_command(self, command: str) -> str: ...
    def run_until(self, until: float, interval: float) -> bool: ...
    def status(self, node: int) -> dict[str, typing.Any]: ...
    def step(self, until: float) -> bool: ...
    def take_events(self) -> list[typing.Any]: ...
    def trace_hash(self) -> int: ...
    def turns(self) -> list[typing.Any]: ...
    def view_events(self, everything: bool) -> list[str]: ...

def assess(reports: str) -> str:
    """
    The verdict on a cluster, as JSON, of the JSON reports of its nodes.
    """

def await_waiters(seconds: float) -> bool:
    """
    Forbids waits to other threads, and waits for theirs; whether none is left.
    """

def check_name(what: str, name: bytes) -> None: ...
def decode_outcomes(outcomes: bytes) -> list[tuple[str, int, int, bool, str, bool, str]]:
    """
    [(result, revision, changes, repeated, user, succeeded, text)].
    """

def decode_results(transaction: bytes, results: bytes) -> tuple[typing.Any, ...]:
    """
    (succeeded, [results]); the result of another step is (count, more, [entries]).
    """

def draw_plan(seed: int) -> str:
    """
    The plan that `paxledger sim --seed` runs, as JSON.
    """

def encode_transaction(
    when: collections.abc.Sequence[tuple[int, int, str, str | None, int, str]],
    then: collections.abc.Sequence[
        tuple[int, str, str | None, str, bool, bool, bool, bool, int, int, int, bool]
    ],
    otherwise: collections.abc.Sequence[
        tuple[int, str, str | None, str, bool, bool, bool, bool, int, int, int, bool]
    ],
) -> bytes: ...
def own_name() -> bytes:
    """
    Host and process, as JSON.
    """

def plan_of_case(text: str) -> str:
    """
    The plan in a saved case of any version, as JSON.
    """

def random_fault_kinds() -> list[str]:
    """
    The kinds of random faults.
    """

def read_configuration(file: os.PathLike[str] | str | bytes) -> dict[str, typing.Any]:
    """
    The content of a cluster.yaml.
    """

def transaction_text(transaction: bytes) -> str: ...

__version__: str = "0.3.0"
