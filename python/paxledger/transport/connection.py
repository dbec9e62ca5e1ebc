"""The connection of a client: its addresses, and how it is closed.

The C++ client has threads of its own, and a session in the cluster. This module keeps a list of all
open connections, and closes them before the interpreter exits.
"""

from __future__ import annotations

import atexit
import contextlib
import operator
import os
import re
import sys
import threading
import weakref
from collections.abc import Iterable, Mapping
from numbers import Real
from typing import Any, NoReturn, SupportsIndex

from paxledger import _core
from paxledger._paths import names_file, typed_path
from paxledger.audit import cluster_id, genesis
from paxledger.errors import BadRequest
from paxledger.transport.greenlets import run_aside
from paxledger.transport.open_subscribers import OpenSubscribers
from paxledger.transport.pending_writes import PendingWrites, fail_exit_if_unseen
from paxledger.transport.starts import Starts


class Connection:
    """Owns a C++ client until `close`.

    Attributes:
        core: The C++ client. Any thread may use it.
        endpoints: The addresses of the nodes.
        genesis: What the first block links to; None if the cluster's name is unknown.
        pending_max: Requests that may be pending at once.
        spools: The page buffers of the scans that are still in use.
        starts: The watches and subscriptions of asyncio that are starting.
        subscribers: The named subscribers, which store their places before it closes.
        replies: What waits for the replies of each topic, by the process and the name.
        cluster: The `Cluster` that made the client, if any. This reference keeps its nodes running.
    """

    def __init__(
        self,
        address: str | os.PathLike[str] | Iterable[str] | Mapping[int, str],
        *,
        cluster: str | None,
        timeout: float,
        pending_max: int,
        keys: str | os.PathLike[str] | None = None,
        trust_file: str | os.PathLike[str] | None = None,
        balance: bool = False,
        watch_failover: float = 3.0,
    ) -> None:
        if not isinstance(balance, bool):
            raise TypeError(f"balance must be True or False, not {type(balance).__qualname__}")
        file = None
        if isinstance(address, os.PathLike) or (isinstance(address, str) and names_file(address)):
            file = os.fspath(typed_path(address, "address"))
            configuration = _core.read_configuration(file)
            cluster = cluster or configuration["cluster"]
            address = {node["id"]: node["client"] for node in configuration["nodes"]}
        if isinstance(address, Mapping):
            self.endpoints = _endpoints(address.values())
            names: Iterable[int] = address
        else:
            self.endpoints = _endpoints(address)
            names = range(len(self.endpoints))
        self.cluster: Any = None
        self.spools: weakref.WeakSet[_core.Spool] = weakref.WeakSet()
        self.starts = Starts()
        self._writes: dict[int, PendingWrites] = {}  # Each fork needs its own.
        self.subscribers = OpenSubscribers()
        # A function that returns drops its client and its subscribers together.
        weakref.finalize(self, self.subscribers.close).atexit = False
        self.replies: weakref.WeakValueDictionary[tuple[int, bytes], _core.Replies] = (
            weakref.WeakValueDictionary()
        )
        self._nodes = {node: index for index, node in enumerate(names)}
        if cluster is not None and not isinstance(cluster, str):
            raise TypeError(f"cluster must be a name, not {type(cluster).__qualname__}")
        if cluster is not None and not re.fullmatch(r"[A-Za-z0-9._-]{1,64}", cluster):
            raise BadRequest(
                f"invalid cluster name: {cluster[:65]!r}; use up to 64 letters, digits, '-._'"
            )
        identity = None if cluster is None else cluster_id(cluster)
        self.genesis = None if identity is None else genesis(identity)
        self.pending_max = whole(pending_max, "pending_max", 1, 1 << 16)
        if trust_file is not None:
            trust_file = typed_path(trust_file, "trust_file").absolute()
        self.core = _core.Client(
            endpoints=self.endpoints,
            cluster=identity,
            timeout=seconds(timeout, "timeout"),
            file=file,
            keys=None if keys is None else typed_path(keys, "keys"),
            trust_file=trust_file,
            balance=balance,
            watch_failover=seconds(watch_failover, "watch_failover", 3, 600),
        )
        _open_connections[id(self)] = self

    def endpoint_of(self, node: int | None) -> int:
        """Return the index of a node's endpoint. None gives -1, which stands for any node."""
        if node is None:
            return -1
        if isinstance(node, bool) or not isinstance(node, SupportsIndex):
            raise TypeError(f"node must be a number, not {type(node).__qualname__}")
        index = self._nodes.get(operator.index(node))
        if index is None:
            known = ", ".join(map(str, self._nodes))
            raise BadRequest(f"unknown node: {_shown(node)}; this client knows {known}")
        return index

    @property
    def closed(self) -> bool:
        """Whether close() was called."""
        return self.core.closed

    @property
    def writes(self) -> PendingWrites:
        """The writes that this process has started in the background."""
        process = os.getpid()
        return self._writes.get(process) or self._writes.setdefault(
            process, PendingWrites(self.core)
        )

    def close(self) -> None:
        """End pending calls, and wait at most 250 ms for the cluster to close the session.

        Scans that are still in use fetch their remaining pages first, so that they can be read
        afterwards. Named subscribers get up to a second to store their places.
        """
        run_aside(self._close)

    def _close(self) -> None:
        try:
            self.subscribers.close()
            for spool in list(self.spools):
                if not spool.forked:
                    spool.when_ready(True, (None, -1, -1, False)).result()
        finally:
            self.core.close()

    def __reduce__(self) -> NoReturn:
        raise TypeError(
            "a client is a connection of this process, and cannot be pickled or copied in depth; "
            f"open another one with paxledger.Client({self.endpoints!r})"
        )

    def abandon(self) -> None:
        """End the connection at once, even during `close`. The session expires by itself."""
        self.core.begin_close(abandon_session=True)


def seconds(value: float, what: str, least: int = 0, most: int = 86400) -> float:
    """Return a number of seconds within its bounds. Raises TypeError, BadRequest."""
    if isinstance(value, bool) or not isinstance(value, Real):
        raise TypeError(f"{what} must be a number of seconds, not {type(value).__qualname__}")
    if not least <= value <= most:
        raise BadRequest(f"{what} must be {least} to {most} seconds, not {_shown(value)}")
    return float(value)


def whole(value: SupportsIndex, what: str, least: int, most: int) -> int:
    """Return a whole number, of NumPy too, within its bounds. Raises TypeError, BadRequest."""
    if type(value) is int and least <= value <= most:
        return value
    if isinstance(value, bool) or not isinstance(value, SupportsIndex):
        raise TypeError(f"{what} must be a whole number, not {type(value).__qualname__}")
    number = operator.index(value)
    if number < least:
        raise BadRequest(f"{what} must be at least {least}, not {_shown(number)}")
    if number > most:
        raise BadRequest(f"{what} must be at most {most}, not {_shown(number)}")
    return number


def _shown(number: object) -> str:
    """Format a number for a message. Python refuses to print thousands of digits."""
    if isinstance(number, int) and number.bit_length() > 256:
        return f"a number of {number.bit_length()} bits"
    return str(number)


def _endpoints(addresses: str | Iterable[str]) -> list[str]:
    """Return endpoints such as tcp://127.0.0.1:7101. Raises TypeError, BadRequest."""
    if isinstance(addresses, str):
        addresses = addresses.split(",")
    if not isinstance(addresses, Iterable) or isinstance(addresses, (bytes, bytearray)):
        raise TypeError(f"an address must be a str, not {type(addresses).__qualname__}")
    endpoints = []
    for each in addresses:
        if not isinstance(each, str):
            raise TypeError(f"an address must be a str, not {type(each).__qualname__}")
        if not each.isascii():
            raise BadRequest(f"invalid address: {each!r}; expected one like 127.0.0.1:7101")
        each = each.strip()
        endpoints.append(each if "://" in each else f"tcp://{each}")
    return endpoints


# The keys are the `id()` of each connection. Unlike a WeakSet, this dictionary can be listed while
# other threads add to it.
_open_connections: weakref.WeakValueDictionary[int, Connection] = weakref.WeakValueDictionary()


def hint_without_quorum(core: _core.Client) -> str:
    """Return what the `Cluster` that made a client adds to NoQuorum, or an empty text."""
    for reference in _open_connections.valuerefs():
        connection = reference()
        if connection is not None and connection.core is core and connection.cluster is not None:
            return str(connection.cluster._hint_if_stopped())
    return ""


def _alive(connections: weakref.WeakValueDictionary[int, Connection]) -> list[Connection]:
    return [each for reference in connections.valuerefs() if (each := reference()) is not None]


def await_writes(connections: weakref.WeakValueDictionary[int, Connection]) -> list[PendingWrites]:
    """Wait for the pending writes of these connections, and return what knows their failures."""
    awaited = [connection.writes for connection in _alive(connections)]
    for writes in awaited:
        writes.wait()
    return awaited


def finish_writes_at_exit() -> None:
    """Wait for the writes of all clients. If one has failed unseen, the exit code becomes 1."""
    try:
        awaited = await_writes(_open_connections)
    except KeyboardInterrupt:
        _core.fail_at_exit()
        raise
    fail_exit_if_unseen(awaited)


def close_all(connections: weakref.WeakValueDictionary[int, Connection]) -> None:
    """Close connections at the same time, which takes no longer than one. Ctrl-C ends the wait."""
    known = _alive(connections)
    cores = [connection.core for connection in known]
    try:
        for connection in known:
            connection.subscribers.close()
        for core in cores:
            core.begin_close()
        for core in cores:
            core.close()
    finally:
        for core in cores:
            core.begin_close(abandon_session=True)


class _ExitHook:
    """Closes all connections at the exit, and later stops the threads that still call them.

    A thread that waits in C++ must not return to a dead interpreter, so it stops for ever at its
    next call, with the locks that it holds. But another exit hook may wait for that thread.
    `atexit` releases its hooks only when all have run, so the second step is in `__del__`.
    """

    _has_run = False  # A child of `multiprocessing` releases the hooks without running them.

    def __call__(self) -> None:
        self._has_run = True
        self._finish_and_close()

    def __del__(self) -> None:
        if not self._has_run:
            return
        try:
            self._finish_and_close()  # Later hooks may have opened new ones.
        finally:
            _core.await_waiters(2.0)

    @staticmethod
    def _finish_and_close() -> None:
        try:
            finish_writes_at_exit()
        finally:
            close_all(_open_connections)


def _finish_writes_of_child() -> None:
    """A child of `multiprocessing` runs only the exit hooks of `threading`."""
    multiprocessing = sys.modules.get("multiprocessing")
    if multiprocessing is not None and multiprocessing.parent_process() is not None:
        finish_writes_at_exit()


atexit.register(_ExitHook())
# `concurrent.futures` finishes its work in the same way. It is refused once the exit has begun.
with contextlib.suppress(RuntimeError):
    threading._register_atexit(_finish_writes_of_child)  # type: ignore[attr-defined]
