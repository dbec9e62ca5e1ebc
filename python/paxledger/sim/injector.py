"""Turns the faults of a `World` into those of the simulator (cpp/sim/faults/fault.hpp)."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from paxledger import _core
from paxledger.cluster.faults import Fault, Link, LinkEffect
from paxledger.sim.records import disturbance_of


class Injected(NamedTuple):
    """What an injector has done so far. It is never changed, so a world can go back to it."""

    faults: int = 0  # the number of injected faults
    links: Mapping[Link, LinkEffect] = {}  # the disturbed links
    stalling: frozenset[Link] = frozenset()  # the links with a wrong MTU


class Injector:
    """Injects faults into one simulation.

    Invariants:
        1. The random choices of a fault follow from the seed and the number of earlier faults.
        2. The simulation hears of a link only if its effect changes.
    """

    def __init__(self, simulation: _core.Simulation, seed: int) -> None:
        self._simulation = simulation
        self._seed = seed
        self.injected = Injected()

    def apply(self, kind: str, **members: Any) -> None:
        """Inject a fault now."""
        self.injected = self.injected._replace(faults=self.injected.faults + 1)
        draw = (self._seed * 0x9E3779B97F4A7C15 + self.injected.faults) % (1 << 63)
        self._simulation.apply(None, json.dumps({"kind": kind, "draw": draw, **members}))

    def set_links(
        self, effects: Mapping[Link, LinkEffect], reason: str, faults: Iterable[Fault]
    ) -> None:
        """Give links their new effects. `faults` are those in effect."""
        _, disturbed, stalled = self.injected
        before = {link: disturbed.get(link, LinkEffect()) for link in effects}
        for kind, block in (("cut", True), ("mend", False)):
            links = [
                link
                for link, effect in effects.items()
                if effect.block == block != before[link].block
            ]
            if links:
                self.apply(kind, links=links, label=reason)
        stalling = {
            link
            for fault in faults
            if fault.kind == "wrong_mtu"
            for link in fault._links
            if effects.get(link, LinkEffect()).drop_large
        }
        for link, effect in effects.items():
            disturbance, stalls = disturbance_of(effect), link in stalling
            if (disturbance, stalls) != (disturbance_of(before[link]), link in stalled):
                self.apply("disturb", links=[link], label=reason, stalls=stalls, **disturbance)
        after = {**disturbed, **effects}
        self.injected = self.injected._replace(
            links={link: effect for link, effect in after.items() if effect != LinkEffect()},
            stalling=stalled.difference(effects) | stalling,
        )

    def forget_links(self) -> None:
        """Note that the simulation has healed all links."""
        self.injected = self.injected._replace(links={})
