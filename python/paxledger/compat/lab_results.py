"""Results with the tables of the first release, and the old members of today's results."""

# ruff: noqa: D102, D103  (each warning names the successor)

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any

import pandas as pd
from matplotlib import pyplot
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from paxledger.compat import lab_result, lab_summary, lab_tables
from paxledger.compat.lab_schedule import Moment, Schedule, Seconds, Step, number, word
from paxledger.compat.lab_summary import Summary
from paxledger.compat.lab_tables import COLUMNS, leaders_of, old_columns, table_of
from paxledger.compat.renamed import OldNames, warn
from paxledger.figures.svg import SvgFigure
from paxledger.lab.experiments import plots
from paxledger.lab.experiments.result import Result, gaps_after
from paxledger.transport.connection import whole

RESULT = OldNames("Result")

_KILLS = ("kill", "fail_node")
_WORDS = (*(name for name in vars(Moment) if not name.startswith("_")), "undo")
_SUCCESSORS = {"action": "kind", "cleared": "end", "planned": "start", "begun": "start"}
_SUCCESSORS |= {"ready": "role", "nodes": "text", "target": "text", "error": "text"}


class OldResult(Result):
    """A result whose tables and methods mean what they meant in the first release."""

    def __init__(
        self, operations: Any, faults: Any, leaders: Any, heights: Any, metadata: dict[str, Any]
    ) -> None:
        number(metadata.get("duration"), "duration", 1e-9)
        seed: Any = metadata.get("seed")
        whole(seed, "seed", 0, 2**64 - 1)
        self.operations = table_of("operations", operations)
        self.faults = table_of("faults", faults)
        self.heights = table_of("heights", heights)
        self.leaders = table_of("leaders", leaders_of(self.heights) if leaders is None else leaders)
        self.metadata = metadata

    @staticmethod
    def from_records(
        *,
        duration: float,
        operations: Any = (),
        faults: Any = (),
        heights: Any = (),
        leaders: Any = None,
        schedule: Iterable[Schedule | Step] | None = None,
        **metadata: Any,
    ) -> OldResult:
        json.dumps(metadata, allow_nan=False)  # raises now what `save` would raise
        steps = Schedule.of(schedule)
        defaults: dict[str, Any] = {"seed": 0, "interval": 0.1, "messages": {}, "versions": {}}
        defaults |= dict.fromkeys(("begun_at", "cluster", "configuration"), "")
        defaults |= {"workloads": [], "nodes": [], "notes": [], "duration": duration}
        defaults |= {"schedule": steps.to_list(), "schedule_text": repr(steps)}
        return OldResult(operations, faults, leaders, heights, defaults | metadata)

    @classmethod
    def load(cls, *args: Any, **kwargs: Any) -> Result:
        return Result.load(*args, **kwargs)

    def _current(self) -> Result:
        """Return it as one of today's results, which can be drawn."""
        tables = _tables(self)
        tables["faults"] = self.faults[self.faults["action"] != "undo"]
        lab_result._convert(tables)
        return Result(metadata=self.metadata, **{n: t.to_dict("list") for n, t in tables.items()})

    def gaps(self, actions: str | Sequence[str] = _KILLS) -> pd.DataFrame:  # type: ignore[override]
        known = tuple(sorted({*_WORDS, *self.faults["action"]}))
        wanted = [actions] if isinstance(actions, str) else actions
        chosen = self.faults["action"].isin([word(each, "action", known) for each in wanted])
        faults, writes = self.faults[chosen & (self.faults["error"] == "")], self._writes()
        times = faults["end"].to_numpy()
        leaders = self.leaders.reindex(self.leaders["start"].searchsorted(times, "right"))
        columns = {"time": times, "nodes": faults["nodes"].array, "text": faults["text"].array}
        return pd.DataFrame(columns).assign(
            gap=gaps_after(times, writes["begun"], writes["end"]),
            leader=leaders["node"].fillna(0).to_numpy(int),
            elected=leaders["start"].to_numpy() - times,
        )

    def summary(self) -> Summary:  # type: ignore[override]
        return Summary.of(self)

    def save(self, path: Any, *, overwrite: bool = False) -> Path:  # type: ignore[override]
        return lab_tables.save(Path(path), self.metadata, _tables(self), overwrite)

    def plot(self, *panels: str, **options: Any) -> Figure:
        return plot(None, self, *panels, **options)

    def plot_gaps(self, ax: Axes | None = None, **options: Any) -> Axes:  # type: ignore[override]
        return plots.plot_gaps(self.gaps(**options)["gap"], ax)

    def __str__(self) -> str:
        return str(self.summary())

    def _repr_html_(self) -> str:
        return self.summary()._repr_html_()


def _tables(result: Result) -> dict[str, pd.DataFrame]:
    return {name: getattr(result, name) for name in COLUMNS}


def _as_old(result: Result) -> OldResult:
    tables = {name: table.assign(**old_columns(table)) for name, table in _tables(result).items()}
    faults = tables["faults"]  # a loaded one knows when its actions began
    tables["faults"] = faults.assign(
        end=faults["start"], start=faults.get("begun", faults["start"])
    )
    tables = {name: table.filter(list(COLUMNS[name])) for name, table in tables.items()}
    return OldResult(**tables, metadata={"seed": 0, **result.metadata})


def _as_current(result: Result) -> Result:
    return result._current() if isinstance(result, OldResult) else result


# ---- old calls of today's methods


def initialize(_: object, result: Result, /, *args: Any, **kwargs: Any) -> None:
    warn("Result(…) with the tables of the first release", "those of result-format.md, by keyword")
    result.__class__ = OldResult
    OldResult.__init__(result, *args, **kwargs)  # type: ignore[arg-type]


def gaps(_: object, result: Result, /, actions: str | Sequence[str]) -> pd.DataFrame:
    warn("Result.gaps(actions)", "gaps(kind)")
    return _as_old(result).gaps(actions)


def plot_gaps(_: object, result: Result, /, ax: Axes | None = None, **options: Any) -> Axes:
    return plots.plot_gaps(gaps(None, result, **options)["gap"], ax)


def save(_: object, result: Result, /, path: Any, *, overwrite: bool = False) -> Path:
    warn("Result.save(path, overwrite=)", "save(directory)")
    return _as_old(result).save(path, overwrite=overwrite)


def plot(
    _: object, result: Result, /, *panels: str, bin: Any = None, figsize: Any = None, **options: Any
) -> Figure:
    if bin is not None or figsize is not None:
        warn("Result.plot(bin=, figsize=)", "plot() and Figure.set_size_inches()")
    panels = panels or ("throughput", "latency", "roles", "lag")
    figure = plots.plot(_as_current(result), *panels, bins=_bins(result, bin), **options)
    if figsize is not None:
        figure.set_size_inches(figsize)
    return figure


def _bins(result: Result, bin: Seconds = None) -> int:
    if bin is None:
        return plots._BINS
    return round(result.duration / number(bin, "bin", result.duration / 1e6, result.duration))


# ---- old members

RESULT.add("Result(…)", staticmethod)(OldResult.from_records)
RESULT.add('metadata["seed"]', property, name="seed")(lambda result: result.metadata["seed"])
RESULT.add('operations["outcome"] == "ok"')(lab_summary.answered_mask)
RESULT.add("operations")(lab_summary.acknowledged_writes)
RESULT.add("gaps()")(lab_summary.longest_gap)


@RESULT.add('metadata["schedule"]', property)
def schedule(result: Result) -> Schedule:
    steps = result.metadata.get("schedule", ())
    if not all("first" in step for step in steps):
        raise AttributeError('this result has no Schedule; its actions are in metadata["schedule"]')
    return Schedule.from_list(steps)


def _panel(result: Result, ax: Axes | None, draw: Callable[..., None], *args: Any) -> Axes:
    current = _as_current(result)
    if ax is None:
        figure = pyplot.figure(figsize=(10, 3.5), layout="constrained", FigureClass=SvgFigure)
        ax = figure.add_subplot(xlabel="time (s)")
        plots._draw_faults(figure, ax, current)
    plots._shade_stalls(ax, current, named=False)
    draw(ax, current, *args)
    plots._draw_legend(ax)
    ax.set_xlim(0, result.duration)
    return ax


@RESULT.add('plot("throughput")')
def plot_throughput(result: Result, ax: Axes | None = None, **options: Any) -> Axes:
    return _panel(result, ax, plots._draw_throughput, None, _bins(result, **options))


@RESULT.add('plot("latency")')
def plot_latency(result: Result, ax: Axes | None = None, **options: Any) -> Axes:
    return _panel(result, ax, plots._draw_latency, None, _bins(result, **options))


@RESULT.add('plot("roles")')
def plot_leaders(result: Result, ax: Axes | None = None) -> Axes:
    return _panel(result, ax, plots._draw_roles)


@RESULT.add('plot("lag")')
def plot_heights(result: Result, ax: Axes | None = None) -> Axes:
    def draw(ax: Axes, result: Result) -> None:
        for node, rows in result.heights.groupby("node"):
            ax.plot(rows["time"], rows["height"], label=f"node {node}")
        ax.set_ylabel("height")

    return _panel(result, ax, draw)


# ---- old columns of today's tables


def add_columns(table: pd.DataFrame, key: object) -> bool:
    """Give a table its old columns if `key` names one, and return whether it does."""
    found = old_columns(table)
    result = vars(table).get("_result")
    if result is not None and "gap" in table and "nodes" not in table:
        faults = result.faults.drop_duplicates(["start", "text"]).rename(columns={"start": "time"})
        found["nodes"] = table.merge(faults, "left", ["time", "text"])["nodes"].array
    names = key if isinstance(key, list) else [key]
    asked = [name for name in names if isinstance(name, str) and name in found]
    for name in asked:
        warn(f"the column {name}", _SUCCESSORS.get(name, "kind"))
    for name, values in found.items() if asked else ():
        table[name] = values
    return bool(asked)


def frame_member(table: pd.DataFrame, name: str) -> Any:
    """Return an old column of a table, or a member of `Summary`."""
    if "per second" in table and (name in Summary.__dataclass_fields__ or name == "rows"):
        warn(f"Summary.{name}", "the columns of summary()")
        return getattr(Summary.of(vars(table)["_result"]), name)
    return table[name] if add_columns(table, name) else object.__getattribute__(table, name)
