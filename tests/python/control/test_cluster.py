"""Starting and stopping the nodes of a `Cluster`, and who stops them if nobody does."""

from __future__ import annotations

import contextlib
import gc
import os
import signal
import socket
import subprocess
import threading
import time
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from client_fixtures import finish_script, start_script
from lab_cluster import _three, lab_cluster

from cluster_fixtures import MakeCluster
from paxledger import Client, errors
from paxledger.cluster.local import Cluster
from paxledger.programs import find_program
from waiting import scaled, wait_until

__all__ = ["_three", "lab_cluster"]


def alive(pid: int | None) -> bool:
    with contextlib.suppress(OSError):
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    return False


def pids(cluster: Cluster) -> list[int | None]:
    return [node.pid for node in cluster.status()]


def states(cluster: Cluster) -> list[str]:
    return [node.state for node in cluster.status()]


@pytest.mark.quick
def test_a_with_block_removes_processes_files_and_clients() -> None:
    with Cluster(nodes=2) as cluster:
        db = cluster.client()
        db.put("k", "v")
        folder, processes = Path(cluster.file).parent, pids(cluster)
        assert folder.is_dir() and all(map(alive, processes))
    assert not folder.exists() and not any(map(alive, processes))
    assert db.closed and "closed" in repr(cluster)
    cluster.close()
    for call in (cluster.start, cluster.status, cluster.client, cluster.faults):
        with pytest.raises(errors.ClosedError):
            call()


def test_a_named_directory_stays_and_can_be_opened_again(tmp_path: Path) -> None:
    with pytest.raises(errors.ConfigurationError, match="work_bits"):
        Cluster(nodes=1, directory=tmp_path / "mine", work_bits=-1)
    with Cluster(nodes=1, directory=tmp_path / "mine") as cluster:
        cluster.client().put("k", "v")
    with Cluster(cluster.file) as again:
        assert again.client().get("k") == b"v"
    with pytest.raises(errors.BadRequest, match=r"exists; open it with"):
        Cluster(nodes=1, directory=tmp_path / "mine")


def test_a_node_that_lost_its_disk_fetches_everything(lab_cluster: Cluster) -> None:
    lab_cluster.client().put("k", "v")
    with pytest.raises(errors.BadRequest, match="node 3 is running"):
        lab_cluster.wipe(3)
    lab_cluster.stop(3)
    with pytest.raises(errors.BadRequest, match="node 3 is stopped"):
        lab_cluster.kv(3)
    lab_cluster.wipe(3)
    lab_cluster.start(3)
    assert lab_cluster.in_sync(timeout=scaled(10))
    assert lab_cluster.kv(3)["k"] == b"v"


def test_voters_are_added_and_removed(lab_cluster: Cluster) -> None:
    leader = lab_cluster.wait_for_leader()
    spare = leader % 3 + 1
    lab_cluster.remove_voter(spare)
    lab_cluster.remove_voter("leader")
    assert len(lab_cluster.status().voters) == 1
    assert not lab_cluster.node(spare).votes and lab_cluster.in_sync(timeout=scaled(10))
    with lab_cluster.pause(spare):
        time.sleep(scaled(1))  # until the leader has noticed
        with pytest.raises(errors.NoQuorum, match=f"node {spare} cannot be reached"):
            lab_cluster.add_voter(spare, timeout=0.1)
    for node in lab_cluster.ids:
        lab_cluster.add_voter(node, timeout=scaled(10))
    assert lab_cluster.status().voters == (1, 2, 3)


def test_a_machine_of_a_cluster_with_keys(make_cluster: MakeCluster) -> None:
    machines = make_cluster(with_keys=True).start()
    credentials = machines.root / "alice.credentials"
    credentials.touch(0o600)
    credentials.write_text(machines.command("user", "add", "alice").stdout)
    with Client(str(credentials)) as db:
        assert db.get("absent") is None
    for node in machines.nodes[1:]:
        Path(f"{node.directory}.key").unlink()  # as on the machine of node 1
    cluster = Cluster(machines.config)
    assert cluster.in_sync(timeout=scaled(10))
    cluster.client().put("k", "v")
    assert cluster.kv(2)["k"] == b"v"
    with cluster.isolate(1):
        assert cluster.wait_for_leader(other_than=1) in (2, 3)
    cluster.remove_voter(3)
    machines.node(3).stop()
    assert [(node.state, node.votes) for node in cluster.status()] == [
        ("running", True),
        ("running", True),
        ("elsewhere", False),
    ]
    with pytest.raises(errors.ConfigurationError, match="node 2 is on another machine"):
        cluster.kill(2)


def test_a_node_that_cannot_start_is_an_error_with_the_end_of_its_log() -> None:
    cluster = Cluster(nodes=1)
    port = int(cluster.node(1).endpoint.rsplit(":", 1)[1])
    with socket.socket() as taken:
        taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        taken.bind(("127.0.0.1", port))
        taken.listen()
        with pytest.raises(errors.ProcessError, match=f"(?s)node 1 .*127.0.0.1:{port}"), cluster:
            pass
    assert cluster.closed


def test_without_a_majority_there_is_no_leader(lab_cluster: Cluster) -> None:
    with lab_cluster.kill(1), lab_cluster.kill(2), pytest.raises(errors.NoQuorum, match="stopped"):
        lab_cluster.wait_for_leader(0.3)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_fork_can_neither_use_nor_end_a_cluster(lab_cluster: Cluster) -> None:
    child = os.fork()
    if child == 0:
        with contextlib.suppress(errors.ForkedError):
            lab_cluster.status()
            os._exit(1)
        lab_cluster.close()
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0
    assert states(lab_cluster) == ["running"] * 3


# ---- interrupted

STUBBORN = """#!/bin/bash
exec -a paxledgerd bash -c 'trap "" TERM; exec 9<> <(:); while :; do read -t 60 -u 9; done' x "$@"
"""


def test_ctrl_c_ends_every_wait_and_close_still_ends_the_node(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The node never answers, and ignores SIGTERM."""
    daemon = tmp_path / "paxledgerd"
    daemon.write_text(STUBBORN)
    daemon.chmod(0o755)
    monkeypatch.setenv("PAXLEDGER_BIN_DIR", str(tmp_path))
    cluster = Cluster(nodes=1)
    previous = signal.signal(signal.SIGALRM, signal.default_int_handler)
    try:
        for wait in (cluster.start, cluster.stop, cluster.heal, cluster.close):
            signal.setitimer(signal.ITIMER_REAL, 0.3)
            with pytest.raises(KeyboardInterrupt):
                wait()
    finally:
        signal.signal(signal.SIGALRM, previous)
    assert cluster.closed and not Path(cluster.file).exists()


def test_close_ends_a_start_in_another_thread() -> None:
    cluster = Cluster(nodes=3).start()
    cluster.partition([1], [2], [3])
    cluster.kill(3)
    raised: list[BaseException] = []

    def start() -> None:
        try:
            cluster.start(timeout=300)
        except errors.Error as error:
            raised.append(error)

    thread = threading.Thread(target=start)
    thread.start()
    wait_until("the other thread starts a node", lambda: cluster.node(3).state == "running")
    processes = pids(cluster)
    cluster.close()
    thread.join()
    assert [type(each) for each in raised] == [errors.ClosedError]
    assert not any(map(alive, processes))


# ---- never closed


def test_a_cluster_that_is_garbage_ends_with_a_warning() -> None:
    cluster = Cluster(nodes=1).start()
    (pid,) = pids(cluster)
    with pytest.warns(ResourceWarning, match=r"'local' was never closed.*\[1\]"):
        del cluster
    assert not alive(pid)


@pytest.mark.parametrize("is_in_cycle", [False, True])
def test_a_second_cluster_of_a_file_takes_the_nodes_over(is_in_cycle: bool) -> None:
    cluster = Cluster(nodes=1).start()
    (pid,) = pids(cluster)
    for _ in range(2):
        vars(cluster)["itself"] = cluster if is_in_cycle else None
        cluster = Cluster(cluster.file).start()
        gc.collect()
        assert pids(cluster) == [pid] and cluster.client().put("k", "v")
    cluster.close()
    assert not alive(pid) and not Path(cluster.file).exists()


@pytest.mark.parametrize("use", [Cluster.client, Cluster.async_client, lambda it: it.pause(1)])
def test_a_cluster_runs_as_long_as_a_client_or_a_fault_is_used(
    use: Callable[[Cluster], object],
) -> None:
    cluster = Cluster(nodes=1).start()
    (pid,) = pids(cluster)
    kept = use(cluster)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        del cluster
        gc.collect()
    assert alive(pid)
    with pytest.warns(ResourceWarning):
        del kept
        gc.collect()
    assert not alive(pid)


def test_the_end_of_the_interpreter_stops_the_nodes(tmp_path: Path) -> None:
    source = (
        "from paxledger import Cluster; cluster = Cluster(nodes=1).start(); print(cluster.file)"
    )
    process = start_script(tmp_path, source, flags=("-W", "error", "-X", "dev"))
    assert not Path(finish_script(process).strip()).parent.exists()


KILLED = """
import sys, threading
from paxledger import Client, Cluster
cluster = Cluster(nodes=2)
starting = threading.Thread(target=cluster.start)
starting.start()
starting.join()  # the nodes outlive the thread that started them
print(cluster.file, *[node.pid for node in cluster.status()], flush=True)
sys.stdin.read()
"""


def test_nodes_die_with_a_killed_interpreter(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    process = start_script(tmp_path, KILLED, environment={**os.environ, "TMPDIR": str(tmp_path)})
    assert process.stdout is not None
    file, *nodes = process.stdout.readline().split()
    process.kill()
    process.communicate()
    wait_until("no node is left", lambda: not any(alive(int(pid)) for pid in nodes))

    def are_removed_by_the_next_cluster() -> bool:
        Cluster(nodes=1).close()
        return not Path(file).exists()

    wait_until("its files are removed", are_removed_by_the_next_cluster)


# ---- clusters that ran before


@pytest.fixture
def running(tmp_path: Path) -> Iterator[str]:
    """The file of a cluster that `paxledger up` started."""
    holder_of_ports = Cluster(nodes=3, directory=tmp_path / "cluster")
    file = holder_of_ports.file
    for word in ("up", "down"):
        subprocess.run([find_program("paxledger"), word, "-f", file], check=True, timeout=60)
        if word == "up":
            yield file


def test_a_cluster_that_ran_before_continues_to_run(running: str) -> None:
    with Cluster(running) as guest:
        guest.restart(1)
        guest.kill(2)
        guest.heal()
        processes = pids(guest)
    assert all(map(alive, processes))
    guest = Cluster(running).start()
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        del guest
    assert all(map(alive, processes))
