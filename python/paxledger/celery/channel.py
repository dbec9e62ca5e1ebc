"""The methods of AMQP that kombu calls, on top of queues, bindings and broadcasts."""

from __future__ import annotations

import functools
import itertools
import secrets
from collections.abc import Callable
from typing import Any

from kombu import exceptions
from kombu.transport import virtual

from paxledger.celery.bindings import Binding, read_bindings
from paxledger.celery.broadcasts import is_for_control, is_for_events
from paxledger.celery.envelope import Envelope, describe, pack
from paxledger.celery.outbox import publish_or_collect, refuse_in_transaction
from paxledger.celery.queues import Queue, publication_for
from paxledger.celery.receiver import Delivery, Receiver
from paxledger.celery.store import OUTAGES, Store
from paxledger.errors import BadRequest
from paxledger.transport.calls import P, T


def reports_outages(method: Callable[P, T]) -> Callable[P, T]:
    """Make an outage a connection error of kombu, to which its retry policies apply."""

    @functools.wraps(method)
    def wrapper(*args: P.args, **kwargs: P.kwargs) -> T:
        try:
            return method(*args, **kwargs)
        except OUTAGES as error:
            raise exceptions.ConnectionError(str(error)) from error

    return wrapper


class ReceivedMessage(virtual.Message):
    """A message as kombu's consumers get it.

    Attributes:
        held: The message of the topic. It is None if nothing is to be acknowledged.
        defect: Why the message cannot be read, if that is so.
    """

    def __init__(self, delivery: Delivery, channel: Channel) -> None:
        super().__init__(delivery.envelope, channel=channel)  # type: ignore[no-untyped-call]
        self.held = delivery.held
        self.defect: BaseException | None = self.errors[0][1] if self.errors else None

    def _decode(self) -> Any:
        try:
            return super()._decode()  # type: ignore[no-untyped-call]
        except Exception as error:
            self.defect = error
            raise


class Channel(virtual.Channel):
    """A channel of a `Transport`. Any thread may acknowledge or reject its messages."""

    Message: Any = ReceivedMessage

    def __init__(self, connection: Any, **options: Any) -> None:
        super().__init__(connection, **options)  # type: ignore[no-untyped-call]
        self._store: Store = connection.store
        self._receiver: Receiver = connection.receiver
        self._unacked: dict[int, ReceivedMessage] = {}
        self._tags = itertools.count(1)

    # ---- queues and exchanges

    @reports_outages
    def _has_queue(self, queue: str, **options: Any) -> bool:
        return bool(self._receiver.listened(queue) or Queue(self._store, queue).waiting())

    @reports_outages
    def _size(self, queue: str) -> int:
        return sum(Queue(self._store, queue).waiting().values())

    @reports_outages
    def _purge(self, queue: str) -> int:
        return Queue(self._store, queue).purge()

    @reports_outages
    def queue_bind(
        self,
        queue: str,
        exchange: str | None = None,
        routing_key: str = "",
        arguments: Any = None,
        **options: Any,
    ) -> None:
        """Route the matching messages of an exchange to a queue."""
        binding = self._binding(queue, exchange, routing_key)
        if is_for_control(binding.exchange) or is_for_events(binding.exchange):
            self._receiver.listen(binding)
        elif binding.type == "fanout":
            binding._replace(queue="", routing_key="").save(self._store)
            self._receiver.listen(binding)
        else:
            Queue(self._store, queue).create()
            binding.save(self._store)
            self.state.binding_declare(queue, binding.exchange, routing_key, None)

    @reports_outages
    def queue_unbind(
        self,
        queue: str,
        exchange: str | None = None,
        routing_key: str = "",
        arguments: Any = None,
        **options: Any,
    ) -> None:
        """Undo `queue_bind`."""
        binding = self._binding(queue, exchange, routing_key)
        self._receiver.stop_listening(binding)
        binding.delete(self._store)

    @reports_outages
    def queue_delete(
        self, queue: str, if_unused: bool = False, if_empty: bool = False, **options: Any
    ) -> None:
        """Delete a queue with its messages and its bindings."""
        if if_empty and self._size(queue):
            return
        if self._has_topics(queue):
            for binding in read_bindings(self._store):
                if binding.queue == queue:
                    binding.delete(self._store)
            Queue(self._store, queue).delete()
        for binding in self._receiver.listened(queue):
            self._receiver.stop_listening(binding)
        self.state.queue_bindings_delete(queue)
        # Otherwise kombu would skip the next declaration of this queue.
        self.connection.client.declared_entities.clear()

    @reports_outages
    def exchange_delete(self, exchange: str, if_unused: bool = False, nowait: bool = False) -> None:
        """Delete the bindings of an exchange. Its queues stay."""
        bindings = read_bindings(self._store, exchange)
        if if_unused and bindings:
            return
        for binding in bindings:
            binding.delete(self._store)
        self.state.exchanges.pop(exchange, None)
        self.connection.client.declared_entities.clear()

    @reports_outages
    def list_bindings(self) -> list[tuple[str, str, str]]:
        """Return the queue, the exchange and the routing key of each stored binding."""
        bindings = read_bindings(self._store)
        return [(each.queue, each.exchange, each.routing_key) for each in bindings if each.queue]

    def _binding(self, queue: str, exchange: str | None, routing_key: str) -> Binding:
        exchange = exchange or "amq.direct"
        kind = self.state.exchanges.get(exchange, {}).get("type", "direct")
        if kind not in self.exchange_types:
            raise exceptions.ChannelError(
                f"the exchange {exchange} has the type {kind}; use direct, topic or fanout"
            )
        return Binding(exchange, queue, routing_key or "", kind)

    def _has_topics(self, queue: str) -> bool:
        """Return false for a queue that gets nothing but broadcasts."""
        return not self._receiver.listened(queue) or queue in self.state.queue_index

    # ---- sending

    @reports_outages
    def basic_publish(
        self, message: Envelope, exchange: str, routing_key: str, **options: Any
    ) -> None:
        """Send a message. Without an exchange, the routing key names its queue."""
        routing_key = routing_key or ""
        message["properties"]["delivery_info"] = {"exchange": exchange, "routing_key": routing_key}
        timeout = options.get("confirm_timeout") or options.get("timeout")
        if not exchange:
            self._put(routing_key, message, timeout)
        elif is_for_control(exchange):
            self.connection.broadcaster.send(exchange, routing_key, pack(message))
        elif is_for_events(exchange):
            self.connection.broadcaster.send_event(exchange, routing_key, pack(message))
        else:
            self._route(message, exchange, routing_key, timeout)

    def _route(
        self, message: Envelope, exchange: str, routing_key: str, timeout: float | None
    ) -> None:
        bindings = read_bindings(self._store, exchange, timeout)
        if any(binding.type == "fanout" for binding in bindings):
            refuse_in_transaction("a broadcast")
            self.connection.broadcaster.send(exchange, routing_key, pack(message))
            return
        queues = {binding.queue for binding in bindings if binding.matches(routing_key)}
        if not queues and self.deadletter_queue:
            queues = {self.deadletter_queue}
        if not queues:
            raise BadRequest(
                f"cannot send {describe(message)}: no queue is bound to the exchange {exchange!r} "
                f"for the key {routing_key!r}; declare its queue first, or name a queue for such "
                "messages in the transport option deadletter_queue"
            )
        for queue in sorted(queues):
            self._put(queue, message, timeout)

    def _put(self, queue: str, message: Envelope, timeout: float | None = None) -> None:
        # When kombu repeats a publish, it passes the same properties. The id of the task would not
        # do, because `retry` sends a new message with that id.
        identity = message["properties"].setdefault("delivery_tag", secrets.token_urlsafe(12))
        priority = self._get_message_priority(message)  # type: ignore[no-untyped-call]
        publication = publication_for(self._store, queue, message, priority)
        publish_or_collect(publication, identity, timeout)

    # ---- receiving

    @reports_outages
    def basic_consume(
        self,
        queue: str,
        no_ack: bool,
        callback: Callable[[ReceivedMessage], object],
        consumer_tag: str,
        **options: Any,
    ) -> None:
        """Call `callback` for each message of a queue."""
        self._tag_to_queue[consumer_tag] = queue
        self._consumers.add(consumer_tag)
        self.connection._callbacks[queue] = lambda each: callback(self._accept(each, no_ack))
        self._receiver.start(queue, self._has_topics(queue))

    def basic_cancel(self, consumer_tag: str) -> None:
        """End a consumer. Its messages can still be acknowledged."""
        if consumer_tag in self._consumers and not self.connection.is_inherited:
            self._receiver.stop(self._tag_to_queue[consumer_tag])
        super().basic_cancel(consumer_tag)  # type: ignore[no-untyped-call]

    @reports_outages
    def basic_get(self, queue: str, no_ack: bool = False, **options: Any) -> ReceivedMessage | None:
        """Return the next message of a queue, or None if it is empty."""
        delivery = self._receiver.take(queue)
        return None if delivery is None else self._accept(delivery, no_ack)

    def basic_qos(
        self, prefetch_size: int = 0, prefetch_count: int = 0, apply_global: bool = False
    ) -> None:
        """Limit the unacknowledged messages of the whole connection. 0 is no limit."""
        self._receiver.inbox.prefetch = prefetch_count or None

    def decode_body(self, body: bytes, encoding: str | None = None) -> bytes:
        """Return a body as it is, because `pack` has not encoded it."""
        return body

    def _accept(self, delivery: Delivery, no_ack: bool) -> ReceivedMessage:
        tag = next(self._tags)
        delivery.envelope["properties"]["delivery_tag"] = tag
        message = ReceivedMessage(delivery, self)
        if message.held is not None:
            self._unacked[tag] = message
        if no_ack:
            self.basic_ack(tag)
            message.held = None
        return message

    # ---- verdicts, none of which waits for the cluster

    def basic_ack(self, delivery_tag: int, multiple: bool = False) -> None:
        """Delete a message. With `multiple`, delete all earlier ones too."""
        if multiple:
            for tag in list(self._unacked):
                if tag < delivery_tag:
                    self.basic_ack(tag)
        message = self._unacked.pop(delivery_tag, None)
        if message is None or message.held is None:
            return
        if message.defect is None:
            message.held.ack_nowait()
        else:  # Celery acknowledges what it cannot decode, which would destroy the evidence.
            message.held.reject_nowait(message.defect)

    def basic_reject(self, delivery_tag: int, requeue: bool = False) -> None:
        """Give a message back, or make it a dead letter."""
        message = self._unacked.pop(delivery_tag, None)
        if message is None or message.held is None:
            return
        if requeue:
            message.held.release_nowait()
        else:
            reason = message.defect or f"a worker rejected {describe(message._raw)}; see its log"
            message.held.reject_nowait(reason)

    def basic_recover(self, requeue: bool = False) -> None:
        """Give back all messages that are not acknowledged."""
        for tag in list(self._unacked):
            self.basic_reject(tag, requeue=True)

    def close(self) -> None:
        """End the consumers, and give their messages back."""
        is_ours = not self.closed and not self.connection.is_inherited
        super().close()  # type: ignore[no-untyped-call]
        if is_ours:
            self.basic_recover()
