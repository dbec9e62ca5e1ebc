"""Work in the background."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import TypeVar

T = TypeVar("T")


def in_thread(work: Callable[[], T]) -> Future[T]:
    """Run a function in a thread. Unlike Thread.join(), waiting for a future survives Ctrl-C."""
    future: Future[T] = Future()

    def target() -> None:
        try:
            future.set_result(work())
        except BaseException as failure:
            future.set_exception(failure)

    # The thread is a daemon, so that a program can end without stopping its experiment.
    threading.Thread(target=target, name=f"paxledger.lab {work.__name__}", daemon=True).start()
    return future
