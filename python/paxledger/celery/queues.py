"""A queue of Celery as topics.

A queue has one topic for each step of priority. Each topic has one consumer group, and deletes a
message when that group has acknowledged it. A topic keeps what is published before the group
exists, so senders need not wait for the first worker.
"""

from __future__ import annotations

import functools
import time
from datetime import datetime, timedelta, timezone
from typing import NamedTuple

from paxledger.celery.envelope import Envelope, describe, pack
from paxledger.celery.store import Store
from paxledger.client.transactions import Workspace
from paxledger.coordination.statuses import TopicStatus
from paxledger.coordination.subscriptions import Subscription
from paxledger.coordination.topics import Topic
from paxledger.errors import TooLarge

GROUP = "workers"
_PRIORITIES = (0, 3, 6, 9)  # As with Redis, 0 is the most urgent, and others are rounded down.
# A worker gets a task this long before its eta, and starts it by its own clock. The cluster's
# delays alone would be late by the length of each outage.
_ETA_LEAD_S = 60
_DELAY_MAX_S = 365 * 86400
# The cluster cannot keep a larger message back, so such a task waits in its worker.
_DELAYED_BYTES_MAX = 2_080_000
_EARLIEST_ZONE = timezone(timedelta(hours=14))
# Each remembered id takes memory in the nodes. This covers Celery's default of three retries.
_TIMEOUTS_PER_ID = 6
_CACHED_TOPICS_MAX = 256


class Publication(NamedTuple):
    """A message that is ready for its topic."""

    store: Store
    topic: Topic
    data: bytes
    delay: float | None
    description: str

    def publish(self, identity: str, timeout: float | None = None) -> None:
        """Add the message, unless one with the same identity was added a short while ago."""
        publish = self.topic.publish
        id_ttl = _TIMEOUTS_PER_ID * max(self.store.url.timeout, timeout or 0)
        try:
            self.store.call(
                publish, self.data, delay=self.delay, id=identity, id_ttl=id_ttl, timeout=timeout
            )
        except TooLarge as error:
            raise type(error)(f"cannot send {self.description}: {error}") from None

    def add_to(self, txn: Workspace) -> None:
        """Add the message when a transaction commits."""
        txn.publish(self.topic.name, self.data, delay=self.delay, codec="bytes")


class Queue:
    """The topics of one queue.

    Attributes:
        topics: Their names, the most urgent first.
    """

    def __init__(self, store: Store, name: str) -> None:
        self._store = store
        first = store.key("queue", name)
        self.topics = [f"{first}/{priority}" if priority else first for priority in _PRIORITIES]

    def create(self) -> None:
        """Give each topic its group and its retention, unless it has them."""
        found = self._statuses()
        for name in self.topics:
            topic = self._store.db.topic(name)
            if name not in found or GROUP not in found[name].groups:
                self._store.call(topic.add_group, GROUP)
            if name not in found or not found[name].retention["until_acked"]:
                self._store.call(topic.retain, until_acked=True)

    def subscribe(self, topic: str, ttl: float) -> Subscription:
        """Join the group of one of the topics."""
        subscribe = self._store.db.topic(topic).subscribe
        return self._store.call(subscribe, GROUP, ttl=ttl, keep_in_outage=True, ordered=False)

    def waiting(self) -> dict[str, int]:
        """Return the number of messages that a worker could take, for each topic that exists."""
        return {
            name: status.groups[GROUP].waiting if GROUP in status.groups else status.messages
            for name, status in self._statuses().items()
        }

    def purge(self) -> int:
        """Delete the waiting and the delayed messages, and return their number."""
        return sum(self._store.call(self._store.db.topic(name).purge) for name in self._statuses())

    def delete(self) -> None:
        """Delete the topics with all their messages."""
        for name in self._statuses():
            self._store.call(self._store.db.topic(name).delete)

    def _statuses(self) -> dict[str, TopicStatus]:
        found = self._store.call(self._store.db.topics, self.topics[0])
        return {name: found[name] for name in self.topics if name in found}


def publication_for(store: Store, queue: str, envelope: Envelope, priority: int) -> Publication:
    """Return a message for a queue. The priority is 0 to 9."""
    topic = _topic_of(store, queue, priority)
    data = pack(envelope)
    can_wait = len(data) <= _DELAYED_BYTES_MAX
    delay = _delay_until(envelope["headers"].get("eta")) if can_wait else None
    return Publication(store, topic, data, delay, describe(envelope))


@functools.lru_cache(_CACHED_TOPICS_MAX)
def _topic_of(store: Store, queue: str, priority: int) -> Topic:
    return store.db.topic(Queue(store, queue).topics[priority // _PRIORITIES[1]])


def _delay_until(eta: object) -> float | None:
    """Return for how many seconds the cluster keeps a task back. The worker waits for the rest."""
    if not isinstance(eta, str):
        return None
    try:
        due = datetime.fromisoformat(eta)
    except ValueError:
        return None  # The worker knows further formats, and reports a wrong one.
    if due.tzinfo is None:
        due = due.replace(tzinfo=_EARLIEST_ZONE)  # Only the worker knows which zone is meant.
    delay = due.timestamp() - time.time() - _ETA_LEAD_S
    return min(delay, _DELAY_MAX_S) if delay > 0 else None
