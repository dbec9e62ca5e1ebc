"""Draws requests that are not linearizable, among the others on their key."""

from __future__ import annotations

import base64
from collections.abc import Sequence
from typing import Any, cast

import pandas as pd
from matplotlib import get_backend, pyplot
from matplotlib.figure import Figure

from paxledger.figures import literal
from paxledger.figures.svg import SvgFigure
from paxledger.lab.experiments.linearizability import Seen

_WRONG, _RIGHT, _OTHER = "#B00040", "#0072B2", "#999999"
_FONT = 12
_BAR: dict[str, Any] = {"marker": "|", "ms": 14, "mew": 1.5, "lw": 5, "solid_capstyle": "butt"}
_EARLIER_REQUESTS_SHOWN = 5
_NAME_MAX, _TITLE_MAX = 24, 70


def plot_violation(violation: Sequence[Seen], values: pd.DataFrame, faults: pd.DataFrame) -> Figure:
    """See `Result.plot_violation`."""
    first = violation[0]
    last = violation[-1]
    others = values[(values["key"] == last.key) & values["revision"].notna()]
    others = others[(others["start"] < last.start) & (others["start"] != first.start)]
    fields = others.tail(_EARLIER_REQUESTS_SHOWN).astype({"revision": int})[list(Seen._fields)]
    shown = [*(Seen(*row) for row in fields.itertuples(index=False)), *violation]
    shown.sort(key=lambda each: each.start)
    figure = pyplot.figure(
        figsize=(10.0, 1.7 + 0.4 * len(shown)), layout="constrained", FigureClass=SvgFigure
    )
    ax = figure.add_subplot()
    for row, each in enumerate(shown):
        if each is last:
            colour = _WRONG
        elif each is first:
            colour = _RIGHT
        else:
            colour = _OTHER
        ax.plot([each.start, each.end], [row, row], color=colour, **_BAR)
        style = {"color": "#555555" if colour == _OTHER else colour, "fontsize": _FONT}
        place = ax.get_yaxis_transform()
        ax.text(1.01, row, str(each), transform=place, va="center", fontdict=style)
    if first is not last:
        ax.axvline(first.end, color=_RIGHT, ls="--", lw=1)
    names = [literal.line(each.workload, _NAME_MAX) for each in shown]
    ax.set_yticks(range(len(shown)), names, **literal.LITERAL)
    ax.set_ylim(len(shown) - 0.5, -0.5)
    ax.ticklabel_format(axis="x", useOffset=False)
    ax.tick_params(labelsize=_FONT)
    ax.spines[["top", "right"]].set_visible(False)
    active = faults[(faults["start"] <= last.end) & ~(faults["end"] < first.start)]["text"]
    during = literal.line(f", during {', '.join(active)}", _TITLE_MAX) if len(active) else ""
    ax.set_xlabel(f"time (s){during}", fontsize=_FONT, **literal.LITERAL)
    why = "the ledger has no version with its answer"
    if first is not last:
        why = "it began after the blue one had ended, but belongs before it"
    title = (
        f"Not linearizable: {literal.line(last.key, _NAME_MAX)}\nThe red request is wrong: {why}"
    )
    figure.suptitle(title, fontsize=_FONT + 2, **literal.LITERAL)
    if "inline" in get_backend():
        pyplot.close(figure)  # see plots.plot
    return figure


def as_image(figure: Figure) -> str:
    """Close a figure of `plot_violation`, and return it as an `img` element."""
    pyplot.close(figure)
    svg = base64.b64encode(cast(SvgFigure, figure)._repr_svg_().encode()).decode()
    return f'<img alt="" src="data:image/svg+xml;base64,{svg}">'
