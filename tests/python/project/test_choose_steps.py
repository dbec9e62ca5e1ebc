"""CI runs a costly step when its folders change, and each of them in turn."""

import os
import subprocess

import pytest

import choose_steps
from cluster import ROOT

ALL = list(choose_steps.FOLDERS)


@pytest.fixture
def commit(tmp_path, monkeypatch):
    """Commits a file in a new repository, on a day of January."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("PAXLEDGER_SINCE", raising=False)
    subprocess.run(["git", "init", "--quiet"], check=True)

    def commit(file, day):
        path = tmp_path / file
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as opened:
            opened.write("more\n")
        subprocess.run(["git", "add", "."], check=True)
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
        dated = {**os.environ, "GIT_COMMITTER_DATE": f"2027-01-{day:02}T12:00:00Z"}
        subprocess.run(["git", *identity, "commit", "-qm", "change"], env=dated, check=True)

    return commit


def choices_of_a_round(commit, day):
    choices = []
    for _ in ALL:
        commit(".ci/linted", day)
        choices.append(choose_steps.choose())
    return choices


def test_without_a_change_the_steps_take_turns(commit):
    commit("cpp/tools/console/page.cpp", day=1)
    assert sorted(choices_of_a_round(commit, day=5)) == sorted([step] for step in ALL)


def test_a_change_of_the_last_day_chooses_its_step(commit):
    commit("README.md", day=1)
    commit("cpp/tools/console/page.cpp", day=5)
    assert all("browser" in steps for steps in choices_of_a_round(commit, day=5))


def test_a_change_of_code_chooses_all_tests_with_processes_and_one_of_a_page_its_examples(commit):
    commit("README.md", day=1)
    commit("docs/guide/tutorial.md", day=5)
    choices = choices_of_a_round(commit, day=5)
    assert all("python_docs" in steps for steps in choices)
    assert sum("python_e2e" in steps for steps in choices) == 1

    commit("bindings/module.cpp", day=5)
    with_processes = {step for step in ALL if step.startswith("python_")}
    assert all(with_processes <= set(steps) for steps in choices_of_a_round(commit, day=5))


def test_a_named_commit_replaces_the_day(commit, monkeypatch):
    commit("README.md", day=1)
    monkeypatch.setenv("PAXLEDGER_SINCE", choose_steps.git("rev-parse", "HEAD"))
    commit("tests/fuzz/target.cpp", day=2)
    assert all("parsers" in steps for steps in choices_of_a_round(commit, day=9))


def test_a_step_that_has_passed_runs_again_only_after_a_further_change(commit, monkeypatch):
    commit(".ci/run", day=1)
    before = choose_steps.git("rev-parse", "HEAD")
    commit("cpp/tools/console/page.cpp", day=5)
    commit("tests/fuzz/target.cpp", day=5)
    for step, verdict in (("browser", "passed"), ("parsers", "failed")):
        (choose_steps.RESULTS / step).mkdir(parents=True)
        head = choose_steps.git("rev-parse", "HEAD")
        (choose_steps.RESULTS / step / "result").write_text(f"{verdict} 1 {head}\n")
    choose_steps.record()
    choices = choices_of_a_round(commit, day=5)
    assert sum("browser" in steps for steps in choices) == 1
    assert all("parsers" in steps for steps in choices)

    with monkeypatch.context() as judging:
        judging.setenv("PAXLEDGER_SINCE", before)
        assert all("browser" in steps for steps in choices_of_a_round(commit, day=5))
    commit("cpp/tools/console/page.cpp", day=5)
    assert all("browser" in steps for steps in choices_of_a_round(commit, day=5))


@pytest.mark.parametrize("since", ["", "0" * 40])
def test_all_steps_run_if_the_history_is_missing(commit, monkeypatch, since):
    commit("README.md", day=1)
    monkeypatch.setenv("PAXLEDGER_SINCE", since)
    assert choose_steps.choose() == ALL


def test_all_folders_exist():
    folders = " ".join(choose_steps.FOLDERS.values()).split()
    included = [folder for folder in folders if not folder.startswith(":!")]
    assert [folder for folder in included if not (ROOT / folder).exists()] == []
