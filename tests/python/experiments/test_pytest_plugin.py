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
SHARES = """
import pytest

pytestmark = pytest.mark.paxledger(nodes=1, codec="json")

@pytest.fixture(scope="module")
def filled(paxledger_module_db):
    paxledger_module_db.put("n", 10)
    return paxledger_module_db

@pytest.mark.parametrize("expected", [11, 12])
def test_all_share_one_cluster(filled, paxledger_module_cluster, expected):
    assert filled.increment("n") == expected and paxledger_module_cluster.ids == (1,)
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


def test_the_fixtures_need_no_set_up_and_work_with_xdist(tmp_path: Path) -> None:
    assert "4 passed" in pytest_of(tmp_path, USES, "--numprocesses=2")


@pytest.mark.quick
def test_a_project_that_does_not_use_them_does_not_import_the_package(tmp_path: Path) -> None:
    assert "1 passed" in pytest_of(tmp_path, DOES_NOT_USE)


def test_the_tests_of_a_module_can_share_a_cluster(tmp_path: Path) -> None:
    (tmp_path / "test_other.py").write_text(SHARES, encoding="utf-8")
    assert "4 passed" in pytest_of(tmp_path, SHARES)


@pytest.mark.long
def test_pytest_does_not_warn_that_the_package_is_imported_already(tmp_path: Path) -> None:
    # This is what pytest does with each package of an installed plugin's wheel.
    (tmp_path / "conftest.py").write_text(
        "import paxledger, pytest; pytest.register_assert_rewrite('paxledger')", encoding="utf-8"
    )
    assert "PytestAssertRewriteWarning" not in pytest_of(tmp_path, "def test_it(): pass")
