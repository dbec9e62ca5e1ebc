"""Undos from a mirror into an etcd front. tests/etcd/test_into_etcd*.py use etcd itself."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from console import Console
from etcd_front import Front
from mirrors import Mirror

UNDO = ("undo", "--prefix", "config/", "--into-etcd")


@pytest.fixture
def mirror(front: Front, tmp_path: Path) -> Iterator[Mirror]:
    with Mirror(tmp_path / "mirror") as mirror:
        front.call("kv/put", key=b"config/password", value=b"correct horse")
        mirror.prepare(front.url)
        mirror.run("up")
        mirror.wait_for(2)
        yield mirror


def test_an_undo_beyond_the_quota_writes_nothing(front: Front, mirror: Mirror) -> None:
    last = front.call("kv/deleterange", key=b"config/password")["header"]["revision"]
    line = (*UNDO, "--since", last - 1)
    (warning,) = mirror.json(*line, "--etcd-quota", 100, "--dry-run")["warnings"]
    assert "too near its quota" in warning
    assert "nothing was written" in mirror.run(*line, "--etcd-quota", 100, code=8)
    assert mirror.json(*line, "--etcd-quota", "1GiB", "--yes")["revision"] == last + 1


def test_an_undo_from_before_the_start_asks_for_a_revision(front: Front, tmp_path: Path) -> None:
    good = front.call("kv/put", key=b"config/a")["header"]["revision"]
    last = front.call("kv/deleterange", key=b"config/a")["header"]["revision"]
    with Mirror(tmp_path / "mirror") as mirror:
        mirror.prepare(front.url, "--since", good)
        mirror.run("up")
        mirror.wait_for(last)
        said = mirror.run(*UNDO, "--since", "10m", "--yes", code=6)
        assert f"--since {good}: 1 deleted in config/" in said
        (burst,) = mirror.json("activity")["bursts"]
        assert (burst["since"], burst["times_unknown"]) == (good, True)
        assert mirror.json(*UNDO, "--since", good, "--yes")["revision"] == last + 1


def test_an_undo_within_a_gap_names_the_revisions_at_its_ends(front: Front, mirror: Mirror) -> None:
    before = 2
    mirror.run("down")
    for key in (b"other", b"other", b"config/password", b"other"):
        after = front.call("kv/put", key=key, value=b"bad")["header"]["revision"]
    front.call("kv/compaction", revision=after)
    mirror.run("up")
    mirror.wait_for(after)
    kube = ("kube", "undo", "-n", "shop", "--into-etcd")
    for line in (UNDO, (*UNDO, "--force"), kube):
        said = mirror.run(*line, "--since", before + 1, "--yes", code=6)
        assert f"Use --since {before} to take back" in said and f"--since {after} to keep" in said
    said = mirror.run(*UNDO, "--since", before, "--until", before + 1, "--yes", code=6)
    assert "--until is within a gap" in said

    (burst,) = mirror.json("activity", "config/", "--since", before)["bursts"]
    assert (burst["since"], burst["until"]) == (before, after)
    assert mirror.json(*UNDO, "--since", before, "--yes")["revision"] == after + 1


def test_values_need_the_token_of_a_secured_mirror(mirror: Mirror) -> None:
    key = b"config/password".hex()
    reads = {"get": {"key": key}, "history": {"key": key}, "scan": {}, "block": {"height": 1}}
    reads |= {"verify": {"key": key}, "diff": {"since": 1}, "changes": {}, "plan_row": {}}
    with contextlib.closing(Console(mirror)) as console:
        console.token = ""
        for action, fields in reads.items():
            assert "need the link with the token" in console.order(action, **fields)["error"]
        assert console.order("activity", span_ms=60_000)["mirror"]
        console.token = "0" * 32
        assert "error" in console.order("get", key=key)
        console.token = console.token_url.partition("token=")[2]
        assert bytes.fromhex(console.order("get", key=key)["value"]) == b"correct horse"

    # Credentials for another machine have no section `mirror`.
    before, section, _ = mirror.config.read_text().partition("\nmirror:")
    assert section
    mirror.config.write_text(before + "\n")
    with contextlib.closing(Console(mirror)) as console:
        console.token = ""
        assert "need the link with the token" in console.order("get", key=key)["error"]
