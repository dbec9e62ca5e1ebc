"""What happened in an experiment, as data frames."""

from __future__ import annotations

import json
import math
import os
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import pandas as pd
import pyarrow as pa
from pyarrow import parquet

from paxledger import display
from paxledger._paths import typed_path
from paxledger._private_files import not_replaced, replace_privately
from paxledger.lab.experiments import plots, result_format_1, violation_plot
from paxledger.lab.experiments.linearizability import KINDS, Seen
from paxledger.lab.experiments.stalls import find_stalls
from paxledger.lab.experiments.verdicts import withhold_pass

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

_WORD = pa.dictionary(pa.int32(), pa.string())

# docs/reference/result-format.md describes every column.
SCHEMAS = {
    "operations": pa.schema(
        {
            "start": pa.float64(),
            "end": pa.float64(),
            "workload": _WORD,
            "node": pa.int64(),
            "kind": _WORD,
            "key": _WORD,
            "outcome": _WORD,
            "latency": pa.float64(),
        }
    ),
    "faults": pa.schema(
        {
            "start": pa.float64(),
            "end": pa.float64(),
            "kind": pa.string(),
            "nodes": pa.string(),
            "text": pa.string(),
        }
    ),
    "leaders": pa.schema(
        {"start": pa.float64(), "end": pa.float64(), "node": pa.int64(), "ballot": pa.string()}
    ),
    "heights": pa.schema(
        {
            "time": pa.float64(),
            "node": pa.int64(),
            "role": _WORD,
            "height": pa.float64(),
            "leader": pa.int64(),
            "ballot": pa.string(),
        }
    ),
}
# Only an experiment with `check=True` has this table.
_VALUES = pa.schema(
    {
        "start": pa.float64(),
        "end": pa.float64(),
        "workload": _WORD,
        "kind": _WORD,
        "key": _WORD,
        "value": pa.string(),
        "revision": pa.float64(),
    }
)
_METADATA_KEY = b"paxledger"
_VERSION_KEY, _VERSION = b"paxledger.version", b"2"  # Files without the key have this version too.
_STOPPING_FAULTS = ("kill", "stop", "crash", "lose_disk", "pause")


def _check_replaceable(folder: Path) -> None:
    """Raise FileExistsError if a table in the folder has a name of ours, and another origin."""
    for name in (*SCHEMAS, "values"):
        file = folder / f"{name}.parquet"
        if not file.exists():
            continue
        try:
            stored = parquet.read_schema(file).metadata or {}
        except pa.ArrowInvalid:
            stored = {}
        if _METADATA_KEY not in stored:
            raise not_replaced(file, "a table of a result")


class Result:
    """What happened in an experiment, with a live or a simulated cluster.

    All times are seconds since the start.

    Attributes:
        operations: A row for each request: `start`, `end`, `workload`, `node` (0 if unknown),
            `kind`, `key`, `outcome` ("ok", the code of an error, or "unknown" for a write that may
            have happened) and `latency`.
        faults: A row for each fault and each "lead": `start`, `end`, `kind`, `nodes`, `text`.
        leaders: A row for each time that a node led: `start`, `end`, `node`, `ballot`.
        heights: The state of each node over time: `time`, `node`, `role`, `height`, `leader`,
            `ballot`.
        values: With `check=True`, what each request read or wrote: `start`, `end`, `workload`,
            `kind`, `key`, `value`, `revision`. Else None.
        metadata: Duration, seed, workloads, schedule, notes, and the actions that were `missed`.

    Example:
        >>> len(result.operations) > 0, result.faults["kind"].tolist()
        (True, ['kill'])
    """

    values: pd.DataFrame | None = None

    def __init__(
        self,
        *,
        operations: Any,
        faults: Any,
        heights: Any,
        metadata: dict[str, Any],
        leaders: Any = None,
        values: Any = None,
    ) -> None:
        if values is not None:
            self.values = _frame("values", values)
        self.operations = _frame("operations", operations)
        self.faults = _frame("faults", faults)
        self.heights = _frame("heights", heights)
        self.metadata = withhold_pass(metadata, [*metadata.get("missed", ()), *self._unjudged()])
        self.leaders = _frame("leaders", self._seen_leaders() if leaders is None else leaders)

    def _unjudged(self) -> list[str]:
        """Return a sentence for each kind of request that `check=True` has not judged."""
        if self.values is None:
            return []
        return [
            f"{_count(rows, 'request')} of the kind {kind!r} went unchecked"
            for kind, rows in self.operations.groupby("kind", observed=True)
            if kind not in KINDS
        ]

    @property
    def duration(self) -> float:
        """The length of the experiment in seconds."""
        return float(self.metadata["duration"])

    @property
    def linearizable(self) -> bool | None:
        """The verdict of `check=True`; None without one. `metadata["failure"]` has the reason."""
        if self.values is None:
            return None
        return {"passed": True, "linearizability": False}.get(self.metadata.get("verdict", ""))

    # --- numbers

    def _writes(self) -> pd.DataFrame:
        """Return the acknowledged writes."""
        table = self.operations
        return table[(table["kind"] != "get") & (table["outcome"] == "ok")]

    def _states(self) -> pd.DataFrame:
        """Return the samples of the nodes, plus a row for each fault that stopped a node."""
        samples = self.heights[["time", "node", "role", "ballot"]].astype({"role": str})
        stopped = self.faults[self.faults["kind"].isin(_STOPPING_FAULTS)]
        if stopped.empty:
            return samples
        rows = pd.DataFrame({"time": stopped["start"], "node": stopped["nodes"].str.split()})
        rows = rows.explode("node").dropna().astype({"node": int})
        rows = rows.assign(role="unreachable", ballot="")
        return pd.concat([samples, rows]).sort_values("time", kind="stable", ignore_index=True)

    def _seen_leaders(self) -> pd.DataFrame:
        """Return who led from when to when, as far as the samples show it."""
        states = self._states()
        states["end"] = states.groupby("node")["time"].shift(-1).fillna(self.duration)
        # A node leads only once with each ballot.
        leading = states[states["role"] == "leader"].groupby(["node", "ballot"])
        leaders: pd.DataFrame = leading.agg(start=("time", "min"), end=("end", "max"))
        return leaders.reset_index()

    def stalls(self, longer_than: float | None = None) -> pd.DataFrame:
        """Return the times in which writes waited or failed, and none succeeded.

        Args:
            longer_than: Seconds. By default three times the 10th percentile of the latency of
                writes, but 0.1 to 0.5. With distant sites, it may rise to two round trips.

        Example:
            >>> result.stalls().columns.tolist()
            ['start', 'end', 'length']
        """
        return find_stalls(self.operations, self.duration, longer_than, self.metadata)

    def gaps(self, kind: str | None = None) -> pd.DataFrame:
        """Return how soon a write succeeded after each fault. `stalls` also finds later trouble.

        Args:
            kind: Which faults: "kill", "partition", …; None for all.

        Returns:
            For each fault: `time`, `text`, `gap` (seconds from the fault to the first acknowledged
            write that started after it; NaN if there was none), and the new `leader`, `elected`
            after this number of seconds (0 and NaN if the leader did not change).

        Example:
            >>> result.gaps().columns.tolist()
            ['time', 'text', 'gap', 'leader', 'elected']
        """
        faults = self.faults if kind is None else self.faults[self.faults["kind"] == kind]
        writes = self._writes()
        starts = self.leaders["start"]
        gaps = gaps_after(faults["start"], writes["start"], writes["end"])
        rows = []
        for time, text, gap in zip(faults["start"], faults["text"], gaps, strict=True):
            # The first sample after a write shows the leader that acknowledged it.
            sampled = self.heights.loc[self.heights["time"] >= time + gap, "time"].min()
            new = self.leaders[(starts > time) & ~(starts > sampled)].head(1).to_dict("records")
            leader, start = (new[0]["node"], new[0]["start"]) if new else (0, np.nan)
            elected = np.nan if np.isnan(start) else np.fmin(start - time, gap)
            rows.append((time, text, gap, leader, elected))
        frame = pd.DataFrame(rows, columns=["time", "text", "gap", "leader", "elected"])
        return frame.astype({"gap": float, "elected": float})

    def summary(self) -> pd.DataFrame:
        """Return throughput and latency of reads and writes.

        Example:
            >>> result.summary().columns.tolist()
            ['requests', 'answered', 'per second', 'p50 ms', 'p99 ms', 'max ms']
        """
        rows = {}
        for kind, requests in self.operations.groupby("kind", observed=True):
            answered = requests[requests["outcome"] == "ok"]
            latency = answered["latency"] * 1000
            quantiles = [latency.quantile(each) for each in (0.5, 0.99, 1.0)]
            in_time = (answered["end"] <= self.duration).sum()
            rows[kind] = [len(requests), len(answered), round(in_time / self.duration), *quantiles]
        columns = ["requests", "answered", "per second", "p50 ms", "p99 ms", "max ms"]
        frame = pd.DataFrame.from_dict(rows, orient="index", columns=columns)
        return frame.round(2)

    def _headline(self) -> str:
        faults = _count(self.faults, "fault")
        leaders = _count(self.leaders, "leader")
        return f"{self.duration:.1f} s, {faults}, {leaders}"

    def _gap_lines(self) -> list[str]:
        gaps = self.gaps()
        stalls = self.stalls().nlargest(1, "length")
        lines = []
        # A gap below the longest stall would understate what the clients saw.
        telling = gaps[gaps["gap"] >= stalls["length"].sum()]
        for fault in telling.nlargest(1, "gap").to_dict("records"):
            lines += ["longest gap: {gap:.3f} s, after {text} at {time:.2f} s".format_map(fault)]
        for stall in stalls.to_dict("records"):
            lines += ["longest stall: {length:.3f} s, from {start:.2f} s on".format_map(stall)]
        if self._writes().empty:
            return lines
        for fault in gaps[gaps["gap"].isna()].head(1).to_dict("records"):
            lines += ["no write succeeded after {text} at {time:.2f} s".format_map(fault)]
        return lines

    def _verdict_lines(self) -> list[str]:
        if self.values is not None and self.linearizable:
            return [f"linearizable: {_count(self.values, 'request')} checked"]
        verdict = self.metadata.get("verdict", "unfinished")
        if verdict in ("passed", "unfinished"):
            return []
        word = "NOT LINEARIZABLE" if self.linearizable is False else verdict.upper()
        return [f"{word}: {self.metadata['failure']}"]

    def _lines(self) -> list[str]:
        outcomes = self.operations["outcome"].value_counts()
        return [
            self._headline(),
            *self._verdict_lines(),
            *self._gap_lines(),
            *(f"{outcome}: {n:,}" for outcome, n in outcomes.items() if n and outcome != "ok"),
            *(f"NOTE: {note}" for note in self.metadata.get("notes", ())),
        ]

    def __str__(self) -> str:
        return "\n".join([*self._lines(), str(self.summary())])

    def __repr__(self) -> str:
        return f"<paxledger.lab.Result: {self._headline()}>"

    def _repr_html_(self) -> str:
        lines = "<br>".join(map(display.text, self._lines()))
        picture = (
            violation_plot.as_image(self.plot_violation()) if self.linearizable is False else ""
        )
        return f"<p>{lines}</p>{picture}{self.summary().to_html()}"

    # --- files

    def save(self, directory: str | os.PathLike[str]) -> None:
        """Save each data frame as a Parquet file. Replaces an earlier result.

        Only you can read the files, since they hold keys and values.

        Raises:
            FileExistsError: A file that it would replace is not of a result.

        Example:
            >>> result.save("killed")
            >>> Result.load("killed").duration == result.duration
            True
        """
        path = typed_path(directory, "directory")
        text = json.dumps(_finite(self.metadata), allow_nan=False)
        metadata = {_METADATA_KEY: text.encode(), _VERSION_KEY: _VERSION}
        path.mkdir(mode=0o700, exist_ok=True)
        _check_replaceable(path)
        (path / "values.parquet").unlink(missing_ok=True)
        schemas = dict(SCHEMAS)
        if self.values is not None:
            schemas["values"] = _VALUES
        for name, schema in schemas.items():
            table = pa.Table.from_pandas(getattr(self, name), schema, preserve_index=False)
            with replace_privately(path / f"{name}.parquet") as stream:
                parquet.write_table(table.replace_schema_metadata(metadata), stream)

    @classmethod
    def load(cls, directory: str | os.PathLike[str]) -> Result:
        """Return a saved result, also one of an older release.

        Raises:
            FileNotFoundError: There is none.
            ValueError: It was saved by another program, or by a newer release.
        """
        path = typed_path(directory, "directory")
        if path.is_file():
            return cls._load_format_1(path)
        stored = parquet.read_schema(path / "operations.parquet").metadata or {}
        if (version := stored.get(_VERSION_KEY, _VERSION)) != _VERSION:
            raise ValueError(
                f"{path} is a result of version {version.decode()}, and this package reads up to "
                f"{_VERSION.decode()}; use the release that wrote it"
            )
        if _METADATA_KEY not in stored:
            return cls._load_format_1(path)
        metadata = json.loads(stored[_METADATA_KEY])
        for action in metadata.get("schedule", ()):
            if isinstance(action, dict) and action.get("until", 0) is None:
                action["until"] = math.inf
        # Before 0.7.0, only the notes told of an action that had failed.
        metadata.setdefault("missed", list(metadata.get("notes", ())))
        names = list(SCHEMAS)
        if (path / "values.parquet").exists():
            names.append("values")
        frames = {name: parquet.read_table(path / f"{name}.parquet").to_pandas() for name in names}
        return cls(metadata=metadata, **frames)

    @classmethod
    def _load_format_1(cls, path: Path) -> Result:
        """Return a result of version 1, with the columns that only this version has."""
        metadata, frames = result_format_1.read(path)
        result = cls(metadata=metadata, **frames)
        for name, frame in frames.items():
            for column in frame.columns.difference(SCHEMAS[name].names):
                rows = frame.sort_values(SCHEMAS[name].names[0], kind="stable", ignore_index=True)
                getattr(result, name)[column] = rows[column]
        return result

    # --- plots

    def plot(self, *panels: str, title: str = "", by: str | None = None) -> Figure:
        """Draw what happened over time. Faults are named above, and times without writes shaded.

        Args:
            panels: "throughput", "latency", "roles" or "lag" (how many blocks each node is
                behind); by default the first three.
            title: The title. Like names of workloads, it is plain text, never TeX.
            by: Split requests by this column of `operations`, such as "workload", into up to nine
                groups; by default into reads and writes.

        Example:
            >>> result.plot("throughput", "latency", title="Killed").savefig("killed.svg")
        """
        return plots.plot(self, *panels, title=title, by=by)

    def plot_gaps(self, ax: Axes | None = None, kind: str | None = None) -> Axes:
        """Draw the distribution of `gaps`.

        Example:
            >>> axes = result.plot_gaps()
        """
        return plots.plot_gaps(self.gaps(kind)["gap"], ax)

    def plot_violation(self) -> Figure:
        """Draw the first requests that are not linearizable, and those before them on their key.

        Raises:
            ValueError: `linearizable` is not False.
        """
        if self.linearizable is not False or self.values is None:
            raise ValueError("no violation was found; only lab.run(…, check=True) looks for one")
        violation = [Seen(**each) for each in self.metadata["violation"]]
        return violation_plot.plot_violation(violation, self.values, self.faults)


def gaps_after(times: Any, starts: Any, ends: Any) -> Any:
    """Return the seconds from each fault to the first acknowledged write that started after it.

    Args:
        times: When the faults began.
        starts: When each acknowledged write started.
        ends: When it was acknowledged.

    Returns:
        An array; NaN where there was no such write.

    Example:
        >>> gaps_after([1.0, 5.0], [0.9, 1.2], [1.1, 1.5]).tolist()
        [0.5, nan]
    """
    times, starts, ends = (np.asarray(each, dtype=float) for each in (times, starts, ends))
    order = np.argsort(starts)
    first_ends = np.append(np.minimum.accumulate(ends[order][::-1])[::-1], np.nan)
    return first_ends[np.searchsorted(starts[order], times)] - times


def _finite(value: Any) -> Any:
    """Replace the numbers that JSON does not have by None."""
    if isinstance(value, dict):
        return {name: _finite(each) for name, each in value.items()}
    if isinstance(value, list | tuple):
        return [_finite(each) for each in value]
    return None if isinstance(value, float) and not math.isfinite(value) else value


def _count(rows: pd.DataFrame, word: str) -> str:
    return f"{len(rows)} {word}{'' if len(rows) == 1 else 's'}"


def _frame(name: str, rows: Any) -> pd.DataFrame:
    """Return a data frame with the columns and types of a schema."""
    schema = SCHEMAS.get(name, _VALUES)
    frame = pd.DataFrame(
        rows, columns=[each for each in schema.names if each != "latency"], dtype=object
    )
    if "latency" in schema.names:
        frame["latency"] = frame["end"] - frame["start"]
    frame = frame.sort_values(schema.names[0], kind="stable")
    # If the interpreter ends while a thread of Arrow needs it, the process never exits.
    table = pa.Table.from_pandas(frame, schema, preserve_index=False, nthreads=1)
    typed: pd.DataFrame = table.to_pandas(use_threads=False)
    return typed
