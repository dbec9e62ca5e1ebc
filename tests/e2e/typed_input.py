"""Finds every option of the programs, and runs commands as a shell does."""

import functools
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import help_text
from cluster import BIN_DIR
from waiting import scaled


class Option(NamedTuple):
    """An option or argument that takes a value."""

    command: tuple
    name: str
    kind: str  # TEXT, UINT, FLOAT, FILE, PATH, …
    place: int | None  # of an argument

    def given(self, value):
        if self.place is None:
            return [*self.command, self.name, value]
        return [*self.command, *["1"] * self.place, value]

    def __str__(self):
        return " ".join([*self.command[1:], self.name])


def run(arguments, folder):
    return subprocess.run(
        [BIN_DIR / arguments[0], *arguments[1:]],
        cwd=folder,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=scaled(60),
        check=False,
    )


@functools.cache
def options_of(*command):
    """Those of a command and of all below it."""
    sections = help_text.sections(run([*command, "--help"], "/").stdout)
    found = [
        Option(command, re.search(r"--[\w-]+", names)[0], kind, None)
        for names, kind in re.findall(r"^  (-\S+) ([A-Z]+)\b", sections.get("options", ""), re.M)
    ]
    arguments = re.findall(r"^  (\S+) ([A-Z]+)", sections.get("positionals", ""), re.M)
    found += [Option(command, *each, place) for place, each in enumerate(arguments)]
    for below in re.findall(r"^  (\S+)", sections.get("subcommands", ""), re.M):
        found += options_of(*command, below)
    return found


def all_options():
    return options_of("paxledger") + options_of("paxledgerd")


def environment(folder):
    path = f"{BIN_DIR}:{Path(sys.executable).parent}:{os.environ['PATH']}"
    return {**os.environ, "PATH": path, "XDG_STATE_HOME": str(folder / "state")}


def shell(folder, line, code=0):
    """Runs a line of bash that must end with this code."""
    done = subprocess.run(
        ["bash", "-o", "pipefail", "-c", line],
        cwd=folder,
        env=environment(folder),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        timeout=scaled(120),
        check=False,
    )
    assert done.returncode == code, f"{line}: {done.returncode}\n{done.stdout[:2000]}{done.stderr}"
    return done
