"""The fixtures that other projects get by installing the package."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from waiting import scaled

USES = """
import pytest

@pytest.mark.paxledger(nodes=1, codec="json")
@pytest.mark.parametrize("number", range(3))
def test_each_has_a_cluster_of_its_own(paxledger_db, paxledger_cluster, number):
    assert paxledger_db.count() == 0 and paxledger_cluster.ids == (1,)
    paxledger_db.put("n", {"n": number})
    paxledger_cluster.kill(1)

def test_defaults(paxledger_db, paxledger_cluster):
    assert paxledger_db.put("k", "v") == 1 and paxledger_db.get("k") == b"v"
    assert len(paxledger_cluster.ids) == 3
"""
DOES_NOT_USE = """
import sys

def test_nothing_is_loaded():
    assert "pytest_paxledger" in sys.modules and "paxledger" not in sys.modules
"""


def pytest_of(folder: Path, source: str, *options: str) -> str:
    (folder / "test_project.py").write_text(source, encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-q", "--strict-markers", *options]
    done = subprocess.run(
        command, cwd=folder, capture_output=True, text=True, timeout=scaled(200), check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.slow
def test_the_fixtures_need_no_set_up_and_work_with_xdist(tmp_path: Path) -> None:
    assert "4 passed" in pytest_of(tmp_path, USES, "--numprocesses=2")


def test_a_project_that_does_not_use_them_does_not_import_the_package(tmp_path: Path) -> None:
    assert "1 passed" in pytest_of(tmp_path, DOES_NOT_USE)
