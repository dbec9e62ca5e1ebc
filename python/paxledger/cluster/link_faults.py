"""Faults of the links between nodes.

Each method passes its arguments as words to the parser of `paxledger fault`.

The cluster itself knows only one effect for each link. So every change of the list of faults sets
the links to the sum of their faults, which lets faults overlap and be undone in any order.
"""

from __future__ import annotations

import contextlib
import threading
from abc import abstractmethod
from collections.abc import Callable, Iterable, Mapping

from paxledger import _core
from paxledger.cluster.faults import Fault, Link, LinkEffect
from paxledger.cluster.names import NodeName, NodeNames, name_word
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
        return self._disturb("cut", [name_word(a), name_word(b)], direction_of(one_way))

    def partition(self, *groups: NodeName | Iterable[NodeName], one_way: bool = False) -> Fault:
        """Cut all links between nodes of different groups.

        A single group is cut off from all other nodes. Nodes without a group keep all their links.

        Args:
            *groups: Nodes, sites, or lists of nodes. A node in several groups connects to each.
            one_way: Only what earlier groups send to later ones is lost.

        Example:
            >>> with cluster.partition([1], [2, 3]):
            ...     sorted(cluster.link_faults())
            [(1, 2), (1, 3), (2, 1), (3, 1)]
        """
        listed = [
            each if isinstance(each, Iterable) and not isinstance(each, str) else [each]
            for each in groups
        ]
        words = [",".join(map(name_word, group)) for group in listed]
        return self._disturb("partition", words, direction_of(one_way))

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
        return self._disturb("isolate", [name_word(node)], {"one-way": one_way} if one_way else {})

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
        options = direction_of(one_way) | ({} if above is None else {"above": str(above)})
        return self._disturb("drop", self._with_amount(a, b, probability, _share_word), options)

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
        options = direction_of(one_way) | {"jitter": _time_word(jitter)}
        return self._disturb("delay", self._with_amount(a, b, seconds, _time_word), options)

    def duplicate(
        self,
        a: NodeName,
        b: NodeName | float | None = None,
        probability: float | str | None = None,
        *,
        one_way: bool = False,
    ) -> Fault:
        """Deliver messages between two nodes twice at random. See `drop` for the arguments."""
        words = self._with_amount(a, b, probability, _share_word)
        return self._disturb("duplicate", words, direction_of(one_way))

    def reorder(
        self,
        a: NodeName,
        b: NodeName | float | None = None,
        probability: float | str | None = None,
        *,
        one_way: bool = False,
    ) -> Fault:
        """Reorder messages between two nodes at random. See `drop` for the arguments."""
        words = self._with_amount(a, b, probability, _share_word)
        return self._disturb("reorder", words, direction_of(one_way))

    def reconnect(self, a: NodeName, b: NodeName, *, one_way: bool = False) -> None:
        """Clear all faults of a link.

        Args:
            a: A node.
            b: Another node.
            one_way: Only what `a` sends to `b`.
        """
        self._reconnect([name_word(a), name_word(b)], direction_of(one_way), self._names())

    def _with_amount(
        self,
        a: NodeName,
        b: NodeName | float | None,
        amount: float | str | None,
        amount_word: Callable[[float | str], str],
    ) -> list[str]:
        """Return the words of a fault whose amount may be in the place of the second node."""
        is_node = isinstance(b, str) or (isinstance(b, int) and b in self.ids)
        if amount is None and not is_node:
            b, amount = None, b
        words = [name_word(a)] if b is None else [name_word(a), name_word(b)]
        return words if amount is None else [*words, amount_word(amount)]

    def _reconnect(self, words: list[str], options: dict[str, str], names: _core.NodeNames) -> None:
        ends, links = names.find_links(_core.LinkFault("reconnect", words, options))
        with self._changing:
            for fault in self._faults:
                for link in links:
                    fault._links.pop(link, None)
            self._apply_link_faults(links, f"reconnect {ends}")
            self.faults()

    def _disturb(
        self,
        kind: str,
        words: list[str],
        options: dict[str, str],
        names: _core.NodeNames | None = None,
    ) -> Fault:
        parsed = _core.LinkFault(kind, words, options)
        ends, links = (names or self._names()).find_links(parsed)
        text = f"{kind} {ends}{_amounts_text(kind, parsed)}{direction_text(options)}"
        return self._inject(text, links, LinkEffect(*parsed.effect()))

    def _inject(self, text: str, links: list[Link], effect: LinkEffect) -> Fault:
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


def direction_of(one_way: bool) -> dict[str, str]:
    """Return the options of a fault for the argument `one_way`."""
    return {"one-way": ""} if one_way else {}


def direction_text(options: Mapping[str, str]) -> str:
    """Return how the text of a fault with these options ends."""
    if "one-way" not in options:
        return ""
    return f" --one-way={options['one-way']}" if options["one-way"] else " --one-way"


def _amounts_text(kind: str, parsed: _core.LinkFault) -> str:
    effect = LinkEffect(*parsed.effect())
    if kind == "delay":
        jitter = f" --jitter={effect.jitter_ms:g}ms" if effect.jitter_ms else ""
        return f" {effect.delay_ms:g}ms{jitter}"
    if parsed.above_bytes:
        return f" {parsed.probability * 100:g}% --above={parsed.above_bytes}B"
    if parsed.probability == 1:
        return " 100%"  # In `drop all 1`, the number would be a node.
    return "" if effect.block else f" {parsed.probability:g}"


def _share_word(share: float | str) -> str:
    return share if isinstance(share, str) else repr(float(share))


def _time_word(seconds: float | str) -> str:
    return seconds if isinstance(seconds, str) else f"{seconds:.9f}s"
