"""The front answers edge cases as etcd does, in gRPC and in JSON.

The transcripts in tests/vectors hold the answers of etcd 3.7.4, without ids and terms.
"""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator
from pathlib import Path

import grpc
import pytest
from google.protobuf import text_format

from etcd_grpc import Stream, error_text
from etcd_stores import REAL_ETCD

VECTORS = Path(__file__).resolve().parents[2] / "vectors"
STREAMS = ("Watch/Watch", "Lease/LeaseKeepAlive")
IDS = ("cluster_id", "member_id", "raft_term")
YEAR = 365 * 24 * 3600


def transcript(name: str) -> Iterator[tuple[str, str, list[str]]]:
    """The method, the request and the answers of each step."""
    text = (VECTORS / name).read_text(encoding="utf-8")
    for method, request, answers in re.findall(r"(?m)^([^#\s]\S*) ?(.*)\n((?:  .*\n)*)", text):
        yield method, request, [line.strip() for line in answers.splitlines()]


def shown(response) -> str:
    if hasattr(response, "grantedTTL"):
        response.keys.sort()  # etcd has no order here
        if response.TTL > 0:
            assert 0 <= response.grantedTTL - response.TTL < 60
            response.TTL = response.grantedTTL
    text = text_format.MessageToString(response, as_one_line=True)
    return re.sub(rf"({'|'.join(IDS)}): \d+ ", "", text) or "(empty)"


def answers_of(stream: Stream, count: int | None) -> list[str]:
    """So many answers, or all up to the end of the call."""
    found = []
    try:
        while len(found) != count and (response := next(stream, None)) is not None:
            found.append(shown(response))
    except grpc.RpcError as error:
        found.append(error_text(error))
    return found


@pytest.mark.quick
def test_grpc_answers_are_those_of_etcd(server, connect):
    connection = connect(server)
    streams: dict[str, Stream] = {}
    differences = []
    for name, request, expected in transcript("etcd_grpc.txt"):
        method = name.split("#")[0]
        if not REAL_ETCD:  # a difference in the table of docs/reference/etcd.md
            expected = [line.replace("TTL: 9000000000", f"TTL: {YEAR}") for line in expected]
        if method in STREAMS:
            stream = streams[name] = streams.get(name) or connection.open(method)
            if request:
                stream.send(request)
            if not expected:
                time.sleep(0.2)  # an answer would now come before that of the next step
            found = answers_of(stream, len(expected))
        else:
            stream = connection.open(method)
            stream.send(request)
            stream.end_requests()
            found = answers_of(stream, None)
        if found != expected:
            differences.append(f"{name} {request}\n  etcd: {expected}\n  here: {found}")
    assert not differences, "\n".join(differences)


def comparable(line: str) -> object:
    """The status and the body of an answer. The texts of JSON parsers differ."""
    status, _, body = line.partition(" ")
    if not body.startswith("{"):
        return status, body
    answer = json.loads(
        body, object_hook=lambda fields: {k: v for k, v in fields.items() if k not in IDS}
    )
    if "code" in answer and "error" in answer:  # The front repeats the text, as etcd 3.5 does.
        assert answer.pop("error") == answer["message"]
    if answer.get("code") == 3 and not answer["message"].startswith("etcdserver: "):
        del answer["message"]
    return status, answer


def test_json_answers_are_those_of_etcd(server):
    differences = []
    for path, body, (expected,) in transcript("etcd_json.txt"):
        status, text = server.http(path, None if body == "GET" else body)
        if comparable(f"{status} {text.strip()}") != comparable(expected):
            differences.append(f"{path} {body}\n  etcd: {expected}\n  here: {status} {text}")
    assert not differences, "\n".join(differences)


def test_a_json_watch_is_chunked_lines_that_outlast_the_request(server):
    server.call("kv/put", key=b"a", value=b"1")
    connection = server.connect()
    connection.request("POST", "/v3/watch", '{"create_request":{"key":"YQ==","filters":[]}}')
    with connection.getresponse() as response:
        assert response.getheader("Transfer-Encoding") == "chunked"
        assert response.getheader("Content-Type") == "application/json"
        first = response.readline().decode()
        server.call("kv/deleterange", key=b"a")
        second = response.readline().decode()
    connection.close()
    assert comparable(f"200 {first}")[1] == {
        "result": {"header": {"revision": "2"}, "created": True}
    }
    event = {"type": "DELETE", "kv": {"key": "YQ==", "mod_revision": "3"}}
    assert comparable(f"200 {second}")[1] == {
        "result": {"header": {"revision": "3"}, "events": [event]}
    }


def test_a_json_watch_replays_the_history(server):
    server.call("kv/put", key=b"a", value=b"1")
    server.call("kv/put", key=b"a")
    server.call("kv/deleterange", key=b"a")
    with server.watch(key=b"a", start_revision="2") as answers:
        assert next(answers)["created"]
        events = []
        while len(events) < 3:
            events += next(answers)["events"]
    assert events == [
        {"kv": {"key": b"a", "create_revision": 2, "mod_revision": 2, "version": 1, "value": b"1"}},
        {"kv": {"key": b"a", "create_revision": 2, "mod_revision": 3, "version": 2}},
        {"type": "DELETE", "kv": {"key": b"a", "mod_revision": 4}},
    ]


def test_the_limits_of_a_request_are_those_of_etcd(server, connect):
    etcd = connect(server)
    assert etcd.call("KV/Txn", 'compare { key: "no" }' * 128).succeeded
    assert etcd.refusal("KV/Txn", 'compare { key: "no" }' * 129) == (
        "INVALID_ARGUMENT: etcdserver: too many operations in txn request"
    )
    etcd.call("KV/Put", key=b"big", value=bytes(1_572_800))
    assert etcd.call("KV/Range", key=b"big").kvs[0].value == bytes(1_572_800)
    assert etcd.refusal("KV/Put", key=b"big", value=bytes(1_572_864)) == (
        "INVALID_ARGUMENT: etcdserver: request is too large"
    )
    assert etcd.refusal("KV/Put", key=b"big2", value=bytes(2 << 20)) == (
        "RESOURCE_EXHAUSTED: grpc: received message larger than max (2097163 vs. 2097152)"
    )
    assert etcd.call("KV/Range", key=b"big").header.revision == 2


@pytest.mark.parametrize("key", [b"x" * 4097, b"\xffpaxledger/x"], ids=["long", "reserved"])
def test_keys_that_only_etcd_takes(server, connect, key):
    etcd = connect(server)
    assert etcd.call("KV/Put", key=b"x" * 4096).header.revision == 2
    if REAL_ETCD:
        etcd.call("KV/Put", key=key)
    else:
        assert re.match("INVALID_ARGUMENT|PERMISSION_DENIED", etcd.refusal("KV/Put", key=key))
        assert etcd.call("KV/Range", key=b"\0", range_end=b"\0").count == 1


def test_the_server_describes_itself(server, connect):
    version = "3.7.4" if REAL_ETCD else "3.7.0"
    versions = json.loads(server.http("/version")[1])
    assert (versions["etcdserver"], versions["etcdcluster"]) == (version, "3.7.0")

    status = connect(server).call("Maintenance/Status")
    assert (status.version, status.header.revision, status.errors) == (version, 1, [])
    assert status.leader == status.header.member_id != 0
    assert status.raftTerm == status.header.raft_term != 0
    assert status.header.cluster_id and status.dbSize and status.raftIndex

    (member,) = server.call("cluster/member/list")["members"]
    assert (member["ID"], member["clientURLs"]) == (status.header.member_id, [server.url])
    assert member["name"]
