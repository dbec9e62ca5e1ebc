"""What a `World` has read from one run of its simulation, and the tables that follow from it."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

from paxledger import _core
from paxledger.lab.experiments.result import Result
from paxledger.lab.experiments.verdicts import withhold_pass
from paxledger.sim import records
from paxledger.sim.records import Event


class Journal:
    """The events and the outcome of a run. A run that begins again needs a new journal.

    Attributes:
        outcome: What `finish` has found; empty before that.
    """

    def __init__(self, simulation: _core.Simulation) -> None:
        self._simulation = simulation
        self._events: list[Event] = []
        self._healed_at: float | None = None  # the simulated time of the first `finish`
        self.outcome: dict[str, Any] = {}

    def events(self) -> list[Event]:
        """Return all events so far. The simulation hands each over only once."""
        self._events.extend(Event(*each) for each in self._simulation.take_events())
        return self._events

    @property
    def duration(self) -> float:
        """The simulated seconds of the run, without those of `finish`."""
        return self._simulation.now() if self._healed_at is None else self._healed_at

    @property
    def trace_hash(self) -> str:
        """A hash of everything that has happened."""
        return f"{self._simulation.trace_hash():016x}"

    def finish(self, missed: Sequence[str]) -> None:
        """Heal all faults and judge the run. After Ctrl-C, another call starts over.

        Args:
            missed: A sentence for each action of the schedule that never succeeded.
        """
        self._healed_at = self.duration
        self.outcome = withhold_pass(json.loads(self._simulation.finish()), missed)
        # C++ counts candidacies, and also the ends of faults.
        self.outcome["elections"] = len(self.leaderships())
        self.outcome["faults"] = len(records.faults_of(self._simulation.faults()))

    def leaderships(self) -> list[dict[str, Any]]:
        """Return who led from when to when."""
        simulation = self._simulation
        return records.leaderships_of(simulation.turns(), simulation.faults(), simulation.now())

    def metadata(self, plan: Mapping[str, Any]) -> dict[str, Any]:
        """Return the verdict so far, and the figures that describe the whole run."""
        simulation, duration = self._simulation, self.duration
        if duration <= 0:
            raise ValueError("nothing has happened yet; run the world first")
        outcome = self.outcome or {"verdict": "unfinished", "trace_hash": self.trace_hash}
        starts = simulation.operations()["start"]
        return {
            **outcome,
            **records.sessions_blocked(plan, simulation.faults(), starts, duration),
            "failure": simulation.failure() or outcome.get("failure", ""),
            "duration": duration,
        }

    def result(self, plan: Mapping[str, Any], metadata: dict[str, Any]) -> Result:
        """Return the tables of the run."""
        simulation = self._simulation
        requests = simulation.operations()
        if not self.outcome:
            requests = records.without_young(requests, plan, simulation.now())
        return Result(
            metadata=metadata,
            operations=records.operations_of(requests, simulation.now()),
            faults=records.faults_of(simulation.faults()),
            heights=records.heights_of(simulation.heights()),
            leaders=self.leaderships(),
        )
