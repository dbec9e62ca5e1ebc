"""The old members of `Block` and `Chain`, and chains side by side."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable
from typing import Any

from paxledger import audit, display
from paxledger.chain import Block, Chain
from paxledger.compat import renamed
from paxledger.compat.renamed import OldNames

BLOCK = OldNames("Block")
CHAIN = OldNames("Chain")


@BLOCK.add("Block.decode()", classmethod)
def of(cls: type[Block], block: audit.Block) -> Block:
    """Convert a block that the auditor has read."""
    return cls(**vars(block))


def with_node(
    current: Callable[..., None], self: Chain, *args: Any, node: int | None, **options: Any
) -> None:
    """Create a chain that knows its node."""
    renamed.warn("Chain(node=)", "Chain()")
    current(self, *args, **options)
    vars(self)["_node"] = node


@CHAIN.add("the argument of cluster.chain()", property)
def node(self: Chain) -> int | None:
    """Return the node whose chain it is, or None."""
    return vars(self).get("_node")


@CHAIN.add("cluster.chain()", staticmethod)
def read(control: Any, node: int, first: int = 1, last: int | None = None) -> Chain:
    """Read the chain of a node of the cluster `control`."""
    chain: Chain = control.chain(node, first, last)
    return chain


@CHAIN.add("verify()")
def link_problem(self: Chain, before: Block | None, block: Block) -> str | None:
    """Return why a block does not follow the one before it, or None."""
    if before is None:
        return Chain([block], genesis=self.genesis)._link_problem(0)
    return Chain([before, block])._link_problem(1)


class Comparison:
    """Chains side by side; `last` says how many heights are shown."""

    def __init__(self, chains: Iterable[Chain], last: int = 12) -> None:
        self.chains = list(chains)
        self.last = last

    @property
    def first_difference(self) -> int | None:
        """The first height at which two of them have different blocks, or None."""
        found = (one.diff(other) for one, other in itertools.combinations(self.chains, 2))
        return min(filter(None, found), default=None)

    @property
    def heights(self) -> dict[int | None, int]:
        """The height of each chain, by node."""
        return {node(chain): chain.height for chain in self.chains}

    def _verdict(self) -> str:
        height = self.first_difference
        return "no difference" if height is None else f"they differ from height {height} on"

    def _repr_html_(self) -> str:
        hashes = [
            {block.height: block.hash for block in each[-self.last :]} for each in self.chains
        ]
        rows = [
            [
                f"{height:,}",
                *(display.short_hash(of[height]) if height in of else "" for of in hashes),
            ]
            for height in sorted(set().union(*hashes))[-self.last :]
        ]
        columns = ["block", *(f"node {node(chain)}" for chain in self.chains)]
        return display.page(f"Chains: {self._verdict()}", display.table(columns, rows))

    def __repr__(self) -> str:
        heights = ", ".join(f"node {node}: {height}" for node, height in self.heights.items())
        return f"<paxledger.Comparison: {self._verdict()}; {heights}>"
