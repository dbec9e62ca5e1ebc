"""The messages that a state keeps, and those that are finished (docs/reference/topics.md)."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field

from .reader import Damage, Reader
from .tree import STATE_PREFIX, Entry

RUNS_PREFIX = STATE_PREFIX + b"directory/"
BATCH_MESSAGES_MAX = 4000
QUEUE_PAGE_RANGES_MAX = 40
READERS_MAX = 10_000  # A topic with as many groups or subscribers finishes nothing.

_PAGE = re.compile(rb"([^#]+)#topic/(part/|)published(.{8})", re.DOTALL)
_KEY = re.compile(rb"([^#]+)#(topic|subscriber)/(.*)", re.DOTALL)
_GROUP_KEY = re.compile(rb"group/([^#]+)#(cursor|(?:open|delayed|dead|range)/0\d{19})")
_QUEUE_PAGE_KEY = re.compile(rb"group/([^#]+)#queued/0\d{19}/(0\d{19})")
_LARGE_KEY = re.compile(rb"large/(0\d{19})")


@dataclass(frozen=True)
class Run:
    """Messages with consecutive numbers, and their place in the ledger."""

    first: int
    count: int
    height: int
    command: int
    index: int


def _number_in(text: bytes) -> int:
    found = re.search(rb"\d{1,20}", text)
    return int(found[0]) if found else 0


def _queued_in_page(first: int, value: bytes) -> Iterator[int]:
    numbers = [int(each) for each in re.findall(rb"\d{1,20}", value)][: 2 * QUEUE_PAGE_RANGES_MAX]
    for gap, count in zip(numbers[::2], numbers[1::2], strict=False):
        end = first + gap + min(count, BATCH_MESSAGES_MAX)
        yield from range(first + gap, end)
        first = end


def _runs_of_page(value: bytes, is_head: bool) -> Iterator[Run]:
    reader = Reader(value)
    for _ in range(7 if is_head else 1):  # the count, and the summary of the head
        reader.varint()
    last = height = 0
    while reader.left:
        gap, size, zigzag, command, index, _, _ = (reader.varint() for _ in range(7))
        if not 0 < size // 2 <= BATCH_MESSAGES_MAX:
            raise Damage(f"a run of {size // 2} messages")
        height += zigzag // 2 if zigzag % 2 == 0 else -(zigzag // 2) - 1
        yield Run(last + gap, size // 2, height, command, index)
        last += gap + size // 2 - 1


@dataclass
class Topic:
    """What the entries of a state say about one topic."""

    messages: list[Run] = field(default_factory=list)
    parts: list[Run] = field(default_factory=list)
    parts_of: dict[int, list[int]] = field(default_factory=dict)  # of each large message
    cursors: dict[bytes, int] = field(default_factory=dict)  # of each group
    given: dict[bytes, set[int]] = field(default_factory=lambda: defaultdict(set))
    places: list[int] = field(default_factory=list)  # of the subscribers
    has_named_retention: bool = False
    is_transient: bool = False

    def add_key(self, name: bytes, value: bytes) -> None:
        """Take a key below `NAME#topic/`."""
        if name in (b"retention", b"until_acked"):
            self.has_named_retention = True
        elif name == b"transient":
            self.is_transient = True
        elif large := _LARGE_KEY.fullmatch(name):
            self.parts_of[int(large[1])] = [_number_in(each) for each in value.split(b",")]
        elif page := _QUEUE_PAGE_KEY.fullmatch(name):
            self.given[page[1]].update(_queued_in_page(int(page[2]), value))
        elif (key := _GROUP_KEY.fullmatch(name)) and key[2] == b"cursor":
            self.cursors[key[1]] = _number_in(value)
        elif key:
            last = _number_in(key[2])
            first = min(_number_in(value), last) if key[2].startswith(b"range/") else last
            self.given[key[1]].update(range(max(first, last - BATCH_MESSAGES_MAX + 1), last + 1))

    def finished_through(self) -> float:
        """Return the number above which no message is finished."""
        if self.has_named_retention or max(len(self.cursors), len(self.places)) >= READERS_MAX:
            return 0
        without_readers = float("inf") if self.is_transient else 0
        return min([*self.cursors.values(), *self.places], default=without_readers)

    def given_out(self) -> set[int]:
        """Return the messages that a group has handed out, and that are not acknowledged."""
        return {number for group in self.cursors for number in self.given[group]}


class Topics(defaultdict[bytes, Topic]):
    """The topics of a state, by their names."""

    def __init__(self) -> None:
        super().__init__(Topic)

    def add(self, entry: Entry) -> None:
        """Take any entry of the state. Raises Damage."""
        if entry.key.startswith(RUNS_PREFIX):
            if page := _PAGE.fullmatch(entry.key, len(RUNS_PREFIX)):
                topic = self[page[1]]
                runs = topic.parts if page[2] else topic.messages
                runs += _runs_of_page(entry.value, is_head=page[3] == b"\xff" * 8)
        elif key := _KEY.fullmatch(entry.key):
            if key[2] == b"topic":
                self[key[1]].add_key(key[3], entry.value)
            else:
                has_place = entry.value.startswith(b'{"after":"')
                self[key[1]].places.append(_number_in(entry.value) if has_place else 0)
