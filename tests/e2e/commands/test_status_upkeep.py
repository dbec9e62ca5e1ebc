"""`status` and the commands for members tell the truth about the history."""

from __future__ import annotations

import os
import pty
import subprocess

import pytest

from cluster import COMMAND, Cluster, Node
from cluster_fixtures import MakeCluster
from console import OpenConsole
from waiting import scaled, wait_until

SMALL_FILES = "limits: {checkpoint_bytes: 128KiB, block_file: 1MiB, log_segment: 4MiB}\n"


def fill(cluster: Cluster) -> None:
    client = cluster.client()
    assert all(client.put(b"filler", os.urandom(250_000)).ok for _ in range(14))


def wait_problem(cluster: Cluster, kind: str) -> dict:
    def problems() -> list[dict]:
        return [each for each in cluster.json("status")["attention"] if each["kind"] == kind]

    return wait_until(f"status reports {kind}", problems)[0]


def delete_old_blocks(nodes: list[Node]) -> None:
    """Deletes the second block file of all these nodes at once, when a snapshot covers it."""

    def is_covered(node: Node) -> bool:
        files = node.files("blocks/*.blocks")
        return len(files) >= 3 and node.status()["snapshot"] > int(files[2].stem)

    wait_until("snapshots cover two files", lambda: all(map(is_covered, nodes)))
    for node in nodes:
        assert node.stop() == 0
        node.files("blocks/*.blocks")[1].unlink()
    for node in nodes:
        node.start()


@pytest.mark.quick
def test_a_lost_range_is_shown_with_its_times_until_it_is_pruned(
    make_cluster: MakeCluster, open_console: OpenConsole
) -> None:
    cluster = make_cluster(1, settings=SMALL_FILES).start()
    fill(cluster)
    delete_old_blocks(cluster.nodes)
    cluster.wait_serving()
    cluster.json("verify", code=7)
    wait_problem(cluster, "history_lost")
    (hole,) = cluster.node(1).status()["holes"]
    times = f"{hole['after'][:19]}Z to {hole['before'][:19]}Z"
    lines = cluster.command("status").stdout.splitlines()
    assert f"lost      blocks {hole['first']} to {hole['last']} ({times})" in lines
    assert "backup    never" in lines
    events = open_console(cluster).events()
    events.wait("health", lambda event: times in str(event["warning"]) and event["upkeep"])

    cluster.json("prune", "--before", "now", "--yes")
    wait_until("the loss is accepted", lambda: not cluster.json("status")["attention"])


@pytest.mark.quick
def test_a_failed_snapshot_needs_attention_until_one_succeeds(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings=SMALL_FILES).start()
    snapshots = cluster.node(1).directory / "snapshots"
    moved = snapshots.rename(cluster.root / "moved")
    snapshots.touch()
    fill(cluster)
    assert "Not a directory" in wait_problem(cluster, "snapshot_failed")["text"]
    assert cluster.node(1).metric("upkeep_failing", work="snapshot") == 1
    snapshots.unlink()
    moved.rename(snapshots)
    fill(cluster)
    cluster.node(1).wait_status("it has succeeded", lambda status: not status["snapshot_error"])


def test_removing_a_last_copy_asks_a_person_and_warns_a_script(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=SMALL_FILES).start()
    fill(cluster)
    wait_until("all have the history", lambda: cluster.json("status")["history_copies"] == 3)
    *damaged, holder = cluster.nodes
    assert holder.stop() == 0
    delete_old_blocks(damaged)
    cluster.wait_serving(damaged)
    cluster.command("verify", "--timeout", "1s")
    wait_problem(cluster, "history_waiting")

    person, terminal = pty.openpty()
    with os.fdopen(person, "r+b", 0) as screen, os.fdopen(terminal, "r+b", 0) as device:
        screen.write(b"n\n")
        command = [COMMAND, "member", "remove", "3", "-f", cluster.config]
        asked = subprocess.run(
            command, stdin=device, stderr=device, timeout=scaled(30), check=False
        )
        assert asked.returncode == 6 and b"[y/N]" in screen.read(4096)
    assert damaged[0].status()["voters"] == [1, 2, 3]

    script = cluster.command("member", "remove", 3)
    assert script.returncode == 6 and "node 3 may have the last copy" in script.stderr
    assert "add --yes" in script.stderr and damaged[0].status()["voters"] == [1, 2, 3]
    assert cluster.json("member", "remove", 3, "--yes")["voters"] == [1, 2]
