"""A cluster.yaml with a ZeroMQ front, for tests of the commands that run that front."""

import json

import pytest
import zmq

from waiting import wait_until
from zeromq_probe import publish


class Bus:
    """A cluster whose file has a front with entries at free ports."""

    def __init__(self, cluster, settings):
        self.cluster = cluster
        self.plain = cluster.config.read_text() + settings
        self.ports = [cluster.take_port() for _ in range(2)]
        self.addresses = [f"tcp://127.0.0.1:{port}" for port in self.ports]
        self.http = f"127.0.0.1:{cluster.take_port()}"

    def write(self, *entries, settings=""):
        bound = [{"bind": at, **each} for at, each in zip(self.addresses, entries, strict=False)]
        section = f"zeromq: {json.dumps(bound)}\nzeromq_http: {self.http}\n"
        self.cluster.config.write_text(self.plain + section + settings)

    def status(self):
        return json.loads(self.cluster.command("status", "-o", "json").stdout)

    def front(self):
        return self.status()["zeromq"][0]

    def await_problem(self, kind):
        """Return the text of the problem."""

        def texts():
            return [each["text"] for each in self.status()["attention"] if each["kind"] == kind]

        return wait_until(f"status reports {kind}", texts, 60, 0.2)[0]

    def push(self, count, size):
        """Return once the front has read these messages."""

        def read():
            entry = self.front()["entries"][0]
            return entry["stored"] + entry["buffered_messages"]

        with zmq.Context() as context, context.socket(zmq.PUSH) as sender:
            sender.connect(self.addresses[0])
            for _ in range(count):
                sender.send(bytes(size))
        wait_until("the front has read them", lambda: read() == count, 60, 0.2)

    def users(self):
        return self.cluster.json("user", "list")["users"]

    def rights(self):
        """Return those of all users, once the front has shown that it may write."""
        assert publish(self.addresses[0], b"hello")
        return [(each["name"], each["role"], each["prefix"]) for each in self.users()]


@pytest.fixture
def make_bus(make_cluster):
    clusters = []

    def make(*entries, size=1, history="7d", **options):
        clusters.append(make_cluster(size, **options))
        bus = Bus(clusters[-1], f"history: {history}\n")
        bus.write(*entries)
        return bus

    yield make
    for cluster in clusters:
        cluster.command("down", "--accept-data-loss")
