"""In a real kernel, the cells of the course can run twice, and can be interrupted."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import threading
from collections import Counter

import nbformat
import psutil
import pytest
from jupyter_client.manager import start_new_kernel
from jupyter_core.utils import ensure_event_loop

from cluster import ROOT
from waiting import scaled, wait_until

NUMBERS = sorted(path.name[:2] for path in ROOT.glob("examples/*.ipynb"))
IS_CALM = """
import paxledger.lab
assert not paxledger.lab.stop_all()
assert not any(each.faults() for each in paxledger.Cluster.opened())
"""


class Kernel:
    def __init__(self, folder):
        environment = {name: value for name, value in os.environ.items() if name != "MPLBACKEND"}
        self.manager, self.client = start_new_kernel(cwd=str(folder), env=environment)
        self.folder = folder

    def run(self, source, error=None):
        """Returns what the cell has written to standard error."""
        outputs = []
        reply = self.client.execute_interactive(
            source, output_hook=outputs.append, timeout=scaled(240), stop_on_error=False
        )["content"]
        assert reply.get("ename") == error, "\n".join(reply.get("traceback", ()))
        contents = [each["content"] for each in outputs]
        return "".join(each["text"] for each in contents if each.get("name") == "stderr")

    def interrupt(self, source, when):
        def press_stop():
            wait_until("the cell is under way", when, 120)
            os.killpg(self.manager.provisioner.pgid, signal.SIGINT)  # Jupyter does the same.

        threading.Thread(target=press_stop, daemon=True).start()
        return self.run(source, "KeyboardInterrupt")

    def programs(self):
        """Counts the processes that the kernel has started, by name."""
        names = Counter()
        for child in psutil.Process(self.manager.provisioner.pid).children(recursive=True):
            with contextlib.suppress(psutil.NoSuchProcess):
                if child.status() != psutil.STATUS_ZOMBIE:
                    names[child.name()] += 1
        return names


@pytest.fixture
def kernel(tmp_path):
    started = Kernel(tmp_path)
    yield started
    started.client.stop_channels()
    started.manager.shutdown_kernel()
    ensure_event_loop().close()
    asyncio.set_event_loop(None)


def cells_of(number):
    (path,) = ROOT.glob(f"examples/{number}_*.ipynb")
    return [each.source for each in nbformat.read(path, 4).cells if each.cell_type == "code"]


def test_only_what_the_user_holds_keeps_running(kernel):
    first = "import paxledger\ncluster = paxledger.Cluster(nodes=1).start()\ncluster"
    one_with_its_console = {"paxledgerd": 1, "paxledger": 1}
    reopen = "cluster = paxledger.Cluster(cluster.file).start()"
    for cell in (first, "cluster.pause(1)", first, reopen):
        assert kernel.run(cell) == ""
    kernel.run("db = cluster.client()\ncluster")
    assert kernel.programs() == one_with_its_console

    assert "a Cluster without a variable stays open" in kernel.run(first)
    assert kernel.run("db.put('k', 'v')\ndel db") == ""
    assert kernel.programs() == one_with_its_console

    waits = "cluster.pause(1)\nopen('waits', 'w').close()\ncluster.in_sync(timeout=600)"
    said = kernel.interrupt(waits, (kernel.folder / "waits").exists)
    assert "until cluster.heal(): pause 1" in said
    assert kernel.programs() == one_with_its_console
    assert kernel.run(first + ".close()") == ""
    assert not kernel.programs()


def test_an_interrupt_between_two_statements_is_noticed_too(kernel):
    kernel.run("import paxledger\ncluster = paxledger.Cluster(nodes=1).start()")
    cell = """
def interrupt(*arguments, **options):
    del get_ipython().run_code
    raise KeyboardInterrupt

cluster.pause(1)
get_ipython().run_code = interrupt
print("IPython is about to run this")
"""
    assert "until cluster.heal(): pause 1" in kernel.run(cell, "KeyboardInterrupt")


@pytest.mark.long
def test_a_cell_that_starts_a_workload_runs_twice(kernel):
    kernel.run(cells_of("02")[0])
    cell = "run = lab.start(cluster, lab.Workload(rate=10, reads=0))\nrun"
    assert kernel.run(cell) == ""
    assert "an earlier experiment was stopped" in kernel.run(cell)
    assert "until lab.stop_all()" in kernel.run("del run")
    assert "until lab.stop_all()" in kernel.run("lab.start(cluster, lab.Workload(rate=10))")
    kernel.run("assert [each.metadata['notes'] for each in lab.stop_all()].count([]) == 2")


@pytest.mark.long
@pytest.mark.parametrize("number", NUMBERS)
def test_the_cells_that_start_a_notebook_run_twice(kernel, number):
    cells = cells_of(number)
    start = next((place for place, cell in enumerate(cells) if ").start()" in cell), 0)
    for cell in cells[: start + 1]:
        kernel.run(cell)
    once = kernel.programs()
    assert kernel.run(cells[start]) == ""
    assert kernel.programs() == once
    kernel.run(cells[start + 1])


@pytest.mark.long
@pytest.mark.parametrize(
    ("number", "marker"),
    [
        ("02", "lab.start("),
        ("02", "kills ="),
        ("03", "lab.run("),
        ("08", "def race"),
        ("09", "duration=5, **bank"),
        ("10", "workers = ["),
        ("11", "live_losses ="),
    ],
)
def test_a_long_cell_is_interrupted_and_runs_again(kernel, number, marker):
    for cell in cells_of(number):
        if marker in cell:
            break
        kernel.run(cell)
    kernel.run("if 'cluster' in dir(): __import__('os').symlink(cluster._data_dir, 'data')")
    before = kernel.programs()

    def has_a_fault_or_a_worker():
        workers = [name for name in kernel.programs() - before if name != "paxledgerd"]
        return workers or (kernel.folder / "data/faults.json").exists()

    kernel.interrupt(cell, has_a_fault_or_a_worker)
    kernel.run(IS_CALM)
    assert kernel.programs() == before
    kernel.run(cell)
