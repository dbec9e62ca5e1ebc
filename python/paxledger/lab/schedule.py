"""Schedules: what to do to a cluster, and when.

An `Action` is data: a time, and a text such as "kill leader" or a function. The `Player` turns the
text into a call of the cluster's method of that name. It resolves roles such as "leader" only when
the action is due. It leaves all waiting to its caller and the cluster, so it serves both real and
simulated time.
"""

from __future__ import annotations

import contextlib
import heapq
import inspect
import itertools
import math
from collections.abc import Callable, Iterable, Iterator
from random import Random
from typing import Any, NamedTuple, Protocol

from pydantic import BaseModel, ConfigDict, Field, field_serializer, model_validator

from paxledger import _core
from paxledger.check_runner.strikes import LOSSES
from paxledger.cluster.faults import Fault
from paxledger.cluster.local import Cluster
from paxledger.errors import NoQuorum
from paxledger.lab.words import ACTIONS as ACTIONS
from paxledger.lab.words import CHECK_FAULTS as CHECK_FAULTS
from paxledger.lab.words import CLIENT_FAULTS as CLIENT_FAULTS
from paxledger.lab.words import FAULTS as FAULTS
from paxledger.lab.words import Words
from paxledger.lab.words import parse as parse

_OF_ONE_NODE = ("crash", "wipe", "lead", "disk_fault", "clock_fault")
_OF_THE_FRONT = ("kill", "pause", "resume", "stop", "start", "restart")
_LEADER_WAIT_S = 5.0


class Action(BaseModel):
    """Something to do at a given time. Made by `at` and `every`."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    time: float = Field(ge=0, allow_inf_nan=False)
    action: str | Callable[[Any], Any]
    duration: float | None = Field(default=None, gt=0)
    interval: float | None = Field(default=None, ge=0.001)
    until: float = math.inf

    @model_validator(mode="after")
    def _check(self) -> Action:
        if isinstance(self.action, str):
            words = parse(self.action)
            name = words.name
            if _core.is_link_fault(name):
                with _naming(self.action):
                    _core.LinkFault(*words)
            lasting = [n for n in (*FAULTS, *CLIENT_FAULTS, *CHECK_FAULTS) if n not in LOSSES]
            if self.duration is not None and name not in lasting:
                raise ValueError(f"{name!r} has no duration; only {', '.join(lasting)} have one")
        return self

    @field_serializer("action")
    def _name(self, action: Any) -> str:
        return action if isinstance(action, str) else getattr(action, "__name__", repr(action))

    def __str__(self) -> str:
        return f"{self._name(self.action)!r} at {self.time:g} s"


def at(time: float, action: str | Callable[[Any], Any], *, duration: float | None = None) -> Action:
    """Do something once.

    Args:
        time: Seconds since the start of the experiment.
        action: A method of the cluster with its arguments, as in `paxledger fault`:
            "kill leader", "cut 1 2 --one-way", "delay 1 2 50ms", "partition 1,2 3,4,5". A node is
            an id, "leader", "follower" or "random". Faults also take "all" or a site, as
            in "drop all 10%" and "kill tokyo". "drop 2 100% --above 1400B" loses only large
            messages, "lead 3" moves the lead, and "kill zeromq" and "pause zeromq" strike the
            ZeroMQ front. Or a function that takes the cluster.
            Or a fault of a client: "kill_client", "pause_client", "cut_client" or "lose_reply",
            with the name of a workload, a role or a worker, or else for a random one.
            `check` also takes "stall_client", "lose_request", "lose_majority" and "lag_follower".
        duration: Seconds after which the fault is undone.

    Example:
        >>> at(2, "kill leader", duration=1.5).action
        'kill leader'
    """
    return Action(time=time, action=action, duration=duration)


def every(
    interval: float,
    action: str | Callable[[Any], Any],
    *,
    duration: float | None = None,
    start: float | None = None,
    until: float = math.inf,
) -> Action:
    """Do something repeatedly.

    If the action waits for a leader in vain, the repetitions that were due meanwhile are skipped.

    Args:
        interval: Seconds between two times.
        action: See `at`.
        duration: See `at`.
        start: The first time; by default `interval`.
        until: The last possible time.

    Example:
        >>> every(5, "cut 1 2", duration=1).time
        5.0
    """
    first = interval if start is None else start
    return Action(time=first, action=action, duration=duration, interval=interval, until=until)


def actions_within(schedule: Action | Iterable[Action], duration: float) -> list[Action]:
    """Return a schedule as a list. Raises ValueError if the run ends before an action is due."""
    actions = [schedule] if isinstance(schedule, Action) else list(schedule)
    for action in actions:
        if isinstance(action, Action) and action.time >= duration:
            raise ValueError(
                f"{action} would never happen, because the run ends at {duration:g} s; "
                "give it an earlier time, or the run a longer duration"
            )
    return actions


def can_disturb_links(cluster: Any) -> bool:
    """Return whether a live or simulated cluster takes faults of its links."""
    if not isinstance(cluster, Cluster):
        return True
    return bool(_core.read_configuration(cluster._address)["fault_injection"])


class Clients(Protocol):
    """The clients that the actions of a schedule can break."""

    def takes(self, action: Action) -> bool:
        """Return whether it is a fault of a client. Raises ValueError."""

    def strike(self, action: Action) -> tuple[float, Callable[[], None]]:
        """Inject such a fault. Return its duration, and what undoes it."""


class _Entry(NamedTuple):
    time: float
    number: int  # keeps entries of the same time in order
    perform: Callable[[], None]
    ends_fault: bool


class Player:
    """Performs the actions of a schedule on a live or simulated cluster.

    The caller waits until `due()`, and then calls `perform_next()`.

    Attributes:
        failures: What could not be done, and why.
        performed: When each action has last succeeded, by its `id`.
        moves: For each "lead" that succeeded: when it began, when the node led, and the node.
    """

    def __init__(
        self, cluster: Any, random: Random, now: Callable[[], float], clients: Clients | None = None
    ) -> None:
        self._cluster = cluster
        self._clients = clients
        self._random = random
        self._now = now
        self._agenda: list[_Entry] = []
        self._lasting: list[tuple[Action, Fault]] = []  # the faults without a duration
        self._numbers = itertools.count()
        self._gave_up: dict[int, float] = {}  # When each action has last found no leader, by `id`.
        self._first_done: dict[int, float] = {}  # When each action has first succeeded, by `id`.
        self._first_failure: dict[int, str] = {}
        self.failures: list[str] = []
        self.performed: dict[int, float] = {}
        self.moves: list[tuple[float, float, int]] = []

    def add(self, schedule: Action | Iterable[Action]) -> list[Action]:
        """Add actions to the agenda, and return them as a list.

        Raises:
            ValueError: The cluster cannot perform an action, or an argument is missing or unclear.
        """
        actions = [schedule] if isinstance(schedule, Action) else list(schedule)
        for action in actions:
            if not isinstance(action, Action):
                raise TypeError(f"expected lab.at(…) or lab.every(…), not {action!r}")
            is_client_fault = self._clients is not None and self._clients.takes(action)
            if isinstance(action.action, str) and not is_client_fault:
                with _naming(action.action):
                    self._check(parse(action.action))
        for action in actions:
            self._plan(action.time, action)
        return actions

    def due(self) -> float:
        """Return the time of the next action, or infinity."""
        return self._agenda[0].time if self._agenda else math.inf

    def missed(self, actions: Iterable[Action]) -> list[str]:
        """Return a sentence for each of these actions that has not succeeded once."""
        return [
            self._first_failure.get(id(action), f"{action} has not happened")
            for action in actions
            if id(action) not in self._first_done
        ]

    def perform_next(self) -> None:
        """Perform the next action."""
        heapq.heappop(self._agenda).perform()

    def end_faults(self, *, lasting_too: bool = False) -> None:
        """Drop the agenda, and undo the faults that have a duration, or all of the schedule."""
        agenda, self._agenda = sorted(self._agenda), []
        for entry in agenda:
            if entry.ends_fault:
                entry.perform()
        if lasting_too:
            for action, fault in self._lasting:
                self._try(action, fault.undo)

    def wait_for_leader(self) -> int:
        """Return the leader, for an action that needs it.

        Later actions wait meanwhile. But faults still end on time, because one of them may be the
        reason why there is no leader.

        Raises:
            NoQuorum: There is no leader in time.
        """
        limit = self._now() + _LEADER_WAIT_S
        for end in sorted(each for each in self._agenda if each.ends_fault and each.time <= limit):
            try:
                return int(self._cluster.wait_for_leader(max(end.time - self._now(), 0)))
            except NoQuorum:
                if self._now() + 1e-9 < end.time:  # A simulation has ended before that time.
                    raise
            self._agenda.remove(end)
            heapq.heapify(self._agenda)
            end.perform()
        return int(self._cluster.wait_for_leader(_LEADER_WAIT_S))

    def _at(self, time: float, perform: Callable[[], None], *, ends_fault: bool = False) -> None:
        heapq.heappush(self._agenda, _Entry(time, next(self._numbers), perform, ends_fault))

    def _plan(self, time: float, action: Action) -> None:
        def perform() -> None:
            if action.interval is not None and time + action.interval <= action.until + 1e-9:
                self._plan(time + action.interval, action)
            # Each further wait would put the schedule further behind.
            if time < self._gave_up.get(id(action), 0.0) <= self._now():
                self.failures.append(f"{action} was skipped at {time:g} s: there was no leader")
            else:
                self._try(action, lambda: self._perform(action))

        self._at(time, perform)

    def _perform(self, action: Action) -> None:
        if self._clients is not None and self._clients.takes(action):
            duration, undo = self._clients.strike(action)
            self._end_after(duration, action, undo)
        elif (fault := self._call(action.action)) is not None and action.duration is not None:
            self._end_after(action.duration, action, lambda: fault.undo())
        elif isinstance(fault, Fault):
            self._lasting.append((action, fault))
        self.performed[id(action)] = self._now()
        self._first_done.setdefault(id(action), self._now())

    def _end_after(self, duration: float, action: Action, undo: Callable[[], None]) -> None:
        self._at(self._now() + duration, lambda: self._try(action, undo), ends_fault=True)

    def _try(self, action: Action, perform: Callable[[], Any]) -> Any:
        try:
            return perform()
        except Exception as failure:
            if isinstance(failure, NoQuorum):
                self._gave_up[id(action)] = self._now()
            self.failures.append(f"{action} failed: {type(failure).__name__}: {failure}")
            self._first_failure.setdefault(id(action), self.failures[-1])
            return None

    # --- actions given as text

    def _names(self) -> _core.NodeNames:
        names: _core.NodeNames = self._cluster._names(self.wait_for_leader, self._random.choice)
        return names

    def _bind(self, words: Words) -> inspect.BoundArguments:
        """Return the arguments for the method that performs an action. Raises ValueError."""
        if words.name in CHECK_FAULTS:
            raise ValueError("only lab.check has this fault")
        method = getattr(self._cluster, words.name, None)
        if method is None:
            raise ValueError(f"this cluster has no {words.name!r}")
        try:
            return inspect.signature(method).bind(*words.values(), **words.keywords())
        except TypeError as failure:
            raise ValueError(str(failure)) from None

    def _check(self, words: Words) -> None:
        if not _core.is_link_fault(words.name):
            if (node := self._bind(words).arguments.get("node")) is not None:
                self._check_node(words.name, str(node))
            return
        for name in _core.LinkFault(*words).node_names():
            self._check_node(words.name, name)
        if not can_disturb_links(self._cluster):
            raise ValueError(
                "this cluster takes no faults of links; "
                "set `fault_injection: true` in its cluster.yaml, and restart it"
            )

    def _check_node(self, action: str, name: str) -> None:
        if not self._cluster._names_front(name):
            self._names().check(name, single=action in _OF_ONE_NODE)
        elif action not in _OF_THE_FRONT:
            raise ValueError(f"the front takes only {', '.join(_OF_THE_FRONT)}")

    def _call(self, action: str | Callable[[Any], Any]) -> Any:
        if not isinstance(action, str):
            return action(self._cluster)
        words = parse(action)
        if words.name == "reconnect":
            return self._cluster._reconnect(words.arguments, words.options, self._names())
        if _core.is_link_fault(words.name):
            return self._cluster._disturb(*words, self._names())
        bound = self._bind(words)
        node = bound.arguments.get("node")
        if node is not None and not self._cluster._names_front(node):
            node = bound.arguments["node"] = self._names().resolve(str(node))[0]
        if words.name == "stop" and node is not None:
            # Unlike `stop`, this returns the fault, which an interrupt must undo.
            return self._cluster._halt("stop", node)
        start = self._now()
        outcome = getattr(self._cluster, words.name)(*bound.args, **bound.kwargs)
        if words.name == "lead":
            self.moves.append((start, self._now(), self._cluster._id(node)))
        return outcome


@contextlib.contextmanager
def _naming(action: str) -> Iterator[None]:
    """Put the text of an action before the reason for which it is refused."""
    try:
        yield
    except ValueError as refusal:
        raise ValueError(f"{action!r}: {refusal}") from None
