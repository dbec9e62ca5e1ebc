"""Clusters whose nodes are processes of this machine.

`_core.LocalCluster` starts and signals the processes, with the same code as `paxledger up` and
`paxledger fault`. This module adds temporary clusters, and ties the nodes to the lifetime of the
Python object: `close`, garbage collection and the end of the interpreter all lead to `_close`.
"""

from __future__ import annotations

import atexit
import contextlib
import json
import logging
import os
import threading
import time
import warnings
import weakref
from collections.abc import Iterable, Mapping
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from paxledger import _core, audit, display
from paxledger._paths import typed_path
from paxledger.aio import AsyncClient
from paxledger.chain import Chain
from paxledger.client.blocking import Client
from paxledger.cluster import arguments, cells
from paxledger.cluster.base import BaseCluster, NodeName
from paxledger.cluster.faults import Fault, Link, LinkEffect, unlisted_faults
from paxledger.cluster.ownership import Dependents, Ownership
from paxledger.cluster.ports import PortBlock
from paxledger.cluster.reports import ask_nodes
from paxledger.cluster.sites import Sites
from paxledger.cluster.status import ClusterStatus
from paxledger.cluster.trace import Trace
from paxledger.cluster.zeromq import FRONT, ZeromqEntries, ZeromqEntry, settings_of
from paxledger.codecs import Codec
from paxledger.errors import (
    BadRequest,
    ClosedError,
    Error,
    ForkedError,
    NoQuorum,
)
from paxledger.programs import find_program
from paxledger.transport.arguments import warn_caller
from paxledger.transport.connection import finish_writes_at_exit
from paxledger.transport.pending_writes import raise_unseen

_log = logging.getLogger("paxledger.cluster")

AnyClient = TypeVar("AnyClient", Client, AsyncClient)


class Cluster(BaseCluster):
    """The nodes of a cluster.yaml, as processes of this machine.

    On one of several machines it starts, stops and disturbs the node of this machine only.

    `kill`, `pause`, `resume`, `stop`, `start` and `restart` also take "zeromq", for the front.

    `start` applies the edits of the file to nodes that Python has started, and keeps their data.
    A process that crashes stays down, unless `paxledger up` has started the cluster.
    The attributes show what runs, as of the last `start` or `status`.

    A `with` block starts the nodes, and stops them at the end. They never outlive the interpreter,
    even if it is killed. But if a node ran before, as after `paxledger up`, all nodes run on.

    Call `close` when you need it no longer; garbage collection kills the nodes with a warning.
    But if another `Cluster` of the same file is open, that one takes them over.

    Any thread may use it, and changes happen one after the other. In a fork, every use raises
    ForkedError. A signal handler must not use a cluster; it may raise an exception.

    Attributes:
        name: The name of the cluster.
        file: The path of its cluster.yaml.
        ids: The ids of the nodes.
        zeromq: The entries of the ZeroMQ front; `zeromq.address("scans")` finds an address.

    Example:
        >>> with paxledger.Cluster(nodes=3) as three:
        ...     three.client().put("alice", "1")
        1
    """

    name: str = ""
    file: str = ""
    zeromq: ZeromqEntries = ZeromqEntries()
    _ended = True  # Until `__init__` has succeeded, there is nothing to clean up.
    _passed: Mapping[str, Any]

    @arguments.notes_keywords
    def __init__(
        self,
        file: str | os.PathLike[str] | None = None,
        *,
        nodes: int | None = None,
        directory: str | os.PathLike[str] | None = None,
        name: str = "local",
        fault_injection: bool = True,
        heartbeat: float = 0.05,
        election_timeout: float = 0.4,
        work_bits: int = 0,
        sites: Sites | None = None,
        prefer_leader: int | str | Iterable[int | str] = (),
        zeromq: Iterable[Mapping[str, Any]] = (),
        history: str | timedelta | None = None,
        local_users: int | str | Iterable[int | str] = (),
        new: bool = False,
    ) -> None:
        """Open or create a cluster, without starting it.

        If you pass `fault_injection`, `heartbeat`, `election_timeout` or `work_bits` beside a file,
        they count instead of its settings. The file is never written.

        Args:
            file: A cluster.yaml (docs/reference/configuration.md). Without it, a new cluster is
                created from the other arguments.
            nodes: The number of nodes, 1 to 9; by default 3.
            directory: Where to create cluster.yaml and all data. By default a temporary directory
                that `close` removes.
            name: The name of the cluster. Beside a file, it counts only if the file has no name,
                and no node has run yet.
            fault_injection: Whether links can be disturbed.
            heartbeat: Seconds between two heartbeats.
            election_timeout: Seconds after which a silent leader is replaced.
            work_bits: The difficulty of the proof of work of each block.
            sites: Regions with round trips between them, as in cluster.yaml. A round trip is a
                number of seconds, or a text such as "90ms".
            prefer_leader: Ids or sites. The lead returns to one of these nodes once that has been
                healthy for a while.
            zeromq: The entries of a ZeroMQ front, with the keys of cluster.yaml. An entry without
                an address, or with the port `*`, gets a free port; see the attribute `zeromq`.
            history: How much of the ledger to keep: "keep" (the default), "7d" or "100GB".
            local_users: The names or numbers of the users of this machine who may connect,
                besides you and root; or "all". By default those of PAXLEDGER_LOCAL_USERS.
            new: Let the first start begin an empty cluster if the data of `file` is missing, as
                `paxledger up --new` does. It never deletes data.

        Raises:
            BadRequest: The directory already has a cluster.
            ConfigurationError: The file or an argument is invalid, or an argument cannot be
                applied to the file.
            ProcessError: A file cannot be read or written.
        """
        super().__init__()
        if isinstance(file, int):
            raise TypeError(f"file must be a path, not {file!r}; use Cluster(nodes={file!r})")
        if file is not None and (nodes is not None or directory is not None):
            raise BadRequest("nodes and directory are for new clusters, not for an existing file")
        if file is not None and sites:
            raise BadRequest("sites is for new clusters; write the sites into the existing file")
        nodes = 3 if nodes is None else nodes
        placement = arguments.placement_of(nodes, sites, prefer_leader)
        if file is not None and placement:
            raise BadRequest("prefer_leader is for new clusters; write it into the existing file")
        if file is not None and (zeromq or history is not None):
            raise BadRequest("zeromq and history are for new clusters; write them into the file")
        access = arguments.access_of(local_users)
        if file is not None and access:
            raise BadRequest("local_users is for new clusters; write it into the existing file")
        file = None if file is None else typed_path(file, "file")
        folder = None if directory is None else typed_path(directory, "directory")
        ports = None if file else PortBlock()
        if ports is not None:
            timing = {"heartbeat": heartbeat, "election_timeout": election_timeout}
            file = arguments.write_configuration(
                ports.directory if folder is None else folder,
                {
                    "cluster": name,
                    "data_dir": "data",
                    "nodes": arguments.free_addresses(nodes, ports),
                    "timing": {key: arguments.duration_text(each) for key, each in timing.items()},
                    "ledger": {"work_bits": work_bits},
                    "fault_injection": fault_injection,
                    **placement,
                    **(access or arguments.access_of(arguments.default_local_users())),
                    **settings_of(zeromq, history, ports),
                },
            )
        path = os.fspath(file)  # type: ignore[arg-type]
        passed = self._passed if ports is None else {}
        if passed.get("name") is not None:
            arguments.give_name(path, name)
        self._core = _core.LocalCluster(
            path, find_program("paxledgerd"), _log.info, arguments.overrides_of(passed)
        )
        self._is_temporary = ports is not None and folder is None
        self._core.allow_empty_start(bool(new) or ports is not None)
        self._shown: Mapping[str, Any] = {}
        self._show(self._core.refresh())
        self._process = os.getpid()
        self._closed = False
        self._closing = threading.RLock()
        self._dependents = Dependents()
        siblings = self._siblings()
        self._owned: Ownership = Ownership(
            self._core, ports, siblings[0]._owned if siblings else None
        )
        self._ended = False
        _open_clusters[id(self)] = self
        cells.watch(self)
        # `start` does not repeat these.
        self._first_warnings = arguments.warnings_on(path)
        for text in self._first_warnings:
            warn_caller(text)

    def _show(self, configuration: Mapping[str, Any]) -> None:
        """Set the attributes, and forget the faults of nodes that have left."""
        configuration = {**configuration, "warnings": None}
        if configuration == self._shown:
            return
        nodes = {node["id"]: node for node in configuration["nodes"]}
        with self._changing:
            self._end_console()
            self._shown = configuration
            self.name = configuration["cluster"]
            self.file = configuration["file"]
            self._nodes = nodes
            self._data_dir = Path(configuration["data_dir"])
            self.ids = tuple(nodes)
            self.sites = configuration["sites"]
            self.zeromq = ZeromqEntries(map(ZeromqEntry._of, configuration["zeromq"]))
            for fault in self._faults:
                fault.nodes = tuple(node for node in fault.nodes if node in nodes)
                for link in [link for link in fault._links if not nodes.keys() >= set(link)]:
                    del fault._links[link]

    def _show_start(self) -> None:
        """Update the attributes and warn, after a call that has read the file again."""
        for cluster in (self, *self._siblings()):
            cluster._show(cluster._core.refresh())
        self._warn_of_unstored()
        for text in self._core.take_warnings() + arguments.warnings_on(self.file):
            if text not in self._first_warnings:
                warn_caller(text)

    @staticmethod
    def opened() -> list[Cluster]:
        """Return the clusters of this process that are not closed, the oldest first.

        Example:
            >>> cluster in paxledger.Cluster.opened()
            True
        """
        known = [reference() for reference in _open_clusters.valuerefs()]
        return [each for each in known if each and not each._closed and not each._forked]

    def _siblings(self) -> list[Cluster]:
        """Return the other open clusters that have the same nodes."""
        others = [each for each in self.opened() if each is not self]
        return [each for each in others if each._data_dir.resolve() == self._data_dir.resolve()]

    # ---- starting and stopping

    def start(self, node: NodeName | None = None, *, timeout: float = 30.0) -> Cluster:
        """Start all nodes, or one, and wait until they serve requests.

        For all nodes, it also applies the edits of the file: it restarts nodes with other settings,
        adds or removes voters, and reloads the ZeroMQ front, whose programs stay connected. If
        another program has started the nodes, an edit that they lack is an error. After an
        interrupt, call it again.

        Args:
            node: A node, a site or "zeromq"; by default all that do not run.
            timeout: Seconds to wait for all nodes.

        Returns:
            The cluster itself.

        Raises:
            ConfigurationError: An edit or an argument cannot be applied, or the data of a cluster
                that has run is missing.
            ProcessError: A node ended; the message has the last lines of its log.
            NoQuorum: The cluster does not serve, or cannot change its voters, in time. The nodes
                continue to run.

        Example:
            >>> cluster.stop(2)
            >>> cluster.start().node(2).state
            'running'
        """
        self._check_usable()
        try:
            if node is None:
                self._start_all(timeout)
            elif self._names_front(node):
                self._order_front("resume" if self._front_state() == "paused" else "start", timeout)
            else:
                for each in self._named(node)[1]:
                    self._order("resume" if self._states()[each] == "paused" else "start", each)
        finally:
            self._show_start()
        self._core.allow_empty_start(self._is_temporary)
        self.faults()
        return self

    def _start_all(self, timeout: float) -> None:
        any_ran = "running" in self._states().values()
        try:
            self._usable.up(timeout)
        except KeyboardInterrupt:
            if any_ran:
                # A warning could be turned into an exception, which would replace the interrupt.
                _log.warning(
                    "start() was interrupted, so nodes that it was restarting for an edit of %s "
                    "may be stopped. Their data stays, and another start() finishes the change",
                    self.file,
                )
            raise

    def stop(self, node: NodeName | None = None, *, accept_data_loss: bool = False) -> None:
        """Stop all nodes, or one. Their data stays.

        The ZeroMQ front stops with all nodes. A warning counts the messages that wait in its
        journal for the next start.

        Args:
            node: A node, a site or "zeromq"; by default all.
            accept_data_loss: Stop all nodes even if that ends the only copy of data, as
                `paxledger down --accept-data-loss` does.

        Raises:
            BadRequest: A node runs as a service, or was started by hand. Or the files of half of
                the nodes or more were deleted, so that their memory has the last copy.
            ProcessError: The front has messages that neither the cluster nor its journal takes.

        Example:
            >>> cluster.stop()
            >>> _ = cluster.start()
        """
        if node is None:
            self._usable.down(bool(accept_data_loss))
            self.faults()
            self._warn_of_unstored()
        elif accept_data_loss:
            raise BadRequest("accept_data_loss is for the stop of all nodes; leave out the node")
        else:
            super().stop(node)

    def wipe(self, node: NodeName) -> None:
        """Delete the data of a stopped node, as if its disk was lost.

        When it starts again, it fetches everything from the others.

        Example:
            >>> cluster.stop(3)
            >>> cluster.wipe(3)
            >>> cluster.start(3).node(3).state
            'running'
        """
        super().wipe(node)

    def heal(self, timeout: float = 30.0) -> None:
        """Undo all faults from any source, and wait until the cluster serves requests.

        Clears all links, resumes paused nodes and starts killed ones.

        Args:
            timeout: Seconds.

        Raises:
            NoQuorum: It does not serve in time.
            ProcessError: A node ended; the message has the last lines of its log.
        """
        core = self._usable
        try:
            core.heal(timeout)
        finally:
            self._show_start()
        self.faults()

    def lead(self, node: NodeName, timeout: float = 10.0) -> None:
        """Let a node lead, and wait until it does.

        It warns if `prefer_leader` will move the lead away again.

        Args:
            node: The node, which must be a voter.
            timeout: Seconds.

        Raises:
            BadRequest: The node is unknown or no voter.
            NoQuorum: The node is down, behind or otherwise unfit; the message says which.
            Timeout: The node did not take over.

        Example:
            >>> cluster.lead(3)
            >>> cluster.leader()
            3
        """
        node = self._id(node)
        previous, warning = self._usable.lead(node, timeout)
        if previous != node:
            self.wait_for_leader(timeout, other_than=previous)  # The others learn of it later.
        if warning:
            warnings.warn(warning, stacklevel=2)

    @property
    def closed(self) -> bool:
        """Whether `close` was called."""
        return self._closed

    def close(self, *, accept_data_loss: bool = False) -> None:
        """Stop the nodes, close the clients and remove temporary files. Closing twice is fine.

        Nodes that ran before this object was created run on. Calls of other threads end with
        ClosedError. After Ctrl-C the nodes are killed.

        It refuses to end the only copy of data, as `stop` does, and the cluster then stays open.
        A temporary cluster always closes.

        Args:
            accept_data_loss: Close it nevertheless.

        Raises:
            BadRequest: The files of half of the nodes or more were deleted.
            ProcessError: The front has messages that neither the cluster nor its journal takes,
                or a node does not end.
            Error: A write of one of its clients has failed unseen; see `Client.close`.
        """
        if not self._forked:
            if not accept_data_loss:
                self._check_may_close()
            try:
                failure = self._dependents.finish_writes()
            finally:
                self._close(kill=False)
            if Path(self.file).exists():  # Otherwise it was temporary, and all its data is gone.
                self._warn_of_unstored()
            raise_unseen(failure)

    def _check_may_close(self) -> None:
        if not self._closed and not self._owned.is_temporary(self.file):
            self._owned.check_may_end()

    def _warn_of_unstored(self) -> None:
        for text in self._core.take_unstored():
            warn_caller(text)

    def _close(self, *, kill: bool) -> None:
        self._closed = True
        with self._closing:
            if self._ended:
                return
            try:
                self._end_console()
                self._dependents.close()
                if not kill:
                    self._owned.end_nodes(kill=False)
            finally:
                self._owned.end_nodes(kill=True)  # kills the remaining nodes, also after Ctrl-C
                self._ended = True
                for fault in self._faults:
                    fault._note_end(self._now())
                self._faults.clear()
                self._owned.release_ports()

    def _end_console(self) -> None:
        if self._console is not None:
            self._console.end()
            self._console = None

    def _hand_over(self, heir: Cluster) -> None:
        """Leave the nodes to another `Cluster`, as when the cell that made this one runs again."""
        self._closed = self._ended = True
        self._owned.hand_over(heir._owned)
        self._end_console()

    def __enter__(self) -> Cluster:
        try:
            return self.start()
        except BaseException:
            self._close(kill=True)
            raise

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __del__(self) -> None:
        if self._ended or self._forked:
            return
        if siblings := self._siblings():
            self._hand_over(siblings[-1])
            return
        running = [node for node, state in self._states().items() if state != "stopped"]
        owned = self._owned.has_nodes
        with contextlib.suppress(Error):
            self._close(kill=True)
        if running and owned:
            warnings.warn(
                f"the cluster {self.name!r} was never closed; its nodes {running} were killed. "
                "Use close() or a `with` block",
                ResourceWarning,
                stacklevel=2,
            )

    # ---- clients

    def client(self, **options: Any) -> Client:
        """Return a new `Client`, which is closed with the cluster.

        Args:
            **options: Options of `Client`, such as `codec` and `timeout`. Here `balance` is False
                by default, so that an experiment always begins at the first node.

        Example:
            >>> db = cluster.client(codec="json")
            >>> _ = db.put("bob", {"phone": "555-0100"})
            >>> db.get("bob", node=2)["phone"]
            '555-0100'
        """
        options.setdefault("balance", False)
        return self._adopt(Client(self._address, **options))

    def async_client(self, **options: Any) -> AsyncClient:
        """Return a new `AsyncClient`, which is closed with the cluster.

        Args:
            **options: Options of `AsyncClient`.
        """
        options.setdefault("balance", False)
        return self._adopt(AsyncClient(self._address, **options))

    def _adopt(self, client: AnyClient) -> AnyClient:
        connection = client._connection
        connection.cluster = self  # The nodes must run for as long as the client is used.
        self._dependents.add_connection(connection)
        return client

    @property
    def _address(self) -> Path:
        """A file with the settings that run. Unlike endpoints, it works for a secured cluster."""
        return Path(self._usable.file_for_clients())

    def _hint_if_stopped(self) -> str:
        """Return what to add to an error if no node runs, or else an empty text."""
        if self._closed or self._forked or set(self._states().values()) != {"stopped"}:
            return ""
        return ". No node of this cluster runs; call start(), or use a `with` block"

    # ---- state

    def status(self) -> ClusterStatus:
        """Return what every node and the ZeroMQ front report. It is shown as a table.

        Example:
            >>> [node.role for node in cluster.status()].count("leader")
            1
        """
        status = self._status_of_nodes()
        if self.zeromq or any("last_end" in each for each in self._restarts()):
            with Client(self._address) as db:
                status._add_bus(partial(self._usable.assess_bus, db._core))
        return status

    def _restarts(self) -> list[dict[str, Any]]:
        """Return what the supervisors of `paxledger up` have counted."""
        restarts: list[dict[str, Any]] = json.loads(self._usable.restarts())
        return restarts

    def _status_of_nodes(self) -> ClusterStatus:
        self._show(self._usable.refresh())  # The command line may have applied an edit.
        # An older connection may not know yet that a node restarted.
        with Client(self._address) as db:
            reports = ask_nodes(self._usable, db, self._nodes, self._states(), self.sites)
        return self._with_faults(ClusterStatus.of(reports))

    def wait_for_leader(self, timeout: float = 10.0, *, other_than: int | None = None) -> int:
        """Wait for a leader that a majority of the nodes follows, and return its id.

        Args:
            timeout: Seconds.
            other_than: Ignore this node, such as the previous leader.

        Raises:
            NoQuorum: There is no leader in time.
        """
        try:
            return super().wait_for_leader(timeout, other_than=other_than)
        except NoQuorum as error:
            if hint := self._hint_if_stopped():
                raise NoQuorum(error.message.rstrip(".") + hint) from None
            raise

    def _client_of(self, node: NodeName) -> tuple[int, Client]:
        """Check that a node runs, and open a client."""
        node = self._id(node)
        state = self.node(node).state
        if state in ("stopped", "paused"):
            raise BadRequest(f"node {node} is {state}; start it with cluster.start({node})")
        return node, Client(self._address, balance=False)

    def chain(
        self, node: NodeName | None = None, first: int | None = None, last: int | None = None
    ) -> Chain:
        """Return the chain of a node, verified.

        Args:
            node: By default the leader.
            first: The first height; by default the oldest block that is not pruned.
            last: The last height; by default the newest.

        Raises:
            CorruptionError: A block is damaged, or does not link to the one before.
            Pruned: The node no longer has a block.
            BadRequest: The node does not run.

        Example:
            >>> cluster.chain(1).diff(cluster.chain(2)) is None
            True
        """
        node, db = self._client_of("leader" if node is None else node)
        with db:
            genesis = audit.genesis(audit.cluster_id(self.name))
            return Chain(db.chain(first, last, node=node), genesis=genesis)

    def kv(self, node: NodeName, prefix: str = "", codec: str | Codec = "bytes") -> dict[str, Any]:
        """Return the keys and values that a node has.

        Args:
            node: The node.
            prefix: Only keys that begin with it.
            codec: Decodes the values.

        Raises:
            BadRequest: The node does not run.

        Example:
            >>> _ = db.put("alice", "1")
            >>> cluster.kv("leader", "al")
            {'alice': b'1'}
        """
        node, db = self._client_of(node)
        with db:
            entries = db.scan(prefix, node=node, consistency="local", codec=codec)
            return {entry.key: entry.value for entry in entries}

    def trace(
        self,
        nodes: NodeName | Iterable[NodeName] | None = None,
        *,
        heartbeats: bool = False,
        limit: int = 100_000,
    ) -> Trace:
        """Begin to record the messages between the nodes, and the blocks that they apply.

        Args:
            nodes: One node, or several; by default all.
            heartbeats: Whether to record heartbeats too.
            limit: The most events to keep. Later ones are only counted.

        Raises:
            Unauthorized: The cluster is secured, and this user is not an administrator.
            BadRequest: The nodes run a release that cannot be traced.

        Example:
            >>> with cluster.trace() as trace:
            ...     _ = db.put("alice", "555-0100")
            >>> "put alice 555-0100" in str(trace)
            True
        """
        names = self.ids if nodes is None else [nodes] if isinstance(nodes, int | str) else nodes
        with Client(self._address) as db:
            trace = Trace(self, db, [self._id(name) for name in names], heartbeats, limit)
        self._dependents.add_trace(trace)
        return trace

    def logs(self, node: NodeName, lines: int = 50) -> str:
        """Return the last lines that a node logged, or the front as "zeromq".

        Example:
            >>> "node 1" in cluster.logs(1)
            True
        """
        name = FRONT if self._names_front(node) else f"node-{self._id(node)}"
        file = self._data_dir / f"{name}.log"
        text = file.read_text(encoding="utf-8", errors="replace") if file.exists() else ""
        return "\n".join(text.splitlines()[-lines:])

    def _note_others(self, states: Mapping[int, str], links: dict[Link, LinkEffect]) -> None:
        killed = self._usable.faults()["killed"]  # A node stays in this list while it starts again.
        for text, nodes, effects in unlisted_faults(self._faults, states, killed, links):
            self._note(text, nodes, effects)
        front = self._front_state()
        if front in (None, "running") or any(map(self._halts_front, self._faults)):
            return
        if front == "paused":
            self._note(f"pause {FRONT}", (), {})
        elif "running" in states.values() and self._usable.zeromq_has_run():
            self._note(f"kill {FRONT}", (), {})

    def _note(self, text: str, nodes: tuple[int, ...], links: dict[Link, LinkEffect]) -> None:
        """Add a fault that the console or the command line has injected."""
        fault = Fault(self, text, nodes, links, self._now())
        self._faults.append(fault)
        self._fault_history.append(fault)

    def link_faults(self) -> dict[Link, LinkEffect]:
        """Return link faults from any source as {(from, to): effect}."""
        fields = LinkEffect.__dataclass_fields__
        links = {
            (link["from"], link["to"]): LinkEffect(**{name: link[name] for name in fields})
            for link in self._usable.faults()["links"]
        }
        return {link: effect for link, effect in links.items() if effect != LinkEffect()}

    def _make_console(self) -> Any:
        from paxledger.cluster.widget import ConsoleWidget

        return None if self._closed or self._forked else ConsoleWidget(self)

    def _repr_html_(self) -> str:
        if self._closed or self._forked:
            return display.text(repr(self))
        return self._to_html(f"Cluster {self.name}")

    def __repr__(self) -> str:
        if self._forked:
            return f"<paxledger.Cluster {self.name}: belongs to process {self._process}>"
        if self._closed:
            return f"<paxledger.Cluster {self.name}: closed>"
        states = ", ".join(f"{node} {state}" for node, state in self._states().items())
        return f"<paxledger.Cluster {self.name}: {states}>"

    # ---- for notebooks

    def _note_if_unnamed(self) -> str:
        if self._closed or not self._owned.has_nodes:
            return ""
        return (
            "a Cluster without a variable stays open, because a client, a fault or an output "
            "refers to it. paxledger.Cluster.opened() lists it."
        )

    def _note_if_interrupted(self, name: str) -> str:
        faults = "" if self._closed else "; ".join(fault.text for fault in self.faults())
        return faults and f"these faults stay in effect until {name}.heal(): {faults}"

    # ---- for BaseCluster

    def _states(self) -> Mapping[int, str]:
        here = {node: state for node, state, _ in self._usable.processes()}
        return {node: here.get(node, "elsewhere") for node in self.ids}

    def _with_process(self, nodes: list[int]) -> list[int]:
        """Also keep the nodes that have crashed and are about to start again."""
        waiting = {each["process"] for each in self._restarts() if each["waiting"]}
        kept = super()._with_process(nodes)
        return [node for node in nodes if node in kept or f"node-{node}" in waiting]

    def _order(self, action: str, node: int) -> None:
        with self._dependents.around(action, node):
            getattr(self._usable, action)(node)

    def _front_state(self) -> str | None:
        return self._usable.zeromq_state() if self.zeromq else None

    def _order_front(self, action: str, timeout: float = 30.0) -> None:
        try:
            self._usable.order_zeromq(action, timeout)
        finally:
            for text in self._core.take_unstored():  # A fault is meant to do harm.
                _log.info("warning: %s", text)

    def _set_vote(self, node: int, votes: bool, timeout: float) -> None:
        self._usable.set_vote(node, votes, timeout)

    def _set_links(self, effects: Mapping[Link, LinkEffect], reason: str) -> None:
        self._usable.inject([(*link, *vars(effect).values()) for link, effect in effects.items()])

    def _now(self) -> float:
        return time.monotonic()

    def _sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    # ---- whether it may be used

    @property
    def _forked(self) -> bool:
        return os.getpid() != self._process

    def _check_usable(self) -> None:
        if self._forked:
            raise ForkedError(
                f"this cluster was opened in process {self._process}, not in its fork "
                f"{os.getpid()}; open it again with Cluster({self.file!r})"
            )
        if self._closed:
            raise ClosedError(f"the cluster {self.name!r} is closed")

    @property
    def _usable(self) -> _core.LocalCluster:
        self._check_usable()
        return self._core


# The keys are the `id()` of each cluster. Unlike a WeakSet, this dictionary can be read while
# another thread adds one.
_open_clusters: weakref.WeakValueDictionary[int, Cluster] = weakref.WeakValueDictionary()


@atexit.register
def _close_all() -> None:
    finish_writes_at_exit()  # This hook runs before that of the clients.
    for reference in _open_clusters.valuerefs():
        cluster = reference()
        if cluster is None or cluster._forked:
            continue
        try:
            cluster._check_may_close()
        except Error as refusal:
            _log.warning("the nodes end with the interpreter, in spite of this: %s", refusal)
        with contextlib.suppress(Exception):
            cluster.close(accept_data_loss=True)
