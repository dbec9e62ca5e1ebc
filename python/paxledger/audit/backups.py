"""Backups without history (docs/spec/proof-format.md#backups)."""

from __future__ import annotations

import base64
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from hashlib import sha256
from typing import BinaryIO

from .checkpoints import Checkpoint, ClusterKeys, read_signatures, signers_of
from .kept_messages import Run, Topic, Topics
from .proofs import Proof
from .reader import Damage, Reader
from .tree import SYSTEM_PREFIX

BACKUP_MAGIC = b"paxledger/backup/2\n"
FIRST_BACKUP_MAGIC = b"paxledger/backup/1\n"  # No messages follow its pages.
PAGE_BYTES_MAX = 1 << 26

# The indexes of the messages that a backup has, by the height and the position of their command.
Places = dict[tuple[int, int], list[range]]


@dataclass(frozen=True)
class Backup:
    """What a verified backup has."""

    checkpoint: Checkpoint
    keys: int  # without system keys
    messages: int


def verify_backup(magic: bytes, file: BinaryIO, keys: ClusterKeys) -> Backup:
    """Verify what follows the first line. Raises Damage, also if a message is missing."""
    checkpoint, start, count, topics = None, b"", 0, Topics()
    while checkpoint is None or start:
        page = Proof.decode(_read_part(file, file.read(4)))
        if checkpoint is None:
            checkpoint = page.checkpoint
            checkpoint.verify(keys)
        if page.checkpoint != checkpoint or page.range.start != start or start not in page.range:
            raise Damage("a page does not continue the one before it")
        start = page.range.end
        for entry in page.entries:
            count += not entry.key.startswith(SYSTEM_PREFIX)
            topics.add(entry)
    places: Places = defaultdict(list)
    while length := file.read(4):
        if magic == FIRST_BACKUP_MAGIC:
            raise Damage("bytes follow the last page")
        _add_places(_signed_content(_read_part(file, length), keys), places)
    messages = sum(_count_messages(name, topic, places) for name, topic in topics.items())
    return Backup(checkpoint, count, messages)


def _read_part(file: BinaryIO, length: bytes) -> bytes:
    size = Reader(length).integer(4)
    if size > PAGE_BYTES_MAX:
        raise Damage(f"a page of {size} bytes, expected at most {PAGE_BYTES_MAX}")
    return Reader(file.read(size)).take(size)


def _signed_content(part: bytes, keys: ClusterKeys) -> bytes:
    reader = Reader(part)
    text, _, lines = reader.string().decode(errors="surrogateescape").partition("\n\n")
    content = reader.take(reader.left)
    digest = base64.b64encode(sha256(b"paxledger/messages/1\0" + content).digest()).decode()
    if text != f"paxledger/{keys.cluster:016x}\nanswer {digest}":
        raise Damage("some messages are not those that the nodes signed")
    signers_of(text + "\n", read_signatures(lines), keys, "a part of the messages")
    return content


def _add_places(content: bytes, places: Places) -> None:
    reader = Reader(content)
    while reader.left:
        height, command, index, count = (reader.integer(size) for size in (8, 4, 4, 4))
        for _ in range(count):
            reader.varstr()
        places[height, command].append(range(index, index + count))


def _presence(runs: list[Run], places: Places) -> Iterator[tuple[int, bool]]:
    """Yield the number of each message, and whether the backup has its bytes."""
    for run in runs:
        present = {index for each in places.get((run.height, run.command), []) for index in each}
        for offset in range(run.count):
            yield run.first + offset, run.index + offset in present


def _count_messages(name: bytes, topic: Topic, places: Places) -> int:
    """Return how many messages of the topic are there. Only finished ones may be absent."""
    absent_parts = {part for part, is_there in _presence(topic.parts, places) if not is_there}
    finished_through, given_out = topic.finished_through(), topic.given_out()
    count = 0
    for number, is_there in _presence(topic.messages, places):
        if is_there and absent_parts.isdisjoint(topic.parts_of.get(number, [])):
            count += 1
        elif number > finished_through or number in given_out:
            raise Damage(f"the backup lacks message {number} of the topic {name!r}")
    return count
