"""Wraps today's classes and modules, so that they lead old names to their adapters.

`lab` and `sim` need pandas and are imported on demand, so a finder wraps them during their import.
"""

from __future__ import annotations

import copy
import functools
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType, SimpleNamespace
from typing import Any, cast

from paxledger.compat.hooks import client, cluster, paths
from paxledger.compat.hooks.wrappers import adapter

_ON_DEMAND = {
    "paxledger.lab",
    "paxledger.lab.experiments.result",
    "paxledger.lab.experiments.workload",
    "paxledger.lab.schedule",
    "paxledger.sim",
    "paxledger.sim.plan",
    "paxledger.sim.runs",
    "paxledger.sim.world",
}
_NO_FILE: Any = SimpleNamespace(create_module=lambda _: None, exec_module=lambda _: None)


class _Finder:
    """Wraps a module before its importer sees it. One that has moved starts out empty."""

    def find_spec(self, name: str, path: Any, target: Any = None) -> ModuleSpec | None:
        if name not in _ON_DEMAND and name not in paths.PLACES:
            return None
        others = sys.meta_path[sys.meta_path.index(self) + 1 :]
        found = (each.find_spec(name, path) for each in others if hasattr(each, "find_spec"))
        spec: Any = next(filter(None, found), None)
        # A spec without a loader is a leftover folder, which may have only `__pycache__`.
        if spec is None or spec.loader is None:
            spec = ModuleSpec(name, _NO_FILE, is_package=paths.was_package(name))
        loader = spec.loader
        spec.loader = copy.copy(loader)  # Other modules may share the original.

        def execute(module: ModuleType) -> None:
            loader.exec_module(module)
            if name in _ON_DEMAND:
                parts = name.split(".")
                adapter(f"hooks.{parts[1]}.wrap_{parts[-1]}")(module)
            paths.forward(module)

        spec.loader.exec_module = execute
        return cast(ModuleSpec, spec)


@functools.cache
def install() -> None:
    """Wrap the package, once. It calls this at the end of its import."""
    client.install()
    cluster.install()
    for name in {"paxledger", *paths.PLACES} & sys.modules.keys():
        paths.forward(sys.modules[name])
    sys.meta_path.insert(0, _Finder())
