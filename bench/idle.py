"""Measure what three nodes cost while no client uses them, and that a failover is still quick."""

from __future__ import annotations

import math
import time
from pathlib import Path

from candidates import Build, candidates_named
from clusters import Paxledger, System, new_folder
from option_types import Options
from results import Figure, Figures
from turns import in_turns

CHECK_SECONDS = 5  # Kubernetes asks each node so often whether it is ready.


def nanoseconds_on_processor(system: System) -> int:
    """Sum the exact times of all threads. The clock ticks of psutil are too coarse for this."""
    folders = [Path(f"/proc/{server.pid}/task") for server in system.servers.values()]
    files = [file for folder in folders for file in folder.glob("*/schedstat")]
    return sum(int(file.read_text().split()[0]) for file in files)


def idle_ms_per_second(system: System, seconds: float) -> float:
    """Let the nodes settle, and then only check their health."""
    time.sleep(seconds / 5)
    checks = math.ceil(seconds / CHECK_SECONDS)
    begin, used = time.perf_counter(), nanoseconds_on_processor(system)
    for _ in range(checks):
        system.wait_until_ready()
        time.sleep(seconds / checks)
    return (nanoseconds_on_processor(system) - used) / 1e6 / (time.perf_counter() - begin)


def idle_nodes(_: Path, options: Options) -> Figures:
    """Start new nodes in each round, because the phases of their timers matter."""
    for each in in_turns(candidates_named(options.systems, options.against), options.rounds):
        with each.started() as system:
            cost = idle_ms_per_second(system, options.seconds)
            failover = system.failover_ms(is_silent=True)
        yield Figure("processor time of three idle nodes, ms per second", cost, each.name)
        yield Figure("longest write while the leader is silent, ms", failover, each.name)
        # etcd keeps its figure without TLS, which can only favour it.
        if isinstance(each, Build):
            with (
                new_folder() as folder,
                Paxledger(folder, programs=each.folder, with_keys=True) as secured,
            ):
                cost = idle_ms_per_second(secured, options.seconds)
        yield Figure("the same with keys, ms per second", cost, each.name)
