"""Programs that use topics with the Python package of 0.6.0: `released_client.py FILE NAME`.

Each prints lines of JSON. An error of Paxledger ends it with the line {"error": "…"}.
"""

import itertools
import json
import os
import select
import sys
from collections.abc import Iterable
from typing import Any

import paxledger

HOUR = 3600
RETENTIONS: dict[str, dict[str, Any]] = {
    "all": {},
    "count": {"count": 6},
    "age": {"age": HOUR},
    "acked": {"until_acked": True},
}
STATES = ["done", "dead", "retried", "returned", "held", "new"]
BULK = 60_000


def say(line: object) -> None:
    print(json.dumps(line), flush=True)


def fill_topic(topic: paxledger.Topic, retention: dict[str, Any]) -> tuple[object, object]:
    """Leaves a message in each of STATES. Returns the member, and the message that it holds."""
    topic.add_group("workers")
    topic.add_subscriber("archive")
    if retention:
        topic.retain(**retention)
    numbers = [topic.publish(value, id=value, id_ttl=HOUR) for value in ["first", *STATES]]
    topic.publish("delayed", delay=HOUR)
    with topic.subscribe(subscriber="archive") as reader:
        reader.next(60).ack()
    member = topic.subscribe("workers", ttl=HOUR, ordered=False)
    if "count" not in retention:  # That one has dropped the first message.
        member.next(60).ack()
    done, dead, retried, returned, held = member.fetch(5, 60)
    done.ack()
    dead.reject("no")
    retried.release(delay=HOUR)
    returned.release(error="later")
    say({"topic": topic.name, "numbers": numbers})
    return member, held


def fill(db: paxledger.Client) -> None:
    """Ends as a crash does, so that its members still hold their messages."""
    members = [fill_topic(db.topic(name), retention) for name, retention in RETENTIONS.items()]
    db.topic("bulk").publish_many([str(n) for n in range(BULK)])
    assert members
    os._exit(0)


def publish(db: paxledger.Client) -> None:
    """Publishes until its input ends."""
    for n in itertools.count():
        say([db.topic("shop/live").publish(str(n)), str(n)])
        if select.select([sys.stdin], [], [], 0.01)[0]:
            return


def acknowledge(messages: Iterable[paxledger.Message]) -> None:
    for message in messages:
        say([message.revision, message.value])
        message.ack()


def member(db: paxledger.Client) -> None:
    acknowledge(db.topic("shop/live").subscribe("workers", ttl=5))


def subscriber(db: paxledger.Client) -> None:
    acknowledge(db.topic("shop/live").subscribe(subscriber="archive"))


def prefix(db: paxledger.Client) -> None:
    for message in db.subscribe("shop/", since=0):
        say([message.revision, message.value])


def watch(db: paxledger.Client) -> None:
    """It has nothing to do with topics."""
    for change in db.watch("settings/", after=0):
        say(change.value)


if __name__ == "__main__":
    file, name = sys.argv[1:]
    try:
        with paxledger.Client(file, timeout=120, codec="str") as client:
            globals()[name](client)
    except paxledger.Error as error:
        say({"error": str(error)})
