"""How many jobs the build runs, and where a warning is an error."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from cluster import ROOT

pytestmark = pytest.mark.quick

GIB = 1 << 30
V1_UNLIMITED = 9223372036854771712
SETTINGS = ("CI", "CMAKE_BUILD_PARALLEL_LEVEL", "PAXLEDGER_WERROR", "PAXLEDGER_CXXFLAGS")


def write(folder: Path, files: dict[str, object]) -> None:
    for name, content in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{content}\n")
        path.chmod(0o755)


def run(folder: Path, *command: object, **settings: str) -> subprocess.CompletedProcess[str]:
    """Run a command that finds the programs of `folder`/bin first."""
    environment = {name: value for name, value in os.environ.items() if name not in SETTINGS}
    environment |= {"PATH": f"{folder}/bin:{os.environ['PATH']}", **settings}
    words = [str(word) for word in command]
    return subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True)


def available(gibibytes: int) -> dict[str, object]:
    return {"proc/meminfo": f"MemTotal: 999999999 kB\nMemAvailable:   {gibibytes << 20} kB"}


def choose_jobs(
    folder: Path, files: dict[str, object], **settings: str
) -> subprocess.CompletedProcess[str]:
    """Ask for the number of jobs on a machine with 16 cores."""
    write(folder, {"bin/nproc": "#!/bin/sh\necho 16", **files})
    script = ROOT / "cmake/Jobs.cmake"
    return run(folder, "cmake", f"-DSYSTEM_ROOT={folder}", "-P", script, **settings)


MACHINES = {
    "plenty of memory": (available(64), 16),
    "a laptop's virtual machine": (available(6), 4),
    "less than one job needs": (available(1), 1),
    "no /proc": ({}, 16),
    "a container": (
        {**available(64), "proc/self/cgroup": "0::/", "sys/fs/cgroup/memory.max": 3 * GIB},
        2,
    ),
    "a container whose limit is above what is available": (
        {**available(6), "proc/self/cgroup": "0::/", "sys/fs/cgroup/memory.max": 12 * GIB},
        4,
    ),
    "a limit on the parent cgroup": (
        {
            **available(64),
            "proc/self/cgroup": "0::/user.slice/build.scope",
            "sys/fs/cgroup/user.slice/memory.max": 9 * GIB,
            "sys/fs/cgroup/user.slice/build.scope/memory.max": "max",
            "sys/fs/cgroup/other.slice/memory.max": GIB,
        },
        6,
    ),
    "a container under cgroup v1": (
        {
            **available(64),
            "proc/self/cgroup": "5:cpu,cpuacct:/docker/1f\n4:memory:/docker/1f\n0::/",
            "sys/fs/cgroup/memory/memory.limit_in_bytes": 3 * GIB,
        },
        2,
    ),
    "cgroup v1 without a limit": (
        {
            **available(64),
            "proc/self/cgroup": "4:memory:/",
            "sys/fs/cgroup/memory/memory.limit_in_bytes": V1_UNLIMITED,
        },
        16,
    ),
}


@pytest.mark.parametrize("machine", MACHINES)
def test_each_core_gets_a_job_as_far_as_they_fit_into_memory(tmp_path: Path, machine: str) -> None:
    files, jobs = MACHINES[machine]
    assert choose_jobs(tmp_path, files).stdout == f"{jobs}\n"


@pytest.mark.parametrize(("wanted", "jobs"), [("1", 1), ("40", 40), ("", 4)])
def test_the_variable_of_cmake_overrides_the_choice(tmp_path: Path, wanted: str, jobs: int) -> None:
    chosen = choose_jobs(tmp_path, available(6), CMAKE_BUILD_PARALLEL_LEVEL=wanted)
    assert chosen.stdout == f"{jobs}\n"


@pytest.mark.parametrize("wanted", ["0", "many"])
def test_a_wrong_number_of_jobs_is_refused(tmp_path: Path, wanted: str) -> None:
    chosen = choose_jobs(tmp_path, {}, CMAKE_BUILD_PARALLEL_LEVEL=wanted)
    assert chosen.returncode != 0
    assert f"CMAKE_BUILD_PARALLEL_LEVEL is '{wanted}'" in chosen.stderr


@pytest.fixture(scope="module")
def clone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A tree whose scripts/build configures the real project, but compiles nothing."""
    folder = tmp_path_factory.mktemp("clone")
    shutil.copytree(ROOT / "scripts", folder / "scripts")
    for name in ("CMakeLists.txt", "CMakePresets.json", "cmake", "cpp"):
        (folder / name).symlink_to(ROOT / name)
    if (ROOT / "build/toolchain").exists():
        (folder / "build").mkdir()
        (folder / "build/toolchain").symlink_to(ROOT / "build/toolchain")
    write(
        folder, {"scripts/build": (ROOT / "scripts/build").read_text().replace("exec cmake", ":")}
    )
    return folder


def configure(clone: Path, **settings: str) -> list[str]:
    """Return the statements of build.ninja that compile."""
    done = run(clone, "scripts/build", "programs", **settings)
    assert done.returncode == 0, done.stderr
    statements = (clone / "build/release/build.ninja").read_text().split("\n\n")
    compiling = [each for each in statements if ": CXX_COMPILER_" in each]
    assert compiling
    return compiling


def test_every_compiler_waits_for_one_of_the_chosen_jobs(clone: Path) -> None:
    compiling = configure(clone, CMAKE_BUILD_PARALLEL_LEVEL="7")
    assert all("pool = paxledger_jobs" in each for each in compiling)
    rules = (clone / "build/release/CMakeFiles/rules.ninja").read_text()
    assert "pool paxledger_jobs\n  depth = 7\n" in rules


def test_a_warning_is_an_error_only_on_request(clone: Path) -> None:
    assert all(" -Werror" in each for each in configure(clone, PAXLEDGER_WERROR="1"))
    # GitHub sets CI for release.yml too. CMake must also forget the request of the last build.
    assert not any("-Werror" in each for each in configure(clone, CI="true"))


def test_only_our_own_ci_makes_that_request() -> None:
    assert "\nexport PAXLEDGER_WERROR=1" in (ROOT / ".ci/run").read_text()
    release = (".github/workflows/release.yml", "scripts/wheel", "scripts/package")
    for name in (*release, "deploy/Containerfile", "pyproject.toml"):
        text = (ROOT / name).read_text()
        assert "werror" not in text.lower() and ".ci/run" not in text, name
