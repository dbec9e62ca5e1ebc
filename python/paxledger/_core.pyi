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
    "LocalCluster",
    "Operation",
    "ReadMode",
    "Simulation",
    "Spool",
    "assess",
    "await_waiters",
    "draw_plan",
    "plan_of_case",
    "random_fault_kinds",
    "read_configuration",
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
    def outcome(self) -> tuple[int, typing.Any, int, int, str, int, bool]:
        """
        What the call came to. ValueError before its end.
        """
    def result(self) -> tuple[int, typing.Any, int, int, str, int, bool]:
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
    def drain(self) -> list[tuple[int, tuple[int, typing.Any, int, int, str, int, bool]]]:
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
    def pop(self) -> list[tuple[bytes, bytes, int]] | None:
        """
        The next page as (key, value, revision); None after the last.
        """

class Client:
    """
    The client of the C++ library.
    """
    def __init__(
        self,
        *,
        endpoints: collections.abc.Sequence[str],
        cluster: int | None,
        timeout: float,
        file: os.PathLike[str] | str | bytes | None = None,
        keys: os.PathLike[str] | str | bytes | None = None,
        trust_file: os.PathLike[str] | str | bytes | None = None,
    ) -> None: ...
    def admin(
        self,
        action: str,
        argument: str,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int: ...
    def begin_close(self, abandon_session: bool = False) -> None:
        """
        What close() does, but for its wait. Abandoning the session ends that wait too.
        """
    def chain(
        self,
        first: int,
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
    def get(
        self,
        key: bytes,
        mode: int,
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
    def scan(
        self,
        prefix: bytes,
        mode: int,
        limit: int,
        verify: bool,
        timeout: float = -1.0,
        endpoint: int = -1,
        queue: CompletionQueue | None = None,
    ) -> Operation | int:
        """
        All pages of one state, as a Spool.
        """
    def trust(self) -> tuple[str, str]:
        """
        The trusted keys and the newest checkpoint, as texts.
        """
    @property
    def closed(self) -> bool: ...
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

def draw_plan(seed: int) -> str:
    """
    The plan that `paxledger sim --seed` runs, as JSON.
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

__version__: str = "0.2.0"
