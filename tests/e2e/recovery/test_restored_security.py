"""A restore opens nothing that the backup has closed, and gives no other moment than was asked."""

from __future__ import annotations

from datetime import datetime, timedelta, timezone

import pytest

from cluster_fixtures import MakeCluster
from waiting import wait_until

USAGE, REFUSED = 2, 6


@pytest.mark.parametrize("options", [[], ["--history"]])
def test_a_secured_backup_needs_a_secured_cluster(
    make_cluster: MakeCluster, options: list[str]
) -> None:
    old, plain = make_cluster(1, with_keys=True).start(), make_cluster(1)
    before_users = old.json("put", "password", "example")["revision"]
    old.add_user("app")
    file = old.root / "backup"
    old.json("backup", file, *options)
    restore = ["restore", file, *(["--at", before_users] if options else [])]
    settings = plain.config.read_text()

    refused = plain.command(*restore)
    assert refused.returncode == USAGE and "add --insecure" in refused.stderr
    assert not plain.data_dir.exists() and plain.config.read_text() == settings
    assert plain.json(*restore, "--insecure")["keys"] == 1


@pytest.mark.parametrize("by_time", [False, True])
def test_a_removed_user_stays_removed(make_cluster: MakeCluster, by_time: bool) -> None:
    old, new = make_cluster(1, with_keys=True).start(), make_cluster(1, with_keys=True)
    old.add_user("kept")
    old.add_user("leaked", "--role", "write")
    revision = old.json("put", "timeout", "30")["revision"]
    moment = datetime.now(timezone.utc).isoformat() if by_time else revision
    old.json("put", "timeout", "0")
    old.add_user("of-the-intruder")
    old.json("user", "remove", "leaked")
    old.json("backup", old.root / "backup", "--history")

    new.json("restore", old.root / "backup", "--at", moment)
    assert new.json("get", "timeout")["value"] == "30"
    assert [each["name"] for each in new.json("user", "list")["users"]] == ["kept"]


def test_a_time_after_the_end_of_the_backup_is_refused(make_cluster: MakeCluster) -> None:
    old, new = make_cluster(1).start(), make_cluster(1)
    old.json("put", "k", "v")
    old.json("backup", old.root / "backup", "--history")
    later = datetime.now(timezone.utc) + timedelta(seconds=1)
    wait_until("that time is in the past", lambda: datetime.now(timezone.utc) > later)
    refused = new.command("restore", old.root / "backup", "--at", later.isoformat())
    assert refused.returncode == REFUSED and "name that revision" in refused.stderr
    assert not new.data_dir.exists()

    old.json("put", "k", "newer")
    undo = ["undo", "--key", "k", "--backup", old.root / "backup", "--yes"]
    assert "name that revision" in old.command(*undo, "--since", later.isoformat()).stderr
    assert old.json("get", "k")["value"] == "newer"
