"""Keeps the result of an experiment that could not return it."""

from __future__ import annotations

from paxledger.lab.experiments.result import Result

_kept: list[Result] = []  # only the newest result, because a result can be large


def keep_partial(result: Result) -> None:
    """Replace what `partial_result` returns."""
    _kept[:] = [result]


def partial_result() -> Result | None:
    """Return what the last interrupted or replaced experiment had recorded, live or simulated."""
    return _kept[0] if _kept else None
