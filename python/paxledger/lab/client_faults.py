"""Faults of clients, as actions of a schedule, and the faults that a check draws from its seed."""

from __future__ import annotations

import itertools
import shlex
from collections.abc import Collection, Iterable, Iterator, Sequence
from random import Random
from typing import Any, NamedTuple

from paxledger.check_runner.strikes import LOSE_REQUEST, LOSSES, STALL
from paxledger.lab.schedule import CLIENT_FAULTS, Action, at, parse

# The names of faults of nodes, with their actions.
NODE_FAULTS = {"kill_node": "kill", "pause_node": "pause", "partition": "isolate"}
KINDS = (*CLIENT_FAULTS, *NODE_FAULTS)
# The names of faults of the ZeroMQ front, with their actions. Only a cluster with one has them.
FRONT_FAULTS = {"kill_zeromq": "kill zeromq", "pause_zeromq": "pause zeromq"}
# The names of faults of the whole cluster, with their seconds.
CLUSTER_FAULTS = {"lag_follower": 0.4, "lose_majority": 0.8}
# By default these are tried too, but a check can be ok without them.
OPTIONAL_KINDS = (STALL, LOSE_REQUEST, *CLUSTER_FAULTS)

_DURATION_S = 0.3
_WORKER_FAULTS_PER_S = 2.5  # for each worker
_LOST_REQUESTS_PER_S = 1.0  # for each worker
_NODE_FAULT_EVERY_S = 2.5
_FRONT_FAULT_EVERY_S = 4.0  # The locks of a killed front keep its successor waiting for 3 s.
_CLUSTER_FAULT_EVERY_S = {"lag_follower": 5.0, "lose_majority": 10.0}
_SHORT_CHECK_S = 5.0  # A shorter check has shorter faults of the cluster, so that it stays short.
_CALLS_MAX = 12


class ClientFault(NamedTuple):
    """An action such as "pause_client transfer-2 --call=3".

    Attributes:
        who: A worker, a role or a workload; empty for any.
        call: It strikes at this call from its time on, counted from 1.
        line: Only calls in this line of the source count; 0 for all.
        inside: It strikes when the request is sent, and not before the call.
        request: It strikes at this request of a run of a command, counted from 1; 0 for any.
    """

    kind: str
    who: str = ""
    duration: float = _DURATION_S
    call: int = 1
    line: int = 0
    inside: bool = False
    request: int = 0

    @classmethod
    def of(cls, action: Action, known: Collection[str] | None = None) -> ClientFault | None:
        """Return None for any other action. Raises ValueError, also if `who` is not `known`."""
        if not isinstance(action.action, str):
            return None
        words = parse(action.action)
        if words.name not in (*CLIENT_FAULTS, STALL, LOSE_REQUEST):
            return None
        kind, names, options = words.name, words.arguments, words.keywords()
        types = {"call": int, "line": int, "inside": bool, "request": int}
        if len(names) > 1 or any(type(v) is not types.get(k) for k, v in options.items()):
            usage = "[WHO] [--call=N] [--line=N] [--request=N] [--inside]"
            raise ValueError(f"{action.action!r}: use {kind} {usage}")
        if names and known is not None and names[0] not in known:
            raise ValueError(f"{action.action!r}: there is no {names[0]!r}, only {sorted(known)}")
        return cls(kind, "".join(names), action.duration or _DURATION_S, **options)

    def at(self, time: float) -> Action:
        """Return it as an action."""
        words = [self.kind]
        if self.who:
            words.append(shlex.quote(self.who))
        if self.call != 1:
            words.append(f"--call={self.call}")
        if self.line:
            words.append(f"--line={self.line}")
        if self.request:
            words.append(f"--request={self.request}")
        if self.inside:
            words.append("--inside")
        text = " ".join(words)
        duration = None if self.kind in LOSSES else self.duration
        return at(round(time, 3), text, duration=duration)


def cluster_fault_of(action: Action) -> str | None:
    """Return the name of a fault of the whole cluster, or else None. Raises ValueError."""
    if not isinstance(action.action, str):
        return None
    kind, arguments, options = parse(action.action)
    if kind not in CLUSTER_FAULTS:
        return None
    if arguments or options:
        raise ValueError(f"{action.action!r}: {kind} takes no arguments")
    return kind


class Planned(NamedTuple):
    """One fault of a check. `request` is the name or the action by which the user asked for it."""

    action: Action
    request: str


def split(faults: Any, possible: Sequence[str]) -> tuple[list[str], list[Action]]:
    """Return the names and the actions of the argument `faults`."""
    if faults is None:
        return list(possible), []
    if isinstance(faults, (str, Action)):
        faults = [faults]
    if not isinstance(faults, Iterable):
        raise TypeError(f"faults must be names or a schedule, not {faults!r:.60}; [] is none")
    listed = list(faults)
    names = [each for each in listed if not isinstance(each, Action)]
    known = (*KINDS, *OPTIONAL_KINDS, *FRONT_FAULTS)
    actions = [each for each in listed if isinstance(each, Action)]
    for name in (*names, *filter(None, map(cluster_fault_of, actions))):
        if name not in known:
            raise ValueError(f"unknown fault: {name!r}; use {', '.join(known)}, or lab.at(…)")
        if name not in possible:
            raise ValueError(f"this cluster cannot have {name!r}, only {', '.join(possible)}")
    return list(dict.fromkeys(names)), actions


def plan(
    names: Sequence[str], actions: Sequence[Action], workers: list[str], duration: float, seed: int
) -> list[Planned]:
    """Return the single faults of a run, in the order of their times."""
    planned = [
        *_draw_client_faults([n for n in names if n in CLIENT_FAULTS], workers, duration, seed),
        *_draw_node_faults([n for n in names if n in NODE_FAULTS], duration, seed),
        *_draw_front_faults([n for n in names if n in FRONT_FAULTS], duration, seed),
        *_draw_cluster_faults([n for n in names if n in CLUSTER_FAULTS], duration, seed),
        *(_draw_lost_requests(len(workers), duration, seed) if LOSE_REQUEST in names else ()),
    ]
    for action in actions:
        times = itertools.count(action.time, action.interval) if action.interval else [action.time]
        for time in times:
            if time > min(duration, action.until + 1e-9):
                break
            planned.append(Planned(at(time, action.action, duration=action.duration), str(action)))
    return sorted(planned, key=lambda each: each.action.time)


def _shuffled_rounds(kinds: list[str], random: Random) -> Iterator[str]:
    """Yield all kinds in a random order, again and again."""
    while kinds:
        yield from random.sample(kinds, len(kinds))


def _draw_client_faults(
    kinds: list[str], workers: list[str], duration: float, seed: int
) -> Iterator[Planned]:
    random = Random(f"{seed}/clients")
    step = 1 / (_WORKER_FAULTS_PER_S * min(len(workers), 6))
    for number, kind in enumerate(_shuffled_rounds(kinds, random)):
        if (time := 0.1 + (number + random.random()) * step) >= duration:
            return
        seconds = round(random.uniform(0.03, 0.2), 3)
        call = random.randint(1, _CALLS_MAX // 3 if kind == "lose_reply" else _CALLS_MAX)
        inside = kind != "lose_reply" and random.random() < 0.25
        fault = ClientFault(kind, random.choice(workers), seconds, call, 0, inside)
        yield Planned(fault.at(time), kind)


def _draw_lost_requests(workers: int, duration: float, seed: int) -> Iterator[Planned]:
    """Name no worker, because only those that run a function can lose a request."""
    random = Random(f"{seed}/requests")
    step = 1 / (_LOST_REQUESTS_PER_S * min(workers, 6))
    for number in itertools.count():
        if (time := 0.1 + (number + random.random()) * step) >= duration:
            return
        fault = ClientFault(LOSE_REQUEST, call=random.randint(1, _CALLS_MAX // 3))
        yield Planned(fault.at(time), LOSE_REQUEST)


def _draw_node_faults(kinds: list[str], duration: float, seed: int) -> Iterator[Planned]:
    """Yield each kind at least once. The faults never overlap, so that a majority keeps running."""
    random = Random(f"{seed}/nodes")
    count = max(len(kinds), int(duration / _NODE_FAULT_EVERY_S))
    for number, kind in zip(range(count), _shuffled_rounds(kinds, random), strict=False):
        share = duration / count
        time = round((number + random.uniform(0.3, 0.6)) * share, 3)
        text = f"{NODE_FAULTS[kind]} {random.choice(['leader', 'leader', 'follower'])}"
        yield Planned(at(time, text, duration=max(0.001, round(min(0.7, share * 0.4), 3))), kind)


def _draw_front_faults(kinds: list[str], duration: float, seed: int) -> Iterator[Planned]:
    """Yield each kind at least once."""
    random = Random(f"{seed}/front")
    count = max(len(kinds), int(duration / _FRONT_FAULT_EVERY_S))
    for number, kind in zip(range(count), _shuffled_rounds(kinds, random), strict=False):
        time = round((number + random.uniform(0.1, 0.8)) * duration / count, 3)
        seconds = round(random.uniform(0.05, 0.3), 3)
        yield Planned(at(time, FRONT_FAULTS[kind], duration=seconds), kind)


def _draw_cluster_faults(kinds: list[str], duration: float, seed: int) -> Iterator[Planned]:
    """Yield each kind at least once. A lag comes early, while all clients use the first node."""
    random = Random(f"{seed}/cluster")
    scale = min(1.0, max(0.4, duration / _SHORT_CHECK_S))
    for kind in kinds:
        count = max(1, int(duration / _CLUSTER_FAULT_EVERY_S[kind]))
        phase = (0.03, 0.06) if kind == "lag_follower" else (0.2, 0.3)
        for number in range(count):
            time = round((number + random.uniform(*phase)) * duration / count, 3)
            yield Planned(at(time, kind, duration=round(CLUSTER_FAULTS[kind] * scale, 3)), kind)
