"""Reads messages without a group: of one topic or a prefix, alone or as a named subscriber.

The C++ client finds the messages, outlasts outages, and stores the place of a subscriber
(cpp/client/bus/subscription.hpp). This module checks the arguments, and waits.
"""

from __future__ import annotations

import itertools
import logging
from functools import partial
from typing import NamedTuple

from paxledger import _core
from paxledger.coordination.holds import name_bytes
from paxledger.coordination.watches import warn_of_late_start
from paxledger.errors import BadRequest, ClosedError
from paxledger.transport.arguments import Key, Moment, key_bytes, moment_of, named
from paxledger.transport.calls import Caller, error_from
from paxledger.transport.starts import Start, Starts
from paxledger.transport.waits import Deadline, Steps, Wait

# A moment as the C++ client takes it: a revision or a time, and with neither it is now.
CoreMoment = tuple[int | None, int | None]

_SINCE_ALL = (0, 0)  # kSinceAll of cpp/client/bus/all_messages.hpp
_READS_PER_TURN = 256  # the number of reads after which other tasks of the event loop may run
_START_WAIT_MIN_S = 0.5  # lets a first `next(timeout=0)` see the existing messages


class Query(NamedTuple):
    """What to read.

    Attributes:
        topic: The name of a topic, or a prefix of names.
        since: Where to begin; None for the messages that are kept.
        ttl_ms: The time to live of the subscriber's lock.
    """

    topic: Key
    is_prefix: bool = False
    since: CoreMoment | None = None
    subscriber: Key | None = None
    ttl_ms: int = 10_000


class Delivery(NamedTuple):
    """A message as the C++ client delivers it. Each rewind of a subscriber begins a new `round`."""

    number: int
    round: int
    topic: bytes
    value: bytes


def beginning_of(new: bool, since: Moment | None) -> CoreMoment | None:
    """Check and convert the two arguments that say where a reader begins."""
    if since is None:
        return (None, None) if new else None
    if new:
        raise BadRequest("new=True begins now, and since= in the past; pass only one of them")
    return _SINCE_ALL if since == "all" else moment_of(since, "since")


class Reader:
    """The source of a subscription without a group."""

    def __init__(self, client: Caller, query: Query) -> None:
        self.query = query
        self._client = client
        topic = key_bytes(query.topic) if query.is_prefix else name_bytes("topic", query.topic)
        name = None if query.subscriber is None else name_bytes("subscriber", query.subscriber)
        self._new_core = partial(
            _core.Subscription,
            client._core,
            topic,
            query.is_prefix,
            query.since,
            name,
            query.ttl_ms,
        )
        self._open()
        self._early_start: Start | None = None
        self._has_begun = self._is_closed = False
        self._start_wait = _START_WAIT_MIN_S
        self._reads = itertools.count(1)

    def _open(self) -> None:
        self.core = self._new_core()
        if self.query.subscriber is not None:
            self._client._connection.subscribers.add(self, self.core.close)

    def begin_early(self, starts: Starts) -> None:
        """Start it in the background, so that it counts from now; see `transport.starts`."""
        self._early_start = starts.begin(self.core.start)

    def begin(self, timeout: float | None = None) -> Steps[None]:
        """Wait until it has started. After a timeout, it keeps trying in the background."""
        max_wait = None if timeout is None else max(timeout, self._start_wait)
        if self._start_wait and self._early_start is not None and not self._is_closed:
            outage = self._early_start.outage
            if outage is not None:
                warn_of_late_start(self.query.topic, outage)
                self._open()
        self._start_wait = 0
        outcome = yield Wait(self.core.start, max_wait)
        if outcome is None:
            return
        if outcome.code:
            self._check_open()
            raise error_from(outcome, "subscribe", self.query.topic)
        self._has_begun = True

    def take(self, count: int) -> list[Delivery]:
        """Return up to `count` messages that have arrived, without waiting."""
        self._check_open()
        return list(map(Delivery._make, self.core.take(count)))

    def fetch(self, count: int, timeout: float | None) -> Steps[list[Delivery]]:
        """Return up to `count` messages as soon as there are any, or [] after `timeout` seconds."""
        deadline = Deadline(timeout)
        if next(self._reads) % _READS_PER_TURN == 0:
            yield None
        if not self._has_begun:
            yield from self.begin(timeout)
            if not self._has_begun:
                return []
        # Nothing waits after a take, so a cancellation cannot lose its messages.
        while not (taken := self.take(count)) and (left := deadline.left) != 0:
            yield Wait(self.core.when_ready, left)
        return taken

    def close(self) -> Steps[None]:
        """End it. A subscriber stores its last place first."""
        was_closed, self._is_closed = self._is_closed, True
        outcome = yield Wait(self.core.close)
        if outcome.code and self.query.subscriber is not None and not was_closed:
            logging.getLogger("paxledger").warning(
                "the subscriber %s may get messages again, because its place was not stored: %s",
                named(self.query.subscriber),
                outcome.message,
            )

    def _check_open(self) -> None:
        if self._is_closed:
            raise ClosedError("the subscription is closed; call subscribe() for another one")
