"""Tables of old names, and the warning that each name gives once.

    WORLD = OldNames("World", fail_node="kill")       # aliases

    @WORLD.add("start() or resume()")                 # an adapter, with its successor
    def fix_node(world, node): ...

`hooks.wrappers` has the hooks that lead from a module, class or function to a table.
"""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType
from typing import Any, TypeVar

from paxledger.audit.deprecation import keywords, warn

__all__ = ["OldNames", "keywords", "warn"]

T = TypeVar("T")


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

    def find(self, owner: object, name: str) -> Any:
        """Warn, and return an old attribute of a module, a class or an object."""
        warn(f"{self.owner}.{name}", self.successors[name])
        if name not in self.adapters:
            return getattr(owner, self.successors[name])
        if isinstance(owner, ModuleType):
            return self.adapters[name]
        if isinstance(owner, type):
            return self.adapters[name].__get__(None, owner)
        return self.adapters[name].__get__(owner, type(owner))
