"""The modules of the Python package only import modules of their layer or of lower ones."""

from __future__ import annotations

import ast
import sys
from graphlib import TopologicalSorter
from importlib.util import resolve_name

from cluster import ROOT

SOURCE = ROOT / "python"
# The files and folders of the package, from low to high.
LAYERS = [
    "audit",
    "_core",
    "errors",
    "sizes",
    "_paths _private_files programs codecs display",
    "chain",
    "transport",
    "keys op coordination",
    "client",
    "aio",
    "celery",
    "figures",
    "diagram",
    "cluster",
    "check_runner",
    "lab",
    "sim",
    "notebooks",
    "paxledger",
    "__main__",
]
LEVELS = {name: level for level, names in enumerate(LAYERS) for name in names.split()}
FILES = {
    ".".join(path.relative_to(SOURCE).with_suffix("").parts).removesuffix(".__init__"): path
    for path in sorted(SOURCE.glob("paxledger/**/*.py*"))
    if path.suffix in (".py", ".pyi")
}


def top(module: str) -> str:
    return module.removeprefix("paxledger.").partition(".")[0]


def imported(module: str, *, for_types: bool = False) -> set[str]:
    """Return the full names of the modules that a module imports, also within functions."""
    package = ".".join(FILES[module].parent.relative_to(SOURCE).parts)
    tree = ast.parse(FILES[module].read_text(encoding="utf-8"))
    for node in ast.walk(tree):
        if not for_types and isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING":
            node.body = []
    found = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            found |= {each.name for each in node.names}
        elif isinstance(node, ast.ImportFrom):
            base = resolve_name("." * node.level + (node.module or ""), package)
            paths = (f"{base}.{each.name}" for each in node.names)
            found |= {path if path in FILES else base for path in paths}
    return found


def test_modules_import_no_higher_layer_and_form_no_cycle() -> None:
    graph = {each: {n for n in imported(each) if n.startswith("paxledger")} for each in FILES}
    assert {top(module) for module in graph} == LEVELS.keys()
    for module, others in graph.items():
        for other in others:
            assert other in FILES, f"{module} imports {other}, which does not exist"
            assert LEVELS[top(other)] <= LEVELS[top(module)], f"{module} imports {other}"
    TopologicalSorter(graph).prepare()  # raises CycleError


def test_the_auditor_needs_only_the_standard_library() -> None:
    needed = {top(other) for each in FILES if top(each) == "audit" for other in imported(each)}
    assert needed - sys.stdlib_module_names == {"audit"}


def test_experiments_and_checks_share_only_the_modules_beside_them() -> None:
    for half in ("paxledger.lab.experiments", "paxledger.lab.checks"):
        others = [m for m in FILES if m.startswith("paxledger.lab.") and not m.startswith(half)]
        for module in others:
            assert not [each for each in imported(module) if each.startswith(half)], module


def test_plots_do_not_import_the_result() -> None:
    assert "paxledger.lab.experiments.plots" in imported("paxledger.lab.experiments.result")
    assert "paxledger.lab.experiments.result" not in imported(
        "paxledger.lab.experiments.plots", for_types=True
    )
