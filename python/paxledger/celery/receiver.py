"""What one connection receives.

Its subscriptions and watches all feed one `Inbox`. That has one descriptor for the worker's event
loop, and one exact prefetch limit. So receiving needs no thread, however many queues there are.

Invariants:

1. A source is in the inbox exactly while its queue has a consumer.
2. A subscription stays open until the connection closes, because the running tasks of a cancelled
   consumer still acknowledge their messages.
3. A watch starts when its queue is bound, because replies may arrive before their consumer exists.
"""

from __future__ import annotations

import functools
from typing import Any, NamedTuple

from paxledger.celery.bindings import Binding
from paxledger.celery.broadcasts import listen
from paxledger.celery.envelope import Envelope, unpack
from paxledger.celery.queues import Queue
from paxledger.celery.store import Store, log
from paxledger.coordination.inboxes import Inbox
from paxledger.coordination.messages import Message
from paxledger.coordination.subscriptions import Subscription
from paxledger.coordination.watches import Watch


class Delivery(NamedTuple):
    """A message that has arrived. `held` is None for a broadcast."""

    queue: str
    envelope: Envelope
    held: Message | None


class Receiver:
    """The sources of messages of one connection."""

    def __init__(self, store: Store, ttl: float) -> None:
        self._store = store
        self._ttl = ttl
        self._subscriptions: dict[str, list[Subscription]] = {}  # by queue
        self._polled: dict[str, Subscription] = {}  # for `take`, by topic
        self._listeners: dict[str, dict[Binding, Watch]] = {}  # by queue
        self._queue_of: dict[Subscription | Watch, str] = {}  # the sources in the inbox

    @functools.cached_property
    def inbox(self) -> Inbox:
        """The inbox. A connection that only sends has none."""
        return self._store.db.inbox()

    def listen(self, binding: Binding) -> None:
        """Let a queue get the broadcasts that match a binding, from now on."""
        watches = self._listeners.setdefault(binding.queue, {})
        if binding not in watches:
            watches[binding] = listen(self._store, binding)
            if binding.queue in self._queue_of.values():
                self._add(watches[binding], binding.queue)

    def stop_listening(self, binding: Binding) -> None:
        """Undo `listen`."""
        watches = self._listeners.get(binding.queue, {})
        if (watch := watches.pop(binding, None)) is not None:
            self._queue_of.pop(watch, None)
            watch.close()
        if not watches:
            self._listeners.pop(binding.queue, None)

    def listened(self, queue: str) -> list[Binding]:
        """Return the bindings through which a queue gets broadcasts."""
        return list(self._listeners.get(queue, ()))

    def start(self, name: str, has_topics: bool) -> None:
        """Begin to receive the messages of a queue."""
        queue = Queue(self._store, name)
        if has_topics:
            queue.create()
        if has_topics and name not in self._subscriptions:
            self._subscriptions[name] = [queue.subscribe(each, self._ttl) for each in queue.topics]
        for rank, subscription in enumerate(self._subscriptions.get(name, ())):
            self._add(subscription, name, priority=-rank)
        for watch in self._listeners.get(name, {}).values():
            self._add(watch, name)

    def stop(self, name: str) -> None:
        """Undo `start`. Messages that were taken but not delivered go back."""
        for source, queue in list(self._queue_of.items()):
            if queue == name:
                del self._queue_of[source]
                self.inbox.remove(source)

    def receive(self, timeout: float | None) -> Delivery | None:
        """Return the next message. None means that the time is up, or that one was skipped."""
        for source, item in self.inbox.fetch(timeout, count=1):
            queue = self._queue_of.get(source)
            if not isinstance(item, Message):
                return None if queue is None else self._open_broadcast(queue, source, item.value)
            if queue is not None:
                return _open_message(queue, item)
            item.give_back_nowait()  # Another greenlet has cancelled the consumer meanwhile.
        return None

    def take(self, name: str) -> Delivery | None:
        """Return a waiting message of a queue, without a consumer."""
        for watch in self._listeners.get(name, {}).values():
            while watch not in self._queue_of and (change := watch.next(0)):
                if delivery := self._open_broadcast(name, watch, change.value):
                    return delivery
        queue = Queue(self._store, name)
        while topic := next((each for each, count in queue.waiting().items() if count), None):
            if topic not in self._polled:
                queue.create()
                self._polled[topic] = queue.subscribe(topic, self._ttl)
            message = self._polled[topic].next(timeout=1)
            if message is None:
                break  # Another consumer was faster.
            if delivery := _open_message(name, message):
                return delivery
        return None

    def close(self) -> None:
        """End all sources. This waits for the acknowledgements that are under way."""
        if "inbox" in vars(self):
            self.inbox.close()
        for watches in self._listeners.values():
            for watch in watches.values():
                watch.close()
        for subscriptions in (*self._subscriptions.values(), self._polled.values()):
            for subscription in subscriptions:
                subscription.close()

    def _add(self, source: Subscription | Watch, queue: str, priority: int = 1) -> None:
        """Put a source into the inbox. By default it precedes all tasks, as a revocation should."""
        if source not in self._queue_of:
            self._queue_of[source] = queue
            self.inbox.add(source, priority=priority)

    def _open_broadcast(self, queue: str, watch: Any, data: bytes | None) -> Delivery | None:
        if data is None:  # The key has expired.
            return None
        try:
            envelope = unpack(data)
        except ValueError as error:
            log.warning("ignored a broadcast for %s: %s", queue, error)
            return None
        route = envelope["properties"]["delivery_info"]
        for binding, its_watch in self._listeners[queue].items():
            is_of_exchange = binding.exchange == route.get("exchange")
            if is_of_exchange and binding.matches(str(route.get("routing_key"))):
                # If several bindings match, only the first one delivers.
                return Delivery(queue, envelope, None) if its_watch is watch else None
        return None


def _open_message(queue: str, message: Message) -> Delivery | None:
    try:
        envelope = unpack(message.value)
    except ValueError as error:
        log.error("message %d of the queue %s is a dead letter: %s", message.revision, queue, error)
        message.reject_nowait(str(error))
        return None
    envelope["properties"]["delivery_info"]["redelivered"] = message.attempt > 1
    return Delivery(queue, envelope, message)
