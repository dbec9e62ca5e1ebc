"""Faults of the links between nodes.

The cluster itself knows only one effect for each link. So every change of the list of faults sets
the links to the sum of their faults, which lets faults overlap and be undone in any order.
"""

from __future__ import annotations

import contextlib
import itertools
import threading
from abc import abstractmethod
from collections.abc import Iterable, Mapping

from paxledger.cluster.faults import Fault, Link, LinkEffect, parse_size
from paxledger.cluster.names import NodeName, NodeNames
from paxledger.errors import BadRequest, Error


class LinkFaults(NodeNames):
    """The part of `BaseCluster` that breaks links."""

    _changing: threading.RLock
    _faults: list[Fault]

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
            jitter: The maximum of an additional random delay, in seconds.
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

    def _mend_links(self, fault: Fault) -> None:
        self._faults.remove(fault)
        try:
            self._apply_link_faults(fault._links, f"undo {fault.text}")
        except BaseException:
            self._faults.append(fault)  # The caller can try again.
            raise

    # ---- what `BaseCluster` and each kind of cluster provide

    @abstractmethod
    def faults(self) -> list[Fault]:
        """Return the faults in effect."""

    @abstractmethod
    def _begin(self, fault: Fault) -> Fault:
        """Add a fault that has taken effect to the list."""

    @abstractmethod
    def _set_links(self, effects: Mapping[Link, LinkEffect], reason: str) -> None:
        """Replace the effects of links."""

    @abstractmethod
    def _now(self) -> float:
        """Return the time in seconds."""


def _within(value: float, most: float, what: str) -> float:
    if not 0 <= value <= most:
        raise BadRequest(f"{what} must be from 0 to {most:g}, not {value!r}")
    return float(value)
