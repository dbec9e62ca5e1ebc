"""The exceptions of Paxledger.

All derive from `Error`. The classes follow the codes of the protocol, which are the same in C++, on
the wire and on the command line (docs/spec/client-protocol.md). What a write's exception says
about its outcome:

- `CompareFailed`, `NotFound`: it was decided, exactly once, with this result.
- `Timeout`: it may have been decided, may yet be, or never was; `outcome_unknown` is false where it
  is known that it never was: the time was up before the write could be sent.
- `ReceiptError`: the value was written; only its receipt is missing.
- `CodecError` with a `commit`: the transaction ran; only a value that it read cannot be decoded.
- every other one: it had and will have no effect.

`put_many`, `publish_many` and an `undo` of several steps may have written a part in any case.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, ClassVar

from paxledger._core import ErrorCode, Reason


class Error(Exception):
    """Base of all exceptions of Paxledger.

    Attributes:
        code: The word for the kind of error, e.g. "no_quorum".
        message: What happened, where, and what was expected.
        outcome_unknown: Whether a write may have happened nevertheless.
        written: After `put_many` or `undo`, how many of its keys were written.
        leader: The node that the answering node takes for the leader, where it said so.
        source: After `Inbox.fetch`, the subscription or watch that has failed.
        request: After `Topic.request` or `reply_to`, the number of the request if it is published.
    """

    code: ClassVar[str] = "error"
    written: int = 0
    source: Any = None
    request: int | None = None

    def __init__(
        self, message: str, *, outcome_unknown: bool = False, leader: int | None = None
    ) -> None:
        super().__init__(message)
        self.message = message
        self.outcome_unknown = outcome_unknown
        self.leader = leader

    def __str__(self) -> str:
        return self.message


class NotFound(Error, KeyError):
    """The key or the lease does not exist."""

    code = "not_found"


class CompareFailed(Error):
    """The key's revision is not the expected one; `revision` is the one it has, 0 for none."""

    code = "compare_failed"

    def __init__(self, message: str, *, revision: int = 0, leader: int | None = None) -> None:
        super().__init__(message, leader=leader)
        self.revision = revision


class Conflict(CompareFailed):
    """`transact` gave up: others kept changing what it read. Nothing was written."""


class LockLost(Error):
    """A lock, a lease or a message was lost. A write that raises this had no effect."""

    code = "lock_lost"


class NoQuorum(Error, ConnectionError):
    """No majority of the nodes could be reached; the request had no effect."""

    code = "no_quorum"


class Timeout(Error, TimeoutError):
    """The request timed out. A write may have happened nevertheless: see `outcome_unknown`."""

    code = "timeout"


class ReplyTimeout(Timeout):
    """A request has no reply yet. It stays in its topic, and `reply_to(error.request)` waits again.

    If even the publish has timed out, `request` is None.

    Attributes:
        taken: Whether a worker has taken the request; None if the cluster did not tell in time.
    """

    def __init__(self, message: str, *, taken: bool | None = None) -> None:
        super().__init__(message, outcome_unknown=True)
        self.taken = taken


class RequestFailed(Error):
    """A request is a dead letter: its handler has rejected it, or has failed in every attempt.

    Attributes:
        error: The last error of the handler, such as "ValueError: no image"; at most 300 bytes.
    """

    code = "request_failed"

    def __init__(self, message: str, *, error: str = "") -> None:
        super().__init__(message)
        self.error = error


class RequestDropped(NotFound):
    """No reply will come: the request was purged or deleted, or acknowledged without a reply."""


class Overloaded(Error):
    """A queue is full; the request had no effect. Try again later, at a lower rate."""

    code = "overloaded"


class TooLarge(Error, ValueError):
    """A key, a value, a transaction or the data exceeds its limit; the request had no effect."""

    code = "too_large"


class DataLimit(TooLarge):
    """The data or a topic is at its limit, or a disk at its reserve. More room lets it succeed."""


class SessionExpired(Error):
    """The cluster no longer knows the client's session; an earlier copy may have had an effect."""

    code = "session_expired"


class Unauthorized(Error, PermissionError):
    """The user lacks the right, or a fault needs `fault_injection: true` in cluster.yaml."""

    code = "unauthorized"


class BadRequest(Error, ValueError):
    """The request is invalid; it had no effect."""

    code = "bad_request"


class ShuttingDown(Error):
    """The node, or this client, is stopping; the request had no effect."""

    code = "shutting_down"


class Repairing(Error):
    """The node repairs its history and serves no reads; ask another one."""

    code = "repairing"


class Pruned(Error):
    """The blocks, the revision or the checkpoint that the request needs are no longer kept."""

    code = "pruned"


class Gap(Pruned):
    """The cluster is or was the mirror of an etcd, and has not seen that state."""


class _ProofError(Error):
    # If the remembered and the received checkpoint conflict, this has both.
    evidence: tuple[str, ...] = ()


class VerificationError(_ProofError):
    """A proof was refused. If the history has changed, `evidence` has both signed checkpoints."""

    code = "unverified"


class ReceiptError(_ProofError):
    """The value was written, with `revision`, but there is no receipt for it."""

    code = "no_receipt"

    def __init__(self, message: str, *, revision: int = 0) -> None:
        super().__init__(message)
        self.revision = revision


class IncompleteBackup(Error):
    """A backup was written, but lacks some history or may lack the last writes.

    Attributes:
        backup: The `Backup`. Its `file` can be restored, and its `lacks` says what is missing.
    """

    code = "incomplete_backup"
    backup: Any = None


class ProcessError(Error, OSError):
    """A file, a socket or a process failed."""

    code = "io"


class CorruptionError(Error):
    """Stored data is damaged."""

    code = "damaged"


class ConfigurationError(Error, ValueError):
    """cluster.yaml or an option is wrong; the message names file, line and what was expected."""

    code = "configuration"


class CodecError(Error, ValueError):
    """A codec cannot encode a value, or cannot decode a stored one.

    In both attributes, an `Undecodable` replaces each value that cannot be decoded.

    Attributes:
        commit: The `Commit` of a transaction that ran. If it is None, nothing was changed.
        changes: From a watch, each `Change` that it skips.
    """

    code = "codec"
    commit: Any = None
    changes: Sequence[Any] = ()


class UnsupportedType(CodecError, TypeError):
    """A codec does not support the type of a value, or of a part of it."""


class ClosedError(Error):
    """A client or cluster was used after it was closed."""

    code = "closed"


class ForkedError(Error):
    """A fork used what belongs to its parent, such as a lock, a watch or a cluster."""

    code = "forked"


_BY_CODE: dict[int, type[Error]] = {
    ErrorCode[each.code].value: each
    for each in (
        NotFound,
        CompareFailed,
        NoQuorum,
        Timeout,
        Overloaded,
        TooLarge,
        SessionExpired,
        Unauthorized,
        BadRequest,
        ShuttingDown,
        Repairing,
        Pruned,
        VerificationError,
        ProcessError,
        CorruptionError,
        ConfigurationError,
    )
}
_BY_CODE[ErrorCode.disk_full.value] = ProcessError
_BY_REASON: dict[int, type[Error]] = {
    Reason.data_limit: DataLimit,
    Reason.message_limit: DataLimit,
    Reason.gap: Gap,
    Reason.lock_lost: LockLost,
    Reason.conflict: Conflict,
    Reason.closed: ClosedError,
}


def error_of(code: int, message: str, reason: int = 0) -> Error:
    """Return the exception for a code of the C++ libraries.

    Args:
        code: A number of `ErrorCode`, not 0.
        message: What happened.
        reason: A number of `Reason`.
    """
    kind = _BY_REASON.get(reason, _BY_CODE[code])
    if kind is Timeout:
        return Timeout(message, outcome_unknown=True)
    return kind(message)
