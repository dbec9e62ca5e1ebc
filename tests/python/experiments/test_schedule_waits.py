"""An action of a schedule that needs the leader while there is none."""

import pytest

from paxledger import sim
from paxledger.lab import at


def play(*schedule):
    world = sim.World(nodes=3, seed=1)
    world.play(schedule)
    world.run(until=12)
    return world.result()


@pytest.mark.parametrize("role", ["leader", "follower"])
@pytest.mark.parametrize(
    "causes", [["partition 1 | 2 | 3"], ["kill 1", "kill 2"], ["pause 2", "pause 3"]]
)
@pytest.mark.quick
def test_the_outage_ends_on_time_and_the_action_follows(causes, role):
    result = play(*(at(1, cause, duration=2) for cause in causes), at(2.5, f"isolate {role}"))
    assert result.metadata["notes"] == []
    *outage, last = result.faults.itertuples()
    assert [fault.end for fault in outage] == pytest.approx([3] * len(causes), abs=0.05)
    assert last.kind == "isolate"
    assert 3 <= last.start < 5


def test_later_actions_keep_their_order_and_other_faults_their_duration():
    result = play(
        at(0.5, "delay 1 2 1ms --one-way", duration=6),
        at(1, "pause 2", duration=2),
        at(1, "pause 3", duration=2),
        at(2.5, "kill leader"),
        at(2.6, "cut 2 3"),
    )
    assert result.faults["kind"].tolist() == ["delay", "pause", "pause", "kill", "cut"]
    assert result.faults["end"][0] == pytest.approx(6.5)


def test_the_action_fails_in_a_longer_outage():
    result = play(at(1, "partition 1 | 2 | 3", duration=9), at(2.5, "kill leader"))
    [note] = result.metadata["notes"]
    assert note.startswith("'kill leader' at 2.5 s failed: NoQuorum: no leader within 5 s")
    assert result.faults["end"].tolist() == [10]
