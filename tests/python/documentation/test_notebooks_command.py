"""`paxledger notebooks`. test_wheel.py runs the copied course, and the real JupyterLab."""

from __future__ import annotations

import json
import os
import re
import resource
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from cluster import ROOT
from paxledger import notebooks

NAMES = sorted(file.name for file in (ROOT / "examples").glob("*.ipynb"))


def run(*arguments: str, cwd: Path, **options: Any) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "paxledger", "notebooks", *arguments]
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False, **options)


def cells(file: Path, kind: str) -> list[Any]:
    return [cell for cell in json.loads(file.read_bytes())["cells"] if cell["cell_type"] == kind]


def links(file: Path) -> list[str]:
    """The paths that a notebook or page links to."""
    text = file.read_text(encoding="utf-8")
    if file.suffix == ".ipynb":
        text = "\n".join("".join(cell["source"]) for cell in cells(file, "markdown"))
    prose = re.sub(r"^```.*?^```$|`[^`\n]*`", "", text, flags=re.M | re.S)
    return re.findall(r"(?:\]\(|src=\"|href=\")(?!https?:)([^)\"#\s]+)", prose)


@pytest.mark.quick
def test_the_copy_has_every_notebook_and_all_of_its_links_lead_into_it(tmp_path: Path) -> None:
    assert run("--copy-only", cwd=tmp_path).returncode == 0
    assert sorted(file.name for file in tmp_path.iterdir()) == [*NAMES, "paxledger-docs"]
    for name in NAMES:
        copy, original = tmp_path / name, ROOT / "examples" / name
        assert cells(copy, "code") == cells(original, "code")
        assert len(links(copy)) == len(links(original))
    for file in [*tmp_path.glob("*.ipynb"), *tmp_path.rglob("*.md")]:
        for link in links(file):
            target = (file.parent / link).resolve()
            assert target.is_file() and target.is_relative_to(tmp_path), f"{file}: {link}"


def test_links_keep_anchors_and_leave_code_alone(tmp_path: Path) -> None:
    (tmp_path / "examples").mkdir()
    (tmp_path / "examples/1.ipynb").write_text('{"cells": []}')
    (tmp_path / "docs").mkdir()
    same = "`f[i](x)` [top](#top) [web](https://example.org/a)\n```\ng[i](y)\n```\n"
    moved = "[`one`](../examples/1.ipynb#end) [figures](../bench/README.md)"
    (tmp_path / "docs/page.md").write_text(same + moved)
    expected = "[`one`](../1.ipynb#end) figures (`bench/README.md` in the sources)"
    assert notebooks.course(tmp_path)["paxledger-docs/page.md"].decode() == same + expected


def test_a_second_run_keeps_changed_files_and_restores_deleted_ones(tmp_path: Path) -> None:
    folder = tmp_path / "my course/é"
    assert "Kept" not in run(str(folder), "--copy-only", cwd=tmp_path).stdout
    edited, deleted = folder / NAMES[0], folder / NAMES[1]
    original = deleted.read_bytes()
    edited.write_text("my work")
    deleted.unlink()
    done = run(str(folder), "--copy-only", cwd=tmp_path)
    assert (done.returncode, done.stdout.splitlines()[2:]) == (0, [f"  {NAMES[0]}"])
    assert (edited.read_text(), deleted.read_bytes()) == ("my work", original)


def test_a_failed_copy_leaves_no_part_of_a_file(tmp_path: Path) -> None:
    def limit() -> None:
        resource.setrlimit(resource.RLIMIT_FSIZE, (5000, 5000))

    done = run("--copy-only", cwd=tmp_path, preexec_fn=limit)
    assert done.returncode == 1 and done.stderr.startswith("error: cannot copy the course")
    done = run("--copy-only", cwd=tmp_path)
    assert done.returncode == 0 and "Kept" not in done.stdout


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([""], "FOLDER: must not be empty"),
        (["--port", ""], "--port: expected a number"),
        (["--ip", "localhost"], "unrecognized arguments: --ip"),
        (["file"], "cannot copy the course into"),
    ],
)
def test_a_mistake_copies_nothing(arguments: list[str], message: str, tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    done = run(*arguments, cwd=tmp_path)
    assert done.returncode != 0 and message in done.stderr and "Traceback" not in done.stderr
    assert [file.name for file in tmp_path.iterdir()] == ["file"]


def test_without_jupyterlab_it_copies_and_says_what_to_install(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "jupyterlab", None)
    with pytest.raises(SystemExit, match=r"-m pip install jupyterlab$"):
        notebooks.main([str(tmp_path)])
    assert (tmp_path / NAMES[0]).exists()


def test_it_asks_for_the_packages_of_the_extra() -> None:
    extra = (ROOT / "pyproject.toml").read_text().split("\nlab = [")[1].split("]")[0]
    assert set(re.findall(r'"([\w-]+)', extra)) == set(notebooks.NEEDED)


def test_options_reach_jupyterlab(tmp_path: Path) -> None:
    (tmp_path / "jupyterlab.py").write_text("import sys; print(*sys.argv[1:], sep='\\n')")
    arguments = ("course", "--port", "9999", "--no-browser", "--", "--ip", "::1")
    done = run(*arguments, cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(tmp_path)})
    assert [line for line in done.stdout.splitlines()[1:] if line != "--allow-root"] == [
        f"--ServerApp.root_dir={tmp_path}/course",
        f"--LabApp.default_url=/lab/tree/{NAMES[0]}",
        *("--no-browser", "--port=9999", "--ip", "::1"),
    ]
