"""Draws the table of a sweep: a measure over a parameter, with the range of the repeats."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import numpy as np
import pandas as pd
from matplotlib import pyplot
from matplotlib.ticker import MaxNLocator

from paxledger.figures import literal
from paxledger.figures.svg import SvgFigure
from paxledger.lab.experiments.plots import FONT, GROUP_COLOURS, finish

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

_MARKERS = "osD^vP<>X"  # to tell the lines apart without their colours
_UNITS = {"throughput": "throughput (answers / s)", "latency": "median latency (ms)"}
_PANELS_MAX = 4
_TICKS_MAX = 12
_LABEL_MAX = 32

# The labels of some parameters, which select the rows of a line or of a panel.
_Key = tuple[Any, ...]


def plot(
    table: pd.DataFrame,
    x: str,
    measures: Sequence[str],
    lines: list[str],
    panels: list[str],
    title: str,
) -> Figure:
    """Draw a row of panels for each measure; see `Sweep.plot`."""
    line_keys = _keys(table, lines, len(GROUP_COLOURS), "lines", "name fewer parameters in by=")
    panel_keys = _keys(table, panels, _PANELS_MAX, "panels", "name more parameters in by=")
    figure, axes = pyplot.subplots(
        len(measures),
        len(panel_keys),
        sharex=True,
        sharey="row",
        squeeze=False,
        figsize=(5.5 + 2.5 * len(panel_keys), 1.4 + 2.8 * len(measures)),
        layout="constrained",
        FigureClass=SvgFigure,
    )
    places = _places(table[x])
    is_scale = _is_scale(table[x])
    for row, measure in zip(axes, measures, strict=True):
        for ax, panel in zip(row, panel_keys, strict=True):
            handles = []
            for number, line in enumerate(line_keys):
                runs = _rows(table[table["error"] == ""], [*panels, *lines], (*panel, *line))
                # Categories have no order, so their marks stand side by side, without a line.
                shift = 0 if is_scale else 0.6 * ((number + 0.5) / len(line_keys) - 0.5)
                values = runs[measure].astype(float).groupby(runs[x].map(places) + shift)
                spread = values.agg(["min", "median", "max"])
                spread = spread.reindex(sorted(place + shift for place in places.values()))
                handles.append(_draw_line(ax, spread, number, is_joined=is_scale))
            ax.spines[["top", "right"]].set_visible(False)
            ax.grid(axis="y", color="#E5E5E5")
            ax.tick_params(labelsize=FONT)
        _label_measure(row[0], measure, table.loc[table["error"] == "", measure])
    for top, bottom, panel in zip(axes[0], axes[-1], panel_keys, strict=True):
        named = (f"{name} = {_text(label)}" for name, label in zip(panels, panel, strict=True))
        top.set_title(literal.line(", ".join(named), _LABEL_MAX), size=FONT, **literal.LITERAL)
        _label_parameter(bottom, x, places, is_scale=is_scale)
    if lines:
        _draw_legend(figure, handles, lines, line_keys)
    figure.supxlabel(_caption(table), fontsize=FONT - 2, color="#555555")
    return finish(figure, title)


def _keys(table: pd.DataFrame, names: list[str], most: int, what: str, advice: str) -> list[_Key]:
    keys = list(itertools.product(*(dict.fromkeys(table[name]) for name in names)))
    if len(keys) > most:
        raise ValueError(
            f"{' and '.join(names)} would need {len(keys)} {what}, and a plot has at most {most}; "
            f"{advice}, or sweep fewer values"
        )
    return keys


def _rows(table: pd.DataFrame, names: list[str], key: _Key) -> pd.DataFrame:
    for name, label in zip(names, key, strict=True):
        table = table[table[name] == label]
    return table


def _is_scale(labels: pd.Series[Any]) -> bool:
    return labels.dtype.kind in "iuf" and bool(np.isfinite(labels).all())


def _places(labels: pd.Series[Any]) -> dict[Any, float]:
    """Return where each value of a parameter lies on the axis."""
    is_scale = _is_scale(labels)
    distinct = dict.fromkeys(labels)
    return {label: float(label if is_scale else place) for place, label in enumerate(distinct)}


def _draw_line(ax: Axes, spread: pd.DataFrame, number: int, *, is_joined: bool) -> Any:
    """Draw the median of each point, with a bar from its least to its greatest value."""
    colour = GROUP_COLOURS[number]
    places = spread.index.to_numpy()
    reach = [spread["median"] - spread["min"], spread["max"] - spread["median"]]
    ax.errorbar(places, spread["median"], reach, fmt="none", color=colour, capsize=5, lw=1.3)
    if is_joined:
        ax.fill_between(places, spread["min"], spread["max"], color=colour, alpha=0.13, lw=0)
    style: dict[str, Any] = {"marker": _MARKERS[number], "ls": "-" if is_joined else "none"}
    return ax.plot(places, spread["median"], color=colour, lw=2.2, ms=7, clip_on=False, **style)[0]


def _label_measure(ax: Axes, measure: str, values: pd.Series[Any]) -> None:
    label = literal.line(_UNITS.get(measure, measure), _LABEL_MAX)
    ax.set_ylabel(label, fontsize=FONT, **literal.LITERAL)
    ax.yaxis.set_major_formatter("{x:,.10g}")
    if not (values < 0).any():  # An axis that began elsewhere would make noise look like a trend.
        ax.set_ylim(0, 1.08 * float(values.max()) if 0 < values.max() < np.inf else 1)


def _label_parameter(ax: Axes, name: str, places: dict[Any, float], *, is_scale: bool) -> None:
    ax.set_xlabel(literal.line(name, _LABEL_MAX), fontsize=FONT, **literal.LITERAL)
    ordered = sorted(places.values())
    has_room = all(np.diff(ordered) >= (ordered[-1] - ordered[0]) / _TICKS_MAX)
    if is_scale and not has_room:
        ax.xaxis.set_major_locator(MaxNLocator(5, integer=all(map(float.is_integer, ordered))))
        return
    texts = [literal.line(_text(label), _LABEL_MAX) for label in places]
    is_crowded = not is_scale and len(texts) * max(map(len, texts)) > 40
    slant: dict[str, Any] = {"rotation": 25, "ha": "right"} if is_crowded else {}
    ax.set_xticks(list(places.values()), texts, **slant, **literal.LITERAL)
    if not is_scale:
        ax.set_xlim(-0.5, len(places) - 0.5)


def _draw_legend(figure: Figure, handles: list[Any], names: list[str], keys: list[_Key]) -> None:
    # The labels are set afterwards, because a legend leaves out those that begin with "_".
    legend = figure.legend(
        handles, ["-"] * len(keys), loc="outside right center", frameon=False, fontsize=FONT
    )
    for text, key in zip(legend.get_texts(), keys, strict=True):
        text.set(text=literal.line(", ".join(map(_text, key)), _LABEL_MAX), **literal.LITERAL)
    legend.set_title(literal.line(", ".join(names), _LABEL_MAX))
    legend.get_title().set(size=FONT, **literal.LITERAL)


def _text(label: Any) -> str:
    return f"{label:g}" if isinstance(label, float) else str(label)


def _caption(table: pd.DataFrame) -> str:
    counts = table["repeat"].value_counts()
    repeats = len(counts)
    if repeats == 1:
        caption = "One run for each point."
    else:
        up_to = "" if counts.nunique() == 1 else "up to "
        caption = f"Median and range of {up_to}{repeats} runs for each point."
    if failed := int((table["error"] != "").sum()):
        caption += f" Failed and not drawn: {failed} of {len(table)} runs."
    return caption
