"""Simulated clusters from Python. tests/sim tests the simulator itself."""

from __future__ import annotations

import _thread
import json
import os
import re
import subprocess
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

import matplotlib.pyplot as plt
import pandas as pd
import pytest

from cluster import ROOT
from paxledger import _core, sim
from paxledger.errors import BadRequest, TooLarge
from paxledger.lab import Workload, at, every


@pytest.fixture
def world() -> sim.World:
    made = sim.World(nodes=3, seed=1)
    made.run(until=1.0)
    return made


# ---- runs


@pytest.mark.quick
def test_neither_steps_nor_records_change_a_run() -> None:
    whole = sim.World(seed=5, clients=sim.Clients(), faults="all", events=False, interval=1.0)
    whole.run(until=3.0)
    pieces = sim.World(seed=5, clients=sim.Clients(), faults="all")
    while pieces.now < 1.0:
        pieces.step()
    for number in range(11, 31):
        pieces.run(until=max(pieces.now, number / 10))
    assert pieces.finish() == whole.finish() == "passed"
    assert pieces.outcome == whole.outcome


def test_watchers_and_workers_take_part_and_pass_under_faults() -> None:
    outcomes = []
    for more in ({}, {"watchers": 2}, {"workers": 6}):
        world = sim.World(seed=5, clients=sim.Clients(**more), faults="all", events=False)
        world.run(until=5.0)
        assert world.finish() == "passed"
        outcomes.append(world.outcome)
    assert outcomes[0] != outcomes[1] != outcomes[2] != outcomes[0]


def test_a_result_a_sweep_and_the_trace_count_the_same() -> None:
    settings: dict[str, Any] = {"nodes": 5, "duration": 5.0}
    settings["schedule"] = every(2, "kill leader", duration=0.5)
    world = sim.run_world(seed=7, events=True, **settings)
    result, events = world.result(), world.events
    (row,) = sim.sweep([7], **settings).to_dict("records")
    became_leader = int(events["text"].str.contains("becomes leader").sum())
    assert became_leader == len(result.leaders) == result.metadata["elections"] == row["elections"]
    assert len(result.faults) == result.metadata["faults"] == 2
    assert result.gaps()["gap"].max() == row["gap"]
    assert set(result.operations["node"]) <= {0, *world.ids}


def test_a_workload_is_refused_with_a_hint() -> None:
    for arguments in ({"seed": Workload()}, {"clients": Workload()}, {"workload": Workload()}):
        with pytest.raises(TypeError, match=r"use clients=sim\.Clients"):
            sim.run(**arguments)  # type: ignore[arg-type]


def test_a_drawn_plan_is_what_the_command_line_runs() -> None:
    world = sim.World(plan=sim.draw_plan(3), events=False)
    assert (world.seed, len(world.ids)) == (3, 5)
    world.run(until=world.plan["safety_phase_ms"] / 1000)
    assert world.finish() == "passed"
    recorded = (ROOT / "tests/sim/trace_hashes.txt").read_text(encoding="utf-8")
    (expected,) = re.findall(r"^3 (\w+) ", recorded, re.M)
    assert int(world.trace_hash, 16) == int(expected, 16)


def test_repetitions_do_not_pile_up_while_there_is_no_leader() -> None:
    world = sim.World(seed=1)
    world.play([at(0, "kill 1"), at(0, "kill 2"), every(0.5, "pause follower", duration=0.1)])
    world.run(until=20)
    assert 20 <= world.now < 26
    assert any("was skipped" in note for note in world.result().metadata["notes"])


def test_a_schedule_finds_the_leader_when_the_time_comes() -> None:
    schedule = [every(2, "kill leader", duration=1), at(3.5, "pause follower", duration=0.2)]
    result = sim.run(seed=2, duration=7.0, schedule=schedule)
    kills = result.faults[result.faults["kind"] == "kill"]
    assert len(kills) == 3
    for kill in kills.itertuples():
        led = result.leaders[result.leaders["start"] < kill.start]
        assert str(led.iloc[-1]["node"]) == kill.nodes
    assert result.metadata["verdict"] == "passed"


@pytest.mark.parametrize("call", ["run", "finish"])
def test_ctrl_c_interrupts_a_long_run_which_can_continue(call: str) -> None:
    def make() -> sim.World:
        # Some of these busy clients wait long for the killed leader, amid many heartbeats.
        timing = sim.Timing(heartbeat=0.001, election_timeout=0.1)
        clients = sim.Clients(count=40, think=0.002, timeout=18.0)
        world = sim.World(seed=1, nodes=9, timing=timing, clients=clients, events=False)
        world.run(until=0.5)
        world.kill("leader")
        return world

    interrupted = make()
    timer = threading.Timer(0.2, _thread.interrupt_main)
    timer.start()
    with pytest.raises(KeyboardInterrupt):
        interrupted.finish() if call == "finish" else interrupted.run(until=50_000)
    timer.join()
    if call == "finish":
        assert interrupted.finish() == "passed"


# ---- faults


def test_every_kind_of_random_fault_is_documented() -> None:
    documented = sim.World.__init__.__doc__ or ""
    assert [kind for kind in _core.random_fault_kinds() if f'"{kind}"' not in documented] == []


def test_faults_of_links_are_recorded_and_undone(world: sim.World) -> None:
    with world.partition([1], [2, 3]), world.delay(2, 3, 0.01, one_way=True):
        assert str(world.link_faults()[2, 3]) == "delay 10 ms"
        world.run(2.0)
        assert world.leader() in (2, 3)
    assert world.link_faults() == {}
    kinds = [json.loads(text)["kind"] for _, text, _ in world._simulation.faults()]
    assert kinds == ["cut", "disturb", "disturb", "mend"]
    assert list(world.result().faults["kind"]) == ["partition", "delay"]
    assert world.finish() == "passed"


def test_faults_of_nodes_show_in_the_result(world: sim.World) -> None:
    with world.crash(1, unsynced="torn"), world.pause(2):
        assert [node.state for node in world.status()] == ["stopped", "paused", "running"]
        world.run(0.1)
    world.disk_fault(2, "slow_disk", duration=0.1)
    world.clock_fault(3, jump=-5.0, rate=1.1)
    world.restart(3)
    world.run(1.0)
    faults = world.result().faults
    assert list(faults["kind"]) == ["crash", "pause", "slow_disk", "kill"]
    assert not faults["end"].isna().any()
    assert world.finish() == "passed"


def test_voters_of_a_world_are_changed(world: sim.World) -> None:
    world.remove_voter("leader")
    assert len(world.status().voters) == len(world.ids) - 1
    for node in world.ids:
        world.add_voter(node)
    assert world.status().voters == world.ids
    assert world.finish() == "passed"


def test_a_failed_sync_stops_the_node_until_it_is_started(world: sim.World) -> None:
    world.disk_fault(1, "fail_sync")
    world.put(1, "k", "v")
    world.run(0.5)
    assert world.node(1).state == "stopped"
    world.heal()
    assert world.node(1).state == "running"
    assert world.finish() == "passed"


def test_a_majority_of_lost_disks_is_reported(world: sim.World) -> None:
    world.put(1, "k", "v")
    world.run(0.5)
    for node in (2, 3):
        world.wipe(node)
    assert world.finish() == "liveness"
    assert world.result().metadata["verdict"] == "liveness" and world.failure


# ---- requests and observation


def test_a_request_is_answered_and_stored_everywhere(world: sim.World) -> None:
    put = world.put(1, "alice", "555-0100")
    assert (put.outcome, put.latency) == ("unfinished", None)
    world.run(0.2)
    assert put.outcome == "ok" and put.latency is not None
    assert all(world.kv(node, codec="str") == {"alice": "555-0100"} for node in world.ids)
    got, missing, gone = world.get(2, "alice"), world.get(3, "bob"), world.delete(3, "alice")
    world.run(0.2)
    assert (got.value, missing.outcome, gone.outcome) == (b"555-0100", "not_found", "ok")
    assert world.get(1, "alice", local=True).outcome == "not_found"
    world.chain(1).verify()
    operations = [repr(each) for block in world.chain(1) for each in block.operations]
    assert operations[:2] == ["change_members(1, 2, 3)", "raise_version(6)"]
    assert operations[4:] == ["put(b'alice', b'555-0100')", "remove(b'alice')"]
    assert world.finish() == "passed"


def test_a_diagram_shows_messages_without_heartbeats(world: sim.World) -> None:
    axes = world.diagram(0.1, 0.3)
    labels = {text.get_text() for text in axes.get_legend().get_texts()}
    assert "Prepare / Promise" in labels and "Heartbeat" not in labels
    assert any(text.get_text().startswith("leads 1.") for text in axes.texts)
    plt.close("all")


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda world: sim.World(nodes=10), "nodes: expected 1 to 9, found 10"),
        (lambda world: sim.World(faults="earthquakes"), "earthquakes"),
        (lambda world: sim.World(clients=sim.Clients(reads=2)), "reads_percent"),
        (lambda world: sim.World(network=sim.Network(latency=(0.2, 0.1))), "latency_us_min <="),
        (lambda world: sim.World(plan="{"), "the plan is not JSON"),
        (lambda world: world.kill(4), "unknown node 4; the nodes are 1, 2, 3"),
        (lambda world: world.play(at(2, "kill 9")), "unknown node 9"),
        (lambda world: world.play(at(0.5, "heal")), "in the past"),
        (lambda world: world.run(until=0.5), "it is 1 s"),
        (lambda world: world.put(1, "", "v"), "empty"),
        (lambda world: world.diagram(kinds=["Gossip"]), "messages are"),
        (lambda world: sim.World(events=False).events, "events=False"),
    ],
)
def test_a_mistake_is_reported(
    world: sim.World, call: Callable[[sim.World], object], message: str
) -> None:
    with pytest.raises(ValueError, match=message) as caught:
        call(world)
    assert type(caught.value) in (ValueError, BadRequest)
    with pytest.raises(TooLarge):
        world.put(1, "k", "v" * 5_000_000)


def test_a_planted_bug_without_its_module_says_what_to_build(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(sys.modules, "paxledger._planted", None)
    with pytest.raises(ImportError, match="make notebooks"):
        sim.World(bug=1)


# ---- many runs


def sweep(executor: Any) -> pd.DataFrame:
    parameters = {"timing.election_timeout": [0.2, 0.4], "nodes": [3, 5]}
    settings: dict[str, Any] = {
        "duration": 2.0,
        "schedule": at(1, "kill leader", duration=0.5),
        "clients": sim.Clients(count=1),
    }
    return sim.sweep(range(4), parameters, executor, **settings)


def test_every_executor_returns_the_same_rows() -> None:
    expected = sweep(None)
    assert list(expected["seed"]) == [0, 1, 2, 3] * 4
    assert list(expected["nodes"]) == ([3] * 4 + [5] * 4) * 2
    assert (expected["verdict"] == "passed").all() and (expected["elections"] >= 2).all()
    with ThreadPoolExecutor(3) as threads:
        pd.testing.assert_frame_equal(sweep(threads), expected)
    with ProcessPoolExecutor(2) as processes:
        pd.testing.assert_frame_equal(sweep(processes), expected)


def test_a_dask_client_is_an_executor() -> None:
    from dask.distributed import Client

    expected = sweep(None)
    with Client(n_workers=2, threads_per_worker=1, dashboard_address="127.0.0.1:0") as client:
        pd.testing.assert_frame_equal(sweep(client), expected)
        pd.testing.assert_frame_equal(sweep(client.get_executor()), expected)
        rows = sim.sweep([1, 1], None, client, lambda world: {"pid": os.getpid()}, duration=0.5)
        assert len(rows) == 2 and set(rows["pid"]) <= set(client.run(os.getpid).values())
        assert sim.sweep([], executor=client).empty
        with pytest.raises(ValueError, match="nodes: expected 1 to 9"):
            sim.sweep([1], {"nodes": [10]}, client)
        with pytest.raises(TypeError, match=r"a Dask Client .* not LocalCluster"):
            sim.sweep([1], executor=client.cluster)


def test_what_is_no_executor_is_refused() -> None:
    with ThreadPoolExecutor(1) as pool:
        lazy = SimpleNamespace(map=lambda work, runs, **_: [pool.submit(work, r) for r in runs])
        for wrong in (4, lazy):
            with pytest.raises(TypeError, match="executor must be"):
                sim.sweep([1], executor=wrong, duration=0.1)


@pytest.mark.parametrize("module", ["sim", "lab"])
def test_without_the_extra_the_import_says_what_to_install(module: str) -> None:
    code = f"import sys; sys.modules['matplotlib'] = None; from paxledger import {module}"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    last = done.stderr.splitlines()[-1]
    assert last.startswith(f"ImportError: paxledger.{module}: ")
    assert "pip install pandas pyarrow matplotlib pydantic" in last


def test_a_wipe_is_recorded_in_the_words_of_a_schedule() -> None:
    faults = sim.run(duration=1, schedule=at(0.5, "wipe 1")).faults
    assert faults[["kind", "text"]].values.tolist() == [["lose_disk", "wipe 1"]]


@pytest.mark.parametrize(
    ("action", "lasts", "stall"),
    [
        ("partition 1 | 2 | 3", 1.0, 1.0),
        ("kill all", None, 1.5),
        ("kill 3", None, 1.2),  # After a start, nodes wait three election timeouts for a peer.
        ("pause 3", 0.05, 0.0),
    ],
)
def test_an_outage_from_the_start_is_a_stall(
    action: str, lasts: float | None, stall: float
) -> None:
    world = sim.run_world(duration=1.5, schedule=at(0, action, duration=lasts))
    stalls = world.result().stalls()
    assert stalls["start"].tolist() == ([0.0] if stall else [])
    assert stall <= stalls["length"].sum() == sim.measure_run(world)["stall"] < stall + 0.5


def test_a_request_that_is_under_way_is_not_a_failure_until_it_is_late(world: sim.World) -> None:
    world.isolate(1)
    world.put(1, "alice", "555-0100")
    world.run(0.01)
    assert world.result().operations.empty
    world.run(0.5)
    assert world.result().operations["outcome"].tolist() == ["unknown"]


def lose_two_disks(world: Any) -> None:
    world.wipe(1)
    world.wipe(2)


def test_a_run_that_fails_is_a_row_and_measures_can_be_replaced() -> None:
    schedules = [[], at(0.5, lose_two_disks)]
    rows = sim.sweep(
        [1], {"schedule": schedules}, measure=lambda world: {"now": world.now}, duration=1.0
    )
    assert list(rows.columns) == ["seed", "schedule", "verdict", "failure", "now"]
    assert list(rows["verdict"]) == ["passed", "liveness"] and rows["failure"][1]
