"""txn, import, history, and outcomes in log and export."""

import json
import subprocess

import pytest

from cluster import COMMAND
from security.test_keys import add_user, run_as

BAD_REQUEST = 6


def txn(cluster, **transaction):
    run = cluster.command("txn", "-o", "json", input_text=json.dumps(transaction))
    return run.returncode, json.loads(run.stdout)


def put(key, value="v"):
    return {"op": "put", "key": key, "value": value}


@pytest.mark.quick
def test_txn(cluster):
    claim = {
        "when": [{"key": "a", "exists": False}],
        "then": [put("a"), put("b")],
        "otherwise": [{"op": "scan", "prefix": "", "limit": 1, "count": True}],
    }
    code, won = txn(cluster, **claim)
    assert (code, won["succeeded"], won["revision"]) == (0, True, 1)
    code, lost = txn(cluster, **claim)
    item = {"key": "a", "value": "v", "revision": 1, "created": 1, "version": 1}
    assert (code, lost["results"]) == (3, [{"count": 2, "more": True, "items": [item]}])

    # What log shows can be run again.
    shown = cluster.json("log", "--no-housekeeping", "--last", 1)["blocks"][0]["operations"][0]
    assert shown["outcome"] == {"result": "ok", "succeeded": False}
    assert txn(cluster, **{name: shown[name] for name in claim})[1]["results"] == lost["results"]

    for wrong, words in [
        ({"if": [], "then": [put("c")]}, 'unknown member "if"'),
        ({"then": [put("c", 5)]}, 'then[0]: "value" must be a string'),
        ({"when": [{"key": "a", "revision": -1}], "then": [put("c")]}, "when[0]"),
        ({"when": [{"key": "a"}], "then": [put("c")]}, "expected one of value"),
        ({"then": [put("c"), {"op": "delete"}]}, 'then[1]: expected either "key"'),
    ]:
        code, error = txn(cluster, **wrong)
        assert code != 0 and words in error["message"] and "nothing was written" in error["message"]
    for text in ("", "{", "[" * 100_000, '{"then":[{"op":"transaction",' * 500):
        assert "not JSON" in cluster.command("txn", input_text=text).stderr
    for name, text in (
        ("when", '{"when":[{"key":"no","exists":true}],"when":[],"then":[PUT]}'),
        ("key", '{"then":[PUT,{"op":"delete","key":"a","key":"b"}]}'),
    ):
        refused = cluster.command("txn", input_text=text.replace("PUT", json.dumps(put("c"))))
        assert refused.returncode == 6 and f'the member "{name}" twice' in refused.stderr
    assert cluster.command("scan", "--keys-only").stdout == "a\nb\n"


def test_scan_and_import_carry_any_bytes(cluster, tmp_path):
    items = {bytes([i, 0, 10]): bytes(range(i)) for i in range(256)} | {
        "é\u2028".encode(): b"\xef\xbb\xbf"
    }
    client = cluster.client()
    for key, value in items.items():
        assert client.put(key, value).ok
    file = tmp_path / "keys.jsonl"
    file.write_text(cluster.command("scan", "-o", "jsonl").stdout)
    assert cluster.command("delete", "--prefix", "").returncode == 2
    assert cluster.json("delete", "--all")["deleted"] == len(items)
    assert cluster.command("scan", "--count").stdout == "0\n"
    assert cluster.json("import", file) == {"imported": len(items)}
    assert {key: client.get(key).value for key in items} == items


def test_a_streamed_import_writes_all_before_a_broken_line_and_says_so(cluster):
    lines = [json.dumps({"key": f"k{i:04}", "value": "v"}) for i in range(3000)]
    for broken, words in [
        ('{"key": "x"', "expected JSON"),
        ('{"key": "x"}', '"value" is missing'),
        ('{"key": "", "value": ""}', "must not be empty"),
        ('{"key": "x", "value_base64": "a=bc"}', "is not base64"),
        ("x" * 13_000_000, "longer than any key"),
    ]:
        text = "\r\n".join([*lines, "", broken, lines[0]])
        run = cluster.command("import", "-", "--stream", input_text=text)
        assert run.returncode == 8 and "line 3002: " in run.stderr and words in run.stderr
        assert "the first 3000 keys were written, up to line 3000" in run.stderr
        assert cluster.json("delete", "--prefix", "k")["deleted"] == 3000


def test_history_and_the_past(cluster):
    for value in ("30", "(deleted)", "5"):
        cluster.json("put", "timeout", value)
    cluster.json("put", "timeout", "666", "--if-revision", 1, code=3)
    cluster.json("delete", "timeout")
    titles, *rows = (
        line.split() for line in cluster.command("history", "timeout").stdout.splitlines()
    )
    assert titles == ["REVISION", "TIME", "USER", "VALUE"]
    assert [(row[0], row[-1]) for row in rows] == [
        ("4", "(deleted)"),
        ("3", "5"),
        ("2", "\\x28deleted)"),
        ("1", "30"),
    ]
    assert cluster.json("get", "timeout", "--revision", 1)["value"] == "30"
    time = cluster.json("history", "--prefix", "t", "--revision", 3, "--limit", 1)["changes"][0][
        "time"
    ]
    assert cluster.json("get", "timeout", "--at", time)["revision"] == 3
    cluster.json("get", "timeout", "--at", "2001-02-03 04:05+01:00", code=1)
    assert "invalid --at" in cluster.command("get", "timeout", "--at", "2026-02-30").stderr
    assert "in the future" in cluster.command("get", "timeout", "--revision", 99).stderr
    assert cluster.json("scan", "--revision", 3)["items"][0]["value"] == "5"
    assert cluster.command("history", "nothing").returncode == 1
    log = cluster.command("log", "--no-housekeeping", "--last", 3).stdout
    assert len(log.splitlines()) == 4 and "refused: compare failed" in log and "session" not in log


def test_an_export_with_an_edited_outcome_is_refused(cluster, tmp_path):
    cluster.json("put", "acct", "10")
    cluster.json("put", "acct", "666", "--if-revision", 7, code=3)
    export = tmp_path / "history.jsonl"
    cluster.json("export", export)
    text = export.read_text()
    assert "notes" not in cluster.json("verify", export)["chains"][0]
    refused = '"outcome":{"result":"compare failed"}'
    for old, new in [
        (refused, '"outcome":{"result":"ok"}'),
        ('"revision":1,', '"revision":2,'),
        ('"result":"compare failed"', '"result":"compare failed","user":"alice"'),
    ]:
        export.write_text(text.replace(old, new))
        assert (
            "`outcome` is not what follows"
            in cluster.json("verify", export, code=7)["chains"][0]["problems"][0]["text"]
        )
    export.write_text(text.replace("," + refused, ""))
    assert cluster.json("verify", export)["chains"][0]["notes"] == ["1 operations have no outcome"]


def test_roles_and_prefixes_hold_in_every_branch_and_in_the_past(make_cluster, tmp_path):
    cluster = make_cluster(with_keys=True).start()
    alice, _ = add_user(cluster, "alice", "--role", "write", "--prefix", "app/")
    reader, _ = add_user(cluster, "bob", "--role", "read")
    cluster.json("put", "secret", "s")

    def run(user, *options, **transaction):
        command = [COMMAND, "txn", "--credentials", user, *options]
        return subprocess.run(
            command, input=json.dumps(transaction), capture_output=True, text=True, check=False
        )

    own = [put("app/k"), {"op": "delete", "prefix": "app/tmp/"}]
    assert run(alice, "--receipt", tmp_path / "receipt", then=own).returncode == 0
    for escape in [
        {"otherwise": [put("secret")]},
        {"otherwise": [{"op": "transaction", "otherwise": [{"op": "get", "key": "secret"}]}]},
        {"otherwise": [{"op": "delete", "start": "app/z"}]},
        {"otherwise": [{"op": "scan", "start": "app/", "stop": "app1"}]},
        {"when": [{"key": "secret", "value": "s"}]},
        {"when": [{"prefix": "ap", "exists": True}]},
    ]:
        for then in (own, []):  # without writes it does not go through the log
            assert "alice may not" in run(alice, then=then, **escape).stderr
    assert "bob may not write" in run(reader, then=own).stderr
    assert run(reader, then=[{"op": "get", "key": "secret"}]).returncode == 0
    assert "alice" in run_as(alice, "history", "--prefix", "app/").stdout
    for arguments in (
        ["history", "secret"],
        ["history", "--prefix", "a"],
        ["get", "secret", "--revision", "3"],
        ["scan", "--count"],
    ):
        assert "alice may not" in run_as(alice, *arguments).stderr
    everything = json.loads(run_as(reader, "history", "--prefix", "", "-o", "json").stdout)[
        "changes"
    ]
    assert [(change["key"], change["user"][:4]) for change in everything] == [
        ("app/k", "alic"),
        ("secret", "node"),
    ]

    # The name stays when the user is gone.
    cluster.json("user", "remove", "alice")
    assert cluster.json("history", "app/k")["changes"][0]["user"] == "alice"
    assert " alice" in cluster.command("log", "--no-housekeeping").stdout
    assert cluster.json("verify", "--outcomes")["ok"]
