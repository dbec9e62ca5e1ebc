"""Which client made a revision or holds a lease.

The ledger has the command of each revision, and the gate of one client has seen the same bytes.
That works in any language, and for a client that died before it got the answer.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterable
from datetime import datetime
from typing import NamedTuple

from paxledger.client.blocking import Client
from paxledger.errors import Error, NotFound
from paxledger.lab.gate import Gate

_COMMAND_BYTES = 96  # This much of a command identifies it by session and sequence number.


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
    return "#lock/" in key or "#topic/" in key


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
        ended += sum(each.result() for each in [db.futures.revoke(n) for n in known or ()])
        for lease in db.leases() if searches else ():
            is_owned = known is None and lease.id.to_bytes(8, "little") in gate.sent
            if not is_owned and lease.keys and is_internal(lease.keys[0]):
                with contextlib.suppress(NotFound):
                    created = db.entry(lease.keys[0], codec="bytes").created
                    is_owned = command_of(db, created or 0).has_passed(gate)
            if is_owned and db.revoke(lease.id):
                ended += 1
    return ended
