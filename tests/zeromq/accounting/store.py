"""Reads what the cluster stored from the JSON of `subscribe` and `history`.

It decodes the frames itself (docs/reference/topics.md), and so shares no code with the front.
"""

from __future__ import annotations

import base64
import json
from bisect import bisect_left
from collections import defaultdict
from datetime import datetime
from typing import Any

from .record import Frames, Stored

SEVERAL_FRAMES = b"\xc1"
# The markers of msgpack, with the bytes of the size that follows each.
ARRAY_16 = 0xDC
SIZE_BYTES_OF_BIN = {0xC4: 1, 0xC5: 2, 0xC6: 4}


def frames_of(value: bytes) -> Frames:
    if not value.startswith(SEVERAL_FRAMES):
        return (value,)
    at = 4 if value[1] == ARRAY_16 else 2
    count = int.from_bytes(value[2:4], "big") if value[1] == ARRAY_16 else value[1] - 0x90
    frames = []
    for _ in range(count):
        start = at + 1 + SIZE_BYTES_OF_BIN[value[at]]
        at = start + int.from_bytes(value[at + 1 : start], "big")
        frames.append(value[start:at])
    if at != len(value):
        raise ValueError(f"the frames of {value[:80]!r} do not end with the value")
    return tuple(frames)


def _frames_in(row: dict[str, Any]) -> Frames:
    is_text = "value" in row
    return frames_of(row["value"].encode() if is_text else base64.b64decode(row["value_base64"]))


def number_in(row: dict[str, Any]) -> int:
    """Return the number at the end of the key of a reply."""
    return int(row["key"].rsplit("/", 1)[1])


def count_of(publishes: list[dict[str, Any]]) -> int:
    """Return how many messages the changes of the key `TOPIC#topic/published` have added."""
    return sum(run[1] for change in publishes for run in json.loads(change["value"])["runs"])


def messages_of(
    rows: list[dict[str, Any]], publishes: list[dict[str, Any]] | None = None
) -> list[Stored]:
    """Return the messages that `subscribe` has printed.

    With the changes of the key `TOPIC#topic/published`, each has the time of its block.
    """
    times = sorted(
        (change["revision"], datetime.fromisoformat(change["time"].replace("Z", "+00:00")))
        for change in publishes or []
    )

    def time_of(number: int) -> float | None:
        return times[bisect_left(times, (number,))][1].timestamp() if times else None

    return [Stored(row["revision"], _frames_in(row), time_of(row["revision"])) for row in rows]


def replies_of(changes: list[dict[str, Any]]) -> dict[int, list[Frames]]:
    """Return the puts among the changes of `TOPIC#reply/`, by the number of their request."""
    replies = defaultdict(list)
    for change in changes:
        if not change["deleted"]:
            replies[number_in(change)].append(_frames_in(change))
    return dict(replies)
