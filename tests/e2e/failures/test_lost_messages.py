"""A subscriber or a replay skips nothing in silence when all nodes have lost some history."""

import os
import shutil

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


def revisions_of(reader, patience):
    """Ends when no message has come for `patience` seconds."""
    while message := reader.next(timeout=scaled(patience)):
        yield message.revision


@pytest.mark.parametrize("kind", ["subscriber", "replay"])
@pytest.mark.parametrize("decision", ["put back", "prune"])
def test_a_reader_waits_at_lost_history_for_a_decision(make_cluster, tmp_path, decision, kind):
    cluster = make_cluster(1, settings=SMALL_FILES).start()
    published = publish_backlog(cluster)
    lose_second_block_file(cluster, tmp_path / "archive")
    start = {"subscriber": "archive"} if kind == "subscriber" else {"since": published[0] - 1}

    with paxledger.Client(cluster.config) as db, db.topic("scans").subscribe(**start) as reader:
        received = list(revisions_of(reader, patience=2))
        assert len(received) < MESSAGES and received == published[: len(received)]
        assert "history_lost" in [each["kind"] for each in cluster.json("status")["attention"]]

        if decision == "prune":
            cluster.json("prune", "--before", "now", "--yes")
            with pytest.raises(paxledger.Pruned):
                received += revisions_of(reader, patience=30)  # A slow reader has some left.
            assert received == published[: len(received)]
        else:
            node = cluster.node(1)
            assert node.stop() == 0
            shutil.copytree(tmp_path / "archive", node.directory / "detached", dirs_exist_ok=True)
            node.start()
            for revision in published[len(received) :]:
                assert reader.next(timeout=scaled(30)).revision == revision
