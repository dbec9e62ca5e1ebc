"""Draws how a program of the fault test sets up its socket."""

from __future__ import annotations

import random
from dataclasses import dataclass
from typing import Any

from accounting.record import DEFAULT_QUEUE

QUEUES = (1, 2, 10, 100, DEFAULT_QUEUE, 100_000)
# Faults last for up to 6 s, so some outlast these times, and some do not.
HEARTBEATS = (
    {"heartbeat_ivl": 500, "heartbeat_timeout": 3000},
    {"heartbeat_ivl": 500, "heartbeat_timeout": 3000, "heartbeat_ttl": 4000},
)
LONG_LINGERS_MS = (-1, 600_000)
SHORT_LINGERS_MS = (0, 100)


@dataclass(frozen=True)
class Setup:
    """The choices for one program."""

    options: dict[str, Any]  # of pyzmq
    binds: bool
    has_curve: bool
    has_link: bool  # Without one, the front can ask the kernel about the program's own socket.

    @property
    def queue(self) -> int:
        return int(self.options.get("rcvhwm", DEFAULT_QUEUE))

    def facts(self) -> dict[str, Any]:
        """Return what the accounting must know of it."""
        return {
            "queue": self.queue,
            "has_heartbeat": "heartbeat_ivl" in self.options,
            "lingers": self.options["linger"] in LONG_LINGERS_MS,
        }


def draw_setup(kind: str, chance: random.Random) -> Setup:
    options: dict[str, Any] = {
        "linger": chance.choice(LONG_LINGERS_MS + SHORT_LINGERS_MS),
        "immediate": int(chance.random() < 0.3),
    }
    if kind in ("pub", "xpub"):
        # A PUB socket with a short queue drops a part of each burst, whoever reads it.
        options["sndhwm"] = chance.choice([each for each in QUEUES if each >= DEFAULT_QUEUE])
    elif kind in ("push", "dealer"):
        options["sndhwm"] = chance.choice(QUEUES)
    if kind in ("sub", "pull", "dealer", "rep"):
        options["rcvhwm"] = chance.choice(QUEUES)
    if chance.random() < 0.4:
        options.update(chance.choice(HEARTBEATS))
    return Setup(
        options,
        binds=kind != "req" and chance.random() < 0.3,  # REQ gives up by opening a new socket.
        has_curve=chance.random() < 0.3,
        has_link=chance.random() < 0.75,
    )
