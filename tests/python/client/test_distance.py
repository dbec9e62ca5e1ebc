"""With the default settings, everything works at round trips of 300 ms."""

import contextlib
import functools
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
from etcd_front import make_front
from waiting import wait_until

__all__ = ["make_front"]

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
        # If the node has stopped meanwhile, the client sees its connection close.
        with (
            client,
            contextlib.suppress(ConnectionError),
            socket.create_connection((host, int(port))) as node,
        ):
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


def file_with(cluster, nodes, addresses):
    """Write a cluster.yaml that lists these nodes in this order, some at other addresses."""
    lines = cluster.config.read_text().splitlines(keepends=True)
    text = f"cluster: {cluster.name}\nnodes:\n"
    for node in nodes:
        (line,) = (each for each in lines if f"{{id: {node.id}," in each)
        text += line.replace(node.endpoint, addresses.get(node, node.endpoint))
    file = cluster.root / "ordered.yaml"
    file.write_text(text)
    return file


def is_served_by(node, write):
    before = node.metric("commands_total")
    write()
    return node.metric("commands_total") > before


def test_the_order_of_a_file_counts_without_balance(make_cluster):
    cluster = make_cluster().start()
    first = max(cluster.others(cluster.leader()), key=lambda node: node.id)
    file = file_with(cluster, [first, *cluster.others(first)], {})
    with paxledger.Client(file, balance=False) as db:
        assert is_served_by(first, lambda: db.put("k", "v"))
        assert db.admin("status", node=first.id)["node"] == first.id
    put = [BIN_DIR / "paxledger", "put", "k", "v", "-f", file]
    assert is_served_by(first, lambda: subprocess.run(put, check=True))


def test_clients_and_the_front_stay_at_a_near_follower(make_cluster, make_front):
    cluster = make_cluster().start()
    leader = cluster.leader()
    near, other = cluster.others(leader)
    with contextlib.ExitStack() as stack:
        far = {node: stack.enter_context(far_from(node.endpoint)) for node in (leader, other)}
        file = file_with(cluster, [near, leader, other], far)
        for _ in range(6):
            with paxledger.Client(file) as db:
                assert is_served_by(near, functools.partial(db.put, "k", "v"))

        front = make_front(cluster, credentials=file)
        found = "\netcd_server_leader_changes_seen_total 1"
        wait_until("the front knows the leader", lambda: found in front.http("/metrics")[1])
        assert is_served_by(near, lambda: front.call("kv/put", key=b"k", value=b"v"))
        front.stop()
