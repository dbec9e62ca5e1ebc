"""The examples run, and the notebooks are stored as they were executed."""

from __future__ import annotations

import json
import os
import re
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

import nbformat
import pytest

import store_notebooks
from waiting import scaled

ROOT = Path(__file__).resolve().parents[3]
SCRIPTS = sorted((ROOT / "examples").glob("*.py"))
NOTEBOOKS = sorted((ROOT / "examples").glob("*.ipynb"))
by_name = pytest.mark.parametrize("notebook", NOTEBOOKS, ids=lambda path: path.stem)


def run(*command: object, cwd: Path) -> str:
    environment = {name: value for name, value in os.environ.items() if name != "MPLBACKEND"}
    done = subprocess.run(
        [sys.executable, *map(str, command)],
        cwd=cwd,
        env=environment,
        capture_output=True,
        text=True,
        timeout=scaled(240),
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize(
    ("name", "shows"),
    [
        ("phonebook", [r"\d+ puts and \d+ gets in .* every get saw the last put", r"\d{7}_netid"]),
        ("async_pipeline", [r"256 at a time: +[\d,]+ puts/s", r"10,000 items are stored"]),
        ("feature_flags", [r"starts with \{'dark_mode': False\}", "saw all 20 changes, in order"]),
        ("job_queue", [r"crashes", r"took attempt \d", r"20 jobs, 3 crashes: the total is 210"]),
        (
            "service_registry",
            [r"web-3 joined", r"web-1 left", r"web-2 expired", r"still there: web-3\n"],
        ),
        (
            "chain_audit",
            [
                r"put alice",
                "all nodes have the same chain",
                r"node-2: height .*: intact",
                r"height \d+: the checksum of a block is wrong",
            ],
        ),
    ],
)
def test_an_example_runs_without_a_warning(name: str, shows: list[str], tmp_path: Path) -> None:
    said = run("-W", "error", ROOT / f"examples/{name}.py", cwd=tmp_path)
    for pattern in shows:
        assert re.search(pattern, said), f"{pattern} is not in\n{said}"
    assert not list(tmp_path.iterdir()), "nothing is left behind"


@pytest.mark.quick
def test_the_phone_book_takes_the_nodes_that_it_is_given(serving: Any, tmp_path: Path) -> None:
    options = ("--endpoint", serving.endpoints[0], "--people", "5", "--operations", "20")
    said = run("-W", "error", ROOT / "examples/phonebook.py", *options, cwd=tmp_path)
    assert "5 people are in the book" in said


@pytest.mark.long
@pytest.mark.parametrize("name", [each.stem for each in SCRIPTS if each.stem != "check_examples"])
def test_an_example_passes_its_own_check(name: str, tmp_path: Path) -> None:
    said = run(
        "-W", "error", ROOT / "examples/check_examples.py", name, "--duration=3", cwd=tmp_path
    )
    assert f"{name}: OK" in said


@pytest.mark.long
@by_name
def test_a_notebook_runs(notebook: Path, tmp_path: Path) -> None:
    run(ROOT / "scripts/store_notebooks.py", "--check", notebook, cwd=tmp_path)


@by_name
def test_a_notebook_is_stored_with_the_outputs_of_a_run_from_top_to_bottom(notebook: Path) -> None:
    stored: Any = nbformat.read(notebook, as_version=4)  # type: ignore[no-untyped-call]
    cells = [cell for cell in stored.cells if cell.cell_type == "code"]
    assert [cell.execution_count for cell in cells] == list(range(1, len(cells) + 1))
    outputs = [output for cell in cells for output in cell.outputs]
    assert outputs
    assert not [output for output in outputs if output.output_type == "error"]
    assert not [output for output in outputs if output.get("name") == "stderr"]
    if notebook.name not in ("06_catch_a_forger.ipynb", "07_who_changed_it.ipynb"):
        assert any("image/png" in output.get("data", {}) for output in outputs), "a picture"


@by_name
def test_a_notebook_is_stored_with_nothing_that_viewers_remove(notebook: Path) -> None:
    """GitHub, and JupyterLab until it trusts the notebook, show PNG and plain HTML."""
    stored: Any = nbformat.read(notebook, as_version=4)  # type: ignore[no-untyped-call]
    for output in (output for cell in stored.cells for output in cell.get("outputs", [])):
        data = output.get("data", {})
        assert set(data) <= {"text/plain", "text/html", "image/png"}
        # pandas aligns its tables with <style scoped>, and they do without it.
        assert not re.search(
            r"<(svg|img|script|iframe|style(?! scoped))", data.get("text/html", "")
        )


def test_the_text_about_locks_names_what_its_outputs_show() -> None:
    stored = (ROOT / "examples/08_a_lock_is_not_enough.ipynb").read_text(encoding="utf-8")
    assert re.findall(r"The balance is (\d+)", stored) == ["110", "150"]
    assert "Alice expires" in stored and "Alice gets LockLost: the lock" in stored


def test_the_stored_latencies_of_the_regions_are_within_a_fifth_of_the_prediction() -> None:
    path = ROOT / "examples/11_three_regions.ipynb"
    cells: Any = nbformat.read(path, as_version=4).cells  # type: ignore[no-untyped-call]
    (cell,) = (each for each in cells if '"predicted"' in each.source)
    rows = re.findall(r"(\d+) +(\d+) +(\d+)", cell.outputs[0].data["text/plain"])
    assert [int(row[0]) for row in rows] == [180, 90, 240]
    for predicted, live, simulated in rows:
        assert [int(live), int(simulated)] == pytest.approx([int(predicted)] * 2, rel=0.2)


def test_the_text_about_consensus_names_what_its_outputs_show() -> None:
    path = ROOT / "examples/04_consensus_step_by_step.ipynb"
    cells: Any = nbformat.read(path, as_version=4).cells  # type: ignore[no-untyped-call]
    text = "\n".join(cell.source for cell in cells if cell.cell_type == "markdown")
    names: dict[str, Any] = {}
    exec(next(cell.source for cell in cells if cell.cell_type == "code"), names)
    world = names["world"]
    ballot = world.leaderships()[0]["ballot"]
    assert re.findall(r"`(\d+(?:\.\d+)+)`", text) == [ballot]
    assert "epoch {}, round {}, node {}".format(*ballot.split(".")) in " ".join(text.split())
    first = world.chain()[0].operations
    chains = [str(cell.outputs) for cell in cells if cell.source == "world.chain()"]
    assert all(f"`{each.kind}`" in text for each in first)
    assert repr(first[0]) in chains[0] and "no-op" not in chains[0]
    assert "**no-op**" in text and "no-op" in chains[1]


@by_name
def test_a_notebook_tells_nothing_of_the_machine_that_ran_it(notebook: Path) -> None:
    stored = json.loads(notebook.read_text(encoding="utf-8"))
    assert stored["metadata"] == store_notebooks.METADATA
    for number, cell in enumerate(stored["cells"], 1):
        assert cell["id"] == f"cell-{number:02}"
        assert cell["metadata"] == {}
        for output in cell.get("outputs", []):
            output.get("data", {}).pop("image/png", None)
    text = json.dumps(stored)
    assert not re.search(r"/(tmp|home|root|work|Users)/", text)
    assert not re.search(rf"\b{re.escape(socket.gethostname())}\b", text)
