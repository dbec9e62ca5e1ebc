"""The interface that live and simulated clusters share.

`BaseCluster` keeps the list of the faults in effect, and has those of processes. `link_faults` has
those of links, and `names` says which nodes an argument stands for.

The console and the command line can inject and heal faults too. `faults()` therefore compares the
list with the real state of nodes and links, and corrects it.
"""

from __future__ import annotations

import contextlib
import sys
import threading
from abc import abstractmethod
from collections.abc import Mapping
from typing import Any

from paxledger import display
from paxledger.chain import Chain
from paxledger.cluster.faults import Fault, Link, LinkEffect
from paxledger.cluster.link_faults import LinkFaults
from paxledger.cluster.names import NodeName as NodeName
from paxledger.cluster.status import ClusterStatus, NodeStatus
from paxledger.cluster.zeromq import FRONT
from paxledger.codecs import Codec
from paxledger.errors import BadRequest, NoQuorum

_POLL_S = 0.01
_STATE_AFTER = {"kill": "stopped", "stop": "stopped", "crash": "stopped", "pause": "paused"}


class BaseCluster(LinkFaults):
    """What `Cluster` and `sim.World` have in common.

    A node is named by its id, or as "leader". Methods that inject a fault return a `Fault`: a
    `with` block undoes it at the end. Faults on the same link add up.

    In a fault, the name of a site or "all" can take the place of a node.

    Attributes:
        ids: The ids of the nodes.
        sites: For each site its "nodes", and the "round_trip" to each other site in seconds.
    """

    def __init__(self) -> None:
        self._changing = threading.RLock()  # allows one change of the faults at a time
        self._faults: list[Fault] = []  # the faults in effect
        self._fault_history: list[Fault] = []
        self._console: Any = None  # the widget, once it was shown

    # ---- state

    @abstractmethod
    def status(self) -> ClusterStatus:
        """Return what every node reports about itself."""

    @abstractmethod
    def chain(self, node: NodeName | None = None) -> Chain:
        """Return the chain of a node, verified."""

    @abstractmethod
    def kv(self, node: NodeName, prefix: str = "", codec: str | Codec = "bytes") -> dict[str, Any]:
        """Return the keys and values that a node has."""

    def _status_of_nodes(self) -> ClusterStatus:
        """Return `status`, perhaps without what takes further requests."""
        return self.status()

    def _running_nodes(self) -> list[int]:
        return [node.id for node in self._status_of_nodes() if node.state == "running"]

    def node(self, node: NodeName) -> NodeStatus:
        """Return what one node reports about itself.

        Example:
            >>> cluster.node(2).state
            'running'
        """
        return self._status_of_nodes()[self.ids.index(self._id(node))]

    def leader(self) -> int | None:
        """Return the leader that a majority of the nodes follows, or None."""
        return self._status_of_nodes().leader

    def wait_for_leader(self, timeout: float = 10.0, *, other_than: int | None = None) -> int:
        """Wait for a leader that a majority of the nodes follows, and return its id.

        Args:
            timeout: Seconds.
            other_than: Ignore this node, such as the previous leader.

        Raises:
            NoQuorum: There is no leader in time.

        Example:
            >>> leader = cluster.wait_for_leader()
            >>> with cluster.kill(leader):
            ...     cluster.wait_for_leader(other_than=leader) != leader
            True
        """
        end = self._now() + timeout
        while True:
            status = self._status_of_nodes()
            leader = status.leader
            if leader is not None and leader != other_than:
                return leader
            if self._now() >= end:
                raise NoQuorum(f"no leader within {timeout:g} s:\n{status}")
            self._sleep(_POLL_S)

    def in_sync(self, timeout: float = 0.0) -> bool:
        """Return whether all running nodes serve requests and have the same chain.

        Args:
            timeout: Seconds to wait for it.

        Example:
            >>> cluster.in_sync(timeout=10)
            True
        """
        end = self._now() + timeout
        while not self._status_of_nodes().in_sync:
            if self._now() >= end:
                return False
            self._sleep(_POLL_S)
        return True

    # ---- faults of nodes

    def kill(self, node: NodeName) -> Fault:
        """Kill a node or a site, as `kill -9` does. Undoing it starts these nodes again.

        Example:
            >>> with cluster.kill("leader") as fault:
            ...     cluster.node(fault.nodes[0]).state
            'stopped'
        """
        return self._halt("kill", node)

    def pause(self, node: NodeName) -> Fault:
        """Pause a node or a site: it keeps its connections, but does not answer.

        Example:
            >>> with cluster.pause(3):
            ...     cluster.node(3).state
            'paused'
        """
        return self._halt("pause", node)

    def resume(self, node: NodeName) -> None:
        """Resume a paused node or site."""
        if self._names_front(node):
            self._order_front("resume")
        else:
            for each in self._with_process(self._named(node)[1]):
                self._order("resume", each)
        self.faults()

    def stop(self, node: NodeName) -> None:
        """Stop a node or a site, or do nothing if it is stopped."""
        self._halt("stop", node)

    @abstractmethod
    def start(self, node: NodeName) -> Any:
        """Start a node or a site, or do nothing if it runs."""

    def restart(self, node: NodeName) -> None:
        """Stop a node or a site, and start it again.

        Example:
            >>> cluster.restart("leader")
        """
        if self._names_front(node):  # The new front starts before the old one stops.
            self._order_front("restart")
            self.faults()
            return
        for each in self._named(node)[1]:
            self.stop(each)
            self.start(each)

    def wipe(self, node: NodeName) -> None:
        """Delete the data of a node, as if its disk was lost."""
        self._order("wipe", self._id(node))

    # ---- voters

    def add_voter(self, node: NodeName, timeout: float = 10.0) -> None:
        """Let a node vote, and wait until it does.

        Args:
            node: The node.
            timeout: Seconds to wait for a node that cannot vote yet, because it lacks blocks.

        Raises:
            NoQuorum: It cannot vote in time; the message says why.

        Example:
            >>> cluster.remove_voter(3)
            >>> cluster.status().voters
            (1, 2)
            >>> cluster.add_voter(3)
            >>> cluster.status().voters
            (1, 2, 3)
        """
        self._set_vote(self._id(node), True, timeout)

    def remove_voter(self, node: NodeName, timeout: float = 10.0) -> None:
        """Let a node no longer vote. It keeps its data, and gets all new blocks.

        Args:
            node: The node, which need not run.
            timeout: Seconds.

        Raises:
            NoQuorum: The other voters have no majority that can be reached.
        """
        self._set_vote(self._id(node), False, timeout)

    def _halt(self, kind: str, node: NodeName) -> Fault:
        if self._names_front(node):
            return self._halt_front(kind)
        name, named = self._named(node)
        with self._changing:
            nodes = self._with_process(named)
            running = [each for each in nodes if self._states()[each] == "running"]
            try:
                for each in nodes:
                    self._order(kind, each)
                return self._begin(Fault(self, f"{kind} {name}", tuple(nodes), {}, self._now()))
            except KeyboardInterrupt:
                # The caller gets no fault, so no `with` block could undo it.
                for each in running if kind != "stop" else ():
                    self.start(each)
                raise

    def _with_process(self, nodes: list[int]) -> list[int]:
        """Leave out stopped nodes. If all are stopped they stay, so that the order reports it."""
        states = self._states()
        return [node for node in nodes if states[node] != "stopped"] or nodes

    # ---- faults of the ZeroMQ front

    def _names_front(self, name: NodeName) -> bool:
        """Return whether a name stands for the front. Raises BadRequest if there is none."""
        if not self._names().names_front(str(name)):
            return False
        if self._front_state() is None:
            raise BadRequest("this cluster has no ZeroMQ front; use Cluster(zeromq=[…])")
        return True

    def _halt_front(self, kind: str) -> Fault:
        with self._changing:
            was_running = self._front_state() == "running"
            try:
                self._order_front(kind)
                return self._begin(Fault(self, f"{kind} {FRONT}", (), {}, self._now()))
            except KeyboardInterrupt:
                if was_running and kind != "stop":  # As in `_halt`.
                    self.start(FRONT)
                raise

    def _halts_front(self, fault: Fault) -> bool:
        """Return whether this is a fault of the front, and still in effect."""
        return fault._is_of_front and self._front_state() == _STATE_AFTER[fault.kind]

    def _front_state(self) -> str | None:
        """Return "running", "paused" or "stopped"; None if there is no front."""
        return None

    def _order_front(self, action: str, timeout: float = 30.0) -> None:
        """Do to the front what the method of this name says. A cluster with one overrides this."""
        raise NotImplementedError

    # ---- all faults

    def faults(self) -> list[Fault]:
        """Return the faults in effect, also those of the console and the command line.

        Example:
            >>> fault = cluster.cut(1, 2)
            >>> cluster.faults()
            [<paxledger.Fault: cut 1 2>]
            >>> cluster.heal()
            >>> cluster.faults()
            []
        """
        with self._changing:
            states = self._states()
            links = self.link_faults()
            for fault in list(self._faults):
                # Anybody may have healed the cluster, also from the command line.
                is_halted = any(states[n] == _STATE_AFTER.get(fault.kind) for n in fault.nodes)
                is_halted = is_halted or self._halts_front(fault)
                if not is_halted and not any(link in links for link in fault._links):
                    self._faults.remove(fault)
                    fault._note_end(self._now())
            self._note_others(states, links)
            return list(self._faults)

    def _with_faults(self, status: ClusterStatus) -> ClusterStatus:
        """Add the faults to a status, without waiting for a thread that is changing them."""
        if self._changing.acquire(blocking=False):
            try:
                self.faults()
            finally:
                self._changing.release()
        status.faults = tuple(fault.text for fault in list(self._faults))
        return status

    @abstractmethod
    def _note_others(self, states: Mapping[int, str], links: dict[Link, LinkEffect]) -> None:
        """Add faults that were not injected through this object."""

    @abstractmethod
    def link_faults(self) -> dict[Link, LinkEffect]:
        """Return link faults from any source as {(from, to): effect}."""

    @abstractmethod
    def heal(self, timeout: float = 30.0) -> None:
        """Undo all faults from any source."""

    def _begin(self, fault: Fault) -> Fault:
        self._faults.append(fault)
        self._fault_history.append(fault)
        self.faults()  # drops the earlier faults that the new one has ended
        return fault

    def _undo(self, fault: Fault) -> None:
        with self._changing:
            if fault not in self.faults():
                return
            if fault._links:
                self._mend_links(fault)
            elif fault._is_of_front:
                self.start(FRONT)
            else:
                self._revive_nodes(fault)
            if fault in self._faults:  # `start` drops it once all of its nodes run.
                self._faults.remove(fault)
            fault._note_end(self._now())

    def _revive_nodes(self, fault: Fault) -> None:
        """Start or resume the nodes of a fault, but not those that another one keeps paused."""
        states = self._states()
        pauses = [each for each in self._faults if each.kind == "pause" and each is not fault]
        for node in fault.nodes:
            if states[node] != _STATE_AFTER[fault.kind]:
                continue
            if fault.kind != "pause":
                self.start(node)
            elif not any(node in each.nodes for each in pauses):
                self._order("resume", node)

    def _repr_mimebundle_(self, **_: Any) -> Any:
        """Show the live console in a notebook; `_repr_html_` is what stays without a kernel."""
        if self._console is None and "ipykernel" in sys.modules:
            with contextlib.suppress(ImportError):  # anywidget is part of paxledger[lab]
                self._console = self._make_console()
        if self._console is None:
            return {}
        data, metadata = self._console._repr_mimebundle_()
        return {**data, "text/plain": repr(self)}, metadata

    @abstractmethod
    def _make_console(self) -> Any:
        """Return the widget that shows this cluster, or None."""

    def _to_html(self, title: str) -> str:
        faults = self.faults()
        links = self.link_faults()
        for link in {link for fault in faults for link in fault._links}:
            links.pop(link, None)
        warnings = [fault.text for fault in faults]
        warnings += [f"{a} → {b}: {effect}" for (a, b), effect in links.items()]
        status = self.status()
        status.faults = ()  # The warnings name them.
        cut = [link for link, effect in self.link_faults().items() if effect.block]
        picture = display.ring(status, cut)
        return display.page(title, picture, status.to_html(), *map(display.warning, warnings))

    # ---- what each kind of cluster provides

    @abstractmethod
    def _states(self) -> Mapping[int, str]:
        """Return the `state` of each node, as in `NodeStatus`."""

    @abstractmethod
    def _order(self, action: str, node: int) -> None:
        """Do what the method of this name says."""

    @abstractmethod
    def _set_vote(self, node: int, votes: bool, timeout: float) -> None:
        """Change whether a node votes."""

    @abstractmethod
    def _sleep(self, seconds: float) -> None:
        """Let time pass."""
