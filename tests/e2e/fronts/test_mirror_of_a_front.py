"""A mirror whose source is an etcd front. tests/etcd/test_mirror.py uses etcd itself."""

import pytest

from mirrors import Mirror


@pytest.mark.quick
def test_a_mirror_follows_through_a_gap_and_is_promoted(front, tmp_path):
    def put(value):
        return front.call("kv/put", key=b"k", value=value)["header"]["revision"]

    with Mirror(tmp_path / "mirror") as mirror:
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
        assert values == {2: "copied", 3: "followed", 5: "listed", 6: "own"}
