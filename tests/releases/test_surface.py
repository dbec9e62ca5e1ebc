"""Every public name of the newest release still exists."""

import json
import re
from pathlib import Path

import cpp_surface
import surface
from etcd_front import require_front

RECORD = Path(__file__).parent / "7fa5887/surface.json"
# The operation with a revision is the one that a front logs in an empty cluster.
NEEDS_FRONT = re.compile(r"etcd|^mirror |operations\[\]\.revision$")
# The changelog lists these changes since that release.
CHANGED = re.compile(
    r"Topic\.(work|serve)\((ack_within|keep_in_outage) defaults to "
    r"|\(guard defaults to None\)"
    r"|Futures::(put|remove|commit) returns"
    r"|queue_reserve_bytes|paxledger_topic_unlimited|alert PaxledgerTopic(FillsData|Unlimited)"
    r"|Client::cache\(const CallOptions&"
)


def test_nothing_that_the_newest_release_offered_is_gone(tmp_path):
    gone = surface.missing(json.loads(RECORD.read_text()), surface.record(tmp_path))
    gone = [fact for fact in gone if not CHANGED.search(fact)]
    if gone and all(NEEDS_FRONT.search(fact) for fact in gone):
        require_front()
    assert not gone, "\n".join(gone)


def test_additions_pass_and_removals_do_not():
    before = {"python": ["f", "f(a=)", "f requires [a b]"], "routes": ["/livez"]}
    more = {"python": ["f", "f(a=)", "f(c=)", "f requires [a]"], "routes": ["/livez", "/new"]}
    assert surface.missing(before, more) == []
    assert surface.missing(before, {"python": ["f", "f requires [a b c]"]}) == [
        "python: f(a=)",
        "python: f requires [a b]",
        "routes: /livez",
    ]


def test_a_change_of_a_public_cpp_declaration_is_noticed():
    def facts(members):
        return {"cpp": list(cpp_surface.declarations(f"struct S {{ {members} }};"))}

    before = facts("int a; void f(int x = 1); private: int b;")
    assert surface.missing(before, facts("int a; int c; void f(int y = 2, int z = 3);")) == []
    assert surface.missing(before, facts("int c; int a; void f(int x);")) == [
        "cpp: S::a at 0",
        "cpp: S::f(int at 0 is optional)",
    ]
