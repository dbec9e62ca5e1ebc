"""A cluster.yaml with a number of nodes, and with sites, from Python and the command line."""

from __future__ import annotations

import json
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import psutil
import pytest

import paxledger
from cluster import COMMAND

WITH_SITES = """
nodes: 3
fault_injection: true
sites:
  east: {nodes: [1, 2], round_trip: {west: 60ms}}
  west: {nodes: [3]}
"""


def command(file, words):
    done = subprocess.run([COMMAND, "-f", file, *words.split()], capture_output=True, text=True)
    return done.stdout or done.stderr


@pytest.mark.quick
def test_a_number_of_nodes_is_a_whole_file_and_keeps_its_ports(tmp_path):
    file, other = tmp_path / "cluster.yaml", tmp_path / "other.yaml"
    file.write_text("nodes: 3\n")
    other.write_text("nodes: 1\ncluster: named\ndata_dir: other\n")

    def endpoints(_):
        nodes = json.loads(command(file, "status -o json --timeout 100ms"))["nodes"]
        return [node["endpoint"] for node in nodes]

    with ThreadPoolExecutor(4) as pool:
        first_readers = list(pool.map(endpoints, range(4)))
    for start in (1, 2):
        with paxledger.Cluster(file) as cluster, paxledger.Cluster(other) as beside:
            assert cluster.client().increment("starts") == start and beside.name == "named"
            assert first_readers == [[node.endpoint for node in cluster.status()]] * 4


def test_a_backup_restores_into_a_file_without_a_name(tmp_path):
    old, new = tmp_path / "old" / "cluster.yaml", tmp_path / "new" / "cluster.yaml"
    for file in (old, new):
        file.parent.mkdir()
        file.write_text("nodes: 1")
    with paxledger.Cluster(old) as cluster:
        cluster.client().put("colour", "blue")
        command(old, f"backup {tmp_path}/all.backup")

    try:
        said = command(new, f"restore {tmp_path}/all.backup")
        assert command(new, "get colour").strip() == "blue", said
    finally:
        command(new, "down")


def test_down_stops_a_node_whose_folder_was_deleted_but_not_one_whose_folder_was_moved(tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text("nodes: 1\n")
    with paxledger.Cluster(file) as cluster:
        pid, db = cluster.node(1).pid, cluster.client()
        db.put("colour", "blue")
        (tmp_path / "data").rename(tmp_path / "moved")
        command(file, "down")
        assert db.get("colour") == b"blue"

        db.close()
        shutil.rmtree(tmp_path / "moved")
        assert "no node was stopped" in command(file, "down")
        insist = [COMMAND, "-f", file, "down", "--accept-data-loss"]
        done = subprocess.run(insist, capture_output=True, text=True)
        assert f"stopped process {pid}, whose files were deleted" in done.stdout + done.stderr
        assert cluster.node(1).state == "stopped"


def test_close_can_be_told_to_stop_a_node_whose_folder_was_deleted(tmp_path):
    file = tmp_path / "project" / "cluster.yaml"
    file.parent.mkdir()
    file.write_text("nodes: 1\n")
    with paxledger.Cluster(file) as cluster:
        node = psutil.Process(cluster.node(1).pid)
        shutil.rmtree(file.parent)
        cluster.close(accept_data_loss=True)
    assert not node.is_running() or node.status() == psutil.STATUS_ZOMBIE


@pytest.mark.parametrize("number", ["0", "10", "2.5"])
def test_another_number_is_refused_before_anything_is_written(tmp_path, number):
    file = tmp_path / "cluster.yaml"
    file.write_text(f"nodes: {number}\n")
    with pytest.raises(paxledger.ConfigurationError, match=r":1:8: .* 1 to 9 nodes"):
        paxledger.Cluster(file)
    assert list(tmp_path.iterdir()) == [file]


@pytest.mark.quick
def test_a_site_is_cut_off_and_keeps_its_distance_after_heal(tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(WITH_SITES)
    with paxledger.Cluster(file) as cluster:
        assert cluster.sites["west"] == {"nodes": [3], "round_trip": {"east": 0.06}}
        assert "'east', 'west'" in command(file, "fault isolate north")
        command(file, "fault isolate east")
        cluster.kill(3)
        assert "faults    node 3 killed; blocked on 1↔3, 2↔3\n" in command(file, "status")
        cluster.heal()
        assert not cluster.faults() and json.loads(command(file, "status -o json"))["faults"] == []
        with paxledger.Client(cluster.node(3).endpoint, timeout=60) as db:
            db.put("k", "opens the session")
            began = time.monotonic()
            db.put("k", "v")
            assert time.monotonic() - began >= 0.06  # A slow machine only makes it longer.
