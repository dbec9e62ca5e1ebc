"""The snippets, examples and notebooks of the first release run unchanged."""

import re

import pytest

from old_programs import run_notebook, run_page, run_python, source
from waiting import scaled


def long(*values):
    return pytest.param(*values, marks=[pytest.mark.long, pytest.mark.timeout(1200)])


@pytest.mark.parametrize(
    ("path", "blocks"),
    [
        ("README.md", 1),
        ("docs/guide/python.md", 15),
        long("docs/guide/simulation.md", 7),
        long("docs/guide/experiments.md", 10),
        long("examples/01_first_cluster.ipynb", 11),
        long("examples/02_leader_failover.ipynb", 9),
        long("examples/03_partitions.ipynb", 11),
        long("examples/04_simulated_faults.ipynb", 7),
        long("examples/05_paxos_step_by_step.ipynb", 11),
    ],
)
def test_a_page_or_notebook_runs_unchanged(path, blocks, tmp_path):
    run = run_notebook if path.endswith(".ipynb") else run_page
    count, failures = run(path, tmp_path, scaled(900))
    assert count == blocks
    assert not failures, "\n".join(f"{number}: {text}" for number, text in failures.items())


@pytest.mark.parametrize(
    ("name", "shows"),
    [
        ("phonebook", r"every get saw the last put(?s:.*)(  \d{7}_netid .*\n){3}"),
        ("async_pipeline", r"10,000 items are stored(?s:.*)item/000000 is 0"),
        ("chain_audit", r"put alice(?s:.*): intact(?s:.*)the checksum of a block is wrong"),
    ],
)
def test_an_example_runs_and_is_told_of_successors(name, shows, tmp_path):
    file = tmp_path / f"{name}.py"
    file.write_text(source(f"examples/{name}.py"), encoding="utf-8")
    said = run_python(tmp_path, file, timeout=scaled(120))
    assert re.search(shows, said), said
    assert re.search(rf"{name}.py:\d+: DeprecationWarning: Cluster.local is deprecated; use", said)
