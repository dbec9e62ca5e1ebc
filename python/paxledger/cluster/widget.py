"""The console of a cluster as a widget of a notebook.

The widget runs the same script as the web page. The browser may not reach the console's port, so
events and commands travel as Jupyter messages:

    from the page:  {"start": true}; {"id": …, "command": …}; {"end": true}
    to the page:    {"event": …}; {"id": …, "answer": …}
"""

from __future__ import annotations

import atexit
import contextlib
import json
import subprocess
import threading
import time
import urllib.request
import weakref
from pathlib import Path
from typing import Any

import anywidget

from paxledger.cluster.faults import LinkEffect
from paxledger.errors import Error
from paxledger.programs import find_program

_TIMEOUT_S = 40.0
_TICK_S = 0.05


class _PageWidget(anywidget.AnyWidget):
    """Shows the page of the console (cpp/tools/console/page).

    Faults are injected through the cluster, so that they appear in its `faults()`.
    """

    _esm = Path(__file__).parent.with_name("console.js").read_text(encoding="utf-8")
    _css = Path(__file__).parent.with_name("console.css").read_text(encoding="utf-8")

    def __init__(self, cluster: Any) -> None:
        self._cluster = cluster
        super().__init__()
        self.on_msg(self._on_message)

    def _begin(self) -> None:
        """Send all events to a page that was opened."""
        raise NotImplementedError

    def _end_page(self) -> None:
        """Note that a page was closed."""

    def _order(self, command: dict[str, Any]) -> Any:
        """Run a command that is not a fault."""
        raise NotImplementedError

    def _on_message(self, _: Any, message: dict[str, Any], __: Any) -> None:
        if "end" in message:
            self._end_page()
            return
        # A command may take seconds, in which the notebook is free for others.
        if "command" in message:
            threading.Thread(target=self._answer, args=(message,), daemon=True).start()
        else:
            threading.Thread(target=self._begin, daemon=True).start()

    def _answer(self, message: dict[str, Any]) -> None:
        command = message["command"]
        try:
            answer = self._change(command) or self._order(command)
        except (Error, OSError) as failure:
            answer = {"error": str(failure)}
        except ReferenceError:
            answer = {"error": "this cluster has ended; run the cell again"}
        self.send({"id": message["id"], "answer": answer})

    def _change(self, command: dict[str, Any]) -> dict[str, Any] | None:
        """Inject or undo a fault, if that is what the command asks for."""
        action = command["action"]
        cluster = self._cluster
        if action in ("kill", "pause", "resume", "start", "restart"):
            getattr(cluster, action)(command["node"])
        elif action == "heal":
            cluster.heal()
            cluster.start()
        elif action == "links":
            links = [(a, b) for a, b in command["links"]]
            for a, b in links:
                cluster.reconnect(a, b, one_way=True)
            if command["fault"]:
                text = f"{_name(command['fault'])} {' '.join(f'{a}→{b}' for a, b in links)}"
                cluster._inject(text, links, LinkEffect(**command["fault"]))
        else:
            return None
        return {"done": True}


class ConsoleWidget(_PageWidget):
    """Shows a `Cluster` live. It relays events and commands of `paxledger console`."""

    def __init__(self, cluster: Any) -> None:
        command = [find_program("paxledger"), "console", "--port=0", "--output=json"]
        self._process = subprocess.Popen(
            [*command, "--end-with-input", "--file", cluster._address],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,  # Jupyter interrupts all processes of the kernel's group.
        )
        self.end = weakref.finalize(self, _end, self._process)
        assert self._process.stdout is not None
        urls = json.loads(self._process.stdout.readline())
        self._url: str = urls["url"]
        # The console of a secured cluster gives values only with its token.
        self._query: str = "".join(urls.get("token_url", "").partition("?")[1:])
        # The console is on this machine, whatever `http_proxy` says.
        self._http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        self._events = 0  # the number of event streams so far; only the newest is relayed
        # Jupyter keeps every widget, which must not keep the nodes running.
        super().__init__(weakref.proxy(cluster))

    def _begin(self) -> None:
        self._events += 1
        reading = self._events
        with (
            contextlib.suppress(OSError),
            self._http.open(f"{self._url}/events", timeout=_TIMEOUT_S) as stream,
        ):
            for line in stream:
                if reading != self._events:
                    return
                if line.startswith(b"data: "):
                    self.send({"event": line[6:].decode()})

    def _order(self, command: dict[str, Any]) -> Any:
        request = urllib.request.Request(
            f"{self._url}/command{self._query}",
            json.dumps(command).encode(),
            {"Content-Type": "application/json"},
        )
        with self._http.open(request, timeout=_TIMEOUT_S) as reply:
            return json.load(reply)


class WorldWidget(_PageWidget):
    """Shows a simulated `World`, and lets its time pass as the page says."""

    def __init__(self, world: Any) -> None:
        super().__init__(world)
        self._events = threading.Lock()  # keeps the events in order
        # A thread that is in C++ when Python ends would abort the process.
        atexit.register(self._events.acquire)
        self._pages = 0

    def _begin(self) -> None:
        world = self._cluster
        first = {"type": "cluster", "nodes": world.ids, "read_only": False}
        first["plan"] = world._simulation.plan()
        with self._events:
            self.send({"event": json.dumps(first)})
            self._send_all(world._simulation.view_events(True))
            self._pages += 1
            is_first = self._pages == 1
        while is_first and self._pages:
            time.sleep(_TICK_S)
            with self._events:
                self._send_all(world._play_view())

    def _end_page(self) -> None:
        with self._events:
            self._pages -= 1

    def _send_all(self, events: list[str]) -> None:
        for event in events:
            self.send({"event": event})

    def _order(self, command: dict[str, Any]) -> Any:
        return self._cluster._run_command(command)


def _name(fault: dict[str, Any]) -> str:
    """Return the method of `Cluster` for a fault of links."""
    names = {"block": "cut", "delay_ms": "delay", "jitter_ms": "delay", "drop_large": "drop"}
    field = next(iter(fault))
    return names.get(field, field)


def _end(process: subprocess.Popen[bytes]) -> None:
    """End `paxledger console`, which ends with its input."""
    for stream in (process.stdin, process.stdout):
        if stream is not None:
            stream.close()
    process.wait()
