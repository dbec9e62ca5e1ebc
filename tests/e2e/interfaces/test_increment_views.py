"""The block of an increment lacks the new value, but all that shows changes has it."""

import json
import subprocess
import sys

import pytest

import paxledger
from plain_client import BAD_REQUEST

INCREMENT = 20
NOT_A_NUMBER = 11


def increment(client, key, amount):
    return client.execute(client.next_command(INCREMENT, key, argument=amount % 2**64))


def wait_version(cluster):
    for node in cluster.nodes:
        node.wait_status("has version 3", lambda status: status["versions"]["cluster"] >= 3)


@pytest.mark.quick
def test_every_view_has_the_sum(make_cluster, make_front, open_console, tmp_path):
    cluster = make_cluster(1).start()
    wait_version(cluster)
    front, client = make_front(cluster), cluster.client()
    assert client.put(b"n", b"40").ok
    first = increment(client, b"n", 2)
    last = increment(client, b"n", -50)
    assert (first.value, last.value) == (b"42", b"-8")

    changes = cluster.json("history", "n")["changes"]
    assert [change["value"] for change in changes] == ["-8", "42", "40"]
    assert front.call("kv/range", key=b"n", revision=first.revision)["kvs"][0]["value"] == b"42"
    with front.watch(key=b"n", start_revision=last.revision, prev_kv=True) as answers:
        [event] = next(each["events"] for each in answers if "events" in each)
    assert (event["prev_kv"]["value"], event["kv"]["value"]) == (b"42", b"-8")

    texts = {"increment n by -50", f"revision {last.revision}, value -8"}
    log = cluster.command("log").stdout
    assert all(text in log for text in texts)
    block = open_console(cluster).order("block", height=changes[0]["height"])
    assert texts <= set(block["outcomes"][-1].values())
    command = bytes.fromhex(block["operations"][-1])
    assert repr(paxledger.chain.Operation.parse(command)) == "increment(b'n', -50)"

    export = tmp_path / "history.json"
    cluster.json("export", export)
    assert cluster.json("verify", export)["ok"]
    export.write_text(export.read_text().replace('"-8"', '"-9"'))
    assert cluster.command("verify", export).returncode != 0
    subprocess.run([sys.executable, "-m", "paxledger.audit", cluster.data_dir], check=True)


def test_every_node_names_the_reason_of_a_refusal(shared_cluster, prefix):
    wait_version(shared_cluster)
    for node in shared_cluster.nodes:
        client = shared_cluster.client(node)
        assert client.put(prefix, b"ten").ok
        refused = increment(client, prefix, 1)
        assert (refused.code, refused.revision) == (BAD_REQUEST, 0)
        assert client.connection().wait(0, timeout=0).revision == NOT_A_NUMBER


def test_every_view_has_the_increments_of_transactions(make_cluster, tmp_path):
    cluster = make_cluster(1, with_keys=True).start()
    file, receipt, keys = (tmp_path / name for name in ("txn.json", "receipt", "cluster.pub"))
    keys.write_text(cluster.command("member", "keys").stdout)
    step = {"op": "increment", "key": "n", "amount": -4, "ttl_ms": 3_600_000}
    for amount in "1", 1.5, 1 << 63:
        file.write_text(json.dumps({"then": [step | {"amount": amount}]}))
        assert '"amount" must be' in cluster.command("txn", file).stderr
    file.write_text(json.dumps({"then": [step]}))
    [result] = cluster.json("txn", file, "--receipt", receipt)["results"]
    assert result["items"][0]["value"] == "-4"
    assert cluster.json("verify", receipt, "--keys", keys)["writes"] == [step]
    audit = [sys.executable, "-m", "paxledger.audit"]
    assert b"incremented by -4" in subprocess.check_output([*audit, receipt, "--keys", keys])

    with paxledger.Client(cluster.config) as db:
        db.transact(lambda txn: (txn.publish("mail", "hello"), txn.increment("n", 10)))
        db.topic("mail").purge()
        operations = [repr(each) for block in db.chain() for each in block.operations]
    assert "transaction(increment n by -4 for 3600000 ms)" in operations
    assert "edit_topic(mail: purge)" in operations
    assert [each["value"] for each in cluster.json("history", "n")["changes"]] == ["6", "-4"]
    assert "hello" in cluster.command("subscribe", "mail", "--since", "all", "--limit", 1).stdout
    cluster.json("export", tmp_path / "history.json")
    assert cluster.json("verify", tmp_path / "history.json")["ok"]
    subprocess.run([*audit, cluster.data_dir], check=True)
