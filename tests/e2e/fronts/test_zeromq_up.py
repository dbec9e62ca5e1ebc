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
from supervised import crash
from waiting import wait_until
from zeromq_front import stored_values
from zeromq_probe import fetch, publish

USAGE, OTHER = 2, 8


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
            for command in (["restart", "--force"], ["fault", "restart", "zeromq"]):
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
        for command in (["restart", "--only-zeromq"], ["fault", "restart", "zeromq"]):
            refused = bus.cluster.command(*command)
            assert refused.returncode != 0 and "(topic jobs)" in refused.stderr
            assert bus.front()["pid"] == pid and publish(bus.addresses[0], b"still served")
    crash(bus.cluster.data_dir / "zeromq.pid")
    assert publish(bus.addresses[0], b"it has kept its supervisor")
    assert "`zeromq` cannot count yet" in bus.cluster.command("status").stderr
    bus.cluster.json("restart")
    assert publish(bus.addresses[1], b"new")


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
    for topic, command in (("other", "fault restart zeromq"), ("third", "restart --only-zeromq")):
        bus.write({"topic": topic})
        bus.cluster.json(*command.split())
        assert bus.rights() == [("zeromq@node-1", "write", topic + "#")]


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
            assert (
                "by hand. To apply edits, send it SIGHUP" in bus.cluster.command("restart").stderr
            )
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
    settings = "limits: {message_bytes: 8MiB}\nzeromq_journal: {size: 16MiB}\n"
    bus = make_bus({"topic": "jobs", "group": "idle"}, settings=settings)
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
    assert "messages wait in the journal" in bus.cluster.command("down").stderr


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
