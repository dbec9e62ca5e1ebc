"""Kept messages are only in blocks, and survive what keys survive, with real processes."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor

import paxledger
from chain_files import flip, frames, plain_bytes
from waiting import scaled, wait_until

SMALL = "limits: {checkpoint_bytes: 256KiB, block_file: 1MiB, log_segment: 4MiB}\n"
SHORT_HISTORY = "history: 1MiB\n" + SMALL
MIB = 1 << 20


def publish_backlog(cluster, count=30):
    """Returns the values, which take a block file for each five."""
    values = [os.urandom(220_000) for _ in range(count)]
    with paxledger.Client(cluster.config) as db:
        jobs = db.topic("jobs")
        jobs.add_group("workers")
        for value in values:
            jobs.publish(value)
    cluster.wait_same_heads()
    for node in cluster.nodes:
        wait_until(
            "a snapshot covers most files",
            lambda node=node: (
                node.status()["snapshot"] > int(node.files("blocks/*.blocks")[-3].stem)
            ),
        )
    return values


def drain(cluster, count):
    values = []
    with (
        paxledger.Client(cluster.config) as db,
        db.topic("jobs").subscribe(group="workers") as jobs,
    ):
        while len(values) < count:
            batch = jobs.fetch(10, timeout=scaled(30))
            assert batch, f"only {len(values)} of {count} messages came"
            values += [message.value for message in batch]
            jobs.ack(batch)
    return values


def damage(node, value):
    """Changes a byte of this message in the files of a stopped node."""
    frame = next(frame for frame in frames(node.directory) if value in frame.block)
    flip(frame.file, frame.end - 100)


def wait_state(node, state):
    return node.wait_status(
        f"its kept messages are {state}",
        lambda status: status["kept_messages"]["state"] == state,
        60,
    )


def problems(cluster):
    return {each["kind"]: each for each in cluster.verdict()["attention"]}


def test_a_backlog_survives_replacing_every_disk_in_turn(make_cluster):
    cluster = make_cluster(3, settings=SHORT_HISTORY).start()
    values = publish_backlog(cluster)
    for node in cluster.nodes:
        node.kill()
        node.wipe()
        node.start().wait_ready(60)
        assert node.status()["kept_messages"]["state"] == "complete"
        node.wait_status("it votes", lambda status: not status["non_voting"])
    assert drain(cluster, len(values)) == values


def test_a_backlog_survives_damage_on_each_node_at_another_place(make_cluster):
    cluster = make_cluster(3, settings=SHORT_HISTORY).start()
    values = publish_backlog(cluster)
    cluster.stop()
    for node, spared in zip(cluster.nodes, (1, 2, 8), strict=True):
        for index in {1, 2, 8} - {spared}:
            damage(node, values[index])
    cluster.start()
    cluster.command("verify")
    for node in cluster.nodes:
        node.wait_status("it has no hole", lambda status: not status["holes"], 60)
    cluster.stop()
    assert cluster.command("verify", "--data-dir", cluster.data_dir).returncode == 0
    assert drain(cluster.start(), len(values)) == values


def test_no_node_leaves_while_another_one_lacks_messages(make_cluster):
    cluster = make_cluster(3, settings=SMALL).start()
    values = publish_backlog(cluster)
    lacking, other = cluster.others(cluster.leader())
    assert lacking.stop() == 0
    damage(lacking, values[1])
    for peer in cluster.others(lacking):
        assert cluster.fault(peer, peer=lacking.id, drop_large=1, above_bytes=200_000).ok
    lacking.start().wait_ready()
    lacking.client().admin("verify")

    assert wait_state(lacking, "copying")["serving"]
    assert lacking.http("/readyz")[0] == 503
    assert "messages_missing" in problems(cluster)
    refused = cluster.command("member", "remove", other.id)
    assert refused.returncode != 0
    assert f"node {lacking.id} has not copied all kept messages" in refused.stderr

    cluster.heal()
    lacking.wait_ready(90)
    assert cluster.command("member", "remove", other.id).returncode == 0


def test_lost_messages_are_named_and_a_purge_gets_past_them(make_cluster):
    cluster = make_cluster(1, settings=SMALL).start()
    values = publish_backlog(cluster, 20)
    node = cluster.node(1)
    cluster.stop()
    damage(node, values[1])
    cluster.start().json("verify", code=7)

    assert wait_state(node, "lost")["ready"]
    assert "1 kept message of jobs" in str(problems(cluster)["messages_lost"])
    assert node.metric("topic_lost_messages", topic="jobs") == 1
    partial = cluster.json("prune", "--before", "now", "--yes", code=8)
    assert "cannot read the messages" in str(partial["not_pruned"])

    (loss,) = node.status()["kept_messages"]["losses"]
    numbers = ("--first", loss["first"], "--last", loss["last"])
    assert cluster.json("topic", "jobs", "--purge", *numbers, "--dry-run") == {"would_purge": 1}
    assert cluster.json("topic", "jobs", "--purge", *numbers, "--yes") == {"purged": 1}
    wait_state(node, "complete")
    assert cluster.json("topic", "jobs")["messages"] == len(values) - 1
    cluster.json("prune", "--before", "now", "--yes")
    wait_until("nothing needs attention", lambda: "history_lost" not in problems(cluster))


def test_a_worker_waits_at_a_lost_message_and_uses_up_no_attempt(make_cluster, caplog):
    cluster = make_cluster(1, settings=SMALL).start()
    values = publish_backlog(cluster, 20)
    cluster.stop()
    damage(cluster.node(1), values[1])
    cluster.start()
    done, stop = [], threading.Event()
    with paxledger.Client(cluster.config) as db, ThreadPoolExecutor(1) as pool:
        jobs = db.topic("jobs")
        worker = pool.submit(jobs.work, done.append, "workers", max_attempts=1, stop=stop)
        try:
            wait_until("it warns", lambda: "its next messages cannot be read" in caplog.text, 60)
            assert [each.value for each in done] == values[:1]
            # A purge spares the message while the worker tries to read it.
            wait_until("it is purged", lambda: jobs.purge() >= 0 and jobs.count() == 0, 60)
            jobs.publish("later")
            wait_until("it continues", lambda: done[-1].value == b"later")
        finally:
            stop.set()
        worker.result()
        assert len(done) == 2 and list(jobs.dead("workers")) == []


def test_an_old_dead_letter_holds_only_its_own_bytes(make_cluster):
    cluster = make_cluster(3, settings=SHORT_HISTORY).start()
    with paxledger.Client(cluster.config) as db:
        jobs = db.topic("jobs")
        jobs.add_group("workers")
        jobs.publish(b"poison")
        with jobs.subscribe(group="workers") as worker:
            worker.next(timeout=scaled(10)).reject("cannot be done")
            for _ in range(100):
                jobs.publish(os.urandom(200_000))
                worker.next(timeout=scaled(10)).ack()
    for node in cluster.nodes:
        node.wait_status(
            "it has pruned most of the 20 MB", lambda status: status["history_bytes"] < 4 * MIB, 60
        )
    cluster.stop()
    cluster.start().verify()
    cluster.json("topic", "jobs", "--retry-dead", "workers")
    assert drain(cluster, 1) == [b"poison"]


def test_prune_erases_what_shares_a_block_with_kept_messages(make_cluster):
    cluster = make_cluster(3, settings=SMALL).start()
    large = os.urandom(5 * MIB)
    with paxledger.Client(cluster.config) as db:
        jobs = db.topic("jobs")
        jobs.add_group("workers")
        jobs.publish_many([b"finished secret", b"waiting"])
        jobs.publish(large)
        db.put("password", b"deleted secret")
        db.delete("password")
        with jobs.subscribe(group="workers") as worker:
            worker.next(timeout=scaled(10)).ack()

    cluster.json("prune", "--before", "now", "--yes")
    cluster.verify()
    cluster.stop()
    for node in cluster.nodes:
        files = [file for file in node.files("**/*") if file.is_file()]
        assert not [file for file in files if b" secret" in plain_bytes(file)]
    assert drain(cluster.start(), 2) == [b"waiting", large]
