"""Waits for the reply to a request, and turns its absence into an exception.

The C++ client finds the reply, or learns why there is none (cpp/client/bus/replies.hpp).
"""

from __future__ import annotations

from enum import IntEnum
from functools import partial

from paxledger import _core
from paxledger.errors import Error, ReplyTimeout, RequestDropped, RequestFailed
from paxledger.transport.arguments import Key, key_bytes
from paxledger.transport.calls import Caller, error_from
from paxledger.transport.waits import Steps, Wait, outcome_of


class _Kind(IntEnum):
    """How a wait has ended. The numbers are those of client::Answer::Kind."""

    REPLIED = 0
    FAILED = 1
    DROPPED = 2
    TIMED_OUT = 3
    ERROR = 4


def await_reply(client: Caller, topic: Key, request: int, timeout: float | None) -> Steps[bytes]:
    """Return the reply to the message with the number `request`."""
    # The reference lets other waits share the object.
    replies = _replies_of(client, key_bytes(topic))
    wait = _core.ReplyWait(replies)
    outcome = yield from outcome_of(Wait(partial(wait.wait, request, timeout)), undo=wait.cancel)
    kind, value, is_taken = wait.answer()
    if kind == _Kind.REPLIED:
        return bytes(value)
    error: Error
    if kind == _Kind.FAILED:
        error = RequestFailed(outcome.message, error=value.decode(errors="replace"))
    elif kind == _Kind.DROPPED:
        error = RequestDropped(outcome.message)
    elif kind == _Kind.TIMED_OUT:
        error = ReplyTimeout(outcome.message, taken=is_taken)
    else:
        error = error_from(outcome, "request", topic)
    error.request = request
    raise error


def _replies_of(client: Caller, topic: bytes) -> _core.Replies:
    """Return what the present waits of a client for one topic share: one watch serves them all."""
    shared = client._connection.replies
    key = client._core.check(), topic  # A fork needs its own.
    if (replies := shared.get(key)) is None:
        replies = shared[key] = _core.Replies(client._core, topic)
    return replies
