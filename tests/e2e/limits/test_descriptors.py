"""Connections cannot take the descriptors that a node needs for its disk and its peers."""

from __future__ import annotations

import resource
from functools import partial
from pathlib import Path

import pytest
import zmq

from cluster import Node
from cluster_fixtures import MakeCluster
from waiting import wait_until

LIMIT = 300


def open_descriptors(node: Node) -> int:
    return len(list(Path(f"/proc/{node.pid}/fd").iterdir()))


def has_many_descriptors(node: Node) -> bool:
    return open_descriptors(node) >= LIMIT // 2


@pytest.mark.quick
def test_many_connections_leave_the_nodes_serving_and_writing(make_cluster: MakeCluster) -> None:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    cluster = make_cluster()
    for node in cluster.nodes:
        # Less than a node wants, so that it has to raise its limit, and cannot raise it far.
        node.start("--initialise", wrapper=["prlimit", f"--nofile=64:{LIMIT}"])
    cluster.wait_serving()
    clients = [node.client() for node in cluster.nodes]
    assert all(client.put(b"before", b"the crowd").ok for client in clients)

    with zmq.Context() as context, context.socket(zmq.ROUTER) as crowd:
        crowd.linger = 0  # a DEALER would connect to each endpoint once
        for node in cluster.nodes:
            for _ in range(2 * LIMIT):
                crowd.connect(node.endpoint)
        for node in cluster.nodes:
            wait_until(
                f"connections have their share of node {node.id}",
                partial(has_many_descriptors, node),
            )
        # Enough for new segments of the log and new block files on every node.
        for number in range(60):
            client = clients[number % len(clients)]
            assert client.put(b"large/%d" % number, bytes(200_000)).ok
        for node in cluster.nodes:
            assert len(node.files("blocks/*")) > 5
            assert open_descriptors(node) < LIMIT
    cluster.wait_serving()
    cluster.wait_same_heads()
