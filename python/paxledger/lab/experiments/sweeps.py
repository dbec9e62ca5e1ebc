"""Runs an experiment for each point of a grid.

A sweep makes one round over all points for each repeat. So a machine that gets slower meanwhile
widens the range of every point instead of bending the curve, and an interrupt leaves a whole curve.
"""

from __future__ import annotations

import inspect
import itertools
import math
import warnings
from collections.abc import Callable, Iterable, Mapping, Sequence
from numbers import Real
from typing import TYPE_CHECKING, Any

import pandas as pd

from paxledger import display
from paxledger.lab.experiments import curves
from paxledger.lab.experiments.comparison import measures_of
from paxledger.lab.experiments.result import Result
from paxledger.lab.experiments.verdicts import problem_of

if TYPE_CHECKING:
    from matplotlib.figure import Figure

_OWN_COLUMNS = ("repeat", "error")
_SHOWN_MEASURES = ("throughput", "latency", "failed", "longest stall s")

# The values of one parameter, by what the table shows for each.
_Axis = dict[Any, Any]
# A row of the table, and what the experiment has returned.
_Run = tuple[dict[str, Any], Any]

_kept: list[Sweep] = []  # only the last sweep that was interrupted


class Sweep:
    """The runs of an experiment over a grid. Made by `sweep`.

    Attributes:
        table: A row for each run, in their order: the parameters, `repeat` (from 1), `throughput`
            (answers per second), `latency` (the median in ms), the further columns of `compare`,
            and `error`, which is empty unless the run failed.
        results: What the experiment returned for each row; None if it raised an exception.
        parameters: The names of the parameters.
        planned: The number of runs. After an interrupt, `table` has fewer.
    """

    def __init__(self, runs: list[_Run], parameters: list[str], planned: int) -> None:
        rows = [row for row, _ in runs]
        names = dict.fromkeys([*parameters, "repeat", *itertools.chain(*rows)])
        names.pop("error", None)
        table = pd.DataFrame(rows, columns=[*names, "error"])
        self.table: pd.DataFrame = table.dropna(axis="columns", how="all") if rows else table
        self.results = [result for _, result in runs]
        self.parameters = parameters
        self.planned = planned

    def plot(
        self,
        x: str | None = None,
        *measures: str,
        by: str | Sequence[str] | None = None,
        title: str = "",
    ) -> Figure:
        """Draw the median and the range of the repeats. Failed runs are counted, but not drawn.

        Args:
            x: The parameter along the axis; by default the last one that varies.
            measures: Columns of `table`, each in a row of panels; by default the first measure.
            by: The parameters that get a line for each value, up to nine lines in all. By default
                all others that vary. Those that are left out get a panel for each value.
            title: The title. Like all names, it is plain text, never TeX.

        Raises:
            ValueError: A name is unknown, there are too many lines, or no run has succeeded.
        """
        if self._succeeded.empty:
            raise ValueError(f"no run has succeeded: {'; '.join(self._lines())}")
        x = x or (self._varying or self.parameters)[-1]
        others = [name for name in self._varying if name != x]
        lines = others if by is None else [by] if isinstance(by, str) else list(by)
        for name in (x, *lines):
            _require(name, self.parameters, "parameter")
        if x in lines:
            raise ValueError(f"{x!r} is along the axis, so it cannot also be in by=")
        measures = measures or tuple(self._measures[:1])
        for name in measures or ("throughput",):
            _require(name, self._measures, "measure")
        panels = [name for name in others if name not in lines]
        return curves.plot(self.table, x, measures, lines, panels, title)

    def summary(self) -> pd.DataFrame:
        """Return a row for each point: its successful `runs`, and the median of each measure."""
        points = self._succeeded.groupby(self._varying or self.parameters, sort=False)
        medians: pd.DataFrame = points[self._measures].median().round(2)
        medians.insert(0, "runs", points.size(), allow_duplicates=True)
        return medians

    @property
    def _succeeded(self) -> pd.DataFrame:
        return self.table[self.table["error"] == ""]

    @property
    def _varying(self) -> list[str]:
        return [name for name in self.parameters if self.table[name].nunique() > 1]

    @property
    def _measures(self) -> list[str]:
        numeric = self.table.select_dtypes(["number", "bool"]).columns
        return [name for name in numeric if name not in (*self.parameters, "repeat", "seed")]

    def _lines(self) -> list[str]:
        count = len(self.table)
        errors = self.table.loc[self.table["error"] != "", "error"]
        lines = [
            f"{count} runs" if count == self.planned else f"{count} of {self.planned} runs finished"
        ]
        if len(errors):
            lines.append(f"{len(errors)} failed, the first with {errors.iloc[0].splitlines()[0]}")
        return lines

    def _overview(self) -> pd.DataFrame:
        summary = self.summary()
        shown = [name for name in _SHOWN_MEASURES if name in summary]
        return summary[["runs", *shown]] if len(shown) > 2 else summary

    def __repr__(self) -> str:
        table = [] if self._succeeded.empty else [self._overview().to_string()]
        return "\n".join([*self._lines(), *table])

    def _repr_html_(self) -> str:
        table = "" if self._succeeded.empty else self._overview().to_html()
        return f"<p>{'<br>'.join(map(display.text, self._lines()))}</p>{table}"


def sweep(
    experiment: Callable[..., Any], /, *, repeats: int = 1, progress: bool = True, **grid: Any
) -> Sweep:
    """Run an experiment with every combination of parameters, one run at a time.

    A run that raises an exception, or breaks a guarantee, is a row with its `error`. After Ctrl-C,
    `partial_sweep` has the finished runs.

    Args:
        experiment: Takes the parameters as keywords. It returns the `Result` of `run` or of
            `sim.run`, or a mapping of your own measures. If it has a parameter `seed` that the
            grid lacks, that gets the number of the repeat.
        repeats: How often each combination runs. All run once before the first is repeated.
        progress: Whether to show a progress bar.
        **grid: The values of each parameter: a list, a mapping from labels to values, or a single
            number or text.

    Raises:
        TypeError: The experiment does not take these parameters.
        ValueError: There is no parameter, or one has no value or the same value twice.

    Example:
        >>> def simulate(nodes, seed):
        ...     return sim.run(seed, nodes, duration=1)
        >>> runs = sweep(simulate, nodes=[3, 5], repeats=2, progress=False)
        >>> runs.table["nodes"].tolist()
        [3, 5, 3, 5]
        >>> figure = runs.plot("nodes", "throughput", "latency")
    """
    if isinstance(repeats, bool) or not isinstance(repeats, int) or repeats < 1:
        raise ValueError(f"repeats must be a whole number of at least 1, not {repeats!r}")
    axes = {name: _axis(name, values) for name, values in grid.items()}
    takes_seed = _check_signature(experiment, list(axes))
    points = [dict(zip(axes, each, strict=True)) for each in itertools.product(*axes.values())]
    runs: list[_Run] = []
    planned = repeats * len(points)
    try:
        with _progress_bar(planned, progress) as bar:
            for repeat, point in itertools.product(range(1, repeats + 1), points):
                seed = {"seed": repeat} if takes_seed else {}
                arguments = {name: axes[name][label] for name, label in point.items()}
                bar.set_postfix_str(_text_of(point))
                columns, result = _run(experiment, {**arguments, **seed})
                runs.append((_row({**point, "repeat": repeat, **seed}, columns), result))
                bar.update()
    except KeyboardInterrupt:
        _kept[:] = [Sweep(runs, list(axes), planned)]
        note = f"the sweep was interrupted; lab.partial_sweep() has {len(runs)} of {planned} runs"
        warnings.warn(note, stacklevel=2)
        raise
    made = Sweep(runs, list(axes), planned)
    for doubt in _doubts(made, len(points)):
        warnings.warn(doubt, stacklevel=2)
    return made


def partial_sweep() -> Sweep | None:
    """Return the finished runs of the last sweep that was interrupted."""
    return _kept[0] if _kept else None


def _axis(name: str, values: Any) -> _Axis:
    if name in _OWN_COLUMNS:
        raise ValueError(f"the table has a column {name!r} of its own; rename that parameter")
    if isinstance(values, Mapping):
        pairs = list(values.items())
    else:
        is_single = isinstance(values, str | bytes) or not isinstance(values, Iterable)
        pairs = [(each, each) for each in ([values] if is_single else values)]
    axis = {_label(label): value for label, value in pairs}
    if not pairs:
        raise ValueError(f"the parameter {name!r} has no value")
    if len(axis) < len(pairs):
        raise ValueError(f"the parameter {name!r} has a value twice; to repeat runs, use repeats=")
    return axis


def _label(value: Any) -> Any:
    """Return a number or a text, because a table cannot be grouped by other values."""
    if isinstance(value, Real) and not math.isnan(value):
        return value
    return getattr(value, "__name__", None) or str(value)


def _check_signature(experiment: Callable[..., Any], names: list[str]) -> bool:
    """Refuse a grid with which each run would fail. Return whether to pass a `seed`."""
    if not callable(experiment) or inspect.iscoroutinefunction(experiment):
        raise TypeError(f"the experiment must be a plain function, not {experiment!r:.60}")
    if not names:
        raise ValueError("a sweep needs a parameter, as in sweep(experiment, nodes=[3, 5])")
    signature = inspect.signature(experiment)
    takes_seed = "seed" in signature.parameters and "seed" not in names
    try:
        signature.bind(**dict.fromkeys([*names, "seed"] if takes_seed else names))
    except TypeError as error:
        raise TypeError(f"the experiment cannot take {', '.join(names)}: {error}") from None
    return takes_seed


def _progress_bar(total: int, is_shown: bool) -> Any:
    from tqdm.auto import tqdm  # The import looks for Jupyter's widgets, which takes time.

    # By default a thread of tqdm would outlive the bar.
    bar = type("Bar", (tqdm,), {"monitor_interval": 0})
    return bar(total=total, unit="run", disable=not is_shown, smoothing=0)


def _text_of(point: Mapping[str, Any]) -> str:
    text = ", ".join(f"{name}={label}" for name, label in point.items())
    return "".join(each if each.isprintable() else "?" for each in text[:60])


def _run(experiment: Callable[..., Any], arguments: dict[str, Any]) -> _Run:
    """Return the columns of one run, and what the experiment has returned."""
    try:
        result = experiment(**arguments)
    except Exception as error:
        cause: BaseException | None = error
        while cause is not None:  # The clean-up after Ctrl-C may have failed.
            if isinstance(cause, KeyboardInterrupt):
                raise cause from None
            cause = cause.__context__
        return {"error": f"{type(error).__name__}: {error}".removesuffix(": ")}, None
    if isinstance(result, Result):
        return _columns_of(result), result
    if isinstance(result, Mapping):
        return {str(name): value for name, value in result.items()}, result
    kind = type(result).__qualname__
    return {"error": f"TypeError: expected a Result or a mapping of measures, not {kind}"}, result


def _columns_of(result: Result) -> dict[str, Any]:
    requests = result.operations[result.operations["start"] <= result.duration]
    # The local reads of simulated clients take no time, even without a quorum.
    answered = requests[(requests["outcome"] == "ok") & (requests["latency"] > 0)]
    measures = measures_of(result)
    columns: dict[str, Any] = {
        "throughput": measures.pop("per second"),
        "latency": 1000 * answered["latency"].median(),
        **measures,
    }
    # A run whose schedule has failed has measured another experiment than the one that was meant.
    failures = result.metadata.get("failed", ())
    return {**columns, "error": problem_of(result.metadata) or "; ".join(failures)}


def _row(given: dict[str, Any], columns: dict[str, Any]) -> dict[str, Any]:
    """Join what a run was given and what it measured, such as `faults`, which may be both."""
    row = {f"{name} measured" if name in given else name: each for name, each in columns.items()}
    return {**given, **row, "error": str(columns.get("error") or "")}


def _doubts(made: Sweep, points: int) -> Iterable[str]:
    """Yield warnings for what would make a curve look better than it is."""
    if len(made._succeeded) < len(made.table):
        yield f"of {', '.join(made._lines())}; see the column 'error' of the table"
    hashes = [getattr(each, "metadata", {}).get("trace_hash") for each in made.results]
    if any(first and first == again for first, again in zip(hashes, hashes[points:], strict=False)):
        yield (
            "the repeats of a simulation are equal, because they have the same seed; "
            "give the experiment a parameter `seed`, and pass it to sim.run"
        )


def _require(name: str, known: Sequence[str], kind: str) -> None:
    if name not in known:
        raise ValueError(f"unknown {kind}: {name!r}; this sweep has {', '.join(known) or 'none'}")
