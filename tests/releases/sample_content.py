"""Checks the sessions, history, leases, locks and topics of samples from release 0.2.0 on."""

import contextlib
import json
import re

from folder import Folder
from plain_client import EXECUTE, Keys, PlainClient
from sample_json import Object, check_includes, without
from sample_messages import check_group, client_of, own_keys
from waiting import scaled

LOCK_LOST, TIMEOUT, REFUSED = 3, 5, 6  # exit codes
HOUR_MS = 3_600_000


def events_of(folder: Folder, count: int, *command: object) -> list[Object]:
    lines = folder.output(*command, "--limit", count).split("\n")
    return [json.loads(line) for line in lines if line]


def check_events(folder: Folder, expected: list[Object], *command: object) -> None:
    check_includes(events_of(folder, len(expected), *command), expected, str(command))


def check_session(folder: Folder, expected: Object) -> None:
    """Commands that are repeated byte for byte get their first results."""
    text = (folder.path / expected["file"]).read_text()
    endpoints = [f"tcp://{each}" for each in re.findall(r"client: \D*(127\.0\.0\.1:\d+)", text)]
    keys = None
    if secret := re.search(r'secret: "(.{40})"', text):
        servers = (key.encode() for key in re.findall(r'key: "(.{40})"', text))
        keys = Keys(secret[1].encode(), dict(zip(endpoints, servers, strict=True)))
    with contextlib.closing(PlainClient(endpoints, scaled(20), keys=keys)) as client:
        for command in expected["commands"]:
            reply = client.call(EXECUTE, bytes.fromhex(command["bytes"]))
            result = {"code": reply.code, "revision": reply.revision, "value": reply.value.hex()}
            check_includes(result, command["result"], command["what"])


def check_changes(folder: Folder, expected: Object) -> None:
    after, changes = expected["after"], expected["changes"]
    newest = changes[0]["revision"]
    found = folder.json("history", "--prefix", "", "--after", after, "--revision", newest)
    check_includes(own_keys(found["changes"]), own_keys(changes), "history")
    rising = sorted(own_keys(changes), key=lambda change: change["revision"])
    watched = events_of(folder, len(found["changes"]), "watch", "", "--after", after)
    events = [without(change, "time", "user", "height") for change in rising]
    check_includes(own_keys(watched), events, "watch")
    for change in (change for change in changes if change.get("key") == "user/setting"):
        old = folder.json("get", change["key"], "--revision", change["revision"])
        assert old["value"] == change["value"]
    if after:
        assert folder.json("history", "counter", code=REFUSED)["error"] == "pruned"


def check_outcomes(folder: Folder, expected: list[Object]) -> None:
    log = folder.json("log", "--from", expected[0]["height"], "--to", expected[-1]["height"])
    found = [
        {"height": block["height"], "kind": each["kind"], **each["outcome"]}
        for block in log["blocks"]
        for each in block["operations"]
    ]
    check_includes(found, expected, "outcomes")


def check_leases(folder: Folder, expected: list[Object]) -> None:
    of_topics = [each["lease"] for each in expected if own_keys(each["keys"]) != each["keys"]]
    listed = folder.json("lease", "list", "--full")["leases"]
    found = [each for each in listed if own_keys(each["keys"]) == each["keys"]]
    found = [each for each in found if each["lease"] not in of_topics]
    check_includes(found, [each for each in expected if each["lease"] not in of_topics], "leases")
    assert all(lease["ttl_ms"] - lease["left_ms"] < HOUR_MS for lease in found)
    shared = folder.json("get", "user/service/1")["lease"]
    folder.json("lease", "renew", shared)
    folder.json("lease", "revoke", shared)
    assert folder.json("scan", "user/service/")["items"] == []
    assert folder.json("lease", "grant", "1h")["lease"] not in [each["lease"] for each in expected]


def check_lock(folder: Folder, name: str, expected: Object, *, restored: bool) -> None:
    status = without(expected, "token") if restored else expected  # tokens are revisions
    check_includes(folder.json("leader", name), status, name)
    folder.json("lock", name, "--wait", "100ms", code=TIMEOUT)
    for holder in folder.json("scan", f"{name}#lock/")["items"][: 1 + expected["waiting"]]:
        assert folder.json("leader", name)["value"] == holder["value"]
        guarded = ("put", "guarded", "value", "--guard", holder["key"])
        if not restored:
            folder.json(*guarded)
        folder.json("lease", "revoke", holder["lease"])
        folder.json(*guarded, code=LOCK_LOST)
    done = folder.run("lock", name, "--", "printenv", "PAXLEDGER_LOCK_TOKEN")
    assert done.returncode == 0 and int(done.stdout) > expected["token"], done


def check_topic(folder: Folder, name: str, expected: Object) -> None:
    check_includes(folder.json("topic", name), expected["status"], name)
    new = {"revision": folder.json("publish", name, "new")["revision"], "value": "new"}
    check_events(folder, [*expected["messages"], new], "subscribe", name)
    with client_of(folder) as db:
        for group, pending in expected["pending"].items():
            check_group(db.topic(name), group, [*pending, new])


def check_queue(folder: Folder, name: str, expected: Object) -> None:
    """Each job has kept its state: waiting, delayed, dead, or known by its id."""
    check_includes(folder.json("topic", name), expected["status"], name)
    dead = folder.output("topic", name, "--dead", "workers").splitlines()
    check_includes([json.loads(line) for line in dead], expected["dead"], "dead")
    for known_id, first in expected["ids"].items():
        assert folder.json("publish", name, "duplicate", "--id", known_id)["revision"] == first

    # No other job may come between the pending ones and this one.
    last = {"revision": folder.json("publish", name, "last")["revision"], "value": "last"}
    check_events(folder, [*expected["pending"], last], "subscribe", name, "--group", "workers")
    folder.json("topic", name, "--retry-dead", "workers")
    revived = [without(job, "error") | {"attempt": 1} for job in expected["dead"]]
    check_events(folder, revived, "subscribe", name, "--group", "workers")

    # One new job and one retry are due in a year.
    status = folder.json("topic", name)
    (group,) = status["groups"]
    assert (status["messages"], status["delayed"]) == (1, 1)
    assert (group["waiting"], group["delayed"], group["dead"]) == (0, 1, 0)
    if "delayed" in expected:
        check_cancel(folder, name, expected["delayed"])


def check_cancel(folder: Folder, name: str, expected: list[Object]) -> None:
    """The release's delayed jobs are listed, and can be cancelled."""
    listed = [json.loads(line) for line in folder.output("topic", name, "--delayed").splitlines()]
    check_includes(listed, expected, "delayed")
    folder.json("topic", name, "--cancel", listed[0]["revision"])
    assert folder.json("topic", name)["delayed"] == len(listed) - 1


def check_coordination(folder: Folder, expected: Object, *, restored: bool) -> None:
    for name, lock in expected.get("locks", {}).items():
        check_lock(folder, name, lock, restored=restored)
    for name, topic in expected.get("topics", {}).items():
        check_topic(folder, name, topic)
    for name, queue in expected.get("queues", {}).items():
        check_queue(folder, name, queue)
    for key, stored in expected.get("numbers", {}).items():
        assert int(folder.json("increment", key)["value"]) == stored + 1
