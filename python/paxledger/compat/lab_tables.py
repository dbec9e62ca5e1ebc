"""The tables of the first release: their columns, their defaults, and files of version 1."""

from __future__ import annotations

import json
import math
import shutil
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pandas as pd

from paxledger.compat import lab_result


def _typed(**names: str) -> dict[str, str]:
    return {name: kind for kind, text in names.items() for name in text.split()}


ANSWERS = ("ok", "not_found", "compare_failed")
ACTIONS = {"cut": "fail_link", "mend": "fix_link", "lose_disk": "wipe"}  # by today's kinds
COLUMNS = {
    "operations": _typed(
        float64="start begun end latency",
        category="workload kind key outcome",
        int64="revision node",
    ),
    "faults": _typed(
        float64="planned start end cleared", string="action target nodes text error", bool="breaks"
    ),
    "leaders": _typed(float64="start end", int64="node", string="ballot"),
    "heights": _typed(float64="time", int64="node", Int64="height", category="role")
    | _typed(int64="leader", string="ballot", bool="ready"),
}
_REQUIRED = {
    "operations": ("start", "end", "kind", "key", "outcome"),
    "faults": ("start", "action"),
    "leaders": ("start", "end", "node"),
    "heights": ("time", "node", "height", "role"),
}
# A function takes the table, with the given columns and those before its own.
_DEFAULTS: dict[str, Any] = {
    **dict.fromkeys(("begun", "planned", "end"), lambda table: table["start"]),
    **dict.fromkeys(("revision", "node", "leader"), 0),
    **dict.fromkeys(("target", "nodes", "error", "ballot"), ""),
    "latency": lambda table: table["end"] - table["start"],
    "workload": "workload",
    "cleared": math.nan,
    "text": lambda table: (table["action"] + " " + table["nodes"]).str.strip(),
    "breaks": False,
    "ready": lambda table: table["role"] != "unreachable",
}


def table_of(name: str, records: Any) -> pd.DataFrame:
    """Return a complete table from rows, columns or a data frame. Raises ValueError."""
    columns = COLUMNS[name]
    given = pd.DataFrame(records if isinstance(records, Mapping | pd.DataFrame) else list(records))
    if not len(given):
        given = given.reindex(columns=list(columns))
    if unknown := [each for each in given if each not in columns]:
        raise ValueError(f"the table {name} has no column {unknown[0]!r}, only {list(columns)}")
    if missing := [each for each in _REQUIRED[name] if each not in given]:
        raise ValueError(f"the table {name} lacks {', '.join(missing)}")
    table = given.copy()
    for column, kind in columns.items():
        values = given[column] if column in given else _DEFAULTS[column]
        table[column] = values(table) if callable(values) else values
        if column == "nodes":
            ids = (each if isinstance(each, list | tuple) else [each] for each in table[column])
            table[column] = [" ".join(map(str, each)) for each in ids]
        try:
            if column not in ("cleared", "height") and table[column].isna().any():
                raise ValueError("a value is missing")
            table[column] = table[column].astype(pd.api.types.pandas_dtype(kind))
        except (TypeError, ValueError) as error:
            raise ValueError(f"invalid column {column} of the table {name}: {error}") from error
    order = "time" if name == "heights" else "start"
    if (table[order] < 0).any() or ("end" in table and (table["end"] < table["start"]).any()):
        raise ValueError(f"a row of the table {name} starts before 0, or ends before it starts")
    return table[list(columns)].sort_values(order, kind="stable", ignore_index=True)


def leaders_of(heights: pd.DataFrame) -> pd.DataFrame:
    """Return from when to when a node said that it leads."""
    said = heights[heights["role"] != "unreachable"].sort_values("node", kind="stable")
    turns = said[["node", "role", "ballot"]].astype(str)
    leading = said.assign(turn=(turns != turns.shift()).any(axis=1).cumsum())
    spans = leading[leading["role"] == "leader"].groupby(["turn", "node", "ballot"])["time"]
    return spans.agg(start="min", end="max").reset_index().drop(columns="turn")


def old_columns(table: pd.DataFrame) -> dict[str, Any]:
    """Return the old columns that follow from one of today's tables and that it lacks."""
    found: dict[str, Any] = {}
    if "latency" in table:
        found = {"begun": table["start"]}
    elif "role" in table:
        found = {"ready": table["role"] != "unreachable"}
    elif "kind" in table:
        found = {
            "planned": table["start"],
            "cleared": table["end"].where(table["breaks"]) if "breaks" in table else table["end"],
            "action": table["kind"].replace(ACTIONS),
            **{"target": "", "error": "", "breaks": True},
        }
    return {name: values for name, values in found.items() if name not in table}


def save(
    path: Path, metadata: dict[str, Any], tables: dict[str, pd.DataFrame], overwrite: bool
) -> Path:
    """Write a result of version 1. An earlier one stays until the new one is complete."""
    if path.suffix not in (".jsonl", ".result", ""):
        raise ValueError(f"invalid name {path}: expected the suffix .jsonl or .result, or none")
    if path.exists() and not overwrite:
        raise FileExistsError(f"{path} exists; overwrite=True replaces it")
    if path.exists() and not _is_result(path):
        raise FileExistsError(f"{path} exists, and is not a result of paxledger.lab")
    if not path.parent.is_dir():
        raise FileNotFoundError(f"cannot save {path}: there is no folder {path.parent}")
    head = {"format": "paxledger.lab", "version": 1, **metadata}
    with tempfile.TemporaryDirectory(dir=path.parent) as folder:
        new = Path(folder, "new")
        if path.suffix == ".jsonl":
            _write_lines(new, head, tables)
        else:
            new.mkdir()
            (new / "metadata.json").write_text(json.dumps(head, indent=1), encoding="utf-8")
            for name, table in tables.items():
                table.to_parquet(new / f"{name}.parquet", index=False)
        if path.exists():
            shutil.move(path, Path(folder, "old"))
        return new.rename(path)


def _write_lines(path: Path, head: dict[str, Any], tables: dict[str, pd.DataFrame]) -> None:
    rows = {name: len(table) for name, table in tables.items()}
    with path.open("w", encoding="utf-8") as file:
        print(json.dumps({"table": "metadata", **head, "rows": rows}), file=file)
        for name, table in tables.items():
            for row in table.astype(object).where(table.notna(), None).to_dict("records"):
                print(json.dumps({"table": name, **row}), file=file)


def _is_result(path: Path) -> bool:
    """Whether it is a result of any release, and a folder has nothing else."""
    if path.is_dir():
        names = {each.name for each in path.iterdir()} - {"metadata.json"}
        return names == {f"{name}.parquet" for name in COLUMNS}
    try:
        lab_result.read(path)
    except ValueError:
        return False
    return True
