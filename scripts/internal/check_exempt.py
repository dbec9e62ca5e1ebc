"""Checks that scripts/lint-exempt.txt only shrinks, and that each of its files exists.

A file may be exempt only if each version of the list has had it, under this or an earlier name.
The rule follows from the history, so it needs no base commit that a change could choose.
A shallow clone can only compare the versions that it has.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

LIST = "scripts/lint-exempt.txt"


def git(root: Path, *arguments: str) -> str:
    """Return what git prints."""
    return subprocess.check_output(["git", *arguments], cwd=root, text=True)


def entries(text: str) -> set[str]:
    """Return the files that a version of the list names."""
    return {line for line in text.splitlines() if line and not line.startswith("#")}


def entries_at(root: Path, commit: str) -> set[str]:
    """Return the files that were exempt at a commit; none if it lacks the list."""
    is_there = git(root, "ls-tree", commit, LIST)
    return entries(git(root, "show", f"{commit}:{LIST}")) if is_there else set()


def still_exempt(root: Path, exempt: set[str], listed: set[str], commits: list[str]) -> set[str]:
    """Return those of `listed` that are in `exempt`, or that were moved from there.

    `commits` are the two that git compares, or one to compare with the working tree.
    """
    if listed <= exempt:
        return listed
    changed = sorted(listed ^ exempt)
    options = ["--name-status", "--find-renames", "--diff-filter=R"]
    moves = git(root, "diff", *options, *commits, "--", *changed).splitlines()
    moved = {new for _, old, new in (move.split("\t") for move in moves) if old in exempt}
    return listed & (exempt | moved)


def check(root: Path) -> list[str]:
    """Return the faults of the list in the working tree."""
    listed = entries((root / LIST).read_text(encoding="utf-8"))
    commits = git(root, "log", "--first-parent", "--reverse", "--format=%H", "--", LIST).split()
    exempt = entries_at(root, commits[0])
    for before, after in zip(commits, commits[1:], strict=False):
        exempt = still_exempt(root, exempt, entries_at(root, after), [before, after])
    exempt = still_exempt(root, exempt, listed, commits[-1:])

    faults = []
    for name in sorted(listed):
        if not (root / name).is_file():
            faults.append(f"{LIST}: {name} does not exist; remove its line")
        elif name not in exempt:
            faults.append(f"{LIST}: {name} was added; remove its line, and mend its findings")
    return faults


def main() -> int:
    """Print the faults of this repository's list."""
    faults = check(Path(__file__).resolve().parents[2])
    for fault in faults:
        print(fault, file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
