"""Prints which of the four costly steps of scripts/test CI runs at this commit.

A step runs if one of its folders has changed, and otherwise at one commit in four. The changes
are those since the commit in PAXLEDGER_SINCE. Without that, they are those of the day before HEAD,
so that the choice depends on the commit alone. If the clone lacks that history, all steps run.
"""

from __future__ import annotations

import os
import subprocess

FOLDERS = {
    "parsers": "tests/fuzz scripts/fuzz cpp/network cpp/etcd/api cpp/servers/etcd/server "
    "cpp/core/kubernetes cpp/operations/importer cpp/operations/backup/files "
    "cpp/servers/zeromq/zmtp",
    "upgrade": "tests/releases scripts/build-release cpp/old_data cpp/network/wire cpp/core/paxos "
    "cpp/core/engine/membership cpp/disk/storage",
    "browser": "cpp/tools/console tests/python/control/test_console_page.py "
    "tests/python/control/test_console_writes.py",
    "incident": "tests/etcd scripts/install-kubernetes cpp/etcd cpp/servers/etcd "
    "cpp/core/kubernetes cpp/undo/kube cpp/tools/cli/kube scripts/demo scripts/down "
    "scripts/internal/kube_demo",
}
DAY_SECONDS = 24 * 60 * 60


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


def choose() -> list[str]:
    """Return the steps to run."""
    steps = list(FOLDERS)
    since = commit_to_compare_with()
    if not since:
        return steps
    in_turn = steps[int(git("rev-list", "--count", "HEAD")) % len(steps)]
    return [
        step
        for step in steps
        if step == in_turn or git("diff", "--name-only", since, "--", *FOLDERS[step].split())
    ]


if __name__ == "__main__":
    print("\n".join(choose()))
