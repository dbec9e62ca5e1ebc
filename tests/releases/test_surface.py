"""Every public name of a release still exists."""

import contextlib
import importlib
import json
import pkgutil
import re
from pathlib import Path

import pytest

import cpp_surface
import old_program_surface
import old_surface
import surface
from etcd_front import require_front
from folder import Folder
from paxledger import compat
from paxledger.audit import old_names
from paxledger.compat.renamed import OldNames

FIRST = Path(__file__).parent / "6ae62e5/surface.json"
RECORDS = sorted(set(Path(__file__).parent.glob("*/surface.json")) - {FIRST})
# The operation with a revision is the one that a front logs in an empty cluster.
NEEDS_FRONT = re.compile(r"etcd|^front |^mirror |operations\[\]\.revision$")
# The facts of the first release that do not hold; docs/old-releases.md lists them.
CONFLICTS = [
    r"sim\.World\.run\(until at 0",
    r"(aio\.)?(Client|Cluster)\.chain\(first defaults to 1",
    r"sim\.World\.diagram\(begin defaults to None",
    # Constructors that only the library called.
    r"(aio\.)?(Batch|Client|Pipelined)(\(| requires)",
    r"(Block|Fault|Future|Node|sim\.Request|audit\.(Block|Head|NodeAudit))(\(| requires)",
    # Served, but told from today's parameter by its type, which no signature shows.
    r"sim\.run(_world)?\(faults at 3",
    # A protocol, which the library calls by position.
    r"Codec\.decode(\(| requires)",
]


def test_nothing_that_a_release_offered_is_gone(tmp_path):
    today = surface.record(tmp_path)
    records = [json.loads(record.read_text()) for record in RECORDS]
    assert records
    gone = sorted({fact for record in records for fact in surface.missing(record, today)})
    if gone and all(NEEDS_FRONT.search(fact) for fact in gone):
        require_front()
    assert not gone, "\n".join(gone)


@pytest.mark.quick
def test_the_python_names_of_the_first_release_are_served():
    recorded = json.loads(FIRST.read_text())["python"]
    gone = [fact for fact in recorded if not old_surface.holds(fact)]
    for conflict in CONFLICTS:
        rest = [fact for fact in gone if not re.match(r"paxledger\." + conflict, fact)]
        assert rest != gone, f"{conflict} is no conflict any more"
        gone = rest
    assert not gone, "\n".join(gone)


@pytest.mark.parametrize(
    "fact",
    [
        "paxledger.gone",
        "paxledger.Client.gone",
        "paxledger.Client.put(gone=)",
        "paxledger.Client.put(value at 0)",
        "paxledger.Client.put requires [key]",
        "paxledger.Cluster.local(nodes defaults to 5)",
        "paxledger.Damaged is a OSError",
    ],
)
def test_the_check_of_old_names_notices_what_is_not_served(fact):
    assert not old_surface.holds(fact)


def test_the_programs_serve_the_names_of_the_first_release(tmp_path):
    recorded = json.loads(FIRST.read_text())
    del recorded["python"]
    gone = old_program_surface.missing(recorded, tmp_path)
    assert not gone, "\n".join(gone)


def test_the_probes_notice_what_the_programs_do_not_take(tmp_path):
    lines = ["gone", "gone --help", "chain gone", "kv --gone", "cas <argument 4>", "get --rejoin"]
    facts = [*(f"paxledger {line}" for line in lines), "paxledgerd --gone"]
    with contextlib.closing(Folder(tmp_path)) as folder:
        assert [fact for fact in facts if old_program_surface.is_parsed(fact, folder)] == []
        assert not any(old_program_surface.is_read(key, folder) for key in ("gone", "timing.gone"))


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


def test_the_reference_has_every_old_name():
    page = (Path(__file__).parents[2] / "docs/old-releases.md").read_text(encoding="utf-8")
    listed = set(re.findall(r"\w+", " ".join(re.findall(r"`([^`\n]+)`", page))))
    names = set(old_names.MOVED)
    for module in pkgutil.iter_modules(compat.__path__):
        for table in vars(importlib.import_module(f"paxledger.compat.{module.name}")).values():
            if isinstance(table, OldNames) and table.owner != "NodeStatus.directory":
                names |= {name for name in table.successors if not name.startswith("_")}
    assert sorted(names - listed) == []
