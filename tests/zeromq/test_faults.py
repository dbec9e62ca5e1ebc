"""Under random faults of nodes, front and programs, only the documented losses occur."""

import contextlib
import os
import random

import pytest

from episodes import play_episode, play_long_outage
from mixed_bus import Bus

FIRST_SEED, _, LAST_SEED = os.environ.get("PAXLEDGER_ZEROMQ_SEEDS", "1").partition("..")
FAULTS = int(os.environ.get("PAXLEDGER_ZEROMQ_FAULTS", "100"))
OUTAGE_S = float(os.environ.get("PAXLEDGER_ZEROMQ_OUTAGE", "130"))  # A session lasts for 120 s.


def draw_plan(seed: int) -> list[int]:
    """Return the number of faults in each episode, and 0 for the long outage, which is one."""
    chance = random.Random(seed)
    plan: list[int] = []
    while (left := FAULTS - 1 - sum(plan)) > 0:
        plan.append(min(left, chance.choice([1, 1, 2, 2, 3])))
    plan.insert(chance.randrange(len(plan) + 1), 0)
    return plan


def describe_faults(bus: Bus) -> str:
    return "\n".join(
        f"{each.since:.3f} {each.struck:.3f} {each.until:.3f} {each.text} {each.program}"
        for each in bus.faults
    )


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("seed", range(int(FIRST_SEED), int(LAST_SEED or FIRST_SEED) + 1))
def test_every_message_is_accounted_for(make_cluster, seed):
    with contextlib.closing(Bus(make_cluster(settings=""))) as bus:
        try:
            bus.start()
            for number, count in enumerate(draw_plan(seed)):
                if count:
                    play_episode(bus, random.Random(f"{seed}/{number}"), count)
                else:
                    play_long_outage(bus, OUTAGE_S)
            findings = bus.finish()
        finally:
            (bus.cluster.root / "faults.log").write_text(describe_faults(bus))
            print(f"The logs of seed {seed}, and its faults.log, are in {bus.cluster.root}")

    stored = sum(len(topic.stored) for topic in bus.topics.values())
    print(f"{len(bus.peers)} programs, {FAULTS} faults, {stored} stored messages\n{findings}")
    assert not findings.violations, str(findings)
