"""Sites, and faults of many links at once, live and simulated."""

from __future__ import annotations

import itertools

import pytest

import paxledger
from paxledger import lab, sim
from paxledger.lab.experiments.load import Load

SITES = {
    "east": {"nodes": [1, 2], "round_trip": {"west": "40ms"}},
    "west": {"nodes": [3]},
}
ACROSS = {(1, 3), (2, 3), (3, 1), (3, 2)}


@pytest.mark.parametrize(
    ("action", "links"),
    [
        ("drop all 10%", set(itertools.permutations((1, 2, 3), 2))),
        ("delay 3 50ms", ACROSS),
        ("duplicate east 1.0 --one-way", {(1, 3), (2, 3)}),
        ("reorder 1 all 5% --one-way", {(1, 2), (1, 3)}),
        ("isolate east", ACROSS),
        ("cut east west", ACROSS),
        ("partition west | 1", {(1, 3), (3, 1)}),
    ],
)
def test_one_fault_takes_many_links(action, links):
    world = sim.World(sites=SITES)
    world.play(lab.at(1, action, duration=1))
    world.run(1.5)
    assert set(world.link_faults()) == links and len(world.status().faults) == 1
    world.run(1)
    assert not world.link_faults()
    assert world.result().faults[["start", "end"]].to_numpy().tolist() == [[1, 2]]


def test_overlapping_faults_keep_their_own_times():
    schedule = [lab.at(1, "drop all 1%", duration=3), lab.at(2, "delay leader 5ms", duration=1)]
    faults = sim.run(duration=5, schedule=schedule).faults
    assert faults[["kind", "start", "end"]].to_numpy().tolist() == [["drop", 1, 4], ["delay", 2, 3]]


@pytest.mark.parametrize(
    ("action", "message"),
    [
        ("isolate north", "invalid node 'north': expected an id, 'east', 'west'"),
        ("lead east", "invalid node 'east': expected a single node"),
        ("drop 2 1", "a probability is required"),
        ("delay leader 50", "a time with its unit is required"),
        ("delay east west", 'time: found "west", expected a duration'),
    ],
)
def test_a_wrong_fault_is_refused_before_the_run(action, message):
    with pytest.raises(ValueError, match=message):
        sim.World(sites=SITES).play(lab.at(1, action))


@pytest.mark.parametrize("make", [sim.World, paxledger.Cluster])
def test_wrong_sites_are_refused(make):
    with pytest.raises(
        paxledger.ConfigurationError, match="^invalid sites: found node 4 in no site"
    ):
        make(nodes=4, sites=SITES)


def test_a_simulated_write_takes_its_round_trips_also_after_heal():
    world = sim.World(plan=sim.World(sites=SITES).plan)
    assert world.sites["west"] == {"nodes": [3], "round_trip": {"east": 0.04}}
    world.isolate("west")
    world.run(2)
    world.heal()
    for _ in range(2):  # The first write at a node also opens a session.
        near, far = world.put(1, "a", "1"), world.put(3, "b", "2")
        world.run(1)
    assert near.latency < 0.01 and far.latency == pytest.approx(0.04, rel=0.2)
    assert world.finish() == "passed"


def test_methods_take_the_amounts_of_a_schedule():
    world = sim.World(sites=SITES)
    faults = [world.drop("all", "10%"), world.delay("east", "west", "50ms")]
    assert [fault.text for fault in faults] == ["drop all 0.1", "delay east west 50ms"]


def test_simulated_clients_wait_for_distant_nodes():
    far = {**SITES, "east": {"nodes": [1, 2], "round_trip": {"west": "230ms"}}}
    result = sim.run(sites=far, duration=6)
    assert set(result.operations["outcome"]) == {"ok"}


@pytest.fixture(scope="module")
def live():
    with paxledger.Cluster(nodes=3, sites=SITES) as cluster:
        yield cluster


@pytest.fixture(params=["simulated", "live"])
def cluster(request):
    cluster = sim.World(sites=SITES) if request.param != "live" else request.getfixturevalue("live")
    cluster.heal()
    return cluster


def states(cluster):
    return [node.state for node in cluster.status()]


@pytest.mark.parametrize(("kind", "state"), [("kill", "stopped"), ("pause", "paused")])
def test_a_site_is_halted_and_revived_as_one_fault(cluster, kind, state):
    before = len(cluster._fault_history)
    with getattr(cluster, kind)("east") as fault:
        assert states(cluster) == [state, state, "running"]
        assert cluster.faults() == [fault] and fault.text == f"{kind} east"
    assert states(cluster) == ["running"] * 3 and cluster._fault_history[before:] == [fault]


def test_the_fault_of_a_site_leaves_those_of_its_nodes_in_place():
    world = sim.World(sites=SITES)
    with world.kill(1):
        world.kill("east").undo()
        assert states(world) == ["stopped", "running", "running"]
    with world.pause(2):
        world.pause("east").undo()
        assert states(world) == ["running", "paused", "running"]
    world.kill("all")
    assert states(world.start("east")) == ["running", "running", "stopped"]


def test_the_status_names_the_sites(cluster):
    status = cluster.status()
    assert [node.site for node in status] == ["east", "east", "west"]
    assert str(status).startswith("node  site  state") and "west" in status.to_html()
    assert "site" not in str(sim.World().status())


@pytest.mark.quick
def test_a_site_may_have_an_accent():
    world = sim.World(nodes=1, sites={"zürich": {"nodes": [1]}})
    world.play(lab.at(1, "pause zürich"))
    world.run(2)
    assert world.node(1).site == "zürich" and world.status().faults == ("pause zürich",)


def test_a_workload_takes_sites(live):
    live.heal()
    west = lab.Workload(name="west", nodes="west", rate=20, reads=0)
    both = lab.Workload(name="both", nodes=["east", 1], rate=20, reads=0)
    found = lab.run(live, [west, both], duration=0.2)
    assert dict(found.operations[["workload", "node"]].to_numpy()) == {"west": 3, "both": 0}
    assert [each["nodes"] for each in found.metadata["workloads"]] == [["west"], ["east", 1]]
    with pytest.raises(ValueError, match="invalid node 'north': expected an id, 'east', 'west'"):
        lab.start(live, lab.Workload(nodes="north"))
    assert lab.Workload(nodes={2}).nodes == lab.Workload(nodes=["2"]).nodes == (2,)
    assert lab.Workload(nodes=2).nodes == (2,)


def test_the_clients_of_a_run_have_their_sessions_when_the_clock_starts(live, monkeypatch):
    live.heal()
    opened = []
    send = Load._send

    async def note_sessions(self, db, *arguments):
        opened.append(db._core.counters()["sessions_opened"])
        await send(self, db, *arguments)

    monkeypatch.setattr(Load, "_send", note_sessions)
    with live.client() as db:
        before = db.commit().revision
        found = lab.run(live, lab.Workload(nodes="west", rate=20, reads=0), duration=0.2)
        assert db.commit().revision == before + len(found.operations)
    assert opened[0] == 1


def test_the_round_trips_of_distant_sites_are_no_stall_but_an_outage_is_one():
    sites = {name: {"nodes": [node], "round_trip": {}} for node, name in enumerate("abc", 1)}
    for a, b in itertools.combinations(sites, 2):
        sites[a]["round_trip"][b] = "350ms"
    settings = {"sites": sites, "timing": sim.Timing(election_timeout=2, resend=1), "duration": 12}
    settings["clients"] = sim.Clients(count=1, reads=0)
    calm = sim.run(**settings)
    assert calm.stalls().empty and not calm.stalls(longer_than=0.5).empty
    assert sim.sweep([1], **settings)["stall"].tolist() == [0]
    cut = sim.run(schedule=lab.at(5, "drop all 100%", duration=2), **settings)
    assert cut.stalls()["length"].max() > 2
