"""bench/turns.py alternates between builds, and gives each its own Python package."""

from __future__ import annotations

import sys
from argparse import Namespace

import paxledger
from cluster import ROOT

sys.path.insert(0, str(ROOT / "bench"))
from clients_systems import Build  # noqa: E402
from turns import comparison, figures_in_turns  # noqa: E402


def imported_package(folder, options):
    for number in range(options.rounds):
        yield [(paxledger.__file__, number, 0)]


def test_builds_take_turns_with_their_own_packages():
    builds = {name: Build(name, ROOT / "build/bin") for name in "ab"}
    found = list(figures_in_turns(list(builds.values()), imported_package, Namespace(rounds=2)))
    assert [name for name, _ in found] == ["a", "b", "b", "a"]
    for name, (path, _, _) in found:
        assert path.startswith(str(builds[name].python_path))


def test_ratios_are_taken_within_a_round():
    assert comparison([2, 4, 3], [1, 2, 6]).endswith("| 2.00")
    assert comparison([2], [0]) == "- | -"
