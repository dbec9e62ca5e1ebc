"""Edits of cluster.yaml, and arguments beside it, as `Cluster` applies them."""

from __future__ import annotations

import gc
import json
import logging
import socket
import subprocess
import time
from pathlib import Path

import pytest

import paxledger
from cluster import COMMAND
from paxledger import Cluster

SITES = """
fault_injection: true
sites:
  east: {nodes: [1], round_trip: {west: 60ms}}
  west: {nodes: [2]}
"""


@pytest.fixture
def file(tmp_path):
    file = tmp_path / "cluster.yaml"
    yield file
    for each in Cluster.opened():
        if each.file == str(file):
            each.close()
    subprocess.run([COMMAND, "-f", file, "down"], capture_output=True)


def pids(cluster):
    return [node.pid for node in cluster.status()]


def runs(pid):
    return Path(f"/proc/{pid}/exe").exists()


def work_bits(cluster):
    cluster.client().put("k", "v")
    return cluster.chain()[-1].work_bits


def test_the_cell_that_starts_a_cluster_applies_the_file_each_time(file):
    file.write_text("nodes: 1\n")
    cluster = Cluster(file).start()
    cluster.client().put("kept", "yes")

    file.write_text("nodes: 3\n")
    cluster = Cluster(file).start()
    gc.collect()
    assert cluster.ids == cluster.status().voters == (1, 2, 3)
    grown = pids(cluster)
    assert pids(cluster.start()) == grown
    cluster.kill(3)

    file.write_text("nodes: 2\n" + SITES)
    assert cluster.ids == (1, 2, 3) and not cluster.sites
    cluster = Cluster(file).start()
    gc.collect()
    assert cluster.ids == cluster.status().voters == (1, 2) and "west" in cluster.sites
    assert (file.parent / "data/node-3/identity").exists() and not cluster.faults()
    db = cluster.client()
    assert db.get("kept") == b"yes"
    began = time.monotonic()
    db.put("k", "v")
    assert time.monotonic() - began >= 0.06  # A slow machine only makes it longer.
    last = pids(cluster)
    cluster.close()
    assert not any(map(runs, grown + last))


def test_close_stops_the_nodes_that_a_second_cluster_has_added(file):
    file.write_text("nodes: 1\n")
    first = Cluster(file).start()
    file.write_text("nodes: 3\n")
    processes = pids(Cluster(file).start())
    assert first.ids == (1, 2, 3)
    first.close()
    assert not any(map(runs, processes))


def test_arguments_count_and_defaults_do_not(file):
    text = "nodes: 1\nledger: {work_bits: 2}\n"
    file.write_text(text)
    with Cluster(file, work_bits=0, name="mine") as cluster:
        assert work_bits(cluster) == 0 and cluster.name == "mine"
        cluster.restart(1)
        assert work_bits(cluster) == 0
        assert work_bits(Cluster(file).start()) == 2
    assert file.read_text() == text


@pytest.mark.long
def test_fault_injection_is_an_argument_too(file):
    file.write_text("nodes: 2\n")
    with Cluster(file, fault_injection=True) as cluster:
        cluster.delay(1, 2, "1ms")
        assert not Cluster(file).start().faults()
        with pytest.raises(paxledger.Unauthorized):
            cluster.delay(1, 2, "1ms")


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ({"election_timeout": 0.01}, "timing.election_timeout.*three heartbeats"),
        ({"heartbeat": "soon\nnodes: 9"}, "timing.heartbeat.*expected a duration"),
        ({"heartbeat": float("nan")}, "timing.heartbeat"),
        ({"work_bits": 99}, "work_bits.*0 to 24"),
        ({"name": "other"}, "name='other'.*`cluster`"),
        ({"name": "\udcff"}, "name=.*letters"),
    ],
)
def test_an_argument_that_cannot_be_applied_is_refused(file, arguments, said):
    file.write_text("nodes: 1\ncluster: named\n")
    with pytest.raises(paxledger.ConfigurationError, match=said):
        Cluster(file, **arguments)


def test_nodes_of_the_command_line_stay_as_they_are(file):
    file.write_text("nodes: 1\n")
    subprocess.run([COMMAND, "-f", file, "up"], check=True, capture_output=True)
    before = pids(Cluster(file))
    with pytest.raises(paxledger.ConfigurationError, match="argument for `ledger.work_bits`"):
        Cluster(file, work_bits=2).start()
    assert pids(Cluster(file, work_bits=0).start()) == before
    file.write_text("nodes: 2\n" + SITES)
    guest = Cluster(file)
    with pytest.raises(paxledger.ConfigurationError, match="`nodes`"):
        guest.start()
    assert (guest.ids, guest.sites, pids(guest)) == ((1,), {}, before)
    subprocess.run([COMMAND, "-f", file, "restart"], check=True, capture_output=True)
    assert guest.status().voters == guest.ids == (1, 2) and guest.sites


@pytest.mark.long
@pytest.mark.parametrize(
    ("text", "said"),
    [("nodes: 2\ndata_dir: other\n", "`data_dir`"), ("nodes: 2\nhistory: soon\n", "history")],
)
def test_after_an_edit_that_cannot_be_applied_the_nodes_run_as_before(file, text, said):
    file.write_text("nodes: 2\n")
    with Cluster(file) as cluster:
        cluster.client().put("kept", "yes")
        before = pids(cluster)
        file.write_text(text)
        with pytest.raises(paxledger.ConfigurationError, match=said):
            cluster.start()
        assert pids(cluster) == before
        with pytest.warns(UserWarning, match=said):
            cluster.restart(1)
        assert cluster.client().get("kept") == b"yes"
        last = pids(cluster)
    assert not any(map(runs, last))


def test_a_port_that_is_taken_stops_no_node(tmp_path):
    with Cluster(nodes=1, directory=tmp_path) as cluster, socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        file, before = Path(cluster.file), pids(cluster)
        address = json.dumps(f"127.0.0.1:{taken.getsockname()[1]}")
        file.write_text(file.read_text().replace(json.dumps(cluster.node(1).endpoint), address))
        with pytest.raises(paxledger.ConfigurationError, match="`nodes.client` is in use"):
            cluster.start()
        assert pids(cluster) == before


@pytest.mark.long
def test_an_edit_mends_a_cluster_that_cannot_serve(file):
    far = "nodes: 2\n" + SITES.replace("60ms", "10s")
    file.write_text(far)
    cluster = Cluster(file)
    with pytest.raises(paxledger.NoQuorum):
        cluster.start(timeout=1)
    file.write_text("nodes: 2\n" + SITES)
    with cluster:
        assert cluster.client().put("k", "v")


def test_a_cluster_that_was_not_started_says_so():
    cluster = Cluster(nodes=1)
    try:
        for call in (
            lambda: cluster.client(timeout=0.1).get("k"),
            lambda: cluster.wait_for_leader(0),
        ):
            with pytest.raises(paxledger.NoQuorum, match=r"call start\(\)"):
                call()
    finally:
        cluster.close()


def test_a_setting_without_effect_gets_a_warning_and_mere_advice_does_not(file):
    file.write_text("nodes: 2\nzeromq_http: 127.0.0.1:7400\n")
    with pytest.warns(UserWarning, match="zeromq_http has no effect") as warned:
        cluster = Cluster(file).start()
    assert [each.filename for each in warned] == [__file__]
    file.write_text("zeromq_http: 127.0.0.1:7400\nnodes: 2\n")  # A warning names its line.
    with pytest.warns(UserWarning, match="zeromq_http has no effect"):
        cluster.start()
    cluster.close()


@pytest.mark.long
def test_an_interrupted_start_says_that_another_one_finishes_the_edit(file, caplog):
    def interrupt_the_first_start(record):
        if record.getMessage().startswith("started node"):
            raise KeyboardInterrupt
        return True

    file.write_text("nodes: 3\n")
    log = logging.getLogger("paxledger.cluster")
    with Cluster(file) as cluster, caplog.at_level(logging.INFO, log.name):
        cluster.client().put("kept", "yes")
        file.write_text("nodes: 5\n")
        log.addFilter(interrupt_the_first_start)
        try:
            with pytest.raises(KeyboardInterrupt):
                cluster.start()
        finally:
            log.removeFilter(interrupt_the_first_start)
        assert "another start() finishes the change" in caplog.text
        assert cluster.start().status().voters == (1, 2, 3, 4, 5)
        assert cluster.client().get("kept") == b"yes"


@pytest.mark.quick
def test_the_credentials_of_a_user_beside_the_data_give_only_the_rights_of_that_user(file):
    def run(*words):
        return subprocess.run([COMMAND, "-f", file, *words], check=True, capture_output=True).stdout

    run("up", "--nodes", "1", "--secure")
    run("put", "k", "v")
    run("down")
    owner = Cluster(file, work_bits=1).start()
    credentials = file.with_name("bo")
    credentials.touch(0o600)
    credentials.write_bytes(run("user", "add", "bo", "--role", "read"))
    before = pids(owner)
    with Cluster(credentials) as cluster:
        assert pids(owner) == before  # The credentials are no edit of the settings.
        assert cluster.client().get("k") == b"v"
        for call in (lambda: cluster.client().put("k", "w"), cluster.trace):
            with pytest.raises(paxledger.Unauthorized):
                call()
    owner.close()
