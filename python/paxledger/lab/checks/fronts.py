"""An etcd front for each worker that runs a command."""

from __future__ import annotations

import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Sequence

from paxledger.cluster.arguments import default_local_users
from paxledger.cluster.ports import PortBlock
from paxledger.errors import ProcessError
from paxledger.lab.gate import Gate
from paxledger.programs import find_program

_START_S = 30.0


def rotated(endpoints: Sequence[str], number: int) -> list[str]:
    """Let each command begin with another node, so that one of them meets a follower that lags."""
    first = -number % len(endpoints)
    return [*endpoints[first:], *endpoints[:first]]


def start_fronts(
    gates: Sequence[Gate], endpoints: Sequence[str], stack: contextlib.ExitStack
) -> list[str]:
    """Return a URL for each gate; none if the package was built without the front.

    A front reaches the nodes through the gate too, so that its commands count as the worker's.
    """
    try:
        program = find_program("paxledger-etcd")
    except ProcessError:
        return []
    ports = stack.enter_context(contextlib.closing(PortBlock()))
    started = []
    for number, gate in enumerate(gates):
        port = ports.take()
        url = gate.route(f"http://127.0.0.1:{port}")
        nodes = ",".join(gate.route(each, faulty=False) for each in rotated(endpoints, number))
        options = ["--listen", f"127.0.0.1:{port}", "--advertise-client-urls", url]
        options += ["--endpoints", nodes, "--die-with-parent", str(os.getpid())]
        options.append("--ignore-environment")
        if users := default_local_users():
            options += ["--local-users", ",".join(users)]
        silent = subprocess.DEVNULL
        front = subprocess.Popen(
            [program, *options], stdin=silent, stdout=silent, stderr=silent, start_new_session=True
        )
        stack.callback(front.wait)
        stack.callback(front.kill)
        started.append((front, port, url))
    end = time.monotonic() + _START_S
    for front, port, _ in started:
        while not _listens(port):
            if front.poll() is not None or time.monotonic() > end:
                raise ProcessError(
                    f"the etcd front does not start: exit code {front.returncode}; "
                    "run `paxledger etcd` to see its error"
                )
            time.sleep(0.01)
    return [url for _, _, url in started]


def _listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
