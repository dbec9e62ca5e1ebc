"""Takes the Python programs of the first release from the repository's history, and runs them.

As a program, it runs the blocks of the page on its standard input, and writes the failures to the
file that its argument names.
"""

import json
import os
import re
import subprocess
import sys
import traceback
from pathlib import Path

import pytest

FIRST_RELEASE = "6ae62e5"
ROOT = Path(__file__).resolve().parents[2]
Failures = dict[int, str]  # tracebacks by the number of the block or code cell, from 1


def git(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, encoding="utf-8")


def source(path: str) -> str:
    """A file of the first release. Only a tree without the whole history skips the test."""
    shown = git("show", f"{FIRST_RELEASE}:{path}")
    if shown.returncode and git("rev-parse", "--is-shallow-repository").stdout != "false\n":
        pytest.skip(f"this tree lacks the commit {FIRST_RELEASE}; run: git fetch --unshallow")
    assert shown.returncode == 0, shown.stderr
    return shown.stdout


def run_python(folder: Path, *arguments: object, timeout: float, text: str = "") -> str:
    """Returns what it printed on both streams, and demands the exit code 0."""
    done = subprocess.run(
        [sys.executable, *map(str, arguments)],
        input=text,
        cwd=folder,
        env={**os.environ, "MPLBACKEND": "agg"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        timeout=timeout,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


def run_page(path: str, folder: Path, timeout: float) -> tuple[int, Failures]:
    """Runs the blocks as one program that goes on after errors; also returns their number."""
    report = folder / "failures.json"
    print(run_python(folder, __file__, report, timeout=timeout, text=source(path)))
    count, failures = json.loads(report.read_text())
    return count, dict(failures)


def run_notebook(path: str, folder: Path, timeout: float) -> tuple[int, Failures]:
    """The same for the code cells of a notebook, in a kernel, which also displays their values."""
    import nbformat
    from nbclient import NotebookClient

    notebook = nbformat.reads(source(path), as_version=4)
    client = NotebookClient(
        notebook,
        timeout=int(timeout),
        kernel_name="python3",
        allow_errors=True,
        resources={"metadata": {"path": folder}},
    )
    client.execute(env={name: text for name, text in os.environ.items() if name != "MPLBACKEND"})
    cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
    return len(cells), {
        number: re.sub(r"\x1b\[[\d;]*m", "", "\n".join(output.traceback))
        for number, cell in enumerate(cells, 1)
        for output in cell.outputs
        if output.output_type == "error"
    }


def main() -> None:
    blocks = re.findall(r"^```python\n(.*?)^```$", sys.stdin.read(), re.M | re.S)
    names, failures = {"__name__": "__main__"}, []
    for number, block in enumerate(blocks, 1):
        file = Path(f"block_{number}.py").absolute()  # so that tracebacks show its lines
        file.write_text(block, encoding="utf-8")
        try:
            exec(compile(block, file, "exec"), names)
        except Exception:
            failures.append((number, traceback.format_exc()))
    Path(sys.argv[1]).write_text(json.dumps([len(blocks), failures]))


if __name__ == "__main__":
    main()
