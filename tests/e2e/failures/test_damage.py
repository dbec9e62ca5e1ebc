"""Lost disks, flipped bytes and forged history: found, told, and repaired from the peers."""

from __future__ import annotations

import json
import re
import shutil
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from chain_files import Frame, flip, forge, frames, log_frames
from cluster import Cluster, Node, wait_log
from cluster_fixtures import MakeCluster
from load import Load, Promise, check_kept
from plain_client import LOCAL, NO_QUORUM, OK, REPAIRING, TIMEOUT
from waiting import scaled, wait_until

REFUSED = 65


def fill(cluster: Cluster, writes: int = 300, large: int = 3) -> Promise:
    """A history of several block files."""
    with Load(cluster, writers=2) as load:
        load.wait_progress(writes)
    client = cluster.client()
    for number in range(large):
        key, value = f"large/{number}".encode(), bytes([number]) * 700_000
        assert client.put(key, value).ok
        load.promise.values[key] = value
        load.promise.changes += 1
    cluster.wait_same_heads()
    return load.promise


def quarantined(node: Node) -> list[Path]:
    return node.files("quarantine/*")


# --- a lost disk


@pytest.mark.quick
def test_a_node_with_an_empty_directory_gets_everything_back(cluster: Cluster) -> None:
    promise = fill(cluster)
    for node in cluster.others(cluster.leader()):
        node.kill()
        node.wipe()
        node.start()
        cluster.wait_same_heads()  # it votes again, so the next one may be lost
        check_kept(cluster, promise)
    assert node.stop() == 0
    node.start()
    cluster.wait_serving([node])
    check_kept(cluster, promise)


def test_a_node_that_lost_its_disk_does_not_vote_before_it_caught_up(cluster: Cluster) -> None:
    promise = fill(cluster)
    lost, absent, rest = cluster.others(cluster.leader())[0], None, None
    absent, rest = cluster.others(lost)
    lost.kill()
    lost.wipe()
    absent.kill()
    lost.start()
    # Two nodes of three run, and hear each other; but one does not know how it voted.
    lost.wait_status("does not vote", lambda status: status["non_voting"])
    wait_until(
        "its peer knows that it does not vote",
        lambda: [p for p in rest.status()["peers"] if p["node"] == lost.id and p["non_voting"]],
    )
    reply = rest.client().put(b"unsafe", b"?", deadline=2.0)
    assert reply.code in (NO_QUORUM, TIMEOUT), f"no majority can vote: {reply}"
    assert lost.status()["non_voting"]

    absent.start()
    cluster.wait_serving()
    lost.wait_status("votes again", lambda status: not status["non_voting"])
    promise.changes += cluster.client().get(b"unsafe").code == OK
    check_kept(cluster, promise)


# --- a flipped byte in a node that is down


@pytest.mark.quick
def test_a_damaged_identity_is_told_quarantined_and_repaired(cluster: Cluster) -> None:
    promise = fill(cluster, large=0)
    node = cluster.others(cluster.leader())[0]
    assert node.stop() == 0
    identity = node.directory / "identity"
    flip(identity, identity.read_bytes().index(b"node ") + 5)
    node.start()
    cluster.wait_same_heads()
    check_kept(cluster, promise)
    assert "damaged identity" in node.log_text()
    assert [file for file in quarantined(node) if file.name.endswith("identity")]


def test_a_flipped_byte_in_the_log_is_told_quarantined_and_repaired(cluster: Cluster) -> None:
    promise = fill(cluster, large=0)
    leader = cluster.leader()
    node, other = cluster.others(leader)
    # A follower with a slow disk puts many writes into one record, unless each needs its vote.
    client = leader.client()
    other.pause()
    for number in range(12):
        key = b"in step/%d" % number
        assert client.put(key, b"v").ok
        promise.values[key] = b"v"
        promise.changes += 1
    other.resume()
    cluster.wait_same_heads()
    assert node.stop() == 0
    segment = node.files("log/*.log")[0]
    records = [frame for frame in log_frames(segment) if frame.kind == 2]
    assert len(records) > 10, records
    target = records[len(records) // 2]
    flip(segment, target.offset + 28 + target.payload_bytes // 2)

    check_repair(cluster, node, promise, segment, target.offset)


def first_file(all_frames: list[Frame]) -> tuple[Path, int, int]:
    return all_frames[0].file, 16, 1  # first_height in the file header


def middle(all_frames: list[Frame]) -> tuple[Path, int, int]:
    frame = all_frames[len(all_frames) // 2]
    return frame.file, frame.offset + 24 + 96 + 10, frame.height


def frame_header(all_frames: list[Frame]) -> tuple[Path, int, int]:
    frame = all_frames[len(all_frames) // 3]
    return frame.file, frame.offset + 5, frame.height


def last(all_frames: list[Frame]) -> tuple[Path, int, int]:
    frame = all_frames[-1]
    return frame.file, frame.end - 1, frame.height


@pytest.mark.parametrize("where", [first_file, frame_header, middle, last])
def test_a_flipped_byte_in_a_block_file_is_told_quarantined_and_repaired(
    cluster: Cluster, where: Callable[[list[Frame]], tuple[Path, int, int]]
) -> None:
    promise = fill(cluster)
    node = cluster.others(cluster.leader())[0]
    assert node.stop() == 0
    all_frames = frames(node.directory)
    assert len({frame.file for frame in all_frames}) > 1, "there are several block files"
    file, offset, height = where(all_frames)
    frame_offset = next((f.offset for f in all_frames if f.height == height), 0)
    flip(file, offset)

    run = cluster.command("verify", "-o", "json", "--data-dir", node.directory)
    assert run.returncode == 7, f"{run.stdout}{run.stderr}"
    assert str(file) in run.stdout and json.loads(run.stdout)
    offsets = {frame_offset, 0} if where is first_file else {frame_offset}
    check_repair(cluster, node, promise, file, *offsets, height=height)


def check_repair(
    cluster: Cluster, node: Node, promise: Promise, file: Path, *offsets: int, height: int = 0
) -> None:
    """The node starts, says what is damaged and where, and fetches it from the others."""
    data = file.read_bytes()
    seen = len(node.log_text())
    node.start()
    cluster.wait_serving([node])
    check_kept(cluster, promise)

    said = node.log_text()[seen:]
    places = "|".join(str(offset) for offset in offsets)
    assert re.search(rf"{re.escape(str(file))}\D+offset ({places})\b", said), (
        f"the log names file and offset ({places})"
    )
    if height:
        assert re.search(rf"(height|block) {height}\b", said), f"the log names height {height}"
    wait_until("the node has put its blocks back", lambda: not node.files("detached/*"))
    copies = {copy: copy.read_bytes() for copy in quarantined(node)}
    assert copies, "what was damaged is quarantined"
    assert any(copy.name.endswith(file.name) for copy in copies), list(copies)
    # The damaged bytes are kept for inspection: a block file may be cut at the
    # damage, and then the part quarantined is the one with the damage.
    tail = data[-64:] if file.suffix == ".blocks" else data[:4096]
    assert any(tail in copy for copy in copies.values())

    run = cluster.command("verify", "-o", "json")
    assert run.returncode == 0, f"{run.stdout}{run.stderr}"
    node.wait_ready()
    # Repaired for good: the next start finds nothing.
    assert node.stop() == 0
    seen = len(node.log_text())
    node.start()
    cluster.wait_serving([node])
    assert "damage" not in node.log_text()[seen:].lower()


# --- damage and forgery while others watch


def test_verify_of_a_running_node_finds_a_flipped_byte_and_the_node_mends_it(
    cluster: Cluster,
) -> None:
    promise = fill(cluster, large=0)  # no closed file, which the node would replace
    node = cluster.others(cluster.leader())[0]
    target = frames(node.directory)[5]
    flip(target.file, target.offset + 24 + 96 + 4 + 3)

    report = json.loads(node.client().admin("verify").value)
    assert not report["ok"]
    problem = report["problems"][0]
    assert problem["file"] == str(target.file)
    assert problem["offset"] == target.offset
    assert problem["height"] == target.height

    def mended() -> bool:
        again = node.client().admin("verify", deadline=5)
        return again.code == OK and bool(json.loads(again.value)["ok"])

    wait_until("the node repairs itself from its peers", mended, 30)
    cluster.wait_serving([node])
    assert quarantined(node)
    assert str(target.file) in node.log_text()
    check_kept(cluster, promise)


def test_verify_of_a_running_node_finds_rewritten_files_whose_hashes_fit(cluster: Cluster) -> None:
    assert cluster.client().put(b"alice", b"555-0100").ok
    promise = fill(cluster, large=0)  # no closed file, which the node would replace
    node = cluster.others(cluster.leader())[0]
    # A block that reaches the file after the forgery would not link to it.
    wait_until(
        "all blocks are in the file",
        lambda: frames(node.directory)[-1].height == node.status()["height"],
    )
    assert forge(node.directory, forged_command) > 0
    report = json.loads(node.client().admin("verify").value)
    assert not report["ok"]
    assert "not the one that this node applied" in report["problems"][0]["text"]
    node.wait_status("it has repaired", lambda status: status["counters"]["files_repaired"])
    check_kept(cluster, promise)


def forged_command(command: bytes) -> bytes:
    """alice has another number in the forged history."""
    return command.replace(b"555-0100", b"555-6666")


def test_a_consistently_forged_chain_is_noticed_and_never_read(cluster: Cluster) -> None:
    client = cluster.client()
    assert client.put(b"alice", b"555-0100").ok
    promise = fill(cluster)
    promise.values[b"alice"] = b"555-0100"
    node = cluster.others(cluster.leader())[0]
    rest = cluster.others(node)
    assert node.stop() == 0
    height = forge(node.directory, forged_command)
    assert height > 0
    run = cluster.command("verify", "--data-dir", node.directory)
    assert run.returncode == 0, f"the forgery is consistent in itself: {run.stdout}{run.stderr}"

    # Slow links make the repair long enough to look at.
    for other in rest:
        assert cluster.fault(other, peer=node.id, delay_ms=400).ok
    seen = len(node.log_text())
    node.start()
    reader = node.client()
    reasons = set()

    def noticed() -> bool:
        read = reader.get(b"alice", deadline=0.5)
        assert not (read.code == OK and read.value != b"555-0100"), f"a forged read: {read}"
        status = node.status()
        if status["repairing"]:
            reasons.add(status["repair_reason"])
            code, text = node.http("/readyz")
            local = reader.get(b"alice", LOCAL, deadline=0.5)
            if node.status()["repairing"]:
                assert (code, text[:9]) == (503, "repairing"), (code, text)
                assert local.code == REPAIRING, local
        return bool(reasons) and not status["repairing"]

    wait_until("the forgery is noticed and repaired", noticed, 40)
    assert any(reasons), "status says why it repairs"
    assert re.search(r"diverg|differ|conflict|another block", node.log_text()[seen:])
    cluster.heal()
    cluster.wait_serving([node])
    check_kept(cluster, promise)
    assert quarantined(node), "the forged blocks are quarantined"
    assert any(b"555-6666" in file.read_bytes() for file in quarantined(node))


def test_a_node_in_the_middle_of_its_repair_is_never_called_intact(cluster: Cluster) -> None:
    fill(cluster, writes=100, large=8)
    node = cluster.others(cluster.leader())[0]
    whole = node.status()["height"]
    assert node.stop() == 0
    target = frames(node.directory)[5]
    flip(target.file, target.end - 1)
    # The repair takes one answer of a peer, so they stay silent until it has been seen.
    for other in cluster.others(node):
        assert cluster.fault(other, peer=node.id, block=True).ok
    node.start()
    node.wait_status("it repairs", lambda status: bool(status["repairing"]))

    seen = []

    def repaired() -> bool:
        run = cluster.command("verify", "-o", "json")
        found = json.loads(run.stdout)
        chains = {chain["name"]: chain for chain in found["chains"]}
        assert all(chains[f"node {other.id}"]["ok"] for other in cluster.others(node)), found
        chain = chains[f"node {node.id}"]
        seen.append(chain["verdict"])
        if chain["verdict"] == "intact":
            assert chain["height"] >= whole, f"a part of a chain passes for the whole: {chain}"
            assert run.returncode == 0 and found["ok"], run
            return True
        assert chain["verdict"] == "repairing", chain
        assert run.returncode == 4 and not found["ok"] and not chain["ok"], run
        assert chain["repair"]["from"] == target.height, chain
        assert chain["repair"]["through"] >= whole, chain
        assert chain["height"] <= chain["repair"]["restored"], chain
        assert str(target.file) in chain["error"], chain
        if len(seen) == 2:
            cluster.heal()
        return False

    # Not wait_until, which would take a false verdict for "not yet".
    deadline = time.monotonic() + scaled(60)
    while not repaired():
        assert time.monotonic() < deadline, "the node repairs itself"
    assert seen.count("repairing") > 1, f"the repair was seen: {seen}"
    text = cluster.command("verify")
    assert text.returncode == 0 and "repairing" not in text.stdout, text


def test_a_lagging_node_does_not_hide_that_two_others_diverge(cluster: Cluster) -> None:
    honest = cluster.leader()
    forged, lagging = cluster.others(honest)
    fill(cluster, writes=50, large=0)
    cluster.isolate(lagging)
    assert cluster.client(honest).put(b"alice", b"555-0100").ok
    cluster.wait_same_heads([honest, forged])
    assert forged.stop() == 0
    # Nobody hears anybody from here on, so that nobody notices or mends anything.
    assert cluster.fault(honest, peer=forged.id, block=True, block_incoming=True).ok
    height = forge(forged.directory, forged_command)
    assert height > lagging.status()["height"] > 0
    forged.start()
    forged.wait_status("it runs", lambda status: status["height"] >= height)

    found = cluster.json("verify", code=7)
    chains = {chain["name"]: chain for chain in found["chains"]}
    names = [f"node {node.id}" for node in (honest, forged, lagging)]
    verdicts = [chains[name]["verdict"] for name in names]
    assert verdicts == ["diverged", "diverged", "intact"], "no majority tells which one is right"
    assert chains[names[1]]["problems"][0]["height"] == height


def test_directories_with_different_histories_are_told_apart_without_a_node(
    cluster: Cluster,
) -> None:
    assert cluster.client().put(b"alice", b"555-0100").ok
    fill(cluster)
    cluster.wait_same_heads()
    cluster.stop()
    assert cluster.command("verify", "--data-dir", cluster.data_dir).returncode == 0
    height = forge(cluster.node(2).directory, forged_command)
    run = cluster.command("verify", "--data-dir", cluster.data_dir)
    assert run.returncode == 7, f"two histories pass for one: {run.stdout}{run.stderr}"
    assert f"block {height} has the hash" in run.stdout + run.stderr, run.stdout

    # A majority agrees, so it is known who has the other history.
    found = cluster.json("verify", "--data-dir", cluster.data_dir, code=7)
    verdicts = [chain["verdict"] for chain in found["chains"]]
    assert verdicts == ["intact", "diverged", "intact"], found
    assert found["chains"][1]["problems"][0]["height"] == height


def test_a_forged_node_serves_nothing_while_the_third_is_away(cluster: Cluster) -> None:
    """The leader remembers that the third node confirmed its history, so it keeps serving."""
    client = cluster.client()
    assert client.put(b"alice", b"555-0100").ok
    promise = fill(cluster)
    promise.values[b"alice"] = b"555-0100"
    leader = cluster.leader()
    forged, third = cluster.others(leader)
    assert forged.stop() == 0
    assert forge(forged.directory, forged_command) > 0
    assert third.stop() == 0
    forged.start()

    forged.wait_status("the dispute is seen", lambda status: bool(status["repairing"]), 20)
    code, text = forged.http("/readyz")
    assert code == 503 and "another history" in text, (code, text)
    reader = forged.client()
    for read in (reader.get(b"alice", deadline=0.5), reader.get(b"alice", LOCAL, deadline=0.5)):
        assert read.code != OK, f"a read of a disputed history: {read}"
    assert leader.client().get(b"alice", LOCAL).value == b"555-0100"

    third.start()
    cluster.wait_serving()
    check_kept(cluster, promise)
    assert quarantined(forged), "the forged blocks are quarantined"


def test_the_chain_of_another_cluster_of_the_same_name_is_noticed(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster().start()
    promise = fill(cluster, large=0)
    other = make_cluster().start()
    with Load(other, writers=2) as load:
        load.wait_progress(100)
    other.wait_same_heads()
    other.stop()
    node = cluster.others(cluster.leader())[0]
    assert node.stop() == 0
    shutil.rmtree(node.directory / "blocks")
    shutil.copytree(other.node(node.id).directory / "blocks", node.directory / "blocks")

    node.start()
    cluster.wait_serving([node])
    check_kept(cluster, promise)
    wait_log(node, r"diverg|differ|conflict|another block|damage")
    assert quarantined(node)
