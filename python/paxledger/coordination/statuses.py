"""Topics and groups with their counts."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from paxledger.transport.arguments import Key, key_like
from paxledger.transport.calls import Outcome


@dataclass(frozen=True)
class GroupStatus:
    """The messages that a group has not acknowledged.

    Attributes:
        backlog: The number of messages that were never delivered.
        waiting: The backlog, plus the messages that came back and can be delivered again.
        held: The number of messages that members hold.
        delayed: The number of messages that wait for the end of a backoff.
        dead: The number of dead letters.
        oldest_age: Seconds since the oldest one that is not dead was published, or None.

    Example:
        >>> _ = db.topic("calls").add_group("support"), db.topic("calls").publish("help")
        >>> db.topic("calls").groups()["support"].waiting
        1
    """

    backlog: int
    waiting: int
    held: int
    delayed: int
    dead: int
    oldest_age: float | None


@dataclass(frozen=True)
class TopicStatus:
    """A topic as the cluster has it.

    Attributes:
        messages: How many it keeps.
        delayed: How many further ones are not due yet.
        retention: The arguments of `Topic.retain`.
        groups: Its consumer groups by their names.

    Example:
        >>> db.topic("logs").retain(count=100)
        >>> db.topics()["logs"].retention
        {'count': 100, 'age': None, 'until_acked': False}
    """

    messages: int
    delayed: int
    retention: dict[str, Any]
    groups: dict[Any, GroupStatus]


def topics_of(like: Key, outcome: Outcome) -> dict[Any, TopicStatus]:
    """Return the topics of an outcome, with names of the type of `like`."""
    return {
        key_like(like, name): TopicStatus(
            messages,
            delayed,
            {"count": count or None, "age": age_ms / 1000 or None, "until_acked": until_acked},
            {key_like(like, group): GroupStatus(*counts) for group, *counts in groups},
        )
        for name, messages, delayed, count, age_ms, until_acked, groups in outcome.value
    }
