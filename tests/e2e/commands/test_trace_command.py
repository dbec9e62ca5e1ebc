"""`paxledger trace`, and a node's log at the level `trace`."""

from __future__ import annotations

import contextlib
import json
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from cluster import COMMAND, Cluster, wait_log
from waiting import scaled, wait_until


@contextlib.contextmanager
def tracing(cluster: Cluster, folder: Path, *options: object) -> Iterator[Callable[[str], str]]:
    """Yields a function that waits for a pattern, and returns all that was printed."""
    file = folder / "trace.txt"

    def wait_for(pattern: str) -> str:
        wait_until(pattern, lambda: re.search(pattern, file.read_text("utf-8", "replace")))
        return file.read_text("utf-8", "replace")

    command = [COMMAND, "trace", "-f", cluster.config, *map(str, options)]
    with file.open("w") as output, subprocess.Popen(command, stdout=output) as process:
        try:
            wait_for("follower|leader")
            yield wait_for
            process.send_signal(signal.SIGINT)
            assert process.wait(scaled(10)) == 0
        finally:
            process.kill()


@pytest.mark.quick
def test_it_prints_a_write_as_text_and_follows_a_node_through_a_restart(cluster, tmp_path):
    leader = cluster.leader()
    follower = cluster.others(leader)[0]
    with tracing(cluster, tmp_path, "--node", follower.id) as wait_for:
        cluster.json("put", "alice", "555-0100")
        cluster.json("put", "\x1b[2J", "line\nbreak\u202e")
        text = wait_for(r"applies block \d+  put \\x1b\[2J line\\x0abreak\\xe2\\x80\\xae\n")
        start = rf"\n\d\d:\d\d:\d\d\.\d{{3}}  node {follower.id} "
        accept = rf"{start}← {leader.id}  Accept    (ballot \S+  slot \d+)  put alice 555-0100\n"
        found = re.search(accept, text)
        assert found, text
        assert f"→ {leader.id}  Accepted  {found[1]}\n" in text
        assert not re.search("Heartbeat|Upkeep|\x1b", text)

        follower.kill()
        wait_for("cannot be reached; its last events may be missing")
        cluster.json("put", "bob", "555-0199")
        follower.start("--log-level", "trace")
        wait_for(r"(?s)starts\n.*FetchBlocks.*applies block \d+  put bob 555-0199")
    wait_log(follower, r"trace +node \d: +applies block \d+  put bob 555-0199")
    assert "Heartbeat" not in follower.log_text()

    run = cluster.command("trace", "--heartbeats", "--limit", 30, "-o", "json")
    events = [json.loads(line) for line in run.stdout.splitlines()]
    assert len(events) == 30
    assert "Heartbeat" in {event["name"] for event in events}


def test_only_administrators_may_trace_and_they_see_no_user(make_cluster, tmp_path):
    cluster = make_cluster(1, with_keys=True).start()
    with tracing(cluster, tmp_path, "--disk") as wait_for:
        credentials = cluster.add_user("shop", "--role", "write")
        text = wait_for(r"applies block \d+  \w+ \\xffpaxledger/user/… \(hidden\)")
    assert "writes accept" in text
    assert "shop" not in text

    run = subprocess.run(
        [COMMAND, "trace", "-f", credentials], capture_output=True, text=True, timeout=scaled(20)
    )
    assert (run.returncode, run.stdout) == (6, "")
    assert "which is for administrators" in run.stderr


def test_it_fails_if_no_node_answers(make_cluster):
    run = make_cluster().command("trace")
    assert (run.returncode, run.stdout) == (4, "")
    assert "no node answers" in run.stderr


def test_it_takes_the_names_of_nodes_that_fault_takes(cluster):
    leader = cluster.leader()
    assert cluster.json("trace", "--node", "leader", "--limit", 1)["node"] == leader.id
    assert cluster.json("trace", "--node", "follower", "--limit", 1)["node"] != leader.id
    assert "invalid node 'boss'" in cluster.command("trace", "--node", "boss").stderr


@pytest.mark.parametrize("command", ["up", "restart"])
def test_a_log_level_for_a_command_points_to_the_trace(make_cluster, command):
    run = make_cluster().command(command, "--log-level", "trace")
    assert run.returncode == 2
    assert "`paxledgerd`" in run.stderr and "`paxledger trace`" in run.stderr


def test_a_node_refuses_to_log_heartbeats_without_a_trace(make_cluster):
    node = make_cluster(1).node(1).start("--log-heartbeats")
    assert node.wait_exit() == 64
    assert "--log-heartbeats needs --log-level trace" in node.log_text()
