"""What `paxledger up` has started comes back after a crash, and stays down if a command ends it."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any

import pytest

import paxledger
from cluster import COMMAND, ROOT, Cluster
from cluster_fixtures import MakeCluster
from etcd_front import Gateway, require_front
from mirrors import Mirror
from supervised import crash, pid_of, runs, supervisor_of
from waiting import scaled, wait_until
from zeromq_probe import publish


def restarts(cluster: Cluster) -> dict[str, Any]:
    return {each["process"]: each for each in cluster.verdict()["restarts"]}


def add_zeromq(cluster: Cluster) -> str:
    address = f"tcp://127.0.0.1:{cluster.take_port()}"
    section = f"history: 7d\nzeromq: [{{topic: t, bind: '{address}'}}]\n"
    cluster.config.write_text(cluster.config.read_text() + section)
    return address


@pytest.mark.quick
def test_a_crashed_node_and_front_return_with_the_settings_that_they_had(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(1)
    address = add_zeromq(cluster)
    cluster.json("up")
    text = cluster.config.read_text()
    cluster.config.write_text(text + "mistake: 1\n")
    for name in ("zeromq", "node-1"):
        crash(cluster.data_dir / f"{name}.pid")
        assert publish(address, name.encode())
    cluster.config.write_text(text.replace("topic: t", "topic: u"))
    assert "`zeromq` cannot count yet" in cluster.command("status").stderr, (
        "the records still count"
    )
    cluster.config.write_text(text)

    assert {name: each["count"] for name, each in restarts(cluster).items()} == {
        "node-1": 1,
        "zeromq": 1,
    }
    said = cluster.command("status").stdout
    assert re.search(r"the ZeroMQ front: 1 restart; .* with signal 9", said), said
    assert "crashing" not in said
    assert "supervisor: process" in (cluster.data_dir / "node-1.log").read_text()
    files = list(cluster.data_dir.glob("*.pid"))
    processes = [*map(pid_of, files), *map(supervisor_of, files)]
    cluster.json("down")
    assert len(processes) == 4 and not any(map(runs, processes))


def test_a_crashed_etcd_front_and_mirror_return(make_cluster: MakeCluster, tmp_path: Path) -> None:
    require_front()
    source = make_cluster(1)
    front = Gateway(source.take_port())
    text = source.config.read_text().replace("{id: 1,", f"{{id: 1, etcd: '{front.address}',")
    source.config.write_text(text)
    source.json("up")
    front.call("kv/put", key=b"k", value=b"before")
    with Mirror(tmp_path / "mirror") as mirror:
        mirror.prepare(front.url)
        mirror.run("up")
        crash(source.data_dir / "etcd-1.pid")
        crash(mirror.folder / "data/mirror.pid")
        wait_until("the front is healthy", front.healthy)
        mirror.wait_for(front.call("kv/put", key=b"k", value=b"after")["header"]["revision"])
        assert "the mirror: 1 restart" in mirror.run("status")
    assert "the etcd front of node 1: 1 restart" in source.command("status").stdout


def test_a_node_that_keeps_crashing_needs_attention(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.json("up")
    for _ in range(3):
        crash(cluster.data_dir / "node-1.pid")
    cluster.wait_serving(cluster.nodes)
    (problem,) = [each for each in cluster.verdict()["attention"] if each["kind"] == "crashing"]
    assert problem["node"] == 1 and "signal 9" in problem["text"]
    with paxledger.Cluster(cluster.config) as python:
        assert "keeps crashing" in python.status().summary

    supervisor = supervisor_of(cluster.data_dir / "node-1.pid")
    os.kill(cluster.daemons()[1], signal.SIGKILL)
    assert cluster.json("down") == {"stopped": 1}
    assert not runs(supervisor) and cluster.verdict()["nodes"][0]["process"] == "stopped"


@pytest.mark.parametrize("has_crashed", [False, True], ids=["running", "crashed"])
@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("fault kill 1", "node-1"),
        ("fault stop 1", "node-1"),
        ("fault kill zeromq", "zeromq"),
        ("fault stop zeromq", "zeromq"),
        ("down", "zeromq"),
    ],
)
def test_what_a_command_ends_stays_down(
    make_cluster: MakeCluster, command: str, name: str, has_crashed: bool
) -> None:
    cluster = make_cluster(1)
    address = add_zeromq(cluster)
    cluster.json("up")
    file = cluster.data_dir / f"{name}.pid"
    pid, supervisor = pid_of(file), supervisor_of(file)
    if has_crashed:
        os.kill(supervisor, signal.SIGSTOP)  # So the restart is due when the command comes.
        os.kill(pid, signal.SIGKILL)
        wait_until("the restart is due", lambda: restarts(cluster)[name]["waiting"])
    cluster.json(*command.split())
    assert not runs(supervisor) and not runs(pid)
    assert not file.exists() or pid_of(file) == pid

    cluster.json(*(["up"] if command == "down" else ["fault", "heal"]))
    assert publish(address, b"again") and restarts(cluster)[name]["supervised"]


def test_up_during_the_pause_leaves_one_process(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.json("up")
    file = cluster.data_dir / "node-1.pid"
    supervisor = supervisor_of(file)
    os.kill(supervisor, signal.SIGSTOP)
    os.kill(pid_of(file), signal.SIGKILL)
    wait_until("the restart is due", lambda: restarts(cluster)["node-1"]["waiting"])
    cluster.json("up")
    assert not runs(supervisor) and runs(supervisor_of(file))


def test_a_restarted_node_has_the_faults_that_its_links_have_now(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(2, fault_injection=True)
    cluster.json("up")
    file = cluster.data_dir / "node-1.pid"
    for command, has_fault in (("fault cut 1 2", True), ("fault heal", False)):
        cluster.json(*command.split())
        flags = Path(f"/proc/{crash(file)}/cmdline").read_text().split("\0")
        assert ("--fault" in flags) == has_fault and "--initialise" not in flags
        wait_until("it answers", cluster.node(1).status)


def test_a_node_whose_data_is_gone_stays_down(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.json("up")
    file = cluster.data_dir / "node-1.pid"
    pid, supervisor = pid_of(file), supervisor_of(file)
    shutil.rmtree(cluster.node(1).directory.rename(cluster.root / "deleted"))
    os.kill(pid, signal.SIGKILL)
    wait_until("the supervisor gives up", lambda: not runs(supervisor))
    assert pid_of(file) == pid and not (cluster.node(1).directory / "identity").exists()


def test_a_deleted_data_folder_ends_the_supervisor_but_not_the_node(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(1)
    cluster.json("up")
    file = cluster.data_dir / "node-1.pid"
    pid, supervisor = pid_of(file), supervisor_of(file)
    shutil.rmtree(cluster.data_dir.rename(cluster.root / "deleted"))
    try:
        wait_until("the supervisor has ended", lambda: not runs(supervisor))
        assert runs(pid), "it has the last copy of the data"
    finally:
        cluster.json("down", "--accept-data-loss")


def test_a_copy_of_the_folder_does_not_reach_the_supervisor(make_cluster: MakeCluster) -> None:
    cluster, copy = make_cluster(1), make_cluster(1)
    cluster.json("up")
    copy.data_dir.mkdir(exist_ok=True)
    shutil.copy(cluster.data_dir / "node-1.pid", copy.data_dir)
    assert copy.json("down") == {"stopped": 0}
    assert runs(supervisor_of(cluster.data_dir / "node-1.pid"))
    (copy.data_dir / "node-1.pid").unlink()


def test_python_restarts_nothing() -> None:
    with paxledger.Cluster(nodes=1, zeromq=[{"topic": "t"}]) as cluster:
        files = list(Path(cluster.file).parent.glob("data/*.pid"))
        assert [supervisor_of(file) for file in files] == [0, 0]


@pytest.mark.parametrize(
    ("unit", "name"),
    [("", "node-1"), ("-etcd", "etcd-1"), ("-mirror", "mirror"), ("-zeromq", "zeromq")],
)
def test_the_exit_codes_that_need_a_person_are_those_of_the_unit(
    tmp_path: Path, unit: str, name: str
) -> None:
    text = (ROOT / f"deploy/systemd/paxledger{unit}.service").read_text()
    (listed,) = re.findall(r"^RestartPreventExitStatus=(.+)", text, re.M)

    def start(code: int) -> subprocess.Popen[bytes]:
        folder = tmp_path / str(code)
        (folder / name).mkdir(parents=True)
        (folder / name / "identity").touch()
        script = f"[ -e first ] && exec touch second; touch first; exit {code}"
        command = [COMMAND, "--supervise", folder / f"{name}.pid", "", "/bin/sh", "-c", script]
        return subprocess.Popen(command, cwd=folder)

    supervisors = {code: start(code) for code in (*range(9), 64, 65, 69, 74, 78)}
    assert {each.wait(scaled(30)) for each in supervisors.values()} == {0}
    final = {code for code in supervisors if not (tmp_path / f"{code}/second").exists()}
    assert final == {0, *map(int, listed.split())}
