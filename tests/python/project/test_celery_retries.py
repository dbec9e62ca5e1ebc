"""tests/celery_suite retries only the tests of Celery that it lists."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import ROOT

SUITE = ROOT / "tests/celery_suite"
sys.path.insert(0, str(SUITE))
from retries import choose_retries  # noqa: E402

PING = "test_inspect.py::test_Inspect::test_ping"


def test_a_listed_test_is_retried_once_whatever_its_parameters() -> None:
    assert choose_retries([f"t/integration/{PING}[a/b c]", f"t/integration/{PING}"]) == [PING]


@pytest.mark.parametrize("other", [f"{PING}_twice", "test_canvas.py::test_chain::test_ping"])
def test_any_other_failure_is_final(other: str) -> None:
    with pytest.raises(SystemExit, match=f"may not be retried: {other}$"):
        choose_retries([f"t/integration/{PING}", f"t/integration/{other}"])


def test_a_failure_without_a_test_is_final() -> None:
    with pytest.raises(SystemExit, match="without naming a test"):
        choose_retries([])


def test_the_plugin_runs_only_the_chosen_test_and_records_its_failure(tmp_path: Path) -> None:
    (tmp_path / "test_inspect.py").write_text(
        "class TestInspect:\n"
        "    def test_ping(self): assert False\n"
        "    def test_ping_twice(self): assert False\n"
    )
    chosen = "test_inspect.py::TestInspect::test_ping"
    failures = tmp_path / "failures.txt"
    settings = {"PYTHONPATH": str(SUITE), "SUITE_SHARE": "0/1", "SUITE_FAILURES": str(failures)}
    command = [sys.executable, "-m", "pytest", "-pselection", f"--only={chosen}"]
    subprocess.run(command, cwd=tmp_path, env=os.environ | settings, capture_output=True)
    assert failures.read_text().splitlines() == [chosen]
