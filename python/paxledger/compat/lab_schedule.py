"""Schedules of the first release, such as `at(2).kill("leader", lasting=1) + at(4).heal()`."""

# ruff: noqa: D102  (the words are those of a cluster)

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partialmethod
from typing import Any

from paxledger.compat.renamed import warn
from paxledger.transport.connection import whole

Node = int | str
Seconds = float | None

ROLES = ("leader", "follower", "random")
_SAVED = ("first", "interval", "until", "action", "arguments", "options", "lasting")


def number(value: Any, name: str, low: float = 0, high: float = 1e9) -> float:
    """Return a number within bounds. Raises TypeError and ValueError."""
    message = f"invalid {name}: expected a number from {low:g} to {high:g}, not {value!r}"
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise TypeError(message)
    if not low <= value <= high:
        raise ValueError(message)
    return float(value)


def word(value: Any, name: str, words: tuple[Any, ...]) -> Any:
    """Return one of some words. Raises ValueError."""
    if value not in words:
        raise ValueError(f"invalid {name}: expected one of {words}, not {value!r}")
    return value


@dataclass(frozen=True)
class Step:
    """One action, once or repeatedly. Its arguments are nodes, or tuples of nodes."""

    first: float
    action: str
    arguments: tuple[Any, ...] = ()
    options: Mapping[str, Any] = field(default_factory=dict)
    interval: Seconds = None
    until: Seconds = None
    lasting: Seconds = None
    function: Callable[[Any], object] | None = None

    def __post_init__(self) -> None:
        for name, least in (("first", 0), ("interval", 0.001), ("until", 0), ("lasting", 0.001)):
            if getattr(self, name) is not None:
                object.__setattr__(self, name, number(getattr(self, name), name, least))

    def times(self, duration: float) -> list[float]:
        if self.interval is None:
            return [self.first]
        last = duration if self.until is None else min(self.until, duration)
        count = math.floor((last - self.first) / self.interval + 1e-9) + 1
        times = (round(self.first + each * self.interval, 9) for each in range(count))
        return [time for time in times if time < duration]

    def nodes(self) -> Iterator[Node]:
        for each in self.arguments:
            yield from each if isinstance(each, tuple) else [each]

    def to_dict(self) -> dict[str, Any]:
        arguments = [list(each) if isinstance(each, tuple) else each for each in self.arguments]
        saved = {name: getattr(self, name) for name in _SAVED}
        return {**saved, "arguments": arguments, "options": dict(self.options)}

    def __repr__(self) -> str:
        moment = f"at({self.first})"
        if self.interval is not None:
            until = "" if self.until is None else f", until={self.until}"
            start = "" if self.first == self.interval else f", start={self.first}"
            moment = f"every({self.interval}{until}{start})"
        options = {**self.options, "lasting": self.lasting}
        words = list(map(repr, self.to_dict()["arguments"]))
        words += [f"{name}={value!r}" for name, value in options.items() if value is not None]
        return f"{moment}.{self.action}({', '.join(words)})"


class Schedule:
    """Steps; `+` joins schedules."""

    def __init__(self, steps: Iterable[Step | Schedule] = ()) -> None:
        self.steps: tuple[Step, ...] = ()
        for each in steps:
            if not isinstance(each, Step | Schedule):
                raise TypeError(f"expected a schedule such as at(2.0).heal(), not {each!r}")
            self.steps += each.steps if isinstance(each, Schedule) else (each,)

    @classmethod
    def of(cls, source: Step | Iterable[Step | Schedule] | None) -> Schedule:
        return cls([source] if isinstance(source, Step) else source or ())

    @classmethod
    def from_list(cls, steps: Iterable[Mapping[str, Any]]) -> Schedule:
        def step(saved: Mapping[str, Any]) -> Step:
            members = {name: saved[name] for name in _SAVED}
            nodes = (tuple(each) if isinstance(each, list) else each for each in saved["arguments"])
            return Step(**members | {"arguments": tuple(nodes)})

        return cls(map(step, steps))

    def to_list(self) -> list[dict[str, Any]]:
        return [step.to_dict() for step in self]

    def planned(self, duration: float) -> list[tuple[float, Step]]:
        steps = [(time, step) for step in self for time in step.times(duration)]
        return sorted(steps, key=lambda each: each[0])

    def check(self, ids: Iterable[int], duration: float) -> None:
        known = sorted(ids)
        for step in self:
            for node in step.nodes():
                if isinstance(node, int) and node not in known:
                    names = ", ".join(map(str, known))
                    raise ValueError(f"{step!r} names node {node}; the cluster has {names}")
            if step.first >= duration or not step.times(duration):
                raise ValueError(f"{step!r} never happens: the experiment lasts {duration:g} s")

    def __add__(self, other: Iterable[Step | Schedule]) -> Schedule:
        return Schedule([self, *other])

    def __radd__(self, other: Iterable[Step | Schedule]) -> Schedule:
        return Schedule([*other, self])

    def __len__(self) -> int:
        return len(self.steps)

    def __iter__(self) -> Iterator[Step]:
        return iter(self.steps)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Schedule) and self.steps == other.steps

    def __hash__(self) -> int:
        return hash(repr(self))

    def __repr__(self) -> str:
        return " + ".join(map(repr, self)) or "Schedule()"


def _node(node: Any) -> Any:
    return word(node, "node", ROLES) if isinstance(node, str) else whole(node, "node", 1, 1 << 16)


def _group(group: Any) -> tuple[Node, ...]:
    nodes = (group,) if isinstance(group, int | str) else tuple(group)
    if not nodes:
        raise ValueError("a group of a partition is empty")
    return nodes if nodes == ("rest",) else tuple(map(_node, nodes))


class Moment:
    """A time, or several; each method returns the schedule that does something then."""

    def __init__(self, first: float, interval: Seconds = None, until: Seconds = None) -> None:
        self._when = Step(number(first, "time"), "", interval=interval, until=until)

    def _make(self, **members: Any) -> Schedule:
        return Schedule([Step(**vars(self._when) | members)])

    def _step(self, action: str, *nodes: Any, lasting: Seconds = None, **options: Any) -> Schedule:
        nodes = tuple(map(_group if action == "partition" else _node, nodes))
        if len(nodes) == 2 and isinstance(nodes[0], int) and nodes[0] == nodes[1]:
            raise ValueError(f"a link needs two different nodes, not {nodes[0]} and {nodes[1]}")
        if action != "isolate" and not isinstance(options.get("one_way", False), bool):
            raise TypeError(f"invalid one_way: expected True or False, not {options['one_way']!r}")
        given = {
            k: value for k, value in options.items() if value is not None and value is not False
        }
        return self._make(action=action, arguments=nodes, options=given, lasting=lasting)

    def _order(self, action: str, node: Node) -> Schedule:
        return self._step(action, node)

    def _halt(self, action: str, node: Node, *, lasting: Seconds = None) -> Schedule:
        return self._step(action, node, lasting=lasting)

    def _disturb(
        self, action: str, a: Node, b: Node, probability: float, *, one_way: bool = False,
        lasting: Seconds = None,
    ) -> Schedule:  # fmt: skip
        probability = number(probability, "probability", 1e-9, 1)
        return self._step(action, a, b, probability=probability, one_way=one_way, lasting=lasting)

    fix_node = partialmethod(_order, "fix_node")
    resume = partialmethod(_order, "resume")
    restart = partialmethod(_order, "restart")
    wipe = partialmethod(_order, "wipe")
    kill = partialmethod(_halt, "kill")
    fail_node = partialmethod(_halt, "fail_node")
    pause = partialmethod(_halt, "pause")
    stop = partialmethod(_halt, "stop")
    drop = partialmethod(_disturb, "drop")
    duplicate = partialmethod(_disturb, "duplicate")
    reorder = partialmethod(_disturb, "reorder")

    def start(self, node: Node, *, rejoin: bool = False) -> Schedule:
        return self._step("start", node, rejoin=rejoin)

    def fail_link(
        self, a: Node, b: Node, *, one_way: bool = False, lasting: Seconds = None
    ) -> Schedule:
        return self._step("fail_link", a, b, one_way=one_way, lasting=lasting)

    def fix_link(self, a: Node, b: Node, *, one_way: bool = False) -> Schedule:
        return self._step("fix_link", a, b, one_way=one_way)

    def partition(self, *groups: Any, one_way: bool = False, lasting: Seconds = None) -> Schedule:
        listed = list(map(_group, groups))
        if len(listed) < 2 or listed.count(("rest",)) > 1:
            raise ValueError('a partition needs two groups or more, and at most one "rest"')
        return self._step("partition", *listed, one_way=one_way, lasting=lasting)

    def isolate(
        self, node: Node, *, one_way: str | None = None, lasting: Seconds = None
    ) -> Schedule:
        word(one_way, "one_way", ("in", "out", None))
        return self._step("isolate", node, one_way=one_way, lasting=lasting)

    def delay(
        self, a: Node, b: Node, seconds: float, *, jitter: float = 0.0, one_way: bool = False,
        lasting: Seconds = None,
    ) -> Schedule:  # fmt: skip
        times = {"seconds": number(seconds, "delay"), "jitter": number(jitter, "jitter") or None}
        return self._step("delay", a, b, **times, one_way=one_way, lasting=lasting)

    def heal(self) -> Schedule:
        return self._step("heal")

    def call(self, function: Callable[[Any], object], name: str | None = None) -> Schedule:
        if not callable(function):
            raise TypeError(f"expected a function that takes the cluster, not {function!r}")
        name = name or getattr(function, "__name__", "function")
        return self._make(action="call", arguments=(name,), function=function)


def at(_: object, time: float) -> Moment:
    """Serve `at` without an action."""
    warn("at(time).action(…)", 'at(time, "action …", duration=)')
    return Moment(time)


def every(_: object, interval: float, until: Seconds = None, *, start: Seconds = None) -> Moment:
    """Serve `every` without an action."""
    warn("every(interval).action(…)", 'every(interval, "action …", duration=)')
    return Moment(interval if start is None else start, interval, until)
