"""Topics: durable, ordered messages.

A topic is a range of keys that begin with its name and "#topic/" (docs/reference/topics.md). This
module publishes messages and manages consumer groups. `subscriptions` reads the messages, and
`working` runs handlers for them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any, TypeVar

from paxledger import _core
from paxledger.codecs import Codec, Lenient
from paxledger.coordination.holds import Ttl, delay_ms, name_bytes, ttl_ms
from paxledger.coordination.messages import (
    AsyncMessage,
    DeadMessage,
    DelayedMessage,
    Message,
    publish_terms,
)
from paxledger.coordination.statuses import GroupStatus, topics_of
from paxledger.coordination.subscriptions import (
    AsyncSubscription,
    Backoff,
    BaseSubscription,
    Retries,
    Subscription,
    retries_of,
)
from paxledger.coordination.working import Flag, Worker
from paxledger.errors import Error
from paxledger.transport.arguments import U64_MAX, Key, encode_value
from paxledger.transport.calls import Caller, its_count, its_revision, succeeded
from paxledger.transport.connection import whole
from paxledger.transport.styles import Async, Blocking, streams, waits
from paxledger.transport.waits import Items, Steps, Stream

S = TypeVar("S", bound=BaseSubscription[Any])
# The order is that of kv::EditTopic::Action, whose numbers begin at 1.
_ACTIONS = ("add_group", "delete_group", "rewind", "retry_dead", "drop_dead")
_CONCURRENCY_MAX = 1000


class BaseTopic:
    """What `Topic` and `AsyncTopic` share.

    Attributes:
        name: The name of the topic.
    """

    def __init__(self, client: Caller, name: Key, codec: str | Codec | None) -> None:
        self.name = name
        self._client = client
        self._codec = client._choose(codec)
        self._core = _core.Topic(name_bytes("topic", name))

    @waits
    def publish(
        self,
        value: Any,
        *,
        delay: Ttl | None = None,
        id: Key | None = None,
        id_ttl: Ttl = 120,
        timeout: float | None = None,
    ) -> Steps[int]:
        """Add a message, once, and return its revision. Raises as `Client.put`.

        Args:
            value: What the codec can encode.
            delay: Seconds until it is delivered. It gets another number then.
            id: A key for deduplication. If a message with this id was published within `id_ttl`,
                this one is dropped, and the result is the revision of the first.
            id_ttl: Seconds for which the id is remembered.
            timeout: Seconds.
        """
        data = encode_value(self._codec, self.name, value)
        terms = publish_terms(delay, id, id_ttl)
        send = partial(self._core.publish, self._client._core, data, *terms)
        return int(
            (yield self._client._write_call("publish", self.name, send, its_revision, timeout))
        )

    @waits
    def publish_many(
        self, values: Iterable[Any], *, delay: Ttl | None = None, timeout: float | None = None
    ) -> Steps[int]:
        """Add any number of messages in their order, up to 1,000 at a time, and return that number.

        Raises:
            Error: As `publish`. The first `.written` were published; after a Timeout, maybe more.
        """
        if isinstance(values, (str, bytes, Mapping)):
            raise TypeError("values must be a list of messages; publish() adds one")
        pause = delay_ms(delay or 0)
        batch = _core.MessageBatch()
        written = 0
        encoded = (encode_value(self._codec, self.name, value) for value in values)
        send = partial(batch.send, self._client._core)
        try:
            data = next(encoded, None)
            while data is not None:
                while data is not None and batch.add(self._core, data, pause):
                    data = next(encoded, None)
                count = batch.size()
                yield self._client._write_call("publish", self.name, send, succeeded, timeout)
                written += count
        except Error as error:
            error.written = written
            error.message += f" (the first {written} messages were published before)"
            raise
        return written

    @streams
    def delayed(self) -> Stream[DelayedMessage]:
        """Yield the messages whose `delay` has not ended, the soonest first."""
        start = b""
        decode = Lenient(self._codec).decode
        while True:
            send = partial(self._core.delayed, self._client._core, start)
            page = yield self._client._read_call("delayed", self.name, send, lambda end: end)
            found, start = page.value
            messages = [
                DelayedMessage(revision, left_ms / 1000, decode(data), due)
                for revision, due, left_ms, data in found
            ]
            yield Items(messages)
            if not start:
                return

    @waits
    def cancel(self, message: DelayedMessage | int) -> Steps[bool]:
        """Delete a delayed message. Return False if it is not delayed any more.

        Args:
            message: An item of `delayed`, or the result of `publish`. For that number, the client
                searches the keys of the topic's delayed messages.
        """
        if isinstance(message, DelayedMessage):
            place = message.revision, message._due
        else:
            place = whole(message, "message", 1, U64_MAX), 0
        send = partial(self._core.cancel, self._client._core, *place)
        return bool((yield self._client._write_call("cancel", self.name, send, its_count)))

    @waits
    def purge(self) -> Steps[int]:
        """Delete its messages, also delayed ones and retries, and return how many.

        Held messages, dead letters, the groups and the retention stay. A large purge takes several
        steps, so after an error a part of the messages may be gone.
        """
        send = partial(self._core.purge, self._client._core)
        return int((yield self._client._write_call("purge", self.name, send, its_count)))

    @waits
    def add_group(self, group: Key, *, new: bool = False) -> Steps[bool]:
        """Make a group unless it exists, and return whether it is new. See `subscribe`."""
        return bool((yield from self._edit("add_group", group, U64_MAX if new else 0)))

    @waits
    def delete_group(self, group: Key) -> Steps[bool]:
        """Delete a group, and return whether it existed. Its members get NotFound."""
        return bool((yield from self._edit("delete_group", group)))

    @waits
    def rewind(self, group: Key, to: int = 0) -> Steps[None]:
        """Give a group the kept messages from the revision `to` on, as if they were new."""
        yield from self._edit("rewind", group, whole(to, "to", 0, U64_MAX))

    @waits
    def groups(self) -> Steps[dict[Any, GroupStatus]]:
        """Return its groups by their names."""
        prefix, _end = self._core.all_keys()
        send = partial(self._client._core.topics, prefix)
        found = yield self._client._read_call(
            "groups", self.name, send, partial(topics_of, self.name)
        )
        return next((topic.groups for topic in found.values()), {})

    @streams
    def dead(self, group: Key) -> Stream[DeadMessage]:
        """Yield the dead letters of a group, the oldest first. Raises NotFound."""
        first = 1
        name = name_bytes("group", group)
        decode = Lenient(self._codec).decode
        while first:
            send = partial(self._core.dead, self._client._core, name, first)
            page = yield self._client._read_call("dead", self.name, send, lambda end: end)
            messages = [
                DeadMessage(revision, attempt, error, decode(data))
                for revision, attempt, error, data in page.value
            ]
            yield Items(messages)
            first = page.revision  # It is 0 after the last page.

    @waits
    def retry_dead(self, group: Key, revision: int | None = None) -> Steps[int]:
        """Send one dead message again, or all, with all their attempts. Return how many."""
        return self._edit("retry_dead", group, *_one_or_all(revision))

    @waits
    def drop_dead(self, group: Key, revision: int | None = None) -> Steps[int]:
        """Treat one dead message as acknowledged, or all. Return how many."""
        return self._edit("drop_dead", group, *_one_or_all(revision))

    @waits
    def retain(
        self, *, count: int | None = None, age: Ttl | None = None, until_acked: bool = False
    ) -> Steps[None]:
        """Set which messages the topic keeps; without arguments, all. Each rule deletes by itself.

        Args:
            count: Keep this many of the newest messages, and at times a sixteenth more.
            age: Keep each message that is published from now on for this many seconds.
            until_acked: Keep each message until every group has acknowledged it.
        """
        newest = 0 if count is None else whole(count, "count", 1, U64_MAX)
        age_ms = 0 if age is None else ttl_ms(age, "age")
        send = partial(self._core.retain, self._client._core, newest, age_ms, bool(until_acked))
        yield self._client._write_call("retain", self.name, send, succeeded)

    @waits
    def count(self) -> Steps[int]:
        """Return the number of messages that are kept."""
        send = partial(self._client._core.count, self._core.message_keys(), 0, None)
        return int((yield self._client._read_call("count", self.name, send, its_count)))

    @waits
    def delete(self) -> Steps[None]:
        """Delete its messages, its groups and its retention."""
        send = partial(self._client._core.remove_range, self._core.all_keys())
        yield self._client._write_call("delete", self.name, send, succeeded)

    def _edit(self, action: str, group: Key, first: int = 0, second: int = 0) -> Steps[int]:
        edit = name_bytes("group", group), _ACTIONS.index(action) + 1, first, second
        send = partial(self._core.edit_group, self._client._core, *edit)
        return int((yield self._client._write_call(action, self.name, send, its_count)))

    def _open(self, kind: type[S], group: Key | None, new: bool, ttl: Ttl, retries: Retries) -> S:
        return kind(self._client, self.name, self._codec, group, new, ttl, retries)


def _one_or_all(revision: int | None) -> tuple[int, int]:
    """Return the first and the last number of the messages that `revision` selects."""
    if revision is None:
        return 0, U64_MAX
    number = whole(revision, "revision", 1, U64_MAX)
    return number, number


def _for_worker(retries: Retries, concurrency: int, idle: Ttl | None) -> Retries:
    return retries._replace(
        concurrency=whole(concurrency, "concurrency", 1, _CONCURRENCY_MAX),
        idle_ms=None if idle is None else delay_ms(idle, "idle"),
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
            new: Leave out the present messages; for a group, if it does not exist yet.
            ttl: Seconds after which the messages of a member that has crashed go to another.
            max_attempts: After so many failures a message is dead.
            backoff: Seconds until a released message comes again. Or (first, longest): it doubles.
            ack_within: Seconds after which a message counts as failed; see `Message.extend`.
            keep_in_outage: Keep messages while no node answers; see `Message.in_doubt`.
            ordered: If false, it never waits for earlier messages that may come back, like `work`.
        """
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage, ordered)
        subscription = self._open(Subscription, group, new, ttl, retries)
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
        ack_within: Ttl | None = 300,
        new: bool = False,
        ttl: Ttl = 10,
        stop: Flag | None = None,
        idle: Ttl | None = None,
        keep_in_outage: bool = False,
    ) -> None:
        """Call `handler(message)` in threads. A return acknowledges, and an exception retries.

        It keeps no order. On SIGTERM or Ctrl-C it finishes what it has begun, and ends.
        The logger `paxledger` gets a warning when a job fails or hangs, or the worker is held up.

        Args:
            handler: It may also acknowledge, release or reject the message itself.
            group: As for `subscribe`.
            concurrency: Messages at a time.
            max_attempts: As for `subscribe`; None is no limit.
            backoff: As for `subscribe`.
            ack_within: As for `subscribe`. A thread that takes longer runs on, beside a new one.
            new: As for `subscribe`.
            ttl: As for `subscribe`.
            stop: An event that ends it as SIGTERM does.
            idle: End after so many seconds without a message. An outage does not count.
            keep_in_outage: As for `subscribe`.
        """
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage)
        retries = _for_worker(retries, concurrency, idle)
        subscription = self._open(Subscription, group, new, ttl, retries)
        Worker(subscription, handler, concurrency, stop).run()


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
        return self._open(AsyncSubscription, group, new, ttl, retries)

    async def work(
        self,
        handler: Callable[[AsyncMessage], object],
        group: Key,
        *,
        concurrency: int = 1,
        max_attempts: int | None = 5,
        backoff: Backoff | None = (1, 60),
        ack_within: Ttl | None = 300,
        new: bool = False,
        ttl: Ttl = 10,
        stop: Flag | None = None,
        idle: Ttl | None = None,
        keep_in_outage: bool = False,
    ) -> None:
        """Await `handler(message)` in tasks; see `Topic.work`. It cancels overdue ones."""
        retries = retries_of(max_attempts, backoff, ack_within, keep_in_outage)
        retries = _for_worker(retries, concurrency, idle)
        subscription = self._open(AsyncSubscription, group, new, ttl, retries)
        await Worker(subscription, handler, concurrency, stop).run_async()
