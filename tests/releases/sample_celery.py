"""The Celery app whose tasks and results are in the samples `celery` and `backup-celery`.

As a program, it runs the tasks that wait in the cluster of the working folder. It then prints the
results, and which tasks have run, as JSON. The stored messages fix the names of tasks and queues.
"""

import json
import sys
from pathlib import Path

from celery import Celery
from celery.contrib.testing.worker import start_worker
from kombu import Exchange

import paxledger.celery  # noqa: F401  It registers the scheme of the URL.
from waiting import scaled

URL = f"paxledger://{Path('cluster.yaml').resolve()}?prefix=shop/&timeout={scaled(20)}"
QUEUES = ["celery", "early", "bound", "größe/#1"]
BY_PRIORITY = ["urgent", "plain", "low"]
RESULTS = [*BY_PRIORITY, *"done failed odd compressed outbox chain chord routed".split()]

app = Celery("shop", broker=URL, backend=URL)
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=1)
started = []


@app.task(name="add", bind=True)
def add(task, first, second):
    started.append(task.request.id)
    return first + second


@app.task(name="total")
def total(parts):
    return sum(parts)


def send_through_the_exchange():
    """This task reaches the queue `bound` only if the stored binding is understood."""
    task = app.amqp.as_task_v2("routed", "add", (20, 20))
    with app.connection() as connection:
        sender = connection.Producer(exchange=Exchange("events", "topic"), routing_key="order.paid")
        sender.publish(task.body, headers=task.headers, **task.properties)


def main():
    send_through_the_exchange()
    with start_worker(app, queues=QUEUES, perform_ping_check=False, shutdown_timeout=scaled(30)):
        results = {id: app.AsyncResult(id).get(scaled(60), propagate=False) for id in RESULTS}
    report = {
        "results": results,
        "group": app.GroupResult.restore("saved").get(scaled(20)),
        "runs": sorted(started),
        "order": [id for id in started if id in BY_PRIORITY],
    }
    json.dump(report, sys.__stdout__, default=repr)  # The worker has replaced sys.stdout.


if __name__ == "__main__":
    main()
