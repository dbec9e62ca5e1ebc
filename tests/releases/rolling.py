"""Clusters that mix the programs of the last release with those of today."""

import os
import struct
import subprocess
from pathlib import Path
from typing import Any

import pytest

from cluster import ROOT, Cluster, Node
from cluster_fixtures import MakeCluster
from load import Load
from plain_client import PlainClient
from waiting import scaled

LAST_RELEASE = "7fa5887"
PUBLISH = 22  # the kind of command
SHALLOW_CLONE = 3  # an exit code of scripts/build-release
# Checkpoints compare the digests of old and new nodes, and a wiped node needs a snapshot.
SHORT_HISTORY = (
    "history: 1MiB\nlimits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 64KiB}\n"
)


def released_programs(*part: str) -> Path:
    """Builds the release, and returns its folder of programs. A shallow clone skips the test."""
    built = subprocess.run(
        [ROOT / "scripts/build-release", LAST_RELEASE, *part], stdout=subprocess.PIPE, text=True
    )
    if built.returncode == SHALLOW_CLONE:
        pytest.skip(f"this tree lacks the commit {LAST_RELEASE}; run: git fetch --unshallow")
    built.check_returncode()
    return Path(built.stdout.strip())


def released_daemon() -> Path:
    """The node of the release. CI builds no more than this."""
    folder = os.environ.get("PAXLEDGER_LAST_RELEASE") or released_programs("node")
    return Path(folder) / "paxledgerd"


def old_cluster(make_cluster: MakeCluster, settings: str = "", **options: Any) -> Cluster:
    daemon = released_daemon()
    cluster = make_cluster(settings=SHORT_HISTORY + settings, **options)
    for node in cluster.nodes:
        node.daemon = daemon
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


def publish_as_released(client: PlainClient, topic: bytes, value: bytes) -> int:
    """Sends the command of a released client, and returns the number of the message."""
    fields = b"".join(struct.pack("<I", len(each)) + each for each in (topic + b"#topic/", value))
    if not client.session:
        client.open()
    reply = client.execute(client.next_command(PUBLISH, b"", fields + struct.pack("<QIQ", 0, 0, 0)))
    assert reply.ok, reply
    return reply.revision


def wait_newest_version(cluster: Cluster) -> None:
    newest = max(node.version("program") for node in cluster.nodes)
    for node in cluster.nodes:
        node.wait_status(f"has version {newest}", lambda now: now["versions"]["cluster"] == newest)
