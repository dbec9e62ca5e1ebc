"""The drill passes with today's programs, and finds the known faults of 0.3.0."""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path

import pytest

from cluster import ROOT
from namespaces import require_namespaces
from rolling import programs_of


def drill(*arguments: object) -> subprocess.CompletedProcess[str]:
    command = [ROOT / "scripts/drill", *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True)


def last_release() -> Path:
    return Path(os.environ.get("PAXLEDGER_LAST_RELEASE") or programs_of("7fa5887", "node"))


def run_seed_that_begins(steps: str, *options: object) -> subprocess.CompletedProcess[str]:
    """Runs the first odd seed, with `history: keep`, that draws these steps."""
    require_namespaces()
    count = len(steps.split(","))
    found = re.search(
        rf"(?m)^(\d*[13579]) {steps}$", drill("1..20000", "--plan", "--steps", count).stdout
    )
    assert found
    return drill(found[1], "--steps", count, *options)


@pytest.mark.long
def test_a_short_seed_passes(tmp_path: Path) -> None:
    require_namespaces()
    run = drill(1, "--steps", "erase,damage,replace", "--keep", tmp_path)
    assert run.returncode == 0, run.stdout + run.stderr


@pytest.mark.long
def test_a_short_seed_passes_after_an_upgrade(tmp_path: Path) -> None:
    require_namespaces()
    options = ("--last-release", last_release(), "--keep", tmp_path)
    run = drill(1, "--steps", "upgrade,erase,damage,replace", *options)
    assert run.returncode == 0, run.stdout + run.stderr


@pytest.mark.long
def test_a_short_seed_passes_after_an_upgrade_that_raises_the_version(tmp_path: Path) -> None:
    require_namespaces()
    options = ("--last-release", programs_of("88e8cea"), "--keep", tmp_path)
    run = drill(1, "--steps", "upgrade,erase,damage,replace", *options)
    assert run.returncode == 0, run.stdout + run.stderr


@pytest.mark.long
@pytest.mark.parametrize(
    ("steps", "symptom"),
    [("rot", "The cluster takes NO writes"), ("prune,replace-all", '"error":"pruned"')],
)
def test_a_fault_of_0_3_0_is_found_and_its_script_repeats_it(
    steps: str, symptom: str, tmp_path: Path
) -> None:
    options = ("--programs", programs_of("85e0529", "front"), "--patience", 15, "--keep", tmp_path)
    run = run_seed_that_begins(steps, *options)
    assert run.returncode == 1, run.stdout + run.stderr
    assert symptom in run.stdout.split("# FAILED")[1]

    script = tmp_path / "printed.sh"
    script.write_text(run.stdout)
    environment = {**os.environ, "TMPDIR": str(tmp_path)}
    again = subprocess.run(["bash", script], env=environment, capture_output=True, text=True)
    assert again.returncode == 1 and symptom in again.stdout + again.stderr


def test_thirty_seeds_draw_exactly_the_documented_steps() -> None:
    page = (ROOT / "docs/internals/drill.md").read_text()
    drawn = re.findall(r"[a-z-]+", drill("1..30", "--plan").stdout)
    assert set(drawn) == set(re.findall(r"(?m)^\| `([a-z][a-z-]+)` \|", page))


@pytest.mark.parametrize("arguments", ["3..1", "1 --steps nap", "1 --jobs 0", "1 --programs /"])
def test_a_drill_that_cannot_run_does_not_pass(arguments: str) -> None:
    run = drill(*arguments.split())
    assert (run.returncode, run.stdout) == (2, "")
