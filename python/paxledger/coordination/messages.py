"""The messages of topics.

A message of a consumer group belongs to one member until that member settles it: `ack` completes
it, `release` lets the group deliver it again, and `reject` makes it a dead letter. If the member
cannot renew its lease for nine tenths of the subscription's `ttl`, it gives the message up, and
`ack` raises LockLost. When the lease has expired, the group delivers the message again.
With `keep_in_outage`, the message is *in doubt* instead, until the cluster answers.

A message of a subscription without a group has no `_hold`. For a named subscriber, `ack` moves the
stored place behind it. Otherwise settling it does nothing.
"""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import IntEnum
from functools import partial
from typing import Any, TypeVar

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Claim, Held, Ttl, delay_ms, ttl_ms
from paxledger.errors import BadRequest, ClosedError, NotFound
from paxledger.sizes import KEY_BYTES_MAX
from paxledger.transport.arguments import Key, decode_value, encode_value, key_bytes, named
from paxledger.transport.calls import error_from, succeeded
from paxledger.transport.styles import Async, Blocking, waits
from paxledger.transport.waits import Deadline, Steps, Wait

_DOUBT_POLL_S = 0.05
_LABEL_BYTES_MAX = 300  # of an id or an error; it is kv::kLabelBytesMax

T = TypeVar("T")


class _lazy(functools.cached_property[T]):
    """A cached property without the lock that makes it slow before Python 3.12."""

    def __get__(self, instance: Any, owner: Any = None) -> Any:
        if instance is None:
            return self
        value = self.func(instance)
        setattr(instance, self.attrname or "", value)
        return value


class Verdict(IntEnum):
    """How a member settles a message. The numbers are those of kv::Settlement::Verdict."""

    DONE = 1
    FAILED = 2
    DEAD = 3
    UNSEEN = 4  # The message goes back without using up an attempt.


def publish_terms(delay: Ttl | None, message_id: Key | None, id_ttl: Ttl) -> tuple[int, bytes, int]:
    """Return the options of a publish for the C++ client."""
    milliseconds = 0 if delay is None else delay_ms(delay)
    if message_id is None:
        return milliseconds, b"", 0
    if not isinstance(message_id, (str, bytes)):
        raise TypeError(f"id must be str or bytes, not {type(message_id).__qualname__}")
    if not message_id:
        raise BadRequest("id must not be empty")
    if len(message_id) > KEY_BYTES_MAX:
        raise BadRequest(f"id must have at most {_LABEL_BYTES_MAX} bytes, not {named(message_id)}")
    return milliseconds, key_bytes(message_id), ttl_ms(id_ttl, "id_ttl")


class BaseMessage(Held):
    """What `Message` and `AsyncMessage` share.

    A batch has thousands, so a message of a group begins as a place in its fetch, and asks the C++
    client for its fields only when the program needs them.
    """

    _advance: Callable[[], None] | None = None  # Moves the place of its named subscriber.
    # Only a message without a group has these two.
    _number = 0
    _data = b""

    def __init__(
        self,
        client: Any,
        topic: Key,
        codec: Codec,
        fetch: _core.Fetch | None = None,
        index: int = 0,
    ) -> None:
        self._client = client
        self._topic = topic
        self._codec = codec
        self._fetch = fetch
        self._index = index

    @_lazy
    def _hold(self) -> _core.Hold | None:
        return None if self._fetch is None else self._fetch.hold(self._index)

    @_lazy
    def _claim(self) -> Claim:
        return Claim() if self._fetch is None else Claim._make(self._fetch.claim(self._index))

    @_lazy
    def value(self) -> Any:
        """What was published. Raises CodecError, after which it can still be acknowledged."""
        # From now on, giving the message back uses up an attempt.
        data = self._data if self._fetch is None else self._fetch.value(self._index, True)
        return decode_value(self._codec, self._topic, data)

    @property
    def topic(self) -> Key:
        """The name of its topic."""
        return self._topic

    @property
    def revision(self) -> int:
        """Its number, which rises along the topic. Without a delay, `publish` has returned it."""
        return self._number if self._fetch is None else self._fetch.number(self._index)

    @property
    def attempt(self) -> int:
        """How often its group has given it out, from 1."""
        return 1 if self._fetch is None else self._fetch.attempt(self._index)

    @property
    def in_doubt(self) -> bool:
        """With `keep_in_outage`: whether it is not `held`, but may be again after the outage."""
        return self._is_in_doubt

    @waits
    def wait_held(self, timeout: float | None = None) -> Steps[bool]:
        """Wait while it is `in_doubt`, and return whether it is `held`."""
        deadline = Deadline(timeout)
        while self._hold is not None and self.in_doubt and (left := deadline.left) != 0:
            yield Wait(self._hold.when_ended, min(left or _DOUBT_POLL_S, _DOUBT_POLL_S))
        return self.held

    @waits
    def ack(self) -> Steps[None]:
        """Tell the group that it is done, or move the place of its subscriber behind it.

        A subscriber's place also passes all earlier messages. It is stored within 100 ms, and when
        the subscription or the client closes. Without a group or a subscriber this does nothing.

        Raises:
            LockLost: It was given back or acknowledged, or its time ran out.
            NotFound: Its subscriber was deleted.
            ClosedError: The subscription of its subscriber was closed or dropped.
        """
        if self._advance is not None:
            self._advance()
        elif self._hold is not None:
            self._client._core.check()
            send = partial(self._hold.settle, Verdict.DONE, None, b"", False, False)
            yield self._client._write_call("ack", self._topic, send, succeeded)

    @waits
    def reply(self, value: Any) -> Steps[None]:
        """Acknowledge a message of a group, and store the reply for `Topic.request` with that.

        Raises:
            LockLost: As `ack`.
            TooLarge: The reply exceeds about 2 MiB.
        """
        outcome = yield self._reply_step(encode_value(self._codec, self._topic, value))
        if outcome.code:
            raise error_from(outcome, "reply", self._topic)

    @waits
    def release(self, delay: Ttl | None = None, *, error: object = None) -> Steps[None]:
        """Give it back, so that a member gets it again. After its last attempt it is dead.

        Args:
            delay: Seconds until then; by default the `backoff` of the subscription.
            error: A text or an exception, which is kept if it is dead now.
        """
        pause = None if delay is None else delay_ms(delay)
        outcome = yield self._settle_step(Verdict.FAILED, error, pause)
        if outcome is not None and outcome.code:
            raise error_from(outcome, "release")

    @waits
    def reject(self, error: object = None) -> Steps[None]:
        """Make it a dead letter, with a text or an exception as the reason. Raises LockLost."""
        outcome = yield self._settle_step(Verdict.DEAD, error)
        if outcome is not None and outcome.code:
            raise error_from(outcome, "reject")

    def ack_nowait(self) -> None:
        """Acknowledge it without waiting, from any thread. If it was lost, nothing happens.

        The client sends many such verdicts with one request, and repeats them until a node answers.
        Close the subscription before the client: that waits for them.
        """
        if self._advance is None:
            self._settle_nowait(Verdict.DONE, None)
        else:
            with contextlib.suppress(ClosedError, NotFound):
                self._advance()

    def release_nowait(self, delay: Ttl | None = None, *, error: object = None) -> None:
        """`release` it without waiting; see `ack_nowait`."""
        self._settle_nowait(Verdict.FAILED, error, None if delay is None else delay_ms(delay))

    def reject_nowait(self, error: object = None) -> None:
        """`reject` it without waiting; see `ack_nowait`."""
        self._settle_nowait(Verdict.DEAD, error)

    def give_back_nowait(self) -> None:
        """Give it back without waiting, and without using up an attempt; see `ack_nowait`."""
        self._settle_nowait(Verdict.UNSEEN, None)

    def extend(self, seconds: Ttl | None = None) -> None:
        """Move the time limit to `seconds` from now; by default `ack_within`. Raises LockLost."""
        milliseconds = 0 if seconds is None else ttl_ms(seconds, "seconds")
        if self._hold is not None:
            self._hold.extend(milliseconds)

    def _settle_nowait(self, verdict: Verdict, error: object, pause: int | None = None) -> None:
        if (step := self._settle_step(verdict, error, pause, True)) is not None:
            step.start()

    def _settle_step(
        self, verdict: Verdict, error: object, pause: int | None = None, batched: bool = False
    ) -> Wait | None:
        """Return the step that settles it for good; the C++ client retries until a node answers."""
        self._refuse_for_subscriber()
        if self._hold is None:
            return None
        text = (
            "" if error is None else str(error)[:KEY_BYTES_MAX]
        )  # The client shortens it further.
        if isinstance(error, BaseException):
            text = f"{type(error).__name__}: {text}".removesuffix(": ")
        reason = text.encode(errors="replace")
        return Wait(partial(self._hold.settle, verdict, pause, reason, True, batched), writes=True)

    def _reply_step(self, data: bytes) -> Wait:
        """Return the step that acknowledges it for good, with a reply."""
        if self._hold is None:
            raise BadRequest("only a message of a group has a reply; subscribe with group=")
        return Wait(partial(self._hold.reply, data), writes=True)

    def _refuse_for_subscriber(self) -> None:
        if self._advance is not None:
            raise BadRequest(
                "a subscriber can only acknowledge; use a group for retries and dead letters"
            )

    def _peek(self) -> bytes:
        """Return its bytes, which does not count as reading it."""
        return self._data if self._fetch is None else self._fetch.value(self._index, False)

    def __repr__(self) -> str:
        return f"<paxledger.{type(self).__name__} {self.revision} of {named(self._topic)}>"


class Message(BaseMessage):
    """A message of a topic. In a group it is this member's until `ack`, `release` or `reject`.

    Example:
        >>> _ = db.topic("orders").publish("17")
        >>> with db.topic("orders").subscribe(group="billing") as subscription:
        ...     message = subscription.next(timeout=5)
        ...     message.ack()
        >>> message.value, message.attempt
        (b'17', 1)
    """

    _style = Blocking()


class AsyncMessage(BaseMessage):
    """A `Message` of an `AsyncSubscription`.

    Example:
        >>> issubclass(paxledger.AsyncMessage, paxledger.Message)
        False
    """

    _style = Async()


@dataclass(frozen=True)
class DeadMessage:
    """A dead letter: a message that its group no longer delivers.

    Attributes:
        revision: Its number.
        attempt: How often it was given out.
        error: Why the last attempt failed; at most 300 bytes.
        value: What was published; an `Undecodable` if the codec cannot read it.

    Example:
        >>> _ = db.topic("letters").publish("to nobody")
        >>> with db.topic("letters").subscribe("post") as subscription:
        ...     subscription.next(timeout=5).reject("no such user")
        >>> [(each.value, each.error) for each in db.topic("letters").dead("post")]
        [(b'to nobody', 'no such user')]
    """

    revision: int
    attempt: int
    error: str
    value: Any


@dataclass(frozen=True)
class DelayedMessage:
    """A message that was published with a delay, and is not due yet.

    Attributes:
        revision: What its `publish` returned. It gets another number when it is due.
        due_in: About how many seconds were left when it was listed.
        value: What was published; an `Undecodable` if the codec cannot read it.

    Example:
        >>> reminders = db.topic("reminders")
        >>> _ = reminders.publish("call back", delay=3600)
        >>> [(each.value, reminders.cancel(each)) for each in reminders.delayed()]
        [(b'call back', True)]
    """

    revision: int
    due_in: float
    value: Any
    _due: int = field(default=0, repr=False)  # With the revision, this gives its key.
