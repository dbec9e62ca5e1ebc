"""With the default settings, everything works at round trips of 300 ms."""

import contextlib
import itertools
import queue
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import paxledger
from cluster import BIN_DIR

ONE_WAY = 0.15


def carry(source, target):
    """Pass all bytes on, each `ONE_WAY` later."""
    chunks = queue.SimpleQueue()

    def write():
        with contextlib.suppress(OSError):
            while True:
                due, data = chunks.get()
                time.sleep(max(0, due - time.monotonic()))
                if not data:
                    return target.shutdown(socket.SHUT_WR)
                target.sendall(data)

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            chunks.put((time.monotonic() + ONE_WAY, data))
    chunks.put((0, b""))
    writer.join()


@contextlib.contextmanager
def far_from(endpoint):
    """Yield an endpoint that leads to the given one over a long way."""
    host, port = endpoint.removeprefix("tcp://").rsplit(":", 1)

    def connect(client):
        time.sleep(2 * ONE_WAY)  # for the handshake of TCP
        with client, socket.create_connection((host, int(port))) as node:
            back = threading.Thread(target=carry, args=(node, client), daemon=True)
            back.start()
            carry(client, node)
            back.join()

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=connect, args=(server.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=accept, daemon=True).start()
        yield f"tcp://127.0.0.1:{server.getsockname()[1]}"
        server.shutdown(socket.SHUT_RDWR)


def use_everything(endpoint, name):
    with paxledger.Client(endpoint) as db:
        # This call has no time to wait, and begins without a connection or a session.
        lock = db.lock(name)
        assert lock.acquire(timeout=0)
        with db.watch(f"{name}/") as watch:
            db.put(f"{name}/key", "value", guard=lock)
            assert watch.next(timeout=10).value == b"value"
        assert db.get(f"{name}/key") == b"value"
        assert lock.held
        lock.release()


@pytest.mark.quick
def test_each_of_three_distant_nodes_serves_and_they_elect_a_new_leader():
    with paxledger.Cluster(nodes=3) as cluster:
        cluster.wait_for_leader()
        for pair in itertools.combinations(cluster.ids, 2):
            cluster.delay(*pair, ONE_WAY)
        endpoints = [cluster.node(node).endpoint for node in cluster.ids]
        with ThreadPoolExecutor() as pool:
            list(pool.map(use_everything, endpoints, "abc"))

        cluster.kill(cluster.leader())
        with cluster.client(timeout=20) as db:
            assert db.get("a/key") == b"value"


@pytest.fixture(scope="module")
def far_node():
    with paxledger.Cluster(nodes=1) as cluster, far_from(cluster.node(1).endpoint) as endpoint:
        yield endpoint


def test_a_distant_client_is_served(far_node):
    use_everything(far_node, "far")


@pytest.mark.quick
def test_status_does_not_take_a_distant_node_for_a_silent_one(far_node):
    command = [BIN_DIR / "paxledger", "status", "--endpoint", far_node]
    status = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False)
    assert "leader" in status.stdout, status
