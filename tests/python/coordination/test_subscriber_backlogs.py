"""What replays and named subscribers get after a prune or a restore."""

from __future__ import annotations

import pytest
from coordination_fixtures import (
    SHORT,
    SNAPSHOTS,
    SOON,
    connect,
    write_until,
)
from reader_fixtures import publish_singly, values

import paxledger


def test_a_backlog_outlives_a_prune_and_a_restart(make_cluster):
    cluster = make_cluster(1).start()
    with connect(cluster) as db:
        topic = db.topic("t", codec="json")
        topic.add_subscriber("s")
        topic.publish_many(range(3000))
        cluster.json("prune", "--before", "now", "--yes")
        cluster.stop()
        cluster.start()
        status = topic.subscribers()["s"]
        assert (status.pruning, status.lag, status.lag_is_exact) == ("safe", 3000, True)
        assert values(topic.subscribe(subscriber="s"), 3000) == list(range(3000))
        assert cluster.node(1).metric("message_reads_from_disk_total") > 0


def test_a_subscriber_misses_nothing_if_its_topic_was_quiet_until_the_prune(make_cluster):
    cluster = make_cluster(1).start()
    with connect(cluster) as db:
        topic = db.topic("t", codec="json")
        topic.retain(count=1)
        topic.publish("before")
        topic.add_subscriber("s", new=True)
        db.put("other", "value")
        cluster.json("prune", "--before", "now", "--yes")
        publish_singly(topic, range(3))
        cluster.stop()
        cluster.start()
        assert topic.subscribers()["s"].pruning != "overtaken"
        assert values(topic.subscribe(subscriber="s"), 3) == [0, 1, 2]


def test_without_the_history_a_subscriber_gets_the_kept_messages_or_is_told(make_cluster):
    cluster = make_cluster(1).start()
    with connect(cluster) as db:
        quiet, busy = db.topic("quiet", codec="json"), db.topic("busy", codec="json")
        for topic in quiet, busy:
            topic.retain(count=3)
            publish_singly(topic, range(5))
            topic.add_subscriber("s")
        busy.publish(5)  # That deletes message 2, and none that came after the subscriber.
        refused = cluster.command("prune", "--before", "now", "--yes")
        assert refused.returncode != 0 and "busy" in refused.stderr
        assert "quiet" not in refused.stderr
        cluster.json("prune", "--before", "now", "--yes", "--accept-data-loss")
        cluster.stop()
        cluster.start()  # The node forgets the recent changes that it has in memory.

        assert quiet.subscribers()["s"].pruning == "safe"
        assert values(quiet.subscribe(subscriber="s"), 3) == [2, 3, 4]
        assert busy.subscribers()["s"].pruning == "overtaken"
        with busy.subscribe(subscriber="s") as reader, pytest.raises(paxledger.Pruned):
            reader.next(SOON)
        told = cluster.command("subscribe", "busy", "--subscriber", "s", "--limit", "1")
        assert told.returncode != 0 and not told.stdout and "--since all" in told.stderr

        busy.rewind_subscriber("s", since="all")
        busy.publish(6)  # That deletes message 3, which is older than the history.
        assert values(busy.subscribe(subscriber="s"), 3) == [4, 5, 6]


@pytest.mark.parametrize("since", [None, "all"])
def test_a_subscriber_of_a_restored_cluster_gets_what_was_kept(make_cluster, since):
    cluster = make_cluster(1).start()
    with connect(cluster) as db:
        db.topic("t").retain(count=2)
        publish_singly(db.topic("t", codec="json"), range(3))
    cluster.json("backup", cluster.root / "saved.backup")
    cluster.stop()
    cluster.node(1).wipe()
    cluster.json("restore", cluster.root / "saved.backup")
    with paxledger.Client(cluster.endpoints, timeout=SOON) as db:
        topic = db.topic("t", codec="json")
        topic.add_subscriber("s", since=since)
        with topic.subscribe(subscriber="s") as reader:
            assert values(reader, 2) == [1, 2]
            publish_singly(topic, [3, 4, 5])
            assert values(reader, 3) == [3, 4, 5]


@pytest.mark.long
def test_a_subscriber_that_the_pruning_has_overtaken_says_so(make_cluster):
    cluster = make_cluster(1, settings=SNAPSHOTS + "history: 1MiB\n").start()
    node = cluster.node(1)
    with connect(cluster) as db, paxledger.Client(cluster.config, timeout=SHORT) as reader:
        topic = db.topic("t", codec="json")
        topic.retain(count=1)
        topic.add_subscriber("s")
        first, *_ = [topic.publish(each) for each in range(3)]
        height = node.status()["height"]
        write_until(db, "blocks are pruned", lambda: node.status()["first_block"] > height)
        assert topic.subscribers()["s"].pruning == "near", "the node's memory still has them"
        assert values(topic.subscribe(since=first), 1) == [1]
        cluster.stop()
        cluster.start()
        assert topic.subscribers()["s"].pruning == "overtaken"
        for options in ({"subscriber": "s"}, {"since": first}):
            with pytest.raises(paxledger.Pruned):
                reader.topic("t").subscribe(**options).next(SOON)
        topic.rewind_subscriber("s")
        assert values(topic.subscribe(subscriber="s"), 1) == [2]
        with (
            paxledger.Client(cluster.config, timeout=3600) as patient,
            pytest.raises(paxledger.Pruned, match='since="all"'),
        ):
            patient.topic("t").subscribe(since=0).next(SOON)
        assert values(topic.subscribe(since="all"), 1) == [2]
        topic.add_subscriber("other", since="all")
        assert values(topic.subscribe(subscriber="other"), 1) == [2]


@pytest.mark.long
def test_a_reader_does_not_wait_for_what_one_node_missed_and_the_others_pruned(make_cluster):
    cluster = make_cluster(settings=SNAPSHOTS + "history: keep\n").start()
    keeper, *others = cluster.nodes
    settings = cluster.config.read_text()

    def restart_others():
        cluster.stop()
        cluster.config.write_text(settings.replace("history: keep", "history: 1MiB"))
        for node in others:
            node.start()
        cluster.wait_serving(others)
        cluster.config.write_text(settings)

    with connect(cluster) as db:
        topic, short = db.topic("t", codec="json"), db.topic("short", codec="json")
        short.retain(count=1)
        for each in topic, short:
            each.add_subscriber("s")
            each.publish("before")
        cluster.wait_same_heads()
        restart_others()
        for each in topic, short:
            each.publish_many(["missed", "last"])
        height = others[0].status()["height"]
        write_until(
            db, "blocks are pruned", lambda: all(n.status()["first_block"] > height for n in others)
        )
        restart_others()  # Their memory would still have the changes.
        keeper.start()
        keeper.wait_status("it knows the loss", lambda status: "lost" in str(status["holes"]))

        assert values(topic.subscribe(subscriber="s"), 3) == ["before", "missed", "last"]
        with short.subscribe(subscriber="s") as reader:
            assert reader.next(SOON).value == "before"
            with pytest.raises(paxledger.Pruned):
                reader.next(SOON)
        assert values(short.subscribe(since="all"), 1) == ["last"]


@pytest.mark.long
def test_a_restore_ends_a_replay_and_lets_a_subscriber_continue(make_cluster):
    cluster = make_cluster(1).start()
    with paxledger.Client(cluster.endpoints, timeout=SOON) as db:
        topic = db.topic("t", codec="json")
        topic.publish_many([1, 2])
        with topic.subscribe(subscriber="s") as reader:
            reader.next(SOON).ack()
        replay = topic.subscribe(new=True)
        cluster.json("backup", cluster.root / "saved.backup")
        topic.publish(3)
        assert values(replay, 1) == [3]
        cluster.stop()
        cluster.node(1).wipe()
        cluster.json("restore", cluster.root / "saved.backup")
        with pytest.raises(paxledger.Pruned):
            replay.next(SOON)
        with topic.subscribe(subscriber="s") as reader:
            topic.publish(4)
            assert values(reader, 2) == [2, 4]
