"""Compare puts and gets of large values."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from background import wait_until_quiet
from candidates import candidates_named
from clusters import Load
from compare import side_by_side
from option_types import Options
from results import Figure, Figures, size_text
from turns import in_turns

OUTSTANDING = 16
KEYS = 50


def loads(_: Path, options: Options) -> Figures:
    """Measure each size on new clusters."""
    candidates = candidates_named(options.systems, options.against)
    for size in options.value_bytes:
        get = Load(
            "get",
            outstanding=OUTSTANDING,
            value_bytes=size,
            keys=KEYS,
            seconds=options.seconds,
            warm_up=options.seconds / 3,
        )
        put = replace(get, workload="put", fresh_values=options.fresh_values)
        with side_by_side(candidates) as systems:
            for load, is_at_leader in ((put, True), (put, False), (get, False)):
                where = ", at the leader" if is_at_leader else ""
                row = f"{load.workload}s of {size_text(size)} per second{where}"
                for name, system in in_turns(systems.items(), options.rounds):
                    found = system.run(load, system.leader() if is_at_leader else None)
                    yield Figure(row, found["per_second"], name)
                    wait_until_quiet(system)
