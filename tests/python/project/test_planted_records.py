"""No stored case and no planted bug escapes tests/planted/run.py. These tests need no build."""

from __future__ import annotations

import json

from cluster import ROOT

BUGS = json.loads((ROOT / "tests/planted/bugs.json").read_text(encoding="utf-8"))
HUNTED = [bug for bug in BUGS if "masked_by" not in bug]
CASES = {path.name: int(path.name.split("-")[0]) for path in ROOT.glob("tests/sim/cases/*.json")}


def test_every_case_belongs_to_a_bug_that_is_hunted() -> None:
    numbers = {bug["number"] for bug in HUNTED}
    assert CASES
    assert [name for name, number in CASES.items() if number not in numbers] == []


def test_every_bug_has_the_record_of_the_way_in_which_it_is_hunted() -> None:
    for bug in HUNTED:
        if "test" in bug:
            assert bug["caught_at"] == "test", bug["name"]
        elif bug["number"] in CASES.values():
            assert bug["caught_at"] == "case", bug["name"]
        else:
            assert 1 <= bug["caught_at"] <= bug["seeds_max"], bug["name"]
