"""Prints which of the costly steps of scripts/test CI runs at this commit.

A step runs if one of its folders has changed, and otherwise when it has its turn. The changes
are those since the commit in PAXLEDGER_SINCE. Without that, they are those of the day before HEAD,
so that the choice depends on the commit alone. If the clone lacks that history, all steps run.

With --record, it notes in .ci/passed at which commits these steps have last passed in this folder.
Without PAXLEDGER_SINCE, the changes up to such a commit do not count.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

SIMULATED = (
    "cpp/base cpp/core cpp/disk cpp/client cpp/network/wire cpp/servers/node/service cpp/sim"
)
ALL_CODE = ". :!.ci :!*.md"
# The tests of the Python package import end-to-end tests, but no others import them.
OTHER_CODE = f"{ALL_CODE} :!tests/python"
FOLDERS = {
    "parsers": "tests/fuzz scripts/fuzz cpp/network cpp/etcd/api cpp/servers/etcd/server "
    "cpp/core/kubernetes cpp/operations/importer cpp/operations/backup/files "
    "cpp/servers/zeromq/zmtp cpp/servers/zeromq/curve",
    "upgrade": "tests/releases scripts/build-release cpp/old_data cpp/network/wire cpp/core/paxos "
    "cpp/core/engine/membership cpp/disk/storage",
    "browser": "cpp/tools/console tests/python/control/test_console_page.py "
    "tests/python/control/test_console_writes.py",
    "incident": "tests/etcd scripts/install-kubernetes cpp/etcd cpp/servers/etcd "
    "cpp/core/kubernetes cpp/undo/kube cpp/tools/cli/kube scripts/demo scripts/down "
    "scripts/internal/kube_demo",
    "more_seeds": SIMULATED,
    "planted_quick": f"{SIMULATED} tests/planted scripts/internal/plant.py",
    "python_package": ALL_CODE,
    "python_docs": ". :!.ci",
    "python_e2e": OTHER_CODE,
    "python_rest": OTHER_CODE,
}
DAY_SECONDS = 24 * 60 * 60
RECORD = Path(".ci/passed")
RESULTS = Path("build/test-results")


def git(*arguments: str) -> str:
    """Return what git prints, or an empty string if it fails."""
    done = subprocess.run(["git", *arguments], capture_output=True, text=True, check=False)
    return done.stdout.strip() if done.returncode == 0 else ""


def commit_to_compare_with() -> str:
    """Return the commit before the changes, or an empty string if this clone lacks it."""
    if since := os.environ.get("PAXLEDGER_SINCE"):
        return git("rev-parse", "--verify", "--quiet", f"{since}^{{commit}}")
    committed_at = int(git("show", "--no-patch", "--format=%ct", "HEAD") or 0)
    return git("rev-list", "--max-count=1", f"--min-age={committed_at - DAY_SECONDS}", "HEAD")


def recorded() -> dict[str, str]:
    """Return the commit at which each step has passed."""
    lines = RECORD.read_text(encoding="utf-8").splitlines() if RECORD.exists() else []
    return dict(line.split() for line in lines)


def record() -> None:
    """Add the steps that scripts/test has seen pass on unchanged files."""
    commits = recorded()
    for step in FOLDERS:
        if (result := RESULTS / step / "result").exists():
            verdict, _, commit = result.read_text(encoding="utf-8").split()
            if verdict == "passed" and commit != "changed":
                commits[step] = commit
    RECORD.write_text("".join(f"{step} {at}\n" for step, at in commits.items()), encoding="utf-8")


def has_changed(step: str, since: str) -> bool:
    """Whether the folders of a step differ from a commit, or this clone lacks it."""
    command = ["git", "diff", "--quiet", since, "--", *FOLDERS[step].split()]
    return subprocess.run(command, capture_output=True, check=False).returncode != 0


def choose() -> list[str]:
    """Return the steps to run."""
    steps = list(FOLDERS)
    since = commit_to_compare_with()
    if not since:
        return steps
    in_turn = steps[int(git("rev-list", "--count", "HEAD")) % len(steps)]
    # A change can edit the record, so whatever judges the changes of others names a commit.
    passed = {} if os.environ.get("PAXLEDGER_SINCE") else recorded()
    return [
        step
        for step in steps
        if step == in_turn
        or (has_changed(step, since) and has_changed(step, passed.get(step, since)))
    ]


if __name__ == "__main__":
    if sys.argv[1:] == ["--record"]:
        record()
    else:
        print("\n".join(choose()))
