"""Names for the fields of the rows that the C++ client returns (bindings/completion.cpp).

Rows cross the border as plain tuples, which are the cheapest objects to create. Their keys and
values are still bytes.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import NamedTuple

from paxledger.transport.arguments import EPOCH


class EntryRow(NamedTuple):
    """A stored key. The fields are described in `Entry`; a `lease` of 0 means that it has none."""

    key: bytes
    value: bytes
    revision: int
    created: int
    version: int
    lease: int


class ChangeRow(NamedTuple):
    """A row of the history. The fields are described in `Change`; a delete has no `value`."""

    key: bytes
    value: bytes | None
    revision: int
    time_us: int
    user: str
    created: int
    version: int
    height: int
    lease: int
    expired: bool

    @property
    def time(self) -> datetime:
        """The time at which the leader proposed the change."""
        return EPOCH + timedelta(microseconds=self.time_us)
