"""bench/clients.py counts only its window, refuses slow builds, and leaves no process behind."""

from __future__ import annotations

import sys
from argparse import Namespace

import psutil
import pytest

from cluster import ROOT

sys.path.insert(0, str(ROOT / "bench"))
import command_line  # noqa: E402
import runner  # noqa: E402
from candidates import Build, slow_build_reason, slow_symbols_reason  # noqa: E402
from clients import idle, shares, titled  # noqa: E402
from clients_window import Report, Usage, completed_at, reported_count, running  # noqa: E402
from results import Figure, Results  # noqa: E402


def test_a_report_counts_unless_requests_have_failed():
    line = "  2.0 s   70 done, slowest 1.00 ms  begun 99 = completed 88 + failed {} + unfinished 1"
    assert reported_count(line.format(0)) == 70
    assert reported_count("   0.0 s  the load begins") is None
    with pytest.raises(RuntimeError, match="requests have failed"):
        reported_count(line.format(10))


def test_counts_are_interpolated_but_never_extrapolated():
    reports = [Report(1, 100), Report(2, 300), Report(4, 400)]
    assert [completed_at(reports, moment) for moment in (1, 1.5, 3, 4)] == [100, 200, 350, 400]
    for moment in (0.9, 4.1):
        with pytest.raises(ValueError, match="whole window"):
            completed_at(reports, moment)


def test_costs_leave_out_what_was_used_before_the_window():
    before = Usage(10, 5, 7, 20, 500, 900)
    after = Usage(12, 6, 9, 23.5, 3500, 6900)
    assert after.since(before).per_request(1000) == {
        "requests per second": 500,
        "servers, µs per request": 1000,
        "clients, µs per request": 2000,
        "TCP segments per request": 3,
        "context switches per request": 6,
        "other processes, % of a core": 25,
    }


def test_ratios_are_taken_within_the_rounds_that_have_one():
    results = Results()
    for system, values in {"new": [2, 30, 8, 5, 5], "old": [1, 3, 4, 0]}.items():
        for value in values:
            results.add(Figure("rate", value, system))
    table = results.markdown()
    assert table.startswith("| | new | old | × old |")
    assert table.endswith("| 2.00 |")


def test_every_idle_client_gets_a_process():
    assert shares(11, 3) == [4, 4, 3]
    assert shares(2, 10) == [1, 1]


def test_a_system_that_fails_with_idle_clients_does_not_stop_the_others(monkeypatch, tmp_path):
    def idle_round(database, options):
        if database.name == "old":
            raise RuntimeError("a lease has expired")
        yield from titled("puts", database, {"rate": 7})

    monkeypatch.setattr("clients.idle_round", idle_round)
    builds = [Build("old", tmp_path), Build("new", tmp_path)]
    found = []
    with pytest.raises(SystemExit, match="a system has failed"):
        found.extend(idle(builds, Namespace(rounds=2, idle_clients=1)))
    assert found == [
        Figure("puts: rate", 7, "new"),
        Figure("puts: rate", 7, "new"),
        Figure("FAILURES with 1 idle clients: completed rounds of 2", 0, "old"),
        Figure("FAILURES with 1 idle clients: completed rounds of 2", 2, "new"),
    ]


def test_slow_cpp_is_told_by_its_symbols():
    assert slow_symbols_reason("01 T main") is None
    assert slow_symbols_reason("01 W _ZSt7forwardIiEOT_") == "is not optimised"
    assert slow_symbols_reason("   U __tsan_init") == "has a sanitizer"
    assert "no symbols" in slow_symbols_reason("")


def test_slow_go_is_told_by_its_settings(tmp_path):
    program = tmp_path / "etcd"
    program.write_bytes(b"\xff Go buildinf:\nbuild\t-compiler=gc\n")
    assert slow_build_reason(program) is None
    program.write_bytes(b'\xff Go buildinf:\nbuild\t-gcflags="all=-N -l"\n')
    assert slow_build_reason(program) == "is not optimised"


def test_a_failed_generator_shows_its_output_and_ends_the_others():
    before = set(psutil.Process().children())
    commands = [["sleep", "600"], ["echo", "no leader"]]
    with pytest.raises(RuntimeError, match="\nno leader"), running(commands):
        pass
    assert set(psutil.Process().children()) <= before


def test_a_failed_system_fails_the_run_after_its_tables(monkeypatch, capsys, tmp_path):
    def idle_round(database, options):
        raise RuntimeError("a lease has expired")

    monkeypatch.setattr("clients.idle_round", idle_round)
    monkeypatch.setattr("clients.upkeep", lambda *_: [Figure("a later part", 1)])
    monkeypatch.setattr("clients.PARTS_WITH_PYTHON", set())
    monkeypatch.setattr("clients.check_optimised", lambda *_: None)
    monkeypatch.setattr("results.FOLDER", tmp_path)
    monkeypatch.setattr("runner.ROOT", tmp_path)
    (weak := tmp_path / "weak").mkdir()
    _, (run,) = command_line.parse(["--clients", "idle", "upkeep", "--tiny", f"--systems={weak}"])
    with pytest.raises(SystemExit, match="a system has failed"):
        runner.measure(run)
    printed = capsys.readouterr().out
    assert f"| | {weak} |" in printed
    assert "FAILURES" in printed
    assert "a later part" in printed
