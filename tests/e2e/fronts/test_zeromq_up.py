"""How `up`, `restart` and `down` run the ZeroMQ front, and what `status` and its metrics show."""

import contextlib
import errno
import itertools
import json
import re
import shutil
import socket
import subprocess
import threading
from functools import partial

import pytest
import zmq

import paxledger
from cluster import COMMAND, ROOT
from slow_callers import port_connector, slow_callers
from waiting import wait_until
from zeromq_front import stored_values
from zeromq_probe import fetch, publish

USAGE, OTHER = 2, 8


class Bus:
    """A cluster whose file has a front with entries at free ports."""

    def __init__(self, cluster, settings):
        self.cluster = cluster
        self.plain = cluster.config.read_text() + settings
        self.ports = [cluster.take_port() for _ in range(2)]
        self.addresses = [f"tcp://127.0.0.1:{port}" for port in self.ports]
        self.http = f"127.0.0.1:{cluster.take_port()}"

    def write(self, *entries):
        bound = [{"bind": at, **each} for at, each in zip(self.addresses, entries, strict=False)]
        section = f"zeromq: {json.dumps(bound)}\nzeromq_http: {self.http}\n"
        self.cluster.config.write_text(self.plain + section)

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


@pytest.mark.quick
def test_status_tells_a_working_front_from_a_paused_and_a_dead_one(make_bus, open_console):
    topic = '<b>"a"\\\n'
    bus = make_bus({"topic": topic}, {"topic": topic, "subscriber": "archive"})
    cluster = bus.cluster
    assert bus.addresses[0] in cluster.command("up").stdout
    publish(bus.addresses[0], b"hello")
    wait_until("it is counted", lambda: bus.front()["entries"][0]["stored"] == 1)
    status = cluster.json("status")
    assert status["attention"] == []
    assert [(each["name"], each["lag"]) for each in status["subscribers"]] == [("archive", 1)]
    assert "subscriber archive" in cluster.command("status").stdout
    metrics = (
        fetch(bus.http, "/metrics")[1] + cluster.command("status", "--subscriber-metrics").stdout
    )
    assert f'{{entry="{bus.addresses[0]}",topic="<b>\\"a\\"' in metrics
    assert 'subscriber="archive"} 1\n' in metrics
    open_console(cluster).events().wait("health", lambda event: len(event.get("entries", [])) == 3)

    for fault, state in (("pause", "paused"), ("kill", "stopped")):
        assert cluster.json("fault", fault, "zeromq") == {"zeromq": state}
        assert "ZeroMQ front" in cluster.command("fault", "list").stdout
        (problem,) = cluster.json("status", code=OTHER)["attention"]
        assert problem["kind"] == "zeromq_down" and state in problem["text"]
        cluster.json("fault", "heal")
        assert bus.front()["state"] == "running"
    cluster.json("down")
    assert bus.front()["state"] == "stopped" and not list(cluster.data_dir.glob("zeromq.*pid"))


def test_the_reference_names_each_field_and_metric_of_the_front(make_bus):
    bus = make_bus({"topic": "scans"})
    bus.cluster.json("up")
    section = (ROOT / "docs/reference/http.md").read_text().split("## The ZeroMQ front")[1]
    status = json.loads(fetch(bus.http, "/status")[1])
    (entry,) = status["entries"]
    metrics = re.findall(
        r"^# TYPE (?:paxledger_zeromq_)?(\w+)", fetch(bus.http, "/metrics")[1], re.M
    )
    names = {*status, *entry, *entry["refused_messages"], *entry["refused_peers"], *metrics}
    assert names - set(re.findall(r'[`"](\w+)[`"]', section)) == set()


def test_a_restart_loses_nothing_of_a_pub_socket(make_bus):
    bus = make_bus({"topic": "scans"}, size=3)
    bus.cluster.json("up")
    sent, refused, is_done, pids = [], [], threading.Event(), {bus.front()["pid"]}
    with zmq.Context() as context, context.socket(zmq.XPUB) as publisher:
        publisher.connect(bus.addresses[0])
        assert publisher.poll(60_000), "the front subscribes"

        def send():
            for number in itertools.count():
                publisher.send(b"%d" % number)
                sent.append(b"%d" % number)
                with socket.socket() as probe:
                    if probe.connect_ex(("127.0.0.1", bus.ports[0])) == errno.ECONNREFUSED:
                        refused.append(number)
                if is_done.wait(0.002):
                    return

        sender = threading.Thread(target=send)
        sender.start()
        try:
            for command in (["restart"], ["fault", "restart", "zeromq"]):
                bus.cluster.json(*command)
                pids.add(bus.front()["pid"])
        finally:
            is_done.set()
            sender.join()
        stored = partial(stored_values, bus.cluster, "scans")
        wait_until("the last one is stored", lambda: sent[-1] in stored(), 60, 0.2)
        assert stored() == sent
    assert len(pids) == 3 and not refused, "a front listens at all times"


def test_a_taken_port_fails_up_and_restart_and_all_else_keeps_running(make_bus):
    bus = make_bus({"topic": "scans"}, {"topic": "jobs"})
    with socket.create_server(("127.0.0.1", bus.ports[1])):
        refused = bus.cluster.command("up")
        assert refused.returncode == OTHER and f"{bus.addresses[1]} (topic jobs)" in refused.stderr
        bus.cluster.json("put", "a", "1")

        bus.write({"topic": "scans"})
        bus.cluster.json("up")
        pid = bus.front()["pid"]
        bus.write({"topic": "scans"}, {"topic": "jobs"})
        assert "(topic jobs)" in bus.cluster.command("fault", "restart", "zeromq").stderr
        assert bus.front()["pid"] == pid and publish(bus.addresses[0], b"still served")
    assert "`zeromq` cannot count yet" in bus.cluster.command("status").stderr
    bus.cluster.json("restart")
    assert publish(bus.addresses[1], b"new")


def test_an_edit_of_an_entry_needs_no_restart_of_the_nodes(make_bus):
    bus = make_bus({"topic": "scans"})
    nodes = bus.cluster.json("up")["nodes"]
    bus.write({"topic": "scans"}, {"topic": "jobs"})
    bus.cluster.json("restart", "--only-zeromq")
    assert publish(bus.addresses[1], b"new")
    assert bus.cluster.json("up")["nodes"] == nodes


def test_the_pages_answer_behind_hundreds_of_slow_connections(make_bus, monkeypatch):
    bus = make_bus({"topic": "scans"})
    bus.cluster.json("up")
    port = int(bus.http.split(":")[1])
    with contextlib.ExitStack() as stack, slow_callers(port_connector(stack, port), 350):
        assert fetch(bus.http, "/livez") == (200, "ok\n")

    monkeypatch.chdir(bus.cluster.data_dir)  # The path of a socket must be short.
    with contextlib.ExitStack() as stack:

        def connect():
            connection = stack.enter_context(socket.socket(socket.AF_UNIX))
            connection.connect("zeromq.sock")
            return connection

        with slow_callers(connect, 350):
            assert bus.front()["state"] == "running"


def test_down_does_not_take_a_missing_last_report_for_no_loss(make_bus):
    bus = make_bus({"topic": "scans"})
    bus.cluster.json("up")
    assert "lost_messages" not in bus.cluster.json("down")
    bus.cluster.json("up")
    (bus.cluster.data_dir / "zeromq.last-reports").mkdir()  # So the front cannot write it.
    done = bus.cluster.command("down", "-o", "json")
    assert done.returncode == OTHER and "may have LOST messages" in done.stderr
    assert json.loads(done.stdout) == {"stopped": 1, "lost_messages": 0, "losses_uncounted": True}


def test_a_mistake_in_the_file_leaves_the_running_cluster_in_reach(make_bus):
    bus = make_bus({"topic": "scans"})
    bus.cluster.json("up")
    bus.cluster.json("put", "a", "1")
    bus.write({"topic": "scans", "subcriber": "archive"})
    for command in (["status"], ["get", "a"], ["topic"]):
        done = bus.cluster.command(*command)
        assert done.returncode == 0 and "subcriber" in done.stderr
    # There, the processes of the nodes tell nothing, as if they belonged to another user.
    elsewhere = ["unshare", "--user", "--map-root-user", "--mount"]
    if subprocess.run([*elsewhere, "true"], check=False).returncode != 0:
        pytest.skip("this user cannot make a mount namespace")
    subprocess.run([*elsewhere, COMMAND, "-f", bus.cluster.config, "down"], check=True)
    assert not list(bus.cluster.data_dir.glob("*.pid"))


@pytest.mark.long
def test_restart_keeps_a_front_that_holds_messages_until_the_nodes_have_room(make_bus):
    bus = make_bus({"topic": "jobs", "group": "idle"}, settings="limits: {message_bytes: 16MiB}\n")
    bus.cluster.json("up")
    bus.push(110, 100_000)
    assert "leave it running" in bus.await_problem("zeromq_blocked")
    pid = bus.front()["pid"]
    for command in (["restart"], ["restart", "--only-zeromq"]):
        refused = bus.cluster.command(*command)
        assert refused.returncode == OTHER and "--accept-data-loss" in refused.stderr
        assert bus.front()["pid"] == pid
    bus.cluster.config.write_text(bus.cluster.config.read_text().replace("16MiB", "64MiB"))
    bus.cluster.json("restart")
    assert bus.front()["pid"] != pid and bus.status()["groups"][0]["waiting"] == 110


@pytest.mark.long
def test_down_refuses_to_lose_messages_also_those_of_a_paused_front(make_bus):
    bus = make_bus({"topic": "scans"}, size=3)
    bus.cluster.json("up")
    for node in (1, 2):
        bus.cluster.json("fault", "kill", node)
    bus.push(7, 10)
    bus.cluster.json("fault", "pause", "zeromq")
    refused = bus.cluster.command("down")
    assert refused.returncode == OTHER and "only copy of 7 messages" in refused.stderr
    assert bus.status()["nodes"][2]["reachable"]
    bus.cluster.json("up")
    assert "lost_messages" not in bus.cluster.json("down")
    bus.cluster.json("up")
    assert bus.cluster.json("topic", "scans")["messages"] == 7


@pytest.mark.long
@pytest.mark.parametrize(
    "command",
    ["down --accept-data-loss", "restart --only-zeromq --accept-data-loss", "fault stop zeromq"],
)
def test_a_command_that_loses_messages_counts_them_and_fails(make_bus, command):
    bus = make_bus({"topic": "scans"})
    bus.cluster.json("up")
    bus.cluster.json("fault", "kill", 1)
    bus.push(7, 10)
    pid = bus.front()["pid"]
    done = bus.cluster.command(*command.split())
    assert done.returncode == OTHER and "LOST 7 messages" in done.stderr
    assert bus.front().get("pid") != pid


@pytest.mark.long
def test_down_ends_a_front_that_does_not_answer(make_bus, monkeypatch):
    bus = make_bus({"topic": "scans"})
    bus.cluster.json("up")
    bus.cluster.json("fault", "kill", 1)
    bus.push(7, 10)
    monkeypatch.chdir(bus.cluster.data_dir)  # The path of a socket must be short.
    with socket.socket(socket.AF_UNIX) as silent:
        silent.bind("silent.sock")
        silent.listen()
        shutil.move("silent.sock", "zeromq.sock")
        assert bus.front()["state"] == "hung"
        assert bus.cluster.json("down", code=OTHER)["lost_messages"] == 7


@pytest.mark.long
def test_python_stops_a_front_that_holds_messages_only_if_it_is_told_to():
    with paxledger.Cluster(nodes=1, zeromq=[{"topic": "scans"}]) as cluster:
        cluster.kill(1)
        with zmq.Context() as context, context.socket(zmq.PUSH) as sender:
            sender.connect(cluster.zeromq[0].address)
            sender.send(b"waits")
        with pytest.raises(paxledger.ProcessError, match="only copy of 1 message"):
            cluster.stop()
        with pytest.warns(UserWarning, match="LOST 1 message "):
            cluster.stop(accept_data_loss=True)


@pytest.mark.long
def test_python_neither_replaces_nor_closes_a_front_that_holds_messages(make_bus):
    bus = make_bus({"topic": "jobs", "group": "idle"}, settings="limits: {message_bytes: 16MiB}\n")
    with paxledger.Cluster(bus.cluster.config) as cluster:
        bus.push(110, 100_000)
        bus.await_problem("zeromq_blocked")
        pid = bus.front()["pid"]
        bus.write({"topic": "jobs", "group": "other"})
        for call in (cluster.start, cluster.close):
            with pytest.raises(paxledger.ProcessError, match="only copy"):
                call()
        assert bus.front()["pid"] == pid and not cluster.closed
        with pytest.warns(UserWarning, match=r"LOST \d+ messages"):
            cluster.close(accept_data_loss=True)


@pytest.mark.long
def test_status_names_a_group_without_workers_and_a_program_that_does_not_fit(make_bus):
    bus = make_bus({"topic": "jobs", "group": "worker"})
    bus.cluster.json("up")
    bus.write({"topic": "jobs", "group": "workers"})
    bus.cluster.json("restart", "--only-zeromq")
    bus.push(3, 10)
    with zmq.Context() as context, context.socket(zmq.SUB) as misfit:
        misfit.connect(bus.addresses[0])
        assert "use PULL or REP" in bus.await_problem("zeromq_refused")
    assert "--delete-group worker`" in bus.await_problem("group_unserved")
    assert "3 messages waiting" in bus.cluster.command("status").stdout


def test_a_wrong_entry_starts_nothing(make_bus):
    bus = make_bus({"topic": "a#b"})
    refused = bus.cluster.command("up")
    assert refused.returncode == USAGE and "cluster.yaml:" in refused.stderr
    assert not bus.cluster.data_dir.exists()


def test_the_user_of_the_front_has_the_least_rights_for_its_entries(make_bus):
    bus = make_bus({"topic": "lab/scans"}, {"topic": "lab/jobs"}, with_keys=True)
    bus.cluster.json("up", "--new")
    assert bus.rights() == [("zeromq@node-1", "write", "lab/")]
    bus.write({"topic": "other"})
    bus.cluster.json("fault", "restart", "zeromq")
    assert bus.rights() == [("zeromq@node-1", "write", "other#")]


@pytest.mark.long
def test_a_restore_does_not_bring_back_a_removed_user_of_the_front(make_bus):
    bus = make_bus({"topic": "scans"}, with_keys=True)
    cluster = bus.cluster
    cluster.json("up", "--new")
    (leaked,) = bus.users()
    cluster.json("backup", cluster.root / "backup")
    cluster.json("user", "remove", leaked["name"])
    cluster.json("fault", "restart", "zeromq")
    cluster.json("down")
    shutil.rmtree(cluster.data_dir / "node-1")
    restored = cluster.command("restore", cluster.root / "backup")
    assert restored.returncode == 0
    assert "zeromq@" not in restored.stdout
    assert bus.rights() == [("zeromq@node-1", "write", "scans#")]
    assert bus.users()[0]["key"] != leaked["key"]


def test_a_front_that_was_started_by_hand_is_shown_and_left_alone(make_bus):
    bus = make_bus({"topic": "scans"})
    bus.cluster.json("up")
    bus.cluster.json("fault", "stop", "zeromq")
    with subprocess.Popen([COMMAND, "zeromq", "-f", bus.cluster.config]) as front:
        try:
            wait_until("it serves", lambda: bus.front().get("pid") == front.pid)
            assert "as a service or by hand" in bus.cluster.command("restart").stderr
            assert bus.cluster.command("fault", "kill", "zeromq").returncode != 0
            assert bus.front()["pid"] == front.pid
        finally:
            front.terminate()


@pytest.mark.long
def test_status_shows_the_front_while_the_cluster_has_no_majority(make_bus):
    bus = make_bus({"topic": "scans"}, size=3, with_keys=True)
    bus.cluster.json("up", "--new")
    for node in (2, 3):
        bus.cluster.json("fault", "kill", node)
    bus.cluster.json("fault", "restart", "zeromq")
    with zmq.Context() as context, context.socket(zmq.PUSH) as sender:
        sender.connect(bus.addresses[0])
        sender.send(b"waits")
        bus.await_problem("zeromq_blocked")
        wait_until("it is buffered", lambda: bus.front()["entries"][0]["buffered_bytes"])
        assert [fetch(bus.http, path)[0] for path in ("/livez", "/readyz")] == [200, 503]
        bus.cluster.json("fault", "heal")
        wait_until("it is stored", lambda: bus.front()["entries"][0]["stored"] == 1, 60)
    wait_until("all is well", lambda: bus.status()["attention"] == [], 60)
    metrics = fetch(bus.http, "/metrics")[1]
    promtool = [ROOT / "scripts/internal/promtool", "check", "metrics"]
    subprocess.run(promtool, input=metrics, text=True, check=True)


@pytest.mark.long
def test_status_names_the_topic_whose_group_fills_its_budget(make_bus):
    bus = make_bus({"topic": "jobs", "group": "idle"}, settings="limits: {message_bytes: 8MiB}\n")
    bus.cluster.json("up")
    with zmq.Context() as context, context.socket(zmq.PUSH) as sender:
        sender.linger = 0
        sender.connect(bus.addresses[0])
        for _ in range(600):
            sender.send(bytes(64 << 10))
        sender.send(b"last")
        assert "group idle, on which nobody works" in bus.await_problem("topic_at_budget")
        wait_until("it stops reading", lambda: bus.front()["entries"][0]["paused"], 60)
        assert "NOT reading" in bus.cluster.command("status").stdout
    assert "the only copy" in bus.cluster.command("down").stderr


@pytest.mark.long
def test_status_and_metrics_warn_before_and_after_the_pruning_reaches_a_subscriber(make_bus):
    bus = make_bus({"topic": "scans"}, history="4s")
    bus.cluster.json("up")
    with paxledger.Client(bus.cluster.config) as db:
        topic = db.topic("of python")
        topic.retain(count=1)
        topic.subscribe(subscriber="away").close()
        for _ in range(5):
            topic.publish(b"missed")
    assert "subscriber away" in bus.await_problem("subscriber_near_pruning")
    sample = 'paxledger_subscriber_pruning{topic="of python",subscriber="away"} '
    wait_until("it is exported", lambda: f"{sample}1" in fetch(bus.http, "/metrics")[1], 60, 0.2)
    bus.cluster.json("prune", "--before", "now", "--yes", "--accept-data-loss")
    bus.await_problem("subscriber_overtaken")


@pytest.mark.long
def test_status_after_a_prune_says_what_a_reader_would_get(make_bus):
    bus = make_bus({"topic": "scans"})
    bus.cluster.json("up")
    with paxledger.Client(bus.cluster.config) as db:
        topic = db.topic("t", codec="json")
        topic.retain(count=1)
        topic.add_subscriber("before")
        topic.publish_many([1, 2])
        bus.cluster.json("prune", "--before", "now", "--yes", "--accept-data-loss")
        topic.add_subscriber("after", new=True)
        for number in range(3, 30):
            topic.publish(number)
        (problem,) = bus.status()["attention"]
        assert "subscriber before" in problem["text"] and "may miss" in problem["text"]
        with pytest.raises(paxledger.Pruned), topic.subscribe(subscriber="before") as reader:
            reader.next(60)
