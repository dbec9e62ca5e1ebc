"""Breaks the nodes and the ZeroMQ front of a check, in a thread, for that can block for seconds.

Two faults need the help of the workers, which learn of them through `conditions`:

- `lose_majority` cuts all links between the nodes. To outlast the clients' timeout would take too
  long, so the workers shorten the timeout of their requests meanwhile.
- `lag_follower` delays what the leader sends to one follower. A client may change its node at any
  time but seldom does, so the workers send their local reads to that follower meanwhile.
"""

from __future__ import annotations

import math
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from random import Random

from paxledger.check_runner.conditions import Conditions
from paxledger.cluster.faults import Fault
from paxledger.cluster.local import Cluster
from paxledger.lab.client_faults import (
    CLUSTER_FAULTS,
    FRONT_FAULTS,
    NODE_FAULTS,
    Planned,
    cluster_fault_of,
)
from paxledger.lab.schedule import Action, Player

_TICK_S = 0.005
_LAG_S = 0.2  # below the election timeout, so that the follower keeps its leader
_NOTICE_S = 0.05  # The workers learn of an outage this long before it begins.
_TRIES_MAX = 3


class NodeFaults:
    """Performs the planned faults of nodes. It is also the `Clients` of its own `Player`.

    Attributes:
        conditions: What the workers must know at present.
        may_draw: Whether the program has started, so that drawn faults can affect it.
        lagging: The follower of each fault that let one lag.
        extra_seconds: The time that the drawn faults of the whole cluster have taken.
    """

    def __init__(
        self, cluster: Cluster, planned: Sequence[Planned], seed: int, now: Callable[[], float]
    ) -> None:
        self._cluster = cluster
        self._now = now
        self.planned = planned
        drawn = (*NODE_FAULTS, *FRONT_FAULTS, *CLUSTER_FAULTS)
        self._drawn = deque(each for each in planned if each.request in drawn)
        self.player = Player(cluster, Random(f"{seed}/schedule"), now, self)
        self.player.add(each.action for each in planned if each not in self._drawn)
        self.conditions = Conditions()
        self.may_draw = False
        self.lagging: dict[Fault, int] = {}
        self.extra_seconds = 0.0
        self._calm_from = 0.0
        self._tries = 0

    def performed(self) -> list[Planned]:
        """Return the faults that have struck."""
        return [each for each in self.planned if id(each.action) in self.player.performed]

    @property
    def is_busy(self) -> bool:
        """Whether a drawn fault of the whole cluster needs more time to show its effect."""
        return self._now() < self._calm_from and self.conditions.is_disturbed

    def run(self, healing: threading.Event) -> None:
        """Run until `healing` is set. A drawn fault waits until the one before is undone."""
        while not healing.wait(_TICK_S):
            now = self._now()
            if self.player.due() <= now:
                self.player.perform_next()
            elif self.may_draw and self._next_draw() <= now:
                self._perform_drawn()
        self.conditions = Conditions()

    def _next_draw(self) -> float:
        return max(self._drawn[0].action.time, self._calm_from) if self._drawn else math.inf

    def _perform_drawn(self) -> None:
        action, request = self._drawn[0]
        start = self._now()
        self._calm_from = math.inf
        self.player.add(action)
        self.player.perform_next()
        self._calm_from = self._now() + (action.duration or 0)
        if request in CLUSTER_FAULTS:
            self.extra_seconds += self._calm_from - start
            self._tries += 1
        if id(action) in self.player.performed or self._tries == _TRIES_MAX:
            self._drawn.popleft()
            self._tries = 0

    # --- for the player

    def takes(self, action: Action) -> bool:
        """Return whether it is a fault of the whole cluster. Raises ValueError."""
        return cluster_fault_of(action) is not None

    def strike(self, action: Action) -> tuple[float, Callable[[], None]]:
        """Inject such a fault. Return its duration, and what undoes it."""
        kind = cluster_fault_of(action)
        assert kind is not None
        duration = action.duration or CLUSTER_FAULTS[kind]
        undo = self._lose_majority(duration) if kind == "lose_majority" else self._lag_follower()
        return duration, undo

    def _lose_majority(self, duration: float) -> Callable[[], None]:
        self.conditions = self.conditions._replace(outage_until=time.monotonic() + duration)
        time.sleep(_NOTICE_S)
        fault = self._cluster.partition(*([node] for node in self._cluster.ids))
        self.conditions = self.conditions._replace(outage_until=time.monotonic() + duration)
        return fault.undo

    def _lag_follower(self) -> Callable[[], None]:
        leader = self.player.wait_for_leader()
        states = self._cluster._states()
        # Clients begin with the first node, so their writes seldom wait for the last one.
        *_, follower = (node for node in states if node != leader and states[node] == "running")
        fault = self._cluster.delay(leader, follower, _LAG_S, one_way=True)
        self.lagging[fault] = follower
        self.conditions = self.conditions._replace(lagging=self._cluster.ids.index(follower))

        def undo() -> None:
            self.conditions = self.conditions._replace(lagging=None)
            fault.undo()

        return undo
