"""All steps. Each begins and ends with three nodes, the fronts and the worker running."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from ..drill import Drill
from . import (
    absence,
    damage,
    disasters,
    full_queue,
    hangs,
    leaders,
    machines,
    routine,
    supervisor,
    zeromq,
)


@dataclass(frozen=True)
class Step:
    """Something that an operator does, or that happens to one."""

    run: Callable[[Drill], None]
    weight: int
    suits_last_release: bool = False  # It may be drawn before the upgrade.


STEPS = {
    "absence": Step(absence.absence, 3),
    "backup": Step(disasters.backup, 2, suits_last_release=True),
    "credentials": Step(routine.replace_credentials, 1, suits_last_release=True),
    "damage": Step(damage.damage, 6),
    "damaged-backup": Step(disasters.damaged_backup, 2),
    "erase": Step(routine.erase, 2, suits_last_release=True),
    "fill-disk": Step(machines.fill_disk, 1),
    "full-queue": Step(full_queue.full_queue, 1),
    "hang-archive": Step(hangs.hang_archive, 1),
    "hang-log": Step(hangs.hang_log, 1),
    "lead": Step(leaders.lead, 2),
    "lose-all-large": Step(leaders.lose_all_large, 1),
    "lose-large": Step(leaders.lose_large, 2),
    "outage": Step(machines.outage, 1),
    "prune": Step(routine.prune, 2, suits_last_release=True),
    "recover": Step(disasters.recover, 1),
    "replace": Step(machines.replace, 2),
    "replace-all": Step(machines.replace_all, 1),
    "restore": Step(disasters.restore, 1),
    "restore-at": Step(disasters.restore_at, 1),
    "rot": Step(damage.rot, 2),
    "scrub": Step(damage.scrub, 2),
    "supervisor": Step(supervisor.supervisor, 1),
    "undo": Step(routine.undo, 2, suits_last_release=True),
    "upgrade": Step(machines.upgrade, 0),  # A plan that has it begins with the last release.
    "verify": Step(routine.verify, 1, suits_last_release=True),
    "zeromq": Step(zeromq.zeromq, 2, suits_last_release=True),
}
