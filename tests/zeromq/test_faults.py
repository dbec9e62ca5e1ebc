"""Under random faults of nodes, front, links and programs, only the documented losses occur."""

import contextlib
import os
import random
from collections.abc import Callable
from functools import partial

import pytest

from episodes import play_episode
from mixed_bus import SETTINGS, Bus
from outages import play_crash_in_outage, play_long_outage

FIRST_SEED, _, LAST_SEED = os.environ.get("PAXLEDGER_ZEROMQ_SEEDS", "1").partition("..")
FAULTS = int(os.environ.get("PAXLEDGER_ZEROMQ_FAULTS", "100"))
OUTAGE_S = float(os.environ.get("PAXLEDGER_ZEROMQ_OUTAGE", "130"))  # A session lasts for 120 s.


Episode = Callable[[Bus], None]


def draw_plan(seed: int) -> list[Episode]:
    """Return the episodes. The two outages have three of the faults."""
    chance = random.Random(seed)
    plan: list[Episode] = []
    left = FAULTS - 3
    while left > 0:
        count = min(left, chance.choice([1, 1, 2, 2, 3]))
        plan.append(partial(play_episode, chance=random.Random(f"{seed}/{len(plan)}"), count=count))
        left -= count
    for outage in play_crash_in_outage, partial(play_long_outage, seconds=OUTAGE_S):
        plan.insert(chance.randrange(len(plan) + 1), outage)
    return plan


def describe_sockets(bus: Bus) -> str:
    return "\n".join(
        f"{each.record.name} {each.address} {each.options}" for each in bus.participants.drawn
    )


def describe_faults(bus: Bus) -> str:
    return "\n".join(
        f"{each.since:.3f} {each.struck:.3f} {each.until:.3f} {each.text} {each.program}"
        for each in bus.faults
    )


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("seed", range(int(FIRST_SEED), int(LAST_SEED or FIRST_SEED) + 1))
def test_every_message_is_accounted_for(make_cluster, seed):
    cluster = make_cluster(settings=SETTINGS)
    with contextlib.closing(Bus(cluster, random.Random(f"{seed}/sockets"))) as bus:
        (cluster.root / "sockets.log").write_text(describe_sockets(bus))
        try:
            bus.start()
            for episode in draw_plan(seed):
                episode(bus)
            findings = bus.finish()
        finally:
            (bus.cluster.root / "faults.log").write_text(describe_faults(bus))
            print(f"The logs of seed {seed}, and its faults.log, are in {bus.cluster.root}")

    stored = sum(len(topic.stored) for topic in bus.topics.values())
    print(f"{len(bus.peers)} programs, {FAULTS} faults, {stored} stored messages\n{findings}")
    assert not findings.violations, str(findings)
