"""Which client made a revision or holds a lease.

The ledger has the command of each revision, and the gate of one client has seen the same bytes.
That works in any language, and for a client that died before it got the answer.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterable
from datetime import datetime
from typing import NamedTuple

from paxledger.client.blocking import Client
from paxledger.coordination.leases import LeaseStatus
from paxledger.errors import Error, NotFound
from paxledger.lab.gate import Gate

_INTERNAL_PARTS = ("#lock/", "#topic/", "#subscriber/", "#reply/", "#front/")
_COMMAND_BYTES = 96  # the start of a command, which has its session and sequence number
_HEADER_BYTES = 40
_EXPIRY_LATE_S = 3.0
_POLL_S = 0.1


class Command(NamedTuple):
    """What made a revision."""

    kind: str
    encoded: bytes
    time: datetime

    def has_passed(self, gate: Gate) -> bool:
        """Return whether the client behind a gate has sent it."""
        return self.encoded[:_COMMAND_BYTES] in gate.sent


def is_internal(key: str) -> bool:
    """Return whether a key belongs to a lock, an election or a topic."""
    return "#" in key and any(part in key for part in _INTERNAL_PARTS)


def command_of(db: Client, revision: int) -> Command:
    """Return the command of a revision. Raises Error."""
    for change in db.history(prefix="", revision=revision, limit=1):
        for block in db.chain(change.height, change.height):
            for op, encoded in zip(block.operations, block.commands, strict=True):
                if op.outcome and op.outcome.revision == revision:
                    return Command(op.kind, encoded, block.time)
    raise NotFound(f"no command has made revision {revision}")


def end_leases(db: Client, gate: Gate, known: Iterable[int] | None, *, searches: bool) -> int:
    """End the leases of a client, as if their time was up, and return how many there were.

    Args:
        db: Another client.
        gate: The gate of the client whose leases are to end.
        known: Its leases; None for those that it has named in any request.
        searches: Also end those of the locks and messages that it has asked for.
    """
    ended = 0
    with contextlib.suppress(Error):  # After an error, the leases expire by themselves.
        revokes = [db.futures.revoke(lease) for lease in known or ()]
        ended += sum(each.result() for each in revokes if each.exception() is None)
        for lease in db.leases() if searches else ():
            with contextlib.suppress(NotFound):  # The lease's key is gone.
                if _is_renewed_by(db, gate, lease, by_name=known is None) and db.revoke(lease.id):
                    ended += 1
    return ended


def _is_renewed_by(db: Client, gate: Gate, lease: LeaseStatus, *, by_name: bool) -> bool:
    """A time to live does not depend on its client: that of a put, a message's id or a timer."""
    number = lease.id.to_bytes(8, "little")
    if not lease.keys:
        return by_name and number in gate.sent
    key = lease.keys[0]
    if "#lock/" in key or (is_internal(key) and ("#held/" in key or "#holder/" in key)):
        return command_of(db, db.entry(key, codec="bytes").created or 0).has_passed(gate)
    if is_internal(key) or not by_name or number not in gate.sent:
        return False
    # The same bytes may have been another number, so look at the command that wrote the key.
    command = command_of(db, db.entry(key, codec="bytes").revision)
    return number in command.encoded[_HEADER_BYTES:] and command.has_passed(gate)


def await_expiry(db: Client, ttl: float) -> None:
    """Wait for `ttl` seconds, and until the present leases with that time to live have ended.

    An election delays their end. The wait for it is limited, because a client may renew one.
    """
    due = time.monotonic() + ttl
    with contextlib.suppress(Error):
        leases = {each.id for each in db.leases() if each.ttl == ttl and each.key_count}
        while time.monotonic() < due and not db.closed:
            time.sleep(_POLL_S)
        while time.monotonic() < due + _EXPIRY_LATE_S and any(e.id in leases for e in db.leases()):
            time.sleep(_POLL_S)
