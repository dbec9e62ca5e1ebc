"""Reads results of version 1: a folder with `metadata.json`, or a file of JSON lines."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pandas as pd

_TABLES = ("operations", "faults", "leaders", "heights")
_OUTCOMES = {"not_found": "ok", "compare_failed": "ok", "not_begun": "not_sent"}
_FILE_MEMBERS = ("format", "version", "table", "rows")

Tables = dict[str, pd.DataFrame]


def read(path: Path) -> tuple[dict[str, Any], Tables]:
    """Return the metadata and the tables, with today's names. Other columns stay as they are.

    Raises:
        ValueError: It is not a whole result of version 1.
    """
    try:
        metadata, tables = _read_lines(path) if path.is_file() else _read_folder(path)
        _convert(tables)
    except (AttributeError, LookupError, json.JSONDecodeError, UnicodeDecodeError) as error:
        raise ValueError(f"not a result of paxledger.lab: {path}") from error
    return {name: value for name, value in metadata.items() if name not in _FILE_MEMBERS}, tables


def _check_version(metadata: dict[str, Any], path: Path) -> None:
    if metadata.get("format") != "paxledger.lab":
        raise ValueError(f"not a result of paxledger.lab: {path}")
    if metadata["version"] != 1:
        raise ValueError(
            f"{path} is a result of version {metadata['version']}; use the release that wrote it"
        )


def _read_folder(path: Path) -> tuple[dict[str, Any], Tables]:
    if not (path / "metadata.json").exists():
        raise ValueError(f"not a result of paxledger.lab: {path}")
    metadata = json.loads((path / "metadata.json").read_bytes())
    _check_version(metadata, path)
    return metadata, {name: pd.read_parquet(path / f"{name}.parquet") for name in _TABLES}


def _read_lines(path: Path) -> tuple[dict[str, Any], Tables]:
    rows: dict[str, list[dict[str, Any]]] = {name: [] for name in _TABLES}
    with path.open(encoding="utf-8-sig") as lines:
        metadata = json.loads(lines.readline())
        _check_version(metadata, path)
        for row in map(json.loads, filter(str.strip, lines)):
            rows[row.pop("table")].append(row)
    for name, found in rows.items():
        if len(found) != metadata["rows"][name]:
            raise ValueError(
                f"{path} has {len(found)} rows of {name}, expected {metadata['rows'][name]}"
            )
    return metadata, {name: pd.DataFrame(found) for name, found in rows.items()}


def _convert(tables: Tables) -> None:
    operations, faults, heights = tables["operations"], tables["faults"], tables["heights"]
    if len(operations):
        outcomes = operations["outcome"].astype(str)
        tables["operations"] = operations.assign(outcome=outcomes.replace(_OUTCOMES))
    if len(heights):
        tables["heights"] = heights.assign(height=heights["height"].astype(float))
    if len(faults):
        # A row was an action: `end` said when it took effect, and `cleared` when it was undone.
        kinds = faults["action"].replace({"fail_node": "kill", "fail_link": "cut"})
        tables["faults"] = faults.drop(columns="cleared").assign(
            begun=faults["start"],
            start=faults["end"],
            end=faults["cleared"].astype(float).where(faults["breaks"], faults["end"]),
            kind=kinds.where(faults["error"] == "", "failed"),
        )
