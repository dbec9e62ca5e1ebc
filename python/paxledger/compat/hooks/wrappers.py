"""The hooks through which the names of the first release reach their adapters in `compat`.

A hook names its adapter as "module.attribute" below `paxledger.compat`, and imports it when a
program first uses an old name. Old names are not in `dir()`, and type checkers do not see them.
"""

from __future__ import annotations

import functools
import importlib
import importlib.util
import inspect
from abc import ABCMeta
from collections.abc import Callable
from types import ModuleType
from typing import TYPE_CHECKING, Any, TypeVar, cast

from paxledger.audit.deprecation import F

C = TypeVar("C", bound=type)


def adapter(path: str) -> Any:
    """Import and return an adapter, such as "cluster.CLUSTER"."""
    module, _, name = path.rpartition(".")
    return getattr(importlib.import_module(f"paxledger.compat.{module}"), name)


def wrap(owner: object, name: str, *hooks: Callable[[Any], Any]) -> None:
    """Decorate a function of a module, or any method that a class has or inherits."""
    found = inspect.getattr_static(owner, name)
    function = getattr(found, "__func__", found)
    for hook in hooks:
        function = hook(function)
    setattr(owner, name, type(found)(function) if hasattr(found, "__func__") else function)


def old_names(owner: ModuleType, table: str) -> None:
    """Give a module the names of a table."""
    module = owner.__name__

    def find(name: str) -> Any:
        # `from package import submodule` asks for the attribute first.
        if name.isidentifier() and not name.startswith("_"):
            is_module = hasattr(owner, "__path__") and importlib.util.find_spec(f"{module}.{name}")
            if not is_module and name in adapter(table):
                return adapter(table).find(owner, name)
        raise AttributeError(f"module {module!r} has no attribute {name!r}", name=name, obj=owner)

    vars(owner)["__getattr__"] = find


def old_members(table: str, *special: str) -> Callable[[C], C]:
    """Give the instances of a class the members of a table, and special methods of these names."""

    def forward(name: str) -> Callable[..., Any]:
        return lambda self, *args: adapter(table).find(self, name)(*args)

    def decorate(cls: C) -> C:
        inherited = (vars(base).get("__getattr__") for base in cls.__mro__)
        usual = next(filter(None, inherited), object.__getattribute__)

        def find(self: Any, name: str) -> Any:
            try:
                return usual(self, name)  # raises the usual error, also of a property
            except AttributeError:
                if name.startswith("_") or name not in adapter(table):
                    raise
            return adapter(table).find(self, name)

        hooks = {"_old_members": table, "__getattr__": find, **{n: forward(n) for n in special}}
        for name, hook in hooks.items():
            setattr(cls, name, hook)
        if type(cls) is ABCMeta:  # Python cannot replace the metaclass `type`
            cls.__class__ = OldClassMembers  # type: ignore[assignment]
        return cls

    return decorate


class OldClassMembers(ABCMeta):
    """The metaclass of a class with `old_members` that has old class methods."""

    if not TYPE_CHECKING:

        def __getattr__(cls, name: str) -> Any:
            if not name.startswith("_") and name in (table := adapter(cls._old_members)):
                return table.find(cls, name)
            return type.__getattribute__(cls, name)


def old_calls(
    path: str, *keywords: str, when: Callable[..., bool] | None = None
) -> Callable[[F], F]:
    """Pass the calls that only the first release took to `adapter(function, *args, **kwargs)`.

    Those are calls with one of `keywords`, and calls for whose arguments `when` is true.
    """

    def decorate(function: F) -> F:
        @functools.wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            if not kwargs.keys().isdisjoint(keywords) or (when and when(*args, **kwargs)):
                return adapter(path)(function, *args, **kwargs)
            return function(*args, **kwargs)

        return cast(F, call)

    return decorate


def old_result(convert: Callable[[Any, Any], Any]) -> Callable[[F], F]:
    """Let a function return `convert(result, first)`; `first` is its first argument, as `self`."""

    def decorate(function: F) -> F:
        @functools.wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            return convert(function(*args, **kwargs), (*args, *kwargs.values())[0])

        return cast(F, call)

    return decorate
