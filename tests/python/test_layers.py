"""The modules of the Python package only import modules of lower layers."""

from __future__ import annotations

import ast
import re
from graphlib import TopologicalSorter

from cluster import ROOT

PACKAGE = ROOT / "python/paxledger"
# From low to high. Commas join the parts of one layer.
LAYERS = (
    "_core _old_names _old_results errors _paths programs audit codecs display "
    "chain transport keys,op,coordination client aio cluster lab sim notebooks compat __init__ "
    "__main__"
).split()
# The only import statement that leads up to `compat`; all other hooks are in `_old_names`.
READERS = {"lab/result.py": {"compat.lab_result"}}


def imported(file: str) -> set[str]:
    """Return the modules that a file imports when it runs, such as "lab.result"."""
    found = set()
    tree = ast.parse((PACKAGE / file).read_text(encoding="utf-8"))
    for node in ast.walk(tree):
        if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING":
            node.body = [ast.Pass()]
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("paxledger"):
            base = (node.module or "").removeprefix("paxledger").lstrip(".")
            for name in node.names:
                path = f"{base}.{name.name}".lstrip(".").replace(".", "/")
                exists = any((PACKAGE / f"{path}{end}").exists() for end in (".py", ".pyi", "/"))
                found.add(path.replace("/", ".") if exists else base)
    return found


def test_modules_import_lower_layers_only() -> None:
    graph = {}
    for path in PACKAGE.rglob("*.py"):
        file = str(path.relative_to(PACKAGE))
        module = file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        graph[module] = imported(file) - READERS.get(file, set())
        package = module.partition(".")[0]
        level = [package in layer.split(",") for layer in LAYERS].index(True)
        lower = ",".join(LAYERS[: level + 1]).split(",")
        for other in graph[module]:
            assert other.partition(".")[0] in lower, f"{module} imports {other}"
    TopologicalSorter(graph).prepare()  # raises CycleError


def naming(word: str) -> set[str]:
    """Return the files with an import that has this word, also a relative one or one for types."""
    return {
        str(path.relative_to(PACKAGE))
        for path in PACKAGE.rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if isinstance(node, ast.Import | ast.ImportFrom)
        and word in re.findall(r"\w+", ast.unparse(node))
    }


def test_only_two_hooks_use_the_readers_of_old_formats() -> None:
    outside = {file for file in naming("compat") if not file.startswith("compat/")}
    assert outside == {"__init__.py", "audit/old_names.py", "lab/result.py"}


def test_only_the_listed_files_have_hooks_for_old_names() -> None:
    hooked = naming("_old_names") | naming("old_names") | naming("_old_hooks")
    assert {file.removesuffix(".py") for file in hooked if not file.startswith("compat/")} == set(
        "_old_results cluster/base cluster/local cluster/faults cluster/status "
        "audit/__init__ "
        "lab/__init__ lab/_old lab/result lab/schedule lab/workload "
        "sim/__init__ sim/_old sim/plan sim/runs sim/world".split()
    )


def test_plots_do_not_import_the_result() -> None:
    assert "lab/result.py" in naming("plots")
    assert "lab/plots.py" not in naming("result")
