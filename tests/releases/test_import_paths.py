"""What a module of a release defined can still be imported from it."""

import pickle
import subprocess
import sys

import pytest

import paxledger

pytestmark = pytest.mark.filterwarnings("ignore:.* is deprecated; :DeprecationWarning")


@pytest.mark.quick
def test_every_form_of_import_works_without_a_warning():
    source = """
import paxledger
assert paxledger.operations.Entry is paxledger.Entry
import paxledger.topics as topics
from paxledger import leases
from paxledger.locks import *
from paxledger.client import *
from paxledger.cluster import Cluster
for each in (topics.Topic, leases.Lease, Lock, Client, PendingFutures, Cluster):
    assert each is getattr(paxledger, each.__name__)
"""
    subprocess.run([sys.executable, "-W", "error", "-c", source], check=True)


def test_the_moved_modules_of_the_laboratory_work_without_a_warning():
    source = """
import paxledger
assert paxledger.workers.nursery.main is paxledger.check_runner.fork_server.main
from paxledger.workers import tracing
from paxledger.lab import report
from paxledger.lab.experiment import *
from paxledger.lab.workload import *
for each in (report.Report, Run, Workload, paxledger.lab.result.Result):
    assert each is getattr(paxledger.lab, each.__name__)
"""
    subprocess.run([sys.executable, "-W", "error", "-c", source], check=True)


def test_an_old_module_does_not_replace_the_function_of_its_name():
    from paxledger.sim.run import run
    from paxledger.sim.sweep import sweep

    assert (paxledger.sim.run, paxledger.sim.sweep) == (run, sweep)


def test_a_pickle_finds_a_class_that_has_moved():
    assert pickle.loads(b"cpaxledger.entries\nEntry\n.") is paxledger.Entry


@pytest.mark.parametrize("source", ["import paxledger.lock", "from paxledger.locks import Lok"])
def test_what_never_existed_is_an_import_error(source):
    with pytest.raises(ImportError):
        exec(source)
