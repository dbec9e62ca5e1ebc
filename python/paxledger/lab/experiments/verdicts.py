"""Keeps a verdict from claiming more than an experiment has checked."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any


def withhold_pass(outcome: Mapping[str, Any], unchecked: Sequence[str]) -> dict[str, Any]:
    """Turn the verdict "passed" into "inconclusive" if something was not checked.

    A violation stays one, whatever else is missing.

    Args:
        outcome: It may have `verdict` and `failure`.
        unchecked: A sentence for each fault that never struck, or request that was not judged.
    """
    if outcome.get("verdict") != "passed" or not unchecked:
        return dict(outcome)
    return {**outcome, "verdict": "inconclusive", "failure": "; ".join(unchecked)}


def problem_of(metadata: Mapping[str, Any]) -> str:
    """Return why a result is not that of the intended experiment, or has not passed; else ""."""
    verdict = metadata.get("verdict", "passed")
    missed = "; ".join(metadata.get("missed", ()))
    if verdict in ("passed", "unfinished"):
        return missed
    return f"{verdict}: {metadata.get('failure', '')}"
