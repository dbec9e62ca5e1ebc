"""Reading a topic, alone or in a group.

Without a group, the source of a subscription is a `Reader`, which takes no message from anybody.
With a consumer group it is a `_core.Member`, which takes messages under a lease, so that only one
member at a time has each message (cpp/client/bus/member.hpp).
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from functools import partial
from itertools import groupby
from operator import attrgetter
from typing import Any, Generic, NamedTuple, TypeVar, cast

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Ttl, delay_ms, name_bytes, ttl_ms
from paxledger.coordination.messages import AsyncMessage, BaseMessage, Message, Verdict
from paxledger.coordination.readers import Delivery, Query, Reader, beginning_of
from paxledger.coordination.watches import Readable, until_closed, warn_of_late_start
from paxledger.errors import BadRequest, ClosedError
from paxledger.transport.arguments import U64_MAX, Key, Moment, key_like
from paxledger.transport.calls import Caller, error_from, succeeded
from paxledger.transport.connection import whole
from paxledger.transport.starts import Start, Starts
from paxledger.transport.styles import Async, Blocking, waits
from paxledger.transport.waits import Deadline, Steps, Wait, outcome_of

Backoff = Ttl | tuple[Ttl, Ttl]
M = TypeVar("M", bound=BaseMessage)


class Retries(NamedTuple):
    """How a member treats failures: the last fields of client::MemberSettings. 0 turns one off."""

    max_attempts: int = 0
    backoff_ms: int = 0
    longest_backoff_ms: int = 0
    ack_within_ms: int = 0
    concurrency: int = 0  # Above 0, the member keeps no order.
    keep_in_outage: bool = False
    idle_ms: int | None = None
    keeps_overdue: bool = False


def retries_of(
    max_attempts: int | None,
    backoff: Backoff | None,
    ack_within: Ttl | None,
    keep_in_outage: bool,
    ordered: bool = True,
) -> Retries:
    """Check and convert these arguments of `subscribe` and `work`."""
    first_ms, longest_ms = _backoff_ms(backoff)
    attempts = 0 if max_attempts is None else whole(max_attempts, "max_attempts", 1, 2**32 - 1)
    limit_ms = 0 if ack_within is None else ttl_ms(ack_within, "ack_within")
    concurrency = 0 if ordered else 1
    return Retries(attempts, first_ms, longest_ms, limit_ms, concurrency, bool(keep_in_outage))


def _backoff_ms(backoff: Backoff | None) -> tuple[int, int]:
    """Return the first and the longest delay. Both are 0 if there is no backoff."""
    pair = backoff if isinstance(backoff, (tuple, list)) else (backoff, backoff)
    delays = [0 if each is None else delay_ms(each, "backoff") for each in pair]
    if len(delays) == 2:
        first, longest = delays
        is_off = first == 0 and longest == 0
        if is_off or 0 < first <= longest:
            return first, longest
    raise BadRequest(f"backoff must be seconds, or (first, longest) above 0, not {backoff!r:.60}")


def source_of(
    client: Caller,
    topic: Key,
    group: Key | None,
    new: bool,
    ttl: Ttl,
    retries: Retries,
    since: Moment | None = None,
    subscriber: Key | None = None,
) -> Reader | _core.Member:
    """Check the arguments of `Topic.subscribe`, and return what reads the messages."""
    milliseconds = ttl_ms(ttl)
    if group is None:
        if any(retries):
            raise BadRequest(
                "keep_in_outage, ordered=False, max_attempts, backoff, ack_within, work and serve "
                "need a group; pass group="
            )
        return Reader(
            client, Query(topic, False, beginning_of(new, since), subscriber, milliseconds)
        )
    if subscriber is not None:
        raise BadRequest(
            "a group shares the messages, and a subscriber gets all; pass group= or subscriber="
        )
    if since is not None:
        raise BadRequest(
            "a group gets only kept messages, so it takes no since=; use rewind(), or a subscriber"
        )
    settings = _core.MemberSettings(milliseconds, bool(new), *retries)
    names = name_bytes("topic", topic), name_bytes("group", group)
    return _core.Member(client._core, *names, settings)


class BaseSubscription(Readable, Generic[M]):
    """What `Subscription` and `AsyncSubscription` share. `topic` may be a prefix."""

    _message_type: type[M]

    def __init__(
        self, client: Caller, topic: Key, codec: Codec, source: Reader | _core.Member
    ) -> None:
        self._client = client
        self._topic = topic
        self._codec = codec
        self._source = source
        self._is_closed = False
        self._early_join: Start | None = None

    @waits
    def next(self, timeout: float | None = None) -> Steps[M | None]:
        """Return the next message, or None after `timeout` seconds without one."""
        messages = yield from self._fetch(1, timeout)
        return messages[0] if messages else None

    @waits
    def fetch(self, count: int, timeout: float | None = None) -> Steps[list[M]]:
        """Return up to `count` messages as soon as there are any, or [] after `timeout` seconds.

        A group gives at most 4,000 at a time, and about 1 MiB.
        """
        return self._fetch(whole(count, "count", 1, U64_MAX), timeout)

    @waits
    def ack(self, messages: Iterable[M]) -> Steps[None]:
        """Acknowledge messages with one request; see `Message.ack`.

        Raises:
            LockLost: Some were no longer held. The others are acknowledged.
        """
        return self._settle("ack", messages, Verdict.DONE)

    @waits
    def give_back(self, messages: Iterable[M]) -> Steps[None]:
        """Give back the messages that are still held, without using up an attempt."""
        return self._settle("give_back", messages, Verdict.UNSEEN)

    @waits
    def close(self) -> Steps[None]:
        """End it, from any thread. A loop over it ends too."""
        self._is_closed = True
        if isinstance(self._source, Reader):
            yield from self._source.close()
        else:
            yield Wait(self._source.close)

    def _begin_early(self, starts: Starts) -> None:
        """Start it in the background, so that it counts from now; see `transport.starts`."""
        source = self._source
        if isinstance(source, Reader):
            source.begin_early(starts)
        else:
            self._early_join = starts.begin(lambda how: source.fetch(_core.Fetch(0), None, how))

    @waits
    def _begin(self) -> Steps[None]:
        """Start the reader, or create the group. A fetch of 0 messages does only that."""
        if isinstance(self._source, Reader):
            yield from self._source.begin()
        else:
            yield from self._fetch_from_group(self._source, 0, None)

    def _fetch(self, count: int, timeout: float | None) -> Steps[list[M]]:
        self._refuse_in_inbox()
        if isinstance(self._source, Reader):
            deliveries = yield from self._source.fetch(count, timeout)
            return [self._message_of_delivery(self._source, each) for each in deliveries]
        return (yield from self._fetch_from_group(self._source, count, timeout))

    def _fetch_from_group(
        self, member: _core.Member, count: int, timeout: float | None
    ) -> Steps[list[M]]:
        if self._early_join is not None and self._early_join.has_ended:
            join, self._early_join = self._early_join, None
            if (outage := join.outage) is not None:
                warn_of_late_start(self._topic, outage)
        fetch = _core.Fetch(count)
        wait = Wait(partial(member.fetch, fetch, Deadline(timeout).left))
        outcome = yield from outcome_of(wait, undo=partial(member.cancel, fetch))
        if self._is_closed:
            raise ClosedError("the subscription is closed; call subscribe() for another one")
        if outcome.code:
            self._client._core.check()
            raise error_from(outcome, "subscribe", self._topic)
        make, client, topic, codec = self._message_type, self._client, self._topic, self._codec
        return [make(client, topic, codec, fetch, index) for index in range(fetch.size())]

    def _message_of_delivery(self, reader: Reader, delivery: Delivery) -> M:
        topic = key_like(self._topic, delivery.topic) if reader.query.is_prefix else self._topic
        message = self._message_type(self._client, topic, self._codec)
        message._number, message._data = delivery.number, delivery.value
        if reader.query.subscriber is not None:
            message._advance = partial(reader.core.ack, delivery.number, delivery.round)
        return message

    def _message_at(self, fetch: _core.Fetch, index: int) -> M:
        return self._message_type(self._client, self._topic, self._codec, fetch, index)

    def _settle(self, what: str, messages: Iterable[M], verdict: Verdict) -> Steps[None]:
        given: list[Any] = [messages] if isinstance(messages, BaseMessage) else list(messages)
        if not all(issubclass(kind, BaseMessage) for kind in set(map(type, given))):
            raise TypeError(f"{what} takes messages, not {given!r:.60}")
        by_fetch = [
            (fetch, list(map(attrgetter("_index"), run)))
            for fetch, run in groupby(dict.fromkeys(given), attrgetter("_fetch"))
            if fetch is not None
        ]
        if by_fetch and isinstance(self._source, Reader):
            raise BadRequest(f"{what}: a message is of another subscription; pass it to that one")
        for each in filter(attrgetter("_advance"), given):
            if verdict != Verdict.DONE:
                each._refuse_for_subscriber()
            else:
                each._advance()
        if not isinstance(self._source, Reader):
            is_final = verdict != Verdict.DONE  # The caller may repeat an ack that has failed.
            send = partial(self._source.settle, by_fetch, verdict, is_final)
            yield self._client._write_call(what, self._topic, send, succeeded)


class Subscription(BaseSubscription[Message]):
    """What `Topic.subscribe` returns: an endless iterator of `Message`. One thread reads it.

    When it is closed or dropped, it gives back the messages that are not acknowledged, and a named
    subscriber stores its place and frees its name.

    Example:
        >>> db.topic("quiet").subscribe().next(timeout=0)
    """

    _style = Blocking()
    _message_type = Message

    def __iter__(self) -> Subscription:
        return self

    def __next__(self) -> Message:
        with until_closed(self):
            return cast(Message, self.next())
        raise StopIteration

    def __enter__(self) -> Subscription:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncSubscription(BaseSubscription[AsyncMessage]):
    """What `AsyncTopic.subscribe` returns; see `Subscription`.

    It begins at that call, and misses nothing that the same client publishes later. Await or enter
    it to be sure of the messages of other clients too.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb:
        ...         await adb.topic("mail").publish("hello")
        ...         async for message in adb.topic("mail").subscribe(group="senders"):
        ...             await message.ack()
        ...             return message.value
        >>> asyncio.run(main())
        b'hello'
    """

    _style = Async()
    _message_type = AsyncMessage

    def __aiter__(self) -> AsyncSubscription:
        return self

    async def __anext__(self) -> AsyncMessage:
        with until_closed(self):
            return cast(AsyncMessage, await self.next())
        raise StopAsyncIteration

    def __await__(self) -> Generator[Any, None, AsyncSubscription]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncSubscription:
        await self._begin()
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()
