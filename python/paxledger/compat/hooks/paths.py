"""Keeps the import paths of releases working, also for pickles."""

from __future__ import annotations

import importlib
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any

# Where a release had something, and where it is today; both are below `paxledger`.
#
#     "module": "module"               all names that have no entry of their own
#     "module:Name Other": "module"    these names
#     "module:Name": "module:NewName"
MOVED = {
    # Paths of the first release.
    "chain:Comparison": "",
    "client:connect": "",
    "entry:Entry": "",
    "future:Future Waited wait": "",
    "node:Node NodeStatus": "",
    "pipeline:Batch Pipelined": "",
    "lab.experiment:Experiment ExperimentError ExperimentWarning": "lab",
    "lab.moments:Moment at every": "lab",
    "lab.schedule:Schedule Step": "lab",
    "lab.summary:Summary": "lab",
    "lab.workload:Keys Mixed Phonebook Puts": "lab",
    "sim.node:Request SimulatedNode": "sim",
    "sim.observation:Event": "sim",
    "sim.plan:Workload": "sim",
    "sim.run:run run_world": "sim",
    "sim.sweep:measure_run sweep": "sim",
    # Paths of releases up to 0.2.
    "lab._old": "compat.hooks.lab",
    "sim._old": "compat.hooks.sim",
    "_calls": "transport.calls",
    "_connection": "transport.connection",
    "_waits": "transport.waits",
    "base_cluster": "cluster.base",
    "block_reader": "keys.block_reader",
    "client": "client.blocking",
    "cluster": "cluster.local",
    "commits": "keys.commits",
    "coordination:Coordinates": "client.blocking:Client",
    "coordination:CoordinatesAsync": "aio:AsyncClient",
    "entries": "keys.entries",
    "faults": "cluster.faults",
    "futures": "client.futures",
    "holds": "coordination.holds",
    "leases": "coordination.leases",
    "locks": "coordination.locks",
    "many_keys": "keys.pages",
    "many_keys:ManyKeys": "client.operations:Operations",
    "leases:LeaseCalls": "client.operations:Operations",
    "holds:lock_lost": "compat.inner",
    "transactions:pauses": "compat.inner",
    "operations:Asynchronous": "aio:AsyncClient",
    "operations:Blocking": "client.blocking:Client",
    "operations:Futures": "client.futures:PendingFutures",
    "operations:BlockReader ChainPage": "keys.block_reader",
    "operations:RawOutcome": "transport.calls",
    "operations": "client.operations",
    "ports": "cluster.ports",
    "status": "cluster.status",
    "subscriptions": "coordination.subscriptions",
    "topics": "coordination.topics",
    "transactions": "client.transactions",
    "watches": "coordination.watches",
    "widget": "cluster.widget",
    # Paths of releases up to 0.3.
    "lab.checking": "lab.checks.checking",
    "lab.coordination": "lab.experiments.coordination",
    "lab.crew": "lab.checks.workers",
    "lab.crew:Nursery": "lab.checks.workers:ForkServer",
    "lab.experiment": "lab.experiments.experiment",
    "lab.findings": "lab.checks.findings",
    "lab.fronts": "lab.checks.fronts",
    "lab.linearizability": "lab.experiments.linearizability",
    "lab.literal": "figures.literal",
    "lab.load": "lab.experiments.load",
    "lab.load_faults": "lab.experiments.load_faults",
    "lab.oracle": "lab.checks.oracle",
    "lab.plots": "lab.experiments.plots",
    "lab.report": "lab.checks.report",
    "lab.result": "lab.experiments.result",
    "lab.roles": "lab.checks.roles",
    "lab.shrinking": "lab.checks.shrinking",
    "lab.sources": "lab.checks.sources",
    "lab.timeline": "lab.checks.timeline",
    "lab.trial": "lab.checks.trial",
    "lab.verdict": "lab.checks.verdict",
    "lab.violation_plot": "lab.experiments.violation_plot",
    "lab.workload": "lab.experiments.workload",
    "workers": "check_runner",
    "workers.nursery": "check_runner.fork_server",
    "workers.strikes": "check_runner.strikes",
    "workers.tracing": "check_runner.tracing",
    "workers.worker": "check_runner.worker",
    # Paths of releases up to 0.6.
    "lab.experiments.literal": "figures.literal",
    "sim.diagram:KINDS": "diagram.style",
    "sim.diagram:Message": "diagram.story",
    "sim.time_axis": "diagram.time_axis",
}

# `MOVED`, indexed by the full name of the old module, and then by name; "" is for all other names.
PLACES: dict[str, dict[str, str]] = {}
for _old, _new in MOVED.items():
    _module, _, _names = _old.partition(":")
    PLACES.setdefault(f"paxledger.{_module}", {}).update(dict.fromkeys(_names.split(" "), _new))


def was_package(name: str) -> bool:
    """Return whether a module had submodules that have moved."""
    return any(path.startswith(f"{name}.") for path in PLACES)


def _load(module: str) -> ModuleType:
    return importlib.import_module(f"paxledger.{module}".rstrip("."))


def forward(module: ModuleType) -> None:
    """Give a module the names and the submodules that have moved away from it."""
    places = PLACES.get(module.__name__, {})
    others: Callable[[str], Any] | None = vars(module).get("__getattr__")

    def find(name: str) -> Any:
        if name == "__all__" and places:  # for `import *`
            names = {*places, *vars(_load(places[""]) if "" in places else module)}
            if "" in places or "__file__" in vars(module):
                # Later releases had this module too. Names of the first one would cause warnings.
                names = {each for each in names if places.get(each) not in ("", "lab", "sim")}
            return sorted(each for each in names if each[:1].isalpha())
        if name in places:
            place, _, renamed = places[name].partition(":")
            return getattr(_load(place), renamed or name)
        if f"{module.__name__}.{name}" in PLACES:
            return importlib.import_module(f"{module.__name__}.{name}")
        if "" in places and not name.startswith("__"):
            return getattr(_load(places[""]), name)
        return others(name) if others else object.__getattribute__(module, name)

    vars(module)["__getattr__"] = find
    # Importing the module `sim.run` must not replace the function `sim.run`.
    for name, value in vars(module).items():
        if (path := f"{module.__name__}.{name}") in PLACES and callable(value):
            forward(sys.modules.setdefault(path, ModuleType(path)))
