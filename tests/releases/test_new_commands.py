"""Commands of cluster version 4 raise the versions of files, and leave 0.3.0's clients working."""

import json

import pytest

import paxledger
from paxledger import audit, op
from recovery.test_history_backup import file_of, records
from rolling import old_command, programs_of, wait_newest_version
from waiting import scaled

USAGE, CORRUPT = 2, 7

NEW_COMMANDS = {
    "purge": lambda db: db.topic("t").purge(),
    "transaction": lambda db: db.commit(then=[op.increment("n", 1)]),
    "ttl": lambda db: db.increment("n", ttl=3600),
}


def client_of(cluster):
    wait_newest_version(cluster)
    return paxledger.Client(cluster.config, timeout=scaled(20), codec="str")


def first_line(file):
    return file.read_bytes().partition(b"\n")[0]


def save(cluster, backup, export):
    """Begin or continue a backup, and write an export. Return their versions."""
    cluster.json("backup", backup, "--history")
    cluster.json("export", export)
    assert cluster.json("verify", export)["ok"]
    # A file gets its version while it is written, and a pipe before.
    piped = json.loads(cluster.command("export", "-").stdout.partition("\n")[0])
    version = json.loads(first_line(export))["paxledger_chain"]
    assert piped["paxledger_chain"] == version
    return int(first_line(backup).split(b"/")[-1]), version


@pytest.mark.parametrize("name", NEW_COMMANDS)
@pytest.mark.quick
def test_only_a_new_command_raises_the_version_of_backups_and_exports(make_cluster, tmp_path, name):
    cluster = make_cluster(1).start()
    backup, export = tmp_path / "backup", tmp_path / "export"
    with client_of(cluster) as db:  # The newest cluster version alone raises nothing.
        db.increment("n")
        db.topic("t").publish("m")
        assert db.topic("t").cancel(db.topic("t").publish("late", delay=3600))
        assert save(cluster, backup, export) == (1, 2)
        NEW_COMMANDS[name](db)
        assert save(cluster, backup, export) == (2, 3)
        assert save(cluster, tmp_path / "another", export) == (2, 3)

        backup.write_bytes(file_of(records(backup)))  # This has version 1, as 0.3.0 writes it.
        db.put("k", "v")
        assert save(cluster, backup, export) == (2, 3)
        assert cluster.json("history", "n", "--backup", backup)["changes"][0]["value"] == db.get(
            "n"
        )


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


@pytest.mark.long
@pytest.mark.timeout(1800)
def test_the_command_line_of_0_3_0_after_new_commands(make_cluster, tmp_path):
    old = programs_of("85e0529")
    cluster = make_cluster().start()
    backup, export, receipt, keys = (
        tmp_path / name for name in ("backup", "export", "receipt", "cluster.pub")
    )

    def run(*arguments, code=0):
        done = old_command(old, cluster, *arguments)
        assert done.returncode == code, done
        return done

    readers = [
        ("verify", backup, "--keys", keys),
        ("history", "n", "--backup", backup),
        ("backup", backup, "--history"),
        ("verify", export),
        ("verify", receipt, "--keys", keys),
    ]
    with client_of(cluster) as db:
        keys.write_text(db.member_keys())
        db.commit(then=[op.put("n", "1")], receipt=receipt)
        db.topic("t").publish("purged")
        assert db.topic("t").cancel(db.topic("t").publish("late", delay=3600))
        save(cluster, backup, export)
        for reader in readers:
            run(*reader)

        for command in NEW_COMMANDS.values():
            command(db)
        db.commit(then=[op.increment("n", 1)], receipt=receipt)
        db.topic("t").publish("kept")
        save(cluster, backup, export)

    changes = json.loads(run("history", "n", "-o", "json").stdout)["changes"]
    assert [change["value"] for change in changes] == ["4", "3", "2", "1"]
    events = run("watch", "n", "--after", 0, "--limit", 4, "-o", "json").stdout.splitlines()
    assert [json.loads(event)["value"] for event in events] == ["1", "2", "3", "4"]
    assert run("subscribe", "t", "--group", "g", "--limit", 1).stdout.split() == [b"kept"]
    assert json.loads(run("get", "n", "--verify", "-o", "json").stdout)["value"] == "4"
    run("verify")
    assert b"unknown command" in run("log", "--from", 1, "--full").stdout
    for reader in readers:
        assert b"use the newer release" in run(*reader, code=USAGE).stderr
