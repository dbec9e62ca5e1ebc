"""The versions that backups, exports and receipts get."""

import json

import pytest

import paxledger
from paxledger import audit, op
from recovery.test_history_backup import file_of, records
from waiting import scaled

CORRUPT = 7


def client_of(cluster):
    return paxledger.Client(cluster.config, timeout=scaled(20), codec="str")


def first_line(file):
    return file.read_bytes().partition(b"\n")[0]


@pytest.mark.quick
def test_backups_and_exports_get_the_newest_version(make_cluster, tmp_path):
    cluster = make_cluster(1).start()
    backup, export = tmp_path / "backup", tmp_path / "export"
    cluster.json("put", "k", "first")
    cluster.json("export", export)
    piped = cluster.command("export", "-").stdout.partition("\n")[0]
    for header in (first_line(export), piped):
        assert json.loads(header)["paxledger_chain"] == 4
    cluster.json("backup", backup, "--history")
    assert first_line(backup) == b"paxledger/history/3"

    backup.write_bytes(file_of(records(backup), b"paxledger/history/1\n"))
    cluster.json("put", "k", "second")
    cluster.json("backup", backup, "--history")
    assert first_line(backup) == b"paxledger/history/3"
    changes = cluster.json("history", "k", "--backup", backup)["changes"]
    assert [each["value"] for each in changes] == ["second", "first"]


@pytest.mark.quick
def test_a_receipt_has_version_3_only_if_an_increment_ran(make_cluster, tmp_path):
    cluster = make_cluster(1).start()
    file, keys = tmp_path / "receipt", tmp_path / "cluster.pub"
    with client_of(cluster) as db:
        keys.write_text(db.member_keys())
        for right, wrong in ((b"receipt/2", b"receipt/3"), (b"receipt/3", b"receipt/2")):
            db.commit(
                when=[op.exists("n")],
                then=[op.increment("n", 1)],
                otherwise=[op.put("n", "0")],
                receipt=file,
            )
            assert first_line(file).endswith(right)
            assert cluster.json("verify", file, "--keys", keys)["ok"]
            assert audit.main([str(file), "--keys", str(keys)]) == 0
            file.write_bytes(file.read_bytes().replace(right, wrong, 1))
            assert cluster.command("verify", file, "--keys", keys).returncode == CORRUPT
            assert audit.main([str(file), "--keys", str(keys)]) == 1
