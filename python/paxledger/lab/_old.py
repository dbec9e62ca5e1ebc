"""The hooks for the first release that only `lab` needs; see `paxledger._old_names`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pandas as pd
from pydantic import BaseModel

from paxledger._old_names import C, adapter, old_calls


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


def old_operations(cls: C) -> C:
    """Let the named tuple `Operation` take the old arguments."""
    keywords = ("revision", "consistency", "node")
    hook = old_calls("lab_workloads.operation", *keywords, when=lambda *args, **_: len(args) > 4)
    cls.__new__ = hook(cls.__new__)  # type: ignore[method-assign]
    return cls


if TYPE_CHECKING:
    WorkloadModel = BaseModel

    def with_old_columns(frame: pd.DataFrame, result: object = None) -> pd.DataFrame: ...

else:

    class _WorkloadType(type(BaseModel)):
        """Subclasses with `next_operation` are plain classes, which may set any attribute."""

        def __new__(cls, name, bases, members, **options):
            if "next_operation" in members and "operation" not in members:
                made = adapter("lab_workloads.subclass")(name, bases, members)
                if made is not None:
                    return made
            return super().__new__(cls, name, bases, members, **options)

        def __instancecheck__(cls, instance):
            return super().__instancecheck__(instance) or cls is getattr(
                type(instance), "_model", None
            )

    class WorkloadModel(BaseModel, metaclass=_WorkloadType):
        __init__ = old_calls(
            "lab_workloads.initialize",
            "deadline",
            "codec",
            "outstanding_max",
            when=lambda self, /, **_: BaseModel not in type(self).__mro__,
        )(BaseModel.__init__)

        def __getattr__(self, name):
            try:
                return super().__getattr__(name)
            except AttributeError:
                if name.startswith("_") or name not in adapter(self._old_members):
                    raise
            return adapter(self._old_members).of_instance(self, name)

    WorkloadModel._old_members = "lab_workloads.WORKLOAD"

    class _FrameType(type):
        def __instancecheck__(cls, instance):
            return isinstance(instance, pd.DataFrame)  # as `assert_frame_equal` demands

    class DataFrame(pd.DataFrame, metaclass=_FrameType):
        """A table that gets its old columns when a program asks for one."""

        def __getitem__(self, key):
            try:
                return super().__getitem__(key)
            except KeyError:
                if not adapter("lab_results.add_columns")(self, key):
                    raise
            return super().__getitem__(key)

        def __getattr__(self, name):
            try:
                return super().__getattr__(name)
            except AttributeError:
                if name.startswith("_"):
                    raise
            return adapter("lab_results.frame_member")(self, name)

    def with_old_columns(frame, result=None):
        """Return the same table; `result` is what a summary or a table of gaps was made of."""
        table = DataFrame(frame)
        vars(table)["_result"] = result
        return table
