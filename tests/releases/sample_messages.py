"""Reads the messages of a sample through the calls of topics.

The releases up to 0.6.0 stored a topic as keys, and expected.json lists those. Only the messages
that they stood for are promised, so no check expects the keys themselves from a node.
"""

import re

import paxledger
from sample_json import as_bytes, check_includes
from waiting import scaled

WAIT = scaled(40)  # seconds for a message
TOPIC_KEY = re.compile(rb"(.*)#topic/(?:message/(\d+))?", re.S)


def client_of(folder, file="cluster.yaml"):
    return paxledger.Client(folder.path / file, timeout=scaled(20))


def own_keys(items):
    """The keys or changes that are not part of a topic."""
    return [item for item in items if not TOPIC_KEY.match(as_bytes(item, "key"))]


def messages_in(items):
    """The number and the value of each message in these keys or changes, by topic."""
    topics = {}
    for item in items:
        found = TOPIC_KEY.match(as_bytes(item, "key"))
        if found and found[2] and not item.get("deleted"):
            message = (int(found[2]), as_bytes(item, "value"))
            topics.setdefault(found[1].decode(), []).append(message)
    return {name: sorted(messages) for name, messages in topics.items()}


def take(reader, count):
    """The next messages; fewer only if no more come."""
    messages = []
    while len(messages) < count and (batch := reader.fetch(count - len(messages), timeout=WAIT)):
        messages += batch
    return messages


def work_off(reader, count, *, reply=False):
    """As take(), but completes each batch first: a group gives those of a crash one by one."""
    messages = []
    while len(messages) < count and (batch := reader.fetch(count - len(messages), timeout=WAIT)):
        if reply:
            for message in batch:
                message.reply([frame.upper() for frame in message.value])
        else:
            reader.ack(batch)
        messages += batch
    return messages


def check_messages(folder, items, changes=()):
    """Subscriptions give the messages that `items` stood for, and replays those of `changes`."""

    def check(topic, expected, **options):
        with topic.subscribe(**options) as reader:
            assert [(m.revision, m.value) for m in take(reader, len(expected))] == expected

    kept, replayed = messages_in(items), messages_in(changes)
    if not kept and not replayed:
        return
    with client_of(folder) as db:
        for name in kept.keys() | replayed.keys():
            assert db.topic(name).count() == len(kept.get(name, [])), name
            check(db.topic(name), kept.get(name, []))
            if name in replayed:
                check(db.topic(name), replayed[name], since=0)


def check_group(topic, group, pending):
    """A crashed member holds the first messages for a year, so only a rewind gives those."""

    def check(expected, **options):
        with topic.subscribe(group, **options) as reader:
            found = work_off(reader, len(expected))
        rows = [
            {"revision": each.revision, "value": each.value.decode(), "attempt": each.attempt}
            for each in found
        ]
        check_includes(rows, expected, group)

    held = topic.groups()[group].held
    check(pending[held:], ordered=not held)
    if held:
        topic.rewind(group, pending[0]["revision"])
        check([{**each, "attempt": 1} for each in pending])
