"""Reads the chain of a node, page after page."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from paxledger.audit import Damage, Head, decode_block
from paxledger.chain import Block
from paxledger.errors import CorruptionError
from paxledger.transport.arguments import U64_MAX
from paxledger.transport.connection import whole


class ChainPage(NamedTuple):
    """Some encoded blocks with their outcomes, and the height of the node that sent them."""

    head: int
    blocks: list[bytes]
    first: int = 1
    outcomes: Sequence[bytes] = ()


class BlockReader:
    """Verifies the blocks of a chain as they arrive, page after page.

    Every block is checked by itself and against the one before. Block 1 is checked against genesis
    if the client knows the cluster's name.

    Attributes:
        next: The height to ask for; 0 for the oldest block of the node.
        fresh: Whether the node of the next page must have all acknowledged writes.
        done: Whether all requested blocks were read.
    """

    def __init__(self, first: int | None, last: int | None, genesis: bytes | None) -> None:
        self.next = 0 if first is None else whole(first, "first", 1, U64_MAX)
        self._last = None if last is None else whole(last, "last", 0, U64_MAX)
        self._genesis = genesis
        self.fresh = True
        self._head: Head | None = None
        self.done = self._last is not None and self.next > self._last

    def take(self, page: ChainPage) -> list[Block]:
        """Return the blocks of the next page. Raises CorruptionError."""
        self.next = self.next or page.first
        if self.next == 1 and self._genesis is not None:
            self._head = Head(0, self._genesis)
        # Without `last`, reading ends where the chain ended when it began.
        was_fresh = self.fresh
        if self._last is None:
            self._last = page.head
        elif was_fresh:
            self._last = min(self._last, page.head)
        blocks = []
        for index, data in enumerate(page.blocks):
            if self.next > self._last:
                break
            try:
                block = decode_block(data)
                if self._head is None:
                    self._head = Head(block.height - 1, block.previous)
                self._head = self._head.then(block)
                if block.height != self.next:
                    raise Damage(f"height {block.height}, expected {self.next}")
            except Damage as damage:
                raise CorruptionError(f"block {self.next}: {damage.text}") from None
            outcomes = page.outcomes[index] if page.outcomes else b""
            blocks.append(Block(**vars(block), encoded_outcomes=outcomes))
            self.next += 1
        self.fresh = not blocks  # An empty page came from a node that lags.
        self.done = (was_fresh and not blocks) or self.next > self._last
        return blocks
