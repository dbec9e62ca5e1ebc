"""A schedule and `paxledger fault` take the same words, with the same effect."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
from pathlib import Path

import pytest

import paxledger
from cluster import COMMAND
from paxledger import lab, sim

SITES = {"east": {"nodes": [1, 2], "round_trip": {"zürich": "2ms"}}, "zürich": {"nodes": [3]}}

# Node 1 leads at the start of each line, and the steps of a line leave no choice to chance.
LINES = [
    "cut 1 2 --one-way",
    "cut east zürich; reconnect 3 1",
    "cut leader 3 --one-way",
    "cut 3 follower",
    "partition 1,2 random",
    "isolate zürich",
    "isolate 2 --one-way in",
    "isolate --one-way=out 3",
    "partition 1,2 3",
    "partition 2 '|' 1 3 --one-way",
    "partition '3|2'",
    "partition east zürich",
    "partition 3",
    "partition 1 2",
    "delay 1 2 5ms --jitter 1ms",
    "delay leader 0.004s --jitter=1ms --one-way",
    "drop all 1%",
    "drop all 0",
    "drop 2 3 .5",
    "drop 2 100% --above 1400B",
    "duplicate east 3 1e-1",
    "reorder 2 3 1",
    "pause east; resume 2",
    "pause all; resume east; heal --wait 60s",
    "kill 2; pause east",
    "kill east; restart 2",
    "stop east; start 2",
    "stop 2; pause 3; start all",
    "stop 3; wipe 3; start 3",
    "lead 3; isolate leader",
]


def fault(cluster, *words, answer="y"):
    command = [COMMAND, "-f", cluster.file, *words]
    return subprocess.run(command, input=answer, capture_output=True, text=True, timeout=120)


def effect(cluster):
    links = {link: str(each) for link, each in cluster.link_faults().items()}
    return dict(cluster._states()), links


def test_each_line_has_the_same_effect_in_both():
    with paxledger.Cluster(nodes=3, sites=SITES) as cluster:
        for line in LINES:
            world = sim.World(sites=SITES, events=False)
            for each in (cluster, world):
                each.heal()
                assert each.in_sync(timeout=60)
                each.lead(1, timeout=60)
            for step in line.split("; "):
                done = fault(cluster, "fault", *shlex.split(step))
                assert done.returncode == 0, f"{step}: {done.stderr}"
                world.play(lab.at(world.now, step))
                world.run(0.001)
            assert not world.result().metadata["notes"], line
            assert effect(cluster) == effect(world), line

        listed = re.findall(r"^  ([a-z]+)  ", fault(cluster, "fault", "--help").stdout, re.M)
        tried = {step.split()[0] for line in LINES for step in line.split("; ")}
        assert set(listed) == {*tried, "list"}
        nodes = json.loads(fault(cluster, "status", "-o", "json").stdout)["nodes"]
        assert [node["site"] for node in nodes] == ["east", "east", "zürich"]


def test_wipe_deletes_only_the_data_of_one_stopped_node_and_asks_first():
    with paxledger.Cluster(nodes=1) as cluster:
        folder = Path(cluster.file).with_name("data") / "node-1"
        assert "fault stop 1" in fault(cluster, "fault", "wipe", "1", "--yes").stderr
        assert fault(cluster, "fault", "stop", "1").returncode == 0
        for words, answer, said in (
            ("1", "n", "all data is lost"),
            ("1", "", "add --yes"),
            ("1 -o json", "y", "add --yes"),
            ("all --yes", "y", "a single node"),
            ("2 --yes", "y", "unknown node 2"),
        ):
            done = fault(cluster, "fault", "wipe", *words.split(), answer=answer)
            assert done.returncode != 0 and said in done.stdout + done.stderr
            assert folder.exists()
        assert fault(cluster, "fault", "wipe", "1", "--yes", answer="").returncode == 0
        assert not folder.exists()


@pytest.mark.quick
@pytest.mark.parametrize(
    ("action", "advice"),
    [
        ("delay 1 2 50", "time: .*the unit is missing"),
        ("delay 1 0.5", "time: .*the unit is missing"),
        ("delay 1 2 10%", 'time: found "10%"'),
        ("delay 1 20ms --jitter=10", "--jitter: .*the unit is missing"),
        ("drop 1 2 50ms", 'probability: found "50ms"'),
        ("cut 1 2 --jitter=1ms", "cut has no option --jitter"),
    ],
)
def test_what_the_command_line_refuses_is_refused(action, advice):
    with pytest.raises(ValueError, match=advice):
        lab.at(0, action)


@pytest.mark.quick
@pytest.mark.parametrize(
    ("call", "text"),
    [
        (lambda world: world.cut("east", 3, one_way=True), "cut east 3 --one-way"),
        (lambda world: world.isolate(2, one_way="in"), "isolate 2 --one-way=in"),
        (lambda world: world.partition("east"), "partition 1 2 | 3"),
        (lambda world: world.partition([1], (2,)), "partition 1 | 2"),
        (lambda world: world.delay(1, 5), "delay 1 5000ms"),
        (lambda world: world.delay(1, 2, "50ms", jitter=1e-5), "delay 1 2 50ms --jitter=0.01ms"),
        (lambda world: world.drop("all", probability=1), "drop all 100%"),
        (lambda world: world.drop(2, "10%", above=1400), "drop 2 10% --above=1400B"),
        (lambda world: world.duplicate(1, 2, 1), "duplicate 1 2 100%"),
        (lambda world: world.reorder(3, 1e-3), "reorder 3 0.001"),
    ],
)
def test_the_text_of_a_fault_repeats_the_call_of_its_method(call, text):
    called, played = (sim.World(sites=SITES, events=False) for _ in range(2))
    assert call(called).text == text
    played.play(lab.at(0, text))
    played.run(0.001)
    assert called.link_faults() and called.link_faults() == played.link_faults()


def test_a_method_neither_guesses_an_amount_nor_draws_a_node():
    world = sim.World()
    for call, message in (
        (lambda: world.drop(2, 1), "a probability is required"),
        (lambda: world.delay(1, 2), "a time with its unit is required"),
        (lambda: world.partition([], [1]), "must not be empty"),
        (lambda: world.kill("random"), "only a schedule takes"),
    ):
        with pytest.raises(paxledger.BadRequest, match=message):
            call()
    assert world.faults() == []


def test_a_saved_result_keeps_the_meaning_that_its_schedule_had(tmp_path):
    schedule = [lab.at(0.1, "partition 1,2"), lab.at(0.2, "delay 1 2 50s")]
    result = sim.run(duration=0.3, schedule=schedule)
    # Release 0.6.0 had these words for the same faults.
    old = ["partition 1 2", "delay 1 2 50"]
    for action, text in zip(result.metadata["schedule"], old, strict=True):
        action["action"] = text
    result.save(tmp_path / "old")
    loaded = lab.Result.load(tmp_path / "old")
    assert [each["action"] for each in loaded.metadata["schedule"]] == old
    assert loaded.faults["text"].tolist() == ["partition 1 2 | 3", "delay 1 2 50000ms"]
