"""The choice of the leader in simulated clusters."""

import pytest

import paxledger
from paxledger import lab, sim

SITES = {"east": {"nodes": [1, 2], "round_trip": {"west": "20ms"}}, "west": {"nodes": [3]}}


@pytest.mark.quick
def test_each_node_can_be_given_the_lead():
    world = sim.World(seed=1)
    for node in (1, 2, 3, 3):
        world.lead(node)
        assert world.leader() == node
    assert world.finish() == "passed"


def test_a_schedule_moves_the_lead():
    result = sim.run(seed=1, duration=3, schedule=[lab.at(1, "lead 1"), lab.at(2, "lead 3")])
    assert list(result.leaders["node"])[-2:] == [1, 3]
    assert result.metadata["verdict"] == "passed"


def test_an_unknown_or_stopped_node_does_not_get_the_lead():
    world = sim.World(seed=1)
    leader = world.wait_for_leader()
    stopped = leader % 3 + 1
    world.kill(stopped)
    world.run(1)
    with pytest.raises(paxledger.BadRequest, match="9"):
        world.lead(9)
    with pytest.raises(paxledger.NoQuorum, match=f"node {stopped}"):
        world.lead(stopped)
    assert [each["node"] for each in world.leaderships()] == [leader]


def test_the_lead_returns_to_a_preferred_site():
    world = sim.World(seed=1, sites=SITES, prefer_leader="west", events=False)
    world.run(7)
    assert world.leader() == 3
    assert [node.preferred for node in world.status()] == [False, False, True]
    with pytest.warns(UserWarning, match="prefer_leader does not name node 1"):
        world.lead(1)
    world.run(20)
    assert world.leader() == 3


@pytest.mark.parametrize("name", [4, "north", True, 1.5])
def test_a_preference_for_no_node_is_refused(name):
    with pytest.raises(paxledger.ConfigurationError, match=r"\(1 to 3\) or a site \(east, west\)"):
        sim.World(sites=SITES, prefer_leader=[name])
