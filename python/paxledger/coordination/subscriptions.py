"""Reading a topic, alone or in a group."""

from __future__ import annotations

import functools
from collections.abc import Generator
from typing import Any, Generic, TypeVar

from paxledger import _core, op
from paxledger.codecs import Codec
from paxledger.coordination.holds import Claim, Held, name_bytes, ttl_ms
from paxledger.coordination.watches import AsyncStart, BaseWatch, WatchArguments
from paxledger.errors import ClosedError
from paxledger.transport.calls import Key, decode_value, error_from, named
from paxledger.transport.waits import Deadline, Steps, run_async, run_blocking

_NOT_FOUND = _core.ErrorCode.not_found.value
_DIGITS = 20  # of the revision in a key


class BaseMessage(Held):
    """What `Message` and `AsyncMessage` share."""

    _client: Any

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

    def _deletes(self) -> list[op.Operation]:
        return [op.delete(self._claim.key), op.delete(self._claim.open_key)]

    def _forget(self) -> None:
        if self._hold is not None:
            self._hold.forget()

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

    def ack(self) -> None:
        """Tell the group that it is done. Without a group this does nothing.

        Raises:
            LockLost: It was given back or acknowledged, or its time to live ran out.
        """
        if self._hold is not None:
            self._client.commit(then=self._deletes(), guard=self)
            self._forget()

    def release(self) -> None:
        """Give it back, so that a member gets it again."""
        run_blocking(self._release("release"))


class AsyncMessage(BaseMessage):
    """A `Message` of an `AsyncSubscription`.

    Example:
        >>> issubclass(paxledger.AsyncMessage, paxledger.Message)
        False
    """

    async def ack(self) -> None:
        """Tell the group that it is done; see `Message.ack`."""
        if self._hold is not None:
            await self._client.commit(then=self._deletes(), guard=self)
            self._forget()

    async def release(self) -> None:
        """Give it back, so that a member gets it again."""
        await run_async(self._client, self._release("release"))


M = TypeVar("M", bound=BaseMessage)


class BaseSubscription(Generic[M]):
    """What `Subscription` and `AsyncSubscription` share."""

    _message_type: type[M]
    _taken: set[M] = frozenset()  # type: ignore[assignment]

    def __init__(
        self, client: Any, topic: Key, codec: Codec, group: Key | None, new: bool, ttl: Any
    ) -> None:
        self._client, self._topic, self._codec = client, topic, codec
        stored, milliseconds = name_bytes("topic", topic), ttl_ms(ttl)
        self._taken = set()  # and not acknowledged; or awaited
        self._has_begun = self._is_closed = False
        self._member = self._watch = None
        if group is None:
            messages = WatchArguments(stored + b"#topic/message/0", initial=not new, codec="bytes")
            self._watch = BaseWatch(client, messages)
        else:
            self._member = _core.Member(stored, name_bytes("group", group), milliseconds, bool(new))

    def _check_open(self) -> None:
        if self._is_closed:
            raise ClosedError("the subscription is closed")

    def _begin(self) -> Steps[None]:
        if self._watch is not None:
            yield from self._watch._begin()
        elif not self._has_begun:
            yield from self._consume(True, None)
        self._has_begun = True

    def _consume(self, only_joins: bool, patience: float | None) -> Steps[M | None]:
        message = self._message_type(self._client, self._topic, self._codec)
        self._taken = {message, *(each for each in self._taken if each.held)}

        def start(hold: _core.Hold, queue: _core.CompletionQueue | None) -> Any:
            self._check_open()  # a close() from now on finds the hold
            assert self._member is not None
            return hold.consume(self._member, only_joins, patience, queue)

        outcome = yield from message._take(start)
        if self._is_closed:
            yield from message._leave()
            self._check_open()
        if outcome.code not in (0, _NOT_FOUND):
            raise error_from(outcome, "subscribe", self._topic)
        return None if outcome.code else message

    def _next(self, timeout: float | None) -> Steps[M | None]:
        deadline = Deadline(timeout)
        self._check_open()
        yield from self._begin()
        if self._watch is None:
            return (yield from self._consume(False, deadline.left))
        while change := (yield from self._watch._next(deadline.left)):
            if not change.deleted and change.key[-_DIGITS:].isdigit():
                message = self._message_type(self._client, self._topic, self._codec)
                message._claim = Claim(message=int(change.key[-_DIGITS:]), value=change.value)
                return message
        return None

    def _close(self) -> Steps[None]:
        self._is_closed = True
        if self._watch is not None:
            self._watch.close()
        for message in list(self._taken):
            yield from message._leave()

    def __del__(self) -> None:
        for message in self._taken:
            if message._hold is not None and not message._hold.forked:
                message._hold.release()


class Subscription(BaseSubscription[Message]):
    """What `Topic.subscribe` returns: an endless iterator of `Message`. One thread reads it.

    When it is closed or dropped, it gives back the messages that are not acknowledged.

    Example:
        >>> db.topic("quiet").subscribe().next(timeout=0)
    """

    _message_type = Message

    def next(self, timeout: float | None = None) -> Message | None:
        """Return the next message, or None after `timeout` seconds without one."""
        return run_blocking(self._next(timeout))

    def close(self) -> None:
        """End it, from any thread. A loop over it ends too."""
        run_blocking(self._close())

    def __iter__(self) -> Subscription:
        return self

    def __next__(self) -> Message:
        try:
            message = self.next()
        except ClosedError:
            if self._is_closed:
                raise StopIteration from None
            raise
        assert message is not None
        return message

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

    _message_type = AsyncMessage

    @functools.cached_property
    def _start(self) -> AsyncStart:
        return AsyncStart(self._client)

    async def next(self, timeout: float | None = None) -> AsyncMessage | None:
        """Return the next message, or None after `timeout` seconds without one."""
        deadline = Deadline(timeout)
        self._check_open()
        if not await self._start.wait(self._begin, deadline.left):
            return None
        return await run_async(self._client, self._next(deadline.left))

    async def close(self) -> None:
        """End it. A loop over it ends too."""
        await run_async(self._client, self._close())

    def __aiter__(self) -> AsyncSubscription:
        return self

    async def __anext__(self) -> AsyncMessage:
        try:
            message = await self.next()
        except ClosedError:
            if self._is_closed:
                raise StopAsyncIteration from None
            raise
        assert message is not None
        return message

    def __await__(self) -> Generator[Any, None, AsyncSubscription]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncSubscription:
        await self._start.wait(self._begin)
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()
