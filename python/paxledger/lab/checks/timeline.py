"""The timeline of a check, with a lane for each worker and node: as text, and as a picture."""

from __future__ import annotations

import base64
import html
import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from paxledger.lab.checks.findings import Span, printable

Lanes = Mapping[str, Sequence[Span]]


class _Look(NamedTuple):
    letter: str
    colour: str  # from the palette of Okabe and Ito
    label: str


_KILLED, _PAUSED = _Look("K", "#D55E00", "killed"), _Look("P", "#E69F00", "paused")
_CUT = _Look("C", "#0072B2", "cut off")
_LOOKS = {
    "calls": _Look("-", "#BBBBBB", "makes calls"),
    "leader": _Look("=", "#333333", "leads"),
    "kill_client": _KILLED,
    "kill_node": _KILLED,
    "pause_client": _PAUSED,
    "pause_node": _PAUSED,
    "stall_client": _PAUSED,
    "cut_client": _CUT,
    "partition": _CUT,
    "lag_follower": _Look("B", "#CC79A7", "behind"),
    "lose_reply": _Look("L", "#009E73", "reply lost"),
    "lose_request": _Look("R", "#56B4E9", "request lost"),
}
_COLUMNS = 72
_NAME_MAX = 24
_WIDTH, _LANE, _LETTER, _TOP = 860, 24, 8, 24  # pixels


def _name(lane: str) -> str:
    name = printable(lane)
    return name if len(name) <= _NAME_MAX else f"…{name[1 - _NAME_MAX :]}"


def _visible(lanes: Lanes, duration: float) -> list[_Look]:
    kinds = {span.kind for spans in lanes.values() for span in spans if span.start <= duration}
    return list(dict.fromkeys(look for kind, look in _LOOKS.items() if kind in kinds))


def as_text(lanes: Lanes, duration: float, failed_at: float | None) -> str:
    """Return it in lines of letters."""

    def column(time: float) -> int:
        return max(0, min(_COLUMNS - 1, int(time / max(duration, 1e-3) * _COLUMNS)))

    width = max(map(len, map(_name, lanes)))
    lines = [f"Timeline, 0 to {duration:.2f} s"]
    for lane, spans in lanes.items():
        letters = [" "] * _COLUMNS
        for span in (each for each in spans if each.start <= duration):
            for place in range(column(span.start), column(span.end) + 1):
                letters[place] = _LOOKS[span.kind].letter
        lines.append(f"  {_name(lane):{width}} |{''.join(letters)}|")
    if failed_at is not None:
        lines.append(f"  {'':{width}}  {'^':>{column(failed_at) + 1}}")
    keys = [f"{look.letter} {look.label}" for look in _visible(lanes, duration)]
    if failed_at is not None:
        keys.append("^ failure")
    return "\n".join([*lines, "  " + "  ".join(keys)])


def as_image(lanes: Lanes, duration: float, failed_at: float | None) -> str:
    """Return it as an `img` element with an SVG."""
    duration = max(duration, 1e-3)
    left = 16 + _LETTER * max(map(len, map(_name, lanes)))
    bottom = _TOP + _LANE * len(lanes)

    def x(time: float) -> float:
        return left + (_WIDTH - left - 30) * min(max(time / duration, 0), 1)

    parts = ['<rect width="100%" height="100%" fill="white"/>']
    for number, (lane, spans) in enumerate(lanes.items()):
        middle = _TOP + _LANE * (number + 0.5)
        parts += [_text(left - 8, middle + 4, _name(lane), "end")]
        parts += [_bar(x(0), x(duration), middle, 1, "#DDDDDD")]
        for span in (each for each in spans if each.start <= duration):
            height = 6 if span.kind in ("calls", "leader") else 16
            parts.append(_bar(x(span.start), x(span.end), middle, height, _LOOKS[span.kind].colour))
    unit = 10 ** math.floor(math.log10(duration / 8))
    step = next(unit * factor for factor in (1, 2, 5, 10) if duration / (unit * factor) <= 8)
    for tick in (step * number for number in range(int(duration / step) + 1)):
        parts += [_bar(x(tick) - 1, x(tick), bottom + 2, 6, "#888888")]
        parts += [_text(x(tick), bottom + 20, f"{tick:g} s", "middle")]
    if failed_at is not None:
        parts += [_bar(x(failed_at), x(failed_at), (_TOP + bottom) / 2, bottom - _TOP, "#B00040")]
        parts += [_text(x(failed_at), _TOP - 6, "failure", "middle", "#B00040")]
    place = left
    for look in _visible(lanes, duration):
        parts += [_bar(place, place + 14, bottom + 42, 10, look.colour)]
        parts += [_text(place + 19, bottom + 46, look.label)]
        place += 36 + 7 * len(look.label)
    svg = (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" height="{bottom + 58}" '
        f'font-family="sans-serif" font-size="13">{"".join(parts)}</svg>'
    )
    return f'<img alt="" src="data:image/svg+xml;base64,{base64.b64encode(svg.encode()).decode()}">'


def _bar(start: float, end: float, middle: float, height: float, colour: str) -> str:
    size = f'width="{max(end - start, 2):.1f}" height="{height}"'
    return f'<rect x="{start:.1f}" y="{middle - height / 2}" {size} fill="{colour}"/>'


def _text(x: float, y: float, text: str, anchor: str = "start", colour: str = "#222222") -> str:
    style = f'text-anchor="{anchor}" fill="{colour}"'
    return f'<text x="{x:.1f}" y="{y}" {style}>{html.escape(text)}</text>'
