"""Kept messages outlast a backup, a restore and a recovery, or the command names the missing."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import struct
import threading
from collections.abc import Iterator

import pytest
import zmq

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from recovery.test_backup import MAGIC, audit, back_up, zstd
from waiting import scaled, wait_until

CORRUPT, OTHER = 7, 8
SMALL_FILES = "limits: {checkpoint_bytes: 128KiB, block_file: 1MiB, log_segment: 4MiB}\n"
Messages = list[tuple[int, bytes]]


def connect(cluster: Cluster) -> paxledger.Client:
    return paxledger.Client(cluster.config, codec="bytes", timeout=scaled(20))


def publish(db: paxledger.Client, topic: str, values: list[bytes]) -> Messages:
    """The values must fit into one command, or be one large message."""
    db.topic(topic).publish_many(values)
    ((first, *_),) = json.loads(db.get(f"{topic}#topic/published"))["runs"]
    return list(enumerate(values, first))


def kept(cluster: Cluster, topic: str) -> Messages:
    with connect(cluster) as db, db.topic(topic).subscribe() as reader:
        messages = [reader.next(scaled(20)) for _ in range(db.topics()[topic].messages)]
    return [(each.revision, each.value) for each in messages]


def take(reader: paxledger.Subscription, count: int) -> Messages:
    taken = []
    for _ in range(count):
        message = reader.next(scaled(20))
        taken.append((message.revision, message.value))
        message.ack()
    return taken


def test_readers_continue_and_finished_messages_are_left_out(make_cluster: MakeCluster) -> None:
    old, new = make_cluster().start(), make_cluster(1)
    with connect(old) as db:
        jobs = db.topic("jobs")
        jobs.add_subscriber("archive")
        sent = publish(db, "jobs", [b"dead"]) + publish(db, "jobs", [os.urandom(3 << 20)])
        sent += publish(db, "jobs", [b"job %d" % n for n in range(3000)])
        other = publish(db, "other", [b"between"])
        sent += publish(db, "jobs", [os.urandom(5 << 20)]) + publish(db, "jobs", [b"last"])
        with jobs.subscribe("workers") as member:
            member.next(scaled(20)).reject("no")
            assert take(member, 20) == sent[1:21]
        with jobs.subscribe(subscriber="archive") as reader:
            assert take(reader, 10) == sent[:10]
    old.node(3).kill()
    file = back_up(old)
    keys, unfinished = file.with_suffix(".pub"), [sent[0], *sent[10:]]
    assert file.stat().st_size < 6 << 20, "the first large message is finished"
    assert b"and %d messages" % (len(unfinished) + 1) in audit(zstd(file.read_bytes(), "-d"), keys)

    assert new.json("restore", file, "--keys", keys)["messages"] == len(unfinished) + 1
    assert (kept(new, "jobs"), kept(new, "other")) == (unfinished, other)
    with connect(new) as db:
        jobs = db.topic("jobs")
        assert [each.value for each in jobs.dead("workers")] == [b"dead"]
        assert len(list(db.scan("jobs#topic/large/"))) == 1
        with jobs.subscribe("workers") as member:
            assert take(member, 3) == sent[21:24]
        with jobs.subscribe(subscriber="archive") as reader:
            assert take(reader, 3) == sent[10:13]
        with pytest.raises(paxledger.Pruned), jobs.subscribe(since=sent[5][0]) as reader:
            reader.next(scaled(20))


def test_a_changed_or_removed_message_is_detected(make_cluster: MakeCluster) -> None:
    old, new = make_cluster().start(), make_cluster(1)
    with connect(old) as db:
        db.put("key", b"value")
        first = [publish(db, "pay", [bytes([n]) * 600_000])[0] for n in range(2)]
        (last,) = publish(db, "pay", [b"pay alice"])
    file = back_up(old)
    keys, content = file.with_suffix(".pub"), zstd(file.read_bytes(), "-d")
    at = len(MAGIC)
    while (end := at + 4 + struct.unpack_from("<I", content, at)[0]) < len(content):
        at = end
    unsigned = content[:at] + content[at:].replace(b" node-", b" mode-")

    for changed in content.replace(b"pay alice", b"pay mally"), unsigned, content[:at]:
        assert audit(changed, keys).startswith(b"PROBLEM")
        file.write_bytes(zstd(changed))
        for command in "verify", "restore":
            assert new.command(command, file, "--keys", keys).returncode == CORRUPT
    refused = new.command("restore", file).stderr
    assert f'1 message of the topic "pay" (number {last[0]})' in refused
    assert "--accept-data-loss" in refused and not new.data_dir.exists()
    assert new.json("restore", file, "--accept-data-loss")["messages_lost"] == 1
    assert kept(new, "pay") == first


@contextlib.contextmanager
def lying(endpoint: str) -> Iterator[str]:
    """Yields a proxy of a node that sends other bytes for one message, and signs another text."""
    stop = threading.Event()
    context: zmq.Context[zmq.Socket[bytes]] = zmq.Context.instance()

    def serve() -> None:
        sender = b""
        while not stop.is_set():
            if front.poll(2):
                sender, packet = front.recv_multipart()
                back.send(packet)
            if back.poll(2):
                reply = back.recv().replace(b"pay alice", b"pay mally")
                front.send_multipart([sender, reply.replace(b"\nanswer ", b"\nforged ")])

    with context.socket(zmq.ROUTER) as front, context.socket(zmq.DEALER) as back:
        front.linger = back.linger = 0
        port = front.bind_to_random_port("tcp://127.0.0.1")
        back.connect(endpoint)
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield f"127.0.0.1:{port}"
        finally:
            stop.set()
            thread.join()


def test_a_node_that_sends_other_bytes_is_outvoted(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    cluster.json("publish", "pay", "pay alice")
    file = back_up(cluster)
    with lying(cluster.node(1).endpoint) as liar:
        endpoints = [f"--endpoint={each}" for each in (liar, *cluster.endpoints[1:])]
        assert cluster.command("backup", file, *endpoints).returncode == 0
        assert b"pay alice" in zstd(file.read_bytes(), "-d")
        run = cluster.command("backup", file, *endpoints[:2])
    assert run.returncode == CORRUPT and "the nodes disagree" in run.stderr


def publish_block_files(cluster: Cluster) -> Messages:
    """Fills about four block files. Snapshots cover the first two."""
    with connect(cluster) as db:
        sent = [publish(db, "scans", [os.urandom(250_000)])[0] for _ in range(14)]
    for node in cluster.nodes:
        files = wait_until("three files", lambda node=node: node.files("blocks/*.blocks")[2:])
        node.wait_status(
            "a snapshot", lambda status, at=files[0]: status["snapshot"] > int(at.stem)
        )
    return sent


def test_a_backup_saves_the_rest_if_no_node_has_a_block(make_cluster: MakeCluster) -> None:
    old, new = make_cluster(1, settings=SMALL_FILES).start(), make_cluster(1)
    sent = publish_block_files(old)
    complete = back_up(old)
    before = complete.read_bytes()
    old.stop()
    old.node(1).files("blocks/*.blocks")[1].unlink()
    old.node(1).start()
    old.wait_serving()

    run = old.command("backup", complete, "--timeout", "2s")
    assert (run.returncode, complete.read_bytes()) == (OTHER, before), run.stderr
    run = old.command("backup", old.root / "rest", "--timeout", "2s")
    assert run.returncode == OTHER and 'of the topic "scans"' in run.stderr
    lost = new.json("restore", old.root / "rest", "--accept-data-loss")["messages_lost"]
    left = kept(new, "scans")
    assert 0 < lost <= 5 and len(left) == len(sent) - lost
    assert {sent[0], sent[-1]} <= set(left) <= set(sent)


def test_recover_takes_each_block_from_any_node_or_refuses(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(5, settings=SMALL_FILES).start()
    sent = publish_block_files(cluster)
    cluster.wait_same_heads()
    cluster.stop()
    for node in cluster.nodes[2:]:
        node.wipe()
    first, second = (node.files("blocks/*.blocks") for node in cluster.nodes[:2])
    first[0].unlink()
    second[1].unlink()
    aside = shutil.move(second[0], cluster.root)
    refused = cluster.command("recover", "--yes")
    assert refused.returncode == CORRUPT, refused.stderr
    assert f"(numbers {sent[0][0]} to" in refused.stderr and "--accept-data-loss" in refused.stderr
    shutil.move(aside, second[0])
    assert cluster.json("recover", "--yes")["messages"] == len(sent)
    assert kept(cluster, "scans") == sent


def test_a_history_has_the_messages_of_its_first_state(make_cluster: MakeCluster) -> None:
    old = make_cluster(1, settings=SMALL_FILES).start()
    sent, file = publish_block_files(old), old.root / "history"
    with connect(old) as db:
        db.topic("scans").retain(count=100)
        old.json("prune", "--before", "now", "--yes")
        assert old.json("backup", file, "--history")["first_block"] > 1
        sent += publish(db, "scans", [b"later"])
        db.topic("scans").purge()
    old.json("backup", file, "--history")

    new = make_cluster(1)
    assert new.json("restore", file, "--at", sent[-1][0])["messages"] == len(sent)
    assert kept(new, "scans") == sent
    assert make_cluster(1).json("restore", file)["messages"] == 0


def revision_within_a_block(cluster: Cluster) -> int | None:
    """Returns the revision of a publish that has one before it and one after it in its block."""
    export = cluster.root / "export"
    cluster.json("export", export)
    for line in export.read_text().splitlines()[1:]:
        appends = [each for each in json.loads(line)["operations"] if each["kind"] == "append"]
        if len(appends) >= 3:
            return int(appends[1]["outcome"]["revision"])
    return None


def test_a_moment_within_a_block_has_exactly_its_messages(make_cluster: MakeCluster) -> None:
    old, new = make_cluster(1).start(), make_cluster(1)
    sent: dict[str, Messages] = {f"topic-{n}": [] for n in range(8)}

    def publish_together() -> int | None:
        def run(name: str) -> None:
            for _ in range(10):
                sent[name] += publish(db, name, [os.urandom(8) for _ in range(3)])

        threads = [threading.Thread(target=run, args=(name,)) for name in sent]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return revision_within_a_block(old)

    with connect(old) as db:
        for name, messages in sent.items():
            messages += publish(db, name, [b"first"])
        at = wait_until("three publishes share a block", publish_together)
    old.json("backup", old.root / "history", "--history")
    new.json("restore", old.root / "history", "--at", at)
    for name, messages in sent.items():
        assert kept(new, name) == [each for each in messages if each[0] <= at]


def test_messages_expire_in_the_new_cluster(make_cluster: MakeCluster) -> None:
    old, new = make_cluster(1).start(), make_cluster(1)
    with connect(old) as db:
        (spared,) = publish(db, "news", [b"older than the retention"])
        db.topic("news").retain(age=scaled(5))
        publish(db, "news", [b"expires"])
        file = back_up(old)
    assert new.json("restore", file)["messages"] == 2
    wait_until("it has expired", lambda: new.json("topic", "news")["messages"] == 1, timeout=30)
    assert kept(new, "news") == [spared]


def test_a_carry_and_a_pruning_do_not_disturb_a_backup(make_cluster: MakeCluster) -> None:
    old, new = make_cluster(1, settings=SMALL_FILES).start(), make_cluster(1)
    sent = publish_block_files(old)
    pipe, file = old.root / "pipe", old.root / "piped.backup"
    os.mkfifo(pipe)
    backup = threading.Thread(target=old.json, args=("backup", pipe))
    backup.start()
    with pipe.open("rb") as reader:
        start = reader.read(1000)  # The backup has its state, and now waits for this reader.
        old.command("prune", "--before", "now", "--yes", "--timeout", "3s")
        blocks = old.command("export", "-").stdout
        file.write_bytes(start + reader.read())
    backup.join()
    assert '"kind":"carry"' in blocks
    new.json("restore", file)
    assert kept(new, "scans") == sent
