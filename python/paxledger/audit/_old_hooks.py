"""The hooks that lead from the auditor to `old_names`, which is imported only when it is needed."""

from __future__ import annotations

import functools
import importlib
from collections.abc import Callable
from typing import Any, TypeVar, cast

F = TypeVar("F", bound=Callable[..., Any])


def adapters() -> Any:
    """Import and return the adapters."""
    return importlib.import_module(".old_names", __package__)


def old_name(name: str) -> Any:
    """Return an old name of the package, as its `__getattr__`."""
    if not name.startswith(("_", "old_")) and name in adapters().MOVED:
        return adapters().moved(name)
    raise AttributeError(f"module {__package__!r} has no attribute {name!r}")


def old_member(owner: object, name: str) -> Any:
    """Return an old member of an object, as its `__getattr__`."""
    if name in ("octets", "timestamp"):
        return adapters().member(owner, name)
    return object.__getattribute__(owner, name)


def old_keyword(old: str, new: str) -> Callable[[F], F]:
    """Let a function take a keyword under its old name."""

    def decorate(function: F) -> F:
        @functools.wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            if old not in kwargs:
                return function(*args, **kwargs)
            adapters().warn(f"the argument {old}=", f"{new}=")
            value = kwargs.pop(old)
            return function(*args, **kwargs, **{new: value})

        vars(call)["_old_keywords"] = (old,)
        return cast(F, call)

    return decorate
