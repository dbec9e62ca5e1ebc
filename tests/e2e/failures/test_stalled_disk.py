"""A disk that stops finishing its syncs shows in every view of the cluster."""

from __future__ import annotations

import os
import re
import signal
from pathlib import Path

import pytest

import paxledger
from cluster import strace
from cluster_fixtures import MakeCluster
from commands.test_status import wait_verdict
from console import OpenConsole
from waiting import wait_until


@pytest.mark.parametrize("files", ["log/*.log", "blocks/*.blocks"])
def test_a_stalled_disk_needs_attention_until_it_continues(
    make_cluster: MakeCluster, open_console: OpenConsole, tmp_path: Path, files: str
) -> None:
    cluster = make_cluster().start()
    node = cluster.others(cluster.leader())[0]
    assert node.stop() == 0
    file = str(node.files(files)[-1].relative_to(node.directory))
    node.start(wrapper=strace(node, "fdatasync:delay_enter=600s:when=2+", tmp_path / "trace", file))
    node.wait_ready()
    tracer = re.search(r"TracerPid:\s*([1-9]\d*)", Path(f"/proc/{node.pid}/status").read_text())
    assert tracer
    try:
        client = cluster.client(cluster.leader())
        wait_until(
            "it stalls",
            lambda: client.put(b"k", b"v").ok and node.status()["disk_stalled"],
            30,
            0.2,
        )
        table = wait_verdict(
            cluster, f"no further failure. Needs attention: node {node.id}: disk stalled"
        )
        assert "disk stalled for" in table[node.id]
        problem = {"kind": "disk_stalled", "node": node.id, "text": "disk stalled"}
        assert problem in cluster.json("status")["attention"]
        assert problem in paxledger.Cluster(cluster.config).status().attention
        assert node.metric("disk_stalled") == 1 and node.metric("disk_wait_seconds") >= 5
        open_console(cluster).events().wait(
            "health", lambda event: "disk stalled" in str(event["warning"])
        )
    finally:
        os.kill(int(tracer[1]), signal.SIGKILL)  # the sync continues
    wait_verdict(cluster, "survives 1 more failure. Nothing needs attention.")
