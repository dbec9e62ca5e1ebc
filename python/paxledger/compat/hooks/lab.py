"""The hooks on `lab`. Each function `wrap_…` gets its module as soon as that has run."""

from __future__ import annotations

from typing import Any

import pandas as pd
from pyarrow import parquet
from pydantic import BaseModel

from paxledger._paths import typed_path
from paxledger.audit.deprecation import old_keywords
from paxledger.compat.hooks.wrappers import (
    OldClassMembers,
    adapter,
    old_calls,
    old_members,
    old_names,
    old_result,
    wrap,
)


def lacks_action(*args: Any, **kwargs: Any) -> bool:
    """Whether `at` or `every` was called for a time alone, as in `every(3, 20).kill(1)`."""
    timed = all(each is None or isinstance(each, int | float) for each in args[1:])
    return timed and kwargs.keys().isdisjoint(("action", "duration"))


def has_many_kinds(_: object, kind: object = None, /, *__: Any, **___: Any) -> bool:
    """Whether `Result.gaps` got a list of actions."""
    return isinstance(kind, list | tuple | set)


def has_old_tables(_: object, /, *tables: Any, faults: Any = None, **__: Any) -> bool:
    """Whether a `Result` is made of the tables of the first release."""
    columns = getattr(faults, "columns", ())
    return bool(tables) or ("action" in columns and "kind" not in columns)


def has_no_version(_: object, /, directory: Any) -> bool:
    """Whether `Result.load` got a file, or tables without the metadata of later releases."""
    path = typed_path(directory, "directory")
    stored = None if path.is_file() else parquet.read_schema(path / "operations.parquet").metadata
    return {b"paxledger", b"paxledger.version"}.isdisjoint(stored or ())


class _WorkloadType(type(BaseModel)):  # type: ignore[misc]
    """Subclasses with `next_operation` are plain classes, which may set any attribute."""

    def __new__(cls, name: str, bases: Any, members: dict[str, Any], **options: Any) -> Any:
        if "next_operation" in members and "operation" not in members:
            made = adapter("lab_workloads.subclass")(name, bases, members)
            if made is not None:
                return made
        return super().__new__(cls, name, bases, members, **options)

    def __instancecheck__(cls, instance: object) -> bool:
        return super().__instancecheck__(instance) or cls is getattr(type(instance), "_model", None)


class _FrameType(type):
    def __instancecheck__(cls, instance: object) -> bool:
        return isinstance(instance, pd.DataFrame)  # as `assert_frame_equal` demands


class DataFrame(pd.DataFrame, metaclass=_FrameType):
    """A table that gets its old columns when a program asks for one."""

    def __getitem__(self, key: Any) -> Any:
        try:
            return super().__getitem__(key)
        except KeyError:
            if not adapter("lab_results.add_columns")(self, key):
                raise
        return super().__getitem__(key)

    def __getattr__(self, name: str) -> Any:  # type: ignore[misc]
        try:
            return super().__getattr__(name)
        except AttributeError:
            if name.startswith("_"):
                raise
        return adapter("lab_results.frame_member")(self, name)


def with_old_columns(frame: pd.DataFrame, result: object) -> pd.DataFrame:
    """Return the same table; `result` is what a summary or a table of gaps was made of."""
    table = DataFrame(frame)
    vars(table)["_result"] = result
    return table


def wrap_lab(module: Any) -> None:
    """Add the old classes."""
    old_names(module, "lab.LAB")


def wrap_schedule(module: Any) -> None:
    """Let `at` and `every` return a `Moment`."""
    for name in ("at", "every"):
        wrap(module, name, old_calls(f"lab_schedule.{name}", when=lacks_action))


def wrap_workload(module: Any) -> None:
    """Wrap `Operation` and `Workload`."""
    keywords = ("revision", "consistency", "node")
    hook = old_calls("lab_workloads.operation", *keywords, when=lambda *args, **_: len(args) > 4)
    wrap(old_members("lab_workloads.OPERATION")(module.Operation), "__new__", hook)

    def is_plain(self: object, /, **_: Any) -> bool:
        return BaseModel not in type(self).__mro__

    keywords = ("deadline", "codec", "outstanding_max")
    hook = old_calls("lab_workloads.initialize", *keywords, when=is_plain)
    wrap(old_members("lab_workloads.WORKLOAD")(module.Workload), "__init__", hook)
    module.Workload.__class__ = _WorkloadType


def wrap_result(module: Any) -> None:
    """Wrap `Result` and its tables. The class is created again, to give it a metaclass."""
    members = dict(vars(module.Result))
    del members["__dict__"], members["__weakref__"]
    cls = module.Result = OldClassMembers("Result", module.Result.__bases__, members)
    old_members("lab_results.RESULT")(cls)
    wrap(module, "_frame", old_result(lambda frame, _: with_old_columns(frame, None)))
    for name in ("summary", "gaps"):
        wrap(cls, name, old_result(with_old_columns))
    wrap(cls, "__init__", old_calls("lab_results.initialize", when=has_old_tables))
    wrap(cls, "gaps", old_calls("lab_results.gaps", "actions", when=has_many_kinds))
    wrap(cls, "save", old_calls("lab_results.save", "path", "overwrite"))
    wrap(cls, "load", old_calls("lab_result.load", when=has_no_version))
    wrap(cls, "load", old_keywords(path="directory"))
    wrap(cls, "plot", old_calls("lab_results.plot", "bin", "figsize"))
    wrap(cls, "plot_gaps", old_calls("lab_results.plot_gaps", "actions"))
