"""A new or long absent node votes after a snapshot, and copies the history afterwards."""

import re
import subprocess

import pytest

from cluster import COMMAND
from failures.test_disk_failures import small_disk, without_reserve  # noqa: F401
from failures.test_holes import wait_whole
from load import check_kept
from recovery.test_snapshots import LIMITS, PRUNING, fill, wait_compressed, wait_pruned
from waiting import wait_until

REFUSED = 6  # an exit code


def expect_no_damage(cluster, node):
    wait_whole(cluster)
    assert node.status()["counters"]["repairs"] == 0
    assert "has a hole" not in node.log_text()
    assert cluster.json("verify")["ok"]


@pytest.mark.parametrize("is_new", [True, pytest.param(False, marks=pytest.mark.long)])
def test_a_node_skips_the_blocks_that_the_others_keep(make_cluster, is_new):
    cluster = make_cluster(settings=LIMITS).start()
    node = cluster.node(3)
    node.wait_status("has a version that copies", lambda status: status["versions"]["cluster"] > 3)
    assert node.stop() == 0
    if is_new:
        node.wipe()
    promise = fill(cluster)
    wait_compressed(cluster.node(1))
    node.start()
    cluster.wait_same_heads()
    expect_no_damage(cluster, node)
    assert node.metric("snapshots_received_total") == 1
    (snapshot,) = map(int, re.findall(r"received the snapshot of height (\d+)", node.log_text()))
    assert snapshot > 40
    # Proposals that waited in the queue of a peer can bring a few blocks before the snapshot.
    missed = re.search(r"has missed the blocks (\d+)", node.log_text())
    stopped = re.search(r"stopped at height (\d+)", node.log_text())
    early = 0 if is_new else int(missed[1]) - 1 - int(stopped[1])
    assert early < 10
    assert node.metric("blocks_applied_total") <= early + node.status()["height"] - snapshot
    assert node.status()["first_block"] == 1
    assert "derives the history" not in node.log_text()
    check_kept(cluster, promise)


@pytest.mark.long
def test_a_node_that_has_missed_new_keys_of_all_others_applies_the_blocks(make_cluster):
    cluster = make_cluster(settings=LIMITS).start()
    fill(cluster)
    node = cluster.node(3)
    cluster.stop()
    others = cluster.others(node)
    for other in others:
        other.directory.with_suffix(".signing-key").unlink()
        other.start()
    cluster.wait_serving(others)
    fill(cluster)
    node.start()
    cluster.wait_same_heads()
    expect_no_damage(cluster, node)
    assert "refused the snapshot" not in node.log_text()


@pytest.mark.long
def test_a_node_learns_the_members_and_users_that_it_has_missed(make_cluster):
    cluster = make_cluster(5, settings=LIMITS, with_keys=True).start()
    revoked = cluster.add_user("alice")
    node = cluster.node(3)
    cluster.wait_same_heads()
    assert node.stop() == 0
    cluster.json("member", "remove", 5)
    cluster.node(5).kill()
    cluster.json("user", "remove", "alice")
    added = cluster.add_user("bob")
    fill(cluster)
    node.start()
    cluster.wait_same_heads(cluster.nodes[:4])
    node.wait_status("votes", lambda status: status["ready"] and status["voters"] == [1, 2, 3, 4])
    assert node.metric("snapshots_received_total") == 1

    def read_as(credentials):
        options = ("-f", credentials, "--node", str(node.id), "--timeout", "3s")
        return subprocess.run([COMMAND, "get", "large/0", *options], capture_output=True).returncode

    assert read_as(added) == 0
    assert read_as(revoked) == REFUSED


@pytest.mark.long
@pytest.mark.parametrize("settings", [LIMITS, PRUNING], ids=["keep", "pruning"])
def test_a_node_that_returns_to_a_full_disk_is_no_copy(
    make_cluster,
    small_disk,  # noqa: F811
    settings,
):
    cluster = make_cluster(settings=without_reserve(settings))
    node = cluster.node(3)
    small_disk.hold(node)
    for each in cluster.nodes:
        each.start("--initialise", wrapper=small_disk.inside if each is node else ())
    cluster.wait_serving()
    node.wait_status("has a version that copies", lambda status: status["versions"]["cluster"] > 3)
    assert node.stop() == 0
    promise = fill(cluster)
    if settings == PRUNING:
        wait_pruned(*cluster.others(node))
    small_disk.fill()
    node.start(wrapper=small_disk.inside)

    def is_reported():
        status = cluster.json("status")
        kinds = {each["kind"] for each in status["attention"] if each["node"] == node.id}
        lacks_room = kinds & {"disk_full", "snapshot_failed"}
        return lacks_room and (status["history_copies"], status["survives"]) == (2, 0)

    wait_until("status names the lack of room", is_reported)
    small_disk.grow()
    cluster.wait_same_heads()
    wait_whole(cluster)
    assert node.status()["counters"]["repairs"] == 0
    wait_until("nothing needs attention", lambda: not cluster.json("status")["attention"])
    check_kept(cluster, promise)
    cluster.stop()
