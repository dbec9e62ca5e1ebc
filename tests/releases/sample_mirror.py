"""Checks the samples of a mirror, from release 0.5.0 on.

These checks need no etcd. tests/etcd/test_mirror_samples.py lets the mirrors follow one again.
"""

import json

import sample_etcd
from etcd_front import decode
from folder import Folder
from paxledger import audit
from sample_content import REFUSED, check_outcomes
from sample_json import Object, check_includes
from sample_keys import check_scan, check_undo


def check_gap(folder: Folder, *command: object) -> None:
    assert folder.json(*command, code=REFUSED)["reason"] == "gap"


def status_of(folder: Folder) -> Object:
    """The status of the only node, even while the mirror needs attention."""
    return json.loads(folder.run("status", "-o", "json").stdout)["nodes"][0]


def has_followed(folder: Folder, revision: int) -> bool:
    node = status_of(folder)
    is_current = not node["mirror"]["copying"] and not node["mirror"]["problem"]
    return is_current and node["revision"] == revision


def check_content(folder: Folder, expected: Object) -> None:
    """A mirror has all that it had copied, before and after its promotion."""
    check_scan(folder, expected)
    check_scan(folder, expected, "--verify", "--keys", expected["keys"])
    (block,) = folder.json("log", "--from", expected["height"], "--to", expected["height"])[
        "blocks"
    ]
    assert block["hash"] == expected["head"]
    changes = folder.json("history", "--prefix", "")["changes"]
    check_includes(changes, expected["changes"], "history")
    check_outcomes(folder, expected["outcomes"])
    for revision, items in expected["states"].items():
        check_scan(folder, {"items": items}, "--at", revision)
    if "within_gap" in expected:
        check_gap(folder, "scan", "--at", expected["within_gap"])
        check_gap(
            folder, "undo", "--prefix", "config/", "--since", expected["within_gap"], "--dry-run"
        )
    folder.json("get", "config/mode", "-f", "reader.credentials")


def check_files(folder: Folder) -> None:
    """The directory passes all checks, now that it has files of both releases. Stops the node."""
    assert folder.json("verify", "--outcomes")["ok"]
    folder.json("down")
    assert audit.main([str(folder.path / "data/node-1")]) == 0


def check_takes_over(folder: Folder, expected: Object) -> None:
    """After the promotion, the front has etcd's accounts and its lease, and writes are taken."""
    assert "mirror" not in status_of(folder)
    sample_etcd.check_accounts(folder, expected["accounts"])
    lease = decode(expected["lease"])
    found = sample_etcd.log_in(folder, "root").call("lease/timetolive", ID=lease["ID"], keys=True)
    check_includes(found, lease, "lease")
    assert folder.json("put", "one more", "value")["revision"] > expected["revision"]
    check_files(folder)


def check_mirror(folder: Folder, expected: Object) -> None:
    folder.json("up")
    check_content(folder, expected)
    check_includes(status_of(folder)["mirror"], expected["mirror"], "mirror")
    folder.json("put", "refused", "", code=REFUSED)
    check_files(folder)


def check_promoted_mirror(folder: Folder, expected: Object) -> None:
    """Its cluster.yaml still has the section `mirror`."""
    folder.json("up")
    check_content(folder, expected)
    check_undo(folder, expected["past"])
    check_takes_over(folder, expected)
