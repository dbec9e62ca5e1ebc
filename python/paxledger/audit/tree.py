"""The tree of the state, and proofs of its ranges (docs/spec/proof-format.md).

The state is a binary Merkle trie, whose inner nodes branch at a bit of the keys. A proof is that
trie with some subtrees replaced by their digests. It is valid if it hashes to the signed digest,
and if no hidden subtree can have a key of the range.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable
from dataclasses import dataclass
from hashlib import sha256

from .reader import Damage, Reader

EMPTY = bytes(32)
SYSTEM_PREFIX = b"\xffpaxledger/"
STATE_PREFIX = SYSTEM_PREFIX + b"state/"
HAS_LEASE = 1 << 63
INSIDE, OUTSIDE, INNER, HIDDEN = range(4)  # the nodes of a proof


@dataclass(frozen=True)
class Entry:
    """A leaf of the tree."""

    key: bytes
    created: int
    modified: int
    version: int
    value: bytes = b""
    lease: bytes = b""  # 8 bytes, if `version` has HAS_LEASE

    @classmethod
    def read(cls, reader: Reader, *, with_value: bool = True) -> Entry:
        """Take an entry, or only its head."""
        head = reader.string(), reader.integer(8), reader.integer(8), reader.integer(8)
        if not with_value:
            return cls(*head)
        lease = reader.take(8) if head[3] & HAS_LEASE else b""
        if lease == bytes(8):
            raise Damage("an entry has the lease 0")
        return cls(*head, reader.string(), lease)

    def head(self) -> bytes:
        """Encode all fields but the value."""
        numbers = struct.pack("<QQQ", self.created, self.modified, self.version)
        return struct.pack("<I", len(self.key)) + self.key + numbers

    def digest(self, value_hash: bytes | None = None) -> bytes:
        """Return the digest of the leaf; `value_hash` replaces a value that is not known."""
        value_hash = value_hash or sha256(self.lease + self.value).digest()
        return sha256(b"\2" + self.head() + value_hash).digest()


@dataclass(frozen=True)
class KeyRange:
    """The keys from `start` up to, but not including, `end`. An empty `end` means no limit."""

    start: bytes = b""
    end: bytes = b""

    def __contains__(self, key: bytes) -> bool:
        return self.start <= key and (not self.end or key < self.end)

    def overlaps(self, other: KeyRange) -> bool:
        """Return whether some key is in both ranges."""
        first = max(self.start, other.start)
        return first in self and first in other


def inner_digest(position: int, left: bytes, right: bytes) -> bytes:
    """Return the digest of an inner node."""
    return sha256(b"\3" + position.to_bytes(2, "little") + left + right).digest()


def first_difference(a: bytes, b: bytes) -> int:
    """Return the first position at which the bits of two different keys differ."""
    for at, (x, y) in enumerate(zip(a, b, strict=False)):
        if x != y:
            return 9 * at + 9 - (x ^ y).bit_length()
    return 9 * min(len(a), len(b))


def tree_digest(entries: Iterable[Entry]) -> bytes:
    """Return the digest of the tree of all these entries. Raises Damage unless they are sorted."""
    path: list[tuple[int, bytes]] = []  # to the last leaf: position and left digest of each node
    digest, last = EMPTY, None
    for entry in entries:
        if last is not None:
            position = first_difference(last, entry.key)
            if entry.key <= last or position >= 2**16:
                raise Damage(f"the key {entry.key[:64]!r} is out of order or too long")
            while path and path[-1][0] > position:
                digest = inner_digest(*path.pop(), digest)
            path.append((position, digest))
        digest, last = entry.digest(), entry.key
    while path:
        digest = inner_digest(*path.pop(), digest)
    return digest


def _end(prefix: bytes) -> bytes:
    """Return the first string above all that begin with `prefix`; empty if there is none."""
    prefix = prefix.rstrip(b"\xff")
    return prefix and prefix[:-1] + bytes([prefix[-1] + 1])


def span(position: int, side: int, key: bytes) -> KeyRange:
    """Return the keys that can be in a child (0: left, 1: right) of the inner node above `key`."""
    size, bit = divmod(position, 9)
    if len(key) < size + (bit > 0):
        raise Damage(f"a key of {len(key)} bytes is below position {position}")
    prefix = key[:size]
    if bit == 0:
        return KeyRange(prefix + b"\0", _end(prefix)) if side else KeyRange(prefix, prefix + b"\0")
    width = 1 << (8 - bit)
    low = key[size] - key[size] % (2 * width) + side * width
    return KeyRange(prefix + bytes([low]), _end(prefix + bytes([low + width - 1])))


@dataclass(frozen=True)
class _Subtree:
    digest: bytes
    key: bytes | None  # any that the proof shows in it; None if it is hidden


def _join(position: int, left: _Subtree, right: _Subtree, keys: KeyRange) -> _Subtree:
    key = right.key if left.key is None else left.key
    if key is None:
        raise Damage("the proof hides both children of a node")
    for side, child in enumerate((left, right)):
        if child.key is None and span(position, side, key).overlaps(keys):
            raise Damage("the proof hides a part of the range")
    return _Subtree(inner_digest(position, left.digest, right.digest), key)


def verify_range(proof: bytes, state: bytes, keys: KeyRange) -> list[Entry]:
    """Return all entries in a range of the tree whose digest is `state`. Raises Damage."""
    if not proof and state == EMPTY:
        return []
    reader, entries = Reader(proof), []
    path: list[tuple[int, _Subtree | None]] = []  # open inner nodes: position and left child
    while True:
        tag = reader.integer(1)
        if tag == INNER:
            path.append((reader.integer(2), None))
            continue
        if tag == HIDDEN:
            done = _Subtree(reader.take(32), None)
        elif tag in (INSIDE, OUTSIDE):
            entry = Entry.read(reader, with_value=tag == INSIDE)
            if (entry.key in keys) != (tag == INSIDE):
                raise Damage(f"the proof puts {entry.key[:64]!r} on the wrong side of the range")
            done = _Subtree(entry.digest(None if tag == INSIDE else reader.take(32)), entry.key)
            if tag == INSIDE:
                entries.append(entry)
        else:
            raise Damage(f"the proof has a node of the unknown kind {tag}")
        while path and (left := path[-1][1]) is not None:
            done = _join(path.pop()[0], left, done, keys)
        if not path:
            break
        path[-1] = (path[-1][0], done)
    reader.finish()
    if done.key is None:
        raise Damage("the proof hides the whole tree")
    if done.digest != state:
        raise Damage("the proof does not lead to the state of the checkpoint")
    return entries
