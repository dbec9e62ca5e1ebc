"""Simulations with a planted bug, for exercises.

A C++ module of its own contains the bugs; no program and no other module has them. Wheels bring it
along, pip builds it with PAXLEDGER_EXERCISES=ON, and scripts/install-planted adds it to the .venv
of a checkout.
"""

from __future__ import annotations

import importlib
import json
from functools import cache, partial
from pathlib import Path
from typing import Any, cast

import pandas as pd

from paxledger import _core
from paxledger.errors import BadRequest


def bugs() -> pd.DataFrame:
    """Return the bugs that `World(bug=…)` can have.

    Returns:
        A row for each number: `name`, and `breaks`, the rule that the bug breaks.

    Raises:
        ImportError: The package was built without planted bugs.
    """
    table = pd.DataFrame(_bugs()).set_index("number")
    return table[["name", "why"]].rename(columns={"why": "breaks"})


def planted_simulation(bug: int | str, plan: str, events: bool) -> _core.Simulation:
    """Return a simulation with a bug."""
    for each in _bugs():
        if bug in (each["number"], each["name"]):
            return cast(_core.Simulation, _PlantedSimulation(each["number"], plan, events))
    raise BadRequest(f"unknown bug {bug!r}; paxledger.sim.bugs() lists all")


class _PlantedSimulation:
    """A `_core.Simulation` whose bug is switched on only during its own calls."""

    def __init__(self, bug: int, plan: str, events: bool) -> None:
        module = _module()
        self._call = partial(module.with_bug, bug)
        self._simulation = self._call(module.Simulation, plan, events)

    def __getattr__(self, name: str) -> Any:
        return partial(self._call, getattr(self._simulation, name))


def _module() -> Any:
    try:
        return importlib.import_module("paxledger._planted")
    except ModuleNotFoundError:
        raise ImportError(
            "this package was built without the simulator with planted bugs; "
            "install a wheel, or run `PAXLEDGER_EXERCISES=ON pip install .` "
            "or `make notebooks` in the checkout"
        ) from None


@cache
def _bugs() -> list[dict[str, Any]]:
    file = Path(_module().__file__).with_name("bugs.json")
    table = json.loads(file.read_text(encoding="utf-8"))
    # A bug without seeds has no effect, because another part of the code prevents it. The module
    # links the ordinary client, so it lacks the bugs of that.
    return [bug for bug in table if bug["seeds_max"] > 0 and not bug["file"].startswith("client/")]
