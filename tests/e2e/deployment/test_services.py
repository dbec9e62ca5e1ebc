"""Nodes that a service manager runs: what they tell it, and what commands say of them."""

import fcntl
import os
import socket
import time

import pytest

from cluster import strace
from waiting import scaled, wait_until

NO_QUORUM = 4


@pytest.fixture
def systemd(monkeypatch):
    """The socket at which processes of the test notify."""
    name = f"paxledger-test-{os.getpid()}"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(f"\0{name}")
        manager.settimeout(scaled(30))
        monkeypatch.setenv("NOTIFY_SOCKET", f"@{name}")
        yield manager


def messages_before_ready(systemd):
    return list(iter(lambda: systemd.recv(100), b"READY=1"))


def waiting_messages(systemd):
    systemd.sendto(b"end", systemd.getsockname())
    return list(iter(lambda: systemd.recv(100), b"end"))


@pytest.mark.quick
def test_a_node_and_a_front_have_started_before_the_peers(make_cluster, make_front, systemd):
    cluster = make_cluster()
    node = cluster.node(1).start("--initialise")
    messages_before_ready(systemd)
    assert node.http("/readyz")[0] == 503
    front = make_front(cluster, wait=False)
    messages_before_ready(systemd)
    socket.create_connection(("127.0.0.1", front.port)).close()


def test_a_node_that_cannot_listen_has_not_started(make_cluster, systemd):
    node = make_cluster(1).node(1)
    with socket.create_server(("127.0.0.1", node.http_port)):
        assert node.start("--initialise").wait_exit() == 69
    assert b"READY=1" not in waiting_messages(systemd)


def test_a_start_extends_its_timeout_only_while_it_makes_progress(make_cluster, systemd):
    node = make_cluster(1).start().node(1)
    messages_before_ready(systemd)
    node.stop()
    # Opening a pipe without a writer hangs, as a broken disk does.
    (node.directory / "identity").unlink()
    os.mkfifo(node.directory / "identity")
    node.start()
    assert systemd.recv(100) == b"EXTEND_TIMEOUT_USEC=300000000"

    def is_silent():
        time.sleep(1.5)
        return not waiting_messages(systemd)

    wait_until("the hanging node no longer asks for time", is_silent, 20)
    assert node.running
    node.kill()
    node.wipe()


def test_the_nodes_of_up_do_not_speak_for_the_service_that_ran_it(make_cluster, systemd):
    make_cluster(1).json("up")
    assert waiting_messages(systemd) == []


@pytest.mark.quick
def test_no_command_claims_the_node_of_a_service(make_cluster):
    cluster = make_cluster(1).start()
    node = cluster.node(1)
    for command in ("restart", "fault kill 1", "fault pause 1", "fault restart 1"):
        done = cluster.command(*command.split())
        assert done.returncode != 0 and "not `paxledger up`" in done.stderr, command
    up = cluster.command("up")
    assert up.returncode == 0 and "1 of 1 nodes" in up.stdout
    assert "already running" in up.stderr and "started" not in up.stderr
    down = cluster.command("down")
    assert down.returncode == 6 and "not all nodes are stopped" in down.stderr

    node.pause()
    status = cluster.command("status")
    assert "does not answer" in status.stdout and "stopped" not in status.stdout + status.stderr
    assert "a service runs node 1" in cluster.command("recover", "--yes").stderr
    node.kill()
    assert "stopped" in cluster.command("status").stdout


def test_a_short_look_at_the_lock_does_not_keep_a_node_from_starting(make_cluster, tmp_path):
    node = make_cluster(1).start().node(1)
    node.stop()
    log = tmp_path / "strace"
    log.touch()
    with (node.directory / "lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
        node.start(wrapper=strace(node, "flock:delay_exit=100ms", log, "lock"))
        wait_until("the node finds the lock taken", lambda: "EAGAIN" in log.read_text(), 20)
    node.wait_ready()


def test_status_waits_until_every_voter_votes(cluster):
    node = cluster.node(3)
    node.kill()
    seconds = f"{scaled(0.3):g}"
    late = cluster.command("status", "--wait", f"{seconds}s")
    assert late.returncode == NO_QUORUM and f"waited {seconds} s" in late.stderr
    assert "node 3: stopped" in late.stderr

    node.wipe()
    node.start()
    cluster.json("status", "--wait", "50s")
    cluster.node(1).kill()
    cluster.json("put", "a", "1", "--timeout", "30s")
    ask_one = ("status", "--wait", f"{seconds}s", "--endpoint", cluster.node(2).endpoint)
    wait_until("node 2 misses node 1", lambda: "node 1: " in cluster.command(*ask_one).stderr)
