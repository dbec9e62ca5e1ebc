"""A process that does not end when it is killed, as one that waits for a dead disk."""

from __future__ import annotations

import contextlib
import ctypes
import os
import subprocess

import pytest

import paxledger
from cluster import COMMAND

PTRACE_DETACH = 17
PTRACE_SEIZE = 0x4206
PTRACE_O_TRACEEXIT = 0x40


@contextlib.contextmanager
def stuck_orphan(data):
    """Looks like a node whose files were deleted. As its tracer, this test holds it at its exit."""
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    ptrace.argtypes = [ctypes.c_long] * 4
    log = data / "node-9.log"
    with log.open("w") as output:
        variables = {"PAXLEDGER_PID_FILE": str(data.resolve() / "node-9.pid")}
        process = subprocess.Popen(["/bin/sleep", "300"], stdout=output, env=variables)
    log.unlink()
    try:
        if ptrace(PTRACE_SEIZE, process.pid, 0, PTRACE_O_TRACEEXIT) != 0:
            pytest.skip(f"ptrace is not allowed here: {os.strerror(ctypes.get_errno())}")
        yield process.pid
    finally:
        ptrace(PTRACE_DETACH, process.pid, 0, 0)
        process.kill()
        process.wait()


@pytest.mark.long
def test_down_stops_the_nodes_and_names_the_process_that_stays(tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text("nodes: 1\n")
    with paxledger.Cluster(file) as cluster, stuck_orphan(tmp_path / "data") as pid:
        done = subprocess.run([COMMAND, "-f", file, "down"], capture_output=True, text=True)
        assert done.returncode != 0
        assert f"(process {pid}) did not end when killed" in done.stderr
        assert cluster.node(1).state == "stopped"
