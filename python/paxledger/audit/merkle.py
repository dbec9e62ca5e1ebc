"""Merkle trees and their proofs (RFC 6962, RFC 9162)."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass, field


def merkle_leaf(entry: bytes) -> bytes:
    """Return the hash of an entry."""
    return hashlib.sha256(b"\0" + entry).digest()


def merkle_node(left: bytes, right: bytes) -> bytes:
    """Return the hash of an inner node."""
    return hashlib.sha256(b"\1" + left + right).digest()


def merkle_root(leaves: Sequence[bytes]) -> bytes:
    """Return the root over leaf hashes (RFC 6962 §2.1).

    >>> merkle_root([]).hex()[:16]
    'e3b0c44298fc1c14'
    """
    if not leaves:
        return hashlib.sha256(b"").digest()
    level = list(leaves)
    # Level by level; a hash without a sibling moves up as it is, which gives the tree of the RFC.
    while len(level) > 1:
        above = [merkle_node(level[i], level[i + 1]) for i in range(0, len(level) - 1, 2)]
        if len(level) % 2 == 1:
            above.append(level[-1])
        level = above
    return level[0]


@dataclass
class Frontier:
    """A growing tree, as the roots of its complete subtrees, the largest first."""

    size: int = 0
    roots: list[bytes] = field(default_factory=list)

    def append(self, entry: bytes) -> None:
        """Add an entry."""
        digest, size = merkle_leaf(entry), self.size
        while size % 2 == 1:
            digest, size = merkle_node(self.roots.pop(), digest), size >> 1
        self.roots.append(digest)
        self.size += 1

    def root(self) -> bytes:
        """Return the root over all entries."""
        digest = self.roots[-1] if self.roots else merkle_root([])
        for left in reversed(self.roots[:-1]):
            digest = merkle_node(left, digest)
        return digest


def _climb(start: bytes, node: int, last: int, proof: Sequence[bytes]) -> list[bytes]:
    """Return the roots over the leaves up to `node` and up to `last`.

    There are none if `proof` has a wrong length.
    """
    old = new = start
    for sibling in proof:
        if last == 0:
            return []
        if node % 2 == 1 or node == last:
            old, new = merkle_node(sibling, old), merkle_node(sibling, new)
            while node % 2 == 0 and node != 0:
                node, last = node >> 1, last >> 1
        else:
            new = merkle_node(new, sibling)
        node, last = node >> 1, last >> 1
    return [old, new] if last == 0 else []


def verify_inclusion(
    leaf: bytes, index: int, size: int, proof: Sequence[bytes], root: bytes
) -> bool:
    """Whether `proof` shows `leaf` to be number `index` of `size` under `root`."""
    if not 0 <= index < size:
        return False
    return _climb(leaf, index, size - 1, proof)[1:] == [root]


def verify_consistency(
    old_size: int, old_root: bytes, new_size: int, new_root: bytes, proof: Sequence[bytes]
) -> bool:
    """Whether `proof` shows the old tree to be the beginning of the new one."""
    if not 0 <= old_size <= new_size:
        return False
    if old_size == new_size:
        return not proof and old_root == new_root
    if old_size == 0:
        return not proof and old_root == merkle_root([])
    rest = list(proof)
    node, last = old_size - 1, new_size - 1
    while node % 2 == 1:
        node, last = node >> 1, last >> 1
    if old_size & (old_size - 1) == 0:
        rest.insert(0, old_root)
    if not rest:
        return False
    return _climb(rest[0], node, last, rest[1:]) == [old_root, new_root]
