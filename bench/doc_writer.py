"""Write measured figures into the docs, between the markers of each table of doc_tables.py."""

from __future__ import annotations

import re
import statistics
from collections.abc import Mapping, Sequence
from typing import Any

from doc_tables import TABLES, Row, Table
from results import OWN, ROOT, Results, markdown_table, ratios

PAGES = (ROOT / "bench/README.md", ROOT / "README.md")


def number(value: float) -> str:
    """Round to three digits, or to two below 1. More would only show the noise."""
    rounded = float(f"{value:.{3 if abs(value) >= 1 else 2}g}")
    return f"{rounded:,f}".rstrip("0").rstrip(".")


def median(values: Sequence[float], shows_range: bool = False) -> str:
    """Return the median of the rounds, and on request their range."""
    if not values:
        return ""
    middle = number(statistics.median(values))
    return f"{middle} ({number(min(values))} to {number(max(values))})" if shows_range else middle


def is_measured(row: Row, results: Results) -> bool:
    """Whether a run has this build's figure, and what that is compared with."""
    systems = results.rows.get(row.figure, {})
    return OWN in systems and (not row.against or row.against in systems)


def cells(row: Row, results: Results) -> list[str]:
    """Return the label, the value, what it is compared with, and the ratio."""
    values = results.rows[row.figure]
    own = [row.label or row.figure, median(values[OWN], row.shows_range)]
    if not row.against:
        return [*own, "", ""]
    others = values[row.against]
    return [*own, f"{row.against}: {median(others)}", median(ratios(values[OWN], others))]


def text_of(table: Table, results: Results, command: str, machine: Mapping[str, Any]) -> str:
    """Return a table, and below it the line that says how it was measured."""
    width = 4 if any(row.against for row in table.rows) else 2
    heads = ["", OWN, "compared with", "ratio"][:width]
    lines = [cells(row, results)[:width] for row in table.rows]
    where = f"version {machine['version']}, {machine['cores']} cores ({machine['processor']})"
    return f"{markdown_table(heads, lines)}\n\n`{command}`, {where}"


def place_of(table: Table) -> re.Pattern[str]:
    """Return the pattern of what is between the markers of a table."""
    return re.compile(rf"(?<=<!-- table: {table.name} -->\n).*?(?=<!-- end -->)", re.DOTALL)


def write(benchmark: str, results: Results, command: str, machine: Mapping[str, Any]) -> list[str]:
    """Replace each table of a benchmark that has all its rows measured. Return their names."""
    written = []
    for table in TABLES:
        if table.benchmark != benchmark or not all(is_measured(r, results) for r in table.rows):
            continue
        for page in PAGES:
            before, *after = place_of(table).split(page.read_text("utf-8"), maxsplit=1)
            if after:
                text = text_of(table, results, command, machine)
                page.write_text(f"{before}\n{text}\n{after[0]}", "utf-8")
                written.append(table.name)
    return written
