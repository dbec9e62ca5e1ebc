"""bench/turns.py alternates between builds, and gives each its own Python package."""

from __future__ import annotations

import sys
from argparse import Namespace

import paxledger
from cluster import ROOT

sys.path.insert(0, str(ROOT / "bench"))
from candidates import Build  # noqa: E402
from results import Figure, compared, ratios  # noqa: E402
from turns import figures_in_turns, on_each_build  # noqa: E402


def imported_package(folder, options):
    for number in range(options.rounds):
        yield [Figure(paxledger.__file__, number)]


def test_builds_take_turns_with_their_own_packages():
    builds = {name: Build(name, ROOT / "build/bin") for name in "ab"}
    found = list(figures_in_turns(list(builds.values()), imported_package, Namespace(rounds=2)))
    assert [name for name, _ in found] == ["a", "b", "b", "a"]
    for name, figure in found:
        assert figure.row.startswith(str(builds[name].python_path))


def rate_with_and_without(folder, options):
    yield compared("rate", 2 if options.build.is_commit else 3, "without", 4)


def test_another_commit_gets_a_column_of_its_own(monkeypatch):
    other = Build("abc1234", ROOT / "build/bin", is_commit=True)
    monkeypatch.setattr("turns.build_of_commit", lambda _: other)
    assert list(on_each_build([rate_with_and_without], Namespace(against="abc1234"))) == [
        Figure("rate", 3, "Paxledger"),
        Figure("rate", 4, "without"),
        Figure("rate", 2, "abc1234"),
    ]


def test_ratios_are_taken_within_a_round():
    assert ratios([2, 4, 3], [1, 2, 6]) == [2, 2, 0.5]
    assert ratios([2], [0]) == []
