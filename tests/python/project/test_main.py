"""`python -m paxledger`."""

import subprocess
import sys


def test_the_command_of_lock_does_not_inherit_the_signals_that_python_ignores(db):
    lock = [sys.executable, "-m", "paxledger", "--endpoint", db.endpoints[0], "lock", "l", "--"]
    command = ["env", "--default-signal", *lock, "env", "--list-signal-handling", "true"]
    assert subprocess.run(command, capture_output=True, check=True).stderr == b""
