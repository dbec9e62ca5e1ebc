"""Extends MkDocs and mkdocstrings for `make docs`."""

from __future__ import annotations

import json
import posixpath
import re
from pathlib import Path
from typing import Any

import griffe
from mkdocs.structure.files import File

ROOT = Path(__file__).parents[2]
# The pages outside docs/ that the site has too, with their names there.
OUTSIDE_PAGES = {
    "CHANGELOG.md": "changelog.md",
    "CONTRIBUTING.md": "contributing.md",
    "bench/README.md": "benchmarks.md",
    "bench/methods.md": "benchmark-methods.md",
}
# The names with which the pages of the Python API begin. The others follow by the alphabet.
FIRST_NAMES = {
    "paxledger": "Client Cluster Topic Subscription Message Transaction Watch Lock Lease Past",
    "paxledger.lab": "run start at every Workload Result compare sweep check",
    "paxledger.sim": "run World Clients Network sweep",
}
# A browser starts no worker from a file. So the search starts its worker from the script's text.
WORKER_FOR_FILES = """
if (location.protocol === "file:") {
  const script = URL.createObjectURL(new Blob([SOURCE]));
  window.Worker = class extends Worker {
    constructor() {
      super(script);
    }
  };
}
"""
# Code is matched too, so that nothing in it is taken for a link.
LINK = re.compile(r"```.*?```|`[^`\n]*`|\[([^\[\]]*)\]\(([^)\s#:]+)(#[^)\s]*)?\)", re.DOTALL)


def on_files(files: Any, config: Any) -> None:
    """Adds the pages that are outside docs/."""
    for source, name in OUTSIDE_PAGES.items():
        files.append(File.generated(config, name, abs_src_path=str(ROOT / source)))


def on_post_build(config: Any) -> None:
    """Lets the search work in pages that are opened as files, which may load only scripts."""
    site = Path(config.site_dir)
    index = (site / "search/search_index.json").read_text(encoding="utf-8")
    (site / "search/search_index.js").write_text(f"var __index = {index}", encoding="utf-8")
    (worker,) = site.glob("assets/javascripts/workers/search.*.js")
    script = WORKER_FOR_FILES.replace("SOURCE", json.dumps(worker.read_text(encoding="utf-8")))
    (site / "search/worker-for-files.js").write_text(script, encoding="utf-8")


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
    """Adds the planted bugs to their page, and shows links to files outside the site as paths."""
    name = page.file.src_uri
    if name == "internals/planted-bugs.md":
        markdown += planted_bugs()

    def link_on_site(link: re.Match[str]) -> str:
        text, path, anchor = link.groups("")
        target = Path(page.file.abs_src_path).parent.joinpath(path).resolve()
        if not path or not target.exists():
            return link[0]
        source = str(target.relative_to(ROOT.resolve()))
        if not source.startswith("docs/") and source not in OUTSIDE_PAGES:
            return f"{text} (`{source}`)"
        on_site = OUTSIDE_PAGES.get(source, source.removeprefix("docs/"))
        return f"[{text}]({posixpath.relpath(on_site, posixpath.dirname(name) or '.')}{anchor})"

    return LINK.sub(link_on_site, markdown)


class Docstrings(griffe.Extension):
    """Orders the names, and shows an "Example:" as code, and the results that callers get."""

    def on_module(self, *, mod: griffe.Module, **_: object) -> None:
        """Called for each module that has been read."""
        if mod.path not in FIRST_NAMES:
            return
        first = FIRST_NAMES[mod.path].split()
        others = {str(name) for name in mod.exports or []}.difference(first)
        mod.exports = [*first, *sorted(others, key=lambda name: (name.startswith("Async"), name))]
        mod.docstring = None  # It is for readers of the source. The page has an introduction.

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
