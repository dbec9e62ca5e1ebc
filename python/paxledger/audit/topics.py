"""The bytes of the commands for topics (docs/reference/topics.md)."""

from __future__ import annotations

import re
from enum import IntEnum

from .reader import Damage, Reader
from .transactions import DELETE, PUT, TTL_MS, Step, _read_parts, check_transaction
from .tree import SYSTEM_PREFIX

CARRYING_KINDS = ("carry", "convert_topic", "restore_messages")
TOPIC_KINDS = (
    *("publish", "take", "settle", "edit_topic", "tend_topic"),
    *("append", "take_runs", "drop_finished", *CARRYING_KINDS),
)
MESSAGES_MAX = 4000
KEYED_MESSAGES_MAX = 1000  # of `publish` and `take`
STORED_BYTES_MAX = (2 << 20) - 36
LARGE_BYTES_MAX = 64 << 20
PARTS_MAX = 128
LABEL_BYTES_MAX = 300
NUMBERS = range(1, 2**63)
TOPIC = re.compile(rb"(?!%s)[^#]{1,1024}#topic/" % SYSTEM_PREFIX)
GROUP = re.compile(TOPIC.pattern + rb"group/[^#]{1,1024}#")
RUN_LIST = re.compile(rb"(%s)(part/)?" % TOPIC.pattern)
HAS_FURTHER = 128  # added to a verdict
HAS_DELAY, HAS_ID, IS_LARGE = 1, 2, 4  # the flags of a section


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
    RETAIN_DEFAULT = 10


def _interferes(step: Step, topic: bytes) -> bool:
    if step.numbered:
        return True
    if step.kind not in (PUT, DELETE) or (step.stop is None and GROUP.match(step.key)):
        return False
    covers = step.stop is not None and step.key < topic and (not step.stop or topic < step.stop)
    return covers or step.key.startswith(topic)


def _has_valid_options(delay_ms: int, name: bytes, id_ms: int) -> bool:
    has_valid_id = len(name) <= LABEL_BYTES_MAX and id_ms in (TTL_MS if name else (0,))
    return has_valid_id and delay_ms < TTL_MS.stop


def _may_publish_with(transaction: bytes, topics: set[bytes]) -> bool:
    if not transaction:
        return True
    check_transaction(transaction)
    steps = _read_parts(transaction, 1)
    return not any(_interferes(step, topic) for topic in topics for step in steps)


def _is_publish(transaction: bytes, body: Reader) -> bool:
    topics = []
    while body.left:
        topic, _ = body.string(), body.string()
        has_options = _has_valid_options(body.integer(8), body.string(), body.integer(8))
        if not (TOPIC.fullmatch(topic) and has_options):
            return False
        topics.append(topic)
    if len(topics) > KEYED_MESSAGES_MAX:
        raise ValueError("too large")
    return bool(topics) and _may_publish_with(transaction, set(topics))


def _read_settlement(body: Reader) -> tuple[int, int]:
    """Return its verdict, and the number of its messages."""
    head = body.integer(1)
    verdict = head & ~HAS_FURTHER
    message, _token, _lease = body.integer(8), body.integer(8), body.integer(8)
    delay_ms = body.integer(8) if verdict == _Verdict.FAILED else 0
    error = body.string() if verdict == _Verdict.DEAD else b""
    further = body.integer(4) if head & HAS_FURTHER else 0
    if (
        not _Verdict.DONE <= verdict <= _Verdict.DROPPED
        or delay_ms >= TTL_MS.stop
        or len(error) > LABEL_BYTES_MAX
        or (head & HAS_FURTHER and not (0 < further < MESSAGES_MAX and message in NUMBERS))
    ):
        raise ValueError("bad request")
    return verdict, 1 + further


def _read_values(data: bytes, count: int) -> list[bytes]:
    values = Reader(data)
    found = [values.varstr() for _ in range(count)]
    values.finish()
    if not found or max(map(len, found)) > STORED_BYTES_MAX:
        raise ValueError("bad request")
    return found


def _is_manifest(manifest: Reader) -> bool:
    size, parts = manifest.varint(), []
    while manifest.left:
        parts.append(manifest.varint())
    return size <= LARGE_BYTES_MAX and 0 < len(set(parts)) == len(parts) <= PARTS_MAX


def _read_section(body: Reader) -> tuple[bytes, int]:
    """Return the prefix of its topic, and the number of its messages."""
    found, flags = RUN_LIST.fullmatch(body.varstr()), body.integer(1)
    delay_ms = body.varint() if flags & HAS_DELAY else 0
    name, id_ms = (body.varstr(), body.varint()) if flags & HAS_ID else (b"", 0)
    count = body.integer(2)
    values = _read_values(body.string(), count)
    is_single = bool(name or flags & IS_LARGE)
    if (
        not found
        or flags > HAS_DELAY | HAS_ID | IS_LARGE
        or not _has_valid_options(delay_ms, name, id_ms)
        or (is_single and count > 1)
        or (found[2] and (is_single or delay_ms))
        or (flags & IS_LARGE and (delay_ms or not _is_manifest(Reader(values[0]))))
    ):
        raise ValueError("bad request")
    return found[1], count


def _is_append(body: Reader) -> bool:
    acks, transaction = Reader(body.varstr()), body.varstr()
    acknowledged, sections = 0, []
    while acks.left:
        group, (verdict, count) = acks.varstr(), _read_settlement(acks)
        if not GROUP.fullmatch(group) or verdict != _Verdict.DONE:
            return False
        acknowledged += count
    while body.left:
        sections.append(_read_section(body))
    if max(acknowledged, sum(count for _, count in sections)) > MESSAGES_MAX:
        raise ValueError("too large")
    topics = {topic for topic, _ in sections}
    return bool(acknowledged or sections) and _may_publish_with(transaction, topics)


def _are_carried_runs(body: Reader) -> bool:
    last = total = 0
    while body.left:
        first, size, _time_ms, ttl_ms, *_place = (body.varint() for _ in range(7))
        count, is_large = divmod(size, 2)
        total += count
        if total > MESSAGES_MAX or not last < first < NUMBERS.stop - MESSAGES_MAX:
            return False
        if ttl_ms > TTL_MS.stop or (is_large and count > 1):
            return False
        _read_values(body.varstr(), count)
        last = first + count - 1
    return True


def _is_edit(action: int, first: int, second: int) -> bool:
    if action == _Action.GRANT:  # The first number is the lease's time to live.
        return first in TTL_MS
    if action in (_Action.RETAIN, _Action.RETAIN_UNTIL_ACKED):  # The second is an age, or 0.
        return second == 0 or second in TTL_MS
    return _Action.ADD_GROUP <= action <= _Action.RETAIN_DEFAULT


def _is_valid(kind: str, key: bytes, body: Reader) -> bool:
    subject, fits = TOPIC, True
    if kind in ("take", "take_runs"):
        _, count, _, *flags, _ = (body.integer(size) for size in (8, 4, 4, 1, 1, 8))
        most = KEYED_MESSAGES_MAX if kind == "take" else MESSAGES_MAX
        member = body.take(body.left)
        subject, fits = (
            GROUP,
            1 <= count <= most and max(flags) <= 1 and len(member) <= LABEL_BYTES_MAX,
        )
    elif kind == "settle":
        count = sum(_read_settlement(body)[1] for _ in range(MESSAGES_MAX) if body.left)
        subject, fits = GROUP, count <= MESSAGES_MAX
    elif kind == "edit_topic":
        action, first, second = (body.integer(size) for size in (1, 8, 8))
        subject = TOPIC if action >= _Action.RETAIN else GROUP
        fits = _is_edit(action, first, second)
    elif kind == "drop_finished":
        body.take(16)
    elif kind in CARRYING_KINDS:
        subject = TOPIC if kind == "convert_topic" else RUN_LIST
        fits = _are_carried_runs(body)
    else:
        while body.left:
            body.string()
    return fits and not body.left and bool(subject.fullmatch(key))


def check_topic_command(kind: str, key: bytes, value: bytes, argument: int) -> None:
    """Raise ValueError: "bad request" or "too large", as the database says."""
    try:
        if kind == "publish":
            is_valid = _is_publish(value[:argument], Reader(value[argument:]))
        elif kind == "append":
            is_valid = _is_append(Reader(value))
        elif kind == "convert_topic":
            is_valid = argument <= 1 and (not key or _is_valid(kind, key, Reader(value)))
        else:
            is_valid = _is_valid(kind, key, Reader(value))
    except Damage:
        is_valid = False
    if not is_valid:
        raise ValueError("bad request")
