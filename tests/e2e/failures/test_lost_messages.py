"""A reader gets an error, and skips nothing, when all nodes have lost history that it needs."""

import os
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

import paxledger
from waiting import scaled, wait_until

SMALL_FILES = "limits: {checkpoint_bytes: 128KiB, block_file: 1MiB, log_segment: 4MiB}\n"
MESSAGES = 14  # about four block files


def publish_backlog(cluster):
    """Returns the revisions of the messages. Only the history has those before the last."""
    with paxledger.Client(cluster.config) as db:
        scans = db.topic("scans")
        scans.retain(count=1)
        scans.add_subscriber("archive", new=True)
        return [scans.publish(os.urandom(250_000)) for _ in range(MESSAGES)]


def lose_second_block_file(cluster, archive):
    """Moves that file of the only node into the folder `archive`."""
    node = cluster.node(1)

    def is_covered():
        files = node.files("blocks/*.blocks")
        return len(files) >= 3 and node.status()["snapshot"] > int(files[2].stem)

    wait_until("a snapshot covers two files", is_covered)
    assert node.stop() == 0
    archive.mkdir()
    shutil.move(node.files("blocks/*.blocks")[1], archive)
    node.start()
    cluster.wait_serving()
    cluster.json("verify", code=7)
    node.wait_status("it knows the loss", lambda status: "lost" in str(status["holes"]))


def read_until_error(reader, received):
    while True:
        received.append(reader.next(timeout=scaled(60)).revision)


@pytest.mark.parametrize("decision", ["put back", "prune"])
def test_a_reader_fails_at_lost_history_until_a_decision(make_cluster, tmp_path, decision):
    cluster = make_cluster(1, settings=SMALL_FILES).start()
    published = publish_backlog(cluster)
    lose_second_block_file(cluster, tmp_path / "archive")
    before = published[0] - 1

    with paxledger.Client(cluster.config, timeout=scaled(3)) as db, ThreadPoolExecutor() as pool:
        scans = db.topic("scans")
        with (
            scans.subscribe(subscriber="archive") as archive,
            scans.subscribe(since=before) as replay,
            db.watch("scans#topic/published", after=before) as watch,
        ):
            received = [[], [], []]
            readers = zip([archive, replay, watch], received, strict=True)
            waits = [pool.submit(read_until_error, *each) for each in readers]
            for wait in waits:
                with pytest.raises(paxledger.CorruptionError, match="all nodes have lost"):
                    wait.result()
        for revisions in received[:2]:
            assert len(revisions) < MESSAGES and revisions == published[: len(revisions)]
        assert "history_lost" in [each["kind"] for each in cluster.json("status")["attention"]]

    if decision == "prune":
        cluster.json("prune", "--before", "now", "--yes", "--accept-data-loss")
    node = cluster.node(1)
    assert node.stop() == 0
    if decision == "put back":
        shutil.copytree(tmp_path / "archive", node.directory / "detached", dirs_exist_ok=True)
    cluster.start()
    with (
        paxledger.Client(cluster.config) as db,
        db.topic("scans").subscribe(subscriber="archive") as archive,
    ):
        if decision == "prune":
            with pytest.raises(paxledger.Pruned):
                archive.next(timeout=scaled(30))
        else:
            assert [archive.next(timeout=scaled(30)).revision for _ in published] == published


def test_a_subscriber_fails_if_what_was_kept_at_its_start_is_lost(make_cluster, tmp_path):
    cluster = make_cluster(1, settings=SMALL_FILES).start()
    with paxledger.Client(cluster.config) as db:
        scans = db.topic("scans")
        published = [scans.publish(os.urandom(250_000)) for _ in range(MESSAGES)]
        scans.add_subscriber("archive")
        scans.retain(count=1)
        # After a start from an earlier snapshot, the node would have the messages in its memory.
        node = cluster.node(1)
        height = node.status()["height"]
        wait_until(
            "a snapshot lacks the messages",
            lambda: db.put("filler", os.urandom(100_000)) and node.status()["snapshot"] > height,
        )
    lose_second_block_file(cluster, tmp_path / "archive")

    received = []
    with (
        paxledger.Client(cluster.config, timeout=scaled(3)) as db,
        db.topic("scans").subscribe(subscriber="archive") as archive,
        pytest.raises(paxledger.CorruptionError, match="all nodes have lost"),
    ):
        read_until_error(archive, received)
    assert len(received) < MESSAGES and received == published[: len(received)]
