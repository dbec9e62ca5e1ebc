"""Draws the steps of a seed, and runs them."""

from __future__ import annotations

import contextlib
import random
import subprocess
import tempfile
import time
import traceback
from dataclasses import dataclass
from pathlib import Path

from .checks import CHECKS
from .drill import Drill
from .shell import Failure, Setup, Shell
from .steps import STEPS


@dataclass(frozen=True)
class Verdict:
    """How a seed has ended. The text of a failure is a shell script."""

    passed: bool
    text: str


def draw_plan(seed: int, count: int) -> list[str]:
    """Return the first steps of a seed. One seed in four begins with the last release."""
    chance = random.Random(seed)
    upgrade_at = chance.randrange(3) if chance.random() < 0.25 else -1
    plan = []
    for number in range(count):
        names = [name for name in STEPS if number > upgrade_at or STEPS[name].suits_last_release]
        (drawn,) = chance.choices(names, [STEPS[name].weight for name in names])
        plan.append("upgrade" if number == upgrade_at else drawn)
    return plan


def run_seed(seed: int, plan: list[str], setup: Setup, keep: Path) -> Verdict:
    """Run the steps on a new cluster. After a failure, copy its files to a folder in `keep`."""
    began = time.monotonic()
    with (
        tempfile.TemporaryDirectory(prefix="drill-") as folder,
        contextlib.closing(Shell(Path(folder), setup)) as shell,
    ):
        drill = Drill(shell, is_old="upgrade" in plan, front_has_prefix=seed % 3 != 0)
        place = "the set-up"
        try:
            drill.set_up(history="keep" if seed % 2 else "30d")
            for number, name in enumerate(plan, 1):
                place = f"step {number} ({name})"
                shell.comment(f"{place}: {STEPS[name].run.__doc__}")
                # What a step draws must not depend on the timing of those before it.
                drill.random.seed(f"{seed}/{number}")
                _run_step(drill, name)
        except Failure as failure:
            return _report(shell, seed, f"{place}: {failure}", keep)
        except (LookupError, TypeError, ValueError):
            # A reply lacks a promised member, or the drill is wrong.
            return _report(shell, seed, f"{place}: {traceback.format_exc()}", keep)
    seconds = time.monotonic() - began
    return Verdict(True, f"# seed {seed} passed in {seconds:.0f} s: {','.join(plan)}")


def _run_step(drill: Drill, name: str) -> None:
    drill.leave_messages()
    drill.pass_time()
    STEPS[name].run(drill)
    drill.cluster.settle()
    for check in CHECKS:
        check(drill)


def _report(shell: Shell, seed: int, failure: str, keep: Path) -> Verdict:
    keep.mkdir(parents=True, exist_ok=True)
    kept = Path(tempfile.mkdtemp(prefix=f"seed-{seed}-", dir=keep))
    script = shell.script(f"seed {seed}, {failure}\nThe files and this script are in {kept}")
    with contextlib.suppress(Failure):
        shell.probe("paxledger status -f m1/cluster.yaml -o json >status.json")
    # The nodes still run, so a file may vanish meanwhile.
    subprocess.run(["cp", "-r", "--sparse=always", f"{shell.view}/.", kept], capture_output=True)
    (kept / "repeat.sh").write_text(script)
    return Verdict(False, script)
