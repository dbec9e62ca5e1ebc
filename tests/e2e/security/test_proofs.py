"""Verified reads and receipts on the command line."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from cluster import COMMAND, Cluster
from cluster_fixtures import MakeCluster
from security.test_keys import add_user, run_as

NOT_FOUND, REFUSED, UNVERIFIED, OTHER = 1, 6, 7, 8


def save_keys(cluster: Cluster) -> Path:
    file = cluster.root / "cluster.pub"
    file.write_text(cluster.command("member", "keys").stdout)
    return file


@pytest.mark.parametrize("with_keys", [False, True])
@pytest.mark.quick
def test_reads_and_receipts_are_proven(make_cluster: MakeCluster, with_keys: bool) -> None:
    cluster = make_cluster(with_keys=with_keys).start()
    keys, receipt = save_keys(cluster), cluster.root / "receipt"
    assert keys.read_text().split()[1:] == [node.status()["signing_key"] for node in cluster.nodes]
    assert cluster.command("put", "a", "1", "--receipt", receipt / "x").returncode == OTHER
    assert "must not be empty" in cluster.command("put", "a", "1", "--receipt", "").stderr
    assert "--keys" in cluster.command("backup", cluster.root / "backup", "--keys", "").stderr
    assert cluster.command("get", "a", "--verify").returncode == NOT_FOUND
    revision = cluster.json("put", "a", "first value", "--receipt", receipt)["revision"]
    cluster.json("put", "a", "2")
    assert cluster.command("get", "a", "--verify", "--keys", keys).stdout == "2\n"
    assert cluster.json("scan", "--verify")["items"] == cluster.json("scan")["items"]

    cluster.stop()
    proven = cluster.json("verify", receipt, "--keys", keys)
    assert (proven["key"], proven["value"], proven["revision"]) == ("a", "first value", revision)
    receipt.write_bytes(receipt.read_bytes().replace(b"first", b"other"))
    assert cluster.command("verify", receipt, "--keys", keys).returncode == UNVERIFIED


@pytest.mark.quick
def test_a_limited_user_gets_proofs_with_a_node_down(
    make_cluster: MakeCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    cluster = make_cluster(with_keys=True).start()
    user, _ = add_user(cluster, "app", "--role", "write", "--prefix", "app/")
    cluster.json("put", "apple", "secret")
    cluster.node(1).kill()
    assert "would show a key of another user" in run_as(user, "get", "app/a", "--verify").stderr
    run = run_as(user, "put", "app/a", "1", "--receipt", str(tmp_path / "receipt"))
    assert run.returncode == 0, run.stderr
    assert run_as(user, "get", "app/b", "--verify").returncode == NOT_FOUND
    assert "app/a" in run_as(user, "scan", "app/", "--verify").stdout
    assert run_as(user, "scan", "app", "--verify").returncode == REFUSED
    keys = run_as(user, "member", "keys")
    assert len(keys.stdout.split()) == 1 + 3
    assert keys.stderr.count("warning") == keys.stderr.count("node 1 did not confirm") == 1
    assert (tmp_path / f"state/paxledger/{cluster.name}.trust").exists()


def test_a_warning_says_that_other_endpoints_have_another_trust_file(
    make_cluster: MakeCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    cluster = make_cluster().start()
    for node, warns in ((1, True), (1, False), (2, True)):
        command = [str(COMMAND), "scan", "--verify", "--endpoint", cluster.node(node).endpoint]
        run = subprocess.run(command, capture_output=True, text=True, check=False)
        assert (run.returncode, "no checkpoint is remembered" in run.stderr) == (0, warns)


def test_nothing_is_written_for_a_receipt_if_the_trust_file_is_damaged(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(1).start()
    (cluster.data_dir / "client.trust").write_text("damaged")
    run = cluster.command("put", "k", "v", "--receipt", cluster.root / "receipt")
    assert "nothing was written" in run.stderr
    assert cluster.command("get", "k").returncode == NOT_FOUND


def test_nodes_that_do_not_vote_confirm_the_keys(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    for node in (3, 2):
        cluster.json("member", "remove", node)
    assert save_keys(cluster).read_text().split()[1:] == [cluster.node(1).status()["signing_key"]]


def test_a_history_that_all_nodes_rewrote_is_refused(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    cluster.stop()
    for node in cluster.nodes:
        shutil.copytree(node.directory, cluster.root / f"copy-{node.id}")
    cluster.start()
    for _ in range(3):
        cluster.json("put", "owner", "alice")
    remembered = cluster.json("get", "owner", "--verify")["checkpoint"]
    cluster.stop()
    for node in cluster.nodes:
        node.wipe()
        (cluster.root / f"copy-{node.id}").rename(node.directory)
    cluster.start()

    for what in ("rolled back", "rewritten or forked"):
        run = cluster.command("get", "owner", "--verify")
        assert (run.returncode, run.stdout) == (UNVERIFIED, ""), run.stderr
        assert what in run.stderr
        assert f"{remembered}\nReceived:\npaxledger/" in run.stderr
        for _ in range(10):
            cluster.json("put", "owner", "mallory")
    run = cluster.command("put", "k", "v", "--receipt", cluster.root / "receipt", "-o", "json")
    failure = json.loads(run.stdout)
    assert failure["error"] == "no receipt"
    assert failure["revision"] == cluster.json("get", "k")["revision"]
    (cluster.data_dir / "client.trust").unlink()
    assert cluster.json("get", "owner", "--verify")["value"] == "mallory"


def test_new_keys_count_only_once_they_are_given(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    cluster.json("scan", "--verify")
    cluster.stop()
    for file in cluster.data_dir.glob("*.signing-key"):
        file.unlink()
    cluster.start()
    cluster.json("put", "k", "v")
    run = cluster.command("scan", "--verify")
    assert run.returncode == UNVERIFIED
    assert "paxledger member keys" in run.stderr
    keys = save_keys(cluster)
    run = cluster.command("scan", "--verify", "--keys", keys)
    assert run.returncode == 0, run.stderr
    assert "paxledger member trust" in run.stderr
    assert cluster.command("scan", "--verify").returncode == UNVERIFIED
    trust = cluster.data_dir / "client.trust"
    note = trust.read_text().partition("\n\n")[2]
    cluster.json("member", "trust", keys)
    assert trust.read_text() == f"{keys.read_text()}\n{note}"
    cluster.json("scan", "--verify")


def test_a_warning_says_that_the_cluster_has_outgrown_the_keys(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    cluster.json("scan", "--verify")
    assert "warning" not in cluster.command("scan", "--verify").stderr
    trust = cluster.data_dir / "client.trust"
    keys, _, note = trust.read_text().partition("\n\n")
    trust.write_text("\n".join([*keys.split()[:2], "", note]))  # as if it had seen only node 1
    assert "but you trust only 1." in cluster.command("scan", "--verify").stderr
