"""`lab.check`: stalls, outages, followers that lag, and faults at the requests of commands."""

from __future__ import annotations

import random
import time
from typing import Any

import pytest
from small_checks import PAIRS, check, count, line_of

import paxledger
from paxledger import lab
from paxledger.lab import client_faults
from paxledger.lab.checks.requests import RequestReader
from paxledger.programs import find_program

GREETING = b"\xff" + bytes(63) + b"\x04\x06\x05READY"
GET_ALICE = bytes.fromhex("93 02 00 91 95 02 07 cd 03 e8 00 c4 05") + b"alice"
OPEN_SESSION = bytes.fromhex("93 02 00 91 94 01 01 00 c4 28 02 01") + bytes(38)


def script(text: str) -> list[str]:
    """Return a command in which `$P` is the command line with the worker's nodes."""
    options = "--endpoints $PAXLEDGER_ENDPOINT --timeout 60s"
    return ["sh", "-ec", f'P="{find_program("paxledger")} {options}"; {text}']


@pytest.mark.parametrize(
    ("name", "kind", "options"),
    [
        ("own-lock-with-ttl", "stall_client", {"workers": 2}),
        ("fail-open-in-outage", "lose_majority", {"nodes": 3}),
        ("local-read-of-own-write", "lag_follower", {"nodes": 3}),
    ],
)
@pytest.mark.long
def test_one_fault_alone_shows_its_mistake(name: str, kind: str, options: Any) -> None:
    pair = PAIRS[name]
    faults = kind if kind == "stall_client" else lab.every(3, kind, start=0)
    report = check(pair.mistake, faults=faults, **pair.settings, **options)
    assert pair.is_found_by(report), str(report)
    assert {each.kind for each in report.faults} <= {kind}


@pytest.mark.long
@pytest.mark.parametrize(
    ("faults", "verdict"), [(["lose_request"], "failed"), (["lose_reply"], "ok")]
)
def test_only_a_lost_request_shows_a_handler_that_swallows_its_timeout(
    faults: list[str], verdict: str
) -> None:
    pair = PAIRS["handler-swallows-timeout"]
    schedule = [lab.every(0.2, f"{each} consumer") for each in faults]
    report = check(pair.mistake, faults=schedule, duration=1, **pair.settings)
    assert report.verdict == verdict, str(report)
    twin = check(pair.twin, faults=schedule, duration=1, **pair.settings)
    assert twin.ok and twin.faults, str(twin)


def _put_under_lock(db: paxledger.Client) -> None:
    with db.lock("account") as lock:
        try:
            db.futures.put("k", "sent").result()
        except paxledger.Timeout as error:
            db.put("seen", [error.outcome_unknown, db.get("k")], guard=lock)
        db.delete("k")


async def _get_under_lock(db: paxledger.AsyncClient) -> None:
    async with db.lock("account") as lock:
        try:
            await db.get("unread")
        except paxledger.Timeout as error:
            await db.put("seen", [error.outcome_unknown, None], guard=lock)


@pytest.mark.parametrize(
    ("program", "call", "is_unknown"),
    [
        pytest.param(_put_under_lock, "futures.put", True, marks=pytest.mark.quick),
        (_get_under_lock, "unread", False),
    ],
)
def test_a_lost_request_times_out_without_effect_and_the_lock_stays(
    program: Any, call: str, is_unknown: bool
) -> None:
    fault = lab.at(0, f"lose_request --line={line_of(program, call)}")
    report = check(program, faults=fault, always=lambda state: "seen" not in state)
    assert [each.value for each in report.changes] == [[is_unknown, None]], str(report)
    assert str(report.faults[0]).startswith("lost a request") and not report.faults[0].leases


def test_a_command_cannot_lose_a_request() -> None:
    with pytest.raises(ValueError, match="lose_request needs a function"):
        check(["true"], faults="lose_request")


@pytest.mark.long
def test_a_default_fault_that_cannot_strike_is_listed_but_a_named_one_is_demanded() -> None:
    def keep_for_an_hour(db: paxledger.Client) -> None:
        db.put("k", 1, ttl=3600)
        time.sleep(0.01)

    report = check(keep_for_an_hour, faults=None, duration=0.1)
    assert report.ok and report.untried["lose_majority"] == "fewer than three nodes"
    assert "stall_client: no write has a time to live of at most 5 s" in str(report)
    named = check(keep_for_an_hour, faults="stall_client", duration=0.1, patience=0.5)
    assert named.verdict == "inconclusive"


@pytest.mark.long
def test_a_kill_does_not_end_the_id_or_the_delay_of_a_message() -> None:
    def remind(db: paxledger.Client) -> None:
        db.put(f"sent/{db.topic('t').publish(1, id='once', id_ttl=3600, delay=3600)}", 1)
        time.sleep(0.01)

    kill = lab.at(0, "kill_client --call=3")
    report = check(remind, faults=kill, duration=0.1, always=lambda state: len(state) <= 1)
    assert report.ok and not any(each.leases for each in report.faults), str(report)


@pytest.mark.quick
def test_the_optional_faults_leave_the_others_of_a_seed_as_they_are() -> None:
    def drawn(*kinds: str) -> list[Any]:
        return client_faults.plan([*client_faults.KINDS, *kinds], [], ["a-1"], 10, 1)

    more = drawn(*client_faults.OPTIONAL_KINDS)
    assert [each for each in more if each.request in client_faults.KINDS] == drawn() != more


@pytest.mark.quick
def test_a_kill_strikes_a_command_at_a_request_which_then_never_arrives() -> None:
    command = script("sleep 0.3; $P increment a; $P increment b; $P increment c")
    kill = lab.at(0, "kill_client sh --request=3")
    report = check(command, faults=kill, always=lambda s: s.get("a", 0) <= s.get("c", 0) + 1)
    (strike,) = report.faults
    assert report.cause == "always" and str(strike) == "killed before request 3, increment 'c'"
    assert strike.action.action == kill.action


@pytest.mark.long
def test_a_scheduled_kill_of_a_starting_command_strikes_on_time_and_does_not_count() -> None:
    report = check(script("sleep 3; $P increment n"), faults=lab.at(0, "kill_client"), duration=1)
    assert [str(each) for each in report.faults] == [
        "killed",
        "killed inside request 1, increment 'n'",
    ]


@pytest.mark.long
def test_a_kill_waits_for_a_function_that_starts_slowly() -> None:
    def slow(db: paxledger.Client) -> None:
        time.sleep(1)
        db.increment("a")
        db.increment("b")

    report = check(slow, faults="kill_client", always=lambda s: s.get("a", 0) <= s.get("b", 0) + 1)
    assert report.cause == "always"


@pytest.mark.long
def test_a_command_is_stalled_until_its_key_has_expired() -> None:
    command = script("$P put session 1 --ttl 3s; $P get session || $P put expired 1")
    report = check(command, faults="stall_client", always=lambda state: "expired" not in state)
    assert report.cause == "always" and "before request 2" in str(report.faults[-1])
    assert not any(each.leases for each in report.faults), "the key must expire by itself"


@pytest.mark.long
def test_commands_that_wait_for_each_other_are_not_ok() -> None:
    roles = {
        outer: script(f'$P lock {outer} -- sh -c "sleep 0.5; $P lock {inner} -- true"')
        for outer, inner in ("ab", "ba")
    }
    report = check(roles, duration=5, patience=2)
    assert not report.ok and "a-1 holds 'a', and waits for 'b'" in str(report)


@pytest.mark.long
def test_the_schedule_of_a_report_replays_every_kind_of_fault() -> None:
    def visit(db: paxledger.Client) -> None:
        db.put("seen", 1, ttl=1)
        count(db)
        time.sleep(0.01)

    kinds = {*client_faults.KINDS, *client_faults.OPTIONAL_KINDS}
    first = check(visit, faults=sorted(kinds), nodes=3, workers=2, duration=2)
    again = check(visit, faults=first.schedule, nodes=3, workers=2, duration=first.duration)
    assert again.ok and {each.action for each in again.schedule} >= set(
        client_faults.CLUSTER_FAULTS
    )
    assert {each.kind for each in first.faults} == kinds


@pytest.mark.long
@pytest.mark.parametrize("fault", ["isolate leader", "lag_follower"])
def test_a_fault_that_needs_the_leader_waits_for_the_end_of_an_outage(fault: str) -> None:
    faults = [lab.at(0.2, "lose_majority", duration=2), lab.at(2, fault, duration=0.2)]
    report = check(count, faults=faults, nodes=3, workers=1, duration=3)
    assert report.ok, report


@pytest.mark.parametrize(
    ("sent", "texts"),
    [
        (GREETING + b"\0\x32" + OPEN_SESSION + b"\0\x12" + GET_ALICE, ["get 'alice'"]),
        (GREETING + b"\2" + (18).to_bytes(8, "big") + GET_ALICE, ["get 'alice'"]),
        (b"POST /v3/kv/put HTTP/1.1\r\nHost: a\r\n\r\n{}" * 2, ["POST /v3/kv/put"] * 2),
        (
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
            + bytes.fromhex("000000 04 00 00000000  000001 01 04 00000001 83")  # settings, headers
            + bytes.fromhex("000005 00 00 00000001 0000000000  000000 00 01 00000001"),  # data, end
            ["gRPC"],
        ),
    ],
    ids=["zeromq", "long-frame", "http1", "http2"],
)
@pytest.mark.parametrize("size", [1, 1000])
def test_requests_are_recognized_in_chunks_of_any_size(sent: bytes, texts: Any, size: int) -> None:
    reader = RequestReader()
    chunks = [sent[start : start + size] for start in range(0, len(sent), size)]
    assert [request.text for chunk in chunks for request in reader.feed(chunk)] == texts


def test_a_damaged_packet_does_not_hide_the_next_request() -> None:
    draw = random.Random(1)
    for _ in range(3000):
        packet = bytearray(draw.choice([GET_ALICE, OPEN_SESSION]))
        packet[draw.randrange(14)] = draw.randrange(256)
        sent = GREETING + bytes([0, len(packet)]) + packet + b"\0\x12" + GET_ALICE
        assert RequestReader().feed(sent)[-1].text == "get 'alice'"


def scan_and_put(db: paxledger.Client) -> None:
    list(db.scan())
    db.put("z", "done")


def test_a_report_shows_an_isolated_site_and_the_first_entries_of_a_scan() -> None:
    sites = {"east": {"nodes": [1, 2], "round_trip": {"west": "2ms"}}, "west": {"nodes": [3]}}
    data = dict.fromkeys("abcde", "x" * 100)  # A value is cut short with "…", as the list is.
    with paxledger.Cluster(nodes=3, sites=sites) as cluster:
        cluster.lead(1, timeout=60)
        faults = lab.at(0, "isolate west", duration=0.2)
        options = {"cluster": cluster, "nodes": 3, "data": data, "codec": "bytes"}
        report = check(scan_and_put, faults=faults, duration=1, **options)
    assert report.ok, str(report)
    cut_off = [lane for lane, spans in report.lanes.items() for s in spans if s.kind == "partition"]
    assert cut_off == ["node 3"]
    (calls,) = report.recent.values()
    shown = next(call.result for call in calls if call.method == "scan")
    assert shown.count("revision") == 3 and shown.endswith("> …")
