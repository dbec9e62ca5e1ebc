"""A mirror whose source is an etcd front. tests/etcd/test_mirror.py uses etcd itself."""

import pytest

from cluster import COMMAND, Server
from failures.test_disk_failures import small_disk
from mirrors import Mirror
from waiting import wait_until

__all__ = ["small_disk"]


@pytest.mark.quick
def test_a_mirror_follows_through_a_gap_and_is_promoted(front, tmp_path):
    def put(value):
        return front.call("kv/put", key=b"k", value=value)["header"]["revision"]

    with Mirror(tmp_path / "mirror") as mirror:
        put(b"replaced")
        put(b"copied")
        mirror.prepare(front.url)
        mirror.run("up")
        mirror.wait_for(put(b"followed"))
        mirror.run("down")
        missed = put(b"missed")
        front.call("kv/compaction", revision=put(b"listed"))
        mirror.run("up")
        mirror.wait_for(missed + 1)
        assert mirror.json("get", "k", "--at", missed, code=6)["reason"] == "gap"
        assert front.url in mirror.run("put", "k", "refused", code=6)

        assert mirror.json("mirror", "verify")["equal"]
        mirror.run("mirror", "promote", "--yes", "--still", "10ms")
        mirror.run("put", "k", "own")
        changes = mirror.json("history", "k")["changes"]
        values = {each["revision"]: each["value"] for each in changes}
        assert values == {2: "replaced", 3: "copied", 4: "followed", 6: "listed", 7: "own"}


def test_a_cluster_without_keys_becomes_a_mirror_only_on_demand(front, make_cluster, tmp_path):
    front.call("kv/put", key=b"k", value=b"secret")
    cluster = make_cluster(1, settings=f'history: 7d\nmirror: {{from: "{front.url}"}}\n').start()
    for words in (["up"], ["mirror", "start"], ["mirror", "run"]):
        refused = cluster.command(*words)
        assert refused.returncode != 0 and "mirror run --insecure" in refused.stderr
    assert cluster.json("scan", "--count")["count"] == 0

    follower = Server("the follower", tmp_path / "follower.log")
    follower.launch([str(COMMAND), "mirror", "run", "--insecure", "-f", str(cluster.config)])
    try:
        wait_until("it has the key", lambda: cluster.json("get", "k")["value"] == "secret")
    finally:
        follower.kill()


def test_a_start_fails_if_the_mirror_does_not_reach_back_as_asked(front, tmp_path):
    revisions = [front.call("kv/put", key=b"k")["header"]["revision"] for _ in range(2)]
    with Mirror(tmp_path / "mirror") as mirror:
        mirror.prepare(front.url, "--since", "now")
        start = ("mirror", "start", "--since")
        assert "no effect" in mirror.run(*start, revisions[0], "--no-start", code=2)
        mirror.run("mirror", "start")
        for since in (revisions[0], "recent"):
            assert f"begins with revision {revisions[1]}" in mirror.run(*start, since, code=8)
        mirror.run(*start, revisions[1])


def test_a_mirror_stops_at_the_reserve_of_its_disk_and_verify_says_so(front, small_disk, tmp_path):
    with Mirror(tmp_path / "mirror") as mirror:
        mirror.prepare(front.url)
        small_disk.grow("200m")
        small_disk.run("mkdir", str(small_disk.folder / "node"))
        (mirror.folder / "data/node-1").symlink_to(small_disk.folder / "node")
        mirror.start(small_disk.inside)
        mirror.wait_for(1)
        assert not mirror.attention()

        small_disk.run("fallocate", "--length", "120MiB", str(small_disk.folder / "other"))
        wait_until(
            "status warns", lambda: "reserve of 40 MiB" in mirror.attention().get("disk_fills", "")
        )

        def write_until_it_stops():
            front.call("kv/put", key=b"k", value=b"v")
            return "mirror.reserve" in mirror.status()["problem"]

        wait_until("the mirror stops", write_until_it_stops, interval=0.1)
        verdict = mirror.json("mirror", "verify", code=8)
        assert not verdict["equal"] and "reserve" in verdict["problem"]

        small_disk.run("rm", str(small_disk.folder / "other"))
        mirror.wait_for(front.call("kv/put", key=b"k", value=b"last")["header"]["revision"])
        assert not mirror.status()["gaps"]
