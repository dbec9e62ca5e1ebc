"""The commands that fill a new cluster with etcd's data (docs/reference/chain-format.md)."""

from __future__ import annotations

import struct

from .transactions import TTL_MS

_HAS_LEASE = 1 << 63


def is_adoption_of_keys(revision: int, body: bytes) -> bool:
    """Whether this is a valid `adopt_keys`."""
    last, at = b"", 8
    try:
        (after,) = struct.unpack_from("<Q", body)
        while at < len(body):
            (size,) = struct.unpack_from("<I", body, at)
            key, created, written, version = struct.unpack_from(f"<4x{size}sQQQ", body, at)
            tail = struct.Struct("<QI" if version >= _HAS_LEASE else "<I")
            *lease, value_size = tail.unpack_from(body, at + size + 28)
            version %= _HAS_LEASE
            if (
                key <= last
                or size > 4096
                or key.startswith(b"\xffpaxledger/")
                or not 0 < created <= written == revision
                or not (0 if created == written else 1) < version < 2**62
                or lease == [0]
            ):
                return False
            last, at = key, at + size + 28 + tail.size + value_size
    except struct.error:
        return False
    return at == len(body) and after < revision <= 2**56


def is_adoption_of_leases(body: bytes) -> bool:
    """Whether this is a valid `adopt_leases`."""
    if len(body) not in range(16, 16 * 4096 + 1, 16):
        return False
    leases = dict(struct.iter_unpack("<QQ", body))
    distinct = len(body) == 16 * len(leases) and 0 not in leases
    return distinct and all(ttl in TTL_MS for ttl in leases.values())
