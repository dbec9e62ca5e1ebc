"""etcd's robustness traffic and validators, while nodes and fronts fail."""

from __future__ import annotations

import json
import os
import random
import subprocess
import time

import pytest

from etcd_stores import Store
from outside import background, installed

RUNS = int(os.environ.get("PAXLEDGER_ROBUSTNESS_RUNS", "20"))
KINDS = ("etcd", "kubernetes")
VALIDATORS = ("assumptions", "linearizable", "watches", "old_reads")


def kill(store: Store, process, seconds: float) -> None:
    process.kill()
    time.sleep(seconds)
    process.start()


def pause(store: Store, process, seconds: float) -> None:
    process.pause()
    time.sleep(seconds)
    process.resume()


def partition(store: Store, node, seconds: float) -> None:
    with store.partitioned(node):
        time.sleep(seconds)


def inject_faults(store: Store, chance: random.Random) -> None:
    """Kills, pauses and partitions a node, mostly the leader, and kills or pauses a server."""
    faults = [(kill, False), (pause, False), (partition, False)]
    faults.append((chance.choice([kill, pause]), True))
    chance.shuffle(faults)
    for fault, of_server in faults:
        time.sleep(0.7)
        if of_server:
            process = chance.choice(store.servers)
        else:
            process = store.leader() if chance.random() < 0.75 else chance.choice(store.nodes)
        # Some last longer than the two seconds for which a client waits.
        seconds = chance.uniform(0.2, 2.5)
        print(f"{fault.__name__} of {process.log_file.stem} for {seconds:.1f} s")
        fault(store, process, seconds)
    time.sleep(1)


def verdict_of(store: Store, kind: str, meanwhile, *flags: str) -> dict:
    command = (installed("bin/robustness"), "-traffic", kind, *flags, *store.addresses.split(","))
    with background(*command, stderr=subprocess.STDOUT) as driver:
        assert driver.line() == "running"
        meanwhile()
        driver.process.stdin.close()
        output = driver.rest(timeout=200)
        print(*output[-100:], sep="\n")
        assert driver.process.wait() == 0
    return json.loads(output[-1])


@pytest.mark.parametrize("number", range(RUNS))
def test_the_validators_find_nothing(store, number):
    kind = KINDS[number % len(KINDS)]
    verdict = verdict_of(store, kind, lambda: inject_faults(store, random.Random(number)))
    assert {name: verdict[name] for name in VALIDATORS} == dict.fromkeys(VALIDATORS, "Success")
    assert verdict["revisions"] > 50 and verdict["events"] > verdict["revisions"]


@pytest.mark.parametrize("kind", KINDS)
def test_a_lost_event_is_caught(store, kind):
    verdict = verdict_of(store, kind, lambda: time.sleep(3), "-plant")
    assert verdict["linearizable"] == "Success"
    assert verdict["watches"].startswith("Failure: broke Reliable")
