"""Measure what it costs that clients do not know the leader, and that a leader falls silent."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from benchmarks import THIS_BUILD
from candidates import candidates_named
from clusters import Etcd, Paxledger
from compare import put_load, side_by_side
from option_types import Options
from results import Figure, Figures, compared
from turns import in_turn, in_turns


def first_node(folder: Path, options: Options) -> Figures:
    """Compare clients that get all nodes, a follower first, with clients that get the leader."""
    many = put_load(options.seconds)
    loads = (many, replace(many, outstanding=1, connections=1))
    with Paxledger(folder / "own") as own, Etcd(folder / "etcd") as etcd:
        cases = [(own, "all"), (own, "leader"), (etcd, "leader"), (etcd, "all")]
        for number in range(options.rounds):
            for load in loads:
                rates = {}
                for system, given in in_turn(cases, number):
                    node = system.leader() if given == "leader" else None
                    rates[system, given] = system.run(load, node)["per_second"]
                title = f"puts per second, {load.outstanding} outstanding"
                row = f"{title}, first node follows"
                yield from compared(row, rates[own, "all"], "at the leader", rates[own, "leader"])
                yield Figure(row, rates[etcd, "all"], "etcd")
                row = f"{title}, at the leader"
                yield from compared(row, rates[own, "leader"], "etcd", rates[etcd, "leader"])


def silent(_: Path, options: Options) -> Figures:
    """Pause the leader during lone writes. Through a follower, only the election counts."""
    title = "longest write with a silent leader"
    with side_by_side(candidates_named([THIS_BUILD, "etcd"], options.against)) as systems:
        for name, system in in_turns(systems.items(), options.rounds):
            yield Figure(f"{title}, ms", system.failover_ms(is_silent=True), name)
            longest = system.failover_ms(is_silent=True, through_follower=True)
            yield Figure(f"{title}, through a follower, ms", longest, name)
