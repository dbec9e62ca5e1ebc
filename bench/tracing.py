"""Measure what it costs that all nodes are traced."""

from __future__ import annotations

import re
import subprocess
from dataclasses import replace
from pathlib import Path

import psutil  # type: ignore[import-untyped]

from clusters import Load, Paxledger, wait_for
from compare import put_load
from option_types import Options
from results import Figure, Figures, compared
from turns import in_turn

UNTRACED = "not traced"


def traced_run(system: Paxledger, load: Load) -> tuple[float, float, int]:
    """Return puts per second under `paxledger trace`, its memory in MiB, and what it dropped."""
    file = system.folder / "trace.txt"
    command = [str(system.programs / "paxledger"), "trace"]
    command += system.connection_options(list(system.ports))
    with file.open("w") as output, subprocess.Popen(command, stdout=output) as tracer:
        try:
            # The tracer's first line about each node names the role.
            wait_for(lambda: file.read_text("utf-8").count(" is ") >= len(system.ports), "a trace")
            rate = system.run(load)["per_second"]
            memory = psutil.Process(tracer.pid).memory_info().rss / (1 << 20)
        finally:
            tracer.terminate()
    text = file.read_text("utf-8")
    if tracer.returncode != 0 or "applies block" not in text:
        raise RuntimeError(f"the trace has failed, with exit code {tracer.returncode}")
    return rate, memory, sum(map(int, re.findall(r" dropped (\d+) events", text)))


def puts(folder: Path, options: Options) -> Figures:
    """Use two clusters, because a node records for some seconds after its trace has ended."""
    many = put_load(options.seconds)
    loads = (many, replace(many, outstanding=1, connections=1))
    with Paxledger(folder / "traced") as traced, Paxledger(folder / "plain") as plain:
        for number in range(options.rounds):
            memories, drops = [], []
            for load in loads:
                rates = {}
                for system in in_turn([traced, plain], number):
                    if system is plain:
                        rates[plain] = plain.run(load)["per_second"]
                        continue
                    rates[traced], memory, dropped = traced_run(traced, load)
                    memories.append(memory)
                    drops.append(dropped)
                row = f"traced puts per second, {load.outstanding} outstanding"
                yield from compared(row, rates[traced], UNTRACED, rates[plain])
            row = "memory of a node, MiB"
            yield from compared(row, traced.memory_mib(), UNTRACED, plain.memory_mib())
            yield Figure("memory of `paxledger trace`, MiB", max(memories))
            yield Figure("events dropped", sum(drops))
