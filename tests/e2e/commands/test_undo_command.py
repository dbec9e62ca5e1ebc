"""`paxledger diff` and `undo`."""

from __future__ import annotations

import json
import re
import shutil
import time

import pytest

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster

USAGE, COMPARE_FAILED, REFUSED = 2, 3, 6


@pytest.fixture
def cluster(make_cluster: MakeCluster) -> Cluster:
    """The revisions 1 and 2 are good, 3 to 5 are not."""
    cluster = make_cluster(1).start()
    client = cluster.client()
    for key, value in ((b"timeout", b"30"), (b"retries", b"3"), (b"timeout", b"5")):
        assert client.put(b"config/" + key, value).ok
    assert client.remove(b"config/retries").ok
    assert client.put(b"config/\x1b[2J", "a → b\n".encode()).ok
    return cluster


def lines_of(text: str) -> list[str]:
    """Without times and padding."""
    return [
        " ".join(re.sub(r"(\d{4}-\S+ )?[\d:]+Z", "", line).split()) for line in text.splitlines()
    ]


def values(cluster: Cluster) -> list[str]:
    return [item["value"] for item in cluster.json("scan")["items"]]


@pytest.mark.quick
def test_diff_shows_each_key_once(cluster: Cluster) -> None:
    assert lines_of(cluster.command("diff", "config/", "--since", 2).stdout) == [
        "+ config/\\x1b[2J a \\u{2192} b\\n 5 -",
        "- config/retries 3 4 -",
        "~ config/timeout 30 → 5 3 -",
    ]
    shown = cluster.json("diff", "--prefix", "config/t", "--since", "1h ago", "--until", 1)
    assert (shown["since"], shown["until"]) == (0, 1)
    assert [(each["change"], each["after"]) for each in shown["changes"]] == [("created", "30")]
    by_lines = cluster.command("diff", "--key", "config/timeout", "--since", 2, "--diff").stdout
    assert by_lines.endswith("~ config/timeout\n- 30\n+ 5\n\n")
    assert cluster.command("diff", "--since", "now").stdout == "no differences\n"


def test_undo_shows_its_plan_and_writes_only_after_a_yes(cluster: Cluster) -> None:
    undo, broken = ("undo", "--prefix", "config/", "--since", 2), values(cluster)
    assert lines_of(cluster.command(*undo, "--dry-run").stdout)[1:] == [
        "~ config/timeout 5 → 30 3 -",
        "+ config/retries 3 4 -",
        "Since revision 2: 1 key returns, 1 changes, 1 is deleted.",
    ]
    for answer, code in (("", USAGE), ("\n", REFUSED), ("no\n", REFUSED)):
        assert cluster.command(*undo, input_text=answer).returncode == code
    assert cluster.json(*undo, code=USAGE)["error"]
    assert values(cluster) == broken
    done = cluster.command(*undo, input_text="y\n")
    assert "Continue? [y/N]" in done.stderr and done.stdout.endswith("undone: 3 keys, revision 6\n")
    assert values(cluster) == ["3", "30"]
    assert cluster.command(*undo).stdout == "nothing to undo\n"
    assert cluster.json("undo", 3, "--yes", code=COMPARE_FAILED)["error"] == "compare failed"
    again = cluster.json("undo", 6, "--yes")
    assert (again["revision"], again["written"], values(cluster)) == (7, 3, broken)


def test_an_undo_fails_unless_all_selected_keys_go_back(cluster: Cluster) -> None:
    cluster.json("put", "config/session", "", "--ttl", "1h")
    undo, broken = ("undo", "--prefix", "config/", "--since", 2), values(cluster)
    assert "This undo would be refused" in cluster.command(*undo, "--dry-run").stdout
    assert "--allow-partial" in cluster.json(*undo, "--dry-run")["refusal"]
    for selection in (undo, ("undo", "--key", "config/session")):
        assert "cannot go back" in cluster.json(*selection, "--yes", code=REFUSED)["message"]
        asked = cluster.command(*selection, input_text="y\n")
        assert asked.returncode == REFUSED and "Continue?" not in asked.stderr
    assert values(cluster) == broken
    assert cluster.json(*undo, "--yes", "--allow-partial")["written"] == 3


def test_an_evidently_wrong_selection_writes_nothing(cluster: Cluster) -> None:
    backup = cluster.root / "early"
    cluster.json("backup", backup)
    cluster.json("put", "customer/1", "")
    cluster.json("put", "/registry/secrets/shop/db", "k8s:enc:aescbc:v1:key:secret")
    before = values(cluster)
    for selection, problem in (
        (("config/", "--since", 2, "--exclude", "config/time"), "excludes nothing"),
        (("customer/", "--backup", backup), "the backup has no key that begins with 'customer/'"),
        (("/registry/", "--since", 2), "is an object of Kubernetes"),
    ):
        refused = cluster.json("undo", "--prefix", *selection, "--yes", code=REFUSED)
        assert problem in refused["message"] and values(cluster) == before
    cluster.json("undo", "--prefix", "customer/", "--backup", backup, "--only", "created", "--yes")
    cluster.json("undo", "--prefix", "/registry/", "--since", 2, "--as-plain-keys", "--yes")
    assert len(values(cluster)) == len(before) - 2


def test_a_repeated_undo_says_that_it_is_undone_already(cluster: Cluster) -> None:
    def refusal(*selection: object) -> str:
        return str(cluster.json("undo", *selection, "--yes", code=COMPARE_FAILED)["message"])

    for revision, undone_at in ((5, 6), (4, 7)):
        assert cluster.json("undo", revision, "--yes")["revision"] == undone_at
        assert f"it is undone already, at revision {undone_at}: key " in refusal(revision)
    period = ("--prefix", "config/", "--since", 2, "--until", 5)
    assert "has changed after revision" in refusal(*period)  # One of three keys is not undone.
    with paxledger.Client(cluster.config) as db:
        plan = db.plan_undo(3)
        db.undo(plan)
        with pytest.raises(paxledger.CompareFailed, match="undone already, at revision 8"):
            db.undo(plan)
    assert "undone already, at revision 8: all 3 keys" in refusal(*period)
    up_to_now = cluster.command("undo", *period[:4])
    assert up_to_now.returncode == 0 and "undone already, at revision 8" in up_to_now.stderr


def test_a_command_that_does_nothing_says_what_would_work(cluster: Cluster) -> None:
    for line, hint in (
        ("undo --prefix config/ --only deleted --since 1h", "existed at --since 3"),
        ("undo --prefix config/* --since 2", "drop the star"),
        ("diff confg/ --since 2", "no key begins with 'confg/'"),
        ("undo config/ --since 2", "use --prefix"),
        ("prune --before 3 --dry-run", "nothing after revision 3 or "),
        ("restore monday.backup", "--backup FILE"),
    ):
        assert hint in cluster.command(*line.split()).stderr, line
    assert "no key" not in cluster.command("diff", "config/", "--since", 5).stderr


def test_secrets_are_hidden_in_every_form_of_output(cluster: Cluster) -> None:
    secret = json.dumps({"kind": "Secret", "stringData": {"password": "hunter2"}})
    assert cluster.client().put(b"db", secret.encode()).ok
    for command in (("diff", "--since", 5), ("undo", 6, "--dry-run")):
        for form in (("--full",), ("--diff",), ("-o", "json"), ("--diff", "-o", "json")):
            assert "hunter2" not in cluster.command(*command, *form).stdout
            assert "hunter2" in cluster.command(*command, *form, "--show-secrets").stdout


def test_a_time_is_shown_as_it_was_understood(cluster: Cluster) -> None:
    undo = ("undo", "--prefix", "config/", "--dry-run", "--since")
    summary = r"Z \(12 minutes ago\): 0 keys return, 0 change, 2 are deleted\.\n"
    assert re.search(summary, cluster.command(*undo, "12m").stdout)
    assert cluster.command(*undo, "now").stdout.startswith("nothing to undo since ")
    future = "2126-01-01T10:00:00Z is in the future"
    assert future in cluster.json(*undo, "2126-01-01 10:00Z", code=REFUSED)["message"]
    read = cluster.command("get", "config/timeout", "--at", "2126-01-01 10:00Z")
    assert read.returncode == 0 and f"warning: --at {future}" in read.stderr


def test_the_advice_for_an_interruption_fits_the_command(cluster: Cluster) -> None:
    with paxledger.Client(cluster.config) as db:
        db.put("big/1", bytes(1_500_000))
        db.put("big/2", bytes(1_500_000))
        moment = f"@{time.time()}"
        db.delete_prefix("big/")
    assert "run the same command again." in cluster.command("undo", 8, "--dry-run").stdout
    by_time = cluster.command("undo", "--prefix", "big/", "--since", moment, "--dry-run")
    assert "run it again with --since 7." in by_time.stdout


def test_a_backup_gives_a_prefix_back_to_the_running_cluster(cluster: Cluster) -> None:
    plain, whole = cluster.root / "plain", cluster.root / "whole"
    cluster.json("backup", plain)
    cluster.json("backup", whole, "--history")
    cluster.json("delete", "config/timeout")
    cluster.json("put", "config/new", "new")
    cluster.json("put", "other", "stays")
    undo = ("undo", "--prefix", "config/", "--yes", "--backup")
    cluster.json(*undo, plain, "--only", "deleted")
    assert values(cluster)[1:] == ["new", "5", "stays"]
    done = cluster.json(*undo, whole, "--since", 2, "--exclude", "*/n??")
    assert (done["returning"], done["changing"], done["deleting"]) == (1, 1, 1)

    cut = cluster.root / "cut"
    cut.write_bytes(plain.read_bytes()[:-9])
    for arguments, reason in (
        ((cut,), "backup"),
        ((plain, "--since", 2), "one moment only"),
        ((whole, "--since", "1w ago"), "before the cluster"),
        ((whole, "--since", 6), "after the end"),
        ((whole, "--since", "2126-01-01 UTC"), "in the future"),
    ):
        refused = cluster.command(*undo, *arguments)
        assert refused.returncode != 0 and reason in refused.stderr
    assert values(cluster) == ["new", "3", "30", "stays"]
    chosen = cluster.json(
        "diff", "--backup", whole, "--since", 2, "--only", "changed", "--limit", 1
    )
    assert [each["key"] for each in chosen["changes"]] == ["config/timeout"]


def test_a_restored_key_is_not_taken_for_a_new_one(cluster: Cluster) -> None:
    cluster.json("backup", cluster.root / "old")
    cluster.kill()
    shutil.rmtree(cluster.root / "data")
    try:
        cluster.json("restore", cluster.root / "old")
        end = cluster.json("put", "config/new", "")["revision"] - 1
        cluster.json("backup", cluster.root / "new", "--history")
        from_backup = ("--prefix", "config/", "--backup", cluster.root / "new", "--since")
        for what in (
            ("--key", "config/timeout"),
            ("--key", "config/retries"),
            ("--prefix", "config/", "--since", 0),
            ("--prefix", "config/", "--since", end - 1),
            (end,),
            (*from_backup, end - 1),
        ):
            assert cluster.json("undo", *what, "--yes", code=REFUSED)["error"] == "pruned", what
        assert cluster.json("undo", *from_backup, end, "--dry-run")["deleting"] == 1
        assert cluster.json("undo", "--key", "config/new", "--yes")["written"] == 1
        assert len(values(cluster)) == 2
        assert not cluster.json("activity")["complete"]
    finally:
        cluster.command("down")


@pytest.mark.parametrize("by_time", [True, False])
def test_every_time_after_a_prune_can_be_undone_to(cluster: Cluster, by_time: bool) -> None:
    horizon, later = f"@{time.time()}", f"@{time.time()}"
    cluster.json("put", "config/timeout", "bad")
    cluster.json("prune", "--before", horizon if by_time else 5, "--yes")
    undo = ("undo", "--prefix", "config/", "--yes", "--since")
    assert cluster.json(*undo, "1h ago", code=REFUSED)["error"] == "pruned"
    assert "--backup FILE" in cluster.command(*undo, "1h ago").stderr
    kept = cluster.json("activity")
    assert (kept["complete"], [each["since"] for each in kept["bursts"]]) == (False, [5])
    cluster.json(*undo, later)
    assert values(cluster)[1:] == ["5"]
