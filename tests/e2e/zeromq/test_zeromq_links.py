"""Programs on other machines, whose links to the ZeroMQ front fail."""

import contextlib
import json
import shlex
import signal
import sys

import pytest

from machines import Machines
from waiting import wait_until
from zeromq_front import numbered

pytestmark = pytest.mark.long

HTTP_PORT = 9000
# A default socket. A reader prints the first word of each message. A sender sends each line that
# is appended to its file, and closes its socket at the line "close".
PROGRAM = """
import json, sys, time, zmq
kind, address, lines, options = sys.argv[1:]
context = zmq.Context()
socket = context.socket(getattr(zmq, kind))
for option, value in json.loads(options).items():
    setattr(socket, option, value)
(socket.bind if "*" in address else socket.connect)(address)
if kind == "SUB":
    socket.subscribe("")
with open(lines, "rb+", buffering=0) as file:
    while kind != "PUSH":
        file.write(socket.recv().split()[0] + b"\\n")
    rest = b""
    while rest != b"close":
        *whole, rest = (rest + file.read()).split(b"\\n")
        for line in whole:
            socket.send(line)
        time.sleep(0.02)
socket.close()
context.term()
"""


class Program:
    def __init__(self, network, machine, kind, address, **options):
        self.file = network.folder / f"program-{len(network.programs)}"
        self.file.touch()
        words = [sys.executable, "-c", PROGRAM, kind, address, str(self.file), json.dumps(options)]
        self.process = network.machines.start(machine, f"exec {shlex.join(words)}")
        network.programs.append(self)

    def send(self, *messages, then=b""):
        with self.file.open("ab") as file:
            file.write(b"".join(message + b"\n" for message in messages) + then)

    def received(self):
        return self.file.read_bytes().split()

    def wait_for(self, *words, timeout=30):
        wait_until(f"it has {words[:3]}", lambda: set(words) <= set(self.received()), timeout, 0.2)


class Network:
    """A node and a front at 10.0.0.1, and two further machines."""

    def __init__(self, folder, machines):
        self.folder = folder
        self.machines = machines
        self.programs = []

    def start(self, *entries, **settings):
        """Entry N binds the port 6000 + N of an interface, unless it has `connect`."""
        listed = [{"insecure": True, **entry} for entry in entries]
        for index, entry in enumerate(listed):
            if "connect" not in entry:
                entry["bind"] = f"tcp://eth0:{6000 + index}"
        settings.update(nodes=1, history="keep", zeromq_http=f"127.0.0.1:{HTTP_PORT}")
        text = json.dumps({"cluster": "links", "zeromq": listed, **settings})
        (self.folder / "front" / "cluster.yaml").write_text(text)
        self.machines.run("front", "paxledger up")

    def connect(self, machine, kind, index, **options):
        return Program(self, machine, kind, f"tcp://10.0.0.1:{6000 + index}", **options)

    def entries(self):
        return json.loads(self.machines.page("front", HTTP_PORT, "/status"))["entries"]

    def wait_each(self, field, expected, timeout=20):
        """Wait until the entries have these values."""

        def have_them():
            found = [entry[field] for entry in self.entries()]
            assert found == expected, found
            return True

        wait_until(f"{field} is {expected}", have_them, timeout, 0.5)


@pytest.fixture
def network(tmp_path):
    with contextlib.closing(Machines(tmp_path, ["front", "far", "other"])) as machines:
        yield Network(tmp_path, machines)


def test_silent_readers_make_room_and_return_and_all_others_stay(network):
    network.machines.set_hosts({"source": "10.0.0.2"})
    network.start(
        {"topic": "idle", "subscriber": "s"},
        {"topic": "busy", "subscriber": "s"},
        {"topic": "jobs", "group": "g"},
        {"topic": "busy"},
        {"topic": "full", "subscriber": "s"},
        {"topic": "bound", "group": "g", "connect": "tcp://10.0.0.2:7000"},
        {"topic": "bound", "group": "g"},
        {"topic": "idle", "connect": "tcp://source:7001"},
    )
    idle, busy, plain = (network.connect("far", "SUB", index) for index in (0, 1, 3))
    worker = network.connect("far", "PULL", 2)
    bound = Program(network, "far", "PULL", "tcp://*:7000")
    far_sender = network.connect("far", "PUSH", 0)
    _, moved = (Program(network, name, "PUSH", "tcp://*:7001") for name in ("far", "other"))
    stopped = network.connect("other", "SUB", 4)
    senders = {index: network.connect("front", "PUSH", index) for index in (1, 2, 4, 6)}
    both, jobs = {"PUSH": 1, "SUB": 1}, {"PUSH": 1, "PULL": 1}
    network.wait_each(
        "connections", [both, both, jobs, {"SUB": 1}, both, {"PULL": 1}, {"PUSH": 1}, {"PUSH": 1}]
    )
    for sender in (far_sender, *senders.values()):
        sender.send(b"before")
    for reader in (idle, busy, plain, worker, bound, stopped):
        reader.wait_for(b"before")

    stopped.process.send_signal(signal.SIGSTOP)
    senders[4].send(*numbered(1000, size=10_000))
    network.machines.begin_outage("far")
    network.machines.set_hosts({"source": "10.0.0.3"})
    during = numbered(100)
    for index in (1, 2):
        senders[index].send(*during)
    for kind, index in (("SUB", 1), ("PULL", 2)):
        replacement = network.connect("front", kind, index)
        replacement.wait_for(*during, timeout=70)
        replacement.process.kill()
    network.wait_each("lost_links", [1, 1, 1, 0, 0, 1, 0, 1])

    network.machines.end_outage("far")
    stopped.process.send_signal(signal.SIGCONT)
    for sender in (far_sender, *senders.values()):
        sender.send(b"after")
    moved.send(b"moved")
    idle.wait_for(b"moved")
    # Before Linux 6.15, and for `plain`, the kernel may pause two minutes between two attempts.
    for reader in (idle, busy, plain, worker, bound, stopped):
        reader.wait_for(b"after", timeout=130)
    assert plain.received() == [b"before", *during, b"after"]
    assert stopped.received() == [b"before", *numbered(1000), b"after"]


def test_a_reader_returns_after_the_kernel_has_ended_its_connection(network):
    network.machines.run("front", "echo 2 >/proc/sys/net/ipv4/tcp_retries2")
    network.start({"topic": "t", "subscriber": "s"})
    reader, sender = network.connect("far", "SUB", 0), network.connect("front", "PUSH", 0)
    sender.send(b"before")
    reader.wait_for(b"before")

    network.machines.drop_packets("front", ["10.0.0.2"])
    sender.send(b"during")
    network.wait_each("lost_links", [1], timeout=70)
    network.machines.drop_packets("front", [])
    reader.wait_for(b"during")


def test_a_pause_costs_senders_on_other_machines_no_message(network):
    network.start(
        *({"topic": topic, "subscriber": "s"} for topic in ("closes", "beats")),
        zeromq_journal={"size": "1MiB"},
    )
    network.machines.run("front", "paxledger fault kill 1")
    for index in range(2):
        network.connect("front", "PUSH", index).send(b"filler".ljust(1_500_000))
    network.wait_each("paused", [True, True])

    network.machines.run("far", "echo 4096 1000000 4000000 >/proc/sys/net/ipv4/tcp_wmem")
    messages = numbered(300, size=1000)
    closing = network.connect("far", "PUSH", 0)
    beating = network.connect("far", "PUSH", 1, heartbeat_ivl=100, heartbeat_timeout=1000)
    network.wait_each("connections", [{"PUSH": 2}, {"PUSH": 2}])
    closing.send(*messages, then=b"close")
    closing.process.wait()
    until = network.entries()[1]["buffered_s"] + 3
    wait_until("the pause lasts", lambda: network.entries()[1]["buffered_s"] > until, interval=0.5)
    beating.send(*messages)
    # A sender that had hung up would have a further connection.
    network.wait_each("connections", [{"PUSH": 2}, {"PUSH": 2}])

    network.machines.run("front", "paxledger up")
    network.wait_each("stored", [1 + len(messages)] * 2)
