"""Several results side by side."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import pandas as pd

from paxledger.lab.experiments import plots
from paxledger.lab.experiments.result import Result
from paxledger.lab.experiments.verdicts import problem_of

if TYPE_CHECKING:
    from matplotlib.figure import Figure


class Comparison:
    """Results that are shown as one table. Made by `compare`.

    Attributes:
        results: The results by their names.
        table: A row for each: `requests`, how many `failed`, answers `per second`, the latencies
            of reads and writes, the `longest stall s`, and the numbers of `leaders` and `faults`.
            An answer after the end of the run counts only for the latencies. If a run has missed
            an action or has not passed its check, the column `error` says so.
    """

    def __init__(self, results: Mapping[str, Result]) -> None:
        self.results = dict(results)
        rows = {name: measures_of(result) for name, result in results.items()}
        for row in rows.values():
            row["per second"] = round(row["per second"])
        table = pd.DataFrame.from_dict(rows, orient="index")
        self.table: pd.DataFrame = table.dropna(axis="columns", how="all").round(2)
        if any(errors := [problem_of(result.metadata) for result in results.values()]):
            self.table["error"] = errors

    def plot(self, *, title: str = "", by: str | None = None) -> Figure:
        """Draw throughput and latency of each result in a row, all with the same scales.

        The arguments are those of `Result.plot`.
        """
        return plots.plot_several(self.results, title, by)

    def __repr__(self) -> str:
        return self.table.to_string()

    def _repr_html_(self) -> str:
        return self.table.to_html()


def compare(*results: Mapping[Any, Result], **named: Result) -> Comparison:
    """Put live or simulated results into one table, which also has a `plot`.

    Args:
        *results: Results by names that need not be keywords.
        **named: Further results.

    Example:
        >>> compare(before=result, after=result).table.index.tolist()
        ['before', 'after']
    """
    if not all(isinstance(each, Mapping) for each in results) or not any((*results, named)):
        raise TypeError("compare takes results with names, as in compare(calm=first, cut=second)")
    merged = {str(name): result for each in (*results, named) for name, result in each.items()}
    for name, result in merged.items():
        if not isinstance(result, Result):
            raise TypeError(f"{name} must be the Result of a run, not {type(result).__qualname__}")
    return Comparison(merged)


def measures_of(result: Result) -> dict[str, float]:
    """Return the columns of `Comparison.table` for one result."""
    # A simulation continues after its duration, with a healed network.
    requests = result.operations[result.operations["start"] <= result.duration]
    answered = requests[requests["outcome"] == "ok"]
    row: dict[str, float] = {
        "requests": len(requests),
        "failed": len(requests) - len(answered),
        "per second": (answered["end"] <= result.duration).sum() / result.duration,
    }
    is_read = answered["kind"] == "get"
    # The local reads of simulated clients take no time, even without a quorum.
    reads = answered[is_read & (answered["latency"] > 0)]
    for kind, rows in (("read", reads), ("write", answered[~is_read])):
        for percent in (50, 99):
            row[f"{kind} p{percent} ms"] = 1000 * float(rows["latency"].quantile(percent / 100))
    row["longest stall s"] = max(result.stalls()["length"], default=0.0)
    row["leaders"] = int((result.leaders["start"] <= result.duration).sum())
    row["faults"] = len(result.faults)
    return row
