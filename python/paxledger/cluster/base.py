"""The interface that live and simulated clusters share.

`BaseCluster` keeps the list of the faults in effect. The cluster itself knows only one effect for
each link. So every change of the list sets the links to the sum of their faults, which lets faults
overlap and be undone in any order.

The console and the command line can inject and heal faults too. `faults()` therefore compares the
list with the real state of nodes and links, and corrects it.
"""

from __future__ import annotations

import contextlib
import itertools
import sys
import threading
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping
from typing import Any

from paxledger import display
from paxledger.chain import Chain
from paxledger.cluster.faults import Fault, Link, LinkEffect, parse_amount, parse_size
from paxledger.cluster.sites import Sites
from paxledger.cluster.status import ClusterStatus, NodeStatus
from paxledger.cluster.zeromq import FRONT
from paxledger.codecs import Codec
from paxledger.errors import BadRequest, Error, NoQuorum

NodeName = int | str  # It is an id, or "leader".

_POLL_S = 0.01
_STATE_AFTER = {"kill": "stopped", "stop": "stopped", "crash": "stopped", "pause": "paused"}


class BaseCluster(ABC):
    """What `Cluster` and `sim.World` have in common.

    A node is named by its id, or as "leader". Methods that inject a fault return a `Fault`: a
    `with` block undoes it at the end. Faults on the same link add up.

    In a fault, the name of a site or "all" can take the place of a node.

    Attributes:
        ids: The ids of the nodes.
        sites: For each site its "nodes", and the "round_trip" to each other site in seconds.
    """

    ids: tuple[int, ...]
    sites: Sites

    def __init__(self) -> None:
        self._changing = threading.RLock()  # It allows one change of the faults at a time.
        self._faults: list[Fault] = []  # These are in effect.
        self._fault_history: list[Fault] = []
        self._console: Any = None  # This is the widget, once it was shown.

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
        if name != FRONT or name in self.sites:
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

    # ---- faults of links

    def cut(self, a: NodeName, b: NodeName, *, one_way: bool = False) -> Fault:
        """Cut the link between two nodes.

        Args:
            a: A node.
            b: Another node.
            one_way: Only what `a` sends to `b` is lost.

        Raises:
            Unauthorized: cluster.yaml lacks `fault_injection: true`.

        Example:
            >>> with cluster.cut(1, 2):
            ...     cluster.link_faults()
            {(1, 2): cut, (2, 1): cut}
        """
        return self._disturb("cut", a, b, "", LinkEffect(block=True), one_way)

    def partition(self, *groups: Iterable[NodeName], one_way: bool = False) -> Fault:
        """Cut all links between nodes of different groups.

        A single group is cut off from all other nodes. Nodes without a group keep all their links.

        Args:
            *groups: Sites, or lists of nodes. A node in several groups connects to each group.
            one_way: Only what earlier groups send to later ones is lost.

        Example:
            >>> with cluster.partition([1], [2, 3]):
            ...     sorted(cluster.link_faults())
            [(1, 2), (1, 3), (2, 1), (3, 1)]
        """
        listed = [self._group(group) for group in groups]
        if len(listed) == 1:
            listed.append([node for node in self.ids if node not in listed[0]])
        links = [
            (a, b)
            for earlier, later in itertools.combinations(listed, 2)
            for a, b in itertools.product(earlier, later)
            if not any({a, b} <= set(group) for group in listed)
        ]
        if not links:
            raise BadRequest(f"no links between these groups: {listed}; name disjoint groups")
        text = " | ".join(" ".join(map(str, group)) for group in listed)
        return self._inject(f"partition {text}", links, LinkEffect(block=True), one_way)

    def isolate(self, node: NodeName, one_way: str | None = None) -> Fault:
        """Cut all links of a node, or those between a site and the others.

        Args:
            node: The node or the site.
            one_way: "in": it receives nothing, but can send. "out": the reverse.

        Example:
            >>> with cluster.isolate(3, one_way="in"):
            ...     sorted(cluster.link_faults())
            [(1, 3), (2, 3)]
        """
        if one_way not in (None, "in", "out"):
            raise BadRequest(f'one_way must be "in", "out" or None, not {one_way!r}')
        name, links = self._links_between(node, None)
        if one_way == "in":
            links = [(b, a) for a, b in links]
        text = f"isolate {name}" + (f" --one-way={one_way}" if one_way else "")
        return self._inject(text, links, LinkEffect(block=True), one_way is not None)

    def drop(
        self,
        a: NodeName,
        b: NodeName | float | None = None,
        probability: float | str | None = None,
        *,
        one_way: bool = False,
        above: int | str | None = None,
    ) -> Fault:
        """Lose messages between two nodes at random.

        Args:
            a: A node.
            b: Another node. If it is left out, as in `drop("all", 0.1)`, all others.
            probability: The share of messages that are lost: 0 to 1, or a text such as "10%".
            one_way: Only what `a` sends to `b`.
            above: Only messages of more than this size, as with a wrong MTU: a number of bytes, or
                a text such as "1400B". A link can have one such size at a time.

        Example:
            >>> with cluster.drop(2, "100%", above="1400B"):
            ...     cluster.link_faults()[2, 1]
            drop 1 above 1400 B
        """
        b, probability = self._end_and_amount(b, probability, "probability")
        share = _within(probability, 1, "probability")
        if above is None:
            return self._disturb("drop", a, b, f" {share:g}", LinkEffect(drop=share), one_way)
        size = parse_size(above)
        effect = LinkEffect(drop_large=share, above_bytes=size if share else 0)
        return self._disturb("drop", a, b, f" {share * 100:g}% --above={size}B", effect, one_way)

    def delay(
        self,
        a: NodeName,
        b: NodeName | float | None = None,
        seconds: float | str | None = None,
        *,
        jitter: float = 0.0,
        one_way: bool = False,
    ) -> Fault:
        """Delay the messages between two nodes.

        Args:
            a: A node.
            b: Another node. If it is left out, as in `delay("leader", 0.05)`, all others.
            seconds: The delay: at most 60, or a text such as "50ms".
            jitter: An additional random delay of up to so many seconds.
            one_way: Only what `a` sends to `b`.

        Example:
            >>> with cluster.delay(1, 2, 0.05, jitter=0.01, one_way=True):
            ...     cluster.link_faults()
            {(1, 2): delay 50 ms, jitter 10 ms}
        """
        b, seconds = self._end_and_amount(b, seconds, "seconds")
        delay_ms = _within(seconds, 60, "delay") * 1000
        jitter_ms = _within(jitter, 60, "jitter") * 1000
        text = f" {delay_ms:g}ms" + (f" --jitter={jitter_ms:g}ms" if jitter else "")
        effect = LinkEffect(delay_ms=delay_ms, jitter_ms=jitter_ms)
        return self._disturb("delay", a, b, text, effect, one_way)

    def duplicate(
        self,
        a: NodeName,
        b: NodeName | float | None = None,
        probability: float | str | None = None,
        *,
        one_way: bool = False,
    ) -> Fault:
        """Deliver messages between two nodes twice at random. See `drop` for the arguments."""
        b, probability = self._end_and_amount(b, probability, "probability")
        effect = LinkEffect(duplicate=_within(probability, 1, "probability"))
        return self._disturb("duplicate", a, b, f" {probability:g}", effect, one_way)

    def reorder(
        self,
        a: NodeName,
        b: NodeName | float | None = None,
        probability: float | str | None = None,
        *,
        one_way: bool = False,
    ) -> Fault:
        """Reorder messages between two nodes at random. See `drop` for the arguments."""
        b, probability = self._end_and_amount(b, probability, "probability")
        effect = LinkEffect(reorder=_within(probability, 1, "probability"))
        return self._disturb("reorder", a, b, f" {probability:g}", effect, one_way)

    def reconnect(self, a: NodeName, b: NodeName, *, one_way: bool = False) -> None:
        """Clear all faults of a link.

        Args:
            a: A node.
            b: Another node.
            one_way: Only what `a` sends to `b`.
        """
        ends, links = self._links_between(a, b)
        if not one_way:
            links += [(to, source) for source, to in links]
        with self._changing:
            for fault in self._faults:
                for link in links:
                    fault._links.pop(link, None)
            self._apply_link_faults(links, f"reconnect {ends}")
            self.faults()

    def _disturb(
        self,
        kind: str,
        a: NodeName,
        b: NodeName | None,
        detail: str,
        effect: LinkEffect,
        one_way: bool,
    ) -> Fault:
        ends, links = self._links_between(a, b)
        if not links:
            raise BadRequest(f"a link needs two different nodes, not {ends.replace(' ', ' and ')}")
        text = f"{kind} {ends}{detail}" + (" --one-way" if one_way else "")
        return self._inject(text, links, effect, one_way)

    def _inject(self, text: str, links: list[Link], effect: LinkEffect, one_way: bool) -> Fault:
        if not one_way:
            links = [*links, *((b, a) for a, b in links)]
        nodes = tuple(sorted({node for link in links for node in link}))
        with self._changing:
            fault = Fault(self, text, nodes, dict.fromkeys(links, effect), self._now())
            self._faults.append(fault)
            try:
                self._apply_link_faults(links, text)
            except BaseException:
                self._faults.remove(fault)
                with contextlib.suppress(Error):
                    self._apply_link_faults(links, f"undo {text}")
                raise
            self._faults.remove(fault)
            fault.start = self._now()
            return self._begin(fault)

    def _apply_link_faults(self, links: Iterable[Link], reason: str) -> None:
        """Give links the sum of all faults in effect."""
        effects = {}
        for link in links:
            effects[link] = LinkEffect()
            for fault in self._faults:
                effects[link] += fault._links.get(link, LinkEffect())
        self._set_links(effects, reason)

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
        self.faults()  # This drops the earlier faults that the new one has ended.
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

    def _mend_links(self, fault: Fault) -> None:
        self._faults.remove(fault)
        try:
            self._apply_link_faults(fault._links, f"undo {fault.text}")
        except BaseException:
            self._faults.append(fault)  # The caller can try again.
            raise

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

    # ---- the names of nodes and links

    def _end_and_amount(self, b: Any, amount: Any, name: str) -> tuple[NodeName | None, float]:
        """Sort the arguments of a fault whose second node may be left out."""
        b, amount = (parse_amount(each) if isinstance(each, str) else each for each in (b, amount))
        if isinstance(amount, str):
            raise TypeError(f"invalid {name} {amount!r}: expected a number")
        if amount is not None:
            return b, amount
        # Otherwise `drop(2, 1)` would lose all messages of node 2.
        if b is None or isinstance(b, str) or (isinstance(b, int) and b in self.ids):
            raise TypeError(f"missing a required argument: {name!r}, such as 0.1 or 1.0")
        return None, b

    def _named(self, name: NodeName) -> tuple[str, list[int]]:
        """Return how the text of a fault calls a node, a site or "all", and its nodes."""
        if not isinstance(name, str) or name == "leader" or (name != "all" and not self.sites):
            node = self._id(name)
            return str(node), [node]
        if name != "all" and name not in self.sites:
            raise BadRequest(f"unknown site: {name!r}; the sites are {', '.join(self.sites)}")
        return name, list(self.ids if name == "all" else self.sites[name]["nodes"])

    def _group(self, group: Iterable[NodeName]) -> list[int]:
        names = [group] if isinstance(group, str) else group
        return [node for name in names for node in self._named(name)[1]]

    def _links_between(self, a: NodeName, b: NodeName | None) -> tuple[str, list[Link]]:
        """Return the text for two ends, and the links from `a` to `b`, or to all other nodes."""
        text, sources = self._named(a)
        if b is None:
            targets = [node for node in self.ids if text == "all" or node not in sources]
        else:
            second, targets = self._named(b)
            text += f" {second}"
        return text, [(source, to) for source in sources for to in targets if source != to]

    def _id(self, node: NodeName) -> int:
        if node == "leader":
            return self.wait_for_leader()
        if isinstance(node, bool) or not isinstance(node, int):
            raise TypeError(f'a node must be an id or "leader", not {node!r}')
        if node not in self.ids:
            raise BadRequest(f"unknown node: {node}; the nodes are {', '.join(map(str, self.ids))}")
        return node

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
    def _set_links(self, effects: Mapping[Link, LinkEffect], reason: str) -> None:
        """Replace the effects of links."""

    @abstractmethod
    def _now(self) -> float:
        """Return the time in seconds."""

    @abstractmethod
    def _sleep(self, seconds: float) -> None:
        """Let time pass."""


def _within(value: float, most: float, what: str) -> float:
    if not 0 <= value <= most:
        raise BadRequest(f"{what} must be from 0 to {most:g}, not {value!r}")
    return float(value)
