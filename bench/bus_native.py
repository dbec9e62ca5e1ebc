"""Compare topics with NATS JetStream, with clients in C++ and Go.

Each measurement has new servers. One program publishes all messages, and then reads them three
times. It fails unless each reading has all messages in their order.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from background import wait_until_quiet
from candidates import build_of_commit
from clusters import PROGRAMS, Paxledger, System
from doc_tables import BUS_STEPS
from native_load import CLIENT_LOAD, NATS_LOAD, command_of, native_load
from nats_cluster import Nats
from option_types import Options
from results import OWN, Figure, Figures
from turns import rounds_of


class Result(NamedTuple):
    """What the steps have taken on one system."""

    per_second: dict[str, float]
    processor_us: dict[str, float]  # of all servers, for a message, with the work that follows
    memory_mib: float


def run_steps(system: System, command: list[str], messages: int) -> Result:
    """Let the servers finish their work after each step, so that the next does not pay for it."""
    per_second, processor_us = {}, {}
    with native_load(command) as load:
        for step in BUS_STEPS:
            before = sum(system.processor_seconds().values())
            per_second[step] = messages / load.step()
            wait_until_quiet(system)
            used = sum(system.processor_seconds().values()) - before
            processor_us[step] = 1e6 * used / messages
    return Result(per_second, processor_us, system.memory_mib())


def on_nodes(folder: Path, programs: Path, messages: int) -> Result:
    """The client is always that of this build."""
    with Paxledger(folder, programs=programs) as nodes:
        nodes.wait_for_transactions()
        file = nodes.cluster.config
        load = command_of(CLIENT_LOAD, "bus", file=file, topic="bench", messages=messages)
        return run_steps(nodes, load, messages)


def on_nats(folder: Path, messages: int) -> Result:
    """The client connects to the leader of the stream, or of the consumer."""
    with Nats(folder / "nats") as nats:
        load = command_of(NATS_LOAD, "bus", servers=nats.address(*nats.ports), messages=messages)
        return run_steps(nats, load, messages)


def against_nats(folder: Path, options: Options) -> Figures:
    """With `--against`, the nodes of that commit take part too."""
    messages = options.messages
    cases: dict[str, Callable[[Path], Result]] = {
        OWN: partial(on_nodes, programs=PROGRAMS, messages=messages),
        "NATS": partial(on_nats, messages=messages),
    }
    if options.against:
        programs = build_of_commit(options.against).folder
        cases[options.against] = partial(on_nodes, programs=programs, messages=messages)
    title = f"{messages:,} messages"
    for found in rounds_of(cases, folder, options):
        for name in cases:
            result = found[name]
            for step in BUS_STEPS:
                yield Figure(f"{title}: {step}, per second", result.per_second[step], name)
                yield Figure(f"{title}: {step}, the servers' µs", result.processor_us[step], name)
            yield Figure(f"{title}: memory of a server afterwards, MiB", result.memory_mib, name)
