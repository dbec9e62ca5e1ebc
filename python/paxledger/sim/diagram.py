"""Draws the diagram of a `World`."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from paxledger import diagram
from paxledger.sim.records import Event

if TYPE_CHECKING:
    from matplotlib.axes import Axes


def draw(
    world: Any,
    first: float,
    last: float,
    kinds: Iterable[str] | None,
    ax: Axes | None,
    title: str,
    **options: Any,
) -> Axes:
    """Draw the messages of a `World`; see `World.diagram`."""
    return diagram.draw(
        [*world.events.itertuples(), *_ends_of_pauses(world)],
        first,
        last,
        kinds=kinds,
        requests=world.requests,
        ax=ax,
        title=title,
        clock="simulated time",
        until=world.now,
        **{"nodes": world.ids, **options},
    )


def _ends_of_pauses(world: Any) -> list[Event]:
    """Return the events that the simulator omits: a pause with a duration ends without one."""
    ends = []
    for time, text, _ in world._simulation.faults():
        fault = json.loads(text)
        if fault["kind"] == "pause" and fault.get("duration_us"):
            end = time + fault["duration_us"] / 1e6
            ends.append(Event(end, "fault", fault["node"], 0, 0, "resume", "", 0, ""))
    return ends
