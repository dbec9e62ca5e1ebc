"""The live console in a notebook, with the side of the browser in Python."""

from __future__ import annotations

import json
import queue
import re
import socket
import urllib.request
from typing import Any
from urllib.parse import unquote

import pytest

import paxledger
from cluster import ROOT
from paxledger.cluster.widget import ConsoleWidget, WorldWidget
from paxledger.sim import World
from waiting import scaled


class Browser:
    """A widget whose messages arrive here."""

    def __init__(self, cluster: Any) -> None:
        self.received: queue.Queue[Any] = queue.Queue()
        super().__init__(cluster)  # type: ignore[call-arg]

    def send(self, content: Any, buffers: Any = None) -> None:
        self.received.put(content)

    def wait(self, name: str) -> Any:
        while True:
            message = self.received.get(timeout=scaled(20))
            if name in message:
                return message[name]

    def order(self, action: str, **fields: object) -> Any:
        self._on_message(self, {"id": "1", "command": {"action": action, **fields}}, [])  # type: ignore[attr-defined]
        return self.wait("answer")

    def wait_event(self, kind: str) -> Any:
        while (event := json.loads(self.wait("event")))["type"] != kind:
            pass
        return event


class Page(Browser, ConsoleWidget):
    pass


class WorldPage(Browser, WorldWidget):
    pass


@pytest.mark.quick
def test_the_page_shows_events_and_injects_faults_through_the_cluster() -> None:
    with paxledger.Cluster(nodes=3) as cluster:
        page = Page(cluster)
        page._on_message(page, {"start": True}, [])
        assert json.loads(page.wait("event"))["nodes"] == [1, 2, 3]
        assert "error" not in page.order("kill", node=3)
        assert "error" not in page.order("links", links=[[1, 2]], fault={"delay_ms": 5})
        assert [fault.text for fault in cluster.faults()] == ["kill 3", "delay 1→2"]
        assert "error" not in page.order("heal")
        assert cluster.faults() == []
        assert page.order("put", key="61", value="31")["revision"] > 0
        assert "unknown node" in page.order("kill", node=7)["error"]


def test_a_proxy_of_the_environment_is_not_used(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.socket() as proxy, paxledger.Cluster(nodes=1) as cluster:
        proxy.bind(("127.0.0.1", 0))  # it refuses every connection
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{proxy.getsockname()[1]}")
        for name in ("no_proxy", "NO_PROXY"):
            monkeypatch.delenv(name, raising=False)
        monkeypatch.setattr(urllib.request, "_opener", None)  # it reads the environment once
        page = Page(cluster)
        page._on_message(page, {"start": True}, [])
        assert page.wait_event("cluster")["nodes"] == [1]
        assert page.order("put", key="61", value="31")["revision"] > 0


def test_no_code_sends_requests_in_a_way_that_obeys_http_proxy() -> None:
    obeys = re.compile(r"\burl(open|retrieve)\(|^(import|from) (requests|httpx)\b", re.MULTILINE)
    folders = ("python", "scripts", "tests", "bench", "examples")
    files = [file for folder in folders for file in (ROOT / folder).rglob("*.py")]
    assert files and not [file for file in files if obeys.search(file.read_text(encoding="utf-8"))]


def test_a_cluster_shows_its_widget_once_and_ends_it() -> None:
    with paxledger.Cluster(nodes=1) as cluster:
        import ipykernel  # noqa: F401  what a notebook has loaded

        bundle, _ = cluster._repr_mimebundle_()
        assert "application/vnd.jupyter.widget-view+json" in bundle
        assert cluster._repr_mimebundle_()[0] == bundle
        process = cluster._console._process
        assert process.poll() is None
    assert process.poll() == 0
    assert cluster._repr_mimebundle_() == {}


def test_a_world_is_played_and_broken_in_its_page() -> None:
    world = World(nodes=3, seed=1)
    page = WorldPage(world)
    page._on_message(page, {"start": True}, [])
    assert page.wait_event("cluster")["nodes"] == [1, 2, 3]
    assert page.wait_event("time")["now_ms"] == 0
    page.order("time", playing=True)
    page.wait_event("block")
    page.order("time", playing=False)
    before = world.now
    assert before > 0
    page.order("kill", node=3)
    assert [fault.text for fault in world.faults()] == ["kill 3"]
    page.order("step")
    assert world.now > before
    page.order("heal")
    assert world.faults() == []
    copy = World(plan=unquote(world.link.partition("#plan=")[2]))
    copy.run(until=world.now)
    assert copy.trace_hash == world.trace_hash


def test_the_slider_of_the_page_takes_the_world_back() -> None:
    world = World(nodes=3, seed=1)
    world.run(1)
    request = world.put(1, "alice", "555-0100")
    world.run(1)
    page = WorldPage(world)
    page.order("kill", node=3)
    assert page.order("go_to", ms=500) == {"arrived": True}
    assert (world.now, world.faults(), request.outcome) == (0.5, [], "unfinished")
    assert page.order("go_to", ms=60_000) == {"arrived": True}
    assert [fault.text for fault in world.faults()] == ["kill 3"] and request.outcome == "ok"
    assert "negative" in page.order("go_to", ms=-1)["error"]
