"""A simulated world goes back in time, and its Python objects follow."""

from __future__ import annotations

import pytest

from paxledger import sim
from paxledger.lab import at, every


def state_of(world: sim.World) -> dict[str, object]:
    return {
        "now": world.now,
        "hash": world.trace_hash,
        "events": len(world.events),
        "faults": [fault.text for fault in world.faults()],
        "links": world.link_faults(),
        "requests": [(each.key, each.start, each.outcome) for each in world.requests],
        "leaders": world.leaderships(),
        "heights": world.result().heights.to_csv(),
    }


@pytest.mark.quick
def test_each_time_of_a_run_is_as_it_was() -> None:
    world = sim.World(seed=3, clients=sim.Clients(count=1), network=sim.Network(drop=0.02))
    world.play(every(0.7, "pause follower", duration=0.2))
    seen = []
    for number in range(6):
        world.put(1, f"key {number}", "value")
        with world.cut(1, 2), world.delay(3, seconds=0.001 * (number + 1)):
            world.step()
            world.run(0.21)
            seen.append(state_of(world))
            world.run(0.01)
        world.run(0.1)
    seen.append(state_of(world))
    for place in (2, 0, 5, 3, 6):
        world.go_to(seen[place]["now"])
        assert state_of(world) == seen[place]


def test_time_that_passes_repeats_the_rest_once_and_then_continues() -> None:
    worlds = [sim.World(seed=2), sim.World(seed=2)]
    for world in worlds:
        world.play(every(1, "kill leader", duration=0.5))
        world.run(1.7)
        world.put(1, "alice", "555-0100")
        world.run(0.5)
    worlds[0].go_to(0.4)
    for world in worlds:
        world.run(until=4.8)
    assert state_of(worlds[0]) == state_of(worlds[1])


def test_a_change_of_the_past_replaces_the_rest_but_the_schedule_acts_again() -> None:
    changed, straight = sim.World(seed=2), sim.World(seed=2)
    for world in (changed, straight):
        world.play(at(1.5, "isolate leader", duration=0.5))
        world.run(0.9)
        cut = world.cut(1, 2)
        world.run(0.1)
    changed.run(0.1)
    dropped = changed.put(1, "alice", "555-0100")
    changed.heal()
    changed.play(at(2.5, "kill 3"))
    changed.run(2)
    assert dropped.outcome == "ok"
    changed.go_to(1.0)
    for world in (changed, straight):
        world.put(2, "bob", "555-0199")
        world.run(until=3)
    assert state_of(changed) == state_of(straight)
    assert cut.active and dropped.outcome == "unfinished"
    assert changed.result().metadata["schedule"] == straight.result().metadata["schedule"]


def test_a_fault_that_has_ended_is_in_effect_again_and_can_be_undone() -> None:
    world = sim.World()
    world.run(1)
    with world.isolate(2) as fault:
        world.run(1)
    world.run(1)
    world.go_to(1.5)
    assert fault.active
    world.go_to(2.5)
    assert (fault.active, fault.end) == (False, 2.0)
    world.go_to(1.5)
    fault.undo()
    assert not world.link_faults() and fault.end == 1.5
    with pytest.raises(ValueError, match=r"from 0 to 1\.5 s"):
        world.go_to(2.5)


def test_a_block_that_ends_before_its_fault_began_takes_the_fault_back() -> None:
    world, calm = sim.World(), sim.World()
    world.run(1)
    with world.isolate(1) as fault, world.pause(2):
        world.run(1)
        world.go_to(0.5)
        world.go_to(1.5)
        assert fault.active
        world.go_to(0.5)
        assert not fault.active
    world.run(5)
    calm.run(5.5)
    assert (world.faults(), fault.end, world.trace_hash) == ([], 0.5, calm.trace_hash)


def test_going_back_takes_finish_back() -> None:
    world = sim.run_world(seed=5, duration=1, schedule=at(0.5, "kill leader"))
    outcome = world.outcome
    world.go_to(0.7)
    assert world.result().metadata["verdict"] == "unfinished"
    world.go_to(1)
    assert world.outcome == outcome


@pytest.mark.parametrize("time", [-1, 1.1, float("nan"), float("inf")])
def test_a_time_outside_of_the_run_is_refused(time: float) -> None:
    world = sim.World()
    world.run(1)
    with pytest.raises(ValueError, match="the run reaches from 0 to 1 s"):
        world.go_to(time)
