"""The pages of scans and of the history."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.keys.entries import Change, Entry, make_entry
from paxledger.keys.rows import ChangeRow
from paxledger.transport.arguments import (
    U64_MAX,
    Key,
    decode_value,
    key_like,
    key_range,
    limit_of,
    one_key,
    revision_of,
)
from paxledger.transport.calls import Outcome
from paxledger.transport.connection import whole

# The fields of `EntryRow` as a plain tuple, which loops over many keys unpack faster.
RawEntry = tuple[bytes, bytes, int, int, int, int]


def entries_of(
    page: list[RawEntry], height: int, named: Key, codec: Codec | None
) -> Iterator[Entry]:
    """Decode a page; without a codec, only keys. A CodecError comes after the entries before it."""
    is_text = isinstance(named, str)
    for data, value, revision, created, version, lease in page:
        key = data.decode("utf-8", "surrogateescape") if is_text else data
        decoded = None if codec is None else decode_value(codec, key, value)
        yield make_entry(key, decoded, revision, height, created, version, lease)


def changes_of(named: Key, codec: Codec, page: list[Any]) -> Iterator[Change]:
    """Decode a page of the history. Its keys get the type of `named`."""
    for row in map(ChangeRow._make, page):
        key = key_like(named, row.key)
        yield Change(
            key=key,
            value=None if row.value is None else decode_value(codec, key, row.value),
            revision=row.revision,
            deleted=row.value is None,
            time=row.time,
            user=row.user,
            created=row.created,
            version=row.version,
            height=row.height or None,
            lease=row.lease or None,
            expired=row.expired,
        )


def values_of(keys: list[Key], default: Any, codec: Codec, found: Outcome) -> list[Any]:
    """Decode the answer to a `get_many`."""
    values = []
    for key, row in zip(keys, found.value, strict=True):
        if row is None:
            values.append(default)
        else:
            _key, data, _revision, _created, _version, _lease = row
            values.append(decode_value(codec, key, data))
    return values


class Pages(NamedTuple):
    """A scan whose pages may still be on their way."""

    spool: _core.Spool
    revision: int
    height: int
    named: Key  # The keys are returned with the type of this one.
    codec: Codec | None  # None if the scan fetches only keys

    def entries(self, page: list[RawEntry]) -> Iterator[Entry]:
        """Decode a page."""
        return entries_of(page, self.height, self.named, self.codec)


class HistoryCursor:
    """Where a listing of changes stands. The arguments are those of `Client.history`."""

    def __init__(
        self,
        key: Key | None,
        prefix: Key | None,
        revision: int | None,
        after: int,
        limit: int | None,
    ) -> None:
        like = prefix if key is None else key
        if like is None or (key is not None and prefix is not None):
            raise TypeError("name either a key or prefix=")
        self.named = like
        bounds = key_range(prefix, None, None) if key is None else one_key(key)
        oldest = whole(after, "after", 0, U64_MAX)
        self.core = _core.History(bounds, revision_of(revision), oldest, limit_of(limit))
