"""A thread that hangs shows in every view of the cluster, and stops as little else as possible."""

from __future__ import annotations

import contextlib
import itertools
import os
import re
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

import paxledger
from cluster import Cluster, Node, strace
from cluster_fixtures import MakeCluster
from commands.test_status import wait_verdict
from console import OpenConsole
from etcd_front import Front, require_front
from recovery.test_snapshots import LIMITS, PRUNING, fill
from waiting import scaled, wait_until

FIRST = f"{1:020}"
ALWAYS_RUNNING = ["blocks", "compressor", "disk guard", "history", "http", "log", "log preparer"]
ALWAYS_RUNNING += ["messages", "scrub", "signer", "snapshots", "stderr"]


@pytest.fixture
def journal(tmp_path: Path) -> Iterator[tuple[list[str], int]]:
    """A wrapper that sends stderr into a full pipe, and the descriptor that can read that."""
    path = tmp_path / "journal"
    os.mkfifo(path)
    descriptor = os.open(path, os.O_RDWR | os.O_NONBLOCK)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(descriptor, b"\n" * 4096)
    yield ["sh", "-c", f'exec "$@" 2>"{path}"', "sh"], descriptor
    os.close(descriptor)


@contextlib.contextmanager
def hanging(node: Node, file: str) -> Iterator[None]:
    """Restarts the node. Its syncs of this file hang until the block ends."""
    assert node.stop() == 0
    trace = node.log_file.with_suffix(".trace")
    node.start(wrapper=strace(node, "fdatasync:delay_enter=600s", trace, file)).wait_ready()
    tracer = re.search(r"TracerPid:\s*([1-9]\d*)", Path(f"/proc/{node.pid}/status").read_text())
    assert tracer
    try:
        yield
    finally:
        os.kill(int(tracer[1]), signal.SIGKILL)


def hang_archive(make_cluster: MakeCluster) -> tuple[Cluster, Path]:
    """Returns a cluster whose archive hangs, and the named pipe that makes it hang."""
    cluster = make_cluster(1, settings=PRUNING + "archive_dir: old\n").start()
    pipe = cluster.root / f"old/node-1/{FIRST}.blocks"
    pipe.parent.mkdir(parents=True)
    os.mkfifo(pipe)
    client, node = cluster.client(), cluster.node(1)
    wait_until(
        "the archive hangs",
        lambda: (
            client.put(b"k", os.urandom(200_000)).ok
            and node.metric("thread_wait_seconds", thread="archive") > 0.5
        ),
        60,
    )
    return cluster, pipe


def expect_stalled(cluster: Cluster, node: Node, thread: str) -> None:
    wait_until(f"{thread} stalls", lambda: node.metric("thread_stalled", thread=thread) == 1, 60)
    assert node.metric("thread_stalled") == 1
    text = f"thread `{thread}` stalled"
    assert f"{text} for" in wait_verdict(cluster, f"node {node.id}: {text}")[node.id]
    problem = {"kind": "thread_stalled", "node": node.id, "text": text}
    assert problem in paxledger.Cluster(cluster.config).status().attention


@pytest.mark.quick
def test_every_thread_is_watched_and_waits_for_nothing_while_idle(
    make_cluster: MakeCluster,
) -> None:
    node = make_cluster(1, settings=LIMITS).start().node(1)

    def waits() -> dict[str, float]:
        found = re.findall(r'thread_wait_seconds{thread="(.+)"} (.+)', node.http("/metrics")[1])
        return {name: float(seconds) for name, seconds in found}

    assert list(waits()) == ALWAYS_RUNNING
    wait_until("all are idle", lambda: [name for name, time in waits().items() if time] == ["http"])


@pytest.mark.quick
def test_a_hung_archive_does_not_delay_a_stop(make_cluster: MakeCluster) -> None:
    cluster, _ = hang_archive(make_cluster)
    node = cluster.node(1)
    os.kill(node.pid, signal.SIGTERM)
    assert node.wait_exit(5) == 0
    assert "stopped at height" in node.log_text()
    assert node.files(f"blocks/{FIRST}.blocks")


def test_prune_does_not_claim_that_a_hung_archive_has_the_blocks(make_cluster: MakeCluster) -> None:
    cluster, _ = hang_archive(make_cluster)
    run = cluster.command("prune", "--before", "now", "--yes", "--timeout", "3s")
    assert run.returncode == 8
    assert "node 1 has yet to move its blocks to the archive" in run.stdout, run.stderr


@pytest.mark.long
def test_a_hung_archive_needs_attention_and_snapshots_go_on(
    make_cluster: MakeCluster, open_console: OpenConsole
) -> None:
    cluster, pipe = hang_archive(make_cluster)
    node = cluster.node(1)
    fill(cluster)  # It waits for two new snapshots.
    wait_until("old snapshots are removed", lambda: len(node.files("snapshots/*")) == 2, 30)
    expect_stalled(cluster, node, "archive")
    assert "the archive does not answer" in node.status()["pruning_error"]
    open_console(cluster).events().wait(
        "health", lambda event: "`archive`" in str(event["warning"])
    )

    other_end = os.open(pipe, os.O_RDWR)
    pipe.unlink()
    os.close(other_end)
    wait_until("it archives", lambda: not node.files(f"blocks/{FIRST}.blocks"), 30)
    assert pipe.is_file()
    wait_verdict(cluster, "Nothing needs attention.")


@pytest.mark.long
def test_a_hung_chore_needs_attention_until_it_continues(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1, settings=LIMITS).start()
    node, client = cluster.node(1), cluster.client()
    with hanging(node, "log/spare.new"):
        wait_until(
            "the next segment of the log is due",
            lambda: (
                client.put(b"k", os.urandom(200_000)).ok
                and node.metric("thread_wait_seconds", thread="log preparer") > 1
            ),
            60,
        )
        expect_stalled(cluster, node, "log preparer")
    wait_verdict(cluster, "Nothing needs attention.")


def test_a_node_works_and_stops_while_nobody_reads_its_log(
    make_cluster: MakeCluster, journal
) -> None:
    cluster = make_cluster(1, settings=LIMITS).start()
    node = cluster.node(1)
    assert node.stop() == 0
    node.start(wrapper=journal[0]).wait_ready()
    fill(cluster)
    assert cluster.command("history", "large/0").returncode == 0
    assert node.metric("thread_wait_seconds", thread="stderr") > 0
    assert node.stop() == 0


@pytest.mark.long
def test_an_unread_log_needs_attention_and_says_how_many_lines_it_lacks(
    make_cluster: MakeCluster, journal
) -> None:
    wrapper, descriptor = journal
    cluster = make_cluster(1).start()
    node = cluster.node(1)
    assert node.stop() == 0
    node.start(wrapper=wrapper).wait_ready()
    client = node.client()
    for _ in range(5000):  # Each of these is logged.
        assert client.admin("fault", '{"heal": true}').ok
    dropped = int(node.metric("dropped_log_lines_total"))
    assert 0 < dropped < 5000
    expect_stalled(cluster, node, "stderr")

    text = bytearray()

    def has_note() -> object:
        text.extend(os.read(descriptor, 1 << 20))
        return re.search(rb"dropped (\d+) log lines", text)

    assert int(wait_until("it notes the gap", has_note)[1]) >= dropped
    wait_verdict(cluster, "Nothing needs attention.")


def test_a_front_serves_and_stops_while_nobody_reads_its_log(
    make_cluster: MakeCluster, journal
) -> None:
    require_front()
    cluster = make_cluster(1).start()
    with contextlib.closing(Front(cluster)) as front:
        front.arguments[:0] = journal[0]
        front.start()
        front.call("kv/put", key=b"k", value=b"v")
        assert "\npaxledger_dropped_log_lines_total 0\n" in front.http("/metrics")[1]
        # A second one finds the port taken, and cannot say so.
        second = subprocess.Popen(list(map(str, front.arguments)))
        try:
            assert second.wait(scaled(20)) > 0
        finally:
            second.kill()
            second.wait()
        assert front.stop() == 0


@pytest.mark.long
def test_reads_of_the_past_leave_a_node_whose_index_write_hangs(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(settings=LIMITS).start()
    node = cluster.node(1)
    with hanging(node, f"history/{FIRST}.history.new"):
        writer = cluster.client(cluster.node(2))
        assert writer.put(b"config", b"good").ok
        wait_until(
            "the index is written",
            lambda: writer.put(b"k", os.urandom(100_000)).ok and node.files("history/*.new"),
            30,
        )
        for _ in range(40):  # After these, a watch finds the first change only on disk.
            assert writer.put(b"k", bytes(1_000_000)).ok

        def read_all() -> None:
            """Each read has a new client, which begins at node 1."""
            for read in (lambda db: db.history("config"), lambda db: db.watch("config", after=0)):
                with paxledger.Client(cluster.endpoints, timeout=scaled(20), balance=False) as db:
                    assert [each.value for each in itertools.islice(read(db), 1)] == [b"good"]
            assert cluster.command("log", "--from", 1, "--to", 1).returncode == 0

        read_all()
        node.wait_status("its disk counts as stalled", lambda status: status["disk_stalled"])
        read_all()
        refused = cluster.command("history", "config", "--node", 1, "--timeout", "1s")
        assert "the disk of this node is stalled" in refused.stderr
        assert node.metric("client_requests") == 0
        wait_verdict(cluster, "Needs attention: node 1: disk stalled.")
    wait_verdict(cluster, "Nothing needs attention.")
    assert cluster.command("history", "config", "--node", 1).returncode == 0
