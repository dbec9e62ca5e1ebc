"""`lab.check`: verdicts, explanations, and the faults of clients.

A check ends at its first failure. So one that must fail gets a long duration, and no test depends
on how much happens in a second.
"""

from __future__ import annotations

import asyncio
import base64
import os
import re
import shlex
import sys
import time
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest
from small_checks import LONG, PAIRS, check, count, line_of

import paxledger
from paxledger import lab
from paxledger.lab import client_faults
from paxledger.programs import find_program

IN_CI = ("lock-without-guard", "retry-after-unknown")


def transfer(db: paxledger.Client) -> None:
    db.put("alice", db.get("alice") - 1)
    db.put("bob", db.get("bob") + 1)


@pytest.mark.parametrize(
    "name", [pytest.param(n, marks=() if n in IN_CI else pytest.mark.long) for n in PAIRS]
)
def test_a_classic_mistake_is_found_and_its_twin_passes(name: str) -> None:
    pair = PAIRS[name]
    found = pair.check(repaired=False, seed=1, duration=20 if "at_end" in pair.settings else LONG)
    assert found.verdict == "failed" and pair.is_found_by(found), str(found)
    twin = pair.check(repaired=True, seed=1, duration=2, patience=60)
    assert twin.ok, str(twin)
    struck = {each.kind for each in twin.faults}
    assert struck >= set(client_faults.KINDS)
    assert twin.untried.keys() == set(client_faults.OPTIONAL_KINDS) - struck


@pytest.mark.quick
def test_the_report_names_the_first_bad_revision_its_writer_and_its_line() -> None:
    accounts = {"alice": 100, "bob": 100}
    report = check(transfer, data=accounts, always=lambda state: sum(state.values()) == 200, seed=7)
    assert not report and (report.verdict, report.revision) == ("failed", 2)
    assert report.writer == "transfer-1"
    assert report.source == f"test_check.py:{line_of(transfer, 'alice')}"
    assert [(each.key, each.previous.value, each.value) for each in report.changes] == [
        ("alice", 100, 99)
    ]
    calls = [str(each) for each in report.recent["transfer-1"]]
    assert calls[:2] == ["get('alice') → 100", "put('alice', 99) → revision 2"]
    for part in (
        "'alice': 100 → 99",
        'db.put("alice", db',
        "transfer-1 |",
        "node 1 ",
        "7; it repeats",
    ):
        assert part in str(report)


def test_always_sees_every_revision_and_at_end_the_calls_of_each_role() -> None:
    async def add(db: paxledger.AsyncClient) -> None:
        async with db.lock("turn"):
            await asyncio.gather(db.increment("n"), db.increment("n"))

    async def observe(db: paxledger.AsyncClient) -> None:
        async for _ in db.election("nobody").observe():  # never returns, and does not hang
            pass

    states, ends = [], []
    with paxledger.Cluster(nodes=1) as cluster:
        cluster.client(codec="json").put("n", 0)
        report = check(
            {"adder": add, "counter": lab.Role(count, workers=2), "observer": observe},
            always=lambda state: states.append(dict(state)),
            at_end=lambda state, calls: ends.append((state["n"], calls)),
            cluster=cluster,
            duration=0.3,
        )
        newest = cluster.client().commit().revision
    assert report.ok, str(report)
    ((last, calls),) = ends
    assert len(states) == newest == report.revisions + 1
    assert sorted({state["n"] for state in states}) == list(range(last + 1))
    assert {key for state in states for key in state} == {"n"}, "keys of locks are left out"
    done, unknown = (
        2 * getattr(calls["adder"], name) + getattr(calls["counter"], name)
        for name in ("done", "unknown")
    )
    assert 0 < done <= last <= done + unknown


def test_a_kill_strikes_between_two_calls_and_the_worker_starts_again() -> None:
    def pair(db: paxledger.Client) -> None:
        db.increment("first")
        db.increment("second")

    kill = lab.at(0, f"kill_client pair-1 --line={line_of(pair, 'second')}")
    report = check(pair, faults=kill, always=lambda s: s.get("first", 0) <= s.get("second", 0) + 1)
    (strike,) = report.faults
    assert report.cause == "always" and report.changes[0].key == "first"
    assert str(strike).startswith("killed before increment('second')")


def test_the_writer_is_found_although_its_program_never_learned_the_revision() -> None:
    def write_unseen(db: paxledger.Client) -> None:
        with paxledger.Client(db.endpoints) as other:
            other._core.put(
                b"k", b"1", (None, -1, -1, False)
            ).result()  # the tracer does not see it
        time.sleep(3600)

    roles = {"idle": lambda db: db.get("k") and time.sleep(1), "silent": write_unseen}
    assert check(roles, always=lambda state: not state).writer == "silent-1"


def test_a_lost_reply_hides_a_write_that_happened() -> None:
    def note_what_is_unknown(db: paxledger.Client) -> None:
        before = db.get("n", 0)
        try:
            db.put("n", before + 1)
        except paxledger.Timeout as error:
            db.put("lost", [error.outcome_unknown, db.get("n") - before])

    report = check(note_what_is_unknown, faults="lose_reply", always=lambda s: "lost" not in s)
    assert report.changes[0].value == [True, 1]


@pytest.mark.parametrize("name", ["retain", "revoke", "add_group"])
def test_writes_of_leases_and_topics_lose_replies_too(name: str) -> None:
    def note_what_is_unknown(db: paxledger.Client) -> None:
        try:
            if name == "retain":
                db.topic("t").retain(count=5)
            elif name == "revoke":
                db.revoke(db.lease())
            else:
                db.topic("t").add_group("g")
        except paxledger.Timeout as error:
            db.put("lost", [error.outcome_unknown, error.message])

    report = check(note_what_is_unknown, faults="lose_reply", always=lambda s: "lost" not in s)
    is_unknown, message = report.changes[0].value
    assert is_unknown and message.startswith(name)


def test_planning_an_undo_is_a_read_and_loses_no_reply() -> None:
    def plan(db: paxledger.Client) -> None:
        db.plan_undo(key="k")

    report = check(plan, data={"k": 1}, faults="lose_reply", duration=0.1, patience=1)
    assert report.calls.done > 0 and report.faults == []


@pytest.mark.parametrize("kind", ["pause_client", "cut_client"])
def test_a_silent_worker_loses_its_lease_without_waiting_for_it(kind: str) -> None:
    def hold(db: paxledger.Client) -> None:
        db.put("alive", 1, lease=db.lease(ttl=3600))
        while True:
            db.count()

    def stays(state: Any, changes: list[paxledger.Change]) -> bool:
        return not any(each.deleted for each in changes)

    report = check(hold, faults=kind, always=stays)
    assert (report.cause, report.writer) == ("always", "the end of a lease")


def test_an_exception_without_a_fault_fails_with_its_traceback() -> None:
    def release_early(db: paxledger.Client) -> None:
        with db.lock("a") as lock:
            pass
        db.put("k", 1, guard=lock)

    report = check(release_early)
    assert (report.cause, report.writer) == ("LockLost", "release_early-1")
    assert f"line {line_of(release_early, 'guard')}, in release_early" in report.traceback
    assert 'db.put("k", 1, guard=lock)\npaxledger.errors.LockLost' in report.traceback


def test_a_fault_does_not_excuse_a_mistake_in_its_handler() -> None:
    def mishandle(db: paxledger.Client) -> None:
        try:
            db.increment("n")
        except paxledger.Timeout as error:
            print(error.no_such_attribute)

    report = check(mishandle, faults="lose_reply")
    assert report.cause == "AttributeError" and "Timeout" in report.traceback


def test_a_program_that_writes_only_at_its_start_loses_a_reply() -> None:
    def register(db):
        db.put("here", 1)
        next(db.watch("never"))

    report = check(register, duration=0.1, faults=["kill_client", "lose_reply"])
    assert report.ok, report


def test_a_run_without_progress_or_without_a_requested_fault_is_inconclusive() -> None:
    idle = check(lambda db: db.get("k"), duration=0.1, patience=0.5, at_end=lambda *_: True)
    assert not idle.ok and idle.verdict == "inconclusive" and "nothing was written" in idle.reason
    spared = check(count, duration=0.1, faults=lab.at(5, "kill_client"))
    assert (spared.verdict, spared.reason) == ("inconclusive", "'kill_client' at 5 s never struck")
    with pytest.raises(ValueError, match="only a failed check"):
        spared.shrink()


def test_a_command_gets_the_nodes_and_an_etcd_front_and_is_named_as_the_writer(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("ETCD_MAX_TXN_OPS", "many")  # The fronts must not read it.
    put = (
        "import json, os, urllib.request as u; "
        "u.build_opener(u.ProxyHandler({})).open(os.environ['ETCD_ENDPOINTS'] + '/v3/kv/put', "
        "json.dumps({'key': 'ZXRjZA==', 'value': 'MQ=='}).encode())"
    )
    native = (
        f"{find_program('paxledger')} increment n --endpoints $PAXLEDGER_ENDPOINT --timeout 60s"
    )
    report = check(
        ["sh", "-c", native],
        faults=client_faults.CLIENT_FAULTS,
        duration=0.3,
        at_end=lambda s, calls: 0 <= s["n"] - calls.done <= calls.unknown,
    )
    assert report.ok, str(report)
    if not os.access(Path(find_program("paxledger")).with_name("paxledger-etcd"), os.X_OK):
        pytest.skip("this build has no etcd front")
    roles = {"native": ["sh", "-c", native], "etcd": shlex.join([sys.executable, "-c", put])}
    assert check(roles, always=lambda state: "etcd" not in state).writer == "etcd-1"


def test_a_seed_repeats_the_faults() -> None:
    def drawn(seed: int) -> list[Any]:
        return client_faults.plan(client_faults.KINDS, [], ["a-1", "a-2"], 10, seed)

    assert drawn(1) == drawn(1) != drawn(2)
    assert {each.request for each in drawn(1)} == set(client_faults.KINDS)


def test_shrinking_leaves_the_one_fault_and_the_one_worker_that_matter() -> None:
    def retry(db: paxledger.Client) -> None:
        key = os.urandom(8).hex()
        try:
            db.increment(key)
        except paxledger.Timeout:
            db.increment(key)

    def once(state: Any, changes: list[paxledger.Change]) -> bool:
        return all(each.value == 1 for each in changes)

    faults = [lab.at(0, "pause_client", duration=0.01), lab.every(0.3, "lose_reply")]
    small = check(retry, faults=faults, always=once, workers=2).shrink(timeout=LONG)
    assert small.cause == "always" and small.workers == {"retry": 1}
    assert {each.action for each in small.schedule} == {
        f"lose_reply retry --line={line_of(retry, 'increment')}"
    }
    assert len(small.schedule) == 1


def test_keys_values_names_and_tracebacks_stay_text(tmp_path: Path) -> None:
    markup = "<script>$x$</pre>\x1b[2J\udcff"

    def write(db: paxledger.Client) -> None:
        print("<script>\x1b[2J")
        db.put("<script>", "<script>")

    def refuse(state: Any) -> None:
        if state:
            raise ValueError(markup)

    report = check({"<script>\x00": write}, always=refuse)
    (tmp_path / "notes.html").write_text("mine", encoding="utf-8")
    with pytest.raises(FileExistsError, match="is not a report"):
        report.save(tmp_path / "notes.html")
    for _ in range(2):
        report.save(tmp_path / "report.html")
    assert (tmp_path / "report.html").stat().st_mode & 0o077 == 0
    page = (tmp_path / "report.html").read_text(encoding="utf-8")
    assert "<script" not in page and "$x$" not in page and page.count("&lt;script&gt;") >= 6
    assert "\x1b" not in page + str(report) and str(report).encode()
    (picture,) = re.findall(r'src="([^"]*)"', page)
    svg = ElementTree.fromstring(base64.b64decode(picture.partition(",")[2]))
    assert {"<script>\\x00-1", "node 1"} <= {each.text for each in svg}


def test_a_cluster_with_keys_gets_every_fault_of_a_client_but_a_cut(make_cluster: Any) -> None:
    made = make_cluster(1, with_keys=True)
    try:
        assert made.command("up", "--new").returncode == 0
    finally:
        assert made.command("down").returncode == 0
    with paxledger.Cluster(made.config) as cluster:
        report = check(count, cluster=cluster, faults=None, duration=0.1)
        assert report.ok, str(report)
        assert {each.kind for each in report.faults} - {"lose_request"} == {
            "kill_client",
            "pause_client",
            "lose_reply",
        }
        last = cluster.client(codec="json").get("n")
        assert check(count, cluster=cluster, always=lambda s: s["n"] == last).writer == "count-1"
        with pytest.raises(ValueError, match="do not work on a secured cluster"):
            check("true", cluster=cluster)
