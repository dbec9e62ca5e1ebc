"""Bandwidth and closed connections in simulated clusters."""

import pytest

from paxledger import lab, sim


@pytest.mark.quick
def test_a_large_value_takes_its_time_on_a_slow_link_and_the_leader_stays():
    world = sim.World(nodes=3, seed=1, network=sim.Network(bandwidth=5e6))
    leader = world.wait_for_leader()
    request = world.put(leader, "large", bytes(1_000_000))
    world.run(1.5)
    assert "large" not in world.kv(leader)
    world.run(0.3)
    assert request.outcome == "ok"
    assert len(world.leaderships()) == 1


@pytest.mark.parametrize("bandwidth", [0, -1, float("nan"), float("inf")])
def test_a_bandwidth_that_is_none_is_refused(bandwidth):
    with pytest.raises(ValueError, match="invalid bandwidth"):
        sim.World(network=sim.Network(bandwidth=bandwidth))


def test_a_killed_leader_is_replaced_sooner_than_a_silent_one():
    def elected(fault):
        result = sim.run(nodes=5, duration=2, schedule=lab.at(1, fault), seed=1)
        return result.gaps()["elected"].item()

    assert elected("kill leader") < 0.02
    assert elected("pause leader") > 0.35
