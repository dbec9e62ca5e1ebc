"""Checks facts of `surface.py` about Python names that `dir()` and signatures no longer show."""

import functools
import importlib
import inspect
import re
import warnings
from pathlib import Path
from typing import Any

import surface
from paxledger import audit
from paxledger.compat.hooks.wrappers import adapter

_FACT = re.compile(r"([\w.]+)(?:\((\w+|\*+).*\)| (is a|requires) (.*))?")
_GONE = object()
# The auditor's hooks have no tables, so only an instance shows their members.
_INSTANCES = {audit.Head: audit.Head(0, b""), audit.NodeAudit: audit.NodeAudit(Path("missing"))}


def find_member(cls: type, name: str) -> Any:
    """None for an attribute that only instances have."""
    for base in cls.__mro__:
        if "_old_members" in vars(base) and name in (table := adapter(base._old_members)):
            found = table.adapters.get(name)
            if found is None:
                return find_member(cls, table.successors[name])
            return found.__get__(cls, cls) if callable(found) else found.__get__(None, cls)
    found = getattr(_INSTANCES.get(cls, cls), name, _GONE)
    return None if found is _GONE and f".{name}" in surface.members("", cls) else found


@functools.cache
def find(path: str) -> Any:
    module = max((each for each in surface.MODULES if path.startswith(each + ".")), key=len)
    name, _, member = path.removeprefix(module + ".").partition(".")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        owner = getattr(importlib.import_module(module), name, _GONE)
        return find_member(owner, member) if member and owner is not _GONE else owner


def forms(value: Any, is_method: bool) -> list[Any]:
    """The callable, and the adapter to which its hook passes old calls."""
    is_class = inspect.isclass(value)
    hooked = [value.__init__, value.__new__] if is_class else [value]
    bound = [None] * (2 if is_method or is_class else 1)  # today's function, and `self`
    paths = [each._old_calls for each in hooked if hasattr(each, "_old_calls")]
    return [value, *(functools.partial(adapter(path), *bound) for path in paths)]


def holds(fact: str) -> bool:
    """An old keyword, `*` and `**` hide the details of a parameter; tests of calls cover those."""
    path, parameter, verb, base = _FACT.fullmatch(fact).groups()
    value = find(path)
    if value is _GONE or not (parameter or verb):
        return value is not _GONE
    if verb == "is a":
        return any(each.__name__ == base for each in value.__mro__)
    for form in forms(value, path.rsplit(".", 2)[1][0].isupper()):
        facts = list(surface.parameters(path, form))
        stars = "*" if " at " in fact else "**"
        is_forwarded = f"{path}({stars})" in facts and f"{path}({parameter}=)" not in facts
        if surface.holds(fact, facts) or (parameter and is_forwarded):
            return True
    renamed = getattr(value.__init__ if inspect.isclass(value) else value, "_old_keywords", ())
    return parameter in renamed or (
        verb == "requires" and bool(set(base[1:-1].split()) & {*renamed})
    )
