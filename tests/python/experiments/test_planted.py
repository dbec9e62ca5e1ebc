"""Simulated clusters with a planted bug. `scripts/install-planted` builds their module."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from cluster import ROOT
from paxledger import sim
from paxledger.errors import BadRequest

pytestmark = pytest.mark.long  # it needs that module

# With this seed, the faults bring out the bugs below. A change of the traces may need another.
SETTINGS: dict[str, Any] = {"faults": "all", "clients": sim.Clients(), "seed": 6}


def test_a_bug_belongs_to_one_world() -> None:
    alone = sim.World(**SETTINGS)
    alone.run(3)
    healthy, planted = sim.World(**SETTINGS), sim.World(**SETTINGS, bug=12)
    for _ in range(30):
        planted.run(0.1)
        healthy.run(0.1)
    assert planted.failure.startswith("proposal: ")
    assert healthy.finish() == alone.finish() == "passed"
    assert healthy.trace_hash == alone.trace_hash


def test_threads_can_run_worlds_with_different_bugs() -> None:
    numbers = [4, 12, 16, 42] * 5
    alone = {bug: sim.run_world(duration=3, bug=bug, **SETTINGS).outcome for bug in set(numbers)}
    assert len({outcome["failure"] for outcome in alone.values()}) == 4
    with ThreadPoolExecutor(4) as pool:
        runs = pool.map(lambda bug: sim.run_world(duration=3, bug=bug, **SETTINGS), numbers)
        assert [world.outcome for world in runs] == [alone[bug] for bug in numbers]


def test_a_bug_has_a_number_and_a_name_which_the_world_does_not_tell() -> None:
    name, rule = sim.bugs().loc[12]
    assert (name, rule) == ("recovered values are dropped", "accepted values are proposed again")
    by_name, by_number = (sim.run_world(duration=3, bug=bug, **SETTINGS) for bug in (name, 12))
    assert by_name.outcome == by_number.outcome
    shown = f"{by_name!r} {by_name._repr_html_()} {by_name.result().metadata}"
    assert name not in shown
    assert "bug" not in shown


@pytest.mark.parametrize("bug", [0, 5, "no such bug"])
def test_an_unknown_bug_is_refused_with_a_hint(bug: int | str) -> None:
    with pytest.raises(BadRequest, match=r"unknown bug .*; paxledger\.sim\.bugs\(\) lists all"):
        sim.World(bug=bug)


def test_the_bugs_of_the_notebook_break_the_rules_that_its_solution_names() -> None:
    file = ROOT / "examples/04_consensus_step_by_step.ipynb"
    cells = json.loads(file.read_text(encoding="utf-8"))["cells"]
    sources = ["".join(each["source"]) for each in cells]
    names: dict[str, Any] = {"sim": sim, "network": sim.Network(latency=(0.01, 0.02))}
    for source in sources:
        if source.startswith(("def isolate_leader", "def two_leaders")):
            exec(source.partition("\n\n\n")[0], names)  # only the function
    assert names["two_leaders"](bug=4).failure.startswith("promise:")
    rules = {None: "", 1: "value", 12: "proposal", 47: "leadership"}
    found = {bug: names["isolate_leader"](bug).failure.partition(":")[0] for bug in rules}
    assert found == rules
