"""An axis on which all events are equally far apart, however much time lies between them."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_FAR_MS = 1e6  # The scale must be defined beyond all events.
_EDGE_MS = 1e-3  # An event at the very edge gets its margin too.
_TICK_POINTS = 62
_MARGIN = 0.04  # before the first and after the last event, as a share of all steps


def use_event_axis(
    ax: Axes, first: float, last: float, times: Iterable[float], stubs: Iterable[float]
) -> None:
    """Give each of the times one step. The coordinates stay milliseconds, as the ticks show.

    Times before `first` or after `last` belong to messages that cross the edge of the picture.
    `stubs` are the times of messages without a second time. They get the step that it would have.
    """
    first, last = first - _EDGE_MS, last + _EDGE_MS
    known = np.unique([first, last, *times])
    steps = 1.0 + np.isin(known[:-1], list(stubs))
    begin, end = np.searchsorted(known, [first, last])
    edges = [begin, end - 1]
    steps[edges] = np.maximum(steps[edges], _MARGIN * (end - begin))
    known_places = np.cumsum([0.0, *steps])
    knots = np.array([known[0] - _FAR_MS, *known, known[-1] + _FAR_MS])
    places = np.array([-_FAR_MS, *known_places, known_places[-1] + _FAR_MS])
    ax.set_xscale(
        "function",
        functions=(lambda x: np.interp(x, knots, places), lambda x: np.interp(x, places, knots)),
    )
    ax.set_xlim(first, last)

    inside = known[begin + 1 : end] if end - begin > 1 else known[begin : end + 1]
    room = max(1, int(ax.get_window_extent().width * 72 / ax.figure.dpi // _TICK_POINTS))
    ticks = inside[:: -(-len(inside) // room)]
    nearest = np.diff(ticks).min() if len(ticks) > 1 else 1.0
    digits = int(np.clip(np.ceil(-np.log10(nearest)), 0, 3))
    ax.set_xticks(ticks, [f"{tick:.{digits}f}" for tick in ticks])
