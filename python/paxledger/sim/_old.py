"""The hooks for the first release that only `sim` needs; see `paxledger._old_names`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from paxledger._old_names import adapter
from paxledger.cluster.status import ClusterStatus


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


if TYPE_CHECKING:
    Values = dict[str, Any]
    WorldStatus = ClusterStatus
else:

    def _text(key):
        return adapter("sim_world.key_as_text")(key) if isinstance(key, bytes) else key

    class Values(dict):
        """Keys and values; a key may also be asked for as bytes."""

        def __getitem__(self, key):
            return super().__getitem__(_text(key))

        def __contains__(self, key):
            return super().__contains__(_text(key))

        def get(self, key, default=None):
            return super().get(_text(key), default)

        def __eq__(self, other):
            if not isinstance(other, dict):
                return NotImplemented
            return super().__eq__({_text(key): value for key, value in other.items()})

        def __ne__(self, other):
            return not self == other

    class WorldStatus(ClusterStatus):
        """A status that also has the columns and the methods of a data frame."""

        def __getitem__(self, key):
            if isinstance(key, slice) or hasattr(key, "__index__"):
                return super().__getitem__(key)
            return adapter("sim_world.status_frame")(self)[key]

        def __getattr__(self, name):
            return adapter("sim_world.status_member")(self, name)
