"""An experiment that ends early leaves nothing behind but its result."""

from __future__ import annotations

import signal
import threading

import pytest
from lab_cluster import _three, lab_cluster

from paxledger import lab, sim
from paxledger.cluster import cells
from waiting import wait_until

__all__ = ["_three", "lab_cluster"]

LIGHT = lab.Workload(rate=50, reads=0)


def press_ctrl_c(_):
    signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)


@pytest.mark.quick
def test_an_interrupt_ends_the_faults_of_the_schedule_and_keeps_the_result(lab_cluster):
    lab_cluster.delay(1, 2, 0.001)
    schedule = [
        lab.at(0.2, "drop all 1%", duration=600),
        lab.at(0.2, "stop 3"),
        lab.at(0.2, "duplicate 1 5%"),
        lab.at(0.5, press_ctrl_c),
    ]
    with pytest.warns(UserWarning, match="partial_result"), pytest.raises(KeyboardInterrupt):
        lab.run(lab_cluster, LIGHT, schedule, duration=600)
    assert "faults    delay 1 2 1ms\n" in str(lab_cluster.status())
    assert len(lab.partial_result().operations) > 0
    assert lab.partial_result().faults["end"].notna().tolist() == [False, True, True, True]


@pytest.mark.parametrize("kind", ["kill", "pause"])
def test_a_fault_whose_injection_is_interrupted_is_undone(lab_cluster, monkeypatch, kind):
    monkeypatch.setattr(lab_cluster, "_begin", press_ctrl_c)
    with pytest.raises(KeyboardInterrupt):
        getattr(lab_cluster, kind)(3)
    assert lab_cluster.node(3).state == "running" and not lab_cluster.faults()


def test_an_interrupted_simulation_keeps_its_result():
    with pytest.raises(KeyboardInterrupt):
        sim.run(duration=600, schedule=lab.at(2, press_ctrl_c))
    assert lab.partial_result().duration == pytest.approx(2)


def test_a_fault_with_a_duration_does_not_outlast_its_experiment(lab_cluster):
    schedule = [lab.at(0, "delay 1 3 1ms", duration=600), lab.at(0, "delay 1 2 1ms")]
    with lab.start(lab_cluster, LIGHT, schedule):
        wait_until("both are in effect", lambda: len(lab_cluster.faults()) == 2)
    assert lab_cluster.status().faults == ("delay 1 2 1ms",)


def test_a_loop_with_one_variable_keeps_all_of_its_experiments(lab_cluster):
    lab.stop_all()
    for seed in (1, 2, 3):
        run = lab.start(lab_cluster, LIGHT, seed=seed)
    results = lab.stop_all()
    assert [each.metadata["seed"] for each in results if not each.metadata["notes"]] == [1, 2, 3]
    assert "stopped" in repr(run)


def test_an_experiment_stops_only_if_a_later_cell_takes_its_variable(lab_cluster, monkeypatch):
    lab.stop_all()
    lab.start(lab_cluster, LIGHT, seed=1)
    run = lab.start(lab_cluster, LIGHT, lab.at(0, "cut 1 2"), seed=2)
    wait_until("the link is cut", lab_cluster.faults)
    monkeypatch.setattr(cells, "_cells_ended", cells.count() + 1)
    with pytest.warns(UserWarning, match="an earlier experiment was stopped"):
        run = lab.start(lab_cluster, LIGHT, seed=3)
    wait_until("the link is mended", lambda: not lab_cluster.faults())
    seeds = [each.metadata["seed"] for each in lab.stop_all() if not each.metadata["notes"]]
    assert seeds == [1, 3]
    assert "stopped" in repr(run) and lab.partial_result().metadata["seed"] == 2
