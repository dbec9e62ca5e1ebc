"""What a worker of Celery does differently when its broker is Paxledger.

Celery's interface for transports does not reach these places, so signals install the changes. Each
leaves a worker with another broker as it is. The modules of the worker are imported late, because
programs that only send tasks do not need them.
"""

from __future__ import annotations

import functools
import uuid
from collections.abc import Callable, Mapping
from typing import Any

from celery import bootsteps, signals
from kombu.exceptions import KombuError

from paxledger.celery.channel import ReceivedMessage
from paxledger.celery.gate import Gate
from paxledger.celery.store import Store, log
from paxledger.celery.transport import Transport


def install_hooks() -> None:
    """Prepare the workers that this process will start."""
    signals.worker_init.connect(_prepare_worker)
    signals.worker_process_init.connect(_prepare_process)


def _prepare_process(**_: Any) -> None:
    Store.is_worker = True


def _prepare_worker(sender: Any, **_: Any) -> None:
    from celery.worker.consumer import Gossip, Mingle

    from paxledger.celery import delayed

    _prepare_process()
    # Without mingle, a new worker would run the tasks that were revoked before it started.
    Mingle.compatible_transports.add(Transport.driver_type)
    Gossip.compatible_transports.add(Transport.driver_type)
    delayed.install_commands()
    sender.app.steps["consumer"].update([Guards, delayed.LastSweep])


class Guards(bootsteps.Step):  # type: ignore[misc]
    """Checks each message when it arrives, and again when its task is about to start."""

    def create(self, consumer: Any) -> None:
        """Wrap the consumer's two callbacks."""
        if isinstance(consumer.conninfo.transport, Transport):
            _check_pool(consumer.controller.pool_cls)
            create_handler = consumer.create_task_handler
            consumer.create_task_handler = lambda: functools.partial(_handle, create_handler())
            consumer.on_task_request = Gate(consumer).submit


def _check_pool(pool: type) -> None:
    """Refuse eventlet. A call does not yield to its greenlets, so the worker would hang."""
    if any(each.__module__ == "celery.concurrency.eventlet" for each in pool.__mro__):
        raise SystemExit("Paxledger does not support the pool eventlet; use -P gevent or threads")


def _handle(handler: Callable[[ReceivedMessage], object], message: ReceivedMessage) -> None:
    """Make a malformed task a dead letter. It would otherwise end one worker after another."""
    try:
        _check_headers(message.headers)
        _check_body(message)
        handler(message)
    except (LookupError, TypeError, ValueError, AttributeError) as error:
        log.exception("a task cannot be accepted, and is a dead letter: %.200r", message.headers)
        if not message.acknowledged:
            message.defect = error
            message.reject()  # type: ignore[no-untyped-call]


def _check_headers(headers: dict[str, Any]) -> None:
    """Check the headers that Celery reads only when the task starts."""
    if "id" in headers and not isinstance(headers["id"], str | uuid.UUID):
        raise ValueError(f"id must be a text, not {headers['id']!r:.60}")
    names = headers.get("stamped_headers") or []
    if not isinstance(names, list | tuple) or not all(isinstance(name, str) for name in names):
        raise ValueError(f"stamped_headers must be a list of names, not {names!r:.60}")
    if not isinstance(headers.get("stamps") or {}, dict):
        raise ValueError(f"stamps must be a dictionary, not {headers['stamps']!r:.60}")
    limits = headers.get("timelimit")
    if limits and (len(limits) != 2 or not all(isinstance(x, int | float | None) for x in limits)):
        raise ValueError(f"timelimit must be two numbers, not {limits!r:.60}")


def _check_body(message: ReceivedMessage) -> None:
    """Check the shape of the arguments, which Celery uses only after it has acknowledged them."""
    try:
        body = message.payload
    except KombuError:
        return  # Celery reports a body that it cannot decode, or may not accept.
    match body:
        case dict():
            pass  # Celery checks a message of its first protocol when it converts it.
        case [list() | tuple(), Mapping(), Mapping() | None | []]:
            pass  # PHP writes an empty dictionary as a list.
        case _:
            raise ValueError("the body must be a list of arguments, keywords and callbacks")
