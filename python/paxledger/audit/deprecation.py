"""Warns of old names and keywords. It lies here because the auditor runs alone."""

from __future__ import annotations

import functools
import sys
import warnings
from collections.abc import Callable, Mapping
from types import FrameType
from typing import Any, TypeVar, cast

F = TypeVar("F", bound=Callable[..., Any])

_OURS = __name__.partition(".")[0]

_warned: set[str] = set()


def warn(old: str, successor: str | None) -> None:
    """Warn once that a name is deprecated, at the line of the program that used it."""
    if old in _warned:
        return
    level = 1
    frame: FrameType | None = sys._getframe()
    while frame and _package(frame) in (_OURS, "importlib", "_frozen_importlib"):
        level += _package(frame) == _OURS  # `warnings` skips the frames of imports itself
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


def old_keywords(**successors: str | None) -> Callable[[F], F]:
    """Let a function take old keywords, as `old="new"`; `old=None` is accepted and ignored."""

    def decorate(function: F) -> F:
        @functools.wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            if not kwargs:
                return function(*args)
            if not successors.keys().isdisjoint(kwargs):
                kwargs = keywords(function.__qualname__, kwargs, successors)
            return function(*args, **kwargs)

        return cast(F, call)

    return decorate
