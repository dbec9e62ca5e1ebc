"""Topics: durable, ordered messages.

A topic is a range of keys that begin with its name and "#topic/" (docs/reference/topics.md).
`topic_calls` has the methods that blocking and asyncio share, and this module those that read:
`subscriptions` delivers the messages, and `working` runs handlers for them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from paxledger.coordination.holds import Ttl, delay_ms
from paxledger.coordination.messages import AsyncMessage, Message
from paxledger.coordination.subscriptions import (
    AsyncSubscription,
    Backoff,
    BaseSubscription,
    Retries,
    Subscription,
    retries_of,
    source_of,
)
from paxledger.coordination.topic_calls import BaseTopic as BaseTopic
from paxledger.coordination.working import Flag, Worker
from paxledger.transport.arguments import Key, Moment
from paxledger.transport.connection import whole
from paxledger.transport.styles import Async, Blocking

S = TypeVar("S", bound=BaseSubscription[Any])
_CONCURRENCY_MAX = 1000


def _open(kind: type[S], topic: BaseTopic, *arguments: Any) -> S:
    """Return a subscription for the further arguments of `source_of`."""
    source = source_of(topic._client, topic.name, *arguments)
    return kind(topic._client, topic.name, topic._codec, source)


def _for_worker(retries: Retries, concurrency: int, idle: Ttl | None) -> Retries:
    return retries._replace(
        concurrency=whole(concurrency, "concurrency", 1, _CONCURRENCY_MAX),
        idle_ms=None if idle is None else delay_ms(idle, "idle"),
        keeps_overdue=True,
    )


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
        self,
        group: Key | None = None,
        *,
        subscriber: Key | None = None,
        since: Moment | None = None,
        new: bool = False,
        ttl: Ttl = 10,
        max_attempts: int | None = None,
        backoff: Backoff | None = None,
        ack_within: Ttl | None = None,
        keep_in_outage: bool = False,
        ordered: bool = True,
    ) -> Subscription:
        """Return the messages that are kept, in their order, and then each new one.

        Args:
            group: Share them with its other members, and leave out those that it has acknowledged.
            subscriber: Continue at the place that is stored under this name, also beyond the
                retention; `Message.ack` moves it. While another program has the name, this one
                gets nothing. It excludes `group`.
            since: Begin after this moment, also beyond the retention: a revision, a `datetime`, or
                a text such as `"1h ago"`. `"all"` gives all messages that are left. For a
                subscriber, it applies if that does not exist yet.
            new: Leave out the present messages; for a group or a subscriber, only if it is new.
            ttl: Seconds after which the messages or the name of a crashed reader go to another.
            max_attempts: The number of failures after which a message is dead.
            backoff: Seconds until a released message comes again. Or (first, longest): it doubles.
            ack_within: Seconds after which a message counts as failed; see `Message.extend`.
            keep_in_outage: Keep messages while no node answers; see `Message.in_doubt`.
            ordered: If false, it never waits for earlier messages that may come back, like `work`.

        Raises:
            Pruned: No node has the history that far back. A read may raise this too.
        """
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage, ordered)
        subscription = _open(Subscription, self, group, new, ttl, retries, since, subscriber)
        subscription._begin()
        return subscription

    def work(
        self,
        handler: Callable[[Message], object],
        group: Key,
        *,
        concurrency: int = 1,
        max_attempts: int | None = 5,
        backoff: Backoff | None = (1, 60),
        ack_within: Ttl | None = None,
        new: bool = False,
        ttl: Ttl = 10,
        stop: Flag | None = None,
        idle: Ttl | None = None,
        keep_in_outage: bool = True,
    ) -> None:
        """Call `handler(message)` in threads. A return acknowledges, and an exception retries.

        It keeps no order. On SIGTERM or Ctrl-C it finishes what it has begun, and ends.
        The logger `paxledger` gets a warning when a job fails or hangs, or the worker is held up.

        Args:
            handler: It may also acknowledge, release or reject the message itself.
            group: See `subscribe`.
            concurrency: Messages at a time.
            max_attempts: See `subscribe`; None is no limit.
            backoff: See `subscribe`.
            ack_within: Seconds after which a new thread takes further jobs. The late handler keeps
                its message until it ends.
            new: See `subscribe`.
            ttl: See `subscribe`.
            stop: An event that ends it as SIGTERM does.
            idle: Seconds without a message after which it ends, unless the group still has a job
                that is delayed, awaits a retry, or is held. An outage does not count.
            keep_in_outage: See `subscribe`. With False, a job may come again while it still runs.
        """
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage)
        retries = _for_worker(retries, concurrency, idle)
        subscription = _open(Subscription, self, group, new, ttl, retries)
        Worker(subscription, handler, concurrency, stop).run()

    def serve(
        self,
        handler: Callable[[Message], object],
        group: Key,
        *,
        concurrency: int = 1,
        max_attempts: int | None = 5,
        backoff: Backoff | None = (1, 60),
        ack_within: Ttl | None = None,
        new: bool = False,
        ttl: Ttl = 10,
        stop: Flag | None = None,
        idle: Ttl | None = None,
        keep_in_outage: bool = True,
    ) -> None:
        """Work as `work` does, and store each result of the handler as the reply for `request`.

        The reply is stored with the acknowledgement. So a request has one reply, even if the
        handler runs twice. After the last attempt, the requester gets the handler's exception as
        RequestFailed; `max_attempts=1` or `message.reject` tells it at once. If the codec cannot
        encode None, that result is an empty reply.
        """
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage)
        retries = _for_worker(retries, concurrency, idle)
        subscription = _open(Subscription, self, group, new, ttl, retries)
        Worker(subscription, handler, concurrency, stop, replies=True).run()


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
        self,
        group: Key | None = None,
        *,
        subscriber: Key | None = None,
        since: Moment | None = None,
        new: bool = False,
        ttl: Ttl = 10,
        max_attempts: int | None = None,
        backoff: Backoff | None = None,
        ack_within: Ttl | None = None,
        keep_in_outage: bool = False,
        ordered: bool = True,
    ) -> AsyncSubscription:
        """Return the messages; see `Topic.subscribe`."""
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage, ordered)
        subscription = _open(AsyncSubscription, self, group, new, ttl, retries, since, subscriber)
        subscription._begin_early(self._client._connection.starts)
        return subscription

    async def work(
        self,
        handler: Callable[[AsyncMessage], object],
        group: Key,
        *,
        concurrency: int = 1,
        max_attempts: int | None = 5,
        backoff: Backoff | None = (1, 60),
        ack_within: Ttl | None = None,
        new: bool = False,
        ttl: Ttl = 10,
        stop: Flag | None = None,
        idle: Ttl | None = None,
        keep_in_outage: bool = True,
    ) -> None:
        """Await `handler(message)` in tasks; see `Topic.work`. It cancels overdue ones."""
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage)
        retries = _for_worker(retries, concurrency, idle)
        subscription = _open(AsyncSubscription, self, group, new, ttl, retries)
        await Worker(subscription, handler, concurrency, stop).run_async()

    async def serve(
        self,
        handler: Callable[[AsyncMessage], object],
        group: Key,
        *,
        concurrency: int = 1,
        max_attempts: int | None = 5,
        backoff: Backoff | None = (1, 60),
        ack_within: Ttl | None = None,
        new: bool = False,
        ttl: Ttl = 10,
        stop: Flag | None = None,
        idle: Ttl | None = None,
        keep_in_outage: bool = True,
    ) -> None:
        """Await `handler(message)` in tasks, and reply with its result; see `Topic.serve`."""
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage)
        retries = _for_worker(retries, concurrency, idle)
        subscription = _open(AsyncSubscription, self, group, new, ttl, retries)
        await Worker(subscription, handler, concurrency, stop, replies=True).run_async()
