"""Clusters with keys serve known users only."""

from __future__ import annotations

import contextlib
import socket
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
import zmq

from cluster import COMMAND, Cluster, wait_log
from load import Load, check_kept
from plain_client import (
    ADMIN,
    GET,
    LINEARIZABLE,
    NOT_FOUND,
    OK,
    PUT,
    TIMEOUT,
    UNAUTHORIZED,
    Command,
    Connection,
    Keys,
    PlainClient,
    Reply,
)
from waiting import scaled, wait_until


@pytest.fixture
def keyed(make_cluster: Callable[..., Cluster]) -> Cluster:
    """Three nodes with keys that serve."""
    return make_cluster(with_keys=True).start()


def add_user(cluster: Cluster, name: str, *options: str) -> tuple[Path, Keys]:
    """Adds a user, and gives the credentials as a file and as keys."""
    run = cluster.command("user", "add", name, *options)
    assert run.returncode == 0, run.stderr
    file = cluster.root / f"{name}.credentials"
    file.touch(0o600)
    file.write_text(run.stdout)
    (secret,) = [line.split('"')[1] for line in run.stdout.splitlines() if "secret:" in line]
    assert cluster.keys
    return file, Keys(secret.encode(), cluster.keys.servers)


def run_as(file: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [COMMAND, *arguments, "--credentials", file, "--timeout", "5s"],
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.quick
def test_a_client_without_a_key_is_told_so_however_fast_it_greets(keyed: Cluster) -> None:
    with socket.create_connection(("127.0.0.1", keyed.node(1).client_port), 15) as connection:
        connection.sendall(b"\xff" + bytes(8) + b"\x7f\x03\x00NULL" + bytes(48))
        with connection.makefile("rb") as answer:
            assert b"CURVE" in answer.read(64)


def test_nobody_without_a_known_key_is_heard(keyed: Cluster) -> None:
    assert keyed.keys
    stranger = Keys(zmq.curve_keypair()[1], keyed.keys.servers)
    for keys in (None, stranger):
        client = keyed.client(keys=keys, deadline=1.0)
        with contextlib.suppress(zmq.Again):  # the node has ended the connection already
            assert client.get(b"key").code == TIMEOUT
    wait_log(keyed.node(1), r"refused 127\.0\.0\.1 at the port for clients: its key \S+ is not")
    run = subprocess.run(
        [COMMAND, "get", "key", "--endpoint", keyed.endpoints[0], "--timeout", "2s"],
        capture_output=True,
        text=True,
        check=False,
    )
    assert "unauthorized: only clients with a key may use " + keyed.endpoints[0] in run.stderr


def test_users_do_what_their_role_allows(keyed: Cluster) -> None:
    reader, _ = add_user(keyed, "reader")
    writer, _ = add_user(keyed, "writer", "--role", "write", "--prefix", "app/")
    admin, _ = add_user(keyed, "boss", "--role", "admin")
    assert run_as(writer, "put", "app/a", "1").returncode == 0
    assert run_as(reader, "get", "app/a").stdout == "1\n"
    assert run_as(writer, "scan", "app/").returncode == 0
    assert run_as(writer, "status").returncode == 0
    for file, arguments, reason in (
        (reader, ["put", "app/a", "2"], "the user reader may not write keys"),
        (reader, ["user", "list"], "may not use system keys"),
        (reader, ["member", "remove", "3"], "which is for administrators"),
        (writer, ["put", "other", "2"], 'may not use keys that do not begin with "app/"'),
        (writer, ["scan"], 'may not use keys that do not begin with "app/"'),
        (writer, ["log"], 'do not begin with "app/". The log has all keys'),
        (writer, ["log", "--node", "1"], "may not read the log, which has all keys"),
    ):
        refused = run_as(file, *arguments)
        assert refused.returncode != 0, arguments
        assert reason in refused.stderr
    assert "app/a" in run_as(admin, "scan").stdout
    assert "user/" not in run_as(admin, "scan").stdout
    assert run_as(admin, "user", "remove", "reader").returncode == 0
    assert "reader" not in run_as(admin, "user", "list").stdout
    assert "this key is not known to" in run_as(reader, "get", "app/a").stderr


def test_a_removed_user_is_refused_on_an_open_connection(keyed: Cluster) -> None:
    _, keys = add_user(keyed, "alice", "--role", "write")
    clients = [PlainClient([node.endpoint], keys=keys) for node in keyed.nodes]
    with contextlib.ExitStack() as stack:
        for client in clients:
            stack.enter_context(contextlib.closing(client))
            assert client.get(b"key").code == NOT_FOUND
        assert clients[0].open().code == OK
        assert keyed.command("user", "remove", "alice").returncode == 0
        keyed.wait_same_heads()
        write = Command(PUT, clients[0].session, 1, key=b"key", value=b"value")
        assert clients[0].execute(write).code == UNAUTHORIZED
        for client in clients:
            assert client.get(b"key").code == UNAUTHORIZED
            assert client.admin("status").code == UNAUTHORIZED


def test_secrets_must_be_private_and_belong_to_their_node(keyed: Cluster) -> None:
    credentials, _ = add_user(keyed, "alice")
    credentials.chmod(0o644)
    assert "chmod 600 it" in run_as(credentials, "get", "key").stderr
    node = keyed.node(3)
    node.kill()
    key = keyed.data_dir / "node-3.key"
    key.write_bytes(zmq.curve_keypair()[1])
    for mode, reason in ((0o644, "chmod 600 it"), (0o600, "does not belong to its key")):
        key.chmod(mode)
        assert node.start().wait_exit() != 0
        assert reason in node.log_text()


def test_a_stolen_routing_id_gets_no_replies_of_its_owner(keyed: Cluster) -> None:
    _, keys = add_user(keyed, "thief", "--prefix", "other/")
    leader = keyed.leader()
    followers = keyed.others(leader)
    node = followers[0]
    assert keyed.client().put(b"secret", b"value").code == OK
    keyed.wait_same_heads()
    assert keyed.fault(node, peer=leader.id, delay_ms=scaled(1000)).code == OK

    def status_of(connection: Connection) -> Reply | None:
        connection.post((ADMIN, 2, 0, "status", ""))
        return connection.wait(2, scaled(0.05))

    # The answer to this read waits for the leader.
    with contextlib.closing(Connection(node.endpoint, keyed.keys, routing_id=b"id")) as owner:
        owner.post((GET, 1, 60_000, LINEARIZABLE, b"secret"))
        wait_until("the node has the read", lambda: status_of(owner))

    def steal() -> Connection | None:
        thief = Connection(node.endpoint, keys, routing_id=b"id")
        if status_of(thief):
            return thief
        thief.close()
        return None

    with contextlib.closing(wait_until("the id is free", steal)) as thief:
        keyed.heal()
        assert node.client().get(b"secret").code == OK  # answered after the first read
        wait_until("the thief is served", lambda: status_of(thief))
        assert thief.wait(1, scaled(0.1)) is None


def test_a_cluster_with_keys_keeps_its_promises(keyed: Cluster) -> None:
    with Load(keyed) as load:
        for node in keyed.nodes:
            load.wait_progress()
            node.kill()
            node.start()
            keyed.wait_serving()
    check_kept(keyed, load.promise)


def test_a_user_on_another_machine_can_ask_one_node(keyed: Cluster) -> None:
    file, _ = add_user(keyed, "alice", "--role", "read")
    elsewhere = keyed.root / "laptop" / file.name
    elsewhere.parent.mkdir()
    file.rename(elsewhere)
    keyed.json("put", "k", "v")
    get = [str(COMMAND), "get", "k", "--raw", "-f", str(elsewhere), "--node"]
    assert subprocess.run([*get, "2"], capture_output=True).stdout == b"v"
    assert b"unknown node 4" in subprocess.run([*get, "4"], capture_output=True).stderr
