"""Runs programs as another user of this machine, which only root can do."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from waiting import scaled

NOBODY = 65534

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")

_FETCH = """
import http.client, sys
address, path, *body = sys.argv[1:]
connection = http.client.HTTPConnection(address)
headers = {"Content-Type": "application/json"}
connection.request("POST" if body else "GET", path, *body, headers=headers)
answer = connection.getresponse()
print(answer.status, answer.read().decode(), end="")
"""


def as_user(user: int) -> list[str]:
    """Return the start of a command. Its capability lets the user pass the folders of a test."""
    return [
        *("setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"),
        *("--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"),
    ]


def run_as(user: int, *command: object) -> subprocess.CompletedProcess[str]:
    words = [*as_user(user), *map(str, command)]
    return subprocess.run(words, capture_output=True, text=True, timeout=scaled(60))


def fetch_as(user: int, address: str, path: str, *body: str) -> tuple[int, str]:
    """Return the status and the body of the answer to a GET, or with a body to a POST."""
    done = run_as(user, sys.executable, "-c", _FETCH, address, path, *body)
    assert done.returncode == 0, done.stderr
    status, _, text = done.stdout.partition(" ")
    return int(status), text
