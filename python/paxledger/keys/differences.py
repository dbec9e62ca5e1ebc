"""What differs between two moments, and the plan to take it back."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Any

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.keys.rows import ChangeRow
from paxledger.transport.arguments import Key, decode_value, key_like
from paxledger.transport.calls import Outcome

_log = logging.getLogger("paxledger")


@dataclass(frozen=True)
class Difference:
    """A key whose value or lease differs between two moments.

    Attributes:
        key: `str` or `bytes`, as it was asked for.
        before: The decoded value at the first moment; None if it was absent.
        after: The decoded value at the second moment; None if it was absent.
        change: `"created"`, `"changed"` or `"deleted"`. It tells an absent key from a JSON null.
        revision: The revision of the key's last change.
        time: The time of that change.
        user: The user who made that change; empty unless the cluster is secured.

    Example:
        >>> since = db.put("mode", "safe")
        >>> _ = db.put("mode", "fast")
        >>> [(each.before, each.after) for each in db.diff("mode", since=since)]
        [(b'safe', b'fast')]
    """

    key: Any
    before: Any
    after: Any
    change: str
    revision: int
    time: datetime
    user: str


def differences_of(named: Key, codec: Codec, rows: list[Any]) -> Iterator[Difference]:
    """Decode rows of the C++ client. Each has the old value of a key, and its last change."""
    for before, fields in rows:
        last = ChangeRow._make(fields)
        key = key_like(named, last.key)
        yield Difference(
            key=key,
            before=None if before is None else decode_value(codec, key, before),
            after=None if last.value is None else decode_value(codec, key, last.value),
            change=_kind_of_change(before, last.value),
            revision=last.revision,
            time=last.time,
            user=last.user,
        )


def _kind_of_change(before: bytes | None, after: bytes | None) -> str:
    if after is None:
        return "deleted"
    if before is None:
        return "created"
    return "changed"


def verified_rows(answer: Outcome) -> list[Any]:
    """Return the rows of a signed answer, and log a warning for each node that disagrees."""
    rows: list[Any]
    rows, dissent = answer.value
    for sentence in dissent:
        _log.warning("%s", sentence)
    return rows


class UndoPlan:
    """What an undo would do. `Client.plan_undo` returns it, and `Client.undo` carries it out.

    Example:
        >>> _ = db.put("mode", "safe")
        >>> plan = db.plan_undo(db.put("mode", "fast"))
        >>> [(each.key, each.before) for each in plan.changes], plan.left_alone, plan.steps
        ([('mode', b'safe')], {}, 1)
    """

    def __init__(self, core: _core.Undo, named: Key, codec: Codec) -> None:
        self._core = core
        self._named = named
        self._codec = codec

    @cached_property
    def changes(self) -> list[Difference]:
        """The keys that get their value `before` again, in the order in which they are written."""
        return list(differences_of(self._named, self._codec, self._core.changes()))

    @cached_property
    def left_alone(self) -> dict[Any, str]:
        """The keys that differ but are not written, each with the reason."""
        return {key_like(self._named, key): why for key, why in self._core.left_alone()}

    @property
    def steps(self) -> int:
        """The number of transactions. With more than one, the undo is not atomic."""
        return self._core.steps()

    @property
    def warnings(self) -> list[str]:
        """What `undo` warns of if it gets no plan, such as that it is not atomic."""
        return self._core.warnings()

    @property
    def refusal(self) -> str | None:
        """Why `undo` would refuse this plan, such as a key that cannot go back; or None."""
        return self._core.refusal()

    def __repr__(self) -> str:
        keys = len(self._core.changes())
        alone = len(self.left_alone)
        return f"<paxledger.UndoPlan: keys {keys}, left alone {alone}, steps {self.steps}>"
