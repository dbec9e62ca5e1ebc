"""The methods of a topic that manage its named subscribers. `readers` reads as one."""

from __future__ import annotations

from functools import partial
from typing import Any

from paxledger import _core
from paxledger.coordination.holds import name_bytes
from paxledger.coordination.readers import beginning_of
from paxledger.coordination.statuses import Statuses, SubscriberStatus, subscribers_of
from paxledger.errors import BadRequest
from paxledger.transport.arguments import U64_MAX, Key, Moment, key_bytes
from paxledger.transport.calls import Caller, its_count, succeeded
from paxledger.transport.connection import whole
from paxledger.transport.styles import waits
from paxledger.transport.waits import Steps


class SubscriberCalls:
    """A part of `Topic` and `AsyncTopic`."""

    name: Key
    _client: Caller
    _core: _core.Topic

    @waits
    def add_subscriber(
        self, subscriber: Key, *, new: bool = False, since: Moment | None = None
    ) -> Steps[bool]:
        """Make a subscriber unless it exists, and return whether it is new. See `subscribe`."""
        start = beginning_of(new, since)
        send = partial(self._client._core.add_subscriber, *self._names(subscriber), start)
        return bool((yield self._client._write_call("add_subscriber", self.name, send, its_count)))

    @waits
    def delete_subscriber(self, subscriber: Key) -> Steps[bool]:
        """Delete a subscriber, and return whether it existed. Its reader gets NotFound."""
        send = partial(self._client._core.delete_subscriber, *self._names(subscriber))
        call = self._client._write_call("delete_subscriber", self.name, send, its_count)
        return bool((yield call))

    @waits
    def rewind_subscriber(
        self, subscriber: Key, to: int = 0, *, since: Moment | None = None
    ) -> Steps[None]:
        """Move a subscriber back or ahead, also while it reads; by default to the kept messages.

        Args:
            subscriber: Its name.
            to: The number of the message that it gets next, also beyond the retention.
            since: Instead of `to`: it gets the messages after this moment, or "all" that are left.

        Raises:
            NotFound: There is no such subscriber.
            Pruned: No node has the history that far back.
        """
        first = whole(to, "to", 0, U64_MAX)
        if first and since is not None:
            raise BadRequest("to= and since= both name a place; pass only one of them")
        start = beginning_of(False, first - 1 if first else since)
        send = partial(self._client._core.rewind_subscriber, *self._names(subscriber), start)
        yield self._client._write_call("rewind_subscriber", self.name, send, succeeded)

    @waits
    def subscribers(self) -> Steps[dict[Any, SubscriberStatus]]:
        """Return its subscribers by their names."""
        prefix, _end = self._core.all_keys()
        send = partial(self._client._core.subscribers, prefix)
        finish = partial(subscribers_of, self.name)
        found = yield self._client._read_call("subscribers", self.name, send, finish)
        return next(iter(found.values()), Statuses("subscriber"))

    def _names(self, subscriber: Key) -> tuple[bytes, bytes]:
        return key_bytes(self.name), name_bytes("subscriber", subscriber)
