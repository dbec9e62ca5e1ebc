"""The judge of the incidents finds what it is there for: each test shows it a planted fault."""

from __future__ import annotations

import pytest

from incidents import judge
from incidents.judge import Name


def objects(*documents):
    return {Name(kind, "shop", name): document for kind, name, document in documents}


def an(kind, name, uid="1", controller=None, **fields):
    metadata = {"uid": uid}
    if controller:
        owner = dict(zip(("kind", "name"), controller.split("/"), strict=True))
        metadata["ownerReferences"] = [{**owner, "controller": True}]
    return kind, name, {"metadata": metadata, "status": {}, **fields}


WEB = an("deployment", "web", spec={"replicas": 2})
DONE = an("job", "mail", status={"conditions": [{"type": "Complete"}]})


@pytest.mark.parametrize(
    ("before", "after", "fault"),
    [
        ([WEB], [], "is missing"),
        ([], [WEB], "is new"),
        ([WEB], [an("deployment", "web", uid="2", spec={"replicas": 2})], "has uid 2, not 1"),
        ([WEB], [an("deployment", "web", spec={"replicas": 1})], "has spec.replicas 1, not 2"),
        ([DONE], [an("job", "mail")], "has finished False, not True"),
        ([WEB, an("replicaset", "old", controller="Deployment/web")], [WEB], "is missing"),
        ([DONE, an("pod", "mail-a", controller="Job/mail")], [DONE], "is missing"),
        ([an("pod", "by-hand")], [], "is missing"),
    ],
)
def test_a_difference_is_found(before, after, fault):
    assert list(judge.differences(objects(*before), objects(*after)).values()) == [fault]


def test_a_controller_accounts_for_what_it_has_made_again():
    job = an("job", "mail")
    before, after = (objects(job, an("pod", name, controller="Job/mail")) for name in "ab")
    assert judge.differences(before, after) == {}


def test_only_a_row_with_a_reason_names_an_object():
    rows = [
        {"kind": "Pod", "namespace": "shop", "name": action, "action": action, "note": "why"}
        for action in ("restore", "revert", "remade", "back", "left", "blocked")
    ]
    rows.append({"kind": "Pod", "namespace": "shop", "name": "silent", "action": "left"})
    assert {each.name for each in judge.named_in([{"objects": rows}])} == {"left", "blocked"}
