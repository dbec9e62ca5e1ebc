"""The time axis of a diagram, without long silences."""

from __future__ import annotations

import math
from collections.abc import Iterable
from itertools import chain
from typing import TYPE_CHECKING, Any

import numpy as np
from matplotlib.ticker import MaxNLocator

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_SILENCE_MS = 150  # what is longer is cut out, except a margin on each side
_MARGIN_MS = 15
_FAR_MS = 1e6  # messages may begin and end outside of the picture


class TimeAxis:
    """Shows long silences as narrow gaps with their length, and all other times to scale.

    All times are in milliseconds. `length` is the time that is shown, with the gaps.
    """

    def __init__(
        self, ax: Axes, first: float, last: float, busy: Iterable[tuple[float, float]]
    ) -> None:
        silences = _silences(busy, first, last)
        rest = last - first - _total(silences)
        self._times = np.array([first - _FAR_MS, *chain(*silences), last + _FAR_MS])
        steps = np.diff(self._times)
        steps[1::2] = rest / 20  # the gaps
        self._places = np.cumsum([-_FAR_MS, *steps])
        self.length = float(self.place(last))
        ax.set_xlim(first, last)
        if not silences:
            return
        ax.set_xscale("function", functions=(self.place, self._time))
        step = np.diff(MaxNLocator(16, steps=[1, 2, 5, 10]).tick_values(0, self.length))[0]
        ticks = np.arange(math.ceil(first / step) * step, last, step)
        ax.set_xticks([x for x in ticks if not any(a < x < b for a, b in silences)])
        for begin, end in silences:
            ax.axvspan(begin, end, color="white", zorder=2.4)
            for edge in (begin, end):
                ax.axvline(edge, color="#888888", lw=1.5, ls=":", zorder=2.4)
            ax.text(
                (begin + end) / 2, 0.5, f"{end - begin:,.0f} ms", rotation=90, color="#666666",
                transform=ax.get_xaxis_transform(), ha="center", va="center",
            )  # fmt: skip

    def place(self, time: Any) -> Any:
        """Return how far from the left a time is, in milliseconds that are shown."""
        return np.interp(time, self._times, self._places)

    def _time(self, place: Any) -> Any:
        return np.interp(place, self._places, self._times)


def _silences(
    busy: Iterable[tuple[float, float]], first: float, last: float
) -> list[tuple[float, float]]:
    """Return when a long silence begins and ends."""
    found = []
    until = first
    for begin, end in [*sorted(busy), (last, last)]:
        if min(begin, last) - until > _SILENCE_MS:
            found.append((until + _MARGIN_MS, min(begin, last) - _MARGIN_MS))
        until = max(until, end)
    gap = (last - first - _total(found)) / 20
    return [(begin, end) for begin, end in found if end - begin > gap]


def _total(spans: Iterable[tuple[float, float]]) -> float:
    return sum(end - begin for begin, end in spans)
