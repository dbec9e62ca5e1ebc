"""Compares the time of building from a clean clone with that of an earlier commit.

Both commits are built at the same time, with half of the cores each, so that a noisy machine slows
both alike. No compiler cache is used. The three builds share most of their files, so each file is
compiled once, and its time is added to every build that needs it.

Processor time does not show a core that idles. `--wall` therefore builds what `make up` builds, one
commit after the other and with all cores, and reports the elapsed time. It needs an idle machine.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from option_types import Options
from results import FOLDER, ROOT, Figure, Figures
from turns import in_turns

JOBS = max(1, (os.cpu_count() or 1) // 2)


def processor_seconds(tree: Path, *command: str, cache: Path | None = None) -> float:
    """Run a command, and return the user and system time of all its processes.

    `cache` is the folder for ccache, which is otherwise turned off.
    """
    log = tree / "build.log"
    with log.open("ab") as output:
        setting = {"CCACHE_DIR": str(cache)} if cache else {"CCACHE_DISABLE": "1"}
        environment = {**os.environ, **setting}
        process = subprocess.Popen(command, cwd=tree, env=environment, stdout=output, stderr=output)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        raise SystemExit(f"{' '.join(command)} failed; see {log}")
    seconds = usage.ru_utime + usage.ru_stime
    print(f"{tree.name}: {seconds:.0f} s for {' '.join(command)}", file=sys.stderr, flush=True)
    return seconds


def build(tree: Path, options: list[str], *targets: str) -> float:
    """Configure and build as scripts/build does, and return the processor time."""
    seconds = processor_seconds(tree, "cmake", "--preset", "release", *options)
    return seconds + processor_seconds(tree, "ninja", "-Cbuild/release", f"-j{JOBS}", *targets)


def unpack(name: str, commit: str) -> Path:
    """Return a new folder with the files of a commit."""
    tree = FOLDER / f"build-{name}"
    shutil.rmtree(tree, ignore_errors=True)
    tree.mkdir(parents=True)
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", commit])
    subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
    return tree


def measure(name: str, commit: str) -> dict[str, float]:
    """Return the processor time of each of the three builds of a commit."""
    tree = unpack(name, commit)
    pybind11 = subprocess.check_output([sys.executable, "-m", "pybind11", "--cmakedir"], text=True)
    with_python = [
        "-DPAXLEDGER_PYTHON=ON",
        f"-DPython_EXECUTABLE={sys.executable}",
        f"-Dpybind11_DIR={pybind11.strip()}",
    ]

    programs = build(tree, ["-DPAXLEDGER_TESTS=OFF"], "paxledger", "paxledgerd")
    shared = programs + build(tree, with_python, "all")
    tests = build(tree, ["-DPAXLEDGER_TESTS=ON"], "all", "tests")
    package = processor_seconds(
        tree,
        *(sys.executable, "-m", "pip", "install", "--no-build-isolation", "--no-deps"),
        "--target=build/installed",
        "--config-settings=build-dir=build/release",
        f"--config-settings=build.tool-args=-j{JOBS}",
        ".",
    )
    return {
        "make up": programs,
        "the build of make test": shared + tests,
        "pip install .": shared + package,
    }


def wall_times(earlier: str, later: str, rounds: int) -> Figures:
    """Run each commit's own scripts/build, with an empty compiler cache as on a new machine."""
    for name, commit in in_turns([("after", later), ("before", earlier)], rounds):
        tree = unpack(name, commit)
        start = time.monotonic()
        busy = processor_seconds(tree, "scripts/build", "programs", cache=tree / "ccache")
        elapsed, system = time.monotonic() - start, f"{name}: {commit}"
        yield Figure("the build of make up, seconds", elapsed, system)
        yield Figure("the build of make up, busy cores", busy / elapsed, system)


def build_times(_: Path, options: Options) -> Figures:
    """Build both commits side by side, or in turns."""
    earlier, later = [*options.commits, "HEAD"][:2]
    if options.wall:
        yield from wall_times(earlier, later, options.rounds)
        return
    with ThreadPoolExecutor() as pool:
        before, after = pool.map(measure, ("before", "after"), (earlier, later))
    for name in after:
        row = f"{name}, processor seconds"
        yield Figure(row, after[name], f"after: {later}")
        yield Figure(row, before[name], f"before: {earlier}")
