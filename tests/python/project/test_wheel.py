"""The package as pip installs it, from a wheel and from git, away from the source tree."""

from __future__ import annotations

import fcntl
import http.client
import json
import os
import re
import subprocess
import sys
import tarfile
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pytest

from paxledger.notebooks import NEEDED
from ports import PortBlock
from waiting import wait_until
from zeromq_probe import publish

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]  # it compiles and installs

ROOT = Path(__file__).resolve().parents[3]
NOTEBOOKS = sorted(file.name for file in (ROOT / "examples").glob("*.ipynb"))
OURS = ("PYTHONPATH", "VIRTUAL_ENV", "PAXLEDGER_BIN_DIR", "MPLBACKEND")
# What a command sees: nothing of the Python that runs the tests.
OUTSIDE = {
    **{name: value for name, value in os.environ.items() if name not in OURS},
    "PATH": "/usr/bin:/bin",
    "PAXLEDGER_EXERCISES": "ON",  # The notebooks also run on what pip builds from Git.
}
both_ways = pytest.mark.parametrize("way", ["wheel", "git"])
Install = Callable[[str], Path]


def run(*command: str | Path, cwd: Path, code: int = 0) -> str:
    """The output of a command; if it is to fail, its error output."""
    done = subprocess.run(
        command, cwd=cwd, env=OUTSIDE, capture_output=True, text=True, check=False
    )
    assert done.returncode == code, f"{command}: {done.stdout}\n{done.stderr}"
    return done.stderr if code else done.stdout


@pytest.fixture(scope="module")
def install(tmp_path_factory: pytest.TempPathFactory, worker_id: str) -> Install:
    """Gives a fresh virtual environment: "wheel" and "git" have the extra `lab`, "bare" has not.

    Each is made once, by the process of pytest-xdist that needs it first.
    """
    base = tmp_path_factory.getbasetemp()
    shared = base if worker_id == "master" else base.parent

    @contextmanager
    def once(name: str) -> Iterator[bool]:
        with (shared / f"{name}.made").open("a") as mark:
            fcntl.flock(mark, fcntl.LOCK_EX)
            yield os.fstat(mark.fileno()).st_size == 0
            mark.write("made")

    def wheel() -> Path:
        if given := os.environ.get("PAXLEDGER_WHEEL"):
            return Path(given).resolve()
        major, minor = sys.version_info[:2]
        with once("dist") as missing:
            if missing:
                subprocess.run([ROOT / "scripts/wheel", f"{major}.{minor}"], check=True)
        (file,) = ROOT.glob(f"dist/paxledger-*-cp{major}{minor}-*manylinux*.whl")
        return file

    def environment(way: str) -> Path:
        folder = shared / way
        with once(way) as missing:
            if missing:
                if way == "git":  # the last commit, without the changes of the working tree
                    wanted = [f"git+{ROOT.as_uri()}", *NEEDED]
                else:
                    wanted = [f"{wheel()}[lab]" if way == "wheel" else str(wheel())]
                pins = ("--constraint", ROOT / "tests/requirements-lab.txt")
                run(sys.executable, "-m", "venv", folder, cwd=shared)
                run(folder / "bin/pip", "install", "--no-compile", *pins, *wanted, cwd=shared)
        return folder

    return environment


@pytest.fixture
def environment(install: Install) -> Path:
    """With the wheel and what it needs by itself."""
    return install("bare")


def ask_jupyter(server: dict[str, Any], path: str) -> Any:
    with closing(http.client.HTTPConnection("127.0.0.1", server["port"], timeout=60)) as connection:
        connection.request("GET", path, headers={"Authorization": f"token {server['token']}"})
        answer = connection.getresponse()
        assert answer.status == 200, path
        return json.load(answer)


@both_ways
def test_the_first_minute(install: Install, way: str, tmp_path: Path) -> None:
    paxledger, folder, home = install(way) / "bin/paxledger", tmp_path / "new", tmp_path / "home"
    folder.mkdir()
    try:
        run(paxledger, "up", "--nodes", "3", cwd=folder)
        run(paxledger, "put", "alice", "555-0100", cwd=folder)
        code = "import paxledger; print(paxledger.Client('cluster.yaml').get('alice', node=3))"
        assert run(paxledger.with_name("python"), "-c", code, cwd=folder) == "b'555-0100'\n"
    finally:
        if (folder / "cluster.yaml").exists():
            run(paxledger, "down", cwd=folder)

    # In place of a browser, a program that notes what it is asked to open.
    browser = tmp_path / "browser"
    browser.write_text('#!/bin/sh\necho "$1" >"$0.opened"\n')
    browser.chmod(0o755)
    outside = {"PATH": OUTSIDE["PATH"], "HOME": str(home), "BROWSER": str(browser)}
    with subprocess.Popen([paxledger, "notebooks"], cwd=folder, env=outside) as jupyter:
        try:
            opened = wait_until("a browser opens", (tmp_path / "browser.opened").read_text, 120)
            page = Path(opened.strip().removeprefix("file://")).read_text(encoding="utf-8")
            assert f"/lab/tree/{NOTEBOOKS[0]}" in page
            (file,) = home.rglob("jpserver-*.json")
            server = json.loads(file.read_text(encoding="utf-8"))
            wait_until("Jupyter listens", lambda: ask_jupyter(server, "/api"), 120)
            for name in (*NOTEBOOKS, "paxledger-docs/guide/experiments.md"):
                assert ask_jupyter(server, f"/api/contents/{name}")["content"]
            settings = "/lab/api/settings/@jupyterlab/apputils-extension:kernels-settings"
            subshells = ask_jupyter(server, settings)["schema"]["properties"]["commsOverSubshells"]
            assert subshells["default"] == "perCommTarget"
        finally:
            jupyter.terminate()


@pytest.mark.parametrize(
    ("way", "notebook"),
    [*(("wheel", name) for name in NOTEBOOKS), ("git", "04_consensus_step_by_step.ipynb")],
)
def test_a_copied_notebook_runs(install: Install, way: str, notebook: str, tmp_path: Path) -> None:
    run(install(way) / "bin/paxledger", "notebooks", "--copy-only", cwd=tmp_path)
    # Another test can take a port between Jupyter's choice of it and the start of the kernel.
    execute = (
        "import sys, nbclient, nbformat, traitlets.config as settings; "
        "no_ports = settings.Config({'KernelManager': {'transport': 'ipc'}}); "
        "nbclient.NotebookClient(nbformat.read(sys.argv[1], 4), config=no_ports).execute()"
    )
    run(install(way) / "bin/python", "-c", execute, notebook, cwd=tmp_path)


@both_ways
def test_only_the_module_for_exercises_has_planted_bugs(install: Install, way: str) -> None:
    (packages,) = install(way).glob("lib/python3*/site-packages")
    contents = {
        file.name.partition(".")[0]: file.read_bytes()
        for pattern in ("paxledger/bin/*", "paxledger*/**/*.so*")
        for file in packages.glob(pattern)
    }
    assert {
        "paxledgerd",
        "paxledger",
        "paxledger-sim",
        "paxledger-etcd",
        "_core",
    } <= contents.keys()
    mark = b"compiled with planted bugs"  # of tests/planted/planted.hpp
    assert [name for name, content in contents.items() if mark in content] == ["_planted"]
    code = (
        "import sys; from paxledger import sim; sim.run(duration=1); "
        "print('paxledger._planted' in sys.modules); "
        "print(sim.run_world(duration=3, faults='all', bug=12, seed=4).failure)"
    )
    said = run(install(way) / "bin/python", "-c", code, cwd=install(way))
    assert said.startswith("False\nproposal: ")


def test_brings_both_programs_and_the_libraries_that_they_need(environment: Path) -> None:
    (package,) = environment.glob("lib/python3*/site-packages/paxledger")
    for file in ("bin/paxledger", "bin/paxledgerd", *package.glob("_core.*.so")):
        (zmq,) = re.findall("libzmq.* => (.*) ", run("ldd", package / file, cwd=environment))
        assert Path(zmq).resolve().is_relative_to(environment)
    assert run(package / "bin/paxledgerd", "--version", cwd=environment)
    assert "undelete" in run(environment / "bin/kubectl-paxledger", "--help", cwd=environment)
    version = run(environment / "bin/paxledger", "--version", cwd=environment)
    assert (
        run(environment / "bin/python", "-m", "paxledger", "--version", cwd=environment) == version
    )


def test_has_the_zeromq_front(environment: Path, tmp_path: Path) -> None:
    with closing(PortBlock()) as ports:
        address = f"tcp://127.0.0.1:{ports.take()}"
        entries = f"[{{topic: scans, bind: {address}}}]"
        (tmp_path / "cluster.yaml").write_text(f"nodes: 1\nhistory: 7d\nzeromq: {entries}\n")
        try:
            run(environment / "bin/paxledger", "up", cwd=tmp_path)
            assert publish(address, b"hello") > 0
        finally:
            run(environment / "bin/paxledger", "down", cwd=tmp_path)


def test_carries_its_types(environment: Path) -> None:
    (package,) = environment.glob("lib/python3*/site-packages/paxledger")
    assert (package / "py.typed").exists()
    assert (package / "_core.pyi").exists()


def test_runs_an_example_outside_of_the_source_tree(environment: Path, tmp_path: Path) -> None:
    example = tmp_path / "phonebook.py"
    example.write_bytes((ROOT / "examples/phonebook.py").read_bytes())
    assert "netid" in run(environment / "bin/python", "-W", "error", example, cwd=tmp_path)


def test_names_the_packages_that_the_laboratory_needs(environment: Path, tmp_path: Path) -> None:
    for code in ("import paxledger.lab", "from paxledger import sim"):
        said = run(environment / "bin/python", "-c", code, cwd=tmp_path, code=1)
        assert "pip install pandas pyarrow matplotlib pydantic" in said
    said = run(environment / "bin/paxledger", "notebooks", cwd=tmp_path, code=1)
    assert f"{environment}/bin/python" in said and "-m pip install jupyterlab " in said


def test_the_source_distribution_holds_the_sources_and_nothing_that_was_built(
    tmp_path: Path,
) -> None:
    built = ROOT / "build/release/cpp"
    assert built.is_dir(), "there is nothing that could get into it by mistake"
    code = "import sys; from scikit_build_core import build; build.build_sdist(sys.argv[1])"
    subprocess.run([sys.executable, "-c", code, tmp_path], check=True, cwd=ROOT, timeout=60)
    (file,) = tmp_path.glob("paxledger-*.tar.gz")
    with tarfile.open(file) as archive:
        names = {each.name.partition("/")[2] for each in archive.getmembers()}
    sources = "cpp bindings cmake python CMakeLists.txt LICENSE"
    course = "examples docs tests/planted scripts/internal/plant.py"
    wanted = subprocess.run(
        ["git", "ls-files", *sources.split(), *course.split()],
        capture_output=True,
        check=True,
        cwd=ROOT,
        text=True,
    ).stdout.splitlines()
    assert not set(wanted) - names
    assert not [name for name in names if name.startswith("build/") or name.endswith(".so")]
