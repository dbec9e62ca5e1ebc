"""Figures that stay sharp in notebooks."""

from __future__ import annotations

import io

from matplotlib.figure import Figure


class SvgFigure(Figure):
    """A figure that notebooks show as SVG, whatever format the user has set for others."""

    def _repr_svg_(self) -> str:
        file = io.StringIO()
        self.savefig(file, format="svg", bbox_inches="tight")
        return file.getvalue()
