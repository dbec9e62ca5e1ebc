"""What reads return: entries of the present, and changes of the past."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple


class _EntryFields(NamedTuple):
    key: Any
    value: Any
    revision: int
    height: int


class Entry(_EntryFields):
    """A key with its value and its place in the history.

    As a tuple it has the first four attributes.

    Attributes:
        key: `str` or `bytes`, as it was asked for.
        value: The decoded value; None from a scan with `keys_only`.
        revision: The number of the key's last change; `put(if_revision=)` compares with it.
        height: The height of the chain that was read.
        created: The revision of its first put since it was absent.
        version: The number of puts since then. Both are None after a `"ledger"` read.
        lease: The id of its lease, or None.

    Example:
        >>> first = db.put("carol", "1")
        >>> revision = db.put("carol", "2")
        >>> entry = db.entry("carol")
        >>> entry.value, entry.revision == revision, entry.created == first, entry.version
        (b'2', True, True, 2)
    """

    created: int | None = None
    version: int | None = None
    lease: int | None = None

    def __repr__(self) -> str:
        lease = f", lease={self.lease}" if self.lease else ""
        return f"{super().__repr__()[:-1]}, created={self.created}, version={self.version}{lease})"


def make_entry(
    key: Any, value: Any, revision: int, height: int, created: int, version: int, lease: int
) -> Entry:
    """Return an entry. A version of 0 is unknown."""
    entry = tuple.__new__(Entry, (key, value, revision, height))
    if version:
        entry.created = created
        entry.version = version
    if lease:
        entry.lease = lease
    return entry


@dataclass(frozen=True)
class Change:
    """A put or a delete that took effect.

    Attributes:
        key: `str` or `bytes`, as it was asked for.
        value: The decoded value; None for a delete.
        revision: Changes of one transaction share it.
        deleted: Whether it is a delete.
        time: When the leader proposed it, by its clock. In a mirror, when it arrived from etcd.
        user: The user who sent it; empty unless the cluster is secured. It is "(etcd)" in a
            mirror, because etcd names no author.
        created: See `Entry`; 0 for a delete.
        version: See `Entry`; 0 for a delete.
        height: The height of its block; None in a verified history. In a change from a watch,
            `height`, `time` and `user` are None.
        lease: The id of the lease of a put, or None.
        expired: Whether it is a delete because the time of a lease was up.
        previous: From a watch with `previous`, the entry that it replaces, if any.

    Example:
        >>> _ = db.put("k", "v"), db.delete("k")
        >>> [(change.deleted, change.value) for change in db.history("k", limit=2)]
        [(True, None), (False, b'v')]
    """

    key: Any
    value: Any
    revision: int
    deleted: bool
    time: datetime | None
    user: str | None
    created: int
    version: int
    height: int | None
    lease: int | None = None
    expired: bool = False
    previous: Entry | None = None


class Checkpoint(NamedTuple):
    """A state and its history, which a majority of the voters has signed.

    Attributes:
        height: The number of blocks.
        chain: The digest of these blocks.
        state: The digest of all keys and values after them.
        note: The checkpoint as a text with its signatures, in the C2SP signed-note format.
    """

    height: int
    chain: bytes
    state: bytes
    note: str
