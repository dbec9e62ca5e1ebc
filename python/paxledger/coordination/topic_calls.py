"""The methods of a topic that are written once: they publish, request, and manage its groups."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

from paxledger import _core
from paxledger.codecs import Codec, Lenient
from paxledger.coordination.holds import (
    ENCLOSING,
    Guard,
    Ttl,
    delay_ms,
    guards_of,
    name_bytes,
    ttl_ms,
)
from paxledger.coordination.messages import DeadMessage, DelayedMessage, publish_terms
from paxledger.coordination.replies import await_reply
from paxledger.coordination.statuses import GroupStatus, Statuses, topics_of
from paxledger.coordination.subscribers import SubscriberCalls
from paxledger.errors import Error, ReplyTimeout, Timeout
from paxledger.transport.arguments import U64_MAX, Key, decode_value, encode_message, timeout_of
from paxledger.transport.calls import Caller, its_count, its_revision, succeeded
from paxledger.transport.connection import whole
from paxledger.transport.styles import streams, waits
from paxledger.transport.waits import Deadline, Items, Steps, Stream

# The order is that of kv::EditTopic::Action, whose numbers begin at 1.
_ACTIONS = ("add_group", "delete_group", "rewind", "retry_dead", "drop_dead")


class BaseTopic(SubscriberCalls):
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
        guard: Guard = ENCLOSING,
        timeout: float | None = None,
    ) -> Steps[int]:
        """Add a message, once, and return its revision. Raises as `Client.put`.

        Args:
            value: What the codec can encode, in up to 64 MiB.
            delay: Seconds until it is delivered. It gets another number then, and must be below
                2 MiB.
            id: A key for deduplication. If a message with this id was published within `id_ttl`,
                this one is dropped, and the result is the revision of the first.
            id_ttl: Seconds for which the id is remembered.
            guard: See `Client.put`.
            timeout: Seconds; for a message above 2 MiB, for each MiB of it.
        """
        data = encode_message(self._codec, self.name, value)
        terms = *publish_terms(delay, id, id_ttl), guards_of(self._client, guard)
        send = partial(self._core.publish, self._client._core, data, *terms)
        return int(
            (yield self._client._write_call("publish", self.name, send, its_revision, timeout))
        )

    @waits
    def publish_many(
        self,
        values: Iterable[Any],
        *,
        delay: Ttl | None = None,
        guard: Guard = ENCLOSING,
        timeout: float | None = None,
    ) -> Steps[int]:
        """Add any number of messages in their order, and return that number.

        They go in batches of up to 4,000, several at a time. `timeout` applies to each batch.

        Raises:
            Error: As `publish`. The first `.written` were published; after a Timeout, maybe more.
        """
        if isinstance(values, (str, bytes, Mapping)):
            raise TypeError("values must be a list of messages; publish() adds one")
        terms = delay_ms(delay or 0), guards_of(self._client, guard), timeout_of(timeout)
        stream = _core.PublishStream(self._client._core, self._core, *terms)
        try:
            with self._client._as_one_write():
                bad_input = yield from self._add_all(stream, values)
                yield self._client._write_call("publish", self.name, stream.when_written, succeeded)
                if bad_input is not None:
                    raise bad_input
        except Error as error:
            error.written = stream.written()
            error.message += f" (the first {error.written} messages were published before)"
            raise
        return stream.written()

    def _add_all(
        self, stream: _core.PublishStream, values: Iterable[Any]
    ) -> Steps[Exception | None]:
        """Add the values to the stream. Return the exception of a bad one, or of their iterator."""
        encoded = (encode_message(self._codec, self.name, value) for value in values)
        while True:
            try:
                if all(map(stream.add, encoded)):
                    return None
            except Exception as failure:
                return failure
            yield self._client._write_call("publish", self.name, stream.when_room, succeeded)

    @waits
    def request(
        self, value: Any, *, guard: Guard = ENCLOSING, timeout: float | None = None
    ) -> Steps[Any]:
        """Publish a message, and return the reply of the worker that serves it; see `serve`.

        Args:
            value: What the codec can encode.
            guard: See `Client.put`.
            timeout: Seconds for both steps. By default it waits for the reply without a limit.

        Raises:
            Error: As `publish` and `reply_to`.
        """
        deadline = Deadline(timeout)
        try:
            number = yield from BaseTopic.publish(self, value, guard=guard, timeout=timeout)
        except Timeout as error:
            late = ReplyTimeout(error.message, taken=None if error.outcome_unknown else False)
            late.outcome_unknown = error.outcome_unknown
            raise late from None
        return (yield from BaseTopic.reply_to(self, number, timeout=deadline.left))

    @waits
    def reply_to(self, request: int, *, timeout: float | None = None) -> Steps[Any]:
        """Return the reply to a message, also in another program, while the history has it.

        It waits through outages. Ctrl-C or a cancellation ends the wait, and the request stays.

        Args:
            request: The number that `publish` has returned, without a `delay`.
            timeout: Seconds; by default no limit. The cluster then has another second to tell what
                became of the request.

        Raises:
            ReplyTimeout: The time is up. Its `taken` says whether a worker has taken the request.
            RequestFailed: The request is a dead letter. Its `error` is the handler's last one.
            RequestDropped: The request was purged or deleted, or acknowledged without a reply.
            Pruned: No node has the history that far back.
            CodecError: The codec cannot read the reply.
        """
        number = whole(request, "request", 1, U64_MAX)
        data = yield from await_reply(self._client, self.name, number, Deadline(timeout).left)
        try:
            return decode_value(self._codec, self.name, data)
        except Error as error:
            error.request = number
            raise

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
        """Give a group the kept messages from the revision `to` on, as if they were new.

        Raises:
            BadRequest: `to` is in the future.
        """
        yield from self._edit("rewind", group, whole(to, "to", 0, U64_MAX))

    @waits
    def groups(self) -> Steps[dict[Any, GroupStatus]]:
        """Return its groups by their names."""
        prefix, _end = self._core.all_keys()
        send = partial(self._client._core.topics, prefix)
        found = yield self._client._read_call(
            "groups", self.name, send, partial(topics_of, self.name)
        )
        return next((topic.groups for topic in found.values()), Statuses("group"))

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
            first = page.revision  # 0 after the last page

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
        self,
        *,
        count: int | None = None,
        age: Ttl | None = None,
        until_acked: bool = False,
        default: bool = False,
    ) -> Steps[None]:
        """Set which messages the topic keeps; without arguments, all. Each rule deletes by itself.

        Args:
            count: Keep this many of the newest messages, and at times a sixteenth more.
            age: Keep each message that is published from now on for this many seconds.
            until_acked: Keep each message until every group has acknowledged it.
            default: Return to the retention of a new topic, which excludes the other arguments. It
                keeps each message until all groups and named subscribers have acknowledged it, and
                then for as long as there is room.

        Raises:
            BadRequest: A count or an age would replace `until_acked`. Call `retain()` first.
        """
        newest = 0 if count is None else whole(count, "count", 1, U64_MAX)
        age_ms = 0 if age is None else ttl_ms(age, "age")
        rules = newest, age_ms, bool(until_acked), bool(default)
        send = partial(self._core.retain, self._client._core, *rules)
        yield self._client._write_call("retain", self.name, send, succeeded)

    @waits
    def count(self) -> Steps[int]:
        """Return the number of messages that are kept."""
        send = partial(self._core.count, self._client._core)
        return int((yield self._client._read_call("count", self.name, send, its_count)))

    @waits
    def delete(self) -> Steps[None]:
        """Delete its messages, its groups, its subscribers and its retention."""
        send = partial(self._core.remove, self._client._core)
        yield self._client._write_call("delete", self.name, send, succeeded)

    def _edit(self, action: str, group: Key, first: int = 0, second: int = 0) -> Steps[int]:
        edit = name_bytes("group", group), _ACTIONS.index(action) + 1, first, second
        send = partial(self._core.edit_group, self._client._core, *edit)
        return int((yield self._client._write_call(action, self.name, send, its_count)))


def _one_or_all(revision: int | None) -> tuple[int, int]:
    """Return the first and the last number of the messages that `revision` selects."""
    if revision is None:
        return 0, U64_MAX
    number = whole(revision, "revision", 1, U64_MAX)
    return number, number
