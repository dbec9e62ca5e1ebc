"""The topics of 0.6.0 reach cluster version 6, and its clients never miss a message in silence."""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import zmq

import paxledger
from cluster import COMMAND, DAEMON, Server
from load import Load
from paxledger import audit
from released_client import BULK, HOUR, RETENTIONS, STATES
from rolling import old_command, released_programs, wait_newest_version
from sample_messages import WAIT, take, work_off
from waiting import scaled, wait_until

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]
TOO_OLD = "upgrade this client"


@pytest.fixture
def old():
    return released_programs("python")


class OldProgram:
    """One program of released_client.py."""

    def __init__(self, old, cluster, name):
        self.output = cluster.root / f"{name}.jsonl"
        with self.output.open("w") as output:
            self.process = subprocess.Popen(
                [
                    sys.executable,
                    Path(__file__).parent / "released_client.py",
                    cluster.config,
                    name,
                ],
                env={**os.environ, "PYTHONPATH": str(old.parents[1] / "package")},
                stdin=subprocess.PIPE,
                stdout=output,
            )

    def lines(self):
        return [json.loads(line) for line in self.output.read_text().split("\n")[:-1]]

    def wait_progress(self):
        count = len(self.lines())
        wait_until(f"{self.output.stem} gets on", lambda: len(self.lines()) > count + 3, 120)

    def finish(self):
        self.process.communicate(timeout=scaled(180))
        assert self.process.returncode == 0
        return self.lines()

    def finish_too_old(self):
        """Returns the messages that it got before its error."""
        *messages, last = self.finish()
        assert TOO_OLD in last["error"]
        return messages


@pytest.fixture
def run_old(old):
    programs = []

    def run(cluster, name):
        programs.append(OldProgram(old, cluster, name))
        return programs[-1]

    yield run
    for program in programs:
        program.process.kill()
        program.process.communicate()


def released_cluster(make_cluster, old, **options):
    cluster = make_cluster(settings="history: keep\n", **options)
    for node in cluster.nodes:
        node.daemon = old / "paxledgerd"
    return cluster.start()


def upgrade_nodes(cluster):
    for node in cluster.nodes:
        assert node.stop() == 0
        node.daemon = DAEMON
        node.start().wait_ready()


def stage_of(node):
    return (node.status()["topic_upgrade"] or {}).get("stage")


def client_of(cluster):
    return paxledger.Client(cluster.config, timeout=scaled(60), codec="str")


def pairs(messages):
    return [[message.revision, message.value] for message in messages]


def check_kept(topic, numbers):
    """The topic has what its retention keeps of `fill`. Returns all that was published."""
    published = [[n, value] for n, value in zip(numbers, ["first", *STATES], strict=True)]
    kept = published[{"count": 1, "acked": 2}.get(topic.name, 0) :]
    with topic.subscribe() as reader:
        assert pairs(take(reader, len(kept))) == kept and topic.count() == len(kept)
    assert [(each.value, each.error) for each in topic.dead("workers")] == [("dead", "no")]
    (delayed,) = topic.delayed()
    assert delayed.value == "delayed" and HOUR / 2 < delayed.due_in <= HOUR
    assert topic.publish("again", id="new") == numbers[-1]
    return published


def check_states(topic, numbers):
    """Each message of `fill` is where it was."""
    published = check_kept(topic, numbers)
    with topic.subscribe(since=0) as reader:
        assert pairs(take(reader, len(published))) == published
    with topic.subscribe(subscriber="archive") as reader:
        assert pairs(take(reader, len(STATES))) == published[1:]

    group = topic.groups()["workers"]
    assert (group.waiting, group.held, group.delayed, group.dead) == (2, 1, 1, 1)
    with topic.subscribe("workers", ordered=False) as reader:
        found = [(each.value, each.attempt) for each in work_off(reader, 2)]
    assert found == [("returned", 2), ("new", 1)]


def check_restored_states(topic, numbers):
    """A restore has no history, and gives the held message back to the group."""
    published = check_kept(topic, numbers)
    with topic.subscribe(subscriber="archive") as reader:
        if topic.name == "acked":  # Only the history had the subscriber's next message.
            with pytest.raises(paxledger.Pruned):
                reader.next(WAIT)
        else:
            assert pairs(take(reader, len(STATES))) == published[1:]

    group = topic.groups()["workers"]
    assert (group.waiting, group.held, group.delayed, group.dead) == (3, 0, 1, 1)
    with topic.subscribe("workers", ordered=False) as reader:
        assert sorted(pairs(work_off(reader, 3))) == published[-3:]


def slow_down(cluster):
    """Each step of the conversion then takes a fifth of a second."""
    for node in cluster.nodes:
        for other in cluster.others(node):
            assert cluster.fault(node, peer=other.id, delay_ms=100).ok


def test_topics_are_converted_under_load_and_across_crashes(make_cluster, old, run_old):
    cluster = released_cluster(make_cluster, old)
    filled = run_old(cluster, "fill").finish()
    publisher = run_old(cluster, "publish")
    with Load(cluster) as load:
        upgrade_nodes(cluster)
        publisher.wait_progress()
        slow_down(cluster)
        assert "The topics are being converted" in cluster.command("upgrade", "--now").stdout
        leader = cluster.leader()
        leader.kill()
        successor = cluster.leader(cluster.others(leader))
        keys = successor.status()["keys"]
        successor.wait_status("it converts further", lambda now: now["keys"] < keys - 6000)
        assert stage_of(successor) == "converting"
        cluster.kill(cluster.others(leader))
        cluster.start()
        wait_until("all are converted", lambda: not any(map(stage_of, cluster.nodes)), 120)
        publisher.wait_progress()
        load.wait_progress()
    acknowledged = publisher.finish()

    with client_of(cluster) as db:
        stored = {item.key.encode(): item.value.encode() for item in db.scan()}
        assert load.promise.values.items() <= stored.items()
        assert not [key for key in stored if b"#topic/message/" in key]
        assert [each["topic"] for each in filled] == list(RETENTIONS)
        for each in filled:
            check_states(db.topic(each["topic"]), each["numbers"])
        with db.topic("bulk").subscribe("workers") as reader:
            assert [m.value for m in work_off(reader, BULK)] == [str(n) for n in range(BULK)]
        assert db.topic("shop/live").count() == len(acknowledged)
        with db.topic("shop/live").subscribe("workers") as reader:
            assert pairs(work_off(reader, len(acknowledged))) == acknowledged
    assert cluster.json("verify", "--outcomes")["ok"]
    assert not any("another state" in node.log_text() for node in cluster.nodes)
    cluster.stop()
    assert audit.main([str(cluster.data_dir)]) == 0


def test_a_backup_in_the_middle_of_the_conversion_has_every_message(make_cluster, old, run_old):
    """The topics before "bulk" are converted then, and "count" is not."""
    cluster, restored = released_cluster(make_cluster, old), make_cluster(1)
    filled = run_old(cluster, "fill").finish()
    upgrade_nodes(cluster)
    file, keys = cluster.root / "middle.backup", cluster.root / "cluster.pub"
    keys.write_text(cluster.command("member", "keys").stdout)
    slow_down(cluster)
    leader = cluster.leader()
    cluster.json("upgrade", "--now")
    leader.wait_status("it converts the bulk", lambda now: now["keys"] < BULK)
    saved = cluster.json("backup", file, "--keys", keys)
    assert 1000 < saved["keys"] < BULK and saved["messages"] > 1000, "it has both forms"

    restored.json("restore", file, "--keys", keys)
    with client_of(restored) as db:
        assert not [item.key for item in db.scan() if "#topic/message/" in item.key]
        assert [each["topic"] for each in filled] == list(RETENTIONS)
        for each in filled:
            check_restored_states(db.topic(each["topic"]), each["numbers"])
        bulk = db.topic("bulk")
        assert bulk.count() == BULK
        with bulk.subscribe("workers") as reader:
            numbers, values = zip(*pairs(work_off(reader, BULK)), strict=True)
        assert list(values) == [str(n) for n in range(BULK)]
        assert bulk.publish("next") > numbers[-1]
    with client_of(cluster) as db, db.topic("bulk").subscribe() as reader:
        assert tuple(each.revision for each in take(reader, BULK)) == numbers


def test_old_readers_hold_the_version_and_then_get_an_error(make_cluster, old, run_old):
    cluster = released_cluster(make_cluster, old, with_keys=True)
    publisher = run_old(cluster, "publish")
    publisher.wait_progress()
    readers = {name: run_old(cluster, name) for name in ("member", "subscriber", "prefix")}
    bystander = run_old(cluster, "watch")
    upgrade_nodes(cluster)
    for reader in readers.values():
        reader.wait_progress()
    wait_until("no node listens", lambda: "listening" not in map(stage_of, cluster.nodes))
    said = cluster.command("status").stdout
    for words in ("Cluster version 5 of 6", 'publisher to "shop/live"', 'group "workers"',
                  'reader of "shop/live"', "subscriber of a prefix", "upgrade --now"):  # fmt: skip
        assert words in said, said
    stranger = cluster.add_user("stranger", "--role", "read", "--prefix", "other/")
    seen = subprocess.run([COMMAND, "-f", stranger, "status", "-o", "json"],
                          capture_output=True, text=True, check=False).stdout  # fmt: skip
    assert '"held"' in seen and "shop/live" not in seen
    with paxledger.Client(cluster.config, timeout=1) as db, pytest.raises(paxledger.Error) as wait:
        db.topic("shop/live").publish("too early")
    assert "needs cluster version 6" in str(wait.value)

    with client_of(cluster) as db, db.watch("shop/") as new_watch:
        assert cluster.json("upgrade", "--now") == {"cluster_version": 6}
        got = {name: reader.finish_too_old() for name, reader in readers.items()}
        publisher.wait_progress()
        published = publisher.finish()
        assert next(change for change in new_watch if change.key == "shop/live#topic/published")
        db.put("settings/mode", "new")
        wait_until("the watch of other keys still works", lambda: bystander.lines() == ["new"])

        # Today's clients continue where the old ones have stopped.
        for messages in got.values():
            assert messages == published[: len(messages)]
        topic = db.topic("shop/live")
        with topic.subscribe("workers") as reader:
            rest = published[len(got["member"]) :]
            assert pairs(work_off(reader, len(rest))) == rest
        with topic.subscribe(subscriber="archive") as reader:
            first = pairs([reader.next(WAIT)])[0]
            assert published.index(first) <= len(got["subscriber"])
            rest = published[published.index(first) + 1 :]
            assert pairs(take(reader, len(rest))) == rest

    for command in (
        "subscribe shop/live", "subscribe shop/live --group late",
        "subscribe shop/live --since all",
        "scan shop/live#topic/message/", "watch shop/ --after 0",
    ):  # fmt: skip
        done = old_command(old, cluster, *command.split())
        assert done.returncode != 0 and TOO_OLD.encode() in done.stderr, done


def test_the_version_rises_once_old_clients_are_gone(make_cluster, old):
    """A member of today waits meanwhile, and does not hold the version back."""
    cluster = released_cluster(make_cluster, old)
    assert "older program" in cluster.command("upgrade", "--now").stderr
    assert old_command(old, cluster, "publish", "jobs", "before").returncode == 0
    member = Server("member", cluster.root / "member.log")
    arguments = ["subscribe", "jobs", "--group", "g", "--limit", "2", "--timeout", "10m"]
    member.launch([str(COMMAND), "-f", str(cluster.config), *arguments])
    try:
        upgrade_nodes(cluster)
        assert old_command(old, cluster, "publish", "jobs", "meanwhile").returncode == 0
        assert "held" in map(stage_of, cluster.nodes)
        assert member.wait_exit(120) == 0
    finally:
        if member.running:
            member.kill()
    assert member.log_file.read_text().split()[-2:] == ["before", "meanwhile"]
    wait_newest_version(cluster)


def test_a_new_member_waits_at_version_5_and_then_gets_its_messages(make_cluster, old, run_old):
    """It waits for longer than its client's timeout and its own lease."""
    cluster = released_cluster(make_cluster, old)
    publisher = run_old(cluster, "publish")
    publisher.wait_progress()
    patience = scaled(2)
    with (
        paxledger.Client(cluster.config, timeout=patience, codec="str") as db,
        db.topic("shop/live").subscribe("workers", ttl=patience) as member,
    ):
        assert member.fetch(1, timeout=2 * patience) == []
        upgrade_nodes(cluster)
        publisher.wait_progress()
        assert member.fetch(1, timeout=2 * patience) == []
        assert {node.version("cluster") for node in cluster.nodes} == {5}

        with ThreadPoolExecutor(1) as thread:
            first = thread.submit(work_off, member, 1)
            publisher.wait_progress()
            assert not first.done()
            assert cluster.json("upgrade", "--now") == {"cluster_version": 6}
            got = first.result()
        publisher.wait_progress()
        published = publisher.finish()
        got += work_off(member, len(published) - 1)
        assert pairs(got) == published and {each.attempt for each in got} == {1}


def test_an_old_front_stores_what_it_gets_across_the_upgrade(make_cluster, old):
    cluster = released_cluster(make_cluster, old)
    address, file = f"tcp://127.0.0.1:{cluster.take_port()}", cluster.root / "front.yaml"
    entries = [{"topic": "scans", "bind": address}]
    entries.append({"topic": "scans", "bind": f"tcp://127.0.0.1:{cluster.take_port()}"})
    file.write_text(f"{cluster.config.read_text()}zeromq: {json.dumps(entries)}\n")
    front = Server("old front", cluster.root / "front.log")
    front.launch([str(old / "paxledger"), "zeromq", "-f", str(file)])
    sent = []
    with zmq.Context() as context, context.socket(zmq.PUSH) as sender, client_of(cluster) as db:
        reader = context.socket(zmq.SUB)
        try:
            sender.connect(address)
            reader.connect(entries[1]["bind"])
            reader.subscribe("")

            def send():
                for _ in range(300):
                    sent.append([b"scan", b"%d" % len(sent)])
                    sender.send_multipart(sent[-1])

            send()
            upgrade_nodes(cluster)
            send()
            cluster.json("upgrade", "--now")
            send()
            wait_until("its log says to upgrade", lambda: TOO_OLD in front.log_file.read_text(), 60)
            send()
            with db.topic("scans", codec="frames").subscribe(since="all") as replay:
                assert [message.value for message in take(replay, len(sent))] == sent
        finally:
            reader.close(linger=0)
            sender.close(linger=0)
            front.kill()


def test_a_new_front_buffers_until_version_6_and_ends_the_old_count(make_cluster, old):
    cluster = released_cluster(make_cluster, old)
    for name in "scans", "unserved":
        assert old_command(old, cluster, "topic", name, "--keep", "1000").returncode == 0
    address = f"tcp://127.0.0.1:{cluster.take_port()}"
    front = Server("front", cluster.root / "front.log")
    front.launch([str(COMMAND), "zeromq", "-f", str(cluster.config), "scans", "--bind", address])
    with zmq.Context() as context, context.socket(zmq.REQ) as sender, client_of(cluster) as db:
        sender.linger, sender.rcvtimeo = 0, int(scaled(120) * 1000)
        try:
            sender.connect(address)
            sender.send(b"early")
            wait_until("it listens", lambda: "serving" in front.log_file.read_text())
            upgrade_nodes(cluster)
            assert sender.recv().isdigit()
        finally:
            front.kill()
        topics = db.topics()
        assert topics["scans"].is_default and db.get("scans#topic/transient")
        assert topics["unserved"].retention["count"] == 1000
