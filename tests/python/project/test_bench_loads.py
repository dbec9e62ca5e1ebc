"""The benchmarks give clients what users give them, and count what their rows say."""

from __future__ import annotations

import sys
from argparse import Namespace
from contextlib import closing
from unittest.mock import Mock

import pytest

from cluster import BIN_DIR, ROOT

sys.path.insert(0, str(ROOT / "bench"))
import clients  # noqa: E402
import command_line  # noqa: E402
import doc_writer  # noqa: E402
import large_data  # noqa: E402
import machine_limits  # noqa: E402
from background import is_writing_snapshot, put_until_snapshot  # noqa: E402
from clusters import Etcd, Load, Paxledger, WithFront  # noqa: E402
from contents import fill_randomly, list_at_each_node  # noqa: E402
from doc_tables import TABLES  # noqa: E402
from results import OWN, Results  # noqa: E402


def options_of(line):
    _, (run,) = command_line.parse(line.split())
    return run.options


def collected(figures):
    results = Results()
    for figure in figures:
        results.add(figure)
    return results


@pytest.mark.parametrize("kind", [Paxledger, Etcd])
def test_clients_get_all_nodes_with_a_follower_first(kind, monkeypatch, tmp_path):
    monkeypatch.setattr("clusters.generator_has", lambda *_: True)
    with closing(kind(tmp_path / "nodes")) as system:
        system.leader = lambda: 1
        command = system.generator(system.client_nodes())
        assert command[-1].split(",") == [f"127.0.0.1:{system.ports[node]}" for node in (2, 3, 1)]
        assert ("--default-clients" in command) == (kind is Paxledger)
        system.clients_know_only_leader = True
        assert system.client_nodes() == [1]


def test_an_older_build_gets_its_leader_and_no_option_that_it_lacks(monkeypatch, tmp_path):
    monkeypatch.setattr("clusters.generator_has", lambda *_: False)
    with closing(Paxledger(tmp_path)) as system:
        system.leader = lambda: 2
        assert system.client_nodes() == [2]
        assert "--default-clients" not in system.generator([2])


def test_a_real_node_is_filled_listed_and_loaded_up_to_a_snapshot(tmp_path):
    with Paxledger(tmp_path, 1, BIN_DIR, "limits: {checkpoint_bytes: 1MiB}") as system:
        assert system.has_default_clients
        fill_randomly(system, keys=20, value_bytes=100)
        list_at_each_node(system, "bench/", 20)
        with pytest.raises(RuntimeError, match="only 20 of 21"):
            list_at_each_node(system, "bench/", 21)
        load = Load("put", 4, 1, 64 << 10, keys=20, seconds=0.1, warm_up=0, fresh_values=True)
        assert put_until_snapshot(system, load) > 0
        system.cluster.node(1).wait_status("has a snapshot", lambda status: status["snapshot"])


def test_only_the_log_of_a_running_node_shows_a_snapshot_in_progress(tmp_path):
    with WithFront(tmp_path, BIN_DIR) as system:
        assert not is_writing_snapshot(system)
        with system.cluster.node(1).log_file.open("a") as log:
            log.write("node 1: begins the snapshot\n")
        assert is_writing_snapshot(system)
        system.kill(1)
        assert not is_writing_snapshot(system)


def test_written_bytes_cover_whole_intervals_with_their_snapshots(monkeypatch):
    """Three made-up nodes write each value twice, and 5,000 values for each 1,000 puts."""
    state = Namespace(puts=700, finished_snapshots=0)

    def run(load):
        assert load.fresh_values
        state.puts += 100
        return {"completed": 100}

    def finish_snapshots(_):
        state.finished_snapshots = state.puts // 1000

    def device_bytes(_):
        return 3 * 4096 * (2 * state.puts + 5000 * state.finished_snapshots)

    system = Mock(Paxledger, run=run, ports=[1, 2, 3], folder=None, cluster=Mock())
    system.cluster.node(1).log_text = lambda: "begins the snapshot\n" * (state.puts // 1000)
    monkeypatch.setattr("large_data.has_fresh_values", lambda _: True)
    monkeypatch.setattr("large_data.wait_until_quiet", finish_snapshots)
    monkeypatch.setattr("large_data.device_bytes", device_bytes)
    rows = collected(large_data.written({OWN: system}, options_of("--large"))).rows
    assert rows["bytes that a node writes for each byte of a value"] == {OWN: [7] * 5}


def test_the_limits_are_those_of_three_nodes_and_fit_their_table(monkeypatch, tmp_path):
    monkeypatch.setattr("machine_limits.hashed_bytes_per_second", lambda *_: 600e6)
    monkeypatch.setattr(
        "machine_limits.syncs_per_second", lambda _, count, size, __: 96e6 / count / size
    )
    results = collected(machine_limits.limits(tmp_path, options_of("--values --rounds 1")))
    assert results.rows["puts of 1 MB per second that SHA-256 allows"] == {OWN: [200]}
    assert results.rows["puts of 1 MB per second that the disk allows"] == {OWN: [32]}
    (table,) = (table for table in TABLES if table.name == "limits")
    assert all(doc_writer.is_measured(row, results) for row in table.rows)


def test_the_dead_node_is_the_first_of_the_idle_clients_but_never_their_only_one(monkeypatch):
    monkeypatch.setattr("clients.idle_costs", lambda *_: {clients.CLIENTS_TIME: 30})
    without = {clients.CLIENTS_TIME: 20}
    system = Mock(client_nodes=lambda: [2, 3, 1])
    assert clients.costs_with_dead_node(system, [], 0, without)["clients, × without"] == 1.5
    system.client_nodes = lambda: [1]
    assert clients.costs_with_dead_node(system, [], 0, without) == {}
    system.kill.assert_called_once_with(2)
