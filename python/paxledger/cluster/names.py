"""Says which nodes an id, a site, "leader" or "all" stands for.

The rules are those of the command line (cpp/operations/local_cluster/node_names.hpp).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable

from paxledger import _core
from paxledger.cluster.sites import Sites
from paxledger.errors import BadRequest

NodeName = int | str  # an id, or "leader"


class NodeNames(ABC):
    """The part of `BaseCluster` that resolves the names of nodes."""

    ids: tuple[int, ...]
    sites: Sites

    @abstractmethod
    def wait_for_leader(self, timeout: float = 10.0, *, other_than: int | None = None) -> int:
        """Wait for a leader, and return its id."""

    @abstractmethod
    def _running_nodes(self) -> list[int]:
        """Return the nodes that "follower" and "random" may stand for."""

    def _names(
        self,
        find_leader: Callable[[], int] | None = None,
        draw: Callable[[list[int]], int] | None = None,
    ) -> _core.NodeNames:
        """Return the resolver. A schedule has its own way to wait for a leader, and to draw."""
        return _core.NodeNames(
            self.ids,
            [(name, site["nodes"]) for name, site in self.sites.items()],
            find_leader or self.wait_for_leader,
            self._running_nodes,
            draw or _refuse_to_draw,
        )

    def _named(self, name: NodeName) -> tuple[str, list[int]]:
        """Return how the text of a fault calls a node, a site or "all", and its nodes."""
        return self._names().resolve(name_word(name))

    def _group(self, group: Iterable[NodeName]) -> list[int]:
        names = [group] if isinstance(group, str) else group
        return [node for name in names for node in self._named(name)[1]]

    def _id(self, node: NodeName) -> int:
        return self._names().resolve_single(name_word(node))


def name_word(node: object) -> str:
    """Return the name of a node as a word of a fault. Raises TypeError."""
    if isinstance(node, bool) or not isinstance(node, int | str):
        raise TypeError(f'a node must be an id or "leader", not {node!r}')
    return str(node)


def _refuse_to_draw(candidates: list[int]) -> int:
    # A draw without the seed of a schedule would make a simulation unrepeatable.
    raise BadRequest(f'only a schedule takes "follower" and "random"; name one of {candidates}')
