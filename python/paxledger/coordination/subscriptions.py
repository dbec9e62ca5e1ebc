"""Reading a topic, alone or in a group."""

from __future__ import annotations

import functools
from collections.abc import Generator
from functools import partial
from typing import Any, Generic, TypeVar, cast

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Claim, Held, Ttl, name_bytes, ttl_ms
from paxledger.coordination.watches import BaseWatch, WatchArguments, until_closed
from paxledger.errors import ClosedError
from paxledger.transport.arguments import Key, decode_value, named
from paxledger.transport.calls import NOT_FOUND, Caller, error_from, succeeded
from paxledger.transport.styles import Async, Blocking, waits
from paxledger.transport.waits import Deadline, Steps, Wait


class BaseMessage(Held):
    """What `Message` and `AsyncMessage` share."""

    def __init__(self, client: Any, topic: Key, codec: Codec) -> None:
        super().__init__(client)
        self._topic, self._codec = topic, codec

    @functools.cached_property
    def value(self) -> Any:
        """What was published. Raises CodecError, after which it can still be acknowledged."""
        return decode_value(self._codec, self._topic, self._claim.value)

    @property
    def revision(self) -> int:
        """What `publish` returned. It identifies the message, and rises along the topic."""
        return self._claim.message

    @property
    def attempt(self) -> int:
        """How often its group has given it out, from 1."""
        return self._claim.attempt or 1

    @waits
    def ack(self) -> Steps[None]:
        """Tell the group that it is done. Without a group this does nothing.

        Raises:
            LockLost: It was given back or acknowledged, or its time to live ran out.
        """
        if self._hold is not None:
            send = partial(self._client._core.ack, self._hold)
            yield self._client._call("ack", self._topic, send, succeeded)

    @waits
    def release(self) -> Steps[None]:
        """Give it back, so that a member gets it again."""
        return self._release("release")

    def __repr__(self) -> str:
        return f"<paxledger.{type(self).__name__} {self.revision} of {named(self._topic)}>"


class Message(BaseMessage):
    """A message of a topic. In a group it is this member's until `ack` or `release`.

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


M = TypeVar("M", bound=BaseMessage)


class BaseSubscription(Generic[M]):
    """What `Subscription` and `AsyncSubscription` share."""

    _message_type: type[M]

    def __init__(
        self, client: Caller, topic: Key, codec: Codec, group: Key | None, new: bool, ttl: Ttl
    ) -> None:
        self._client, self._topic, self._codec = client, topic, codec
        stored, milliseconds = name_bytes("topic", topic), ttl_ms(ttl)
        self._is_closed = False
        self._source: BaseWatch | _core.Member
        if group is None:
            messages = _core.Topic(stored).messages(bool(new))
            self._source = BaseWatch(client, WatchArguments(topic, codec="bytes"), messages)
        else:
            name = name_bytes("group", group)
            self._source = _core.Member(client._core, stored, name, milliseconds, bool(new))

    @waits
    def next(self, timeout: float | None = None) -> Steps[M | None]:
        """Return the next message, or None after `timeout` seconds without one."""
        message = self._message_type(self._client, self._topic, self._codec)
        if isinstance(self._source, BaseWatch):
            if change := (yield from BaseWatch.next(self._source, timeout)):
                message._claim = Claim(message=change.revision, value=change.value)
            return message if change else None
        deadline = Deadline(timeout)
        outcome = yield from message._take(self._source.take, False, deadline.left)
        if self._is_closed:
            raise ClosedError("the subscription is closed")
        is_late = outcome.code == _core.ErrorCode.timeout and deadline.left == 0
        if outcome.code not in (0, NOT_FOUND) and not is_late:
            raise error_from(outcome, "subscribe", self._topic)
        return None if outcome.code else message

    @waits
    def close(self) -> Steps[None]:
        """End it, from any thread. A loop over it ends too."""
        self._is_closed = True
        if isinstance(self._source, BaseWatch):
            self._source.close()
        else:
            yield Wait(self._source.close)

    @waits
    def _begin(self) -> Steps[None]:
        if isinstance(self._source, BaseWatch):
            yield from BaseWatch._begin(self._source)
        elif (outcome := (yield from Held(self._client)._take(self._source.take, True, None))).code:
            raise error_from(outcome, "subscribe", self._topic)


class Subscription(BaseSubscription[Message]):
    """What `Topic.subscribe` returns: an endless iterator of `Message`. One thread reads it.

    When it is closed or dropped, it gives back the messages that are not acknowledged.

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
    """What `AsyncTopic.subscribe` returns; see `Subscription`. It begins when it is first awaited.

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
