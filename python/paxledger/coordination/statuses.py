"""Topics, groups and subscribers with their counts."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Any, TypeVar

from paxledger import display
from paxledger.transport.arguments import Key, key_like
from paxledger.transport.calls import Outcome

S = TypeVar("S")


class Statuses(dict[Any, S]):
    """A dictionary of statuses by their names, which a notebook shows as a table."""

    def __init__(self, what: str = "name", items: Iterable[tuple[Any, S]] = ()) -> None:
        super().__init__(items)
        self._what = what

    def _repr_html_(self) -> str:
        if not self:
            return display.text(f"no {self._what}s")
        columns = vars(next(iter(self.values())))
        rows = ([_cell(name), *map(_cell, vars(each).values())] for name, each in self.items())
        return display.page("", display.html_table([self._what, *columns], rows))


def _cell(value: object) -> str:
    if isinstance(value, Statuses):
        return ", ".join(map(_cell, value))
    if isinstance(value, dict):
        return ", ".join(f"{name}={each}" for name, each in value.items() if each)
    if isinstance(value, float):
        return f"{value:,.1f} s"
    if isinstance(value, str):  # A name may have bytes that are not UTF-8.
        return value.encode(errors="backslashreplace").decode()
    return "" if value is None else str(value)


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
        is_blocked: Whether it gets no new messages, because too many retries and dead letters wait.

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
    is_blocked: bool = False


@dataclass(frozen=True)
class SubscriberStatus:
    """How far a named subscriber has read.

    Attributes:
        place: A revision. The subscriber gets the messages with higher numbers.
        lag: The number of those messages that the topic still keeps.
        lag_is_exact: False if further ones are only in the history.
        age: Seconds since its next message was published; None without one, or if that is unknown.
        reader: The "host:pid" of the program that reads as this subscriber; empty if none does.
        waiting: The number of further programs that wait for the name.
        pruning: "safe"; "near" if the pruning of the history is about to reach its next message;
            "overtaken" if messages may be gone, so that its reader gets Pruned; or "unknown" while
            the nodes cannot read their history, as on full disks.

    Example:
        >>> _ = db.topic("scans").add_subscriber("archive"), db.topic("scans").publish("one")
        >>> db.topic("scans").subscribers()["archive"].lag
        1
    """

    place: int
    lag: int
    lag_is_exact: bool
    age: float | None
    reader: str
    waiting: int
    pruning: str


@dataclass(frozen=True)
class TopicStatus:
    """A topic as the cluster has it.

    Attributes:
        messages: How many it keeps.
        delayed: How many further ones are not due yet.
        retention: The arguments of `Topic.retain`.
        groups: Its consumer groups by their names.
        subscribers: Its named subscribers by their names.
        bytes: The size of the messages that it keeps.
        lost: How many messages its retention has deleted before a group had acknowledged them.
        is_default: Whether it has the default retention. `retention` then has no rule.

    Example:
        >>> db.topic("logs").retain(count=100)
        >>> db.topics()["logs"].retention
        {'count': 100, 'age': None, 'until_acked': False}
    """

    messages: int
    delayed: int
    retention: dict[str, Any]
    groups: dict[Any, GroupStatus]
    subscribers: dict[Any, SubscriberStatus] = field(default_factory=lambda: Statuses("subscriber"))
    bytes: int = 0
    lost: int = 0
    is_default: bool = False


def topics_of(like: Key, outcome: Outcome) -> Statuses[TopicStatus]:
    """Return the topics of an outcome without their subscribers. Names have the type of `like`."""
    topics: Statuses[TopicStatus] = Statuses("topic")
    for name, messages, delayed, count, age_ms, until_acked, groups, *rest in outcome.value:
        named = ((key_like(like, group), GroupStatus(*counts)) for group, *counts in groups)
        topics[key_like(like, name)] = TopicStatus(
            messages,
            delayed,
            {"count": count or None, "age": age_ms / 1000 or None, "until_acked": until_acked},
            Statuses("group", named),
            Statuses("subscriber"),
            *rest,
        )
    return topics


def subscribers_of(like: Key, outcome: Outcome) -> dict[Any, Statuses[SubscriberStatus]]:
    """Return the subscribers of an outcome, by their topics."""
    topics: dict[Any, Statuses[SubscriberStatus]] = {}
    for topic, name, *fields in outcome.value:
        subscribers = topics.setdefault(key_like(like, topic), Statuses("subscriber"))
        subscribers[key_like(like, name)] = SubscriberStatus(*fields)
    return topics


def with_subscribers(
    like: Key, topics: dict[Any, TopicStatus], outcome: Outcome
) -> dict[Any, TopicStatus]:
    """Add the subscribers of an outcome to their topics."""
    for name, subscribers in subscribers_of(like, outcome).items():
        if name in topics:
            topics[name] = replace(topics[name], subscribers=subscribers)
    return topics
