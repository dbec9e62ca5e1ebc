"""Sending tasks in a transaction.

Celery routes and serializes a task as always. But while an `Outbox` is open, the channel adds the
message to it instead of publishing it. An outbox belongs to one thread, greenlet or asyncio task.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from celery import Signature

from paxledger.celery.queues import Publication
from paxledger.celery.store import Store, store_of
from paxledger.client.transactions import Workspace
from paxledger.errors import BadRequest


@dataclass
class Outbox:
    """Collects the messages for the queues of one store.

    Attributes:
        is_strict: Whether a task that it cannot collect is an error. Otherwise it is sent at once.
    """

    store: Store
    is_strict: bool
    publications: list[Publication] = field(default_factory=list)

    @contextlib.contextmanager
    def open(self) -> Iterator[None]:
        """Collect what is sent inside the `with` block."""
        token = _open_outbox.set(self)
        try:
            yield
        finally:
            _open_outbox.reset(token)


_open_outbox: ContextVar[Outbox | None] = ContextVar("outbox", default=None)


def publish_or_collect(publication: Publication, identity: str, timeout: float | None) -> None:
    """Add a message to the open outbox, or else publish it."""
    outbox = _open_outbox.get()
    if outbox is not None and outbox.store.url == publication.store.url:
        outbox.publications.append(publication)
    else:
        refuse_in_transaction("a task for a second broker")
        publication.publish(identity, timeout)


def refuse_in_transaction(what: str) -> None:
    """Raise BadRequest inside `send`, before something is sent that cannot be taken back."""
    outbox = _open_outbox.get()
    if outbox is not None and outbox.is_strict:
        raise BadRequest(f"{what} cannot be sent in a transaction; send it after the commit")


def send(txn: Workspace, signature: Signature, **options: Any) -> Any:
    """Send a task with the writes of a transaction. It runs only if the transaction commits.

    Args:
        txn: What `transact` passes to its function, of a `Client` or an `AsyncClient`.
        signature: A task with its arguments, such as `ship.s(17)`; or a chain, a group or a chord.
        options: Options of `apply_async`, such as `countdown` or `queue`.

    Returns:
        The result of `apply_async`. Wait for it only after the transaction.

    Raises:
        BadRequest: The app's broker is not the cluster of the transaction, or the task would be
            broadcast or run eagerly.
    """
    if not isinstance(txn, Workspace):
        raise TypeError(f"send takes the transaction of transact(), not {type(txn).__qualname__}")
    if not isinstance(signature, Signature):
        given = type(signature).__qualname__
        raise TypeError(f"send takes a signature such as task.s(17), not {given}")
    if options.keys() & {"connection", "producer", "publisher"}:
        raise TypeError("send takes no connection or producer; it uses the transaction")
    outbox = Outbox(_broker_of(signature, txn), is_strict=True)
    with outbox.open():
        result = signature.apply_async(**options)
    for publication in outbox.publications:
        publication.add_to(txn)
    return result


def _broker_of(signature: Signature, txn: Workspace) -> Store:
    # The `app` of a plain signature is the current one, which need not be that of its task.
    app = signature._type.app if signature._type else signature.app
    if app.conf.task_always_eager:
        raise BadRequest("with task_always_eager, the task would run before the commit")
    url = str(app.conf.broker_write_url)
    if not url.startswith("paxledger://"):
        raise BadRequest("send needs an app whose broker's URL begins with paxledger://")
    store = store_of(url)
    endpoints = txn._client._connection.endpoints
    if not store.is_same_cluster(endpoints):
        raise BadRequest(
            f"the transaction is for {', '.join(endpoints)}, but the broker is "
            f"{', '.join(store.db.endpoints)}; give both the same file or addresses"
        )
    return store
