"""What scripts rely on: errors apart from data, and warnings where data can be lost."""

import json

import pytest

from typed_input import shell
from waiting import scaled


@pytest.fixture
def one(make_cluster):
    return make_cluster(1).start()


@pytest.mark.quick
def test_errors_stay_out_of_lines_of_json(make_cluster):
    down = make_cluster(1)
    for line in (
        "scan",
        "scan --count",
        "history k",
        "log",
        "log --before-upgrade",
        "lease list",
        "watch",
        "subscribe t",
        "subscribe t --group g",
        "leader e --follow",
        "scan --node 9",
    ):
        run = down.command(*line.split(), "-o", "jsonl", "--timeout", "50ms")
        assert run.returncode != 0 and run.stdout == "" and "paxledger: " in run.stderr, line
    for line in ("scan -o json", "put k v -o jsonl"):
        assert "error" in json.loads(down.command(*line.split(), "--timeout", "50ms").stdout)


def delete_by_txn(cluster, **keys):
    return cluster.command("txn", input_text=json.dumps({"then": [{"op": "delete", **keys}]}))


def test_a_deletion_takes_a_topic_along_only_if_told(one):
    one.json("publish", "app/orders", "17")
    for run, way in (
        (one.command("delete", "--prefix", "app/"), "--topics-and-locks"),
        (delete_by_txn(one, prefix="app/"), '"topics_and_locks": true'),
    ):
        assert run.returncode != 0 and "the topic 'app/orders'" in run.stderr and way in run.stderr
    assert one.json("delete", "--prefix", "app/", "--topics-and-locks")["deleted"] > 0
    one.json("publish", "app/orders", "18")
    assert delete_by_txn(one, prefix="app/", topics_and_locks=True).returncode == 0
    assert one.json("scan")["items"] == []


def test_txn_refuses_an_empty_prefix(one):
    one.json("put", "k", "v")
    for keys in ({"prefix": ""}, {"prefix_base64": ""}, {"start": ""}, {"prefix": "", "stop": "z"}):
        run = delete_by_txn(one, **keys)
        assert run.returncode != 0 and "then[0]" in run.stderr and '"all": true' in run.stderr
    assert "deleted 1 key" in delete_by_txn(one, all=True).stdout
    for keys in ({"all": False}, {"all": True, "prefix": "k"}):
        assert "nothing was written" in delete_by_txn(one, **keys).stderr


def test_txn_orders_numbers_as_bytes_only_if_told(one):
    one.json("put", "k", "10")
    for condition, is_refused in (
        ({"is": "<", "value": "9"}, True),
        ({"is": "<", "value": "9", "as_bytes": True}, False),
        ({"is": ">", "value": "09"}, False),
        ({"is": "<", "version": 9}, False),
        ({"value": "10"}, False),
    ):
        run = one.command("txn", input_text=json.dumps({"when": [{"key": "k", **condition}]}))
        assert (run.returncode != 0) == ("as_bytes" in run.stderr) == is_refused


def test_import_refuses_messages_and_a_topic_that_is_ahead_of_the_cluster(one, make_cluster):
    one.command("publish", "t", "--lines", input_text="a\nb\nc")
    one.json("subscribe", "t", "--group", "g", "--limit", 1)
    one.json("put", "z", "v")
    keys = one.command("scan", "-o", "jsonl").stdout
    cursor, published, _ = keys.splitlines()
    old_message = json.dumps({"key": f"t#topic/message/{1:020}", "value": "a"})
    new = make_cluster(1).start()
    for line, reason in (
        (cursor, "has reached revision"),
        (published, "has messages"),
        (old_message, "has messages"),
    ):
        run = new.command("import", "-", "--topics", "keep", input_text=line)
        assert run.returncode == 6 and f"line 1: the topic t {reason}" in run.stderr
    run = new.command("import", "-", "--topics", "skip", input_text=keys)
    assert (run.stdout, run.stderr) == ("imported 1 key, skipped 2\n", "")

    # A group can return to its own cluster. A message that a member held is given out again.
    one.json("delete", "--prefix", "t#topic/group/", "--topics-and-locks")
    group = cursor + "\n"
    for kind in ("held", "open"):
        group += json.dumps({"key": f"t#topic/group/g#{kind}/{1:020}", "value": "true"}) + "\n"
    run = one.command("import", "-", input_text=group)
    assert run.returncode == 6 and "--topics keep" in run.stderr
    assert one.command("import", "-", "--topics", "keep", input_text=group).returncode == 0
    assert one.command("subscribe", "t", "--group", "g", "--limit", 3).stdout == "a\nb\nc\n"


def test_import_skips_locks_and_refuses_leases(one):
    one.json("put", "code", "v", "--ttl", "1h")
    one.json("put", "page#lock/0", "an ordinary key")
    keys = shell(one.root, "paxledger lock l -- paxledger scan -o jsonl").stdout
    run = one.command("import", "-", input_text=keys)
    assert run.returncode == 6 and "code has a lease" in run.stderr
    assert "no key was written" in run.stderr
    for choice, imported in (("keep", 2), ("skip", 1)):
        run = one.command("import", "-", "-o", "json", "--leased", choice, input_text=keys)
        assert json.loads(run.stdout) == {"imported": imported, "skipped": 3 - imported}
        assert ("warning: l#lock/" in run.stderr) == (choice == "keep")
        one.json("leader", "l", code=1)


def test_import_takes_any_number_but_zero_for_a_lease(one):
    leases = (0, -7, 2**63, 1e30)
    keys = "".join(json.dumps({"key": f"k/{n}", "value": "v!", "lease": n}) + "\n" for n in leases)
    run = one.command("import", "-", "-o", "json", "--leased", "skip", input_text=keys)
    assert json.loads(run.stdout) == {"imported": 1, "skipped": 3}


def test_verify_with_a_timeout_checks_the_nodes_that_answer(cluster):
    cluster.node(2).pause()
    run = cluster.command("verify", "--timeout", f"{round(scaled(1500))}ms", "-o", "json")
    cluster.node(2).resume()
    chains = json.loads(run.stdout)["chains"]
    assert [chain["verdict"] == "intact" for chain in chains] == [True, False, True]
