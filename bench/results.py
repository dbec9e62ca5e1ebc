"""Results of benchmarks: texts, JSON files and plots in build/bench."""

from __future__ import annotations

import json
import os
import platform
import statistics
import subprocess
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from clusters import ROOT

FOLDER = ROOT / "build/bench"

# Latency and throughput by what was measured: {"etcd": {"1": result, "64": result}}
Curves = Mapping[str, Mapping[str, Mapping[str, Any]]]


def machine() -> dict[str, Any]:
    """What was measured, and where."""
    commit = subprocess.run(
        ["git", "-C", ROOT, "describe", "--always", "--dirty"], capture_output=True, text=True
    )
    return {
        "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "commit": commit.stdout.strip(),
        "cores": os.cpu_count(),
        "kernel": platform.release(),
        "load_average_before": os.getloadavg()[0],
    }


def spread(values: Sequence[float]) -> str:
    """The median, with the lowest and the highest value."""
    digits = 0 if statistics.median(values) >= 100 else 2
    low, middle, high = (f"{f(values):,.{digits}f}" for f in (min, statistics.median, max))
    return middle if len(values) == 1 else f"{middle} [{low} … {high}]"


def save_json(name: str, found: Mapping[str, Any]) -> Path:
    """Write a JSON file, and return its path."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    path = FOLDER / f"{name}-{time.strftime('%Y%m%d-%H%M%S')}.json"
    path.write_text(json.dumps(found, indent=1) + "\n", encoding="utf-8")
    return path


def save(name: str, found: Mapping[str, Any], curves: Mapping[str, Curves]) -> None:
    """Write a JSON file, and a plot with two panels for each title of `curves`."""
    import matplotlib

    matplotlib.use("Agg")
    from matplotlib import pyplot

    path = save_json(name, found)

    size = (9, 3 * len(curves))
    figure, rows = pyplot.subplots(
        len(curves), 2, figsize=size, layout="constrained", squeeze=False
    )
    for (title, systems), (rate, latency) in zip(curves.items(), rows, strict=True):
        for colour, (system, points) in zip(("C0", "C1", "C2"), systems.items(), strict=False):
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
    figure.savefig(path.with_suffix(".png"), dpi=120)
    print(f"\nWritten to {path.relative_to(ROOT)} and {path.with_suffix('.png').name}")
