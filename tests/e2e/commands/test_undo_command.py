"""`paxledger diff` and `undo`."""

from __future__ import annotations

import json
import re

import pytest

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
        "3 keys go back to how they were at revision 2.",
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


def test_secrets_are_hidden_in_every_form_of_output(cluster: Cluster) -> None:
    secret = json.dumps({"kind": "Secret", "stringData": {"password": "hunter2"}})
    assert cluster.client().put(b"db", secret.encode()).ok
    for command in (("diff", "--since", 5), ("undo", 6, "--dry-run")):
        for form in (("--full",), ("--diff",), ("-o", "json"), ("--diff", "-o", "json")):
            assert "hunter2" not in cluster.command(*command, *form).stdout
            assert "hunter2" in cluster.command(*command, *form, "--show-secrets").stdout
