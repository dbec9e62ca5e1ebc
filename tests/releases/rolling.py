"""Clusters that mix the programs of a release with those of today."""

import subprocess
from pathlib import Path
from typing import Any

import pytest

from cluster import ROOT, Cluster, Node
from cluster_fixtures import MakeCluster
from load import Load
from waiting import scaled

SHALLOW_CLONE = 3  # an exit code of scripts/build-release
# Checkpoints compare the digests of old and new nodes, and a wiped node needs a snapshot.
SHORT_HISTORY = (
    "history: 1MiB\nlimits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 64KiB}\n"
)


def programs_of(commit: str, *part: str) -> Path:
    """Builds a release, and returns the folder of its programs. A shallow clone skips the test."""
    built = subprocess.run(
        [ROOT / "scripts/build-release", commit, *part], stdout=subprocess.PIPE, text=True
    )
    if built.returncode == SHALLOW_CLONE:
        pytest.skip(f"this tree lacks the commit {commit}; run: git fetch --unshallow")
    built.check_returncode()
    return Path(built.stdout.strip())


def old_cluster(make_cluster: MakeCluster, old: Path, **options: Any) -> Cluster:
    cluster = make_cluster(settings=SHORT_HISTORY, **options)
    for node in cluster.nodes:
        node.daemon = old / "paxledgerd"
    return cluster.start()


def restart(
    node: Node, daemon: Path, load: Load, *, kill: bool = False, wipe: bool = False
) -> None:
    if kill:
        node.kill()
    else:
        assert node.stop() == 0
    if wipe:
        node.wipe()
    load.wait_progress()
    node.daemon = daemon
    node.start().wait_ready()
    node.wait_status("votes", lambda status: not status["non_voting"])
    load.wait_progress(500)


def old_command(
    old: Path, cluster: Cluster, *arguments: object
) -> subprocess.CompletedProcess[bytes]:
    command = [old / "paxledger", "-f", cluster.config, *map(str, arguments)]
    return subprocess.run(command, capture_output=True, timeout=scaled(60), check=False)


def newest_version(node: Node) -> int:
    """The highest cluster version that the program of a node knows."""
    return node.status()["versions"]["program"]


def directory_format(node: Node) -> int:
    return int((node.directory / "identity").read_text().split()[1])


def wait_newest_version(cluster: Cluster) -> None:
    newest = max(map(newest_version, cluster.nodes))
    for node in cluster.nodes:
        node.wait_status(f"has version {newest}", lambda now: now["versions"]["cluster"] == newest)
