"""Topics: durable, ordered messages."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.coordination.holds import Ttl, name_bytes, ttl_ms
from paxledger.coordination.subscriptions import AsyncSubscription, Subscription
from paxledger.transport.calls import (
    U64_MAX,
    Call,
    Key,
    Outcome,
    encode_value,
    error_from,
    timeout_of,
)
from paxledger.transport.connection import whole
from paxledger.transport.waits import run_blocking


class BaseTopic:
    """What `Topic` and `AsyncTopic` share.

    Attributes:
        name: Of the topic.
    """

    def __init__(self, client: Any, name: Key, codec: str | Codec | None) -> None:
        self.name = name
        self._client, self._codec = client, client._choose(codec)
        self._name = name_bytes("topic", name)
        self._prefix = self._name + b"#topic/"
        self._known = _core.KnownRetention()

    def _run(
        self, what: str, method: Callable[..., Any], *arguments: Any, timeout: float | None = None
    ) -> Any:
        def finish(outcome: Outcome) -> int:
            if outcome.code:
                raise error_from(outcome, what, self.name)
            return outcome.revision

        hold = _core.Hold(self._client._connection.core)
        call = Call(partial(method, hold, self._name, *arguments), finish)
        if timeout is not None:
            call.patience = timeout_of(timeout)
        return self._client._run(call)

    def _publish(self, value: Any, timeout: float | None) -> Any:
        data = encode_value(self._codec, self.name, value)
        arguments = data, self._known, timeout_of(timeout)
        return self._run("publish", _core.Hold.publish, *arguments, timeout=timeout)

    def _retain(self, count: int | None, age: Ttl | None) -> Any:
        newest = 0 if count is None else whole(count, "count", 1, U64_MAX)
        return self._run(
            "retain", _core.Hold.retain, newest, 0 if age is None else ttl_ms(age, "age")
        )


class Topic(BaseTopic):
    """What `Client.topic` returns. It exists once it is used.

    Example:
        >>> news = db.topic("news", codec="json")
        >>> _ = news.publish({"id": 17})
        >>> news.count(), news.subscribe().next().value
        (1, {'id': 17})
    """

    def publish(self, value: Any, *, timeout: float | None = None) -> int:
        """Add a message, once, and return its revision. Raises as `Client.put`."""
        return int(self._publish(value, timeout))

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
        run_blocking(subscription._begin())
        return subscription

    def retain(self, *, count: int | None = None, age: Ttl | None = None) -> None:
        """Set which messages the topic keeps, acknowledged or not; without arguments, all.

        Args:
            count: The newest so many, and at times a sixteenth more.
            age: Each later one for so many seconds.
        """
        self._retain(count, age)

    def count(self) -> int:
        """Return the number of messages that are kept."""
        return int(self._client.count(self._prefix + b"message/"))

    def delete(self) -> None:
        """Delete its messages, its groups and its retention."""
        self._client.delete_prefix(self._prefix)


class AsyncTopic(BaseTopic):
    """What `AsyncClient.topic` returns; see `Topic`.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb:
        ...         return await adb.topic("empty").count()
        >>> asyncio.run(main())
        0
    """

    async def publish(self, value: Any, *, timeout: float | None = None) -> int:
        """Add a message; see `Topic.publish`."""
        return int(await self._publish(value, timeout))

    def subscribe(
        self, group: Key | None = None, *, new: bool = False, ttl: Ttl = 10
    ) -> AsyncSubscription:
        """Return the messages; see `Topic.subscribe`."""
        return AsyncSubscription(self._client, self.name, self._codec, group, new, ttl)

    async def retain(self, *, count: int | None = None, age: Ttl | None = None) -> None:
        """Set which messages the topic keeps; see `Topic.retain`."""
        await self._retain(count, age)

    async def count(self) -> int:
        """Return the number of messages that are kept."""
        return int(await self._client.count(self._prefix + b"message/"))

    async def delete(self) -> None:
        """Delete its messages, its groups and its retention."""
        await self._client.delete_prefix(self._prefix)
