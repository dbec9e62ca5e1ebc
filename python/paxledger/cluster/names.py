"""Says which nodes and links an id, a site, "leader" or "all" stands for."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import Any

from paxledger.cluster.faults import Link, parse_amount
from paxledger.cluster.sites import Sites
from paxledger.errors import BadRequest

NodeName = int | str  # an id, or "leader"


class NodeNames(ABC):
    """The part of `BaseCluster` that reads the arguments of faults."""

    ids: tuple[int, ...]
    sites: Sites

    @abstractmethod
    def wait_for_leader(self, timeout: float = 10.0, *, other_than: int | None = None) -> int:
        """Wait for a leader, and return its id."""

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
