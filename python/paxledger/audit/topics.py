"""The bytes of the commands for topics (docs/reference/topics.md)."""

from __future__ import annotations

import re
from enum import IntEnum

from .reader import Damage, Reader
from .transactions import DELETE, PUT, TTL_MS, Step, _read_parts, check_transaction
from .tree import SYSTEM_PREFIX

TOPIC_KINDS = ("publish", "take", "settle", "edit_topic", "tend_topic")
MESSAGES_MAX = 1000
LABEL_BYTES_MAX = 300
TOPIC = re.compile(rb"(?!%s)[^#]{1,1024}#topic/" % SYSTEM_PREFIX)
GROUP = re.compile(TOPIC.pattern + rb"group/[^#]{1,1024}#")


class _Verdict(IntEnum):
    """What `settle` says of a message."""

    DONE = 1
    FAILED = 2
    DEAD = 3
    UNSEEN = 4
    DROPPED = 5


class _Action(IntEnum):
    """What `edit_topic` does."""

    ADD_GROUP = 1
    DELETE_GROUP = 2
    REWIND = 3
    RETRY_DEAD = 4
    DROP_DEAD = 5
    GRANT = 6
    RETAIN = 7
    RETAIN_UNTIL_ACKED = 8
    PURGE = 9


_TOPIC_ACTIONS = (_Action.RETAIN, _Action.RETAIN_UNTIL_ACKED, _Action.PURGE)


def _interferes(step: Step, topic: bytes) -> bool:
    if step.numbered:
        return True
    if step.kind not in (PUT, DELETE) or (step.stop is None and GROUP.match(step.key)):
        return False
    covers = step.stop is not None and step.key < topic and (not step.stop or topic < step.stop)
    return covers or step.key.startswith(topic)


def _is_publish(transaction: bytes, body: Reader) -> bool:
    topics = []
    while body.left:
        topic, _, delay_ms = body.string(), body.string(), body.integer(8)
        name, id_ms = body.string(), body.integer(8)
        has_id = len(name) <= LABEL_BYTES_MAX and id_ms in (TTL_MS if name else (0,))
        if not (TOPIC.fullmatch(topic) and delay_ms < TTL_MS.stop and has_id):
            return False
        topics.append(topic)
    if len(topics) > MESSAGES_MAX:
        raise ValueError("too large")
    if not (topics and transaction):
        return bool(topics)
    check_transaction(transaction)
    steps = _read_parts(transaction, 1)
    return not any(_interferes(step, topic) for topic in set(topics) for step in steps)


def _is_settlement(body: Reader) -> bool:
    verdict = body.integer(1)
    _message, _token, _lease = body.integer(8), body.integer(8), body.integer(8)
    if verdict == _Verdict.FAILED:
        delay_ms = body.integer(8)
        return delay_ms < TTL_MS.stop
    if verdict == _Verdict.DEAD:
        error = body.string()
        return len(error) <= LABEL_BYTES_MAX
    return _Verdict.DONE <= verdict <= _Verdict.DROPPED


def _is_edit(action: int, first: int, second: int) -> bool:
    if action == _Action.GRANT:  # The first number is the lease's time to live.
        return first in TTL_MS
    if action in (_Action.RETAIN, _Action.RETAIN_UNTIL_ACKED):  # The second is an age, or 0.
        return second == 0 or second in TTL_MS
    return _Action.ADD_GROUP <= action <= _Action.PURGE


def _is_valid(kind: str, key: bytes, body: Reader) -> bool:
    if kind == "take":
        _, count, _, *flags, _ = (body.integer(size) for size in (8, 4, 4, 1, 1, 8))
        fits = 1 <= count <= MESSAGES_MAX and max(flags) <= 1 and body.left <= LABEL_BYTES_MAX
        return fits and bool(GROUP.fullmatch(key))
    if kind == "settle":
        subject, fits = GROUP, all(_is_settlement(body) for _ in range(MESSAGES_MAX) if body.left)
    elif kind == "edit_topic":
        action, first, second = (body.integer(size) for size in (1, 8, 8))
        subject = TOPIC if action in _TOPIC_ACTIONS else GROUP
        fits = _is_edit(action, first, second)
    else:
        subject, fits = TOPIC, True
        while body.left:
            body.string()
    return fits and not body.left and bool(subject.fullmatch(key))


def check_topic_command(kind: str, key: bytes, value: bytes, argument: int) -> None:
    """Raise ValueError: "bad request" or "too large", as the database says."""
    try:
        if kind == "publish":
            is_valid = _is_publish(value[:argument], Reader(value[argument:]))
        else:
            is_valid = _is_valid(kind, key, Reader(value))
    except Damage:
        is_valid = False
    if not is_valid:
        raise ValueError("bad request")
