"""A change cannot exempt itself from the linters, by the list of exempt files or by .ci/linted."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

import check_exempt
from cluster import ROOT


class Repository:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.git("init", "--initial-branch=main")

    def git(self, *arguments: str) -> None:
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
        subprocess.run(["git", *identity, *arguments], cwd=self.root, check=True)

    def write(self, name: str, text: str) -> Path:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    def exempt(self, *names: str) -> None:
        self.write(check_exempt.LIST, "".join(f"{line}\n" for line in ("# A comment.", *names)))

    def commit(self) -> None:
        self.git("add", "--all")
        self.git("commit", "--message=change")

    def faults(self) -> list[str]:
        return [fault.split(": ")[1].split(";")[0] for fault in check_exempt.check(self.root)]


@pytest.fixture
def repository(tmp_path: Path) -> Repository:
    """Has three sources, of which a.cpp and b.cpp are exempt."""
    made = Repository(tmp_path)
    for name in "abc":
        made.write(f"{name}.cpp", f"int {name};\n")
    made.exempt("a.cpp", "b.cpp")
    made.commit()
    return made


def test_this_repository_has_only_old_files_in_its_list() -> None:
    assert check_exempt.check(ROOT) == []


def test_an_added_entry_is_refused_until_it_is_removed(repository: Repository) -> None:
    repository.exempt("a.cpp", "b.cpp", "c.cpp")
    assert repository.faults() == ["c.cpp was added"]
    repository.commit()
    repository.exempt("a.cpp", "c.cpp")
    repository.commit()
    assert repository.faults() == ["c.cpp was added"], "a later commit does not hide it"
    repository.exempt("a.cpp")
    assert repository.faults() == []


def test_an_entry_that_a_merge_brings_is_refused(repository: Repository) -> None:
    repository.git("switch", "--create", "proposal")
    repository.exempt("a.cpp", "b.cpp", "c.cpp")
    repository.commit()
    repository.git("switch", "main")
    repository.git("merge", "--no-ff", "--no-edit", "proposal")
    assert repository.faults() == ["c.cpp was added"]


def test_a_deleted_list_does_not_begin_again(repository: Repository) -> None:
    repository.git("rm", check_exempt.LIST)
    repository.commit()
    repository.exempt("c.cpp")
    repository.commit()
    assert repository.faults() == ["c.cpp was added"]


def test_a_deleted_file_must_leave_the_list_and_no_other_gets_its_place(
    repository: Repository,
) -> None:
    repository.git("rm", "b.cpp")
    assert repository.faults() == ["b.cpp does not exist"]
    repository.write("new.cpp", "void other_code();\n")
    repository.exempt("a.cpp", "new.cpp")
    repository.commit()
    assert repository.faults() == ["new.cpp was added"]


def test_a_moved_file_stays_exempt_but_its_copy_is_not(repository: Repository) -> None:
    repository.git("mv", "b.cpp", "moved.cpp")
    repository.exempt("a.cpp", "moved.cpp")
    assert repository.faults() == []
    repository.commit()
    shutil.copy(repository.root / "a.cpp", repository.root / "copy.cpp")
    repository.exempt("a.cpp", "moved.cpp", "copy.cpp")
    repository.commit()
    assert repository.faults() == ["copy.cpp was added"]


@pytest.mark.parametrize(
    ("variable", "options"),
    [
        ({}, "--since moved "),
        ({"PAXLEDGER_LINTED": "base"}, "--since base "),
        ({"PAXLEDGER_LINTED": ""}, ""),
    ],
    ids=["unset", "set", "empty"],
)
def test_ci_reads_the_recorded_commit_only_if_it_is_given_no_base(
    tmp_path: Path, variable: dict[str, str], options: str
) -> None:
    tree = Repository(tmp_path)
    for name in ("bin/make", "bin/python3", "scripts/test", "scripts/internal/step"):
        tree.write(name, "#!/bin/sh\nmkdir -p build/log\n").chmod(0o755)
    tree.write("scripts/check", '#!/bin/sh\necho "$@" >>checks\n').chmod(0o755)
    tree.write(".ci/linted", "moved\n")
    run = shutil.copy(ROOT / ".ci/run", tmp_path / ".ci")
    path = f"{tmp_path}/bin:{os.environ['PATH']}"
    subprocess.run([run], env={"PATH": path, **variable}, check=True)
    quick, slow = (tmp_path / "checks").read_text().splitlines()
    assert "exempt" in quick.split()
    assert slow == f"{options}lint go workflows"


def test_github_gives_ci_the_base_of_a_change_and_the_whole_history() -> None:
    workflow = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text(encoding="utf-8"))
    checkout, *steps = workflow["jobs"]["test"]["steps"]
    (run,) = [step for step in steps if step.get("run") == ".ci/run"]
    assert checkout["with"]["fetch-depth"] == 0
    base = "${{ github.event.pull_request.base.sha || github.event.before }}"
    assert run["env"]["PAXLEDGER_LINTED"] == base
