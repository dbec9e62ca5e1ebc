"""The commands that fill a cluster with etcd's data (docs/spec/chain-format.md)."""

from __future__ import annotations

import struct

from .transactions import TTL_MS

_HAS_LEASE = 1 << 63
_REVISION_HEAD = struct.Struct("<QQHB")
_DIVERGED_AT = 24  # the offset of the flag `diverged` in a progress report


def _keys_of(entries: bytes, revision: int, *, may_delete: bool) -> list[bytes] | None:
    """Return the keys of these entries, or None unless all are valid changes of the revision."""
    keys, at = [], 0
    try:
        while at < len(entries):
            (size,) = struct.unpack_from("<I", entries, at)
            key, created, written, version = struct.unpack_from(f"<4x{size}sQQQ", entries, at)
            tail = struct.Struct("<QI" if version >= _HAS_LEASE else "<I")
            *lease, value_size = tail.unpack_from(entries, at + size + 28)
            is_delete = may_delete and created == version == value_size == 0
            is_put = (
                0 < created <= written
                and (0 if created == written else 1) < version % _HAS_LEASE < 2**62
                and lease != [0]
            )
            has_valid_key = 0 < size <= 4096 and not key.startswith(b"\xffpaxledger/")
            if not has_valid_key or written != revision or not (is_put or is_delete):
                return None
            keys.append(key)
            at += size + 28 + tail.size + value_size
    except struct.error:
        return None
    return keys if at == len(entries) else None


def is_adoption_of_keys(revision: int, body: bytes) -> bool:
    """Whether this is a valid `adopt_keys`."""
    keys = _keys_of(body[8:], revision, may_delete=False)
    if len(body) < 8 or keys is None:
        return False
    return keys == sorted(set(keys)) and int.from_bytes(body[:8], "little") < revision <= 2**56


def is_adoption_of_leases(body: bytes) -> bool:
    """Whether this is a valid `adopt_leases`."""
    if len(body) not in range(16, 16 * 4096 + 1, 16):
        return False
    leases = dict(struct.iter_unpack("<QQ", body))
    distinct = len(body) == 16 * len(leases) and 0 not in leases
    return distinct and all(ttl in TTL_MS for ttl in leases.values())


def is_mirror_revision(revision: int, body: bytes) -> bool:
    """Whether this is a valid `mirror_revision`."""
    keys = _keys_of(body[_REVISION_HEAD.size :], revision, may_delete=True)
    if len(body) < _REVISION_HEAD.size or keys is None:
        return False
    _, after, part, stage = _REVISION_HEAD.unpack_from(body)
    return bool(after < revision <= 2**56 and part < 1024 and stage <= 2 and len(keys) <= 16384)


def is_progress_report(body: bytes) -> bool:
    """Whether this is a valid `report_progress`."""
    return _DIVERGED_AT < len(body) <= 4096 and body[_DIVERGED_AT] <= 1
