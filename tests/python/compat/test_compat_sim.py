"""Programs for `paxledger.sim` of the first release mean what they meant."""

from __future__ import annotations

import pickle
import warnings

import pandas as pd
import pytest

from paxledger import sim
from paxledger.audit import deprecation
from paxledger.lab import at, every

pytestmark = pytest.mark.filterwarnings("ignore:.* is deprecated; :DeprecationWarning")


@pytest.fixture
def world():
    world = sim.World(nodes=3, seed=1)
    world.run(1.0)
    return world


@pytest.mark.parametrize(
    ("use", "successor"),
    [
        (lambda world: sim.Workload, "Clients"),
        (lambda world: world.run(for_=0.1), "duration="),
        (lambda world: world.flip_bit(1), "disk_fault"),
        (lambda world: world.kv(1).get(b"k"), "text"),
        (lambda world: world.status()["role"], "NodeStatus"),
        (lambda world: world.result().faults[["action"]], "kind"),
        (lambda world: sim.World.from_plan({"seed": 1}), r"World\(plan=\)"),
        (lambda world: sim.World(faults="tampering"), "forgery"),
        (lambda world: sim.run(1, 3, 0.1, "kills"), "faults="),
        (lambda world: at(1), '"action'),
    ],
)
@pytest.mark.quick
def test_an_old_name_warns_once_at_the_line_that_uses_it(use, successor, world, monkeypatch):
    monkeypatch.setattr(deprecation, "_warned", set())
    with pytest.warns(DeprecationWarning, match=successor) as caught:
        use(world)
        use(world)
    assert [(each.filename, each.lineno) for each in caught] == [
        (__file__, use.__code__.co_firstlineno)
    ]


def test_old_names_are_hidden(world):
    assert {"Workload", "SimulatedNode"}.isdisjoint(dir(sim))
    assert {"at", "from_plan", "fail_link", "notes"}.isdisjoint(dir(world))
    with pytest.raises(AttributeError, match="'World' object has no attribute 'kil'"):
        world.kil(1)
    with pytest.raises(KeyError, match="acton"):
        world.result().faults["acton"]


def test_an_old_run_is_the_same_simulation_with_the_old_tables():
    old = sim.run(
        7, 5, 4.0, every(1.5).kill("leader", lasting=0.5), workload=sim.Workload(2, patience=0.2)
    )
    clients = sim.Clients(count=2, think=0.02, timeout=0.2)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        new = sim.run(7, 5, 4.0, every(1.5, "kill leader", duration=0.5), clients=clients)
    assert old.metadata["trace_hash"] == new.metadata["trace_hash"]
    faults = old.faults
    assert faults["action"].tolist() == ["kill", "undo", "kill", "undo"]
    assert faults["planned"].tolist() == faults["end"].tolist() == [1.5, 2.0, 3.0, 3.5]
    assert faults["cleared"][faults["breaks"]].tolist() == [2.0, 3.5]
    assert faults["text"][0] == f"kill {old.leaders['node'][0]} (leader)"
    writes = old.acknowledged_writes()
    assert old.gaps()["gap"][0] == writes["end"][writes["start"] >= 1.5].min() - 1.5
    assert old.gaps()["nodes"].tolist() == new.gaps()["nodes"].tolist()
    assert "not_found" in set(old.operations["outcome"]) - set(new.operations["outcome"])
    assert old.operations["revision"].max() > 50
    assert old.summary().answered == new.summary()["answered"].sum()
    assert old.summary().latency == new.summary().latency
    assert old.longest_gap() == (writes["end"].min(), 0.0)  # the first election
    assert new.faults["cleared"].tolist() == [2.0, 3.5]


def test_a_fault_ends_on_time_while_a_step_waits_for_the_leader():
    world = sim.World(nodes=3, seed=1)
    world.at(1).partition([1], [2], [3], lasting=2)
    world.at(2.5).put("leader", "k", "v")
    world.run(until=6)
    faults = world.result().faults
    assert world.notes == []
    assert faults["action"].tolist() == ["partition", "undo"]
    assert faults["cleared"][0] == pytest.approx(3, abs=0.05)
    assert [each.outcome for each in world.requests] == ["ok"]


def test_each_word_of_a_schedule_does_what_it_says():
    world = sim.World(nodes=5, seed=1)
    world.run(1.0)
    leader = world.leader()
    world.at(1.1).partition([leader, "follower"], "rest", one_way=True, lasting=0.01)
    world.at(1.2).fail_link(1, 2, one_way=True)
    world.at(1.2).delay(3, 4, 0.02, jitter=0.01, one_way=True)
    world.run(until=1.2)
    assert str(world.link_faults()) == "{(1, 2): cut, (3, 4): delay 20 ms, jitter 10 ms}"
    world.play(at(1.3).fix_link(1, 2) + at(1.3).stop(5) + at(1.4).start("random", rejoin=True))
    world.at(1.5).resume("random")
    world.at(1.6).crash(5, "torn", lasting=0.1)
    world.at(1.8).put("leader", "k", "v")
    world.at(1.9).heal()
    world.run(until=2.0)
    faults = world.result().faults
    assert faults["text"].tolist()[2:] == [
        *("cut 1>2", "delay 3>4 20 ms", "fix 1-2", "stop 5", "start 5", "resume"),
        *("crash 5", "undo crash 5", "heal"),
    ]
    assert faults["nodes"][0].startswith(f"{leader} ")
    assert sorted(faults["nodes"][0].split()) == list("12345")
    assert faults["cleared"].dropna().tolist() == pytest.approx([1.11, 1.3, 1.9, 1.4, 1.7])
    assert world.notes == ["resume at 1.50 s: ValueError: no paused node is left for 'random'"]
    assert [each.outcome for each in world.requests] == ["ok"] and world.finish() == "passed"
    with pytest.raises(ValueError, match="in the past"):
        world.at(1.0).heal()


def test_old_faults_of_disks_and_clocks_reach_the_simulation(world):
    world.clock_rate(1, 1.1)
    world.clock_jump(1, -60)
    world.full_disk(2, 0.5, room=1000)
    world.slow_disk(3, 0.2)
    world.at(1.0).fail_sync(3)
    world.run(for_=0.0)
    faults = world.result().faults.set_index("action")
    assert sorted(faults.index) == [
        "clock_jump",
        "clock_rate",
        "fail_sync",
        "full_disk",
        "slow_disk",
    ]
    assert faults["cleared"].dropna().to_dict() == {"full_disk": 1.5, "slow_disk": 1.2}
    assert "1000 bytes" in faults["text"]["full_disk"]


def test_the_state_of_a_world_has_its_old_forms(world):
    world.put(1, "k", "v", patience=1.0)
    world.run(0.2)
    values = world.kv(2)
    assert values == {b"k": b"v"} and values == {"k": b"v"} and values != {b"k": b"w"}
    assert b"k" in values and values[b"k"] == b"v" and list(values) == ["k"]
    world.fail_node(3)
    status = world.status()
    assert status[["node", "state", "keys"]].fillna(0).to_numpy().tolist() == [
        [1, "running", 1],
        [2, "running", 1],
        [3, "stopped", 0],
    ]
    assert status.query("role == 'leader'")["node"].tolist() == [status.leader]
    world.start(3, rejoin=True)
    assert world.node(3).status()["state"] == "running"
    with world.node(1).pause():
        assert world.node(1).state == "paused"


def test_a_sweep_varies_the_old_workload_and_measures_the_longest_gap():
    faults = pickle.loads(pickle.dumps(at(1.0).kill("leader")))
    table = sim.sweep(
        [3], {"workload.clients": [0, 2]}, faults=faults, duration=2.0, progress=False
    )
    same = sim.run(3, duration=2.0, faults=faults, workload=sim.Workload(clients=2))
    assert table["answered"][0] == 0 and pd.isna(table["longest_gap"][0])
    assert table["longest_gap"][1] == same.longest_gap()[0] > 0
    assert table["trace_hash"][1] == same.metadata["trace_hash"]
