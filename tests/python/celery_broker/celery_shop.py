"""The app of the tests. Its workers get their settings from the environment."""

from __future__ import annotations

import json
import os
import time
from pathlib import Path

from celery import Celery

import paxledger.celery  # noqa: F401


def add(a, b):
    return a + b


def total(numbers):
    note("total")
    return sum(numbers)


def note(name, until=None):
    """Records that it has started, and ends when the file `until` exists."""
    with Path("starts").open("a") as starts:
        starts.write(f"{name}\n")
    while until and not Path(until).exists():
        time.sleep(0.05)
    return 1


def text(length):
    return "x" * length


def second_time(task):
    if not task.request.retries:
        raise task.retry(countdown=0.1)
    return task.request.retries


def make_app(url, **settings):
    app = Celery("shop", broker=url, backend=url, set_as_current=False)
    app.conf.update(settings)
    for function in (add, total, note, text):
        app.task(function, name=function.__name__, shared=False)
    app.task(note, name="late", acks_late=True, shared=False)
    app.task(second_time, name="second_time", bind=True, shared=False)
    return app


if "SHOP_URL" in os.environ:
    app = make_app(os.environ["SHOP_URL"], **json.loads(os.environ["SHOP_SETTINGS"]))
    app.set_current()
