"""Checks with one node and one worker, for the tests of `lab.check`."""

from __future__ import annotations

import inspect
import sys
from typing import Any

import paxledger
from cluster import ROOT
from paxledger import lab

sys.path.append(str(ROOT / "bench"))

from mistakes import PAIRS as PAIRS  # noqa: E402

LONG = 120


def check(program: Any, **options: Any) -> lab.Report:
    cheap = {"nodes": 1, "workers": 1, "faults": [], "duration": LONG, "patience": 60}
    return lab.check(program, **{**cheap, "codec": "json", "timeout": 60, **options})


def line_of(function: Any, text: str) -> int:
    lines, first = inspect.getsourcelines(function)
    return first + next(number for number, line in enumerate(lines) if text in line)


def count(db: paxledger.Client) -> None:
    db.increment("n")
