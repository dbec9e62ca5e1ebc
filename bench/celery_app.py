"""The app of bench/celery_tasks.py. Celery reads the URLs of its workers from the environment."""

from __future__ import annotations

import time
from pathlib import Path

from celery import Celery

import paxledger.celery  # noqa: F401


def clock() -> float:
    """Return the time, which is the same for all processes."""
    return time.monotonic()


def hang(file: str) -> None:
    """Create a file, and run until the worker is killed."""
    Path(file).touch()
    time.sleep(3600)


def make_app(url: str | None = None) -> Celery:
    """Return an app with Celery's default settings."""
    app = Celery("bench", broker=url, backend=url)
    app.task(clock, name="clock", shared=False)
    app.task(hang, name="hang", shared=False, acks_late=True)
    return app


app = make_app()
