"""`lab.check` with programs and arguments that are wrong: a clear message, and nothing is left."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psutil
import pytest

import paxledger
from paxledger import lab
from waiting import scaled, wait_until

LOCK = threading.Lock()
CALLER = """
import subprocess, sys, time
from paxledger import lab

def program(db):
    subprocess.Popen(["sleep", "600"], start_new_session=True)
    db.put("k", "v")
    time.sleep(600)

def tell(state):
    if state:
        print("running", flush=True)

lab.check(program, always=tell, workers=1, nodes=1, faults=[], duration=600)
"""


def left_in(folder: Path) -> list[Any]:
    """The folders of checks, and the processes that have inherited this TMPDIR."""
    processes = psutil.process_iter(["environ", "cmdline"])
    ours = [each for each in processes if (each.info["environ"] or {}).get("TMPDIR") == str(folder)]
    return [*folder.glob("paxledger-check-*"), *(each.info["cmdline"] for each in ours)]


@pytest.fixture(autouse=True)
def _leaves_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    # Clusters of other tests must see which ports are reserved.
    ports = Path(tempfile.gettempdir()) / f"paxledger-{os.getuid()}"
    ports.mkdir(mode=0o700, exist_ok=True)
    (tmp_path / ports.name).symlink_to(ports)
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.setattr(tempfile, "tempdir", None)
    yield
    wait_until("nothing is left", lambda: left_in(tmp_path) == [], timeout=60)


def check(program: Any, **options: Any) -> lab.Report:
    return lab.check(program, **{"nodes": 1, "workers": 1, "faults": [], **options})


def put(db: paxledger.Client) -> None:
    db.put("k", "v")


async def lazy(state: Any) -> bool:
    return False


@pytest.mark.parametrize(
    ("program", "options", "error", "message"),
    [
        (lambda db: LOCK, {}, TypeError, "cannot send lambda to worker processes: .*lock"),
        (lambda: None, {}, TypeError, "must take one argument"),
        (lambda db: (yield), {}, TypeError, "has `yield`"),
        (7, {}, TypeError, "a function or a command, not 7"),
        ([], {}, ValueError, "no program"),
        ([put, put], {}, ValueError, "two roles are called 'put'"),
        ("./no-such-command", {}, FileNotFoundError, "no such command"),
        (put, {"workers": 0}, ValueError, "workers must be at least 1"),
        (put, {"duration": float("nan")}, ValueError, "duration must be"),
        (put, {"always": lazy}, TypeError, "always must be a plain function"),
        (put, {"at_end": lambda state: True}, TypeError, r"\(state, calls\)"),
        (put, {"data": {"n": 1}}, TypeError, "try codec='json'"),
        (put, {"cluster": "cluster.yaml"}, TypeError, "must be a paxledger.Cluster"),
        (put, {"faults": ["flood"]}, ValueError, "unknown fault: 'flood'; use kill_client"),
        (put, {"faults": "partition"}, ValueError, "this cluster cannot have 'partition'"),
        (put, {"faults": lab.at(1, "lose_majority")}, ValueError, "cannot have 'lose_majority'"),
        (put, {"faults": lab.at(1, "lag_follower 2")}, ValueError, "takes no arguments"),
        (put, {"faults": lab.at(1, "kill_client x")}, ValueError, "there is no 'x'"),
        (put, {"faults": lab.at(1, "cut_client --soon")}, ValueError, r"use cut_client \[WHO\]"),
        (put, {"always": lambda state: state["n"]}, ValueError, "(?s)false before any.*KeyError"),
    ],
)
@pytest.mark.quick
def test_a_wrong_argument_is_named(program: Any, options: Any, error: Any, message: str) -> None:
    with pytest.raises(error, match=message):
        check(program, **options)


def test_a_program_that_other_processes_cannot_load() -> None:
    class Fragile:
        def __call__(self, db: paxledger.Client) -> None: ...

        def __reduce__(self) -> Any:
            return __import__, ("no_such_module",)

    with pytest.raises(paxledger.ProcessError, match="cannot load the program: .*no_such_module"):
        check(Fragile())


@pytest.mark.parametrize(
    ("program", "said"),
    [
        (lambda db: sys.exit(3), "SystemExit: 3"),
        (lambda db: os._exit(3), "its process ended with exit code 3"),
        (["sh", "-c", "echo no good; exit 3"], "no good"),
    ],
)
def test_a_program_that_exits_fails(program: Any, said: str) -> None:
    report = check(program, duration=120)
    assert report.verdict == "failed" and "-1 exited" in report.reason and said in str(report)


def test_a_program_that_hangs_and_prints_without_end_is_shown_where_it_is() -> None:
    def chatter(db: paxledger.Client) -> None:
        while True:
            print("x" * 1000)

    report = check(chatter, duration=0.1, patience=1)
    assert report.verdict == "inconclusive" and "chatter-1 hung" in report.reason
    assert "in chatter" in report.traceback
    assert len(report.output["chatter-1"]) > 0 and len(str(report)) < 5000


@pytest.mark.long
def test_a_program_that_hangs_with_the_interpreter_lock_is_killed() -> None:
    def spin(db: paxledger.Client) -> None:
        sum(range(1 << 62))  # This takes centuries, so only a kill lets the check return.

    report = check(spin, duration=0.1, patience=1, faults="kill_client")
    assert "spin-1 hung" in report.reason
    assert report.verdict == "inconclusive"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL], ids=["ctrl-c", "killed"])
def test_the_end_of_the_caller_ends_everything(number: int, tmp_path: Path) -> None:
    pipes: Any = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen([sys.executable, "-c", CALLER], **pipes) as caller:
        try:
            assert caller.stdout.readline() == "running\n"
            assert ["sleep", "600"] in left_in(tmp_path) and list(tmp_path.glob("*-check-*"))
        finally:
            caller.send_signal(number)
        said = caller.communicate(timeout=scaled(60))[1]
    assert number == signal.SIGKILL or "the check was interrupted" in said
