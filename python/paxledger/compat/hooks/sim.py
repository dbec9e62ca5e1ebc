"""The hooks on `sim`. Each function `wrap_…` gets its module as soon as that has run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from paxledger.audit.deprecation import old_keywords, warn
from paxledger.cluster.status import ClusterStatus
from paxledger.compat.hooks.wrappers import (
    adapter,
    old_calls,
    old_members,
    old_names,
    old_result,
    wrap,
)


def is_old_schedule(schedule: object) -> bool:
    """Whether it is a `Schedule`, a `Step` or a list with such."""
    parts = schedule if isinstance(schedule, list | tuple) else [schedule]
    return any(type(each).__module__ == "paxledger.compat.lab_schedule" for each in parts)


def is_old_play(_: object, schedule: object = None, *rest: Any, **__: Any) -> bool:
    """Whether `World.play` got an old schedule, or a duration."""
    return bool(rest) or is_old_schedule(schedule)


def are_random_faults(faults: object) -> bool:
    """Whether it is None, a kind of random faults, or a list of them."""
    parts = faults if isinstance(faults, list | tuple | set) else [faults]
    return any(each is None or isinstance(each, str) for each in parts)


def is_old_run(*args: Any, faults: object = None, **_: Any) -> bool:
    """Whether `run_world` got `faults` by position, or a schedule as `faults`."""
    fourth = args[3] if len(args) > 3 else ()
    return are_random_faults(fourth) or is_old_schedule(fourth) or is_old_schedule(faults)


def is_old_sweep(
    seeds: object = (), parameters: Mapping[str, Any] | None = None, *rest: Any, **fixed: Any
) -> bool:
    """Whether `sweep` got `progress` by position, varies `workload`, or has an old schedule."""
    varied = parameters or {}
    faults = [fixed.get("faults"), varied.get("faults")]
    workload = any(name.partition(".")[0] == "workload" for name in varied)
    return len(rest) > 2 or workload or any(map(is_old_schedule, faults))


def _text(key: Any) -> Any:
    if not isinstance(key, bytes):
        return key
    warn("a key of bytes in World.kv()", "text")
    return key.decode("utf-8", "surrogateescape")


class Values(dict[str, Any]):
    """Keys and values; a key may also be asked for as bytes."""

    def __getitem__(self, key: object) -> Any:
        return super().__getitem__(_text(key))

    def __contains__(self, key: object) -> bool:
        return super().__contains__(_text(key))

    def get(self, key: object, default: Any = None) -> Any:  # noqa: D102
        return super().get(_text(key), default)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, dict):
            return NotImplemented
        return super().__eq__({_text(key): value for key, value in other.items()})

    def __ne__(self, other: object) -> bool:
        return not self == other


class WorldStatus(ClusterStatus):
    """A status that also has the columns and the methods of a data frame."""

    def __getitem__(self, key: Any) -> Any:
        if isinstance(key, slice) or hasattr(key, "__index__"):
            return super().__getitem__(key)
        return adapter("sim_world.status_frame")(self)[key]

    def __getattr__(self, name: str) -> Any:
        return adapter("sim_world.status_member")(self, name)


def _as_world_status(status: ClusterStatus, _: object) -> ClusterStatus:
    status.__class__ = WorldStatus
    return status


def _rename_faults(plan: dict[str, Any], _: object) -> dict[str, Any]:
    if plan["faults"].pop("tampering", False):
        warn('the fault "tampering"', '"forgery"')
        plan["faults"]["forgery"] = True
    return plan


def wrap_sim(module: Any) -> None:
    """Add the old classes."""
    old_names(module, "sim.SIM")


def wrap_plan(module: Any) -> None:
    """Wrap the settings."""
    for cls in (module.Timing, module.Network):
        old_members("sim.SETTINGS")(cls)
    wrap(module, "make_plan", old_result(_rename_faults))


def wrap_world(module: Any) -> None:
    """Wrap `World`."""
    cls = old_members("sim_world.WORLD")(module.World)
    wrap(cls, "__init__", old_calls("sim_world.initialize", "workload"))
    wrap(cls, "run", old_calls("sim_world.run", "for_"))
    wrap(cls, "play", old_calls("sim_world.play", "duration", when=is_old_play))
    wrap(cls, "start", old_calls("sim_world.start", "rejoin", when=lambda *a, **_: len(a) > 2))
    for name in ("put", "get", "delete", "heal"):
        wrap(cls, name, old_keywords(patience="timeout"))
    wrap(cls, "status", old_result(_as_world_status))
    wrap(cls, "kv", old_result(lambda values, _: Values(values)))


def wrap_runs(module: Any) -> None:
    """Wrap the functions that make and measure whole runs."""
    wrap(module, "run_world", old_calls("sim.run_world", "workload", when=is_old_run))
    wrap(module, "sweep", old_calls("sim.sweep", "progress", "workload", when=is_old_sweep))
    adds_columns = old_result(lambda row, world: row | getattr(world, "_old_measures", dict)())
    wrap(module, "measure_run", adds_columns)
