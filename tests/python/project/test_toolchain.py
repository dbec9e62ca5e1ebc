"""Without apt or without root, the toolchain comes from conda-forge. The installers are mocks."""

import shutil
import subprocess
from pathlib import Path

import pytest

from cluster import ROOT

CONDA = 'mkdir -p "$4/conda-meta"; echo "$@"'
APT = {"apt-get": 'echo apt "$@"', "apt-cache": "", "dpkg-query": "exit 1"}
NO_ROOT = {**APT, "id": "echo 1000", "sudo": "exit 1"}
without_apt_or_root = pytest.mark.parametrize("system", [{}, NO_ROOT], ids=["no apt", "no root"])


def make_machine(folder: Path, programs: dict[str, str]) -> None:
    shutil.copytree(ROOT / "scripts", folder / "scripts")
    (folder / "bin").mkdir()
    for name in ("bash", "dirname", "env", "grep", "mkdir", "rm"):
        (folder / "bin" / name).symlink_to(shutil.which(name))
    for name, body in programs.items():
        (folder / "bin" / name).write_text(f"#!/bin/sh\n{body}\n")
        (folder / "bin" / name).chmod(0o755)


def install(folder: Path, *groups: str, code: int = 0) -> str:
    command = [folder / "scripts/install-deps", *groups]
    done = subprocess.run(command, env={"PATH": folder / "bin"}, capture_output=True, text=True)
    assert done.returncode == code, done
    return done.stdout + done.stderr


@without_apt_or_root
@pytest.mark.parametrize("program", ["micromamba", "conda"])
def test_each_group_is_installed_once_and_from_conda_forge_alone(tmp_path, system, program):
    make_machine(tmp_path, {**system, program: CONDA})
    place = f"--yes --prefix {tmp_path}/build/toolchain --override-channels --channel conda-forge "
    said = install(tmp_path, "build")
    assert said.startswith(f"create {place}") and "gtest" not in said
    said = install(tmp_path, "build", "test")
    assert said.startswith(f"install {place}") and "gtest" in said
    (tmp_path / "bin" / program).unlink()
    assert "everything is here" in install(tmp_path, "build")


@without_apt_or_root
def test_without_conda_the_message_says_how_to_get_it(tmp_path, system):
    make_machine(tmp_path, system)
    assert "put micromamba or conda on the PATH" in install(tmp_path, "build", code=1)


def test_root_uses_apt_although_conda_is_there(tmp_path):
    make_machine(tmp_path, {**APT, "id": "echo 0", "micromamba": "exit 1"})
    assert "install g++" in install(tmp_path, "build")


def test_a_group_that_the_toolchain_lacks_changes_nothing(tmp_path):
    make_machine(tmp_path, {**NO_ROOT, "micromamba": CONDA})
    assert "libhttp-parser-dev" in install(tmp_path, "build", "etcd", code=1)
    assert not (tmp_path / "build").exists()
