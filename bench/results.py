"""Figures of benchmarks, and their tables, JSON files and plots in build/bench."""

from __future__ import annotations

import itertools
import json
import os
import platform
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parents[1]
FOLDER = ROOT / "build/bench"
OWN = "Paxledger"  # the name of the column for the build in this tree


class Figure(NamedTuple):
    """The value of one round. The first system of a row is compared with each other one."""

    row: str
    value: float
    system: str = OWN
    has_ratio: bool = True


Figures = Iterator[Figure]


class GoalMissedError(SystemExit):
    """A part has yielded its figures, and they break a promise. The exit code is 1."""


def compared(row: str, value: float, name: str, other: float | None) -> list[Figure]:
    """Return a value of this build, and that of `name` in the same round, if it has one."""
    own = Figure(row, value)
    return [own] if other is None else [own, Figure(row, other, name)]


def figures_of(values: Mapping[str, float], system: str = OWN) -> list[Figure]:
    """Return a figure for each row and value."""
    return [Figure(row, value, system) for row, value in values.items()]


def ratios(values: Sequence[float], others: Sequence[float]) -> list[float]:
    """Return the ratio within each round that both systems have completed."""
    return [value / other for value, other in zip(values, others, strict=False) if other]


def spread(values: Sequence[float]) -> str:
    """The median, with the lowest and the highest value."""
    digits = 0 if statistics.median(values) >= 100 else 2
    low, middle, high = (f"{f(values):,.{digits}f}" for f in (min, statistics.median, max))
    return middle if len(values) == 1 else f"{middle} [{low} … {high}]"


def size_text(size: int) -> str:
    """Return a number of bytes in the largest unit that divides it."""
    units = {"GiB": 1 << 30, "MiB": 1 << 20, "MB": 10**6, "KiB": 1 << 10, "bytes": 1}
    name = next(name for name, unit in units.items() if size % unit == 0)
    return f"{size // units[name]:,} {name}"


def markdown_table(heads: Sequence[str], lines: Sequence[Sequence[str]]) -> str:
    """Return a table. An empty cell has one space."""
    texts = ["|".join(f" {cell} " if cell else " " for cell in line) for line in (heads, *lines)]
    texts.insert(1, "|".join(["---"] * len(heads)))
    return "\n".join(f"|{text}|" for text in texts)


class Results:
    """The values of all rounds, by row and system."""

    def __init__(self) -> None:
        self.rows: dict[str, dict[str, list[float]]] = {}
        self._without_ratio: set[str] = set()

    def add(self, figure: Figure) -> None:
        """Add the value of one round."""
        self.rows.setdefault(figure.row, {}).setdefault(figure.system, []).append(figure.value)
        if not figure.has_ratio:
            self._without_ratio.add(figure.row)

    def markdown(self) -> str:
        """Return a table for each series of rows that have the same systems."""
        tables = []
        for systems, rows in itertools.groupby(self.rows, key=lambda row: list(self.rows[row])):
            heads = ["", *systems, *(f"× {other}" for other in systems[1:])]
            tables.append(markdown_table(heads, [self._cells(row) for row in rows]))
        return "\n\n".join(tables)

    def _cells(self, row: str) -> list[str]:
        first, *others = self.rows[row].values()
        cells = [row, *map(spread, (first, *others))]
        for other in others:
            found = [] if row in self._without_ratio else ratios(first, other)
            cells.append(f"{statistics.median(found):.2f}" if found else "")
        return cells


def machine() -> dict[str, Any]:
    """What was measured, and where."""
    commit = subprocess.run(
        ["git", "-C", ROOT, "describe", "--always", "--dirty"], capture_output=True, text=True
    )
    project = (ROOT / "pyproject.toml").read_text("utf-8")
    models = re.findall(r"(?m)^model name\s*: (.*)", Path("/proc/cpuinfo").read_text("utf-8"))
    return {
        "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "version": re.findall(r'(?m)^version = "(.*)"', project)[0],
        "commit": commit.stdout.strip(),
        "cores": os.cpu_count(),
        "processor": re.sub(r"\((R|TM)\)", "", models[0]) if models else platform.machine(),
        "kernel": platform.release(),
        "load_average_before": os.getloadavg()[0],
    }


def new_file(name: str, suffix: str) -> Path:
    """Return a path in build/bench that has the time in its name."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    return FOLDER / f"{name}-{time.strftime('%Y%m%d-%H%M%S')}{suffix}"


def save_json(name: str, found: Mapping[str, Any]) -> Path:
    """Write a JSON file, and return its path."""
    path = new_file(name, ".json")
    path.write_text(json.dumps(found, indent=1, default=str) + "\n", encoding="utf-8")
    return path


def save_plot(name: str, title: str, curves: Mapping[str, Mapping[str, Any]]) -> None:
    """Draw throughput and latency. `curves` has the results of a generator by system and point."""
    import matplotlib

    matplotlib.use("Agg")
    from matplotlib import pyplot

    figure, (rate, latency) = pyplot.subplots(1, 2, figsize=(9, 3), layout="constrained")
    for number, (system, points) in enumerate(curves.items()):
        colour = f"C{number}"
        rates = [point["per_second"] for point in points.values()]
        rate.plot(list(points), rates, marker="o", color=colour, label=system)
        for percentile, style in (("p50", "-"), ("p99", ":")):
            times = [point["latency_ms"][percentile] for point in points.values()]
            label = f"{system}, {percentile}"
            latency.plot(list(points), times, style, marker="o", color=colour, label=label)
    rate.set(xlabel=title, ylabel="requests per second", ylim=(0, None))
    latency.set(xlabel=title, ylabel="latency, ms", yscale="log")
    for axes in (rate, latency):
        axes.legend()
        axes.grid(alpha=0.3)
    path = new_file(name, ".png")
    figure.savefig(path, dpi=120)
    pyplot.close(figure)
    print(f"The plot is in {path.relative_to(ROOT)}", file=sys.stderr)
