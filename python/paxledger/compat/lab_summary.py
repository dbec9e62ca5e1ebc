"""The numbers that a result of the first release had: `Summary`, and what it is made of."""

# ruff: noqa: D102  (the guide to old programs names the successors)

from __future__ import annotations

from collections import Counter
from dataclasses import asdict, dataclass, field
from typing import Any

import numpy as np
import pandas as pd

from paxledger import display
from paxledger.compat.lab_tables import ANSWERS, old_columns
from paxledger.lab.experiments.result import Result

_QUANTILES = {"p50": 0.5, "p95": 0.95, "p99": 0.99, "p99.9": 0.999, "max": 1.0}


def answered_mask(result: Result) -> pd.Series[bool]:
    """Return for each operation whether it got an answer."""
    return result.operations["outcome"].isin(ANSWERS)


def acknowledged_writes(result: Result) -> pd.DataFrame:
    """Return the acknowledged writes, in the order of their ends."""
    return result._writes().sort_values("end", kind="stable")


def longest_gap(result: Result) -> tuple[float | None, float]:
    """Return the longest time without an acknowledged write, and its start."""
    if (result.operations["kind"] == "get").all():
        return None, 0.0
    return longest_between(result._writes()["end"], result.duration)


def longest_between(ends: Any, duration: float) -> tuple[float, float]:
    """Return the longest time from 0 to `duration` with none of `ends`, and its start."""
    times = np.sort([0.0, *(end for end in ends if end < duration), duration])
    place = np.diff(times).argmax()
    return float(times[place + 1] - times[place]), float(times[place])


@dataclass(frozen=True)
class Summary:
    """Throughput, latencies in seconds, the longest gap and the errors."""

    duration: float
    operations: int
    answered: int
    throughput: float
    latency: dict[str, dict[str, float]]
    gap: float | None
    gap_from: float
    errors: dict[tuple[str, str], int]
    counts: dict[str, int] = field(default_factory=dict)
    messages: dict[str, str] = field(default_factory=dict)
    leaders: int = 0
    faults: int = 0
    failed: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()

    @classmethod
    def of(cls, result: Result) -> Summary:
        mask = answered_mask(result)
        answered, wrong = result.operations[mask], result.operations[~mask]
        kinds = {str(k): rows for k, rows in answered.groupby("kind", observed=True)["latency"]}
        faults = result.faults.assign(**old_columns(result.faults))
        failed = faults[faults["error"] != ""].to_dict("records")
        gap, gap_from = longest_gap(result)
        return cls(
            duration=result.duration,
            operations=len(mask),
            answered=len(answered),
            throughput=int((answered["end"] <= result.duration).sum()) / result.duration,
            latency={
                kind: {name: float(rows.quantile(share)) for name, share in _QUANTILES.items()}
                for kind, rows in kinds.items()
            },
            gap=gap,
            gap_from=gap_from,
            errors=dict(Counter(sorted(zip(wrong["kind"], wrong["outcome"], strict=True)))),
            counts={kind: len(rows) for kind, rows in kinds.items()},
            messages=dict(result.metadata.get("messages", {})),
            leaders=len(result.leaders),
            faults=len(faults) - len(failed),
            failed=tuple("{text} at {start:.2f} s: {error}".format_map(each) for each in failed),
            notes=tuple(result.metadata.get("notes", ())),
        )

    def rows(self) -> list[tuple[str, str]]:
        rows = [
            ("duration", f"{self.duration:.1f} s"),
            ("operations", f"{self.operations:,}, of which {self.answered:,} were answered"),
            ("throughput", f"{self.throughput:,.1f} answers per second"),
        ]
        for kind, found in self.latency.items():
            # A quantile needs an operation beyond it.
            known = [
                n for n, share in _QUANTILES.items() if self.counts[kind] * (1 - share) > 0.999
            ]
            shown = dict.fromkeys(["p50", *known, "max"])
            rows.append((f"latency of {kind}", ", ".join(f"{n} {_ms(found[n])}" for n in shown)))
        if self.gap is not None:
            text = f"{_ms(self.gap)}, from {self.gap_from:.2f} s on"
            rows.append(("longest time without an acknowledged write", text))
        for (kind, outcome), count in self.errors.items():
            message = f" ({self.messages[outcome]})" if outcome in self.messages else ""
            rows.append((f"{kind}: {outcome}", f"{count:,}{message}"))
        rows += [("leaders seen", str(self.leaders)), ("actions carried out", str(self.faults))]
        rows += [("FAILED ACTION", each) for each in self.failed]
        return rows + [("NOTE", each) for each in self.notes]

    def to_dict(self) -> dict[str, Any]:
        return asdict(self) | {"errors": {" ".join(key): n for key, n in self.errors.items()}}

    def __str__(self) -> str:
        width = max(len(name) for name, _ in self.rows())
        return "\n".join(f"{name:<{width}}  {text}" for name, text in self.rows())

    def _repr_html_(self) -> str:
        return display.page("", display.html_table(("", ""), [list(row) for row in self.rows()]))


def _ms(seconds: float) -> str:
    return f"{seconds * 1000:,.0f} ms" if seconds >= 0.1 else f"{seconds * 1000:.3g} ms"
