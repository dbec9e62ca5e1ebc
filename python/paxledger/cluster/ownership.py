"""What ends together with a `Cluster`: its processes and ports, and the objects that it made."""

from __future__ import annotations

import contextlib
import weakref
from collections.abc import Iterator
from pathlib import Path

from paxledger import _core
from paxledger.cluster.ports import PortBlock
from paxledger.cluster.trace import Trace
from paxledger.transport.connection import Connection, await_writes, close_all


class Ownership:
    """The processes that one `Cluster` must end, and the ports and folder that it must release.

    Several clusters can have the same file open. One that becomes garbage hands all this over.

    Invariants:
        1. Only nodes that one of the handles has started are ended.
        2. A temporary folder stays while any cluster of its file is open.
    """

    def __init__(
        self, handle: _core.LocalCluster, ports: PortBlock | None, sibling: Ownership | None
    ) -> None:
        self._handles = [handle]  # the cluster's own, then those that it has inherited
        self._ports = ports
        # The collector would otherwise remove a temporary directory together with its first owner.
        self._shared_ports: PortBlock | None = sibling._shared_ports if sibling else ports

    @property
    def has_nodes(self) -> bool:
        """Whether there are nodes to end."""
        return any(handle.owned for handle in self._handles)

    def is_temporary(self, file: str) -> bool:
        """Whether the cluster of this file lies in a folder that will be removed."""
        ports = self._shared_ports
        return ports is not None and Path(file).parent.resolve() == ports.directory.resolve()

    def check_may_end(self) -> None:
        """Raise an error if `end_nodes` would end the only copy of data."""
        for handle in self._handles:
            handle.check_may_end()

    def end_nodes(self, *, kill: bool) -> None:
        """Stop the nodes, or kill them."""
        for handle in self._handles:
            handle.end(kill)

    def release_ports(self) -> None:
        """Let others have the ports, and remove the temporary folder."""
        if self._ports is not None:
            self._ports.close()

    def hand_over(self, heir: Ownership) -> None:
        """Leave the nodes and the ports to another cluster of the same file."""
        heir._handles += [handle for handle in self._handles if handle.owned]
        heir._ports = heir._ports or self._ports


class Dependents:
    """The clients and traces that a `Cluster` has made. It keeps none of them alive."""

    def __init__(self) -> None:
        self._traces: weakref.WeakSet[Trace] = weakref.WeakSet()
        self._connections: weakref.WeakValueDictionary[int, Connection] = (
            weakref.WeakValueDictionary()
        )

    def add_trace(self, trace: Trace) -> None:
        """Tell a trace of each halt of a node, and end it with the cluster."""
        self._traces.add(trace)

    def add_connection(self, connection: Connection) -> None:
        """Close a client's connection with the cluster."""
        self._connections[id(connection)] = connection

    @contextlib.contextmanager
    def around(self, action: str, node: int) -> Iterator[None]:
        """Let each trace record an action on a node, such as "kill", that the block performs."""
        with contextlib.ExitStack() as stack:
            for trace in list(self._traces):
                stack.enter_context(trace._around(action, node))
            yield

    def finish_writes(self) -> BaseException | None:
        """Wait for the pending writes of the clients, and return the first unseen failure."""
        failures = [writes.take_unseen_failure() for writes in await_writes(self._connections)]
        return next((each for each in failures if each is not None), None)

    def close(self) -> None:
        """End the traces, and close the clients."""
        for trace in list(self._traces):
            trace._end()
        close_all(self._connections)
