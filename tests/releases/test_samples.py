"""Data that a release stored opens, with all its content."""

import base64
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest

import sample_bus
import sample_content
import sample_etcd
import sample_mirror
import sample_sites
from etcd_front import require_front
from folder import Folder
from paxledger import audit
from sample_json import as_bytes, check_includes
from sample_keys import check_items, check_scan, check_undo, values
from sample_messages import check_messages, own_keys
from waiting import scaled, wait_until

HERE = Path(__file__).parent


def check_users(folder, users):
    found = {(u["name"], u["role"], u["prefix"]) for u in folder.json("user", "list")["users"]}
    assert found == {(u["name"], u["role"], u["prefix"]) for u in users if u["role"]}
    for user in (user for user in users if "credentials" in user):
        reads = folder.run("-f", user["credentials"], "get", "user/00").returncode == 0
        writes = folder.run("-f", user["credentials"], "put", "user/new", "value").returncode == 0
        assert (reads, writes) == (user["role"] is not None, user["role"] in ("write", "admin"))


def check_it_serves(folder, expected):
    if "users" in expected:
        check_users(folder, expected["users"])
    assert folder.json("put", "one more", "value")["revision"] > expected["revision"]
    assert folder.json("get", "one more")["value"] == "value"
    assert folder.json("verify")["ok"]


def after_the_upgrade(item):
    """A key whose prefix is reserved today gets another (docs/guide/upgrade.md)."""
    key = re.sub(b"^\xffpaxledger/", b"\xffpaxledger_", as_bytes(item, "key"))
    others = {name: value for name, value in item.items() if name != "key"}
    return {**others, "key_base64": base64.b64encode(key)}


def check_history(folder, expected):
    """The newest change of each key is what it has, also in blocks that are older than outcomes."""
    answer = json.loads(folder.run("history", "--prefix", "", "-o", "json").stdout)
    newest = {as_bytes(change, "key"): change for change in reversed(answer.get("changes", []))}
    kept = {key: change for key, change in newest.items() if not change["deleted"]}
    if "error" in answer:
        assert answer["error"] == "pruned" and folder.json("verify")["chains"][0]["first_block"] > 1
        expected = {
            "items": [item for item in expected["items"] if as_bytes(item, "key") in newest]
        }
    check_items(kept.values(), expected)
    assert folder.json("verify", "--outcomes")["ok"]


def check_backup_continues(folder, expected):
    """The release's backup gains only new blocks, with the write of check_it_serves()."""
    file = expected["backup"]
    added = folder.json("backup", file, "--history", "--keys", expected["keys"])
    assert expected["height"] <= added["height"] - added["new_blocks"] < added["height"]
    (change,) = folder.json("history", "one more", "--backup", file)["changes"]
    assert change["value"] == "value"


def check_rotation_continues(folder, expected):
    """The file in the release's folder of backups gains that write too, and stays the only one."""
    backups = folder.path / expected["backup_folder"]
    (file,) = backups.glob("*.backup")
    rotation = ["--keep", 2, "--new-after", "36500d"]  # The sample's file grows older every day.
    folder.json("backup", backups, "--history", *rotation, "--keys", expected["keys"])
    assert list(backups.glob("*.backup")) == [file]
    (change,) = folder.json("history", "one more", "--backup", file)["changes"]
    assert change["value"] == "value"


def check_cluster(folder, expected):
    assert audit.main([str(folder.path / "data")]) == 0
    assert folder.json("verify", "--data-dir", "data")["ok"]
    log = ["log", "--from", expected["height"], "--to", expected["height"]]
    if expected["release"] == "6ae62e5":  # its chain is kept beside the new one
        log.append("--before-upgrade")
        expected["items"] = [after_the_upgrade(item) for item in expected["items"]]
    folder.json("up")
    folder.json("fault", "heal")  # waits until every node has every block
    check_scan(folder, expected)
    for node in range(1, expected.get("nodes", 3) + 1):
        check_scan(folder, expected, "--node", node)
    if "sites" in expected:
        sample_sites.check_cluster(folder, expected)
    if "voters" in expected:  # after edits of `nodes`, with `prefer_leader`
        assert folder.json("status")["voters"] == expected["voters"]
        wait_until(
            "the preferred node leads",
            lambda: folder.json("status")["nodes"][0]["leader"] == expected["leader"],
            timeout=60,
        )
    (block,) = folder.json(*log)["blocks"]
    assert block["hash"] == expected["head"]
    if "session" in expected:
        sample_content.check_session(folder, expected["session"])
        check_scan(folder, expected)  # nothing ran again
    history = expected.get("history", {"after": None})
    check_messages(folder, expected["items"], history["changes"] if history["after"] == 0 else [])
    if "trust_file" in expected:  # the history continues the checkpoint that was kept
        shutil.copy(folder.path / expected["trust_file"], folder.path / "data/client.trust")
        check_scan(folder, expected, "--verify")
        folder.json("get", "counter", "--verify", "--keys", expected["keys"])
    check_history(folder, expected)
    if "history" in expected:
        sample_content.check_changes(folder, expected["history"])
        sample_content.check_outcomes(folder, expected["history"]["outcomes"])
    if "moment" in expected:  # It is the time of a `prune`, and older than the first kept block.
        found = folder.json("scan", "counter", "--at", expected["moment"]["time"])["items"]
        assert values(found) == values(expected["moment"]["items"])
    if "leases" in expected:
        sample_content.check_leases(folder, expected["leases"])
    if "etcd" in expected:
        sample_etcd.check_moved_data(folder, expected["etcd"])
        sample_etcd.check_accounts(folder, expected["accounts"])
    if "past" in expected:
        check_undo(folder, expected["past"])
    sample_content.check_coordination(folder, expected, restored=False)
    check_it_serves(folder, expected)
    if "backup" in expected:
        check_backup_continues(folder, expected)
    if "backup_folder" in expected:
        check_rotation_continues(folder, expected)
    if expected.get("audit"):  # The directory now has files of both releases.
        folder.json("down")
        assert audit.main([str(folder.path / "data/node-1")]) == 0


def check_timers(folder, expected):
    folder.json("up")
    due = {job["value"]: job["attempt"] for job in expected["due"]}
    lines = folder.output("subscribe", expected["topic"], "--group", "workers", "--limit", len(due))
    assert {job["value"]: job["attempt"] for job in map(json.loads, lines.splitlines())} == due


def check_celery(folder, expected):
    """A worker runs each due task once, and the other tasks stay delayed or dead."""
    if "file" in expected:
        folder.json("restore", expected["file"], "--keys", "cluster.pub")
    folder.json("up")
    search_path = os.pathsep.join([str(HERE.parent / "e2e"), os.environ.get("PYTHONPATH", "")])
    done = subprocess.run(
        [sys.executable, HERE / "sample_celery.py"],
        cwd=folder.path,
        env={**os.environ, "PYTHONPATH": search_path},
        capture_output=True,
        text=True,
        timeout=scaled(180),
    )
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout) == expected["tasks"]
    for topic, status in expected["left"].items():
        check_includes(folder.json("topic", topic), status, topic)


def check_owners(folder, expected):
    folder.json("up")
    sample_etcd.check_owners(folder, expected)
    assert folder.json("verify", "--outcomes")["ok"]
    folder.json("down")
    assert audit.main([str(folder.path / "data/node-1")]) == 0


def make_node_keys(folder):
    """A backup lacks the secret keys of the nodes."""
    (folder.path / "data").mkdir(exist_ok=True)
    keys = (folder.run("keygen", f"data/node-{n}.key").stdout.strip() for n in (1, 2, 3))
    file = folder.path / "cluster.yaml"
    file.write_text(re.sub(r'key: ".{40}"', lambda _: f'key: "{next(keys)}"', file.read_text()))


def check_backup(folder, expected):
    report = folder.json("verify", expected["file"], "--keys", expected["keys"])
    for name in ("height", "state", "revision"):
        assert report[name] == expected[name]
    if "users" in expected:
        make_node_keys(folder)
    folder.json("restore", expected["file"], "--keys", expected["keys"])
    check_restored(folder, expected)


def check_etcd_snapshot(folder, expected):
    folder.json("restore", expected["file"], "--insecure")  # The sample has passwords, and no keys.
    check_restored(folder, expected)


def check_restored(folder, expected):
    assert values(folder.json("scan")["items"]) == values(expected["items"])  # revisions are new
    check_messages(folder, expected["items"])
    if "ttl_ms" in expected:  # keys with a time to live of their own get it again
        leases = folder.json("lease", "list", "--full")["leases"]
        found = {key["key"]: lease["ttl_ms"] for lease in leases for key in own_keys(lease["keys"])}
        assert found == {key: ms for key, ms in expected["ttl_ms"].items() if "#topic/" not in key}
    if "accounts" in expected:
        folder.json("up")  # This starts the front.
        sample_etcd.check_accounts(folder, expected["accounts"])
    sample_content.check_coordination(folder, expected, restored=True)
    check_it_serves(folder, expected)


def check_history_backup(folder, expected):
    file, keys, past = expected["file"], f"--keys={expected['keys']}", expected["past"]
    check_includes(folder.json("verify", file, keys), expected["report"], "verify")
    questions = {
        ("history", "--prefix", "", "--after", expected["after"]): expected["changes"],
        ("diff", past["prefix"], "--since", past["revision"]): past["diff"],
    }
    for question, changes in questions.items():
        answer = folder.json(*question, "--backup", file, keys)
        check_includes(own_keys(answer["changes"]), own_keys(changes), question[0])
    if "within_gap" in expected:  # It is the history of a secured mirror.
        sample_mirror.check_gap(folder, "diff", "--since", expected["within_gap"], "--backup", file)
        make_node_keys(folder)
    folder.json("restore", file, keys, "--at", past["revision"])
    assert values(folder.json("scan", past["prefix"])["items"]) == values(past["items"])
    if expected["after"] == 0:
        check_messages(folder, newest_changes(expected["changes"], past["revision"]))
    check_it_serves(folder, expected["report"])


def newest_changes(changes, revision):
    """The last change of each key up to a revision. Within one, a delete follows the put."""
    rising = sorted(changes, key=lambda each: (each["revision"], each.get("deleted", False)))
    return {as_bytes(each, "key"): each for each in rising if each["revision"] <= revision}.values()


def check_bus(folder, expected):
    folder.json("up")
    folder.json("fault", "heal")
    log = folder.json("log", "--from", expected["height"], "--to", expected["height"])
    assert [block["hash"] for block in log["blocks"]] == [expected["head"]]
    check_scan(folder, expected, "outbox", "--verify", "--keys", expected["keys"])
    sample_bus.check_topics(folder, expected, restored=False)
    check_it_serves(folder, expected)
    assert folder.json("verify", "--outcomes")["ok"]
    folder.json("down")
    assert audit.main([str(folder.path / "data/node-1")]) == 0


def check_bus_backup(folder, expected):
    """A backup with history is restored twice: at its end, and at an earlier moment."""
    source = (expected["file"], "--keys", expected["keys"])
    check_includes(folder.json("verify", *source), expected["report"], "verify")
    folder.json("restore", *source)
    assert values(folder.json("scan", "outbox")["items"]) == values(expected["items"])
    sample_bus.check_topics(folder, expected, restored=True)
    check_it_serves(folder, expected)
    if "earlier" in expected:
        folder.json("down")
        shutil.rmtree(folder.path / "data")
        folder.json("restore", *source, "--at", expected["earlier"]["revision"])
        sample_bus.check_topics(folder, expected["earlier"], restored=True)


def check_proofs(folder, expected):
    keys = str(folder.path / expected["keys"])
    for name, content in expected["reports"].items():
        check_includes(folder.json("verify", name, "--keys", keys), content, name)
        assert audit.main([str(folder.path / name), "--keys", keys]) == 0


def check_export(folder, expected):
    (chain,) = folder.json("verify", "--history", expected["file"])["chains"]
    assert (chain["height"], chain["head"]) == (expected["height"], expected["head"])


def check_receipt(folder, expected):
    report = folder.json("verify", expected["file"], "--keys", expected["keys"])
    if "writes" in expected:  # of a transaction
        for name in ("writes", "revision"):
            check_includes(report[name], expected[name], name)
    else:
        check_items([report], expected)
    assert report["height"] == expected["height"]
    file, keys = (str(folder.path / expected[name]) for name in ("file", "keys"))
    assert audit.main([file, "--keys", keys]) == 0


def check_sim_case(folder, expected):
    # Not the trace hash, which changes with the protocol.
    assert folder.json("sim", "--case", expected["file"])["verdict"] == expected["verdict"]
    if "sites" in expected:
        sample_sites.check_world(folder, expected)


def check_lab_result(folder, expected):
    from paxledger.lab import Result

    result = Result.load(folder.path / expected["file"])
    assert {name: len(getattr(result, name)) for name in expected["rows"]} == expected["rows"]


CHECKS = {
    "cluster": check_cluster,
    "backup": check_backup,
    "bus": check_bus,
    "bus-backup": check_bus_backup,
    "history-backup": check_history_backup,
    "etcd-snapshot": check_etcd_snapshot,
    "timers": check_timers,
    "celery": check_celery,
    "owners": check_owners,
    "mirror": sample_mirror.check_mirror,
    "promoted-mirror": sample_mirror.check_promoted_mirror,
    "proofs": check_proofs,
    "export": check_export,
    "receipt": check_receipt,
    "sim-case": check_sim_case,
    "lab-result": check_lab_result,
    "lab-results": sample_sites.check_lab_results,
}


def unpack(sample, path):
    with tarfile.open(sample) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(path)
    for file in path.glob("cluster.yaml"):  # Or a mirror would prune a sample that is a week old.
        file.write_text(re.sub(r"^history: \d+d\b", "history: keep", file.read_text(), flags=re.M))


def check(path):
    expected = json.loads((path / "expected.json").read_text(encoding="utf-8"))
    if "accounts" in expected:
        require_front()
    with contextlib.closing(Folder(path)) as folder:
        folder.use_free_ports()
        CHECKS[expected["kind"]](folder, expected)


@pytest.mark.parametrize(
    "sample", sorted(HERE.glob("*/*.tar.xz")), ids=lambda path: str(path.relative_to(HERE))
)
def test_a_sample_opens(sample, tmp_path):
    unpack(sample, tmp_path)
    check(tmp_path)


@pytest.mark.quick
def test_a_cluster_that_lacks_acknowledged_writes_is_noticed(tmp_path):
    unpack(HERE / "a7a69db/killed.tar.xz", tmp_path)
    expected = (tmp_path / "expected.json").read_bytes()
    shutil.rmtree(tmp_path / "data")
    unpack(HERE / "a7a69db/clean.tar.xz", tmp_path)
    (tmp_path / "expected.json").write_bytes(expected)
    with pytest.raises(AssertionError, match="late/"):
        check(tmp_path)
