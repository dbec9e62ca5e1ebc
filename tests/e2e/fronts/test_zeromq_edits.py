"""How the commands and Python reload the ZeroMQ front, and what they do about its journal."""

from __future__ import annotations

import contextlib
import json
import shutil
import socketserver
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import zmq
import zmq.auth

import paxledger
from cluster import COMMAND
from supervised import crash, runs
from waiting import wait_until
from zeromq_front import stored_values
from zeromq_probe import publish
from zeromq_up import Bus

MakeBus = Callable[..., Bus]
OTHER = 8
SCANS, JOBS = {"topic": "scans"}, {"topic": "jobs"}
# A few messages use up the budget of this cluster, since nobody works on the group.
SMALL_BUDGET = "limits: {message_bytes: 8MiB}\n"
IDLE_JOBS = {"topic": "jobs", "group": "idle"}


@contextlib.contextmanager
def lasting_connection(address: str) -> Iterator[None]:
    """Store a message before and after the block, through a connection that must not break."""
    with zmq.Context() as context, context.socket(zmq.REQ) as request:
        request.linger, request.rcvtimeo = 0, 60_000
        with request.get_monitor_socket(zmq.EVENT_DISCONNECTED) as disconnects:
            request.connect(address)

            def store() -> None:
                request.send(b"one")
                request.recv()

            store()
            yield
            store()
            assert not disconnects.poll(0)
            request.disable_monitor()


def renumber(bus: Bus, old: int, new: int) -> None:
    """Replace the only node of the file by one with another id, and other ports."""
    (line,) = [each for each in bus.plain.splitlines() if f"{{id: {old}," in each]
    doors = {door: f"127.0.0.1:{bus.cluster.take_port()}" for door in ("peer", "client", "http")}
    bus.plain = bus.plain.replace(line, "  - " + json.dumps({"id": new, **doors}))


@pytest.mark.quick
def test_an_edit_costs_no_connection_and_outlasts_a_crash(make_bus: MakeBus) -> None:
    bus = make_bus(SCANS)
    nodes, pid = bus.cluster.json("up")["nodes"], bus.front()["pid"]
    with lasting_connection(bus.addresses[0]):
        bus.cluster.json("restart", "--only-zeromq")  # It is current already.
        bus.write(SCANS, JOBS)
        bus.cluster.json("restart", "--only-zeromq")
        assert publish(bus.addresses[1], b"new")
        assert bus.cluster.json("up")["nodes"] == nodes
        bus.cluster.json("restart")
    assert bus.front()["pid"] == pid
    crash(bus.cluster.data_dir / "zeromq.pid")
    assert publish(bus.addresses[1], b"still new")
    assert "cannot count yet" not in bus.cluster.command("status").stderr


def test_only_another_program_or_journal_needs_a_new_process(
    make_bus: MakeBus, tmp_path: Path
) -> None:
    bus = make_bus(SCANS)
    bus.cluster.json("up")
    pids = [bus.front()["pid"]]
    bus.cluster.json("restart", "--only-zeromq", "--force")
    pids.append(bus.front()["pid"])
    bus.write(SCANS, settings="zeromq_journal: {dir: elsewhere}\n")
    bus.cluster.json("restart", "--only-zeromq")
    pids.append(bus.front()["pid"])
    for program in ("paxledger", "paxledgerd"):
        shutil.copy(Path(COMMAND).with_name(program), tmp_path)
    command = [tmp_path / "paxledger", "-f", bus.cluster.config, "restart", "--only-zeromq"]
    subprocess.run(command, check=True, capture_output=True)
    pids.append(bus.front()["pid"])
    assert [runs(pid) for pid in pids] == [False, False, False, True]


@pytest.mark.parametrize("new_id", [2, 1], ids=["other node", "other addresses"])
@pytest.mark.parametrize("by", ["command", "python"])
def test_the_front_follows_a_change_of_all_nodes(make_bus: MakeBus, by: str, new_id: int) -> None:
    bus = make_bus(SCANS)
    with contextlib.ExitStack() as stack:
        if by == "python":
            apply = stack.enter_context(paxledger.Cluster(bus.cluster.config)).start
        else:
            bus.cluster.json("up")
            apply = lambda: bus.cluster.json("restart")  # noqa: E731
        with lasting_connection(bus.addresses[0]):
            renumber(bus, 1, new_id)
            bus.write(SCANS, JOBS)
            apply()
        assert publish(bus.addresses[1], b"new")
        assert stored_values(bus.cluster, "scans") == [b"one", b"one"]


def test_python_applies_a_changed_key_file(make_bus: MakeBus, tmp_path: Path) -> None:
    clients = tmp_path / "clients"
    clients.mkdir()
    public, secret = zmq.auth.create_certificates(tmp_path, "front")
    Path(secret).chmod(0o600)
    shutil.copy(zmq.auth.create_certificates(tmp_path, "first")[0], clients)
    bus = make_bus({**SCANS, "curve": {"secret": secret, "clients": str(clients)}})
    with paxledger.Cluster(bus.cluster.config) as cluster:
        pid = bus.front()["pid"]
        new_public, new_secret = zmq.auth.create_certificates(tmp_path, "second")
        shutil.copy(new_public, clients)
        cluster.start()
        with zmq.Context() as context, context.socket(zmq.REQ) as request:
            request.linger, request.rcvtimeo = 0, 60_000
            request.curve_publickey, request.curve_secretkey = zmq.auth.load_certificate(new_secret)
            request.curve_serverkey = zmq.auth.load_certificate(public)[0]
            request.connect(bus.addresses[0])
            request.send(b"admitted")
            assert int(request.recv())
        assert bus.front()["pid"] == pid


@pytest.mark.long
@pytest.mark.parametrize("command", ["down", "fault stop zeromq", "fault kill zeromq"])
def test_messages_wait_in_the_journal_for_the_next_start(make_bus: MakeBus, command: str) -> None:
    bus = make_bus(SCANS)
    bus.cluster.json("up")
    bus.cluster.json("fault", "kill", 1)
    bus.push(7, 10)
    done = bus.cluster.command(*command.split())
    assert done.returncode == 0, done.stderr
    assert ("7 messages wait in the journal" in done.stderr) == ("kill" not in command)
    bus.cluster.json("up")
    wait_until("they are stored", lambda: bus.cluster.json("topic", "scans")["messages"] == 7)
    assert "journal" not in bus.cluster.command("down").stderr


@pytest.mark.long
def test_python_leaves_messages_in_the_journal(make_bus: MakeBus) -> None:
    bus = make_bus(SCANS)
    cluster = paxledger.Cluster(bus.cluster.config).start()
    cluster.kill(1)
    bus.push(1, 10)
    with pytest.warns(UserWarning, match="1 message waits in the journal"):
        cluster.close()
    with paxledger.Cluster(bus.cluster.config):
        wait_until("it is stored", lambda: bus.cluster.json("topic", "scans")["messages"] == 1)


@pytest.mark.long
@pytest.mark.parametrize("entries", [[], [JOBS]], ids=["no entry", "another entry"])
def test_up_stores_the_journal_of_a_removed_entry(make_bus: MakeBus, entries: list[Any]) -> None:
    bus = make_bus(SCANS, with_keys=True)
    bus.cluster.json("up", "--new")
    bus.cluster.json("fault", "kill", 1)
    bus.push(7, 10)
    bus.cluster.json("down")
    bus.write(*entries)
    bus.cluster.json("up")
    assert bus.cluster.json("topic", "scans")["messages"] == 7
    if entries:
        assert bus.rights() == [("zeromq@node-1", "write", "jobs#")]
    else:
        assert bus.status()["zeromq"] == [] and not (bus.cluster.data_dir / "zeromq.pid").exists()


def test_a_front_whose_entries_were_all_removed_is_stopped(make_bus: MakeBus) -> None:
    bus = make_bus(SCANS)
    bus.cluster.json("up")
    pid = bus.front()["pid"]
    assert publish(bus.addresses[0], b"last")
    bus.write()
    bus.cluster.json("restart", "--only-zeromq")
    assert not runs(pid) and bus.status()["zeromq"] == []


@pytest.mark.long
def test_a_removed_entry_keeps_its_front_until_the_cluster_has_room(make_bus: MakeBus) -> None:
    bus = make_bus(IDLE_JOBS, settings=SMALL_BUDGET)
    bus.cluster.json("up")
    bus.push(110, 100_000)
    pid = bus.front()["pid"]
    bus.write()
    done = bus.cluster.command("restart", "--only-zeromq")
    assert done.returncode == 0 and "which the cluster does not take" in done.stderr
    assert bus.front()["pid"] == pid
    bus.plain = bus.plain.replace("8MiB", "64MiB")
    bus.write()
    bus.cluster.json("restart")
    wait_until("it has ended", lambda: not runs(pid), 60)
    assert bus.cluster.json("topic", "jobs")["messages"] == 110


@pytest.mark.long
def test_the_journal_does_not_move_away_from_its_messages(make_bus: MakeBus) -> None:
    bus = make_bus(SCANS)
    bus.cluster.json("up")
    bus.cluster.json("fault", "kill", 1)
    bus.push(7, 10)
    bus.write(SCANS, settings="zeromq_journal: {dir: elsewhere}\n")
    refused = bus.cluster.command("restart", "--only-zeromq")
    assert refused.returncode == OTHER and "names another folder" in refused.stderr
    assert "the earlier journal" in bus.cluster.command("down", "--accept-data-loss").stderr
    assert "the earlier journal" in bus.cluster.command("up").stderr
    bus.write(SCANS)
    bus.cluster.json("restart", "--only-zeromq")
    wait_until("they are stored", lambda: bus.cluster.json("topic", "scans")["messages"] == 7, 60)


@contextlib.contextmanager
def answering(report: dict[str, Any]) -> Iterator[None]:
    """Answer with this report in the place of the front, whose folder is the working directory."""

    class Page(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            while self.rfile.readline().strip():
                pass
            body = json.dumps(report).encode()
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body) + body)

    with socketserver.UnixStreamServer("stand-in.sock", Page) as server:
        Path("stand-in.sock").rename("zeromq.sock")
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield
        finally:
            server.shutdown()
            thread.join()


@pytest.mark.long
@pytest.mark.parametrize(
    ("journal", "command"),
    [("none", "restart --only-zeromq"), ("none", "down"), ("failed", "down")],
)
def test_a_front_with_the_only_copy_ends_only_if_the_loss_is_accepted(
    make_bus: MakeBus, monkeypatch: pytest.MonkeyPatch, journal: str, command: str
) -> None:
    bus = make_bus(SCANS)
    bus.cluster.json("up")
    pid = bus.front()["pid"]
    report = {"pid": pid, "cluster_problem": "no majority", "entries": [{"buffered_messages": 7}]}
    if journal == "failed":
        folder = str(bus.cluster.data_dir / "zeromq-journal")
        report |= {"journal_dir": folder, "journal_problem": "cannot write"}
    monkeypatch.chdir(bus.cluster.data_dir)  # The path of a socket must be short.
    with answering(report):
        refused = bus.cluster.command(*command.split())
        assert refused.returncode == OTHER and "only copy of 7 messages" in refused.stderr
        assert runs(pid)
        done = bus.cluster.command(*command.split(), "--accept-data-loss")
    assert done.returncode == 0 and "may have LOST 7 messages" in done.stderr
    assert not runs(pid)
