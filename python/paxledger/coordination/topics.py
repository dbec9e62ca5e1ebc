"""Topics: durable, ordered messages."""

from __future__ import annotations

from functools import partial
from typing import Any

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Ttl, name_bytes, ttl_ms
from paxledger.coordination.subscriptions import AsyncSubscription, Subscription
from paxledger.transport.arguments import U64_MAX, Key, encode_value
from paxledger.transport.calls import Caller, its_count, its_revision, succeeded
from paxledger.transport.connection import whole
from paxledger.transport.styles import Async, Blocking, waits
from paxledger.transport.waits import Steps


class BaseTopic:
    """What `Topic` and `AsyncTopic` share.

    Attributes:
        name: Of the topic.
    """

    def __init__(self, client: Caller, name: Key, codec: str | Codec | None) -> None:
        self.name = name
        self._client, self._codec = client, client._choose(codec)
        self._core = _core.Topic(name_bytes("topic", name))

    @waits
    def publish(self, value: Any, *, timeout: float | None = None) -> Steps[int]:
        """Add a message, once, and return its revision. Raises as `Client.put`."""
        data = encode_value(self._codec, self.name, value)
        send = partial(self._core.publish, self._client._core, data)
        return int((yield self._client._call("publish", self.name, send, its_revision, timeout)))

    @waits
    def retain(self, *, count: int | None = None, age: Ttl | None = None) -> Steps[None]:
        """Set which messages the topic keeps, acknowledged or not; without arguments, all.

        Args:
            count: The newest so many, and at times a sixteenth more.
            age: Each later one for so many seconds.
        """
        newest = 0 if count is None else whole(count, "count", 1, U64_MAX)
        age_ms = 0 if age is None else ttl_ms(age, "age")
        send = partial(self._core.retain, self._client._core, newest, age_ms)
        yield self._client._call("retain", self.name, send, succeeded)

    @waits
    def count(self) -> Steps[int]:
        """Return the number of messages that are kept."""
        send = partial(self._client._core.count, self._core.message_keys(), 0, None)
        return int((yield self._client._call("count", self.name, send, its_count)))

    @waits
    def delete(self) -> Steps[None]:
        """Delete its messages, its groups and its retention."""
        send = partial(self._client._core.remove_range, self._core.all_keys())
        yield self._client._call("delete", self.name, send, succeeded)


class Topic(BaseTopic):
    """What `Client.topic` returns. It exists once it is used.

    Example:
        >>> news = db.topic("news", codec="json")
        >>> _ = news.publish({"id": 17})
        >>> news.count(), news.subscribe().next().value
        (1, {'id': 17})
    """

    _style = Blocking()

    def subscribe(
        self, group: Key | None = None, *, new: bool = False, ttl: Ttl = 10
    ) -> Subscription:
        """Return the messages that are kept, in their order, and then each new one.

        Args:
            group: Share them with its other members, and leave out those that it has acknowledged.
            new: Leave out the present messages; for a group, if it does not exist yet.
            ttl: Seconds after which the messages of a member that has crashed go to another.
        """
        subscription = Subscription(self._client, self.name, self._codec, group, new, ttl)
        subscription._begin()
        return subscription


class AsyncTopic(BaseTopic):
    """What `AsyncClient.topic` returns; see `Topic`.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb:
        ...         return await adb.topic("empty").count()
        >>> asyncio.run(main())
        0
    """

    _style = Async()

    def subscribe(
        self, group: Key | None = None, *, new: bool = False, ttl: Ttl = 10
    ) -> AsyncSubscription:
        """Return the messages; see `Topic.subscribe`."""
        return AsyncSubscription(self._client, self.name, self._codec, group, new, ttl)
