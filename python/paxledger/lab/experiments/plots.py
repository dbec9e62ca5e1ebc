"""Draws results with matplotlib, large enough for a slide.

Colours are those of Okabe and Ito, and from the sixth group on those of Paul Tol, which were both
chosen for colour-blind people. Each has one meaning: pink for stalls, black and grey for nodes, the
others for groups of requests. Failures have the colour of their group.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any, Protocol

import numpy as np
import pandas as pd
from matplotlib import get_backend, pyplot
from matplotlib.figure import Figure
from matplotlib.ticker import LogFormatter
from matplotlib.transforms import offset_copy

from paxledger.figures import literal
from paxledger.figures.svg import SvgFigure

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator, Mapping

    from matplotlib.axes import Axes

_NO_WRITES = "#F8DCE4"
_STALLS = "stalls"  # the gid of the stall that the legend names
GROUP_COLOURS = "#0072B2 #E69F00 #009E73 #56B4E9 #D55E00 #332288 #999933 #882255 #AA4499".split()
_OF_GROUPS = ("throughput", "latency")
_ROLES = {"leader": ("black", 0.75), "candidate": ("#CC79A7", 0.75), "follower": ("#BBBBBB", 0.25)}
FONT = 12
_WIDTH_INCHES = 10.0
_LETTER_INCHES = 0.09
_LANE_INCHES = 0.25  # the height of a line of faults
_NAME_MAX, _FAULT_MAX = 24, 80  # Longer labels would leave no room for the panels.
_BESIDE_MAX = 4  # The legend of more groups is too high to stand beside each panel.
_BINS = 60  # the number of intervals for which throughput and latency are drawn


class Recording(Protocol):
    """What is drawn of a `Result`."""

    operations: pd.DataFrame
    faults: pd.DataFrame
    leaders: pd.DataFrame
    heights: pd.DataFrame

    @property
    def duration(self) -> float:
        """The length of the experiment in seconds."""

    def stalls(self) -> pd.DataFrame:
        """Return the times in which no write succeeded."""

    def _states(self) -> pd.DataFrame: ...


def plot(
    result: Recording, *panels: str, title: str = "", by: str | None = None, bins: int = _BINS
) -> Figure:
    """Draw panels over one time axis; see `Result.plot`."""
    panels = panels or ("throughput", "latency", "roles")
    for panel in panels:
        if panel not in ("throughput", "latency", "roles", "lag"):
            raise ValueError(f"unknown panel: {panel!r}; use throughput, latency, roles or lag")
    rows = 0.3 + 0.27 * result.heights["node"].nunique()
    inches = [rows if panel in ("roles", "lag") else 1.7 for panel in panels]
    figure, axes = pyplot.subplots(
        len(panels),
        sharex=True,
        squeeze=False,
        figsize=(_WIDTH_INCHES, sum(inches) + 1.2),
        layout="constrained",
        gridspec_kw={"height_ratios": inches},
        FigureClass=SvgFigure,
    )
    for panel, ax in zip(panels, axes[:, 0], strict=True):
        _shade_stalls(ax, result, named=ax is axes[0, 0])
        if panel == "throughput":
            _draw_throughput(ax, result, by, bins)
        elif panel == "latency":
            _draw_latency(ax, result, by, bins)
        elif panel == "roles":
            _draw_roles(ax, result)
        else:
            _draw_lag(ax, result)
        ax.spines[["top", "right"]].set_visible(False)
        ax.tick_params(labelsize=FONT)
        ax.yaxis.label.set_size(FONT)
    of_groups = [ax for panel, ax in zip(panels, axes[:, 0], strict=True) if panel in _OF_GROUPS]
    is_shared = by is not None and result.operations[by].nunique() > _BESIDE_MAX
    _draw_legends(figure, axes[:, 0], shared=of_groups if is_shared else [])
    _draw_faults(figure, axes[0, 0], result)
    axes[-1, 0].set_xlim(0, result.duration)
    axes[-1, 0].set_xlabel("time (s)", fontsize=FONT)
    return finish(figure, title)


def plot_several(results: Mapping[str, Recording], title: str, by: str | None) -> Figure:
    """Draw a row for each result; see `Comparison.plot`."""
    figure, axes = pyplot.subplots(
        len(results),
        2,
        sharex=True,
        squeeze=False,
        figsize=(_WIDTH_INCHES + 2, 1.5 * len(results) + 1.2),
        layout="constrained",
        FigureClass=SvgFigure,
    )
    longest = max(result.duration for result in results.values())
    # A group has the same colour in each row, also if another group is missing there.
    names = {name for each in results.values() for name in each.operations[by]} if by else ()
    lanes = []
    for (name, result), (left, right) in zip(results.items(), axes, strict=True):
        _shade_stalls(left, result, named=False)
        _shade_stalls(right, result, named=True)
        _draw_throughput(left, result, by, _BINS // 2, names)
        _draw_latency(right, result, by, _BINS // 2, names)
        lanes.append(_draw_faults(figure, left, result, 2 * longest))
        left.set_ylabel(literal.line(name, _NAME_MAX), fontsize=FONT, **literal.LITERAL)
        right.set_ylabel("")
    _draw_legends(figure, axes[:, 1], shared=list(axes[:, 1]) if len(names) > _BESIDE_MAX else [])
    units = ("requests / s; failed ones below 0", "median latency (ms)")
    for column, unit in zip(axes.T, units, strict=True):
        lows, highs = zip(*(ax.get_ylim() for ax in column), strict=True)
        for ax in column:
            ax.set(xlim=(0, longest), ylim=(min(lows), max(highs)))
            ax.spines[["top", "right"]].set_visible(False)
            ax.tick_params(labelsize=FONT)
        column[0].set_title(unit, fontsize=FONT, pad=6 + 72 * _LANE_INCHES * lanes[0])
        column[-1].set_xlabel("time (s)", fontsize=FONT)
    return finish(figure, title)


def finish(figure: Figure, title: str) -> Figure:
    """Give a figure its title, and return it."""
    figure.suptitle(literal.lines(title), fontsize=FONT + 4, **literal.LITERAL)
    if "inline" in get_backend():
        pyplot.close(figure)  # Jupyter shows the returned figure; pyplot would show it again.
    return figure


def _draw_legends(figure: Figure, panels: Iterable[Axes], *, shared: list[Axes]) -> None:
    """Draw a legend beside each panel, but one below the figure for the groups of `shared`."""
    below: dict[str, Any] = {}
    for ax in shared:
        for handle, label in zip(*ax.get_legend_handles_labels(), strict=True):
            if handle.get_gid() != _STALLS:
                below.setdefault(label, handle)
    for ax in panels:
        _draw_legend(ax, without=below if ax in shared else ())
    if below:
        figure.set_figheight(figure.get_figheight() + math.ceil(len(below) / 4) * 0.3)
        entries = [(handle, label) for label, handle in below.items()]
        _add_legend(figure, entries, loc="outside lower center", ncols=4)


def _draw_legend(ax: Axes, without: Container[str] = ()) -> None:
    pairs = zip(*ax.get_legend_handles_labels(), strict=True)
    if entries := [(handle, label) for handle, label in pairs if label not in without]:
        _add_legend(ax, entries, loc="upper left", bbox_to_anchor=(1, 1.1))


def _add_legend(owner: Axes | Figure, entries: list[tuple[Any, str]], **place: Any) -> None:
    handles, labels = zip(*entries, strict=True)
    legend = owner.legend(handles, labels, frameon=False, fontsize=FONT, **place)
    for text in legend.get_texts():
        text.set(text=text.get_text().removeprefix(" "), **literal.LITERAL)  # see _groups


def _shade_stalls(ax: Axes, result: Recording, *, named: bool) -> None:
    stalls = result.stalls()
    label = f"no writes,\nup to {stalls['length'].max():.2f} s" if named else ""
    for start, end in zip(stalls["start"], stalls["end"], strict=True):
        # The edge tells two stalls apart that have a single write between them.
        span = ax.axvspan(start, end, fc=_NO_WRITES, ec="white", lw=0.6, zorder=0, label=label)
        if label:
            span.set_gid(_STALLS)
        label = ""  # The legend needs only one entry.


def _draw_faults(figure: Figure, ax: Axes, result: Recording, seconds: float = 0.0) -> int:
    """Name the faults above a panel, each on a line on which it covers no other one.

    `seconds` is the time that a panel of the usual width would span; by default the duration.
    Returns the number of lines.
    """
    letter = (seconds or result.duration) / (_WIDTH_INCHES * 0.75) * _LETTER_INCHES
    free_from: list[float] = []
    faults = result.faults
    ends = faults["end"].fillna(result.duration).clip(upper=result.duration)
    texts = [literal.line(text, _FAULT_MAX) for text in faults["text"]]
    for start, end, text in zip(faults["start"], ends, texts, strict=True):
        width = (len(text) + 1) * letter
        left = max(0.0, min(start, result.duration - width))  # the legend is on the right
        free = [lane for lane, time in enumerate(free_from) if time <= left]
        lane = free[0] if free else len(free_from)
        free_from[lane : lane + 1] = [max(end, left + width)]
        above: dict[str, Any] = {"clip_on": False}
        above["transform"] = offset_copy(
            ax.get_xaxis_transform(), figure, y=(lane + 0.6) * _LANE_INCHES
        )
        ax.plot([start, end], [1, 1], color="#DDDDDD", lw=15, solid_capstyle="butt", **above)
        ax.text(
            left, 1, f" {text}", va="center_baseline", fontsize=FONT, **above, **literal.LITERAL
        )
    figure.set_figheight(figure.get_figheight() + len(free_from) * _LANE_INCHES)
    return len(free_from)


def _groups(
    result: Recording, by: str | None, further_names: Iterable[Any]
) -> Iterator[tuple[str, str, pd.DataFrame, pd.DataFrame]]:
    """Return the label, the colour, and the answered and the failed requests of each group."""
    table = result.operations
    keys = table[by] if by else np.where(table["kind"] == "get", "reads", "writes")
    names = sorted({*keys, *further_names}) if by else ["writes", "reads"]
    if len(names) > len(GROUP_COLOURS):
        raise ValueError(
            f"{by!r} has {len(names)} values; a plot shows at most {len(GROUP_COLOURS)}"
        )
    for name, colour in zip(names, GROUP_COLOURS, strict=False):
        if (keys == name).any():
            label = literal.line(str(name), _NAME_MAX)
            # A legend leaves out labels that are empty or begin with an underscore.
            label = f" {label}" if label[:1] in ("", "_", " ") else label
            rows = table[keys == name]
            yield label, colour, rows[rows["outcome"] == "ok"], rows[rows["outcome"] != "ok"]


def _draw_throughput(
    ax: Axes, result: Recording, by: str | None, bins: int, names: Iterable[Any] = ()
) -> None:
    edges = np.linspace(0, result.duration, bins + 1)

    def rate(rows: pd.DataFrame) -> Any:
        return np.histogram(rows["end"], edges)[0] / edges[1]

    # Failures hang below the axis. Under another group's line, they would seem to belong to it.
    depth = np.zeros(bins)
    for name, colour, answered, failed in _groups(result, by, names):
        # Without a baseline, the line does not drop to 0 at both ends.
        ax.stairs(rate(answered), edges, baseline=None, color=colour, lw=2.2, label=name)
        if len(failed):
            style: dict[str, Any] = {"fill": True, "fc": colour, "ec": "white", "hatch": "///"}
            ax.stairs(depth - rate(failed), edges, baseline=depth, label=f"{name}: failed", **style)
            depth = depth - rate(failed)
    if depth.any():
        ax.axhline(0, color="black", lw=0.8, zorder=0.5)
    ax.set_ylim(bottom=1.1 * depth.min())
    ax.yaxis.set_major_formatter(lambda value, _: f"{abs(value):,.10g}")
    ax.set_ylabel("requests / s")


def _draw_latency(
    ax: Axes, result: Recording, by: str | None, bins: int, names: Iterable[Any] = ()
) -> None:
    width = result.duration / bins
    middles = (np.arange(bins) + 0.5) * width

    def median(rows: pd.DataFrame) -> pd.Series[float]:
        binned = rows["latency"].mul(1000).groupby(rows["start"] // width)
        return binned.median().reindex(range(bins))

    for name, colour, answered, failed in _groups(result, by, names):
        ax.plot(middles, median(answered), ".-", color=colour, lw=2.2, ms=5, label=name)
        if len(failed):
            ax.plot(middles, median(failed), "x", color=colour, mew=1.5, label=f"{name}: failed")
    ax.set_yscale("log", nonpositive="mask")
    ax.yaxis.set_major_formatter("{x:,.10g}")
    ax.yaxis.set_minor_formatter(LogFormatter(minor_thresholds=(1, 0.4)))
    ax.set_ylabel("median latency (ms)")


def _draw_roles(ax: Axes, result: Recording) -> None:
    # `leaders` knows what happened between two samples. Of rows at the same time, the last counts.
    ended = result.leaders.assign(time=result.leaders["end"], role="follower")
    begun = result.leaders.assign(time=result.leaders["start"], role="leader")
    roles = pd.concat([ended, begun, result._states()])[["time", "node", "role"]]
    roles = roles.sort_values("time", kind="stable")
    nodes = _node_rows(ax, result)
    for role, (colour, height) in _ROLES.items():
        if (roles["role"] == role).any():
            ax.barh(0, 0, color=colour, label=role)  # an empty bar, for the legend's entry
        for place, node in enumerate(nodes):
            rows = roles[roles["node"] == node].drop_duplicates("time", keep="last")
            rows = rows[rows["role"] != rows["role"].shift()]  # one bar until the role changes
            ends = rows["time"].shift(-1, fill_value=result.duration)
            seen = rows["role"] == role
            bars = list(zip(rows["time"][seen], (ends - rows["time"])[seen], strict=True))
            ax.broken_barh(bars, (place - height / 2, height), color=colour, lw=0)


def _draw_lag(ax: Axes, result: Recording) -> None:
    """Draw how many blocks each node is behind, all with the same scale."""
    heights = result.heights[["time", "node", "height"]].copy()
    # A node that is down keeps its last height.
    heights["height"] = heights.groupby("node")["height"].ffill()
    heights["lag"] = heights["height"].cummax() - heights["height"]
    most = heights["lag"].max()
    label = f"lag, up to\n{most:,.0f} blocks"
    for place, node in enumerate(_node_rows(ax, result)):
        rows = heights[heights["node"] == node]
        # The scale is at least 10, so that a lag of a block or two looks small.
        top = place + 0.4 - 0.8 * rows["lag"] / max(most, 10)
        ax.fill_between(rows["time"], place + 0.4, top, color="#555555", lw=1, label=label)
        label = ""


def _node_rows(ax: Axes, result: Recording) -> list[int]:
    """Give each node a row, the first one on top."""
    nodes = sorted(result.heights["node"].unique())
    ax.set_yticks(range(len(nodes)), [f"node {node}" for node in nodes])
    ax.set_ylim(len(nodes) - 0.4, -0.6)
    return nodes


def plot_gaps(gaps: pd.Series[float], ax: Axes | None = None) -> Axes:
    """Draw how many of the faults interrupted the writes for at most how long."""
    if ax is None:
        figure = pyplot.figure(figsize=(7.0, 3.4), layout="constrained", FigureClass=SvgFigure)
        ax = figure.add_subplot()
    gaps = gaps.dropna() * 1000
    if len(gaps):
        ax.ecdf(gaps, color=GROUP_COLOURS[0], lw=2.2)
        median = gaps.median()
        ax.axvline(median, color="black", ls="--", lw=1.5, label=f"median {median:,.0f} ms")
        ax.legend(frameon=False, fontsize=FONT)
    ax.set_xlim(left=0)
    ax.set_xlabel("time without a write (ms)", fontsize=FONT)
    ax.set_ylabel(f"share of {len(gaps)} faults", fontsize=FONT)
    ax.tick_params(labelsize=FONT)
    ax.spines[["top", "right"]].set_visible(False)
    return ax
