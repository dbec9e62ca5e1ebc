"""The commands of the Makefile keep the output of apt in a log."""

from __future__ import annotations

import re
import shutil
import subprocess

import pytest

from cluster import ROOT


@pytest.mark.parametrize("code", [0, 1])
def test_make_test_shows_the_output_of_apt_only_if_it_fails(tmp_path, code):
    scripts = shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    (scripts / "install-deps").write_text(f"#!/bin/sh\nseq 500\nexit {code}\n")
    (scripts / "internal/venv").write_text("#!/bin/sh\n")
    run = subprocess.run([scripts / "test", "deps"], capture_output=True, text=True)
    assert run.returncode == code
    assert re.fullmatch(r"== .*\nInstall packages +0m \d\ds\n(-- deps took \d+s\n)?", run.stdout)
    assert run.stderr.endswith("499\n500\n") if code else not run.stderr
    assert len((tmp_path / "build/log/install-deps.log").read_text().split()) == 500


def test_every_script_installs_packages_as_a_quiet_step():
    scripts = [path for path in (ROOT / "scripts").rglob("*") if path.is_file() and not path.suffix]
    loud = [path for path in scripts if re.search(r"(?m)^ *scripts/install-deps", path.read_text())]
    assert not loud
