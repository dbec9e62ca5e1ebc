"""Lets a task start only while its worker holds the message.

A worker takes messages long before it starts their tasks: they wait for their eta, for a rate
limit, or for a free place in the pool. By then a message is in one of three states:

- Held: the task starts.
- In doubt: the task waits. No node has confirmed the worker's lease for nearly its time to live.
  If the cluster is down, the message is still this worker's. If the worker is cut off, it is not.
- Lost: the cluster has given the message to another worker. The task is dropped here.

The check must come after all that waiting, and that moment depends on the pool. Prefork hands a
task to a process only when one is free, in the worker's loop, which must not block. The other pools
queue tasks themselves, and call `on_accepted` in the thread or greenlet that is about to run one.
"""

from __future__ import annotations

import weakref
from functools import partial
from typing import Any

from celery.exceptions import TaskRevokedError

from paxledger.celery.store import RETRY_PAUSE_S, log


class Gate:
    """Stands between the consumer of a worker and its pool."""

    def __init__(self, consumer: Any) -> None:
        from celery.worker import state

        self._state = state
        self._consumer = consumer
        self._submit = consumer.on_task_request

    def submit(self, request: Any) -> None:
        """Pass a request on, with the check added to it."""
        if request.message.held is not None:
            reference = weakref.ref(request)  # A cycle would keep large arguments in memory.
            if self._consumer.pool.uses_semaphore:
                request.execute_using_pool = partial(self._execute, reference)
            else:
                request.on_accepted = partial(self._accept, reference)
        self._submit(request)

    def _execute(self, reference: weakref.ref[Any], pool: Any, **options: Any) -> Any:
        request: Any = reference()
        if request.message.held.held:
            return type(request).execute_using_pool(request, pool, **options)
        _log_wait(request)
        # The request keeps its place in the pool meanwhile, so that later ones stay behind it.
        self._consumer.timer.call_after(0, lambda: self._look_again(request))
        return None

    def _look_again(self, request: Any) -> None:
        message = request.message.held
        controller = self._consumer.controller
        if message.held:
            controller._process_task(request)
        elif message.wait_lost(0):
            self._drop(request)
            if controller.semaphore is not None:
                controller.semaphore.release()
        else:
            self._consumer.timer.call_after(RETRY_PAUSE_S, lambda: self._look_again(request))

    def _accept(self, reference: weakref.ref[Any], *arguments: Any) -> None:
        request: Any = reference()
        message = request.message.held
        if not message.held:
            _log_wait(request)
            while not message.wait_held(RETRY_PAUSE_S):
                if message.wait_lost(0) or self._is_stopping():
                    self._drop(request)
                    raise self._silent_end(request)
        type(request).on_accepted(request, *arguments)

    def _is_stopping(self) -> bool:
        return self._state.should_stop is not None or self._state.should_terminate is not None

    def _silent_end(self, request: Any) -> Any:
        """Return the exception that the pool takes for the end of a task without a result."""
        if self._consumer.pool.is_green:
            from greenlet import GreenletExit

            return GreenletExit()
        return TaskRevokedError(request.id)

    def _drop(self, request: Any) -> None:
        log.warning("%s is not started here, and goes back to its queue", request.humaninfo())
        self._state.reserved_requests.discard(request)
        # The worker may have received the same task again by now.
        if self._state.requests.get(request.id) is request:
            self._state.requests.pop(request.id, None)
        request.message.requeue()


def _log_wait(request: Any) -> None:
    if request.message.held.in_doubt:
        log.warning("%s waits until the cluster confirms this worker's lease", request.humaninfo())
