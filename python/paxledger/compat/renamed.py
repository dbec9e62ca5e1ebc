"""Tables of old names, and the warning that each name gives once.

    WORLD = OldNames("World", fail_node="kill")       # aliases

    @WORLD.add("start() or resume()")                 # an adapter, with its successor
    def fix_node(world, node): ...

`hooks.wrappers` has the hooks that lead from a module, class or function to a table.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Mapping
from types import FrameType, ModuleType
from typing import Any, TypeVar

T = TypeVar("T")

_warned: set[str] = set()


def warn(old: str, successor: str | None) -> None:
    """Warn once that a name is deprecated, at the line of the program that used it."""
    if old in _warned:
        return
    level = 1
    frame: FrameType | None = sys._getframe()
    while frame and _package(frame) in ("paxledger", "importlib", "_frozen_importlib"):
        level += _package(frame) == "paxledger"  # `warnings` skips the frames of imports itself
        frame = frame.f_back
    advice = "it has no effect" if successor is None else f"use {successor}"
    warnings.warn(f"{old} is deprecated; {advice}", DeprecationWarning, stacklevel=level)
    _warned.add(old)  # not reached under `-W error`, where every use raises


def _package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def keywords(
    function: str, given: Mapping[str, Any], successors: Mapping[str, str | None]
) -> dict[str, Any]:
    """Return keyword arguments under their current names. Raises TypeError."""
    function = function.removesuffix(".__init__")
    current = {name: value for name, value in given.items() if name not in successors}
    for old, new in successors.items():
        if old not in given:
            continue
        if new in current:
            raise TypeError(f"{function}() got both {new}= and its old name {old}=")
        warn(f"the argument {old}=", new and f"{new}=")
        if new is not None:
            current[new] = given[old]
    return current


class OldNames:
    """The old names of one module or class.

    Attributes:
        owner: The module or class, as warnings name it.
        successors: What to use instead of each name.
        adapters: What serves each name that is not an alias of its successor.
    """

    def __init__(self, owner: str, /, **aliases: str) -> None:
        self.owner = owner
        self.successors = dict(aliases)
        self.adapters: dict[str, Any] = {}

    def add(
        self, successor: str, kind: Callable[[Any], Any] | None = None, *, name: str = ""
    ) -> Callable[[T], T]:
        """Serve a name by the decorated function or class, or by any value if `name` is given.

        Args:
            successor: What to use instead.
            kind: `property`, `classmethod` or `staticmethod`.
            name: The old name; by default that of the function or class.
        """

        def decorate(value: Any) -> Any:
            old = name or value.__name__
            self.successors[old] = successor
            self.adapters[old] = value if kind is None else kind(value)
            return value

        return decorate

    def __contains__(self, name: str) -> bool:
        return name in self.successors

    def of_module(self, module: ModuleType, name: str) -> Any:
        """Warn, and return an old attribute of a module."""
        self._warn(name)
        if name in self.adapters:
            return self.adapters[name]
        return getattr(module, self.successors[name])

    def of_instance(self, instance: object, name: str) -> Any:
        """Warn, and return an old member of an object."""
        self._warn(name)
        if name in self.adapters:
            return self.adapters[name].__get__(instance, type(instance))
        return getattr(instance, self.successors[name])

    def of_class(self, cls: type, name: str) -> Any:
        """Warn, and return an old member of a class."""
        self._warn(name)
        if name in self.adapters:
            return self.adapters[name].__get__(None, cls)
        return getattr(cls, self.successors[name])

    def _warn(self, name: str) -> None:
        warn(f"{self.owner}.{name}", self.successors[name])
