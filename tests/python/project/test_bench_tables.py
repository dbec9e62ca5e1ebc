"""`scripts/bench --write` replaces the tables of bench/README.md, and nothing else."""

from __future__ import annotations

import re
import sys

import pytest

from cluster import ROOT

sys.path.insert(0, str(ROOT / "bench"))
import command_line  # noqa: E402
import doc_writer  # noqa: E402
import runner  # noqa: E402
from benchmarks import BENCHMARKS  # noqa: E402
from doc_tables import TABLES  # noqa: E402
from results import Results, compared  # noqa: E402

PAGE = (ROOT / "bench/README.md").read_text(encoding="utf-8")
MACHINE = {"version": "9.9.9", "cores": 8, "processor": "Z80"}
WRITTEN = "250,000 values of 4 KiB: bytes that a node writes for each byte of a value"


@pytest.fixture
def page(monkeypatch, tmp_path):
    copy = tmp_path / "README.md"
    copy.write_text(PAGE, encoding="utf-8")
    monkeypatch.setattr("doc_writer.PAGES", [copy])
    monkeypatch.setattr("results.FOLDER", tmp_path)
    monkeypatch.setattr("runner.ROOT", tmp_path)
    return copy


def made_up(rows):
    results = Results()
    for row in rows:
        for figure in compared(row.figure, 6, row.against, 3 if row.against else None):
            results.add(figure)
    return results


def labels(text):
    return re.findall(r"(?m)^\| (.*?) ?\|", text)


def test_a_run_writes_medians_and_ratios_of_rounds_with_its_command(page, monkeypatch):
    def on_filled_clusters(parts, options):
        for own, etcd in [(2, 1), (30, 3), (8, 4), (1234, 1234), (9, 4.5)]:
            yield from compared(WRITTEN, own, "etcd", etcd)

    monkeypatch.setattr("large_data.on_filled_clusters", on_filled_clusters)
    monkeypatch.setattr("runner.machine", lambda: MACHINE)
    runner.main(["--large", "--no-build"])
    assert page.read_text(encoding="utf-8") == PAGE

    runner.main(["--large", "written", "--write", "--no-build"])
    before, _, rest = PAGE.partition("<!-- table: large-written -->\n")
    assert page.read_text(encoding="utf-8") == (
        f"{before}<!-- table: large-written -->\n\n"
        "| | Paxledger | compared with | ratio |\n|---|---|---|---|\n"
        "| bytes that a node writes for each byte of a value | 9 | etcd: 4 | 2 |\n\n"
        "`scripts/bench --large written`, version 9.9.9, 8 cores (Z80)\n"
        f"{rest[rest.index('<!-- end -->') :]}"
    )


def test_a_run_of_another_size_writes_nothing_and_says_so(page, monkeypatch):
    figures = compared(WRITTEN.replace("250,000", "25,000"), 2, "etcd", 1)
    monkeypatch.setattr("large_data.on_filled_clusters", lambda *_: figures)
    with pytest.raises(SystemExit, match="no whole table"):
        runner.main(["--large", "--write", "--no-build"])
    assert page.read_text(encoding="utf-8") == PAGE


def measure_all_but(*missing):
    def measure(run):
        tables = [table for table in TABLES if table.benchmark == run.benchmark.name]
        return made_up(row for table in tables if table.name not in missing for row in table.rows)

    return measure


def test_published_writes_every_table_with_one_run_of_each_benchmark(page, monkeypatch):
    monkeypatch.setattr("runner.measure", measure_all_but())
    monkeypatch.setattr("runner.machine", lambda: MACHINE)
    runner.main(["--published", "--write", "--no-build"])
    assert page.read_text(encoding="utf-8").count("8 cores (Z80)") == len(TABLES)

    _, runs = command_line.parse(["--published"])
    assert sorted(run.benchmark.name for run in runs) == sorted({t.benchmark for t in TABLES})


def test_published_names_a_table_that_stays_old(page, monkeypatch):
    monkeypatch.setattr("runner.measure", measure_all_but("limits"))
    with pytest.raises(SystemExit, match=r"failed:\n  the table limits$"):
        runner.main(["--published", "--write", "--no-build"])


def test_the_page_has_a_command_for_every_benchmark():
    lines = re.findall(r"`scripts/bench([^`]*)`, version", PAGE)
    lines += re.findall(r"`(--[^`]*)`", PAGE.partition("## Other benchmarks")[2])
    runs = [command_line.parse(line.split())[1][0] for line in lines]
    assert {run.benchmark.name for run in runs} == BENCHMARKS.keys()


def test_all_tables_name_their_version_and_are_of_one_kind_of_machine():
    origins = re.findall(r"(?m)^`scripts/bench[^`]*`, version [\d.]+, (.*)", PAGE)
    assert origins == origins[:1] * len(TABLES)


def test_a_table_is_written_only_as_a_whole_and_by_its_own_benchmark(page):
    (speed,) = (table for table in TABLES if table.name == "speed")
    without_etcd = made_up(speed.rows)
    del without_etcd.rows[speed.rows[0].figure]["etcd"]
    assert not doc_writer.write("speed", without_etcd, "", MACHINE)
    assert not doc_writer.write("speed", made_up(speed.rows[1:]), "", MACHINE)
    assert not doc_writer.write("compare", made_up(speed.rows), "", MACHINE)
    assert page.read_text(encoding="utf-8") == PAGE


@pytest.mark.parametrize("table", TABLES, ids=lambda table: table.name)
def test_the_page_has_the_rows_of_each_table_and_a_command_that_writes_it(page, table):
    (text,) = doc_writer.place_of(table).findall(PAGE)
    (words,) = re.findall(r"(?m)^`scripts/bench(.*?)`", text)
    _, (run,) = command_line.parse([*words.split(), "--write"])
    assert doc_writer.write(run.benchmark.name, made_up(table.rows), run.command, MACHINE)
    assert labels(page.read_text(encoding="utf-8")) == labels(PAGE)


def test_every_table_of_the_page_is_generated_and_no_figure_stands_twice():
    with_figures = PAGE.partition("## Other benchmarks")[0]
    assert with_figures.count("\n|---|") == PAGE.count("<!-- table: ") == len(TABLES)
    figures = [row.figure for table in TABLES for row in table.rows]
    assert len(figures) == len(set(figures))


def test_numbers_keep_three_digits():
    values = (15_549, 999.7, 100, 14.54, 5.706, 0.1749, 0.0104, 0)
    assert " ".join(map(doc_writer.number, values)) == "15,500 1,000 100 14.5 5.71 0.17 0.01 0"
    assert doc_writer.median([13, 240, 18], shows_range=True) == "18 (13 to 240)"
