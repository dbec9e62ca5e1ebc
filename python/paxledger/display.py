"""Shows clusters and chains in notebooks and terminals.

GitHub, and JupyterLab until a notebook is trusted, remove style sheets and inline SVG. So the HTML
is complete without any style, and `style` attributes only add colour and alignment.
"""

from __future__ import annotations

import base64
import colorsys
import html
import itertools
import math
import re
from collections.abc import Iterable, Sequence
from typing import Any

_HASH_DIGITS = 10
_SITE_LETTERS_MAX = 10  # A longer name would leave the picture.


def text(plain: str) -> str:
    """Return HTML that shows a text as it is."""
    # Notebooks typeset what stands between $…$ or \(…\), but never across elements.
    return re.sub(r"[$\\]", r"<span>\g<0></span>", html.escape(plain))


def page(title: str, *parts: str) -> str:
    """Return HTML with a title; the parts are HTML."""
    heading = f"<p><b>{text(title)}</b></p>" if title else ""
    return f"<div>{heading}{''.join(parts)}</div>"


def html_table(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return an HTML table of plain text."""
    return table(columns, ([text(cell) for cell in row] for row in rows))


def table(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table; names of columns and cells are HTML."""

    def line(cells: Sequence[str], tag: str) -> str:
        parts = (f'<{tag} style="text-align:left">{cell}</{tag}>' for cell in cells)
        return f"<tr>{''.join(parts)}</tr>\n"

    body = "".join(line(row, "td") for row in rows)
    return f"<table><thead>{line(columns, 'th')}</thead><tbody>{body}</tbody></table>"


def text_table(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table for a terminal."""
    lines = [columns, *rows]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    padded = ("  ".join(map(str.ljust, line, widths)) for line in lines)
    return "\n".join(line.rstrip() for line in padded)


# Colours are translucent, for light and dark pages.
def warning(problem: str) -> str:
    """Return HTML that highlights a problem."""
    style = "background-color:rgba(240,70,60,0.24);padding:1px 6px"
    return f'<div><span class="warning" style="{style}">⚠ {text(problem)}</span></div>'


def code(line: str) -> str:
    """Return a line of code."""
    return f'<div><code style="background-color:transparent">{html.escape(line)}</code></div>'


def short_hash(digest: bytes) -> str:
    """Return the start of a hash, with a colour that shows where the same hash appears again."""
    colour = ",".join(
        f"{255 * part:.0f}" for part in colorsys.hls_to_rgb(digest[0] / 256, 0.5, 0.7)
    )
    style = f"background-color:rgba({colour},0.3);white-space:nowrap"
    return f'<code style="{style}">{digest.hex()[:_HASH_DIGITS]}</code>'


def ring(status: Any, cut: Iterable[tuple[int, int]]) -> str:
    """Return a picture of a cluster: its nodes, the leader, and which links are cut."""
    radius = 24
    centre = 250
    places = {}
    for place, node in enumerate(status):
        angle = math.tau * place / len(status) - math.pi / 2
        places[node.id] = (centre + 150 * math.cos(angle), 130 + 95 * math.sin(angle))
    broken = {frozenset(link) for link in cut}
    parts = [
        f'<line x1="{x:.0f}" y1="{y:.0f}" x2="{u:.0f}" y2="{v:.0f}" '
        + ('stroke="#c9400a" stroke-dasharray="4 8"/>' if {a, b} in broken else 'stroke="#aaa"/>')
        for (a, (x, y)), (b, (u, v)) in itertools.combinations(places.items(), 2)
    ]
    for node in status:
        x, y = places[node.id]
        leads = node.role == "leader"
        runs = node.state == "running"
        if leads:
            fill = outline = "#1a5fd0"
            ink = "#fff"
        else:
            fill = "#fff"
            ink = outline = "#222" if runs else "#999"
        side, anchor = (-1, "end") if x < centre - 1 else (1, "start")
        label = (node.role if runs else node.state) or "no answer"
        if node.role and node.votes is False:
            label = "spare"
        if site := node.site:
            site = site if len(site) <= _SITE_LETTERS_MAX else f"{site[: _SITE_LETTERS_MAX - 1]}…"
            parts.append(
                f'<text x="{x + side * (radius + 8):.0f}" y="{y - 12:.0f}" text-anchor="{anchor}" '
                f'font-size="14" font-style="italic" fill="#808080">{html.escape(site)}</text>'
            )
        parts.append(
            f'<circle cx="{x:.0f}" cy="{y:.0f}" r="{radius}" fill="{fill}" '
            f'stroke="{outline}" stroke-width="2"/>'
            f'<text x="{x:.0f}" y="{y + 7:.0f}" text-anchor="middle" font-size="20" '
            f'fill="{ink}">{node.id}</text>'
            f'<text x="{x + side * (radius + 8):.0f}" y="{y + 5:.0f}" text-anchor="{anchor}" '
            f'font-size="14" fill="#808080">{html.escape(label)}</text>'
        )
    svg = (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{2 * centre}" height="260" '
        f'font-family="sans-serif">{"".join(parts)}</svg>'
    )
    # A viewer that strips images leaves nothing of an `img`, but it would leave the words of an
    # inline SVG.
    return f'<img alt="" src="data:image/svg+xml;base64,{base64.b64encode(svg.encode()).decode()}">'
