"""Extends MkDocs and mkdocstrings for `make docs`."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import griffe

ROOT = Path(__file__).parents[2]
SECTIONS = ["Paxledger", "Guide", "Python", "Reference", "Internals", "Decisions"]


def on_nav(nav: Any, **_: object) -> None:
    """Orders the sections, which MkDocs makes from the folders of docs/."""
    nav.items.sort(key=lambda item: SECTIONS.index(item.title or "Paxledger"))


def table(title: str, columns: list[str], rows: list[list[str]]) -> str:
    """Returns a section that has one table."""
    lines = [columns, ["---"] * len(columns), *rows]
    return f"\n## {title}\n\n" + "".join(f"| {' | '.join(line)} |\n" for line in lines)


def planted_bugs() -> str:
    """Returns the tables of the page on planted bugs."""
    caught: list[list[str]] = []
    masked: list[list[str]] = []
    for bug in json.loads((ROOT / "tests/planted/bugs.json").read_text(encoding="utf-8")):
        cells = [bug["name"], f"`{bug['file']}`", bug["why"]]
        if "masked_by" not in bug:
            caught.append([*cells, ", ".join(bug["caught_by"]), str(bug.get("caught_at", ""))])
        else:
            masked.append([*cells, bug["masked_by"]])
    columns = ["bug", "file", "what it breaks"]
    first = table("Caught by the simulator", [*columns, "caught by", "at seed"], caught)
    return first + table("Masked by a second defence", [*columns, "masked by"], masked)


def on_page_markdown(markdown: str, page: Any, **_: object) -> str:
    """Adds the planted bugs to their page, and shows links to files outside docs/ as paths."""
    if page.file.src_uri == "internals/planted-bugs.md":
        markdown += planted_bugs()

    def path_if_outside(link: re.Match[str]) -> str:
        target = (ROOT / "docs" / page.file.src_uri).parent.joinpath(link[2]).resolve()
        if target.is_relative_to(ROOT / "docs") or not target.exists():
            return link[0]
        return f"{link[1]} (`{target.relative_to(ROOT)}`)"

    return re.sub(r"\[([^\]]+)\]\(((?:\.\./)+[^)#]+)(?:#[^)]*)?\)", path_if_outside, markdown)


class Examples(griffe.Extension):
    """Shows an "Example:" of a docstring as code, and the results that callers get."""

    def on_object(self, *, obj: griffe.Object, **_: object) -> None:
        """Called for each object that has been read."""
        if isinstance(obj, griffe.Function) and obj.returns:  # as transport/styles.py does
            result = re.sub(r"^(?:Call|Steps)\[(.*)\]$", r"\1", str(obj.returns))
            if (result := result.replace("Stream[", "Iterator[")) != str(obj.returns):
                obj.returns = result
        if obj.docstring:
            obj.docstring.value = re.sub(
                r"^Example:$", "Examples:", obj.docstring.value, flags=re.M
            )
