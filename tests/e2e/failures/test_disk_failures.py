"""Failing disks, and directories and ports that are taken: clear last words, and a way back."""

from __future__ import annotations

import itertools
import json
import os
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

import paxledger
from cluster import COMMAND, Cluster, Node, strace, wait_log
from cluster_fixtures import SMALL_FILES, MakeCluster
from load import Load, check_kept
from namespaces import require_namespaces
from plain_client import OVERLOADED, REPAIRING
from waiting import scaled, wait_until

REFUSED = 65
UNAVAILABLE = 69
DISK_FAILED = 74


def without_reserve(settings: str) -> str:
    """Returns settings that have `limits`, with which the nodes may fill their disks."""
    return settings.replace("limits: {", "limits: {disk_reserve: 0, ")


NO_RESERVE = without_reserve(SMALL_FILES)


def test_a_failing_disk_ends_the_node_with_clear_words_and_not_the_cluster(
    cluster: Cluster, tmp_path: Path
) -> None:
    node = cluster.leader()
    with Load(cluster, writers=2) as load:
        load.wait_progress(100)
        assert node.stop() == 0
        failing = strace(node, "fdatasync:error=EIO:when=60+", tmp_path / "strace.log")
        node.start(wrapper=failing)
        assert node.wait_exit(60) == DISK_FAILED
        assert "Input/output error" in node.log_text()
        assert str(node.directory) in node.log_text(), "it names the file"
        load.wait_progress(200)
        node.start()  # the cause is gone
        cluster.wait_serving([node])
        load.wait_progress(100)
    check_kept(cluster, load.promise)


FIRST_BLOCK_FILE = "blocks/00000000000000000001.blocks"


@pytest.mark.quick
def test_a_read_that_fails_for_lack_of_memory_is_refused_and_starts_no_repair(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    cluster = make_cluster()
    for node in cluster.nodes:
        unreadable = strace(node, "pread64:error=ENOMEM", tmp_path / "strace.log", FIRST_BLOCK_FILE)
        node.start("--initialise", wrapper=unreadable)
    leader = cluster.leader()
    cluster.wait_serving([leader])  # a node that missed the first block cannot get it from anybody
    client = leader.client()
    assert client.put(b"k", b"v").ok
    ballot = leader.status()["ballot"]
    refused = client.chain(1)
    assert refused.code == REPAIRING and "Cannot allocate memory" in refused.message
    assert client.get(b"k").value == b"v"
    assert leader.metric("repairs_total") == 0 and not leader.status()["holes"]
    assert leader.status()["ballot"] == ballot, "it leads as before"


def test_a_node_with_an_unreadable_old_block_file_fetches_it_from_its_peers(
    cluster: Cluster, tmp_path: Path
) -> None:
    client = cluster.client()
    for number in range(4):
        assert client.put(b"large/%d" % number, bytes(600_000)).ok
    cluster.wait_same_heads()
    node = cluster.others(cluster.leader())[0]
    assert node.stop() == 0
    unreadable = strace(node, "pread64:error=EIO", tmp_path / "strace.log", FIRST_BLOCK_FILE)
    node.start(wrapper=unreadable)
    cluster.wait_serving([node])
    cluster.wait_same_heads()
    assert "Input/output error" in node.log_text()


class SmallDisk:
    """A tmpfs in a mount namespace of its own, which a user without rights can make too.

    Only what is executed by `inside` sees it. The namespace lives as long as its holder.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        folder.mkdir()
        ready = 'mount -t tmpfs -o size=48m tmpfs "$0" && echo mounted && exec sleep infinity'
        self._holder = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "unshare", "-rm", "sh", "-c", ready, str(folder)],
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        assert self._holder.stdout is not None
        self.mounted = self._holder.stdout.readline() == b"mounted\n"

    @property
    def inside(self) -> list[str]:
        """A wrapper that executes a command where the disk is."""
        return ["nsenter", "-t", str(self._holder.pid), "-U", "-m", "--preserve-credentials"]

    def run(self, *command: str) -> None:
        subprocess.run([*self.inside, *command], check=True)

    def hold(self, node: Node) -> None:
        """Puts the directory of a node that was never started on this disk."""
        node.directory.parent.mkdir(exist_ok=True)
        directory = self.folder / node.directory.name
        self.run("mkdir", str(directory))
        node.directory.symlink_to(directory)

    def fill(self) -> None:
        self.run("sh", "-c", 'yes > "$0"/filler 2> /dev/null; true', str(self.folder))

    def fill_nearly(self) -> None:
        """Leaves room for the small blocks that come before a large one, such as a session's."""
        self.fill()
        self.run("truncate", "--size=-32K", str(self.folder / "filler"))

    def make_read_only(self) -> None:
        self.run("mount", "--options-mode", "ignore", "-o", "remount,ro", str(self.folder))

    def command(self, cluster: Cluster, *arguments: object) -> subprocess.CompletedProcess[str]:
        """Runs the command line, with its home and its temporary files on this disk."""
        places = [f"{name}={self.folder}" for name in ("HOME", "TMPDIR", "XDG_STATE_HOME")]
        command = [*self.inside, "env", *places, COMMAND, *map(str, arguments)]
        return subprocess.run(
            [*command, "-f", cluster.config], capture_output=True, text=True, timeout=scaled(60)
        )

    def grow(self, size: str = "512m") -> None:
        # Its other options name a user whom the namespace does not know; they stay as they are.
        keep = ["--options-mode", "ignore"]
        self.run("mount", *keep, "-o", f"remount,size={size}", str(self.folder))

    def close(self) -> None:
        self._holder.kill()
        self._holder.communicate()


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[SmallDisk]:
    require_namespaces()
    disk = SmallDisk(tmp_path / "small disk")
    try:
        assert disk.mounted
        yield disk
    finally:
        disk.close()


def test_a_node_with_a_full_disk_serves_on_and_recovers_by_itself(
    make_cluster: MakeCluster, small_disk: SmallDisk, make_front
) -> None:
    cluster = make_cluster(settings=NO_RESERVE)
    node = cluster.node(3)
    small_disk.hold(node)
    for each in cluster.nodes:
        each.start("--initialise", wrapper=small_disk.inside if each is node else ())
    cluster.wait_serving()
    with Load(cluster, writers=1) as load:
        load.wait_progress(50)
        client = cluster.client(cluster.others(node)[0])
        for number in range(60):
            key, value = f"large/{number}".encode(), os.urandom(1_000_000)
            assert client.put(key, value, deadline=10).ok
            load.promise.values[key] = value
            load.promise.changes += 1
        wait_log(node, "disk full: ")
        load.wait_progress(50)
        cluster.wait_serving([node])
        assert cluster.leader() is not node, "a node with room leads"
        node.wait_status("has no room", lambda status: status["disk_full"])
        front = make_front(cluster, "--endpoints", node.endpoint, wait=False)
        said = wait_until("the front answers", lambda: front.call("maintenance/status"))
        assert "errors" not in said, "a majority has room"
        node.kill()
        node.start(wrapper=small_disk.inside)
        cluster.wait_serving([node])
        small_disk.grow()
        wait_log(node, "the disk has room again")
    check_kept(cluster, load.promise)
    cluster.stop()


@pytest.fixture
def on_small_disk(make_cluster: MakeCluster, small_disk: SmallDisk) -> Iterator[Cluster]:
    """One node that `up` has started, with the whole data directory on the small disk."""
    cluster = make_cluster(1, settings=NO_RESERVE)
    cluster.data_dir.symlink_to(small_disk.folder)
    try:
        for command in ("up", "put colour blue", "get colour --verify", "put shape round"):
            run = small_disk.command(cluster, *command.split())
            assert run.returncode == 0, run.stderr
        yield cluster
    finally:
        assert small_disk.command(cluster, "down").returncode == 0


@pytest.mark.long
def test_status_and_prune_name_a_subscriber_on_a_full_disk(
    on_small_disk: Cluster, small_disk: SmallDisk
) -> None:
    def run(command: str) -> subprocess.CompletedProcess[str]:
        return small_disk.command(on_small_disk, *command.split())

    with paxledger.Client(on_small_disk.endpoints) as db:
        topic = db.topic("t")
        topic.retain(count=1)
        topic.add_subscriber("late")
        topic.publish_many([b"1", b"2"])
        small_disk.fill()
        with pytest.raises(paxledger.Error):
            for _ in range(1000):
                topic.publish(os.urandom(500_000))
    (late,) = json.loads(run("status -o json").stdout)["subscribers"]
    assert (late["lag"], late["lag_exact"], late["pruning"]) == (1, False, "unknown")
    plan = run("prune --before now --dry-run")
    assert plan.returncode == 6 and "subscriber late of the topic t" in plan.stderr


def test_up_restart_and_down_manage_a_node_on_a_full_disk(
    on_small_disk: Cluster, small_disk: SmallDisk
) -> None:
    def said(*arguments: str) -> str:
        run = small_disk.command(on_small_disk, *arguments)
        assert run.returncode == 0, run.stderr
        return run.stdout

    def status(*options: str) -> str:
        return small_disk.command(on_small_disk, "status", *options).stdout

    def process() -> tuple[str, int | None]:
        node = json.loads(status("-o", "json"))
        return node["nodes"][0]["process"], node["nodes"][0].get("pid")

    said("down")
    small_disk.run("rm", "-f", str(small_disk.folder / "node-1/log/spare.new"))
    small_disk.fill()
    said("up")
    first = process()
    assert first[0] == "running" and said("get", "colour") == "blue\n"
    wait_until("status tells", lambda: "NO writes" in status())
    assert "node 1: disk full" in status().splitlines()[-1]
    assert json.loads(status("-o", "json"))["takes_writes"] is False
    assert on_small_disk.node(1).metric("disk_full") == 1
    said("up")
    assert process() == first
    said("restart")
    assert process()[0] == "running" and process() != first
    assert said("down") == "stopped 1 node\n"
    assert process() == ("stopped", None)


@pytest.mark.parametrize("trouble", [SmallDisk.fill, SmallDisk.make_read_only])
def test_commands_that_only_read_need_no_writable_disk(
    make_cluster: MakeCluster, small_disk: SmallDisk, trouble
) -> None:
    # The node has room, but the commands see the data directory on the small disk.
    cluster = make_cluster(1).start()
    client = cluster.client()
    assert client.put(b"colour", b"blue").ok
    cluster.json("get", "colour", "--verify")
    small_disk.run("cp", "-a", f"{cluster.data_dir}/.", str(small_disk.folder))
    for number in range(18):  # more than a scan keeps in memory if it has the choice
        assert client.put(b"large/%d" % number, b"v" * 1_000_000).ok
    trouble(small_disk)
    small_disk.run("mount", "--bind", str(small_disk.folder), str(cluster.data_dir))

    def said(command: str) -> subprocess.CompletedProcess[str]:
        run = small_disk.command(cluster, *command.split())
        assert run.returncode == 0, f"{command}: {run.stderr}"
        return run

    for command in ("status", "get colour", "log", "queue", "verify", "fault list", "lost show"):
        said(command)
    for command in ("member list", "member keys", f"verify --data-dir {cluster.data_dir}"):
        said(command)
    for command in ("scan large/ -o json", "scan large/ -o json --verify"):
        keys = [item["key"] for item in json.loads(said(command).stdout)["items"]]
        assert keys == sorted(f"large/{number}" for number in range(18))
    verified = said("get large/0 --verify")
    assert "client.trust" in verified.stderr and len(verified.stdout) == 1_000_001
    exported = cluster.root / "history.jsonl"
    exported.write_text(said("export /dev/stdout").stdout)
    said(f"verify --history {exported}")


def test_nodes_with_full_disks_refuse_writes_and_serve_reads(
    make_cluster: MakeCluster, small_disk: SmallDisk, make_front
) -> None:
    cluster = make_cluster(settings=NO_RESERVE)
    for node in cluster.nodes:
        small_disk.hold(node)
        node.start("--initialise", wrapper=small_disk.inside)
    cluster.wait_serving()
    client = cluster.client()
    assert client.put(b"k", b"v").ok
    numbers = itertools.count()

    def refused() -> bool:
        reply = client.put(b"large/%d" % next(numbers), os.urandom(300_000), deadline=1)
        return reply.code == OVERLOADED and "disks" in reply.message

    wait_until("a write is refused because the disks are full", refused)
    cluster.wait_serving()
    cluster.kill()
    for node in cluster.nodes:
        node.start(wrapper=small_disk.inside)
    cluster.wait_serving()
    wait_until("writes are refused after a restart, too", refused)
    assert client.get(b"k").value == b"v"
    assert cluster.json("backup", cluster.root / "backup")["keys"] > 1
    front = make_front(cluster, wait=False)
    wait_until("a front tells", lambda: "NOSPACE" in front.http("/health")[1])

    small_disk.grow()
    wait_until("writes succeed once there is room", lambda: client.put(b"k", b"new").ok)
    front.wait_healthy()
    cluster.wait_same_heads()
    cluster.stop()


def test_a_lagging_node_gets_blocks_that_no_peer_has_room_for(
    make_cluster: MakeCluster, small_disk: SmallDisk
) -> None:
    cluster = make_cluster(settings=NO_RESERVE)
    *majority, late = cluster.nodes
    for node in majority:
        small_disk.hold(node)
        node.start("--initialise", wrapper=small_disk.inside)
    late.start("--initialise")
    cluster.wait_serving()
    for node in majority:
        wait_log(node, "the cluster has version")
    late.kill()
    cluster.wait_serving(majority)
    client = cluster.client(majority[0])
    assert client.put(b"k", b"old").ok

    small_disk.fill_nearly()
    value = os.urandom(100_000)
    assert client.put(b"k", value).ok, "the log has its space already"
    for node in majority:
        wait_log(node, "disk full: ")
    late.start()
    cluster.wait_serving([late])
    assert cluster.client(late).get(b"k").value == value


def test_a_second_process_on_the_same_directory_is_refused(
    cluster: Cluster, make_cluster: MakeCluster
) -> None:
    other = make_cluster()  # the same name and ids, other ports
    other.data_dir.symlink_to(cluster.data_dir)
    intruder = other.node(1)
    intruder.start()
    assert intruder.wait_exit() == REFUSED
    assert str(cluster.node(1).pid) in intruder.log_text(), "it names the process that is there"
    assert cluster.client(cluster.node(1)).put(b"k", b"v").ok


@pytest.mark.parametrize("door", ["peer", "client", "http"])
def test_a_port_in_use_is_named(make_cluster: MakeCluster, door: str) -> None:
    cluster = make_cluster()
    node = cluster.node(2)
    port = {"peer": node.peer_port, "client": node.client_port, "http": node.http_port}[door]
    with socket.socket() as taken:
        # Connections of an earlier test may linger at this port.
        taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        taken.bind(("127.0.0.1", port))
        taken.listen()
        node.start("--initialise")
        assert node.wait_exit() == UNAVAILABLE
        assert f"127.0.0.1:{port}" in node.log_text()
    for each in cluster.nodes:
        each.start(*([] if each.directory.exists() else ["--initialise"]))
    cluster.wait_serving()
    wait_until("it serves once the port is free", lambda: cluster.client(node).put(b"k", b"v").ok)


def test_the_directory_of_another_node_or_cluster_is_refused(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    cluster.stop()
    one, two = cluster.node(1), cluster.node(2)
    one.directory.rename(cluster.root / "kept")
    two.directory.rename(one.directory)
    one.start()
    assert one.wait_exit() == REFUSED
    assert "node 2" in one.log_text() and "node 1" in one.log_text()

    stranger = make_cluster(name="stranger")
    stranger.data_dir.symlink_to(cluster.data_dir)
    stranger.node(3).start()
    assert stranger.node(3).wait_exit() == REFUSED
    text = stranger.node(3).log_text()
    assert "'e2e'" in text and "'stranger'" in text
    for node in (one, stranger.node(3)):
        node.start("--initialise")
        assert node.wait_exit() == REFUSED, "a new cluster does not begin over an old one"
