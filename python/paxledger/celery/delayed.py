"""Lets remote control reach the tasks that wait in the cluster for their eta.

With Redis, workers hold all such tasks, so Celery's commands look only into a worker's memory. Here
they are delayed messages until shortly before their eta. The commands of this module call those of
Celery, and then do the same for the delayed messages of the worker's queues.

Only a worker imports this module.
"""

from __future__ import annotations

import functools
import heapq
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from celery import bootsteps, signals
from celery.exceptions import InvalidTaskError
from celery.utils.functional import maybe_list
from celery.worker import control
from celery.worker import state as worker_state
from celery.worker.request import Request
from kombu.exceptions import KombuError
from kombu.message import Message
from kombu.utils import json

from paxledger.celery.envelope import Envelope, unpack
from paxledger.celery.queues import Queue
from paxledger.celery.store import OUTAGES, Store, log
from paxledger.celery.transport import Transport
from paxledger.coordination.messages import DelayedMessage

_REPLY_BYTES_MAX = 1_900_000  # A reply must fit into one value.
_TIMER_PRIORITY = 6  # `inspect scheduled` shows this number of Celery's timer for every task.
_RESTS_PER_SWEEP = 4  # So sweeps take at most a fifth of a worker's time.
_MALFORMED = (KombuError, InvalidTaskError, LookupError, TypeError, ValueError, AttributeError)


@dataclass(frozen=True)
class _DelayedTask:
    store: Store
    topic: str
    message: DelayedMessage
    envelope: Envelope

    def cancel(self) -> bool:
        """Delete it. Return False if it has become due, or another worker was faster."""
        return self.store.call(self.store.db.topic(self.topic).cancel, self.message)


class _DelayedRequest(Request):  # type: ignore[misc]
    """A delayed task as Celery sees it. If it is revoked, the worker that deletes it says so."""

    def __init__(self, task: _DelayedTask, consumer: Any) -> None:
        envelope = task.envelope
        message = Message(  # type: ignore[no-untyped-call]
            envelope["body"],
            content_type=envelope.get("content-type"),
            content_encoding=envelope.get("content-encoding"),
            delivery_info=envelope["properties"]["delivery_info"],
            properties=envelope["properties"],
            headers=envelope["headers"],
            accept=consumer.task_consumer.accept,
        )
        super().__init__(
            message, app=consumer.app, hostname=consumer.hostname, eventer=consumer.event_dispatcher
        )
        self._delayed = task

    def _announce_revoked(self, *arguments: Any) -> None:
        if self._delayed.cancel():
            super()._announce_revoked(*arguments)

    def description(self) -> dict[str, Any]:
        """Return what `inspect` shows. No worker holds the task, so it has no host."""
        try:
            json.dumps(self.info())  # type: ignore[no-untyped-call]
        except (TypeError, ValueError):
            return {**self.info(safe=True), "hostname": None}  # The arguments were pickled.
        return {**self.info(), "hostname": None}


def _tasks_of_topic(store: Store, topic: str) -> Iterator[_DelayedTask]:
    for message in store.db.topic(topic).delayed():
        try:
            yield _DelayedTask(store, topic, message, unpack(message.value))
        except ValueError:
            continue  # An unreadable message becomes a dead letter when it is due.


def _requests(consumer: Any, wanted: Callable[[dict[str, Any]], bool]) -> Iterator[_DelayedRequest]:
    """Yield the delayed tasks whose headers are wanted, the soonest first."""
    transport = consumer.conninfo.transport
    if not isinstance(transport, Transport) or consumer.task_consumer is None:
        return
    store = transport.store
    queues = [Queue(store, each.name) for each in consumer.task_consumer.queues]
    topics = [_tasks_of_topic(store, topic) for queue in queues for topic in queue.topics]
    for task in heapq.merge(*topics, key=lambda each: each.message.due_in):
        try:
            if wanted(task.envelope["headers"]):
                yield _DelayedRequest(task, consumer)
        except _MALFORMED:
            continue  # The worker that gets it will report it.


class _Sweeper:
    """Deletes the delayed tasks that are revoked, because workers forget a revocation.

    A sweep reads all delayed tasks. So revocations that follow each other closely share one.
    """

    def __init__(self) -> None:
        self._rests_until = 0.0
        self._waiting: Any = None  # the consumer, while a sweep is outstanding

    def request(self, consumer: Any) -> None:
        """Sweep now, or after the rest that the last sweep has earned."""
        self._waiting = consumer
        if (rest := self._rests_until - time.monotonic()) > 0:
            consumer.timer.call_after(rest, self.sweep)
        else:
            self.sweep()

    def sweep(self) -> None:
        """Make the outstanding sweep, if there is one."""
        consumer, self._waiting = self._waiting, None
        if consumer is None:
            return
        began = time.monotonic()
        try:
            for request in _requests(consumer, _may_be_revoked):
                request.revoked()
        except OUTAGES as error:
            log.warning("revoked tasks are deleted when the cluster answers again: %s", error)
            consumer.timer.call_after(1, self.request, (consumer,))
        ended = time.monotonic()
        self._rests_until = ended + _RESTS_PER_SWEEP * (ended - began)


_sweeper = _Sweeper()


class LastSweep(bootsteps.StartStopStep):  # type: ignore[misc]
    """Keeps a worker from stopping with a sweep outstanding."""

    requires = ("celery.worker.consumer.tasks:Tasks",)

    def stop(self, consumer: Any) -> None:
        """Sweep while the consumer still knows its queues."""
        _sweeper.sweep()

    shutdown = stop


def _may_be_revoked(headers: dict[str, Any]) -> bool:
    stamps = headers.get("stamped_headers") or ()
    is_stamped = any(each in worker_state.revoked_stamps for each in stamps)
    return is_stamped or headers["id"] in worker_state.revoked


def _revoke(command: Callable[..., Any], state: Any, **arguments: Any) -> Any:
    reply = command(state, **arguments)
    _sweeper.request(state.consumer)
    return reply


def _sweep_after_start(sender: Any, **_: Any) -> None:
    """Apply the revocations that the worker has learnt from others, or from its state file."""
    if worker_state.revoked:
        _sweeper.request(sender)


def _scheduled(state: Any, **options: Any) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = control.scheduled(state, **options)
    size = 0
    for request in _requests(state.consumer, lambda headers: bool(headers["eta"])):
        size = size or _size_of(rows)
        eta = request.eta.isoformat()
        row = {"eta": eta, "priority": _TIMER_PRIORITY, "request": request.description()}
        size += _size_of([row])
        if size > _REPLY_BYTES_MAX:
            log.warning("`inspect scheduled` has room for the soonest %d tasks only", len(rows))
            break
        rows.append(row)
    return rows


def _size_of(rows: list[dict[str, Any]]) -> int:
    return len(json.dumps(rows))  # type: ignore[no-untyped-call]


def _query_task(state: Any, ids: Any, **options: Any) -> dict[str, Any]:
    found: dict[str, Any] = control.query_task(state, ids, **options)
    if missing := set(maybe_list(ids)) - found.keys():
        for request in _requests(state.consumer, lambda headers: headers["id"] in missing):
            found[request.id] = ("scheduled", request.description())
    return found


def install_commands() -> None:
    """Replace the commands of Celery that concern tasks with an eta."""
    commands = control.Panel.data
    commands.update(scheduled=_scheduled, dump_schedule=_scheduled, query_task=_query_task)
    for name in ("revoke", "revoke_by_stamped_headers", "terminate"):
        if commands[name] is getattr(control, name):
            commands[name] = functools.partial(_revoke, commands[name])
    signals.worker_ready.connect(_sweep_after_start)
