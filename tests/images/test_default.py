"""The default target of deploy/Containerfile serves."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest
import zmq

from containers import Container, container
from waiting import scaled, wait_until
from zeromq_probe import fetch, publish

NODES = (1, 2, 3)
FRONT = "tcp://127.0.0.1:5577"
MAKE_TOKEN = "umask 077 && openssl rand -hex 20 >data/http.token"


def describe_node(node: int, key: str) -> str:
    peer, client, http = (f"127.0.0.1:{base + node}" for base in (7200, 7100, 7300))
    return f'  - {{id: {node}, peer: {peer}, client: {client}, http: {http}, key: "{key}"}}\n'


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Container]]:
    """Three containers. Each has its own volume and key, and runs the image's entry point."""
    logs = tmp_path_factory.mktemp("nodes")
    with contextlib.ExitStack() as stack:
        made = [stack.enter_context(container("default", logs / f"{n}.log")) for n in NODES]
        description = "cluster: images\nhistory: 7d\nnodes:\n"
        for node, each in zip(NODES, made, strict=True):
            key = each.run("paxledger", "keygen", f"data/node-{node}.key").strip()
            description += describe_node(node, key)
        for each in made:
            each.run("sh", "-c", MAKE_TOKEN)
            each.run("tee", "cluster.yaml", stdin=description)
            each.start_entrypoint("--initialise")
        for node in NODES:
            address = f"127.0.0.1:{7300 + node}"
            wait_until("the node is ready", lambda a=address: fetch(a, "/readyz")[0] == 200, 60)
        yield made


def test_three_nodes_take_a_put_and_a_get(nodes: list[Container]) -> None:
    assert nodes[0].run("id", "-u") == "900\n"
    nodes[0].run("paxledger", "put", "alice", "555-0100")
    assert nodes[2].run("paxledger", "get", "alice").strip() == "555-0100"


def test_the_zeromq_front_stores_a_message_and_replays_it(nodes: list[Container]) -> None:
    nodes[1].start("paxledger", "zeromq", "scans", "--bind", FRONT, "--since", "all")
    assert publish(FRONT, b"scan", b"1") > 0
    with zmq.Context.instance().socket(zmq.SUB) as reader:
        reader.linger, reader.rcvtimeo = 0, int(scaled(60_000))
        reader.subscribe(b"")
        reader.connect(FRONT)
        assert reader.recv_multipart() == [b"scan", b"1"]


def test_the_etcd_front_serves(nodes: list[Container]) -> None:
    nodes[0].run("sh", "-c", "umask 077 && paxledger user add etcd --role write >credentials")
    nodes[0].start("paxledger-etcd", "--credentials", "credentials", "--listen", "127.0.0.1:2379")
    wait_until("the front is ready", lambda: fetch("127.0.0.1:2379", "/readyz")[0] == 200, 60)


def test_a_node_serves_as_a_user_that_the_image_does_not_know(tmp_path: Path) -> None:
    """With the chart's `runAs: assigned`, the platform chooses the user, and opens the volume."""
    volume = tmp_path / "volume"
    volume.mkdir()
    volume.chmod(0o2770)
    options = ("--user=1000680000:0", f"--volume={volume}:/var/lib/paxledger")
    with container("default", tmp_path / "log") as node:
        key = node.run("paxledger", "keygen", "data/node-9.key", options=options).strip()
        node.run("sh", "-c", MAKE_TOKEN, options=options)
        (volume / "cluster.yaml").write_text(f"cluster: assigned\nnodes:\n{describe_node(9, key)}")
        node.start_entrypoint("--initialise", options=options)
        wait_until("the node is ready", lambda: fetch("127.0.0.1:7309", "/readyz")[0] == 200, 60)
        node.run("paxledger", "put", "bob", "555-0199", options=options)
        assert node.run("paxledger", "get", "bob", options=options).strip() == "555-0199"
    assert (volume / "data/node-9").stat().st_uid == 1000680000
