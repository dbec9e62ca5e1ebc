"""The speed figures of the README, which `make bench` measures.

Each is one load of a larger benchmark, and uses the code of that benchmark.
"""

from __future__ import annotations

from collections.abc import Callable

import clients
import compare
import front
from benchmarks import THIS_BUILD
from candidates import Candidate, candidates_named, check_optimised
from option_types import Options
from results import Figures

Part = Callable[[list[Candidate], Options], Figures]


def on_candidates(parts: list[Part], options: Options) -> Figures:
    """Run each part on this build and on etcd."""
    candidates = candidates_named([THIS_BUILD, "etcd"], options.against)
    for candidate in candidates:
        check_optimised(candidate, options.allow_unoptimised)
    for part in parts:
        yield from part(candidates, options)


def puts(candidates: list[Candidate], options: Options) -> Figures:
    """Load clusters that run side by side, and then kill their leaders."""
    with compare.side_by_side(candidates) as systems:
        for number in range(options.rounds):
            yield from compare.puts(systems, number, options.seconds, outstanding=64, curves={})
        yield from compare.failovers(systems, options.failovers)


def processes(candidates: list[Candidate], options: Options) -> Figures:
    """Measure the puts of `--clients processes`."""
    chosen = Options(**vars(options), workloads=["put"], warm_up=1, keys=500)
    return clients.processes(candidates, chosen)


def through_front(candidates: list[Candidate], options: Options) -> Figures:
    """Measure the puts of `--etcd-front load`."""
    return front.workloads(candidates, Options(**vars(options), connections=16), ["put"])
