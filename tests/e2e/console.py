"""A web console: its process, and a client of its server."""

from __future__ import annotations

import contextlib
import json
import queue
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from cluster import COMMAND, Cluster
from mirrors import Mirror
from waiting import scaled

Event = dict[str, Any]

_DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))  # ignores `http_proxy`


class Console:
    """`paxledger console`, or the page of a simulated cluster."""

    def __init__(self, cluster: Cluster | Mirror | None, *arguments: str, port: int = 0) -> None:
        page = ["sim", "--play"] if cluster is None else ["console", "-f", str(cluster.config)]
        # It does not outlive the tests.
        command = ["setpriv", "--pdeathsig", "KILL", str(COMMAND), *page]
        command += [] if "--publish" in arguments else ["--port", str(port)]
        command += ["-o", "json", *arguments]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        assert self.process.stdout is not None
        urls = json.loads(self.process.stdout.readline())
        self.url: str = urls["url"]
        self.audience_url: str = urls.get("audience_url", "")
        self.undo_url: str = urls.get("undo_url", "")
        self.token_url: str = urls.get("token_url", "")
        # order() sends it. A test decides by itself when it takes the token that may undo.
        self.token = "" if self.undo_url else self.token_url.partition("token=")[2]

    @property
    def port(self) -> int:
        return int(self.url.rsplit(":", 1)[1])

    def request(self, url: str, body: object = None, **headers: str) -> tuple[int, str]:
        data = None if body is None else json.dumps(body).encode()
        given = {name.replace("_", "-"): value for name, value in headers.items()}
        sent = {"Content-Type": "application/json"} | given
        try:
            with _DIRECT.open(urllib.request.Request(url, data, sent), timeout=scaled(40)) as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as refused:
            return refused.code, refused.read().decode()

    def order(self, action: str, **fields: object) -> Any:
        url = f"{self.url}/command" + (f"?token={self.token}" if self.token else "")
        return json.loads(self.request(url, {"action": action, **fields})[1])

    def undo(self, plan: str, rows: object) -> Any:
        """Carries out rows of a plan, and waits for the result."""
        state = self.order("undo_plan", plan=plan, rows=rows)
        while state.get("running"):
            state = self.order("undo_state", plan=plan)
        return state

    def events(self, url: str = "") -> Events:
        return Events(url or f"{self.url}/events")

    def close(self) -> None:
        if self.process.stdout is None or self.process.stdout.closed:
            return
        self.process.terminate()
        assert self.process.wait(scaled(10)) == 0
        self.process.stdout.close()


class Events:
    def __init__(self, url: str) -> None:
        self._stream = _DIRECT.open(url, timeout=scaled(30))
        self._events: queue.Queue[Event] = queue.Queue()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        for line in self._stream:
            if line.startswith(b"data: "):
                self._events.put(json.loads(line[6:]))

    def wait(self, kind: str, accept: Callable[[Event], bool]) -> Event:
        """Returns the next event of a type that `accept` accepts."""
        deadline = time.monotonic() + scaled(20)
        while True:
            event = self._events.get(timeout=max(0, deadline - time.monotonic()))
            if event["type"] == kind and accept(event):
                return event


def run_copied(command: str) -> None:
    """Runs a command of the page in a shell, and answers its questions."""
    script = f'paxledger() {{ echo y | "$0" "$@"; }}\n{command}'
    run = subprocess.run(
        ["bash", "-c", script, COMMAND], capture_output=True, timeout=scaled(60), check=False
    )
    assert run.returncode == 0, (command, run.stdout, run.stderr)


OpenConsole = Callable[..., Console]


@pytest.fixture
def open_console() -> Iterator[OpenConsole]:
    """Starts consoles, and ends them after the test."""
    consoles: list[Console] = []

    def open_one(cluster: Cluster | None, *arguments: str, port: int = 0) -> Console:
        consoles.append(Console(cluster, *arguments, port=port))
        return consoles[-1]

    yield open_one
    with contextlib.ExitStack() as stack:  # One that fails must not leave the others running.
        for console in consoles:
            stack.callback(console.close)
