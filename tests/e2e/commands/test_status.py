"""`status` tells whether the cluster takes writes, and of writes that it may have lost."""

from __future__ import annotations

import shutil

import pytest

from cluster import Cluster, Node
from console import OpenConsole
from waiting import wait_until

NO_QUORUM = 4


def wait_verdict(cluster: Cluster, text: str, *options: str) -> list[str]:
    """The lines of `status`, once the last one contains `text`."""

    def lines() -> list[str]:
        said = cluster.command("status", *options).stdout.splitlines()
        assert text in said[-1], said
        return said

    return wait_until(f"status says {text!r}", lines)


@pytest.mark.quick
def test_the_verdict_follows_failures_and_every_voter_has_a_row(cluster: Cluster) -> None:
    wait_verdict(cluster, "takes writes and survives 1 more failure. Nothing needs attention.")
    leader = cluster.leader()
    asked, failed = cluster.others(leader)
    failed.kill()
    wait_verdict(cluster, f"survives no further failure. Needs attention: node {failed.id}: ")

    one = ("--endpoint", asked.endpoint)
    table = wait_verdict(cluster, f"no further failure. Needs attention: node {failed.id}: ", *one)
    assert sorted(row.split()[1] for row in table[1:4]) == ["1", "2", "3"]
    said = cluster.json("status", *one)
    assert (said["takes_writes"], said["survives"], said["voters"]) == (True, 0, [1, 2, 3])
    assert [(each["kind"], each["node"]) for each in said["attention"]] == [("down", failed.id)]
    assert {node["node"]: node["heard"] for node in said["nodes"][1:]} == {
        leader.id: True,
        failed.id: False,
    }

    leader.kill()
    wait_verdict(cluster, "takes NO writes: 1 of 3 voters can vote")
    asked.wait_status("it has no leader", lambda status: not status["ready"])
    assert cluster.json("status", code=NO_QUORUM)["takes_writes"] is False


LOST = [f"lost/{number}" for number in range(20)]


def roll_back(cluster: Cluster, *, lagging: bool = False) -> None:
    """Nodes 1 and 2 acknowledge LOST. Then node 1 is down, and 2 and 3 serve without these keys."""
    witness, rolled_back, absent = cluster.nodes
    cluster.wait_same_heads()
    assert absent.stop() == 0
    if lagging:
        assert witness.client().put(b"missed", b"by node 3").ok
        cluster.wait_same_heads([witness, rolled_back])
    assert rolled_back.stop() == 0
    copy = shutil.copytree(rolled_back.directory, cluster.root / "copy")
    rolled_back.start()
    cluster.wait_serving([witness, rolled_back])
    client = witness.client()
    assert all(client.put(key.encode(), b"acknowledged").ok for key in LOST)
    cluster.wait_same_heads([witness, rolled_back])
    assert witness.stop() == 0 and rolled_back.stop() == 0
    rolled_back.wipe()
    copy.rename(rolled_back.directory)
    cluster.wait_serving([rolled_back.start(), absent.start()])


def confirm_history(cluster: Cluster, nodes: list[Node]) -> bool:
    """Restarts a node that has fetched blocks, since it does not vouch for them before."""
    cluster.wait_serving(nodes)
    cluster.wait_same_heads(nodes)
    for node in nodes:
        if node.metric("catch_up_blocks_received_total"):
            assert node.stop() == 0
            node.start()
            return False
    return True


def test_a_rollback_is_reported_while_no_majority_confirms_it(cluster: Cluster) -> None:
    roll_back(cluster, lagging=True)
    witness = cluster.node(1).start()
    # If the witness has promised a higher ballot, either side may win the election that follows.
    wait_verdict(cluster, ": blocks that the leader lacks, so writes may have been lost")
    assert witness.status()["keys"] == len(LOST) + 1


@pytest.mark.parametrize("later", [0, 2, 40])
def test_writes_that_a_rollback_took_are_reported_and_kept_until_dismissed(
    cluster: Cluster, open_console: OpenConsole, later: int
) -> None:
    roll_back(cluster)
    witness, *majority = cluster.nodes
    client = majority[0].client()
    assert all(client.put(b"later/%d" % number, b"").ok for number in range(later))
    wait_until("nodes 2 and 3 confirm it", lambda: confirm_history(cluster, majority), timeout=60)

    for _ in "the return", "a restart":
        witness.start()
        wait_verdict(cluster, "node 1: writes may have been lost")
        cluster.wait_same_heads()
        assert [node.metric("lost_writes") for node in cluster.nodes] == [1, 0, 0]
        (shown,) = cluster.json("lost", "show")["nodes"]
        operations = [each for block in shown["blocks"] for each in block["operations"]]
        assert [each["key"] for each in operations if "key" in each] == LOST
        assert witness.stop() == 0

    assert 'put lost/19 "acknowledged"' in cluster.command("lost", "show").stdout
    witness.start()
    cluster.wait_serving()
    events = open_console(cluster).events()
    events.wait("health", lambda event: "may have been lost" in str(event["warning"]))
    assert not cluster.json("lost", "dismiss", 2)["dismissed"]
    assert cluster.json("lost", "dismiss", 1)["dismissed"]
    assert witness.metric("lost_writes") == 0
    assert witness.stop() == 0
    witness.start()
    wait_verdict(cluster, "Nothing needs attention.")
    assert cluster.json("lost", "show")["nodes"] == []
