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


def test_only_messages_above_a_size_are_dropped():
    world = sim.World(seed=1)
    leader = world.wait_for_leader()
    with world.drop("all", 1.0, above=1400):
        small = world.put(leader, "small", "v")
        world.run(0.1)
        large = world.put(leader, "large", bytes(2000))
        world.run(0.5)
        assert (small.outcome, "large" in world.kv(leader)) == ("ok", False)
    world.run(1)
    assert large.outcome == "ok"


def test_a_wrong_mtu_holds_up_the_small_messages_behind_a_large_one():
    world = sim.World(seed=1)
    leader = world.wait_for_leader()
    world.put(leader, "warm", "up")
    world.run(0.3)
    with world.wrong_mtu(leader, one_way=True):
        before = len(world.events)
        world.put(leader, "large", bytes(2000))
        world.run(0.05)
        world.put(leader, "small", "v")
        world.run(0.05)
        arrived = set(world.events[before:].query("event == 'arrived'")["name"])
        assert "Heartbeat" in arrived
        assert "Accept" not in arrived
    world.run(0.02)
    assert [request.outcome for request in world.requests] == ["ok"] * 3
    assert list(world.result().faults["kind"]) == ["wrong_mtu"]


@pytest.mark.parametrize("form", ["drop", "wrong_mtu"])
def test_a_leader_that_loses_large_messages_gives_way(form):
    world = sim.World(seed=1)
    leader = world.wait_for_leader()
    if form == "drop":
        world.drop(leader, 1.0, above=1400)
    else:
        world.wrong_mtu(leader)
    request = world.put(leader % 3 + 1, "large", bytes(4000))
    world.run(4)
    assert request.outcome == "ok"
    assert world.finish() == "passed"


def test_a_world_takes_more_writes_than_a_session_keeps_results():
    world = sim.World(nodes=1, seed=1, events=False)
    world.wait_for_leader()
    for _ in range(50):
        for _ in range(100):
            world.put(1, "key", "value")
        world.run(0.05)
    assert {request.outcome for request in world.requests} == {"ok"}
