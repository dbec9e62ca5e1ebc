"""The drill passes with today's programs, and finds the fault of a broken one."""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path

import pytest

from cluster import COMMAND, ROOT
from namespaces import require_namespaces
from rolling import released_daemon


def drill(*arguments: object) -> subprocess.CompletedProcess[str]:
    command = [ROOT / "scripts/drill", *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True)


@pytest.mark.long
def test_a_short_seed_passes(tmp_path: Path) -> None:
    require_namespaces()
    run = drill(1, "--steps", "erase,damage,replace", "--keep", tmp_path)
    assert run.returncode == 0, run.stdout + run.stderr


@pytest.mark.long
def test_a_short_seed_passes_after_an_upgrade(tmp_path: Path) -> None:
    require_namespaces()
    options = ("--last-release", released_daemon().parent, "--keep", tmp_path)
    run = drill(1, "--steps", "upgrade,erase,damage,replace", *options)
    assert run.returncode == 0, run.stdout + run.stderr


@pytest.mark.long
def test_a_fault_is_found_and_its_script_repeats_it(tmp_path: Path) -> None:
    require_namespaces()
    programs, symptom = tmp_path / "programs", "this prune is broken"
    programs.mkdir()
    for name in ("paxledgerd", "paxledger-etcd"):
        (programs / name).symlink_to(COMMAND.with_name(name))
    (programs / "paxledger").write_text(
        f'#!/bin/sh\n[ "$1" != prune ] || {{ echo {symptom}; exit 1; }}\nexec "{COMMAND}" "$@"\n'
    )
    (programs / "paxledger").chmod(0o755)
    run = drill(1, "--steps", "erase", "--programs", programs, "--keep", tmp_path)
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
